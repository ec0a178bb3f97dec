// Generated from console/src by `npm run bundle`. Holds preact 11.3.0 (MIT) and htm 3.1.1 (Apache-2.0): see LICENSES.txt.
var D,bo,Jr,ke,un,vt,_o,_t,yo,mn,pn,Qr,Qe=Symbol.for("pv"),kt={},St=[],Yr=/^m(i|n|o|s|text|space)$/,wo=Array.isArray,dn=St.slice,Ce=Object.assign;function Ne(e){e&&e.parentNode&&e.remove()}function vo(e,t,n){var o,s,r,i={},a=arguments.length;for(r in t)r=="key"?o=t[r]:r=="ref"&&typeof e!="function"?s=t[r]:i[r]=t[r];return a>2&&(i.children=a>3?dn.call(arguments,2):n),Je(e,i,o,s,null)}function Je(e,t,n,o,s){var r={type:e,props:t,key:n,ref:o,__k:null,__:null,__b:0,__e:null,__c:null,constructor:Qe,__v:s||++bo,__i:-1,__u:0};return!s&&D.vnode&&D.vnode(r),r}function Tt(e){return e.children}function yt(e,t){this.props=e,this.context=t,this.__g=0}function Pe(e,t){if(t!=null){for(var n;t<e.__k.length;t++)if((n=e.__k[t])&&n.__e)return n.__e;if(typeof e.type!="function"||e.props.__P)return null}return e.__&&Pe(e.__,e.__i+1)}function $o(e){(8&e.__g||(e.__g|=8,ke.push(e),vt++))&&un==D.debounceRendering||((un=D.debounceRendering)||queueMicrotask)(ko)}function ko(){try{for(var e,t,n,o,s,r,i,a=1;ke.length;)if(D.__k&&D.__k(),ke.length>a&&ke.sort(_o),e=ke.shift(),
a=ke.length,e&&8&e.__g&&(s=e.__P)&&(o=(t=e.__v).__e,r=[],i=[],(n=Ce({constructor:Qe},t)).__v=t.__v+1,D.vnode&&D.vnode(n),fn(s,n,t,e.__n,s.namespaceURI,32&t.__u?[o]:null,r,o||Pe(t),32&t.__u,i),n.__v=t.__v,n.__.__k[n.__i]=n,Oo(r,n,i),t.__=t.__e=null,n.__e!=o))for(;(n=n.__)&&n.__c&&!n.props.__P;)n.__e=null,n.__k.some(function(l){return l&&(n.__e=l.__e)})}finally{(vt=ke.length)&&(un||queueMicrotask)(ko)}}function So(e,t,n,o,s,r,i,a,l,p,u){var d,f,m,h,g,$,T,_=o.__k||St;for(wo(t)||(t=[t]),l=Zr(n,t,_,l,
$=t.length),d=0;d<$;d++)(m=n.__k[d])!=null&&(f=~m.__i&&_[m.__i]||kt,m.__i=d,T=fn(e,m,f,s,r,i,a,l,p,u),h=m.__e,(f.ref!=m.ref||8&f.__u)&&(f.ref&&hn(f.ref,null,m,f),m.ref&&u.push(m.ref,m.__c||h,m)),g=g||h,!(4&m.__u)||m.__v&&l&&l==f.__e&&typeof m.type=="function"?typeof m.type=="function"&&T!==void 0?l=T:h&&(l=h.nextSibling):l=To(m,l,e,!f.__v),f.__&&(f.__=f.__e=null),m.__u&=-21);return n.__e=g,l}function Zr(e,t,n,o,s){var r,i,a,l,p,u,d,f,m,h=n.length,g=h,$=0,T=0,_=e.__k=Array(s);for(r=0;r<s;r++)(i=t[r])!=
null&&typeof i!="boolean"&&typeof i!="function"?(typeof i!="object"||i.constructor===String?i=_[r]=Je(null,i):wo(i)?i=_[r]=Je(Tt,{children:i}):i.constructor===Qe&&i.__b?i=_[r]=Je(i.type,i.props,i.key,i.ref,i.__v):_[r]=i,l=r+$,i.__=e,i.__b=e.__b+1,a=null,~(p=i.__i=ei(i,n,l,g))&&(g--,(a=n[p])&&(a.__u|=2)),a&&a.__v?(i.__u|=16,p==l-1?$--:p==l+1?$++:p!=l&&(p>l?$--:$++,T=1)):(~p||(s>h?$--:s<h&&$++),typeof i.type!="function"&&(i.__u|=4))):_[r]=null;if(T){for(u=[],d=[],r=0;r<s;r++)if((i=_[r])&&16&i.__u){
for($=0,f=u.length;$<f;)u[m=$+f>>1]<i.__i?$=m+1:f=m;u[$]=i.__i,d[r]=$+1}for($=u.length;r--;)d[r]&&(d[r]==$?$--:_[r].__u|=4)}if(g)for(r=0;r<h;r++)!(a=n[r])||2&a.__u||(a.__e==o&&(o=Pe(a)),$n(a,a));return o}function To(e,t,n,o){var s,r,i,a,l;if(typeof e.type=="function"){if(e.props.__P)return t;if(s=e.__k)for(r=0;r<s.length;r++)(i=s[r])&&(i.__=e,t=To(i,t,n,!1));return t}for(t&&!t.parentNode&&(t=Pe(e))&&!t.parentNode&&(t=null),a=e.__e,l=t;l&&l.nodeType==8;)l=l.nextSibling;for(a!=l&&(!o&&n.moveBefore&&
a.parentNode?n.moveBefore(a,t):n.insertBefore(a,t||null)),t=a;(t=t&&t.nextSibling)&&t.nodeType==8&&!t.data.startsWith("$s"););return t}function ei(e,t,n,o){var s,r=e.key,i=e.type,a=t[n],l=a&&!(2&a.__u);if(a===null&&r==null||l&&r==a.key&&i==a.type)return n;if(o>(l?1:0)){for(s=n-1;s>=0;s--)if((a=t[s])&&!(2&a.__u)&&r==a.key&&i==a.type)return s;for(s=n+1;s<t.length;s++)if((a=t[s])&&!(2&a.__u)&&r==a.key&&i==a.type)return s}return-1}function go(e,t,n){n==null&&(n=""),t[0]=="-"?e.setProperty(t,n):e[t]=n}function bt(e,t,n,o,s){var r,i;if(t=="style")if(typeof n=="string")e.style.cssText=n;else{if(typeof o=="string"&&(e.style.cssText=o=""),
o)for(t in o)n&&t in n||go(e.style,t);if(n)for(t in n)o&&n[t]===o[t]||go(e.style,t,n[t])}else if(t[0]=="o"&&t[1]=="n")typeof n!="function"&&(n=null),(e.__e||(e.__e={}))[t]=n,n&&typeof o=="function"||(i=pn[t]||(pn[t]=ti(t)),(e.__a||(e.__a={}))[t]=mn,r=t!=(t=t.replace(yo,"$1")),(t=t.slice(2))[0]<"a"&&(t=t.toLowerCase()),n?e.addEventListener(t,i,r):e.removeEventListener(t,i,r));else{if(s=="http://www.w3.org/2000/svg")t=t.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(t!="width"&&t!="heigh\
t"&&t!="href"&&t!="list"&&t!="form"&&t!="tabIndex"&&t!="download"&&t!="rowSpan"&&t!="colSpan"&&t!="role"&&t!="popover"&&t in e)try{return void(e[t]=n??"")}catch{}if(typeof n=="function")return;n==null||n===!1&&t[4]!="-"?e.removeAttribute(t):e.setAttribute(t,t=="popover"&&n==1?"":n)}}function ti(e){return function(t){var n=this.__e;if(n){if(n=n[e],t[_t]==null)t[_t]=mn++;else if(t[_t]<this.__a[e])return;return n(D.event?D.event(t):t)}}}function fn(e,t,n,o,s,r,i,a,l,p){var u,d,f,m,h,g,$,T,_,k,x,ge,
_e,X,he,fo,ve,Me,ye=t.type;if(t.constructor!==Qe)return null;128&n.__u&&(l=32&n.__u,u=n.__c.__z)&&(t.__u|=l,d=r=[],u.nodeType==8?a=wt(u,r):r.push(u),a=r[0]||a),(u=D.__b)&&u(t);e:if(typeof ye=="function"){f=i.length;try{if(T=t.props,_=(u=ye.prototype)&&u.render,k=(u=ye.contextType)&&o[u.__c],x=u?k?k.props.value:u.__:o,(m=n.__c)?(t.__c=m,2&m.__g&&(m.__g|=1)):(_?t.__c=m=new ye(T,x):(t.__c=m=new yt(T,x),m.constructor=ye,m.render=oi),k&&k.sub(m),m.state||(m.state={}),m.__n=o,m.__g|=8,m.__h=[],m.__k=[]),
_&&(m.__s||(m.__s=m.state),ye.getDerivedStateFromProps&&(m.__s==m.state&&(m.__s=Ce({},m.__s)),Ce(m.__s,ye.getDerivedStateFromProps(T,m.__s)))),h=m.props,g=m.state,m.__v=t,n.__c){if(T!==h&&_&&!ye.getDerivedStateFromProps&&m.componentWillReceiveProps&&m.componentWillReceiveProps(T,x),t.__v==n.__v&&!(8&m.__g)||!(4&m.__g)&&m.shouldComponentUpdate&&m.shouldComponentUpdate(T,m.__s,x)===!1){t.__v!=n.__v&&(m.props=T,m.state=m.__s,m.__g&=-9),t.__e=n.__e,t.__k=n.__k,t.__k.some(function(pe){pe&&(pe.__=t)}),
St.push.apply(m.__h,m.__k),m.__k=[],m.__h.length&&i.push(m),a=Pe(n);break e}m.componentWillUpdate&&m.componentWillUpdate(T,m.__s,x),_&&m.componentDidUpdate&&m.__h.push(function(){m.componentDidUpdate(h,g,$)})}else _&&!ye.getDerivedStateFromProps&&m.componentWillMount&&m.componentWillMount(),_&&m.componentDidMount&&m.__h.push(m.componentDidMount);m.context=x,m.props=T,m.__P=e,m.__g&=-5,ge=D.__r,_e=_?1:25;do m.__g&=-9,ge&&ge(t),u=m.render(m.props,m.state=m.__s,m.context);while(8&m.__g&&--_e);_&&(St.
push.apply(m.__h,m.__k),m.__k=[]),m.state=m.__s,m.getChildContext&&(o=Ce({},o,m.getChildContext())),_&&n.__c&&m.getSnapshotBeforeUpdate&&($=m.getSnapshotBeforeUpdate(h,g)),X=u&&u.type===Tt&&u.key==null?u.props.children:u,T.__P&&(u=a,s=(e=T.__P).namespaceURI,l=r=null,n.props&&n.props.__P!=e&&(n.__k.some(function(pe){pe&&$n(pe,pe)}),n.__k=null),a=n.__k&&Pe(n,0)),a=So(e,X,t,n,o,s,r,i,a,l,p),T.__P&&(t.__e=null,a=u),t.__u&=-161,d&&d.some(Ne),m.__h.length&&i.push(m),1&m.__g&&(m.__g&=-4)}catch(pe){if(i.
length=f,t.__v=null,l||r)if(pe&&pe.then){if(t.__u|=128|l,r){for(~(ve=r.indexOf(a||void 0))||(ve=r.length);(Me=r[ve-1])&&Me.nodeType==8;)ve--;for(;ve<r.length;ve++)if(Me=r[ve])if(r[ve]=null,he){if(Me==fo)break}else{if(Me.nodeType!=8)break;Me.data.startsWith("$s")&&(fo=wt(he=Me))}}if(!he){for(;a&&a.nodeType==8&&a.nextSibling;)a=a.nextSibling;he=a}(u=wt(he=t.__c.__z||(t.__c.__z=he)))?(t.__e=he,a=u):t.__e=a,a=a&&a.nextSibling}else r&&r.some(Ne);else t.__e=n.__e;t.__k||(t.__k=n.__k||[]),t.__k.some(function(ho){
ho&&(ho.__=t)}),pe&&pe.then||xo(t),(u=n.__c)&&u.__v!=t&&((t.__c=u).__v=t),D.__e(pe,t,n)}}else a=t.__e=ni(n.__e,t,n,o,s,r,i,l,p,e);return(u=D.diffed)&&u(t),a}function wt(e,t){if(e&&e.nodeType==8&&e.data.startsWith("$s"))for(var n=1;e=e.nextSibling;){if(e.nodeType==8){if(e.data.startsWith("$s"))n++;else if(e.data.startsWith("/$s")&&!--n)return e}t&&t.push(e)}}function xo(e){e&&(e.__c&&(e.__c.__g|=4),e.__k&&e.__k.some(xo))}function Oo(e,t,n){for(var o=0;o<n.length;)hn(n[o++],n[o++],n[o++]);D.__c&&D.
__c(t,e),e.some(function(s){try{e=s.__h,s.__h=[],e.some(function(r){r.call(s)})}catch(r){D.__e(r,s.__v)}})}function ni(e,t,n,o,s,r,i,a,l,p){var u,d,f,m,h,g,$,T,_=n.props||kt,k=t.props,x=t.type;if(x=="svg"?s="http://www.w3.org/2000/svg":x=="math"?s="http://www.w3.org/1998/Math/MathML":s||(s="http://www.w3.org/1999/xhtml"),r){for(u=0;u<r.length;u++)if((h=r[u])&&(x?h.localName==x:h.nodeType==3)){e=h,r[u]=null;break}}if(!e){if(T=p.ownerDocument||document,!x)return T.createTextNode(k);e=T.createElementNS(
s,x,k.is?k:p),a&&(D.__m&&D.__m(t,r),a=!1),r=null}if(x){if(p=x=="template"&&e.content||e,r=x=="textarea"&&k.defaultValue!=null?null:r&&dn.call(p.childNodes),!a&&r)for(_={},u=0;u<e.attributes.length;u++)_[(h=e.attributes[u]).name]=h.value;for(u in _)h=_[u],u=="dangerouslySetInnerHTML"?f=h:u=="children"||u in k||u=="value"&&"defaultValue"in k||u=="checked"&&"defaultChecked"in k||bt(e,u,null,h,s);for(u in k)h=k[u],u=="children"?m=h:u=="dangerouslySetInnerHTML"?d=h:u=="value"?g=h:u=="checked"?$=h:a&&
typeof h!="function"||_[u]===h||bt(e,u,h,_[u],s);d?(a||f&&(d.__html==f.__html||d.__html==e.innerHTML)||(e.innerHTML=d.__html),t.__k=[]):(f&&(e.textContent=""),(x=="foreignObject"||s=="http://www.w3.org/1998/Math/MathML"&&Yr.test(x))&&(s="http://www.w3.org/1999/xhtml"),So(p,m,t,n,o,s,r,i,r?r[0]:n.__k&&Pe(n,0),a,l),r&&r.some(Ne)),a&&x!="textarea"||(u="value",x=="progress"&&g==null?e.removeAttribute(u):g==null||g===e[u]&&(x!="progress"||g)||bt(e,u,g,_[u],s),u="checked",$!=null&&$!=e[u]&&bt(e,u,$,_[u],
s))}else _===k||a&&e.data==k||(e.data=k);return e}function hn(e,t,n,o){try{typeof e=="function"?t?t.__x=e(t)||1:o&&(o=o.__c||o.__e)&&(t=o.__x)&&(o.__x=null,typeof t=="function"?t():e(null)):e.current=t}catch(s){D.__e(s,n)}}function $n(e,t,n){var o,s,r,i;if(D.unmount&&D.unmount(e),!(o=e.ref)||o.current&&o.current!=e.__e||hn(o,null,t,e),o=e.__c){if(o.componentWillUnmount)try{o.componentWillUnmount()}catch(a){D.__e(a,t)}o.__P=o.__n=null}if(o=e.__k)for(i=0;i<o.length;i++)o[i]&&$n(o[i],t,typeof e.type!=
"function"||n&&!e.props.__P);n||((o=e.__c)&&(o=o.__z)&&(s=wt(o,r=[]))&&(o==e.__e&&r.some(Ne),Ne(s),Ne(o)),Ne(e.__e)),e.__e=e.__c=e.__=null}function oi(e,t,n){return this.constructor(e,n)}function Eo(e,t){var n,o,s,r;D.__&&D.__(e,t),t.nodeType==9&&(t=t.documentElement),o=(n=e&&32&e.__u)?null:t.__k,t.__k=Je(Tt,{children:[e]}),s=[],r=[],fn(t,t.__k,o||kt,kt,t.namespaceURI,o?null:t.firstChild?dn.call(t.childNodes):null,s,o?o.__e:t.firstChild,n,r),Oo(s,t.__k,r),t.__k.props.children=null}D={__e:function(e,t,n,o){for(var s,r,i;t=t.__;)if((s=t.__c)&&(t=s.__v)&&!(1&s.__g)){s.__g|=4;try{if((i=(r=s.constructor)&&r.getDerivedStateFromError)&&s.setState(r.getDerivedStateFromError(e)),s.componentDidCatch&&(s.componentDidCatch(e,o||{}),i=1),i&&8&s.__g)return void(s.__g|=2)}catch(a){e=a}}throw vt=0,e}},bo=0,Jr=function(e){return e!=null&&e.constructor===Qe},yt.prototype.setState=function(e,t){var n=this.__s;n&&n!=this.state||(n=this.__s=Ce({},this.state)),typeof e=="function"&&(e=e(Ce({},
n),this.props)),e&&(Ce(n,e),this.__v&&(t&&this.__k.push(t),$o(this)))},yt.prototype.forceUpdate=function(e){this.__v&&(this.__g|=4,e&&this.__h.push(e),$o(this))},yt.prototype.render=Tt,ke=[],vt=0,_o=function(e,t){return e.__v.__b-t.__v.__b},_t=Symbol(),yo=/(PointerCapture)$|Capture$/i,mn=0,pn={},Qr=0;var Ro,ae,Mo,gn=Object.is,xt=0,Do=[],Ot=[],Z=D,No=Z.__r,Co=Z.diffed,Po=Z.__c,Ao=Z.unmount;function Et(e){var t=Ro++;Z.__h&&Z.__h(ae,t,xt||e),xt=0;var n=ae.__H||(ae.__H={__:[],__h:[]});return n.__[t]||(n.__[t]={})}function v(e){return xt=1,si(Uo,e)}function si(e,t,n){var o,s=Et(2);return s.t=e,s.__c||(s.__=[n?n(t):Uo(void 0,t),function(r){var i=(s.__N||s.__)[0],a=s.t(i,r);gn(i,a)||(s.__N=[a,s.__[1]],s.__c.setState({}))}],s.__c=ae,ae.__f||(ae.__f=!0,ae.shouldComponentUpdate=(o=ae.shouldComponentUpdate,
function(r,i,a){var l=this.__H;if(!l)return!0;var p=!1,u=this.props!=r;if(l.__.some(function(f){f.__N&&(p=!0,gn(f.__[0],f.__N[0])||(u=!0))}),o){var d=o.call(this,r,i,a);return p?d||u:d}return!p||u}))),s.__}function ne(e,t){var n=Et(3);!Z.__s&&yn(n.__H,t)&&(n.__P=!0,n.__=e,n.u=t,ae.__H.__h.push(n))}function we(e,t){var n=Et(4);!Z.__s&&yn(n.__H,t)&&(n.__P=!1,n.__=e,n.u=t,ae.__h.push(n))}function J(e){return xt=5,_n(function(){return{current:e}},[])}function _n(e,t){var n=Et(7);return yn(n.__H,t)&&(n.__=e(),n.__H=t),n.__}function Bo(e){for(var t,n=[],o=function(){try{Ye(t)}catch(s){e?Z.__e(s,{__:(t=t.__P)&&t.__v}):(t.__c=function(){throw s},n.push(t))}};t=Ot.shift();)o();Ot=n}function ri(){var e;do for(Bo(1);e=Do.shift();){var t=e.__H;if(e.__P&&t)try{t.__h.some(Ye),t.__h.some(bn),t.__h=[]}catch(n){t.__h=[],Z.__e(n,e.__v)}}while(Ot.length)}Z.__k=Bo,Z.__r=function(e){No&&No(e);var t=e.__c,n=t.__H;n&&(ae==t?t.__h=[]:(n.__h.some(Ye),n.__h.some(bn)),n.__h=[],n.__.some(function(o){o.__N&&(o.__=o.__N),o.u=o.__N=void 0})),
ae=t,Ro=0},Z.diffed=function(e){Co&&Co(e);var t=e.__c;t&&t.__H&&(t.__H.__h.length&&Lo(Do.push(t)),t.__H.__.some(function(n){n.u&&(n.__H=n.u)})),ae=null},Z.__c=function(e,t){t.some(function(n){try{n.__h.some(Ye),n.__h=n.__h.filter(function(o){return!o.__||bn(o)})}catch(o){n.__h=[function(){throw o}]}}),Po&&Po(e,t)},Z.unmount=function(e){Ao&&Ao(e);var t,n,o=e.__c;o&&o.__H&&(o.__H.__.some(function(s){try{if(s.__P&&s.__c){if(n===void 0){for(n=e.__;n&&(!n.__c||!n.__c.__P);)n=n.__;n=n&&n.__c}s.__P=n,Lo(
Ot.push(s))}else Ye(s)}catch(r){t=r}}),o.__H=void 0,t&&Z.__e(t,o.__v))};var Io=typeof requestAnimationFrame=="function";function ii(e){var t=function(){clearTimeout(n),Io&&cancelAnimationFrame(o),setTimeout(e)},n=setTimeout(t,35),o=Io&&requestAnimationFrame(t)}function Lo(e){e!=1&&Mo==Z.requestAnimationFrame||((Mo=Z.requestAnimationFrame)||ii)(ri)}function Ye(e){var t=e.__c;typeof t=="function"&&(e.__c=void 0,t())}function bn(e){e.__c=e.__()}function yn(e,t){return!e||e.length!=t.length||t.some(
function(n,o){return!gn(n,e[o])})}function Uo(e,t){return typeof t=="function"?t(e):t}var Ze=`bigint${crypto.getRandomValues(new BigUint64Array(1))[0]}:`;function Mt(e){let t=JSON.parse(e),n=e.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[-\d][\d.eE+-]*/g,o=>/^-?\d+$/.test(o)&&!Number.isSafeInteger(Number(o))?`"${Ze}${o}"`:o);return n===e?t:JSON.parse(n,(o,s)=>typeof s=="string"&&s.startsWith(Ze)?BigInt(s.slice(Ze.length)):s)}var Fo=e=>JSON.stringify(e,(t,n)=>typeof n=="bigint"?`${Ze}${n}`:n).replace(new RegExp(`"${Ze}(-?\\d+)"`,"g"),"$1");function jo(e){let t=new Map;return{get(n){try{return t.get(n)??window[e].getItem(`meridian.${n}`)??""}catch{return""}},set(n,o){try{window[e].setItem(`meridian.${n}`,o)}catch{t.set(n,o)}}}}var re=jo("sessionStorage"),Re=jo("localStorage");var ee="admin/v2/meridian/console",ai=2e4,ci=6e4,li=5e3,ui=1500,tt=new EventTarget,z=class extends Error{constructor(t,n){super(n),this.status=t}},ce=e=>e instanceof Error?e.message:String(e);async function Vo(e,{method:t="GET",body:n,timeMs:o}){let s=re.get("token");try{let r=await fetch(`../${e}`,{method:t,headers:{"Content-Type":"application/json",...s&&{Authorization:`Bearer ${s}`}},body:n===void 0?void 0:Fo(n),redirect:"manual",cache:"no-store",signal:AbortSignal.timeout(o??(t==="GET"?ai:ci))});
return{status:r.status,isRedirect:r.type==="opaqueredirect",text:await r.text()}}catch{let r=t==="GET"?"":" The outcome is unknown: check before you retry.";throw e.startsWith("ui/api/nodes/")||tt.dispatchEvent(new Event("offline")),new z(0,`No response from the server.${r}`)}}function qo(e,t){try{return t?Mt(e):JSON.parse(e)}catch{return null}}async function b(e,t={}){let{status:n,isRedirect:o,text:s}=await Vo(e,t);if(o){let{here:a,nodes:l}=await Nt(),p=l.find(u=>u.isUp&&u.id!==a);if(p&&!e.startsWith(
"ui/"))return b(`ui/api/nodes/${p.id}/${e}`,t);throw new z(503,"The request was redirected: try again, or reload the page.")}let r=qo(s,t.isExact),i=n>=502&&!r?.reason;if(tt.dispatchEvent(new Event(i?"offline":"online")),n<300)return r;throw n===401&&await pi(),e.startsWith("ui/api/nodes/")&&r?.reason?.startsWith("no such path")?new z(n,"The node runs an older version: upgrade it."):new z(i?0:n,r?.reason??`The server responded with HTTP ${n}.`)}async function pi(){let{status:e,text:t}=await Vo(`${ee}\
/nodes`,{});e===401&&tt.dispatchEvent(new CustomEvent("expired",{detail:qo(t)?.reason??""}))}var et;function Nt(){let[e,t]=[performance.now(),re.get("token")];return(!et||e-et.at>ui||et.token!==t)&&(et={at:e,token:t,nodes:b(`${ee}/nodes`)}),et.nodes}async function Se(e){let{here:t,nodes:n}=await Nt(),o=[],s=l=>b(`ui/api/nodes/${l}/${e}`,{timeMs:li}).catch(p=>{o.push({node:l,reason:ce(p)})}),r=n.filter(l=>l.isUp&&l.id!==t).map(l=>l.id),i=await Promise.all([b(e),...r.map(s)]),a=new Map([t,...r].map(
(l,p)=>[l,i[p]]));return o.forEach(l=>a.delete(l.node)),{byNode:a,gaps:o}}var Ho=function(e,t,n,o){var s;t[0]=0;for(var r=1;r<t.length;r++){var i=t[r++],a=t[r]?(t[0]|=i?1:2,n[t[r++]]):t[++r];i===3?o[0]=a:i===4?o[1]=Object.assign(o[1]||{},a):i===5?(o[1]=o[1]||{})[t[++r]]=a:i===6?o[1][t[++r]]+=a+"":i?(s=e.apply(a,Ho(e,a,n,["",null])),o.push(s),a[0]?t[0]|=2:(t[r-2]=0,t[r]=s)):o.push(a)}return o},Wo=new Map;function zo(e){var t=Wo.get(this);return t||(t=new Map,Wo.set(this,t)),(t=Ho(this,t.get(e)||(t.set(e,t=(function(n){for(var o,s,r=1,i="",a="",l=[0],p=function(f){r===1&&
(f||(i=i.replace(/^\s*\n\s*|\s*\n\s*$/g,"")))?l.push(0,f,i):r===3&&(f||i)?(l.push(3,f,i),r=2):r===2&&i==="..."&&f?l.push(4,f,0):r===2&&i&&!f?l.push(5,0,!0,i):r>=5&&((i||!f&&r===5)&&(l.push(r,0,i,s),r=6),f&&(l.push(r,f,0,s),r=6)),i=""},u=0;u<n.length;u++){u&&(r===1&&p(),p(u));for(var d=0;d<n[u].length;d++)o=n[u][d],r===1?o==="<"?(p(),l=[l],r=3):i+=o:r===4?i==="--"&&o===">"?(r=1,i=""):i=o+i[0]:a?o===a?a="":i+=o:o==='"'||o==="'"?a=o:o===">"?(p(),r=1):r&&(o==="="?(r=5,s=i,i=""):o==="/"&&(r<5||n[u][d+
1]===">")?(p(),r===3&&(l=l[0]),r=l,(l=l[0]).push(2,0,r),r=0):o===" "||o==="	"||o===`
`||o==="\r"?(p(),r=2):i+=o),r===3&&i==="!--"&&(r=4,l=l[0])}return p(),l})(e)),t),arguments,[])).length>1?t:t[0]}var c=zo.bind(vo),I=e=>t=>e(t.currentTarget.value),le=e=>t=>{t.preventDefault(),e(new FormData(t.currentTarget))};var oe=2e3,L=5e3;function w(e,t,n){let o=JSON.stringify(t),[s,r]=v({key:o}),[i,a]=v(0),l=J(e);return l.current=e,we(()=>{let[p,u]=[!1,0],d=()=>{document.hidden?document.addEventListener("visibilitychange",d,{once:!0}):p||f()},f=async()=>{let m=n;try{let h=await l.current();p||r({key:o,data:h})}catch(h){p||r(g=>({key:o,data:g.key===o?g.data:void 0,error:ce(h)})),m??=L}m&&!p&&(u=setTimeout(d,m))};return f(),()=>{p=!0,clearTimeout(u)}},[o,i,n]),{...s.key===o&&s,reload:()=>a(p=>p+1)}}function B(e){let[,t="persistent",n,o,s]=/^(?:(persistent|non-persistent):\/\/)?([^/]+)\/([^/]+)\/([^/]+)$/.exec(e)??[];return s?{domain:t,tenant:n,namespace:o,local:s,full:`${t}://${n}/${o}/${s}`}:null}function A(e){let t=B(e);if(!t)throw new Error(`\u201C${e}\u201D is not a topic name: use tenant/namespace/topic.`);let n=[t.domain,t.tenant,t.namespace,t.local];if(n.some(o=>o==="."||o===".."))throw new Error(`A browser cannot address \u201C${e}\u201D: use meridian admin topics.`);return n.map(encodeURIComponent).
join("/")}var wn=e=>encodeURIComponent(encodeURIComponent(e).replaceAll(".","%2E")),nt=(e,t)=>`admin/v2/${A(e)}/subscription/${wn(t)}`,G=e=>e.replace(/(?<=[^/])-partition-(0|[1-9]\d*)$/,""),F=e=>e&&`/${e.split("/").map(encodeURIComponent).join("/")}`;function Ct(e){let t=[""];for(let n of e)t[0].length>6e3&&t.unshift(""),t[0]+=`${new URLSearchParams(n)}&`;return t}var De=(e,t)=>+(e.name>t.name)-+(e.name<t.name);var Ko=["producers","consumers","subscriptions"];function Xo({distinct:e,...t}){if(!e)return t;let{topics:n,...o}=e;return{...t,...o,loaded:n}}function Jo(e,t){let n={...e,slowest:(t.slowest?.[0]??0)>(e.slowest?.[0]??0)?t.slowest:e.slowest};for(let o of Object.keys(e).filter(s=>s!=="slowest"))n[o]+=t[o];return n}function Qo(e){let t=e.map(Xo),n=t.reduce(Jo);for(let o of Ko)n[o]=Math.max(...t.map(s=>s[o]));return n}function Ue(e){let t=e.map(Xo).reduce(Jo);for(let n of[...Ko,"loaded"])t[n]=Math.max(0,Math.ceil(t[n]-1e-6));return t}function Be(e){
let t=new Map;for(let[n,o]of e.flatMap(Object.entries))t.set(n,[...t.get(n)??[],o]);return t}function Yo(e){let t=new Map;for(let n of e.flatMap(o=>o.quotas)){let o=`${n.limit} ${n.unit}`;n.used>=(t.get(o)?.used??0)&&t.set(o,n)}return[...t.values()]}var Go=(e,t)=>({messages:e.messages+t.messages,bytes:e.bytes+t.bytes,ageMs:Math.max(e.ageMs,t.ageMs)});function Zo(e){let t=Be(e.map(o=>o.flows));return{links:[...Be(e.map(o=>o.survey.regions))].map(([o,s])=>({...s.toSorted((r,i)=>Number(r.isWell)-Number(
i.isWell)||i.lag.messages-r.lag.messages)[0],name:o,lag:s.map(r=>r.lag).reduce(Go),laggingTopics:s.flatMap(r=>r.laggingTopics),rateFrom:(t.get(o)??[]).reduce((r,i)=>r+i[0],0),rateTo:(t.get(o)??[]).reduce((r,i)=>r+i[1],0)})),unreplicated:e.map(o=>o.survey.onlyHere.lag).reduce(Go)}}var mi=3,$e=(e,t)=>Se(`${ee}/figures${F(e)}?${t}`),ts=e=>new Map([...Be([...e].map(t=>t.topics))].map(([t,n])=>[t,Qo(n)]));async function ot(e,t){let n=Ct(t.map(s=>({topic:s}))),o=await Promise.all(n.map(s=>$e(e,s)));return{sums:ts(o.flatMap(s=>[...s.byNode.values()])),gaps:o[0].gaps}}var es=new Map;async function Te(e){let t=es.get(e);if(t&&performance.now()<t.until)return t;let n=(await b(`${ee}/topics${F(e)}?count`)).counts??{},o=Object.values(n).reduce((r,i)=>r+i,0),s={until:performance.now()+
o*mi,total:o,byNamespace:n};return es.set(e,s),s}async function ns(e,t,n,o){let s=ts(t.values());return[...t.size>1&&s.size?(await ot(e,[...s.keys()])).sums:s].map(([a,l])=>({name:a,sum:l})).sort((a,l)=>l.sum[n]-a.sum[n]||De(a,l)).slice(0,o)}async function st(e,t=""){let n=await Se(`${ee}/lags${F(e)}?${new URLSearchParams({search:t})}`),o=[...n.byNode.values()],{namespaces:s,hasMore:r,survey:i}=o[0];return{...Zo(o),namespaces:s,hasMore:r,localNamespaces:i.onlyHere.unreplicatedNamespaces,gaps:n.gaps}}
async function Pt(){let[e,{byNode:t,gaps:n}]=await Promise.all([b("admin/v2/cluster/status"),Se("ui/api/health")]),o=e.nodes.map(r=>({...r,health:t.get(r.id)}));return{rows:o,ledgers:r=>o.reduce((i,a)=>i+(a.health?.ledgers[r]??0),0),gaps:n}}function C(e,t={}){let n=String(new URLSearchParams(Object.entries(t).flatMap(([o,s])=>s?[[o,s]]:[])));return`#/${e}${n&&`?${n}`}`}function vn(){let[e,...t]=location.hash.replace(/^#\/?/,"").split("?");return{view:e||"overview",query:new URLSearchParams(t.join("?"))}}function q(e){let{view:t,query:n}=vn();location.replace(C(t,{...Object.fromEntries(n),...e}))}function os(){let[e,t]=v(vn);return ne(()=>{let n=()=>t(vn());return addEventListener("hashchange",n),n(),()=>removeEventListener("hashcha\
nge",n)},[]),e}function At(e,t){let[n,o]=String(Number(Number(e).toFixed(t))).split(".");return n.replace(/\B(?=(\d{3})+$)/g,",")+(o?`.${o}`:"")}var y=e=>At(e,0),O=(e,t,n=`${t}s`)=>`${y(e)} ${e===1?t:n}`;function R(e){if(!(e>=1e5))return At(e,e<100?1:0);let t=Number(e.toPrecision(3)),n=Math.min(4,Math.floor(Math.log10(t)/3));return At(t/1e3**n,2)+" KMBT"[n]}function P(e){let t=Math.min(5,Math.floor(Math.log2(Math.max(1,e))/10));return`${At(e/1024**t,t?1:0)} ${["B","KiB","MiB","GiB","TiB","PiB"][t]}`}function j(e){
return e<1e3?`${Math.max(0,Math.round(e))} ms`:e<12e4?`${Math.floor(e/1e3)} s`:e<72e5?`${Math.floor(e/6e4)} min`:e<1728e5?`${Math.floor(e/36e5)} h`:`${Math.floor(e/864e5)} days`}var se=e=>e?Date.now()-e<1e3?"now":`${j(Date.now()-e)} ago`:"never",ie=e=>Math.abs(e)<=864e13?new Date(e).toISOString():String(e),me=e=>ie(e-(new Date(e).getTimezoneOffset()||0)*6e4).replace("T"," ").replace("Z","");var di=250,V=({title:e,about:t,children:n})=>c`
  <div class="heading">
    <div><h1>${e}</h1>${t&&c`<p class="dim">${t}</p>`}</div>
    <div class="tools">${n}</div>
  </div>`,Q=({title:e,tools:t,children:n})=>c`
  <section class="panel" aria-label=${e}>
    <header><h2>${e}</h2><div class="tools">${t}</div></header>
    ${n}
  </section>`,je=({label:e,view:t,name:n,tabs:o,shown:s})=>c`
  <nav class="tabs" aria-label=${e}>
    ${o.map(({tab:r,title:i,badge:a})=>c`
      <a href=${C(t,{name:n,tab:r})} aria-current=${r===s?"page":void 0}>
        ${i} ${a&&c`<span class="tag">${a}</span>`}</a>`)}
  </nav>`,U=({label:e,value:t,about:n})=>c`
  <div class="tile"><span class="dim">${e}</span><strong>${t}</strong><span class="dim">${n}</span></div>`,M=(e,t)=>c`<span class="state ${e}">${t}</span>`,E=({tone:e,children:t})=>c`<div class="notice ${e}" role=${e==="bad"?"alert":"status"}>${t}</div>`,S=({of:{data:e,error:t}})=>c`
  ${t&&c`<${E} tone="bad">${t}${e&&" The data shown may be out of date."}<//>`}
  ${!e&&!t&&c`<p class="empty" role="status">Loading…</p>`}
  ${e?.gaps?.map(n=>c`<${E} tone="warn">Node ${n.node} is missing from these numbers. ${n.reason}<//>`)}`;function It(e,t,n){let o=t>0?Math.min(1,e/t):0,s=o>=.95?"bad":o>=.8?"warn":"";return c`<span class="gauge ${s}"><span class="bar"><i style=${{width:`${o*100}%`}}></i></span>${n}</span>`}function ue(e,t=!1){let{domain:n,tenant:o,namespace:s,local:r}=B(e)??{local:e},i=`${o}/${s}`;return c`
    ${n==="non-persistent"&&c`<span class="dim">non-persistent://</span>`}
    ${!t&&c`<a class="dim" href=${C("namespace",{name:i})}>${i}/</a>`}
    <a class="name" href=${C("topic",{name:e})}><bdi>${r}</bdi></a>`}var Lt=e=>c`<a class="name" href=${C("namespace",{name:e})}>${e}</a>`;function Rt(e,t,n){return n?M("warn","Blocked: too many unacked"):e?M("good",O(e,"consumer")):M(t?"warn":"idle","No consumers")}function Dt(e){return e?.phase==="leaving"?M("warn",`Switching from ${e.home} to ${e.to}`):e?.home??c`<span class="dim">None (active-active)</span>`}var Bt=({total:e,topicCount:t})=>c`
  <div class="tiles">
    <${U} label="Rate in" value="${R(e.rateIn)}/s" about="${P(e.throughputIn)}/s" />
    <${U} label="Rate out" value="${R(e.rateOut)}/s" about="${P(e.throughputOut)}/s" />
    <${U} label="Backlog" value=${y(e.backlog)} about=${O(e.subscriptions,"subscription")} />
    <${U} label="Topics" value=${y(t)} about="${y(e.loaded)} loaded" />
    <${U} label="Producers" value=${y(e.producers)} />
    <${U} label="Consumers" value=${y(e.consumers)} />
    <${U} label="Storage" value=${P(e.stored)} about="in loaded topics" />
  </div>`;function de({label:e,value:t}){let[n,o]=v(t),[s,r]=[J(0),J(t)];ne(()=>{t!==r.current&&o(r.current=t)},[t]),ne(()=>()=>clearTimeout(s.current),[]);let i=I(a=>{o(a),clearTimeout(s.current),s.current=setTimeout(()=>q({search:r.current=a,after:"",page:""}),di)});return c`<input type="search" aria-label=${e} aria-keyshortcuts="/" placeholder="${e}  ( / )"
    spellcheck=${!1} maxlength="1000" value=${n} onInput=${i} />`}var rt=1e3,fi=15e3,hi=5,Ve=({topic:e,name:t})=>`${e}\0${t}`;function $i({topic:e,name:t}){let{tenant:n,namespace:o,local:s,domain:r}=B(e)??{};return[n,o,s,t,r].join("\0")}function ss(e){let t=new Map;for(let n of e){let o=$i(n),s=t.get(o);t.set(o,{...n,...s&&{loaded:n.loaded+s.loaded,backlog:n.backlog+s.backlog,unacked:n.unacked+s.unacked,rateOut:n.rateOut+s.rateOut,consumers:Math.max(n.consumers,s.consumers),isBlocked:n.isBlocked||s.isBlocked}})}return[...t].sort(([n,o],[s,r])=>r.backlog-o.backlog||
(n<s?-1:1)).map(([,n])=>n)}var rs=(e,t)=>Se(`${ee}/subscriptions${F(e)}?${t}`);async function qe(e,t,n=""){let{byNode:o,gaps:s}=await rs(e,String(new URLSearchParams({search:n,limit:`${t}`}))),r=[...o.values()],i=r.some(u=>u.hasMore),a=ss(r.flatMap(u=>u.subscriptions)),l=i&&r.length>1?a.filter(u=>u.loaded<u.partitions):[];if(l.length){let u=Ct(l.map(({topic:h,name:g})=>({topic:h,subscription:g}))),d=await Promise.all(u.map(h=>rs(e,`${h}limit=${rt}`))),f=d.flatMap(h=>[...h.byNode.values()].flatMap(
g=>g.subscriptions)),m=new Set(f.map(Ve));a=ss([...a.filter(h=>!m.has(Ve(h))),...f]),s.push(...d.flatMap(h=>h.gaps))}return{gaps:[...new Map(s.map(u=>[u.node,u])).values()],rows:a.slice(0,t),hasMore:i||a.length>t}}var Ut=class{#e=new Map;async refresh(t){let n=new Map(t.filter(r=>r.backlog).map(r=>[r.topic,r.partitions])),o=r=>this.#e.get(r)?.at??0,s=[...n.keys()].filter(r=>Date.now()-o(r)>fi);for(let r of s.sort((i,a)=>o(i)-o(a)).slice(0,hi)){let i="getEarliestTimeInBacklog=true&perPartition=fa\
lse&excludePublishers=true&excludeConsumers=true",a=async()=>b(`admin/v2/${A(r)}/${n.get(r)?"partitioned-":""}stats?${i}`),{subscriptions:l}=await a().catch(()=>({subscriptions:{}}));this.#e.set(r,{at:Date.now(),subscriptions:l})}}ageMs({topic:t,name:n,backlog:o}){let s=this.#e.get(t),r=s?.subscriptions[n]?.earliestMsgPublishTimeInBacklog??0;return s&&o&&r>0?Math.max(0,s.at-r):null}};function gi(e){if(typeof e=="number")return String(e);let t=String(e??"");return`"${(/^(\s*[=+\-@＝＋－＠]|[\t\r\n])/.test(t)?`'${t}`:t).replaceAll('"','""')}"`}var bi=e=>`\uFEFF${e.map(t=>`${t.map(gi).join(",")}\r
`).join("")}`;function is(e,t){let n=URL.createObjectURL(new Blob([bi(t)],{type:"text/csv"}));Object.assign(document.createElement("a"),{href:n,download:`${e}.csv`}).click(),setTimeout(()=>URL.revokeObjectURL(n),6e4)}var it=50;function N({columns:e,rows:t,id:n,empty:o}){let[s,r]=v(0);if(!t.length)return c`<p class="empty">${o}</p>`;let i=Math.ceil(t.length/it)-1,a=Math.min(s,i),l=t.slice(a*it,(a+1)*it);return c`
    <div class="scroll">
      <table>
        <thead><tr>${e.map(({title:p,kind:u})=>c`<th scope="col" class=${u}>${p}</th>`)}</tr></thead>
        <tbody>
          ${l.map(p=>c`<tr key=${n?.(p)}>${e.map(({cell:u,kind:d})=>c`<td class=${d}>${u(p)}</td>`)}</tr>`)}
        </tbody>
      </table>
    </div>
    ${i>0&&c`
      <footer>
        <span class="dim">${y(a*it+1)}–${y(a*it+l.length)} of ${y(t.length)}</span>
        <button disabled=${a===0} onClick=${()=>r(a-1)}>Previous</button>
        <button disabled=${a===i} onClick=${()=>r(a+1)}>Next</button>
      </footer>`}`}var xe=({name:e,rows:t})=>c`<button type="button" onClick=${()=>is(e,t())}>Export CSV</button>`;var Sn=50,kn=rt/Sn,_i=1e3,as=["backlog","consumers","unacked","rateOut"],cs=e=>Rt(e.consumers,e.backlog,e.isBlocked),yi=(e,t)=>[{title:"Subscription",kind:"half",cell:n=>c`<bdi class="strong">${n.name}</bdi>
      <div class="phone"><p>${ue(n.topic,t)}</p>${cs(n)}</div>`},{title:"Topic",kind:"half extra",cell:n=>ue(n.topic,t)},{title:"State",kind:"extra",cell:cs},{title:"Backlog",kind:"number",cell:n=>c`<span class=${n.backlog?"strong":"dim"}>${y(n.backlog)}</span>`},{title:"Backlog age",kind:"number",cell:n=>{let o=e.ageMs(n);return o===null?c`<span class="dim">–</span>`:j(o)}},{title:"Unacked",kind:"number extra",cell:n=>y(n.unacked)},{title:"Out/s",kind:"number extra",cell:n=>R(n.rateOut)}];function Ft({
scope:e,query:t,isTab:n=!1}){let o=t.get("search")??"",s=Math.min(kn,Math.max(1,Math.trunc(Number(t.get("page")))||1)),r=w(()=>qe(e,s*Sn,o),[e,o,s],L),i=(s-1)*Sn,a=r.data?.rows.slice(i),[l]=v(()=>new Ut);w(()=>l.refresh(a??[]),[!!a],_i);let u=c`<${de} label="Search subscriptions" value=${o} /><${xe} name="subscriptions" rows=${()=>[["topic","subscription",...as,"backlogAgeMs"],...(a??[]).map(g=>[g.topic,g.name,...as.map($=>g[$]),l.ageMs(g)])]} />`,d=o?c`No subscription or topic matches “<bdi>${o}</bdi>”.`:
"No loaded topic has a subscription.",f=r.data?.hasMore,m=a?.length?`Rows ${y(i+1)}\u2013${y(i+a.length)}. `:"",h=c`
    ${a&&c`<${N} columns=${yi(l,n)} rows=${a} id=${Ve} empty=${s>1?"No more subscriptions.":d} />`}
    <footer>
      <span class="dim">${m}${f&&s===kn?"Search to see the others.":"Backlogs count entries, summed over partitions."}</span>
      <button disabled=${s===1} onClick=${()=>q({page:s>2?`${s-1}`:""})}>Previous</button>
      <button disabled=${!f||s===kn} onClick=${()=>q({page:`${s+1}`})}>Next</button>
    </footer>`;return n?c`<header><div class="tools">${u}</div></header><${S} of=${r} />${h}`:c`
    <${V} title="Subscriptions" about="All subscriptions of loaded topics, largest backlog first">${u}<//>
    <${S} of=${r} />
    <section class="panel" hidden=${!a&&s===1}>${h}</section>`}var wi=8,vi=500;function Oe(e,...t){let n=t.find(o=>o==="."||o==="..");if(n)throw new Error(`A browser cannot address \u201C${n}\u201D: use meridian admin functions.`);return[`admin/v3/functions${F(e)}`,...t.map(encodeURIComponent)].join("/")}var ls=e=>b(`${Oe(e)}?details=true`);function Ae(e){let t=B(e);return t?`${t.tenant}/${t.namespace}`:""}function us({inputs:e,patterns:t,subscription:n},o){let s=new Set([...e.map(G),...t.map(Ae)]),r=o.filter(({name:i,topic:a})=>i===n&&(s.has(a)||s.has(Ae(a))));
return r.length?r.reduce((i,a)=>i+a.backlog,0):null}async function ps(e){let t=new Set(e.flatMap(r=>[...r.inputs,r.output??"",r.deadLetterTopic??""])),o=[...new Set([...t,...e.flatMap(r=>r.patterns)].map(Ae).filter(Boolean))].slice(0,wi).map(r=>{let i=[...t].filter(a=>Ae(a)===r).slice(0,vi);return Promise.all([qe(r,rt),ot(r,i)])}),s=(await Promise.allSettled(o)).flatMap(r=>r.status==="fulfilled"?[r.value]:[]);return{subscriptions:s.flatMap(([{rows:r}])=>r),topics:new Map(s.flatMap(([,{sums:r}])=>[
...r])),gaps:s.at(0)?.[0].gaps}}var W={autocomplete:"off",autocapitalize:"off",spellcheck:!1};function Tn({title:e,onClose:t,children:n}){let o=J(null);return we(()=>o.current?.showModal(),[]),c`<dialog ref=${o} aria-label=${e} onClose=${t}><h2>${e}</h2>${n}</dialog>`}var xn=e=>e.currentTarget.closest("dialog")?.close();function te({title:e,verb:t,isReady:n=!0,isDangerous:o,repeats:s,run:r,onClose:i,children:a}){let[{isBusy:l,result:p,error:u},d]=v({}),f=J(null),m=!!p&&!s;we(()=>{m&&f.current?.focus()},[m]);let h=n&&!l&&!m,g=le(
async $=>{if(h){d({isBusy:!0});try{let T=await r($);T?d({result:T}):f.current?.click()}catch(T){d({error:ce(T)})}}});return c`
    <${Tn} title=${e} onClose=${i}>
      <form onSubmit=${g}>
        <fieldset disabled=${l} hidden=${m}>${a}</fieldset>
        ${u&&c`<${E} tone="bad">${u}<//>`}
        ${p&&c`<${E} tone="good">${p}<//>`}
        <footer>
          <button type="button" ref=${f} onClick=${xn}>${p||l?"Close":"Cancel"}</button>
          ${!m&&c`<button class=${o?"danger":"primary"} disabled=${!h}>${l?"Working\u2026":t}</button>`}
        </footer>
      </form>
    <//>`}function H({name:e,isReady:t=!0,children:n,...o}){let[s,r]=v("");return c`
    <${te} ...${o} isDangerous isReady=${t&&s!==""&&s.trim()===e.trim()}>
      ${n}
      <label><span>Type <code>${e}</code> to confirm</span>
        <input ...${W} value=${s} onInput=${I(r)} />
      </label>
    <//>`}function K(e){let[t,n]=v(null),o=()=>{n(null),e?.()};return{dialog:t&&c`<${t.Component} ...${t.props} onClose=${o} />`,open:(s,r)=>n({Component:s,props:r})}}var Y=({label:e,hint:t,children:n})=>c`<div class="field"><label>${e}${n}</label>${t&&c`<small class="dim">${t}</small>`}</div>`;var ms=e=>C("namespace",{name:e,tab:"functions"}),ds=e=>e.numUserExceptions+e.numSystemExceptions,ki=[{title:"Instance",cell:e=>e.instanceId},{title:"State",kind:"wide",cell:({status:{running:e,error:t}})=>e?M("good","Running"):c`${M(t?"warn":"idle","Not running")}<p class="output">${t}</p>`},{title:"Worker",kind:"name extra",cell:e=>e.status.workerId},{title:"Processed",kind:"number",cell:e=>y(e.status.numSuccessfullyProcessed)},{title:"Errors",kind:"number",cell:e=>y(ds(e.status))},{title:"Res\
tarts",kind:"number extra",cell:e=>y(e.status.numRestarts)},{title:"Mean latency",kind:"number extra",cell:e=>`${Number(e.status.averageLatency).toFixed(2)} ms`},{title:"Last message",kind:"number extra",cell:e=>se(e.status.lastInvocationTime)}],Si=({instances:e})=>c`<${N} columns=${ki} rows=${e} empty="No instances." />`;function fs({lines:e,levelTitle:t,empty:n}){return c`<${N} columns=${[{title:"Time",kind:"extra",cell:s=>me(s.time)},{title:"Instance",kind:"extra",cell:s=>s.instanceId},{title:t,
cell:s=>s.level},{title:"Message",kind:"wide",cell:s=>c`<p class="output">${s.text}</p>`}]} rows=${e.toSorted((s,r)=>s.time-r.time).reverse()} empty=${n} />`}function Ti({instances:e}){let t=e.flatMap(({instanceId:n,status:o})=>{let s=(r,i)=>(i??[]).map(a=>({instanceId:n,level:r,time:a.timestampMs,text:a.exceptionString}));return[...s("function",o.latestUserExceptions),...s("system",o.latestSystemExceptions)]});return c`<${fs} lines=${t} levelTitle="Source" empty="No recent errors." />`}function xi({
namespace:e,name:t}){let n=w(()=>b(Oe(e,t,"logs")),[],L);return c`<${S} of=${n} />${n.data&&c`<${fs} lines=${n.data} levelTitle="Level" empty="Nothing is logged yet." />`}`}async function Oi(e,t,n){if(!n)return{};let o=Oe(e,t,"state",n);try{let{numberValue:s=null,stringValue:r=null,byteValue:i}=await b(o,{isExact:!0});return s!==null?{type:"Counter",value:String(s)}:r===null?{type:"Bytes, in Base64",value:i}:{type:"Text",value:r}}catch(s){if(s instanceof z&&s.status===404)return{};throw s}}function Ei({
namespace:e,name:t,query:n}){let o=n.get("key")??"",s=w(()=>Oi(e,t,o),[o]),r=le(l=>l.get("key")===o?s.reload():q({key:String(l.get("key"))})),{type:i,value:a}=s.data??{};return c`
    <form key=${o} class="filters" onSubmit=${r}>
      <label>Key<input name="key" ...${W} defaultValue=${o} required /></label>
      <button class="primary">Look up</button>
    </form>
    <${S} of=${s} />
    ${i&&c`<div class="details"><h3>${i}</h3><pre>${a}</pre></div>`}
    ${s.data&&!i&&c`<p class="empty" role="status">${o?"The state has no such key.":"Enter a key to see its value."}</p>`}`}function Mi({namespace:e,name:t}){let n=w(()=>b(Oe(e,t)),[],L),o=Object.entries(n.data??{}).filter(([,s])=>s!==null);return c`
    <${S} of=${n} />
    <dl>${o.map(([s,r])=>c`<dt>${s}</dt><dd>${typeof r=="string"?r:JSON.stringify(r)}</dd>`)}</dl>`}var On=[{tab:"",title:"Instances",Tab:Si},{tab:"errors",title:"Errors",Tab:Ti},{tab:"logs",title:"Logs",Tab:xi},{tab:"state",title:"State",Tab:Ei},{tab:"settings",title:"Settings",Tab:Mi}],Ni=[{verb:"Start",effect:"Stopped instances continue with their backlog."},{verb:"Stop",effect:"All instances stop. New messages wait in the function's subscription."},{verb:"Restart",effect:"All instances resta\
rt, and keep their stored state."}];function Ci({namespace:e,name:t,verb:n,effect:o,onClose:s}){return c`<${te} title="${n} ${t}" verb=${n} run=${async()=>{await b(Oe(e,t,n.toLowerCase()),{method:"POST"})}} onClose=${s}><p>${o}</p><//>`}function Pi({namespace:e,name:t,onClose:n}){return c`
    <${H} title="Delete the function" verb="Delete" name=${t} run=${()=>b(Oe(e,t),{method:"DELETE"}).then(()=>location.replace(ms(e)))} onClose=${n}>
      <p>Its code and state are deleted in every region. Its input and output topics stay.</p>
    <//>`}function Ai({instances:e}){let t=n=>y(e.reduce((o,s)=>o+n(s.status),0));return c`
    <div class="tiles">
      <${U} label="Running" value="${t(n=>Number(n.running))} of ${e.length}" />
      <${U} label="Received" value=${t(n=>n.numReceived)} />
      <${U} label="Processed" value=${t(n=>n.numSuccessfullyProcessed)} />
      <${U} label="Errors" value=${t(ds)} />
    </div>`}function Ii({namespace:e,name:t,query:n}){let o=w(()=>b(Oe(e,t,"status")),[],oe),{dialog:s,open:r}=K(o.reload),i=o.data?.instances,a=On.find(l=>l.tab===n.get("tab"))??On[0];return c`
    <${V} title=${t} about=${c`Function in <a href=${ms(e)}>${e}</a>`}>
      ${Ni.map(l=>c`<button disabled=${!i} onClick=${()=>r(Ci,{namespace:e,name:t,...l})}>${l.verb}…</button>`)}
      <button disabled=${!i} onClick=${()=>r(Pi,{namespace:e,name:t})}>Delete…</button>
    <//>
    <${S} of=${o} />
    ${i&&c`
      <${Ai} instances=${i} />
      <section class="panel">
        <${je} label="Function sections" view="function" name="${e}/${t}" tabs=${On} shown=${a.tab} />
        <${a.Tab} namespace=${e} name=${t} instances=${i} query=${n} />
      </section>`}
    ${s}`}function hs({query:e}){let t=(e.get("name")??"").split("/");return t.length!==3||t.some(n=>/^\.{0,2}$/.test(n))?c`<${E} tone="bad">“${t.join("/")}” is not a function name: use tenant/namespace/function.<//>`:c`<${Ii} namespace="${t[0]}/${t[1]}" name=${t[2]} query=${e} />`}var Li=e=>e.replace(/[\s"']/g,"").replace(/^(authorization:)?(bearer|token:)/i,"");function $s({prompt:e,onDone:t}){let[n,o]=v(""),s=J(null);we(()=>s.current?.focus(),[]);let r=le(async i=>{let a=Li(String(i.get("token")));if(!/^[!-~]{1,32768}$/.test(a))return o("This is not a token: paste the whole token and nothing else.");re.set("token",a),await b(`${ee}/nodes`).then(t,l=>{re.set("token",""),o(`The token was not accepted: ${ce(l)}`)})});return c`
    <main class="login">
      <form class="panel" onSubmit=${r}>
        <h1 class="brand"><img src="icon.svg" alt="" />Meridian</h1>
        ${(n||e)&&c`<${E} tone=${n?"bad":"warn"}>${n||e}<//>`}
        <label>Token<input ref=${s} name="token" type="password" autocomplete="off" required /></label>
        <button class="primary">Log in</button>
        <p class="dim">You get the permissions of the token's role. An administrator creates tokens with <code>meridian token create</code>.</p>
        ${!isSecureContext&&c`<${E} tone="warn">This connection is not encrypted: the token is sent in plaintext.<//>`}
      </form>
    </main>`}function gs(e,t,n,o,s){let{data:r,error:i}=w(t,n),[a,l]=v(o),p=s&&a===o&&r?.includes(a)===!1,u=p?void 0:r?.includes(a)?a:r?.at(0),d=c`
    <${Y} label=${e}>
      <select value=${u??""} onChange=${I(l)}>
        ${p&&c`<option value="" disabled>Select…</option>`}
        ${r?.map(m=>c`<option value=${m}>${m}</option>`)}
      </select>
    <//>`,f=p?`${e} \u201C${o}\u201D does not exist. Create it first, or select another.`:void 0;return{value:u,field:d,error:i??f,isEmpty:!p&&r?.length===0}}var bs=({caller:e,scope:t})=>gs("Tenant",async()=>e.isOperator?b("admin/v2/tenants"):e.tenants,[],t?.split("/")[0]||"public",!!t);function _s(e){let t=String(e.get("name")).trim();if(/^\.{0,2}$|\//.test(t))throw new Error("A name cannot be empty, \u201C.\u201D or \u201C..\u201D, or contain a slash.");return t}var ys=e=>e&&c`<${E} tone="bad">${e}<//>`;
function Ri(e){let t=bs(e),n=async()=>(t.value?await b(`admin/v2/namespaces${F(t.value)}`):[]).map(p=>p.split("/")[1]),[o,s]=e.scope?.split("/")??[],r=!!s&&t.value===o,i=gs("Namespace",n,[t.value],s??"default",r),a=async l=>{let p=`${l.has("persistent")?"":"non-"}persistent://${t.value}/${i.value}/${_s(l)}`,u=Number(l.get("partitions"));await b(`admin/v2/${A(p)}${u?"/partitions":""}`,{method:"PUT",body:u||void 0}),location.hash=C("topic",{name:p})};return c`
    <${te} title="Create topic" verb="Create" isReady=${!!i.value} run=${a} onClose=${e.onClose}>
      <div class="pair">${t.field}${i.field}</div>
      ${ys(t.error??i.error)}
      ${t.value&&i.isEmpty&&c`<${E} tone="warn">This tenant has no namespace. Create one first.<//>`}
      <${Y} label="Topic name"><input name="name" required autofocus ...${W} /><//>
      <${Y} label="Partitions" hint="0 creates a non-partitioned topic. A partitioned topic can grow later, but not shrink.">
        <input name="partitions" type="number" min="0" max="1000000" defaultValue="0" required />
      <//>
      <div>
        <label class="check"><input type="checkbox" name="persistent" defaultChecked />Persistent</label>
        <small class="dim">A non-persistent topic stores no messages, and is deleted after a minute without clients.</small>
      </div>
    <//>`}function Di(e){let t=bs(e),o=w(async()=>t.value?(await b(`admin/v2/tenants${F(t.value)}`)).allowedClusters:[],[t.value]),s=async i=>{let[a,l]=[`${t.value}/${_s(i)}`,i.getAll("region")];if(o.data?.length&&!l.length)throw new Error("Select at least one region.");await b(`admin/v2/namespaces${F(a)}`,{method:"PUT",body:{replication_clusters:l}}),location.hash=C("namespace",{name:a})},r=i=>c`
    <label class="check" key=${i}><input type="checkbox" name="region" value=${i} defaultChecked=${i===e.caller.region} />${i}</label>`;return c`
    <${te} title="Create namespace" verb="Create" isReady=${!!(t.value&&o.data)} run=${s} onClose=${e.onClose}>
      ${t.field}
      ${ys(t.error??o.error)}
      <${Y} label="Namespace name" hint="Letters, digits and - = : . _"><input name="name" required autofocus ...${W} /><//>
      <div role="group" aria-label="Regions">
        Regions
        <div class="checks">${o.data?.map(r)}</div>
        <small class="dim">Messages are replicated between the selected regions.</small>
      </div>
    <//>`}var ws=(e,t,n)=>function({caller:s,scope:r}){let{dialog:i,open:a}=K();return(s.isOperator||s.tenants.includes(r?.split("/")[0]??""))&&c`<button class=${n} onClick=${()=>a(t,{caller:s,scope:r})}>${e}</button>${i}`},jt=ws("Create topic\u2026",Ri,"primary"),Vt=ws("Create namespace\u2026",Di);var En=50,vs=8,[Bi,Ui,ks,Mn]=[124,176,28,96];function at(e,t){let n=new Map;for(let o of e){let s=t(o);n.has(s)||n.set(s,[]),n.get(s).push(o)}return n}function Ss(e){let t=i=>[...i.inputs,i.output,i.deadLetterTopic].filter(Boolean),n=e.flatMap(i=>t(i).map(a=>({topic:a,one:i}))),o=at(n,i=>i.topic),s=new Set(e),r=[];for(let i of s){let a=new Set([i]);for(let l of a){s.delete(l);for(let p of t(l))o.get(p)?.forEach(u=>a.add(u.one)),o.delete(p)}r.push([...a])}return r}function Ts(e){let t=at(e.toSorted(
De),i=>i.pipeline??""),o=[...[...t.keys()].filter(Boolean).sort().map(i=>Ss(t.get(i)??[]).flat()),...Ss(t.get("")??[])],s=[],r=0;for(let i of o)for(let a=0;a<i.length;a+=En){let l=i.slice(a,a+En);l.length>r&&(s.push([]),r=En),s.at(-1)?.push({pipeline:i[0].pipeline??"",functions:l,total:i.length}),r-=l.length}return s}var qt=(e,t,n=+(e==="function"))=>({kind:e,name:t,column:n,x:0,y:0,width:0});function Fi(e){let t=new Map,n=(o,s)=>t.get(o+s)??t.set(o+s,qt(o,s)).get(o+s);return e.flatMap(({name:o,
inputs:s,patterns:r,output:i,deadLetterTopic:a})=>{let l=qt("function",o),p=[...s.map(u=>n("topic",u)),...r.map(u=>n("pattern",u))];if(p.length>vs){let u=p.splice(vs-1);p.push(qt("more",`${u.length} more inputs`))}return[...p.map(u=>({from:u,to:l})),...i?[{from:l,to:n("topic",i)}]:[],...a?[{from:l,to:n("topic",a),isDeadLetter:!0}]:[]]})}function ji(e,t){let n=at(t,l=>l.from),o=l=>(n.get(l)??[]).map(p=>p.to),s=e.filter(l=>!t.some(p=>p.to===l)),[r,i]=[new Set,[]],a=l=>{r.has(l)||(r.add(l),o(l).forEach(
a),i.unshift(l))};[...s,...e].forEach(a),i.forEach((l,p)=>{for(let u of o(l))i.includes(u,p)&&(u.column=Math.max(u.column,l.column+1))});for(let l of s)l.column=Math.min(...o(l).map(p=>p.column))-1}function Vi({from:e,to:t,isDeadLetter:n}){let o=t.column<e.column,[s,r]=o?[t,e]:[e,t],i=Array.from({length:r.column-s.column-1},(a,l)=>qt("bend","",s.column+1+l));return{points:[s,...i,r],isBackward:o,isDeadLetter:n}}function xs(e){let t=Fi(e),n=[...new Set(t.flatMap(u=>[u.from,u.to]))];ji(n,t);let o=t.
map(Vi),s=o.flatMap(({points:u})=>u.slice(1).map((d,f)=>({from:u[f],to:d}))),r=at(s,u=>u.to),i=u=>r.get(u)?.reduce((d,f)=>Math.min(d,f.from.y),1/0),a=at(new Set([...n,...s.map(u=>u.to)]),u=>u.column),[l,p]=[0,0];for(let[u,d]of[...a].sort(([f],[m])=>f-m)){let f=u%2?Ui:Bi,m=-Mn/2;for(let h of d.sort((g,$)=>(i(g)??p)-(i($)??p)))m=Math.max(m+Mn,i(h)??0),Object.assign(h,{x:l,y:m,width:f});p=Math.max(p,m+Mn/2),l+=f+ks}return{boxes:n,routes:o,width:l-ks,height:p}}var Nn=(e,t)=>c`<a class="name" href=${C("function",{name:`${e}/${t}`})}><bdi>${t}</bdi></a>`;function qi({running:e,stopped:t,parallelism:n,error:o}){return t>=n?["idle","Stopped"]:[e+t>=n?"good":o?"bad":"warn",`${e}/${n} running`]}var Os=({x:e,y:t,width:n})=>({left:`${e}px`,top:`${t}px`,width:`${n}px`});function Wi({box:e,namespace:t,traffic:n,row:o}){let[s,r]=qi(o),i=us(o,n?.subscriptions??[]);return c`
    <div class="box function ${s}" style=${Os(e)} role="group" aria-label="Function ${o.name}" title="${o.name} (${o.runtime})">
      ${Nn(t,o.name)}
      ${M(s,r)}
      <span class="dim">${R(o.rate)}/s · lag ${i===null?"\u2013":y(i)}</span>
      ${o.failed>0&&M("warn",O(o.failed,"error"))}
    </div>`}function Hi({box:e,namespace:t,traffic:n}){let{kind:o,name:s}=e,r=c`<bdi>${B(s)?.local??s}</bdi>`,i=n?.topics.get(s);return c`
    <div class="box" style=${Os(e)} title=${s}>
      ${Ae(s)!==t&&c`<span class="dim">${Ae(s)}</span>`}
      ${o==="topic"?c`<a href=${C("topic",{name:s})}>${r}</a>`:r}
      <span class="dim">${o==="pattern"?"pattern":i&&`${R(i.rateIn)}/s`}</span>
    </div>`}function zi({points:e,isBackward:t,isDeadLetter:n}){let o=e.map(l=>({...l,y:l.y+(t?10:0)})),s=o.slice(1).map((l,p)=>{let u=o[p],d=u.x+u.width;return`H${d} C${l.x-8},${u.y} ${d},${l.y} ${l.x-6},${l.y} H${l.x}`}),[r,i]=[o[0],o[o.length-1]],a=`M${r.x+r.width},${r.y}`;return c`
    <path class=${n?"dashed":void 0} d="${a} ${s.join(" ")}" />
    <path class="head" d=${t?`${a} l6,-3 v6 z`:`M${i.x},${i.y} l-6,-3 v6 z`} />`}function Es({functions:e,...t}){let{boxes:n,routes:o,width:s,height:r}=xs(e),i=a=>a.kind==="function"?c`<${Wi} ...${t} box=${a} row=${e.find(l=>l.name===a.name)} />`:c`<${Hi} ...${t} box=${a} />`;return c`
    <div class="graph">
      <div style=${{width:`${s}px`,height:`${r}px`}}>
        <svg width=${s} height=${r} aria-hidden="true">${o.map(zi)}</svg>
        ${n.sort((a,l)=>a.x-l.x||a.y-l.y).map(i)}
      </div>
    </div>`}async function Gi(e){try{return{rows:await ls(e)}}catch(t){if(t instanceof z&&t.status===501)return{};throw t}}function Ki({name:e,pipeline:t,inputs:n,patterns:o,output:s},r){let i=[...n,...o,s].map(a=>a?.split("/").at(-1));return[e,t,...i].some(a=>a?.toLowerCase().includes(r.trim().toLowerCase()))}function Xi(e,{name:t,error:n,lastError:o,running:s,stopped:r,parallelism:i}){let a=n&&s+r<i;return!a&&!o?null:c`
    <${E} tone=${a?"bad":"warn"}>
      <p class="clamped">${Nn(e,t)}${a?` is not running: ${n}`:`, latest error: ${o}`}</p>
    <//>`}function Ji({namespace:e,graphs:t}){let n=t.flatMap(r=>r.functions),o=w(()=>ps(n),n.map(r=>r.name),oe).data,s=t.map(({pipeline:r,functions:i,total:a},l)=>c`
    ${r!==t[l-1]?.pipeline&&c`<h2 class="pipeline">${r?c`Pipeline <bdi>${r}</bdi>`:"Without a pipeline"}</h2>`}
    ${i.length<a&&c`<${E} tone="idle">This page shows ${i.length} of the graph's ${O(a,"function")}.<//>`}
    <${Es} namespace=${e} functions=${i} traffic=${o} />
    ${i.map(p=>Xi(e,p))}`);return c`<${S} of=${{data:o??{}}} />${s}`}function Ms({namespace:e,query:t}){let n=w(()=>Gi(e),[e],L),o=t.get("search")??"";if(!n.data)return c`<${S} of=${n} />`;if(!n.data.rows)return c`<p class="empty">Functions need a worker, and none is connected.
      ${" "}Install <code>meridian-worker</code> beside <code>meridian</code>, and start the server with <code>--worker</code>.</p>`;let s=n.data.rows.filter(l=>Ki(l,o)),r=Ts(s),i=Math.max(1,Math.min(parseInt(t.get("page")??"")||1,r.length)),a=o?"No function matches.":c`No functions yet. Deploy one with <code>meridian admin functions create</code>.`;return c`
    <header>
      <div class="tools"><${de} label="Search functions" value=${o} /></div>
      <span class="dim">${O(s.length,"function")}. Dashed arrows lead to dead-letter topics.</span>
    </header>
    <${S} of=${n} />
    ${s.length?c`<${Ji} namespace=${e} graphs=${r[i-1]} />`:c`<p class="empty">${a}</p>`}
    ${r.length>1&&c`
      <footer>
        <span class="dim">Page ${i} of ${r.length}</span>
        <button disabled=${i===1} onClick=${()=>q({page:`${i-1}`})}>Previous</button>
        <button disabled=${i===r.length} onClick=${()=>q({page:`${i+1}`})}>Next</button>
      </footer>`}`}var Ns=e=>`admin/v2/kafka${F(e)}/groups`,We=e=>e===null?c`<span class="dim">–</span>`:y(e),Cs=e=>[...new Set(e.partitions.map(t=>t.topic))];function Ps(e){return e.state==="Empty"?M(e.lag?"warn":"idle","No members"):e.state==="Stable"?M("good","Stable"):M("warn","Rebalancing")}async function Qi(e){let t=[];for(let n="";n!==null;){let o=await b(`${Ns(e)}?after=${encodeURIComponent(n)}`);t.push(...o.groups),n=o.next}return t.sort((n,o)=>(o.lag??0)-(n.lag??0))}function Yi({namespace:e,search:t}){
let n=w(()=>Qi(e),[e],L),o=n.data?.filter(i=>i.name.toLowerCase().includes(t.toLowerCase()));return c`
    <header><div class="tools"><${de} label="Search groups" value=${t} /></div></header>
    <${S} of=${n} />
    ${o&&c`<${N} columns=${[{title:"Group",kind:"half",cell:({name:i})=>c`<a class="name" href=${C("namespace",{name:e,tab:"groups",group:i})}><bdi>${i}</bdi></a>`},{title:"Topics",kind:"half name extra",cell:i=>Cs(i).join(", ")},{title:"Type",kind:"extra",cell:i=>i.type},{title:"State",cell:Ps},{title:"Members",kind:"number extra",cell:i=>y(i.memberCount)},{title:"Lag",kind:"number",cell:i=>We(i.lag)}]} rows=${o} id=${i=>i.name} empty=${t?"No group matches.":"No Kafka consumer has used a group \
in this namespace."} />`}`}function Zi({path:e,group:t,onClose:n}){let[o,s]=v("toTime"),r=async i=>{let a=o==="toTime"?Date.parse(String(i.get("time"))):!0,l={topic:i.get("topic")||null,[o]:a};return`Reset ${O((await b(`${e}/offsets`,{method:"POST",body:l})).length,"partition")}.`};return c`
    <${H} title="Reset offsets" verb="Reset" name=${t.name} run=${r} onClose=${n}>
      <p>The group skips the records before the new offsets, and reads those after them again.</p>
      <label>Topic
        <select name="topic"><option value="">All topics</option>${Cs(t).map(i=>c`<option>${i}</option>`)}</select>
      </label>
      <label>New position
        <select value=${o} onChange=${I(s)}>
          <option value="toTime">A time</option>
          <option value="toEarliest">The oldest stored record</option>
          <option value="toLatest">The end</option>
        </select>
      </label>
      ${o==="toTime"&&c`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
    <//>`}function ea({path:e,group:t,onClose:n}){let o=()=>b(e,{method:"DELETE"}).then(()=>q({group:""}));return c`
    <${H} title="Delete the group" verb="Delete" name=${t.name} run=${o} onClose=${n}>
      <p>Its offsets are lost. A consumer that uses the name again starts as a new group.</p>
    <//>`}var ta=[{title:"Member",kind:"half name",cell:e=>c`<bdi>${e.memberId}</bdi>`},{title:"Assignment",kind:"half name",cell:e=>Object.entries(e.assignment).map(([t,n])=>c`<div>${t}: ${n.join(", ")}</div>`)},{title:"Client",kind:"extra",cell:e=>c`<bdi>${e.clientId}</bdi>`},{title:"Host",kind:"extra",cell:e=>e.clientHost}],na=e=>[{title:"Topic",kind:"half",cell:t=>ue(`persistent://${e}/${t.topic}`,!0)},{title:"Member",kind:"half name extra",cell:t=>c`<bdi>${t.memberId}</bdi>`},{title:"Partit\
ion",kind:"number",cell:t=>t.partition},{title:"Last commit",kind:"number extra",cell:t=>t.committedAt?se(t.committedAt):We(null)},{title:"Offset",kind:"number extra",cell:t=>We(t.offset)},{title:"End",kind:"number extra",cell:t=>We(t.endOffset)},{title:"Lag",kind:"number",cell:t=>t.error?M("bad","Unavailable"):We(t.lag)}];function oa({namespace:e,name:t}){let n=`${Ns(e)}/${encodeURIComponent(t)}`,o=w(()=>b(n),[n],L),{dialog:s,open:r}=K(o.reload),i=o.data;if(!i)return c`<${S} of=${o} />`;let a=i.
partitions.find(p=>p.error)?.error,l=i.memberCount?{disabled:!0,title:"Stop the group's consumers first"}:{};return c`
    <header>
      <h2><bdi>${t}</bdi></h2>
      <span>${Ps(i)} <span class="dim">· ${i.type} group · lag</span> ${We(i.lag)}</span>
      <div class="tools">
        ${i.type!=="share"&&c`<button ...${l} onClick=${()=>r(Zi,{path:n,group:i})}>Reset offsets</button>`}
        <button ...${l} onClick=${()=>r(ea,{path:n,group:i})}>Delete group</button>
      </div>
    </header>
    <${S} of=${o} />
    ${a&&c`<${E} tone="warn">A partition is unavailable: ${a}<//>`}
    <${N} columns=${na(e)} rows=${i.partitions} empty="The group has no offsets." />
    <header><h2>${O(i.memberCount,"member")}</h2></header>
    <${N} columns=${ta} rows=${i.members} empty="No consumer is in the group." />
    ${s}`}function As({namespace:e,query:t}){let n=t.get("group");return n?c`<${oa} namespace=${e} name=${n} />`:c`<${Yi} namespace=${e} search=${t.get("search")??""} />`}function Ls(e,t){if(/^\.{0,2}$/.test(t))throw new Error(`The console cannot address the role \u201C${t}\u201D.`);return`${e}/permissions/${encodeURIComponent(t)}`}async function sa(e){let{namespace_auth:t,destination_auth:n}=(await b(e)).auth_policies,o=(s,r)=>Object.entries(s).map(([i,a])=>({role:i,actions:a,topic:r}));return[...o(t),...Object.keys(n).flatMap(s=>o(n[s],s))]}function Is({base:e,name:t,grant:n,existing:o,isTopic:s,onClose:r}){let i=async l=>{let p=n?.role??String(l.get("role")).trim(),
u=l.getAll("action");if(!u.length)throw new Error("Select at least one permission.");let d=n?[]:o.find(f=>f.role===p)?.actions??[];await b(Ls(e,p),{method:"POST",body:[...new Set([...d,...u])]})},a=l=>c`
    <label class="check"><input type="checkbox" name="action" value=${l} defaultChecked=${n?.actions.includes(l)} />${l}</label>`;return c`
    <${te} title="Permissions on ${t}" verb=${n?"Save":"Grant"} run=${i} onClose=${r}>
      <${Y} label="Role" hint="The subject of the client's token, or the common name of its certificate.">
        <input name="role" defaultValue=${n?.role} readonly=${!!n} required ...${W} />
      <//>
      <div class="checks">${[...new Set(["produce","consume",...s?[]:["functions","packages"],...n?.actions??[]])].map(a)}</div>
    <//>`}function ra({base:e,name:t,grant:{role:n,actions:o},onClose:s}){return c`
    <${H} title="Revoke permissions" verb="Revoke" name=${n} run=${async()=>{await b(Ls(e,n),{method:"DELETE"})}} onClose=${s}>
      <p>The role loses ${o.join(", ")} on <bdi>${t}</bdi>. Its producers and consumers are disconnected unless another grant covers them.</p>
    <//>`}function Rs({namespace:e,topic:t}){let n=`admin/v2/namespaces${F(e)}`,o=w(()=>sa(n),[e]),{dialog:s,open:r}=K(o.reload),i=o.data?.filter(d=>!t||[void 0,t,G(t)].includes(d.topic)),a={base:t?`admin/v2/${A(t)}`:n,name:t?B(t)?.local:e,isTopic:!!t,existing:i?.filter(d=>d.topic===t)},l=d=>{if(d.topic===t)return c`<span class="tag own">this ${t?"topic":"namespace"}</span>`;let f=C(d.topic?"topic":"namespace",{name:d.topic??e,tab:"permissions"});return c`<a href=${f}>${d.topic?c`topic <bdi>${B(
d.topic)?.local}</bdi>`:"namespace"}</a>`},p=(d,f,m)=>c`<button aria-label="${f} ${d.role}" onClick=${()=>r(m,{...a,grant:d})}>${f}</button>`;return c`
    <${S} of=${o} />
    ${i&&c`
      <div class="grants"><${N} columns=${[{title:"Role",cell:d=>c`<bdi>${d.role}</bdi>`},{title:"Permissions",cell:d=>d.actions.join(", ")},{title:"Granted on",cell:l},{title:"Actions",kind:"actions",cell:d=>d.topic===t&&c`${p(d,"Revoke",ra)}${p(d,"Edit",Is)}`}]} rows=${i} empty="No permissions are granted." /></div>
      <footer>
        <span class="dim">Super users and the tenant's admins need no grant. Grants apply only if authorization is enabled.</span>
        <button class="primary" onClick=${()=>r(Is,a)}>Grant…</button>
      </footer>`}
    ${s}`}var Ds=({namespace:e})=>c`<${Rs} namespace=${e} />`;function Bs({topic:e}){let t=B(e);return c`<${Rs} namespace="${t?.tenant}/${t?.namespace}" topic=${e} />`}var be={example:"a duration such as 15 min, 12 h or 7 d",units:[["d",864e5,/^d(ays?)?$/],["h",36e5,/^h(ours?)?$/],["min",6e4,/^m(in(ute)?s?)?$/],["s",1e3,/^s(ec(ond)?s?)?$/],["ms",1,/^ms$/]]},He={example:"a size such as 512 KiB, 100 MiB or 10 GiB",units:[["TiB",2**40,/^t(i?b)?$/],["GiB",2**30,/^g(i?b)?$/],["MiB",2**20,/^m(i?b)?$/],["KiB",2**10,/^k(i?b)?$/],["B",1,/^(b|bytes?)$/]]},Ie={example:"a whole number",units:[["",1,/^$/]]};function Cn(e,{units:t}){if(typeof e=="bigint")return`${e.toLocaleString(
"en-US")} ${t.at(-1)?.[0]}`.trim();let[n,o]=e&&t.find(([,s])=>e>=s&&e*2%s===0)||["",1];return`${String(e/o).replace(/\B(?=(\d{3})+$)/g,",")} ${n}`.trim()}function Wt(e,t,n=1){let o=e.trim().toLowerCase();if(o==="0")return 0;if(t===be&&/\d\s*M(?![a-zA-Z])/.test(e))throw new Error(`\u201C${e}\u201D is ambiguous: write min for minutes, or months as days, such as 30 d.`);let s=0,r=o.replace(/((?:[1-9]\d{0,2}(?:,\d{3})+|\d+)(?:\.\d+)?)\s*([a-z]*)\s*/gy,(i,a,l)=>{let p=t.units.find(([,,u])=>u.test(l))?.[1]??
NaN;return s+=s&&t!==be?NaN:Number(a.replaceAll(",",""))*p,""});if(!o||r||Number.isNaN(s)||t===Ie&&s%1)throw new Error(`\u201C${e}\u201D is not ${t.example}.`);if(s=Math.round(s),!Number.isSafeInteger(s))throw new Error(`\u201C${e}\u201D is too large.`);if(s%n)throw new Error(`\u201C${e}\u201D is not a multiple of ${Cn(n,t)}.`);return s/n}var[In,Us,ia]=[1e3,6e4,2**20],[Ht,Vs,Fs,Pn]=[["unlimited",-1],["unlimited",0],["unlimited",-1,0],["never",0]],zt=(e,t)=>({label:e,key:t,choices:[[!0,"enabled"],[!1,"disabled"]]}),qs=(e,t)=>[{label:"Messages",key:e,scale:Ie,off:Fs},{label:"Bytes",key:t,scale:He,off:Fs}],An=(e,t,n,o=n)=>({title:e,about:t,namespace:[n,o],topic:[n,n],isPerRegion:!0,fields:[...qs("dispatchThrottlingRateInMsg","dispatchThrottlingRateInByte"),{label:"Period",key:"ratePeriodInSecond",scale:be,step:In}]}),js=(e,t,n)=>({title:e,
about:"Applies to the slowest subscription. It must be below the retention limit.",namespace:["backlogQuota","backlog_quota_map"],topic:["backlogQuota","backLogQuotaMap"],quota:t,deletesData:!0,fields:[n,{label:"When exceeded",key:"policy",choices:[["producer_request_hold","block producers"],["producer_exception","reject producers"],["consumer_backlog_eviction","drop the oldest messages"]]}],toBody:o=>({policy:o.policy,[String(n.key)]:o[String(n.key)]})}),ct=(e,t,n,o)=>({title:e,about:t,namespace:n,
topic:o,fields:[{label:"Maximum",scale:Ie,off:Vs}]}),aa=["BACKWARD","FORWARD","FULL"].flatMap(e=>[e,`${e}_TRANSITIVE`]),Ln={Storage:[{title:"Retention",about:"Keeps acknowledged messages up to both limits. Set both to 0 to keep none.",namespace:["retention","retention_policies"],topic:["retention","retentionPolicies"],deletesData:!0,fields:[{label:"Time",key:"retentionTimeInMinutes",scale:be,step:Us,off:Ht},{label:"Size",key:"retentionSizeInMB",scale:He,step:ia,off:Ht}]},{title:"Message TTL",about:"\
Unacknowledged messages expire after this time.",namespace:["messageTTL","message_ttl_in_seconds"],topic:["messageTTL","messageTTLInSeconds"],deletesData:!0,fields:[{label:"Expire after",scale:be,step:In,off:Pn}]},js("Backlog size quota","destination_storage",{label:"Size",key:"limitSize",scale:He,off:Ht}),js("Backlog age quota","message_age",{label:"Age",key:"limitTime",scale:be,step:In,off:Ht}),{title:"Deduplication",about:"A message that its producer resends is stored once.",namespace:["dedup\
lication","deduplicationEnabled"],topic:["deduplicationEnabled","deduplicationEnabled"],fields:[zt("State")]},{title:"Compaction threshold",about:"A topic is compacted when it has grown by this size.",namespace:["compactionThreshold","compaction_threshold"],topic:["compactionThreshold","compactionThreshold"],fields:[{label:"Size",scale:He,off:Pn}]},{title:"Subscription expiry",about:"A subscription without consumers is deleted, with its backlog, after this time.",namespace:["subscriptionExpirati\
onTime","subscription_expiration_time_minutes"],topic:["subscriptionExpirationTime","subscriptionExpirationTimeInMinutes"],deletesData:!0,fields:[{label:"Expire after",scale:be,step:Us,off:Pn}]}],Rates:[{title:"Publish rate",about:"Per second, for each topic or partition.",namespace:["publishRate","publishMaxMessageRate"],topic:["publishRate","publishRate"],isPerRegion:!0,fields:qs("publishThrottlingRateInMsg","publishThrottlingRateInByte")},An("Dispatch rate","Delivery from each topic or partit\
ion to all consumers.","dispatchRate","topicDispatchRate"),An("Subscription dispatch rate","Delivery to each subscription.","subscriptionDispatchRate"),An("Replication rate","Replication to each other region.","replicatorDispatchRate")],Limits:[ct("Topics","Per namespace.",["maxTopicsPerNamespace","max_topics_per_namespace"]),ct("Producers","Per topic or partition.",["maxProducersPerTopic","max_producers_per_topic"],["maxProducers","maxProducerPerTopic"]),ct("Consumers","Per topic or partition.",
["maxConsumersPerTopic","max_consumers_per_topic"],["maxConsumers","maxConsumerPerTopic"]),ct("Subscriptions","Per topic.",["maxSubscriptionsPerTopic","max_subscriptions_per_topic"],["maxSubscriptionsPerTopic","maxSubscriptionsPerTopic"]),ct("Unacknowledged messages","Per consumer of a shared subscription. Delivery pauses at this limit.",["maxUnackedMessagesPerConsumer","max_unacked_messages_per_consumer"],["maxUnackedMessagesOnConsumer","maxUnackedMessagesOnConsumer"]),{title:"Message size",about:"\
Larger messages are rejected. The region's limit always applies.",topic:["maxMessageSize","maxMessageSize"],fields:[{label:"Maximum",scale:He,off:Vs}]}],"Schemas and automatic creation":[{title:"Schema compatibility",about:"The check that a new schema version must pass.",namespace:["schemaCompatibilityStrategy","schema_compatibility_strategy"],topic:["schemaCompatibilityStrategy","schemaCompatibilityStrategy"],method:"PUT",unset:"UNDEFINED",fields:[{label:"Strategy",choices:[...aa,"ALWAYS_COMPAT\
IBLE","ALWAYS_INCOMPATIBLE"].map(e=>[e,e])}]},{title:"Schema enforcement",about:"A topic that has a schema rejects producers without one.",namespace:["schemaValidationEnforced","schema_validation_enforced"],topic:["schemaValidationEnforced","schemaValidationEnforced"],unset:!1,fields:[zt("State")]},{title:"Automatic topic creation",about:"The first producer or consumer creates its topic.",namespace:["autoTopicCreation","autoTopicCreationOverride"],fields:[zt("State","allowAutoTopicCreation"),{label:"\
Partitions",key:"defaultNumPartitions",scale:Ie,off:["none",0]}],toBody:({allowAutoTopicCreation:e,defaultNumPartitions:t})=>({allowAutoTopicCreation:e,...t?{topicType:"partitioned",defaultNumPartitions:t}:{topicType:"non-partitioned"}})},{title:"Automatic subscription creation",about:"The first consumer creates its subscription.",namespace:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],topic:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],fields:[zt("State","all\
owAutoSubscriptionCreation")]}]};function Gt({key:e,choices:t,scale:n=Ie,step:o=1,off:s},r){let i=e?r?.[e]:r;return t?t.find(([a])=>a===i)?.[1]??String(i):s&&(!(i>=0)||s.includes(i))?s[0]:Cn(typeof i=="bigint"?i*BigInt(o):i*o,n)}function ca({label:e,choices:t,scale:n=Ie,step:o,off:s},r){if(t)return t.find(([,i])=>i===r)?.[0];if(s&&[s[0],"-1"].includes(r.trim().toLowerCase()))return s[1];try{return Wt(r,n,o)}catch(i){throw new Error(`${e}: ${i.message}`,{cause:i})}}function Ws({fields:e,toBody:t=r=>r},n,o,s){
let r=e.map((i,a)=>{let p=n[a].trim()!==Gt(i,o)?void 0:i.key?s?.[i.key]:s;return[i.key,p??ca(i,n[a])]});return t(e[0].key?{...s,...Object.fromEntries(r)}:r[0][1])}var Hs=Object.values(Ln).flat(),la={TOPIC:"topic",NAMESPACE:"namespace",BROKER:"region"},lt=e=>b(e,{isExact:!0}),zs=(e,t,{quota:n})=>`${e}/${t}${n?`?backlogQuotaType=${n}`:""}`;async function ua(e,t,n){let o=`admin/v2/namespaces${F(e)}`,s=await lt(o),r=Hs.map(async i=>{if(!i.namespace)return[];let{quota:a,isPerRegion:l,unset:p,namespace:[u,d]}=i,f=a||l?s[d]?.[a??t]:s[d],m=f!=null&&f!==p;if(!m&&!n.has(i)){let $=await lt(`${o}/${a?"backlogQuotaMap":u}?applied=true`);n.set(i,a?$[a]:$)}let h=i.method??
(u==="compactionThreshold"?"PUT":"POST"),g=m?f:n.get(i);return[{policy:i,path:zs(o,u,i),method:h,value:g,source:m?"namespace":"region"}]});return(await Promise.all(r)).flat()}async function pa(e){let[t,n]=[`admin/v2/${A(e)}`,B(e)],[o,s,r]=await Promise.all([lt(`${t}/policies?applied=true`),lt(`${t}/backlogQuotaMap`),lt(`admin/v2/namespaces${F(`${n?.tenant}/${n?.namespace}`)}/backlogQuotaMap`)]);return Hs.flatMap(i=>{if(!i.topic)return[];let{quota:a,method:l="POST",topic:[p,u]}=i,{value:d,source:f}=o[u],
m={policy:i,path:zs(t,p,i),method:l,value:d,source:la[f]};return a?[{...m,value:d[a],source:s[a]?"topic":r[a]?"namespace":"region"}]:[m]})}function ma(e,t){let{label:n,choices:o,scale:s,off:r}=e,i=Gt(e,t);return c`
    <${Y} label=${n} hint=${s&&`Enter ${s.example}${r?`, or \u201C${r[0]}\u201D`:""}.`}>
      ${o?c`<select name="field">${o.map(([,a])=>c`<option defaultSelected=${a===i}>${a}</option>`)}</select>`:c`<input name="field" defaultValue=${i} required ...${W} />`}
    <//>`}var Gs=({deletesData:e})=>e&&c`<${E} tone="warn">The change applies immediately. A lower limit can delete stored messages.<//>`;function da({row:{policy:e,path:t,method:n,value:o},name:s,load:r,onClose:i}){let a=async l=>{let p=(await r()).find(u=>u.policy===e)?.value;await b(t,{method:n,body:Ws(e,l.getAll("field").map(String),o,p)})};return c`
    <${te} title="${e.title} of ${s}" verb="Save" run=${a} onClose=${i}>
      <p>${e.about}</p>
      ${e.fields.map(l=>ma(l,o))}
      ${Gs(e)}
    <//>`}function fa({row:{policy:e,path:t,source:n},name:o,onClose:s}){return c`
    <${te} title="Reset policy" verb="Reset" isDangerous run=${async()=>{await b(t,{method:"DELETE"})}} onClose=${s}>
      <p>This removes <strong>${e.title}</strong> from <bdi>${o}</bdi>, which then inherits the value of
        ${n==="topic"?" its namespace or region":" the region"}.</p>
      ${Gs(e)}
    <//>`}var ha=({policy:{fields:e},value:t})=>e.map(n=>c`<div>${e.length>1&&c`<span class="dim">${n.label}: </span>`}${Gt(n,t)}</div>`);function Ks({level:e,name:t,load:n}){let o=w(n,[t]),{dialog:s,open:r}=K(o.reload),i=(p,u,d)=>c`<button aria-label="${u} ${p.policy.title}" onClick=${()=>r(d,{row:p,name:t,load:n})}>${u}</button>`,a=p=>[{title:p,cell:({policy:u})=>c`<strong>${u.title}</strong><p class="dim extra">${u.about}</p>`},{title:"Value",cell:ha},{title:"Source",cell:({source:u})=>u===e?
c`<span class="tag own">this ${e}</span>`:c`<span class="dim">${u==="region"?"region default":u}</span>`},{title:"Actions",kind:"actions",cell:u=>c`${u.source===e&&i(u,"Reset",fa)}${i(u,"Edit",da)}`}],l=([p,u])=>c`<${N} columns=${a(p)} rows=${o.data?.filter(d=>u.includes(d.policy))} />`;return c`
    <${S} of=${o} />
    ${o.data&&c`<div class="policies">${Object.entries(Ln).map(l)}</div>`}
    ${s}`}function Xs({caller:e,namespace:t}){let n=J(new Map).current;return c`<${Ks} level="namespace" name=${t} load=${()=>ua(t,e.region,n)} />`}var Js=({topic:e})=>c`<${Ks} level="topic" name=${B(G(e))?.local} load=${()=>pa(e)} />`;var Qs=50,Ys=new Map([["","All, by name"],["favourites","Favourites"],["backlog","Largest backlog"],["rateIn","Highest rate in"],["rateOut","Highest rate out"],["stored","Largest storage"]]),Zs=["backlog","rateIn","rateOut","producers","consumers","subscriptions","stored"];function Rn(e){let t=`favourites.${e.role??""}`,n=()=>Re.get(t).split(`
`).filter(B),[o,s]=v(n),r=a=>{let l=n().filter(p=>p!==a);Re.set(t,(o.includes(a)?l:[...l,a].sort()).join(`
`)),s(n())};return{names:o,star:a=>c`<button class="star" aria-label="Favourite ${a}" aria-pressed=${o.includes(a)}
    onClick=${()=>r(a)}>${o.includes(a)?"\u2605":"\u2606"}</button>`}}var ze=e=>t=>t.sum?e(t.sum):c`<span class="dim" title="Not loaded">–</span>`,$a=(e,t)=>[{title:"Topic",kind:"wide",cell:n=>c`${e(n.name)}${ue(n.name,t)}
      ${n.partitions?c` <span class="tag">${O(n.partitions,"partition")}</span>`:null}
      ${n.sum?.held?c` ${M("warn","Publishing blocked")}`:null}`},{title:"Backlog",kind:"number",cell:ze(n=>c`<span class=${n.backlog?"strong":"dim"}>${y(n.backlog)}</span>`)},{title:"Slowest subscription",kind:"extra name",cell:n=>n.sum?.slowest?.[1]},{title:"In/s",kind:"number",cell:ze(n=>R(n.rateIn))},{title:"Out/s",kind:"number extra",cell:ze(n=>R(n.rateOut))},{title:"Producers",kind:"number extra",cell:ze(n=>y(n.producers))},{title:"Consumers",kind:"number extra",cell:ze(n=>y(n.consumers))},
{title:"Storage",kind:"number extra",cell:ze(n=>P(n.stored))}];async function ga(e,t){let{sums:n,...o}=await ot(e,t.map(s=>s.name));return{...o,rows:t.map(s=>({...s,sum:n.get(s.name)}))}}async function ba(e,t,n){let{byNode:o,gaps:s}=await $e(e,String(new URLSearchParams({rank:t,search:n,limit:`${Qs}`})));return{gaps:s,rows:await ns(e,o,t,Qs)}}function _a(){let e=le(t=>location.hash=C("topic",{name:String(t.get("name")).trim()}));return c`
    <${V} title="Topics" />
    <${E} tone="idle">Your role has no permissions on a tenant or namespace. Enter the name of a topic that it may access.<//>
    <form class="tools" onSubmit=${e}>
      <input name="name" aria-label="Topic" placeholder="tenant/namespace/topic" required /><button class="primary">Open</button>
    </form>`}function Dn({caller:e,scope:t,query:n,isTab:o}){let[s,r]=[n.get("search")??"",n.get("after")??""],i=Ys.has(n.get("order")??"")?n.get("order")??"":"",a=Rn(e),l=J(new Map).current,p=`${ee}/topics${F(t)}?${new URLSearchParams({search:s,after:r})}`,u=w(async()=>i?null:b(p),[p,i]),d=a.names.filter(X=>X.includes(t&&`//${t}/`)&&X.toLowerCase().includes(s.trim().toLowerCase())),f=i==="favourites"?d.map(X=>({name:X})):u.data?.topics,h=w(async()=>f?ga(t,f):i?ba(t,i,s):void 0,[t,i,s,f],oe),g=h.
data?.rows,$=w(async()=>o?null:Te(t),[t,u.data?.topics.length],L),T=()=>{let X=u.data.topics.at(-1).name;l.set(X,r),q({after:X})},_=()=>[["topic",...Zs],...(g??[]).map(X=>[X.name,...Zs.map(he=>X.sum?.[he])])],k=i==="favourites"?"No favourites: click the star beside a topic.":i?"This value is zero for all loaded topics.":"No topics yet.",x=c`
    <${de} label="Search topics" value=${s} />
    <select aria-label="Show" value=${i} onChange=${I(X=>q({order:X,after:""}))}>
      ${[...Ys].map(([X,he])=>c`<option value=${X}>${he}</option>`)}
    </select>
    <${xe} name="topics" rows=${_} />`,ge=c`<${S} of=${{...h,error:u.error??h.error}} />`,_e=c`
    ${g&&c`<${N} columns=${$a(a.star,o)} rows=${g} id=${X=>X.name}
      empty=${s?c`No topic matches “<bdi>${s}</bdi>”.`:k} />`}
    <footer>
      <span class="dim">Backlogs count entries. Rates are one-minute averages. A dash means that the topic is not loaded.</span>
      ${!i&&c`
        <button disabled=${!r} onClick=${()=>q({after:l.get(r)??""})}>${!r||l.has(r)?"Previous":"First"}</button>
        <button disabled=${!u.data?.hasMore} onClick=${T}>Next</button>`}
    </footer>`;return o?c`<header><div class="tools">${x}</div></header>${ge}${_e}`:c`
    <${V} title="Topics" about=${$.data?O($.data.total,"topic"):"\xA0"}>
      ${x}
      <${Vt} caller=${e} scope=${t} />
      <${jt} caller=${e} scope=${t} />
    <//>
    ${ge}
    <section class="panel" hidden=${!g&&!r}>${_e}</section>`}var er=e=>e.scope===void 0?c`<${_a} />`:c`<${Dn} ...${e} />`;var ya=({caller:e,namespace:t,query:n})=>c`<${Dn} caller=${e} scope=${t} query=${n} isTab />`,wa=({namespace:e,query:t})=>c`<${Ft} scope=${e} query=${t} isTab />`;async function va(e){let[{byNode:t,gaps:n},o]=await Promise.all([$e(e,""),Te(e)]);return{gaps:n,topicCount:o.total,total:Ue([...t.values()].map(s=>s.total))}}var ka=e=>Promise.all([b(`admin/v2/namespaces${F(e)}/replication`),b(`admin/v2/meridian/geo/homes${F(e)}`)]),Sa=({regions:e,primary:t})=>c`
  <section class="panel facts" aria-label="Replication">
    <p><span class="dim">Regions</span> ${e.join(", ")}${e.length<2&&" (not replicated)"}</p>
    ${(e.length>1||t.home)&&c`<p><span class="dim">Primary region</span> ${Dt(t)}</p>`}
    ${t.changed_ms&&c`<p><span class="dim">Last changed</span> ${se(t.changed_ms)}${t.by&&` by ${t.by}`}</p>`}
    ${e.length>1&&c`<a href=${C("regions")}>Replication status</a>`}
  </section>`;function Ta({namespace:e,isAdmin:t}){let n=w(()=>va(e),[e],oe),o=w(async()=>t?ka(e):null,[e],L),[s,r]=o.data??[];return n.data?c`
    <${S} of=${{data:{},error:n.error??o.error}} />
    <${Bt} ...${n.data} />
    ${s&&c`<${Sa} regions=${s} primary=${r} />`}`:null}var xa=[{tab:"",title:"Topics",Tab:ya},{tab:"subscriptions",title:"Subscriptions",Tab:wa},{tab:"groups",title:"Kafka groups",Tab:As},{tab:"functions",title:"Functions",Tab:Ms},{tab:"policies",title:"Policies",Tab:Xs,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:Ds,adminOnly:!0}];function tr({caller:e,query:t}){let n=t.get("name")??"";if(!/^[^/]*[^/.][^/]*\/[^/]*[^/.][^/]*$/.test(n))return c`<${E} tone="bad">“${n}” is not a namespace name: use tenant/namespace.<//>`;
let[o]=n.split("/"),s=e.isOperator||e.tenants.includes(o),r=xa.filter(l=>s||!l.adminOnly),i=r.find(l=>l.tab===t.get("tab"))??r[0],a=s?c`<a href=${C("tenant",{name:o})}>${o}</a>`:o;return c`
    <${V} title=${n} about=${c`Namespace of tenant ${a}`}>
      <${jt} caller=${e} scope=${n} />
    <//>
    <${Ta} namespace=${n} isAdmin=${s} />
    <section class="panel">
      <${je} label="Namespace sections" view="namespace" name=${n} tabs=${r} shown=${i.tab} />
      <${i.Tab} caller=${e} namespace=${n} query=${t} />
    </section>`}var Bn=(e,t)=>e?.limit?It(e.usage,e.limit,`${t(e.usage)} of ${t(e.limit)}`):"",Oa=[{title:"Node",cell:e=>c`<strong>${e.id}</strong> <span class="dim extra">${e.httpUrl.replace(/^\w+:\/\//,"")}</span> ${e.zone&&c`<span class="tag">${e.zone}</span>`}`},{title:"State",cell:e=>e.up?e.draining?M("warn","Draining"):M("good","Up"):M("bad","Down")},{title:"Raft role",kind:"extra",cell:e=>e.metadata==="none"?"":e.metadata},{title:"Disk",cell:e=>Bn(e.health?.disk,P)},{title:"Memory",kind:"extra",cell:e=>Bn(
e.health?.memory,P)},{title:"CPU cores",kind:"extra",cell:e=>Bn(e.health?.cpu,R)},{title:"Bundles",kind:"number extra",cell:e=>y(e.bundles)},{title:"Topics",kind:"number extra",cell:e=>e.health&&y(e.health.topics)},{title:"Connections",kind:"number extra",cell:e=>e.health&&y(e.health.connections)},{title:"Version",kind:"extra",cell:e=>e.health?.version}],Ea=[["underReplicated","warn","Under-replicated ledgers"],["entriesBelowAckQuorum","bad","Entries with fewer replicas than the ack quorum"],["w\
ithoutCopies","bad","Ledgers with entries that have no replica"],["inLimbo","warn","Ledgers in limbo (a node may be missing entries)"],["failedRepairs","warn","Failed repairs since the nodes started"],["repaired","good","Ledgers repaired since the nodes started"]];function nr(){let e=w(Pt,[],L),{rows:t,ledgers:n}=e.data??{},o=[{title:"Metric",kind:"wide",cell:([,,s])=>s},{title:"Count",kind:"number",cell:([s,r])=>n?.(s)?M(r,y(n(s))):"0"}];return c`
    <${V} title="Nodes" about=${t&&`${t.filter(s=>s.up).length} of ${O(t.length,"node")} up`} />
    <${S} of=${e} />
    ${t&&c`
      <${Q} title="Nodes and disks"><${N} columns=${Oa} rows=${t} /><//>
      <${Q} title="Ledgers">
        <${N} columns=${o} rows=${Ea} />
        <footer><span class="dim">A topic's Ledgers tab lists its ledgers and the nodes that store them.</span></footer>
      <//>`}`}var Un={rateIn:"messagesIn",rateOut:"messagesOut",throughputIn:"bytesIn",throughputOut:"bytesOut"},or=Object.keys(Un);function Ma(e,t){let n=or.map(o=>{let s=t?e.total[Un[o]]-t.total[Un[o]]:-1,r=t?(e.takenAt-t.takenAt)/1e3:0;return[o,s>=0&&r>0?s/r:e.total[o]]});return Object.fromEntries(n)}var Fn=class{samples=[];#e=new Map;add(t,n){let o={at:t,backlog:0,rateIn:0,rateOut:0,throughputIn:0,throughputOut:0};for(let[s,r]of n){let i=this.#e.get(s),a=i?.reading.takenAt===r.takenAt?i.rates:Ma(r,i?.reading);
this.#e.set(s,{reading:r,rates:a}),or.forEach(l=>o[l]+=a[l]),o.backlog+=r.total.backlog}return this.samples=[...this.samples.filter(s=>t-s.at<=3e5),o],o}},ut=new Map;function Kt(e){let t=ut.get(e)??new Fn;ut.delete(e),ut.set(e,t);for(let n of[...ut.keys()].slice(0,-20))ut.delete(n);return t}var Na=3e4,sr=(e,t)=>[[e,"in"],[t,"out"]];function Ca(e,t){let n=t**Math.floor(Math.log(Math.max(1,e))/Math.log(t)),o=n*10**Math.floor(Math.log10(Math.max(1,e/n)));return([1,2,5].find(s=>s*o>=e)??10)*o}function jn({title:e,samples:t,lines:n,format:o}){let[s,r]=[t[0],t[t.length-1]],i=Math.max(Na,r.at-s.at),a=Ca(1.05*Math.max(...t.flatMap(u=>n.map(([d])=>u[d]))),o===P?1024:1e3),l=u=>100-100*(r.at-u.at)/i,p=n.map(([u],d)=>{let f=h=>100-100*h[u]/a,m=t.map(h=>`${l(h)},${f(h)}`).join(" ");return c`<g class="line-${d}">
      <polyline class="before" points="0,${f(s)} ${l(s)},${f(s)}" />
      <polygon points="${l(s)},100 ${m} 100,100" /><polyline points=${m} />
      <polyline class="now" points="100,${f(r)} 100,${f(r)}" />
    </g>`});return c`
    <section class="panel chart" aria-label=${e}>
      <h2>${e}</h2>
      <div class="legend">
        ${n.map(([u,d],f)=>c`<span class="line-${f}"><strong>${o(r[u])}</strong> ${d}</span>`)}
      </div>
      <div class="plot">
        <span class="dim">${o(a)}</span>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true"><path d="M0,0H100M0,50H100M0,100H100" />${p}</svg>
      </div>
      <div class="axis dim"><span>${j(i)} ago</span>${l(s)>50&&c`<span>collecting samples…</span>`}<span>now</span></div>
    </section>`}var Xt=({samples:e})=>c`
  <div class="columns three">
    <${jn} title="Messages per second" samples=${e} format=${R} lines=${sr("rateIn","rateOut")} />
    <${jn} title="Bytes per second" samples=${e} format=${P} lines=${sr("throughputIn","throughputOut")} />
    <${jn} title="Backlog" samples=${e} format=${R} lines=${[["backlog","entries"]]} />
  </div>`;var Pa=92,pt=e=>e.isWell?e.connection.isUp?"good":"idle":"bad",Vn=({lag:e})=>e.messages?`${O(e.messages,"message")}, ${j(e.ageMs)}`:"None";function Aa({connection:e,isWell:t}){return e.isUp?t?"Connected":"Stalled":t?"Idle":"Disconnected"}var Ia=({connection:e,rateTo:t,rateFrom:n})=>e.isUp?`\u2192 ${R(t)}/s  \u2190 ${R(n)}/s`:"No connection";function Jt({own:e,links:t}){let n=r=>100*(r+.5)/t.length,o=(r,i)=>({left:`${r}%`,top:`${i}%`}),s=t.map((r,i)=>c`
      <div class="label" style=${o(t.length>1?56:50,n(i))}>
        <strong>${r.lag.messages?Vn(r):"No backlog"}</strong>
        <span class="dim">${Ia(r)}</span>
      </div>
      <div class="place ${pt(r)}" style=${o(86,n(i))}>
        <strong>${r.name}</strong><span class="state ${pt(r)}">${Aa(r)}</span>
      </div>`);return c`
    <div class="map" role="group" aria-label="Map of regions">
      <div style=${{height:`${Math.max(1,t.length)*Pa}px`}}>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          ${t.map((r,i)=>c`<path class=${pt(r)} d="M14,50 H20 C32,50 28,${n(i)} 42,${n(i)} H86" />`)}
        </svg>
        <div class="place own" style=${o(t.length?14:50,50)}><strong>${e}</strong><span class="dim">This region</span></div>
        ${s}
      </div>
    </div>`}var La=8,Ra=.9,Da=[{title:"Topic",kind:"wide",cell:e=>ue(e.topic)},{title:"Subscription",kind:"name",cell:e=>e.name},{title:"Consumers",kind:"number extra",cell:e=>y(e.consumers)},{title:"Backlog",kind:"number",cell:e=>y(e.backlog)}];async function Ba(e){let[{byNode:t,gaps:n},o,s]=await Promise.all([$e(e,""),qe(e,La),Te(e)]),[r,i]=[[...t.values()],Kt(e)];return i.add(Date.now(),t),{gaps:n.length?n:o.gaps,samples:i.samples,topicCount:s.total,total:Ue(r.map(a=>a.total)),throttled:[...new Set(r.flatMap(
a=>a.throttled))],slowest:o.rows.filter(a=>a.backlog)}}function Ua({total:e,throttled:t},n,o){let s=[];for(let{id:l,up:p,health:u}of o?.rows??[]){let d=u?.disk?u.disk.usage/u.disk.limit:0;p||s.push(["bad",`Node ${l} is down.`,"nodes"]),d>=Ra&&s.push(["warn",`The disk of node ${l} is ${y(d*100)} % full.`,"nodes"])}let[r,i]=[o?.ledgers("withoutCopies"),o?.ledgers("underReplicated")];r&&s.push(["bad",`${O(r,"ledger")} with entries that have no replica.`,"nodes"]),i&&s.push(["warn",`${O(i,"under-rep\
licated ledger")}.`,"nodes"]);for(let l of n?.links??[])l.isWell||s.push(["bad",`Region ${l.name}: ${l.state}.`,"regions"]);e.held&&s.push(["warn",`Publishing is blocked on ${O(e.held,"topic or partition","topics or partitions")}.`,"topics"]);let a=`${t.slice(0,5).join(", ")}${t.length>5?", \u2026":""}`;return a&&s.push(["warn",`${O(t.length,"tenant is","tenants are")} throttled: ${a}.`,"tenants"]),s}function rr({caller:e,scope:t}){let n=w(()=>Ba(t),[t],oe),o=w(async()=>t.includes("/")?null:st(t),
[t],L),s=w(async()=>t?null:Pt(),[t],L);if(!n.data)return c`<${V} title="Overview" /><${S} of=${n} />`;let{samples:r,total:i,topicCount:a,slowest:l,gaps:p}=n.data,u=Ua(n.data,o.data,s.data),d=[n,o,s].every(m=>m.data!==void 0&&!m.error)&&!p.length,f=s.data?.rows.filter(m=>m.up).length;return c`
    <${V} title="Overview" about="${t&&`${t} in `}${t?"region":"Region"} ${e.region}, Meridian ${e.version}">
      ${d&&!u.length&&M("good","Healthy")}
    <//>
    <${S} of=${{...n,error:n.error??o.error??s.error}} />
    ${u.map(([m,h,g])=>c`<${E} tone=${m}>${h} <a href=${C(g)}>See ${g}</a><//>`)}
    <div class="tiles">
      <${U} label="Topics" value=${y(a)} about="${y(i.loaded)} loaded" />
      <${U} label="Producers" value=${y(i.producers)} />
      <${U} label="Consumers" value=${y(i.consumers)} about=${O(i.subscriptions,"subscription")} />
      <${U} label="Storage" value=${P(i.stored)} about="in loaded topics" />
      ${s.data&&c`<${U} label="Nodes up" value="${f} of ${s.data.rows.length}" />`}
      ${o.data?.links.length?c`<${U} label="Replication backlog" value=${y(o.data.unreplicated.messages)} about="RPO ${j(o.data.unreplicated.ageMs)}" />`:null}
    </div>
    <${Xt} samples=${r} />
    <div class="columns">
      <${Q} title="Largest backlogs" tools=${c`<a href=${C("subscriptions")}>All subscriptions</a>`}>
        <${N} columns=${Da} rows=${l} id=${Ve} empty="No subscription has a backlog." />
      <//>
      ${o.data?.links.length?c`
        <${Q} title="Regions" tools=${c`<a href=${C("regions")}>Details</a>`}>
          <${Jt} own=${e.region} links=${o.data.links} />
        <//>`:null}
    </div>`}var ir=({what:e,advice:t})=>`Blocked: ${e}. Remedy: ${t}.`;function ar({namespace:{name:e,regions:t,home:n},own:o,onClose:s}){let[r,i]=v(t.find($=>$!==(n?.home??o))??o),[a,l]=v(!1),p=$=>b("ui/api/switchover",{method:"POST",body:{namespace:e,to:r,redeliver:a,...$}}),u=w(()=>p({dryRun:!0}),[r,a]),d=async()=>{let{outcome:$,obstacle:T,pauseMs:_=0,redelivered:k=0}=await p({dryRun:!1});if(T)throw new Error(`${e} was not switched over. ${ir(T)}`);if($==="there")return`${r} was already the primary regio\
n of ${e}.`;let x=k?` ${O(k,"message")} will be redelivered.`:"";return`${r} is now the primary region of ${e}. It was unavailable for ${j(_)}.${x}`},{outcome:f,steps:m=[],obstacle:h,obstacles:g=h?[h]:[]}=u.data??{};return c`
    <${H} title="Switch over ${e}" verb="Switch over" name=${e} isReady=${f==="would"} run=${d} onClose=${s}>
      <label>New primary region
        <select value=${r} onChange=${I(i)}>${t.map($=>c`<option value=${$}>${$}</option>`)}</select>
      </label>
      <label class="check"><input type="checkbox" checked=${a} onChange=${()=>l(!a)} />
        Do not wait for unacknowledged messages; they are redelivered (--redeliver)</label>
      <section class="plan" aria-label="Dry run">
        <header><h3>Dry run: nothing is changed yet</h3><button type="button" onClick=${u.reload}>Refresh</button></header>
        <${S} of=${u} />
        ${f==="there"&&c`<p>${r} is already the primary region.</p>`}
        <ol>${m.map($=>c`<li>${$}</li>`)}</ol>
        ${g.map($=>c`<${E} tone="warn">${ir($)}<//>`)}
      </section>
    <//>`}var Fa=[{title:"To region",kind:"strong",cell:e=>e.name},{title:"State",kind:"wide",cell:e=>c`${M(pt(e),e.state)}${e.advice&&c`<p class="dim">${e.advice}</p>`}`},{title:"Replication backlog",kind:"number extra",cell:Vn},{title:"Bytes",kind:"number extra",cell:e=>P(e.lag.bytes)}],ja=[{title:"Topic",kind:"wide",cell:e=>c`${ue(e.name)}${e.trouble&&c`<p class="dim">${e.trouble}</p>`}`},{title:"To region",cell:e=>e.region},{title:"Messages",kind:"number",cell:e=>y(e.messages)},{title:"Age",kind:"numb\
er extra",cell:e=>j(e.ageMs)}];function cr({caller:e,scope:t,query:n}){let o=n.get("search")??"",s=w(()=>st(t),[t],oe),r=w(async()=>o?st(t,o):null,[t,o],oe),[i,a]=v(null),l=c`<${V} title="Regions" about="Replication from ${e.region} to other regions. For the opposite direction, open that region's console." />`;if(!s.data)return c`${l}<${S} of=${s} />`;let{links:p,unreplicated:u,localNamespaces:d}=s.data,{namespaces:f,hasMore:m}=r.data??s.data,h=p.flatMap(_=>_.laggingTopics.map(k=>({...k,region:_.
name}))),g=[{title:"Namespace",kind:"wide",cell:_=>Lt(_.name)},{title:"Regions",kind:"extra",cell:_=>_.regions.join(", ")},{title:"Primary region",cell:_=>Dt(_.home)},{title:"Last changed",kind:"extra",cell:({home:_})=>_?.changed_ms&&`${se(_.changed_ms)}${_.by?` by ${_.by}`:""}`}],$=_=>c`<button aria-label="Switch over ${_.name}" onClick=${()=>a(_)}>Switch over…</button>`;e.isOperator&&g.push({title:"Actions",kind:"actions",cell:$});let T=u.messages?`${O(u.messages,"message")} would be lost`:"\
no messages would be lost";return c`
    ${l}<${S} of=${s} />
    ${p.length>0&&c`<${E} tone=${u.messages&&p.some(_=>!_.isWell)?"warn":"idle"}>
      <strong>RPO ${j(u.ageMs)}.</strong> If ${e.region} failed now, ${T}.${d>0&&` This excludes ${O(d,"namespace")} without replication.`}<//>`}
    <${Q} title="Links">
      <${Jt} own=${e.region} links=${p} />
      <${N} columns=${Fa} rows=${p} empty=${c`No other region is registered: see <code>meridian admin clusters create</code>.`} />
    <//>
    <${Q} title="Replicated namespaces" tools=${c`<${de} label="Search namespaces" value=${o} />`}>
      <${N} columns=${g} rows=${f} id=${_=>_.name} empty=${o?"No namespace matches.":"No namespace is replicated."} />
      ${m&&c`<footer><span class="dim">Showing the first ${f.length}. Search to see the others.</span></footer>`}
    <//>
    ${h.length>0&&c`<${Q} title="Largest replication backlogs">
      <${N} columns=${ja} rows=${h.sort((_,k)=>k.messages-_.messages)} />
    <//>`}
    ${i&&c`<${ar} namespace=${i} own=${e.region} onClose=${()=>a(null)} />`}`}var lr=["rateIn","rateOut","backlog","stored","producers","consumers"],ur=e=>e.value?e.used/e.value:1,qn=({used:e,value:t,unit:n})=>It(e,t,n.startsWith("bytes")?`${P(e)} of ${P(t)}${n.slice(5)}`:`${y(e)} of ${y(t)} ${n}`);async function Wn(e){let[{byNode:t,gaps:n},{byNamespace:o}]=await Promise.all([$e(e,"tenants"),Te(e)]),s=new Map;for(let[i,a]of Object.entries(o)){let[l]=i.split("/");s.set(l,(s.get(l)??0)+a)}let r=[...Be([...t.values()].map(i=>i.tenants))].map(([i,a])=>{let l=a.map(u=>u.throttling),
p=l.flatMap(u=>u.throttles).filter(u=>u.active);return{name:i,topicCount:s.get(i)??0,total:Ue(a.map(u=>u.total)),isSuspended:l[0].suspended,quotas:Yo(l).sort((u,d)=>ur(d)-ur(u)),throttles:p,throttledBy:[...new Set(p.map(u=>u.limit))]}});return{gaps:n,byNamespace:o,rows:r.sort((i,a)=>a.throttledBy.length-i.throttledBy.length||De(i,a))}}function Hn({isSuspended:e,throttledBy:t,quotas:n}){return e?M("bad","Suspended"):t.length?M("warn",`Throttled: ${t.join(", ")}`):n.some(o=>o.near)?M("warn","Near \
quota"):M("good","OK")}function Va({quotas:e,throttles:t}){let n=e.find(o=>!t.length||t.some(({limit:s})=>s===o.limit&&o.near));return n?qn(n):t.length?`${t[0].value} (${t[0].owner})`:c`<span class="dim">No quota</span>`}var qa=[{title:"Tenant",kind:"wide",cell:e=>c`<a class="name" href=${C("tenant",{name:e.name})}>${e.name}</a>`},{title:"State",cell:Hn},{title:"Closest limit",kind:"extra",cell:Va},{title:"Topics",kind:"number extra",cell:e=>y(e.topicCount)},{title:"In/s",kind:"number",cell:e=>R(
e.total.rateIn)},{title:"Out/s",kind:"number extra",cell:e=>R(e.total.rateOut)},{title:"Backlog",kind:"number extra",cell:e=>y(e.total.backlog)},{title:"Storage",kind:"number extra",cell:e=>P(e.total.stored)}];function pr({scope:e,query:t}){let n=t.get("search")??"",o=w(()=>Wn(e),[e],L),s=o.data?.rows.filter(i=>i.name.toLowerCase().includes(n.trim().toLowerCase())),r=()=>[["tenant","topics","bites",...lr],...(s??[]).map(i=>[i.name,i.topicCount,i.throttledBy.join(" "),...lr.map(a=>i.total[a])])];
return c`
    <${V} title="Tenants" about=${o.data&&`${O(o.data.rows.length,"tenant")}. Rates, backlogs and storage cover loaded topics.`}>
      <${de} label="Search tenants" value=${n} /><${xe} name="tenants" rows=${r} />
    <//>
    <${S} of=${o} />
    ${s&&c`<section class="panel">
      <${N} columns=${qa} rows=${s} id=${i=>i.name} empty="No tenant matches." />
    </section>`}`}var Wa=[{title:"Namespace",kind:"wide",cell:e=>Lt(e.name)},{title:"Topics",kind:"number",cell:e=>y(e.topics)}],Ha=[{title:"Quota",cell:e=>e.limit},{title:"Usage",kind:"wide",cell:qn}],za=[{title:"Limit",kind:"wide",cell:e=>c`<strong>${e.limit}</strong> of ${e.owner}: ${e.value}<p class="dim">${e.remedy}</p>`},{title:"State",cell:e=>e.active?M("warn","Throttled"):M("idle","Ended")},{title:"Node",kind:"number extra",cell:e=>e.node},{title:"Since",kind:"extra",cell:e=>se(e.since)},{title:"Events",kind:"\
number extra",cell:e=>y(e.times)},{title:"Longest wait",kind:"number extra",cell:e=>j(e.longestWaitMs)}],Qt=(e,t,n="")=>({title:e,kind:`number ${n}`,cell:o=>c`<span class="dim extra">${y(o[`msg${t}`])} · </span>${P(o[`bytes${t}`])}`}),mr=[{title:"Namespace",kind:"wide",cell:e=>c`${e.namespace} ${e.deleted&&c`<span class="tag">deleted</span>`}`},Qt("Published","In"),Qt("Delivered","Out","extra"),Qt("From other regions","ReplicatedIn","extra"),Qt("To other regions","ReplicatedOut","extra"),{title:"\
Storage",kind:"number",cell:e=>P(e.storedBytes)},{title:"Offloaded",kind:"number extra",cell:e=>P(e.offloadedBytes??0)}],Ga=[{title:"Namespace",kind:"wide",cell:e=>e.deleted?mr[0].cell(e):c`<a href=${C("namespace",{name:e.namespace,tab:"functions"})}>${e.namespace}</a>`},{title:"Invocations",kind:"number",cell:e=>y(e.functionInvocations??0)},{title:"CPU time",kind:"number",cell:e=>j(e.functionCpuMs??0)},{title:"Memory, MiB-seconds",kind:"number extra",cell:e=>y(e.functionMemoryMibSeconds??0)}];function Ka({
record:e,usage:t}){let[n,o]=[e.maxFunctionCpuMillis??-1,e.maxFunctionMemoryBytes??-1],s=t.filter(i=>i.functionInvocations||i.functionMemoryMibSeconds);if(!s.length&&n<0&&o<0)return null;let r=`CPU quota: ${n<0?"none":O(n,"millicore")} \xB7 Memory quota: ${o<0?"none":P(o)}`;return c`<${Q} title="Functions" tools=${c`<span class="dim">${r}</span>`}>
    <${N} columns=${Ga} rows=${s} empty="No usage recorded yet." />
  <//>`}function Xa({name:e,record:t}){let o=w(()=>b(`admin/v2/tenants/${encodeURIComponent(e)}/usage`).catch(s=>{if(s instanceof z&&s.status===404)return null;throw s}),[e],L);return o.data?c`<${Q} title="Total usage">
    <${N} columns=${mr} rows=${o.data.namespaces} empty="No usage recorded yet." />
  <//>
  <${Ka} record=${t} usage=${o.data.namespaces} />`:o.error&&c`<${S} of=${o} />`}async function Ja(e){if(!/^[^/]*[^/.][^/]*$/.test(e))throw new Error(`\u201C${e}\u201D is not a tenant name.`);let t=`admin/v2/tenants/${encodeURIComponent(e)}`,[n,o,{byNode:s},{rows:r,gaps:i,byNamespace:a}]=await Promise.all([b(t),b(`admin/v2/namespaces/${encodeURIComponent(e)}`),Se(`${t}/throttling`),Wn(e)]),l=[...s].flatMap(([u,d])=>d.throttles.map(f=>({...f,node:u}))),p=o.map(u=>({name:u,topics:a[u]??0}));return{
record:n,namespaces:p,throttles:l,gaps:i,row:r.at(0)}}function Qa(e){return Array.isArray(e)?e.join(", ")||"none":typeof e=="object"&&e?Object.entries(e).map(t=>t.join(" ")).join(", "):String(e)}function dr({caller:e,query:t}){let n=t.get("name")??"",o=w(()=>Ja(n),[n],L),{record:s,namespaces:r,throttles:i,row:a}=o.data??{};return c`
    <${V} title=${n} about=${a&&Hn(a)}>
      <a class="button" href=${C("topics",{search:`${n}/`})}>View topics</a>
      <${Vt} caller=${e} scope=${n} />
    <//>
    <${S} of=${o} />
    ${a&&c`
      <${Bt} total=${a.total} topicCount=${a.topicCount} />
      <${Q} title="Namespaces"><${N} columns=${Wa} rows=${r} empty="No namespaces yet." /><//>
      <${Q} title="Throttling"><${N} columns=${za} rows=${i} empty="Not throttled in the last five minutes." /><//>
      <${Xa} name=${n} record=${s} />
      <div class="columns">
        <${Q} title="Quotas"><${N} columns=${Ha} rows=${a.quotas} empty="No messaging quotas are set." /><//>
        <${Q} title="Configuration"><dl>${Object.entries(s).map(([l,p])=>c`<dt>${l}</dt><dd>${Qa(p)}</dd>`)}</dl><//>
      </div>`}`}var Ya=50;function Za({path:e,row:t,onClose:n}){let o=()=>b(`${e}/${t.messageId}`,{method:"DELETE"}).then(()=>"The message was cancelled.");return c`
    <${H} title="Cancel the delayed message" verb="Cancel delivery" name=${t.messageId} run=${o} onClose=${n}>
      <p>Shared and Key_Shared subscriptions never receive it. This cannot be undone.</p>
    <//>`}function ec({path:e,row:t,onClose:n}){let o=async r=>{let i=Date.parse(String(r.get("time")));return await b(`${e}/${t.messageId}`,{method:"PUT",body:{deliverAt:i}}),`The message is due at ${me(i)}.`},s=me(t.deliverAt).replace(" ","T").replace(/\.\d+$/,"");return c`
    <${te} title="Reschedule message ${t.messageId}" verb="Reschedule" run=${o} onClose=${n}>
      <p>With a time in the past, the message is delivered now.</p>
      <label>Due time, in this browser's zone<input name="time" type="datetime-local" step="1" defaultValue=${s} required /></label>
    <//>`}function fr({topic:e,query:t,isAdmin:n}){let[o,s]=[`admin/v2/${A(e)}/delayedMessages`,t.get("after")??""],r=w(()=>b(`${o}?limit=${Ya}&after=${encodeURIComponent(s)}`),[o,s],L),{dialog:i,open:a}=K(r.reload),p=[{title:"Message ID",kind:"wide",cell:f=>f.messageId},{title:"Due at",kind:"extra",cell:f=>me(f.deliverAt)},{title:"Due in",kind:"number",cell:f=>j(f.deliverAt-Date.now())},...n?[{title:"Actions",kind:"actions",cell:f=>Object.entries({Reschedule:ec,Cancel:Za}).map(([m,h])=>c`
      <button aria-label="${m} ${f.messageId}" onClick=${()=>a(h,{path:o,row:f})}>${m}</button>`)}]:[]],{messages:u,next:d}=r.data??{};return c`
    <${S} of=${r} />
    ${u&&c`<${N} columns=${p} rows=${u} id=${f=>f.messageId} empty="No delayed messages." />`}
    ${(s||d)&&c`
      <footer>
        <button disabled=${!s} onClick=${()=>q({after:""})}>First page</button>
        <button disabled=${!d} onClick=${()=>q({after:d})}>Next page</button>
      </footer>`}
    ${i}`}var tc=100,nc=1e5,oc=new Set(["null","boolean","int","long","float","double","bytes","string"]),sc=new TextDecoder("utf-8",{fatal:!0,ignoreBOM:!0}),dt=e=>Array.from(e,t=>t.toString(16).padStart(2,"0")).join(""),rc=e=>Number.isSafeInteger(Number(e))?Number(e):String(e),Gn=e=>[6,7,8,9].map(t=>Number(e.toPrecision(t))).find(t=>Math.fround(t)===e)??e;function ic(e,t){let n=BigInt.asIntN(e.length*8,BigInt(`0x0${dt(e)}`)),o=String(n<0?-n:n).padStart(t+1,"0");return`${n<0?"-":""}${t?`${o.slice(0,-t)}.${o.
slice(-t)}`:o}`}function ac({logicalType:e,scale:t=0},n){return n instanceof Uint8Array?e==="decimal"&&n.length<=64&&t<=200?ic(n,t):`0x${dt(n)}`:typeof n!="number"?n:e==="date"?ie(n*864e5).split("T")[0]:e==="timestamp-millis"?ie(n):e==="timestamp-micros"&&n>=0?ie(Math.floor(n/1e3)).replace("Z",`${String(n%1e3).padStart(3,"0")}Z`):Number.isFinite(n)?n:String(n)}function mt(e,t,n){if(Array.isArray(e))return e.forEach(s=>mt(s,t,n));if(typeof e!="object"||!e)return;if(e.name){let s=e.namespace??t,r=e.
name.includes(".")||!s?e.name:`${s}.${e.name}`;t=r.slice(0,Math.max(0,r.lastIndexOf("."))),n.set(r,{type:e,space:t})}let o=(e.fields??[]).map(s=>s.type);mt([e.type,e.items,e.values,...o],t,n)}var zn=class{at=0;values=0;constructor(t,n){this.bytes=t,this.named=n,this.spaces=new Map([...n.values()].map(({type:o,space:s})=>[o,s]))}take(t){if(!(t>=0&&this.at+t<=this.bytes.length))throw new Error("it ends too early");return this.bytes.slice(this.at,this.at+=t)}long(){for(let[t,n]=[0n,0n];n<70n;n+=7n){
let[o]=this.take(1);if(t|=BigInt(o&127)<<n,o<128)return t>>1n^-(t&1n)}throw new Error("a number has no end")}choose(t){let n=Number(this.long());if(!(n in t))throw new Error(`there is no choice ${n}`);return t[n]}blocks(t){let n=[];for(let o=this.long();o!==0n;o=this.long()){o<0&&this.long();for(let s=Math.abs(Number(o));s>0;s--)n.push(t())}return n}read(t,n,o){if(o>tc||++this.values>nc)throw new Error("it has more values than are shown");if(Array.isArray(t))return this.read(this.choose(t),n,o+1);
if(typeof t!="string")return ac(t,this.plain(t,this.spaces.get(t)??n,o+1));if(oc.has(t))return this.read({type:t},n,o);let s=this.named.get(`${n}.${t}`)??this.named.get(t);if(!s)throw new Error(`the schema has no type ${t}`);return this.read(s.type,n,o)}plain(t,n,o){let s=r=>this.read(r,n,o);switch(t.type){case"null":return null;case"boolean":return this.take(1)[0]!==0;case"int":case"long":return rc(this.long());case"float":return Gn(new DataView(this.take(4).buffer).getFloat32(0,!0));case"doubl\
e":return new DataView(this.take(8).buffer).getFloat64(0,!0);case"bytes":return this.take(Number(this.long()));case"string":return sc.decode(this.take(Number(this.long())));case"fixed":return this.take(t.size);case"enum":return this.choose(t.symbols);case"array":return this.blocks(()=>s(t.items));case"map":return Object.fromEntries(this.blocks(()=>[s("string"),s(t.values)]));case"record":case"error":return Object.fromEntries(t.fields.map(r=>[r.name,s(r.type)]));default:return s(t.type)}}},ft=e=>JSON.
parse(e.replace(/("(?:[^"\\]|\\[^])*"?)|\/\/[^\n\r]*|\/\*[^]*?(?:\*\/|$)|^\ufeff|\0/g,(t,n)=>n??" "));function hr(e,t){let n=new Map;mt(e,"",n);let o=new zn(t,n),s=o.read(e,"",0);if(o.at<t.length)throw new Error("bytes are left over");return s}var $r=864e5,cc=new TextDecoder("utf-8",{fatal:!0}),Ge=(e,t=0)=>Number(e.getBigInt64(t)),Kn=e=>ie(Ge(e)),Xn={BOOLEAN:[1,e=>e.getInt8(0)!==0],INT8:[1,e=>e.getInt8(0)],INT16:[2,e=>e.getInt16(0)],INT32:[4,e=>e.getInt32(0)],INT64:[8,e=>e.getBigInt64(0)],FLOAT:[4,e=>Gn(e.getFloat32(0))],DOUBLE:[8,e=>e.getFloat64(0)],DATE:[8,Kn],TIME:[8,Kn],TIMESTAMP:[8,Kn],INSTANT:[12,e=>ie(Ge(e)*1e3+e.getInt32(8)/1e6)],LOCAL_DATE:[8,e=>ie(Ge(e)*$r).split("T")[0]],LOCAL_TIME:[8,e=>ie(Ge(e)/1e6).slice(11,-1)],LOCAL_DATE_TIME:[
16,e=>ie(Ge(e)*$r+Ge(e,8)/1e6).slice(0,-1)]},gr=Object.keys(Xn),Jn=e=>Uint8Array.from(atob(e),t=>t.charCodeAt(0));function Yt(e,t){try{let n=new TextDecoder("utf-8",{fatal:!0}).decode(e,{stream:t});if(!/[^\P{Cc}\t\r\n]/u.test(n))return n}catch{}return`0x${dt(e)}`}function lc({data:e,properties:t={}},n){let o=(r,i)=>{let a=JSON.parse(e)[r],l=typeof a=="string"?a:JSON.stringify(a);return br({type:t[`${r}.schema.type`]??"NONE",data:l},i)};if(t["kv.encoding.type"]==="SEPARATED")return o("value",n);let s=4+
Math.max(0,new DataView(n.buffer).getInt32(0));return`${o("key",n.slice(4,s))} \u2192 ${o("value",n.slice(s+4))}`}function br(e,t){if(e.type==="NONE"||e.type==="BYTES")return Yt(t);if(e.type==="JSON")return cc.decode(t);if(e.type==="STRING")return new TextDecoder(e.properties?.__charset,{fatal:!0}).decode(t);if(e.type==="AVRO")return JSON.stringify(hr(ft(e.data),t));if(e.type==="KEY_VALUE")return lc(e,t);if(!Object.hasOwn(Xn,e.type))throw new Error("the console does not support this type");let[n,
o]=Xn[e.type];if(t.length!==n)throw new Error(`it has ${t.length} bytes instead of ${n}`);return String(o(new DataView(t.buffer)))}function Ee(e,t){if(e.payload===null)return{text:"",note:"The value is null."};let n=Jn(e.payload);if(n.length<e.size)return{text:Yt(n,!0),note:`Showing the first ${P(n.length)} of ${P(e.size)}, undecoded.`};try{return{text:t?br(t,n):Yt(n)}}catch(o){return{text:Yt(n),note:`Cannot decode as ${t?.type}: ${o.message}.`}}}function Ke(e){try{return/^\s*[[{]/.test(e)&&!/[\d.]{16}/.
test(e)?JSON.stringify(JSON.parse(e),null,2):e}catch{return e}}var _r=e=>new TextDecoder({fffe:"utf-16le",feff:"utf-16be"}[dt(e.slice(0,2))]).decode(e);var uc=50,pc=2e3,mc=2e4,[dc,fc]=[50,2e3],[hc,yr]=[10,200],$c=6,tn=e=>`admin/v2/schemas/${A(e).replace(/^[^/]*\//,"")}`,fe=async e=>(await b(`${tn(e)}/schemas`)).getSchemaResponses,Le=(e,t,n)=>b(`${ee}/messages/${A(e)}${t?`/${wn(t)}`:""}?${n}`);function gc({key:e,property:t,text:n,from:o=-1/0,until:s=1/0},{publishTime:r,message:i,text:a}){let[l,...p]=t.split("="),u=new Map(Object.entries(i?.properties??{}));return r>=o&&r<=s&&(!e||i?.key===e)&&(!t||(p.length?u.get(l.trim())===p.join("=").trim():u.
has(l)))&&(!n||a.toLowerCase().includes(n.toLowerCase()))}function bc({id:e,publishTime:t,producer:n,schemaVersion:o,sealed:s,messages:r},i,a){let l={id:e,partition:a,publishTime:t,producer:n};if(s)return[{...l,text:"",note:`The value cannot be shown: ${s}.`}];let p=o===null?i.at(-1):i.find(u=>u.version===o);return r.map(u=>({...l,id:u.index===null?e:`${e}:${u.index}`,message:u,schema:p,...Ee(u,p)}))}function Zt(e,t){let[[n,o],[s,r]]=[e,t].map(i=>i.split(":").map(Number));return n<s||n===s&&o<r}
var Qn=class{buffer=[];hasMore=!0;fetched=0;#e="";#t;constructor(t,n){this.topic=t,this.filter=n}#n(){let t=async(s,r)=>{if(s===void 0)return"";let{ledgerId:i,entryId:a}=await b(`admin/v2/${A(this.topic)}/messageid/${Math.max(0,s)}`);return`${Math.max(0,i)}:${a+r}`},{from:n,until:o}=this.filter;return Promise.all([t(n,-1),t(o&&o+1,0)])}async fetch(t){let[n,o]=this.#t??=await this.#n(),[s,r,{source:i}]=[n||"0:-1",this.#e||o,this.filter],a={newest:r&&`before=${r}`,oldest:`after=${this.#e||s}`}[i],
l=a===void 0?i.slice(3):null,{entries:p,covered:u=p.length,lastId:d,hasMore:f}=await Le(this.topic,l,`limit=${t}&${a??`skip=${this.fetched}`}`);this.buffer=p,this.fetched+=u,this.#e=d??p.at(-1)?.id??this.#e;let m=i==="newest"?!Zt(s,this.#e):o&&!Zt(this.#e,o);this.hasMore=f&&u>0&&!m}},en=class{rows=[];scanned=0;isCancelled=!1;#e;#t;constructor(t,n){this.filter=n,this.#t=t.map(o=>new Qn(o,n))}get hasMore(){return this.#t.some(t=>t.hasMore||t.buffer.length>0)}async#n(){let{length:t}=this.#t,n=this.#t.
filter(r=>r.hasMore&&!r.buffer.length),o=async()=>{for(let r;!this.isCancelled&&(r=n.pop());){let i=Math.ceil((r.fetched?fc:dc)/t);try{await r.fetch(Math.min(yr,Math.max(hc,i)))}catch(a){if(t===1||!(a instanceof z&&a.status===404))throw a;r.hasMore=!1}}},s=await Promise.allSettled(Array.from({length:Math.min($c,n.length)},o));for(let r of s)if(r.status==="rejected")throw r.reason}async more(){let t=this.#t,n=this.#e??=await fe(t[0].topic),o=this.filter.source==="newest",s=this.rows.length+uc,r=this.
scanned+Math.min(mc,pc*t.length),i=({buffer:[p]})=>p?o?-p.publishTime:p.publishTime:1/0,a=0,l=()=>this.rows.length<s&&this.scanned+a*yr<r;for(;this.hasMore&&!this.isCancelled&&l();){await this.#n();let p=t.reduce((m,h)=>i(h)<i(m)?h:m),u=p.buffer.shift();if(!u){a++;continue}let d=t.length>1?t.indexOf(p):void 0,f=bc(u,n,d).filter(m=>gc(this.filter,m));this.rows.push(...o?f.reverse():f),this.scanned++}}};var _c=["REAL_TOPIC","REAL_SUBSCRIPTION","ORIGIN_MESSAGE_ID","ORIGIN_MESSAGE_IDY_TIME","RECONSUMETIMES","DELAY_TIME"],yc=500,wc=524288;function ht(e){let t=e?.properties.REAL_TOPIC;return t===void 0?void 0:B(t.includes("/")?t:`public/default/${t}`)?.full??t}function vc(e,t){if(e.sealed)return"encrypted, chunked or damaged";if(e.messages.some(n=>G(ht(n)??t)!==G(t)))return"from another topic";if(e.messages.some(n=>n.hasBinaryKey||n.payload===null))return"with an ordering key, a binary key or a nul\
l value"}var kc=({payload:e,key:t,properties:n,eventTime:o})=>({payloadBase64:e,key:t,properties:Object.fromEntries(Object.entries(n).filter(([s])=>!_c.includes(s))),eventTime:o&&ie(o)});async function Sc(e,t,n){for(let o=0;o<n.length;){let s=[];for(let a=0;o<n.length&&s.length<yc&&(a+=JSON.stringify(n[o]).length,!(a>wc&&s.length));o++)s.push(kc(n[o]));let i=(await b(`topics/${A(e)}`,{method:"POST",body:{schemaVersion:t,messages:s}})).messagePublishResults.find(a=>a.errorCode);if(i)throw new Error(
`${e} did not take a message: ${i.errorMsg}`)}}function Tc(e,t,n){let o=t.find(s=>s.version===e.schemaVersion);if(!(!o||o.type==="NONE"))return n.findLast(s=>s.type===o.type&&s.data===o.data)?.version??null}async function wr({topic:e,subscription:t,backlog:n,target:o},s,r){if(/^\.\.?$/.test(t))throw new Error("A browser cannot acknowledge on this subscription: use another.");let[i,a]=await Promise.all([fe(e),fe(o)]),l=`topics/${A(e)}/subscription/${encodeURIComponent(t)}/ack`;for(let[p,u]=[0,0];p<
n&&r();){let{entries:d,covered:f=d.length}=await Le(e,t,`whole&skip=${u}&limit=${Math.min(100,n-p)}`);if(!f)break;p+=f,u+=f-d.length;let m=[];for(let h of d){let g=Tc(h,i,a),$=vc(h,o)??(g===null?"with a schema that the topic does not have":"");$||g===null?(s.left.set($,(s.left.get($)??0)+Math.max(1,h.messages.length)),u++):m.length&&m[m.length-1].version===g?m[m.length-1].entries.push(h):m.push({version:g,entries:[h]})}for(let h of m){let g=h.entries.flatMap($=>$.messages);await Sc(o,h.version,g),
await b(l,{method:"POST",body:{messageIds:h.entries.map($=>$.id)}}),s.moved+=g.length}}}var xc=100,Oc=500,kr=new TextEncoder,Ec=new Map([["date",86400000000000n],["timestamp-millis",1000000n],["timestamp-micros",1000n]]);function Sr(e){let t=new Map;mt(e,"",t);let n=new Map([...t.values()].map(({type:o,space:s})=>[o,s]));return function o(s,r){return typeof s=="string"?t.get(`${r}.${s}`)??t.get(s)??{type:{type:s},space:r}:typeof s.type=="object"?o(s.type,r):{type:s,space:n.get(s)??r}}}function $t(e){let t=[],n=BigInt(e)<<1n^BigInt(e)>>63n;for(;n>0x7fn;n>>=7n)t.push(Number(n&0x7fn)|
128);return[...t,Number(n)]}var Yn=e=>[$t(e.length),e],vr=e=>e.length?[$t(e.length),e,0]:0,Zn=e=>typeof e=="object"&&e!==null&&!Array.isArray(e),eo=e=>typeof e=="bigint"||Number.isSafeInteger(e);function Mc({logicalType:e},t){if(eo(t)||typeof t=="string"&&/^-?\d+$/.test(t))return BigInt(t);let n=Ec.get(e),o=typeof t=="string"&&/^\d{4}-\d\d-\d\d/.test(t)?Date.parse(t):NaN;if(!n||Number.isNaN(o))return;let s=/\.\d{3}(\d{1,3})/.exec(t)?.[1].padEnd(3,"0")??0;return(BigInt(o)*1000000n+BigInt(s)*1000n)/
n}function Nc({logicalType:e,scale:t=0,size:n},o){let s=/^0x((?:[\da-f]{2})*)$/i.exec(o)?.[1]??(o===""?"":void 0),[,r,i=""]=/^(-?\d+)(?:\.(\d+))?$/.exec(o)??[];if(e==="decimal"&&r&&i.length<=t){let a=BigInt(r+i.padEnd(t,"0")),l=n??1;for(;BigInt.asIntN(l*8,a)!==a;)l++;s=BigInt.asUintN(l*8,a).toString(16).padStart(l*2,"0")}return s===void 0?void 0:Uint8Array.from(s.match(/../g)??[],a=>parseInt(a,16))}function Tr(e,t){switch(e.type){case"null":return t===null?[]:void 0;case"boolean":return typeof t==
"boolean"?Number(t):void 0;case"int":case"long":{let n=Mc(e,t);return n!==void 0&&BigInt.asIntN(e.type==="int"?32:64,n)===n?$t(n):void 0}case"float":case"double":return typeof t=="number"||typeof t=="bigint"?new Uint8Array((e.type==="float"?Float32Array:Float64Array).of(Number(t)).buffer):void 0;case"string":return typeof t=="string"?Yn(kr.encode(t)):void 0;case"enum":return e.symbols.includes(t)?$t(e.symbols.indexOf(t)):void 0;case"bytes":case"fixed":{let n=Nc(e,t);return e.type==="bytes"?n&&Yn(
n):n?.length===e.size?n:void 0}}}function Cc(e,t){return e.logicalType||e.type==="bytes"||e.type==="fixed"?t!==null:e.type==="long"?eo(t)||Number.isInteger(t):!(e.type==="int"&&typeof t=="string")&&Tr(e,t)!==void 0}function Pc(e,t){return e.type==="enum"?`one of ${e.symbols.join(", ")}`:e.type==="long"&&Number.isInteger(t)?"a long, without a decimal point or an exponent":!e.logicalType&&(e.type==="bytes"||e.type==="fixed")?`${e.size??"any"} bytes in hexadecimal, such as "0x01ff"`:e.logicalType??
e.type}function Ac(e,t){let n=typeof t=="string"&&!/^0x/.test(t)&&!e.some(s=>s.symbols),o=({type:s,logicalType:r})=>eo(t)?s==="int"||s==="long":n&&s==="string"&&!r;return[...e.keys()].sort((s,r)=>Number(o(e[r]))-Number(o(e[s])))}function Ic(e,t){let[n,...o]=Zn(t)?Object.keys(t):[],s=e.findIndex(({type:r,space:i})=>r.name?[r.name,`${i}.${r.name}`].includes(n):r.type===n);return s<0||o.length?[]:[[s,t[n]]]}function xr(e,t,{checkOnly:n}={}){let o=Sr(e);function s(i,a,l,p,u){let{type:d,space:f}=o(i,
a),m=$=>new Error(p.length?`${p.join(".")}: ${$}`:$);if(p.length>xc)throw new Error("it is nested too deeply");let h=($,T,_)=>s($,f,T,[...p,String(_)]);if(Array.isArray(d)){let $,T=d.map(x=>o(x,f)),k=(u?[...d.keys()]:Ac(T.map(x=>x.type),l)).map(x=>[x,l]);for(let[x,ge]of n?k:[...k,...Ic(T,l)])try{return[$t(x),s(d[x],f,ge,p,u)]}catch(_e){(d[x]!=="null"||!$)&&($=_e)}throw $}if(d.type==="array"&&Array.isArray(l))return vr(l.map(($,T)=>h(d.items,$,T)));if(d.type==="map"&&Zn(l))return vr(Object.keys(l).
map($=>[Yn(kr.encode($)),h(d.values,l[$],$)]));if(d.fields&&Zn(l)){let $=d.fields,T=Object.keys(l).find(_=>!$.some(k=>k.name===_));if(T!==void 0)throw m(`unknown field \u201C${T}\u201D`);return $.map(_=>{if(Object.hasOwn(l,_.name))return h(_.type,l[_.name],_.name);if(!("default"in _)&&![_.type].flat().includes("null"))throw m(`missing field \u201C${_.name}\u201D`);return s(_.type,f,_.default??null,[...p,_.name],!0)})}let g=n?Cc(d,l)?[]:void 0:Tr(d,l);if(g===void 0)throw m(l===void 0?"missing val\
ue":`expected ${Pc(d,l)}`);return g}let r=i=>typeof i=="number"?[i]:Array.isArray(i)?i.flatMap(r):[...i];return Uint8Array.from(r(s(e,"",t,[])))}function Or(e){let t=Sr(e),n=Oc;function o(s,r,i){let{type:a,space:l}=t(s,r);if(--n<0||i.includes(a))return null;if(Array.isArray(a))return o(a.find(u=>u!=="null")??"null",l,i);if(a.type==="array")return[o(a.items,l,i)].filter(u=>u!==null);if(a.fields){let u=d=>[d.name,d.default??o(d.type,l,[...i,a])];return Object.fromEntries(a.fields.map(u))}if(a.type===
"fixed")return`0x${"00".repeat(Math.min(a.size,64))}`;let p={null:null,boolean:!1,string:"",bytes:"0x00",map:{},enum:a.symbols?.[0]};return Object.hasOwn(p,a.type)?p[a.type]:0}return o(e,"",[])}var to=e=>btoa(Array.from(e,t=>String.fromCharCode(t)).join("")),nn=e=>t=>{let n=e*8;if(!/^-?\d+$/.test(t)||BigInt.asIntN(n,BigInt(t))!==BigInt(t))throw new Error(`expected a ${n}-bit integer`);return new Uint8Array(BigInt64Array.of(BigInt(t)).buffer,0,e).reverse()},Er=e=>t=>{if(!t||Number.isNaN(Number(t)))throw new Error("expected a number");return new Uint8Array(e.of(Number(t)).buffer).reverse()},Mr={BOOLEAN:e=>{if(e!=="true"&&e!=="false")throw new Error("expected true or false");return Uint8Array.
of(+(e==="true"))},INT8:nn(1),INT16:nn(2),INT32:nn(4),INT64:nn(8),FLOAT:Er(Float32Array),DOUBLE:Er(Float64Array)},no=({type:e,properties:t})=>e==="STRING"?/^utf-?8$/i.test(t?.__charset??"utf-8"):["JSON","AVRO",...Object.keys(Mr)].includes(e);function Nr({type:e,data:t}){try{return e==="AVRO"||e==="JSON"?JSON.stringify(Or(ft(t)),null,2):""}catch{return""}}function Lc(e){try{return Mt(e)}catch(t){throw new Error(`The value is not valid JSON: ${t.message}`,{cause:t})}}function Cr(e,t,n){if(t==="bas\
e64")return{payloadBase64:e.replace(/\s/g,"")};let o=t==="schema"?n?.type:void 0,s=t==="json"||o==="JSON"||o==="AVRO"?Lc(e):void 0;if(!n||!o||o==="STRING"||o==="JSON"&&!n.data)return{payload:e};try{let r=Mr[o]?.(e.trim())??xr(ft(n.data),s,{checkOnly:o==="JSON"});return o==="JSON"?{payload:e}:{payloadBase64:to(r)}}catch(r){throw new Error(`The value does not match the schema: ${r.message}.`,{cause:r})}}var on=new EventTarget,Rc=["STRING","JSON"];function Dc(e){if(!e)return[["text","Text"],["json","JSON"],["base64","Binary (Base64)"]];let t=`${e.type} schema, version ${e.version}`,n=["base64",`Already encoded (Base64) for the ${t}`];return no(e)?[["schema",t],n]:[n]}function Bc(e){let n=e.split(/\r?\n/).filter(o=>o.trim()).map(o=>{let[s,...r]=o.split("=");if(!s.trim()||!r.length)throw new Error(`The property \u201C${o}\u201D is not written as name=value.`);return[s.trim(),r.join("=").trim()]});
return Object.fromEntries(n)}async function Uc(e,t,n){let o=t&&Rc.includes(t.type),s=to(new TextEncoder().encode(t?.data)),i={valueSchema:o?{type:t.type,schema:s,properties:t.properties}:void 0,schemaVersion:t?.version,messages:[n]},a=await b(`topics/${A(e)}`,{method:"POST",body:i}).catch(d=>{throw d instanceof z&&t&&!o&&/SchemaValidationEnforced/.test(d.message)?new Error(`This topic enforces its schema, and the HTTP API cannot declare one of type ${t.type}. Use a Pulsar client. The server said\
: ${d.message}`):d}),[{errorCode:l,errorMsg:p,messageId:u}]=a.messagePublishResults;if(l)throw new Error(p);return u}function Fc({topic:e,onClose:t}){let n=w(()=>fe(e),[e]),o=n.data?.at(-1),s=o&&!["NONE","BYTES"].includes(o.type)?o:void 0,r=Dc(s),[i,a]=v(""),[l]=r.find(([h])=>h===i)??r[0],[p,u]=v(void 0),d=p??(s&&l==="schema"?Nr(s):""),f=e.startsWith("persistent:"),m=async h=>{let[g,$,T]=["key","properties","delay"].map(x=>String(h.get(x)??"")),_=await Uc(e,s,{...Cr(d,l,s),key:g||void 0,properties:Bc(
$),deliverAfterMs:T.trim()&&Wt(T,be)||void 0});if(on.dispatchEvent(new Event("published")),!f)return"Published. A non-persistent topic assigns no message ID.";let k=Number(_.split(":")[2]);return c`Published as <code>${_}</code>${k>=0&&` to partition ${k}`}.`};return c`
    <${te} title="Publish to ${B(e)?.local}" verb="Publish" repeats isReady=${!!n.data} run=${m} onClose=${t}>
      ${n.error&&c`<${S} of=${n} />`}
      <${Y} label="Format">
        <select value=${l} onChange=${I(a)}>${r.map(([h,g])=>c`<option value=${h}>${g}</option>`)}</select>
      <//>
      ${s&&!no(s)&&c`<${E} tone="idle">The console cannot encode values of this ${s.type} schema. Paste an encoded value, or use a Pulsar client.<//>`}
      <${Y} label="Value" hint=${l==="schema"&&s?.type==="AVRO"&&"Enter JSON. It is checked against the schema and encoded as Avro."}>
        <textarea rows="6" autofocus ...${W} value=${d} onInput=${I(u)} />
      <//>
      <div class="pair">
        <${Y} label="Key" hint="Optional. It selects the partition."><input name="key" ...${W} /><//>
        ${f&&c`<${Y} label="Delay" hint="Optional. Only shared subscriptions wait."><input name="delay" placeholder="30 s" ...${W} /><//>`}
      </div>
      <${Y} label="Properties"><textarea name="properties" rows="2" placeholder="name=value, one per line" ...${W} /><//>
    <//>`}function Pr({topic:e,reload:t}){let{dialog:n,open:o}=K(t);return c`<button class="primary" onClick=${()=>o(Fc,{topic:e})}>Publish…</button>${n}`}var sn="redrive";async function jc(e){for(let t of e){let n=ht((await Le(t,null,"limit=1")).entries[0]?.messages[0]);if(n)return G(n)}return""}function Vc({topic:e,parts:t,stats:n,onClose:o}){let s=Object.keys(n.subscriptions).filter($=>n.subscriptions[$].isDurable),[r,i]=v(s.includes(sn)?sn:s[0]??sn),a=w(()=>jc(t),[e]),[l,p]=v(void 0),[u,d]=v(0),f=J(!0);ne(()=>()=>{f.current=!1},[]);let m=B((l??a.data??"").trim()),h=async()=>{if(!m||G(m.full)===G(e))throw new Error("The target must be a differe\
nt topic.");if(!m.full.startsWith("persistent://"))throw new Error("The target must be a persistent topic.");let $={moved:0,left:new Map},T=()=>(d($.moved),f.current);try{let{partitions:k}=await b(`admin/v2/${A(m.full)}/partitions`);k||await b(`admin/v2/${A(m.full)}/stats`),await b(nt(e,r),{method:"PUT",body:"earliest"}).catch(x=>{if(!(x instanceof z&&x.status===409))throw x});for(let x of t){let{msgBacklog:ge,consumers:_e}=(await b(`admin/v2/${A(x)}/stats`)).subscriptions[r];if(_e.length)throw new Error(
`Subscription ${r} has consumers: stop them, or choose another.`);await wr({topic:x,subscription:r,backlog:ge,target:m.full},$,T)}}catch(k){throw new Error(`${ce(k)} (${y($.moved)} redriven; the rest remain in the backlog.)`,{cause:k})}let _=[...$.left].map(([k,x])=>` Skipped: ${y(x)} ${k}.`);return`Redrove ${O($.moved,"message")} to ${m.full}.${_.join("")}`},g=$=>c`<option value=${$}>
    ${$} (${s.includes($)?`${y(n.subscriptions[$].msgBacklog)} in backlog`:"new, starts at the oldest message"})</option>`;return c`
    <${H} title="Redrive dead letters" verb="Redrive" name=${m?.full.replace(/^persistent:\/\//,"")??"\u2026"}
      isReady=${!!m} run=${h} onClose=${o}>
      <p>Each message is published again and then acknowledged here. <strong>Every subscription</strong> of the target receives it again.
        Messages from another topic are skipped. Closing this dialog stops the redrive.</p>
      <label>Subscription
        <select value=${r} onChange=${I(i)}>${[...new Set([...s,sn])].map(g)}</select>
      </label>
      <label>Target topic<input value=${l??a.data??""} placeholder="tenant/namespace/topic" onInput=${I(p)} /></label>
      ${a.error&&c`<${E} tone="bad">${a.error}<//>`}
      ${u>0&&c`<p role="status">${y(u)} redriven so far.</p>`}
    <//>`}function rn(e){let[t,n]=v(!1);return c`<button onClick=${()=>n(!0)}>Redrive…</button>${t&&c`<${Vc} ...${e} onClose=${()=>{n(!1),e.reload()}} />`}`}var oo=(e,t,n,o)=>b(`${nt(e,t)}/${n}`,{method:"POST",body:o});function qc({topic:e,isWhole:t,name:n,onClose:o}){let[s,r]=v(t?"some":"all");return c`
    <${H} title="Skip messages" verb="Skip" name=${n} run=${async a=>{let l=Number(a.get("entries"));return await oo(e,n,s==="all"?"skip_all":`skip/${l}`),s==="all"?"The backlog was skipped.":`Skipped up to ${O(l,"entry","entries")}.`}} onClose=${o}>
      <p>Skipped messages count as acknowledged and are never delivered to this subscription. An entry is one message, or one batch.</p>
      <label>Messages to skip
        <select value=${s} onChange=${I(r)}>
          <option value="some" disabled=${!t}>The oldest entries${!t&&" (choose a partition first)"}</option>
          <option value="all">The whole backlog</option>
        </select>
      </label>
      ${s==="some"&&c`<label>Entries<input name="entries" type="number" min="1" max="1000000000" defaultValue="1" required /></label>`}
    <//>`}function so({topic:e,isWhole:t,name:n,id:o,onClose:s}){let[r,i]=v(o?"id":"time");return c`
    <${H} title="Seek" verb="Seek" name=${n} run=${async l=>{if(r==="id"){let[p,u,d]=String(l.get("id")).split(":");await oo(e,n,"resetcursor",{ledgerId:p,entryId:u,batchIndex:d})}else await oo(e,n,`resetcursor/${r==="time"?Date.parse(String(l.get("time"))):0}`);return"The subscription was moved. Its consumers reconnect and continue from the new position."}} onClose=${s}>
      <p>Messages before the new position are skipped. Messages after it are delivered, even if they were acknowledged.</p>
      <label>To
        <select value=${r} onChange=${I(i)}>
          <option value="time">A time</option>
          <option value="earliest">The oldest stored message</option>
          <option value="id" disabled=${!t}>A message${!t&&" (choose a partition first)"}</option>
        </select>
      </label>
      ${r==="time"&&c`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
      ${r==="id"&&c`<label>Ledger:entry, or ledger:entry:index in a batch
        <input name="id" pattern="[0-9]+:[0-9]+(:[0-9]+)?" defaultValue=${o} required /></label>`}
    <//>`}function Wc({topic:e,name:t,onClose:n}){return c`
    <${H} title="Delete the subscription" verb="Delete" name=${t} run=${()=>b(nt(e,t),{method:"DELETE"}).then(()=>"The subscription was deleted.")} onClose=${n}>
      <p>Its cursor and backlog are lost. Deletion fails while consumers are connected.</p>
    <//>`}var Ar=e=>Rt(e.consumers.length,e.msgBacklog,e.blockedSubscriptionOnUnackedMsgs);function Hc(e){let{"jms.selector":t,"jms.filtering":n}=e.subscriptionProperties??{};return c`<bdi>${e.name}</bdi> ${e.isReplicated&&c`<span class="tag">replicated</span>`}
    ${t&&n!=="false"&&c`<p class="dim">Filter: <code>${t}</code></p>`}
    <div class="phone">${Ar(e)}</div>`}function Ir({topic:e,parts:t,stats:n,reload:o}){let[s,r]=v(null),i=()=>{r(null),o()},l=[{title:"Subscription",kind:"wide",cell:Hc},{title:"Type",kind:"extra",cell:u=>u.type==="None"?"":u.type},{title:"State",kind:"extra",cell:Ar},{title:"Backlog",kind:"number strong",cell:u=>y(u.msgBacklog)},{title:"Unacked",kind:"number extra",cell:u=>y(u.unackedMessages)},{title:"Delayed",kind:"number extra",cell:u=>y(u.msgDelayed)},{title:"Out/s",kind:"number extra",cell:u=>R(
u.msgRateOut)},{title:"Last ack",kind:"extra",cell:u=>se(u.lastAckedTimestamp)},{title:"Actions",kind:"actions",cell:({name:u,isDurable:d})=>d&&e.startsWith("persistent:")&&c`
      <a class="button" aria-label="Peek ${u}" href=${C("topic",{name:e,tab:"messages",source:`of:${u}`})}>Peek</a>
      ${Object.entries({Skip:qc,Seek:so,Delete:Wc}).map(([f,m])=>c`
        <button aria-label="${f} ${u}" onClick=${()=>r({Action:m,name:u})}>${f}</button>`)}`}],p=Object.entries(n.subscriptions).map(([u,d])=>({...d,name:u}));return c`
    <${N} columns=${l} rows=${p} id=${u=>u.name} empty="No subscriptions." />
    ${s&&c`<${s.Action} topic=${e} isWhole=${t[0]===e} name=${s.name} onClose=${i} />`}`}var Lr=["source","key","property","text","from","until"],zc=300;function Gc(e,t){let[n,o,s,r,i,a]=Lr.map(h=>t.get(h)??""),[l,p]=v({}),[u,d]=v(0),f=async h=>{p({scan:h,isBusy:!0});let g=await h.more().then(()=>{},ce);p($=>$.scan===h?{scan:h,error:g}:$)};ne(()=>{let h={from:Date.parse(i)||void 0,until:Date.parse(a)+999||void 0},g=new en(e,{source:/^(oldest$|of:.)/.test(n)?n:"newest",key:o,property:s,text:r,...h});return f(g),()=>{g.isCancelled=!0}},[e[0],e.length,n,o,s,r,i,a,u]);let m=()=>d(h=>h+1);
return ne(()=>(on.addEventListener("published",m),()=>on.removeEventListener("published",m)),[]),{...l,more:f,restart:m}}function Kc({query:e,subscriptions:t,restart:n}){let o=le(i=>{let a=Lr.map(l=>{let p=String(i.get(l));return[l,l==="property"?p.trim():p]});a.every(([l,p])=>p===(e.get(l)??""))?n():q(Object.fromEntries(a))}),s=(i,a,l)=>c`<label>${a}<input name=${i} defaultValue=${e.get(i)??""} ...${l} /></label>`,r=[["","Newest first"],["oldest","Oldest first"],...t.map(i=>[`of:${i}`,`Backlog \
of ${i}`])];return c`
    <form class="filters" onSubmit=${o}>
      <label>Source
        <select name="source">
          ${r.map(([i,a])=>c`<option value=${i} defaultSelected=${i===e.get("source")}>${a}</option>`)}
        </select>
      </label>
      ${s("key","Key")}${s("property","Property",{placeholder:"name=value"})}${s("text","Value contains")}
      ${s("from","From",{type:"datetime-local",step:1})}${s("until","Until",{type:"datetime-local",step:1})}
      <button class="primary">Search</button>
    </form>`}function ro({row:{partition:e,publishTime:t,producer:n,message:o,schema:s,text:r,note:i}}){let a=[["Partition",e?.toString()],["Published",me(t)],["Producer",n],["Event time",o?.eventTime&&me(o.eventTime)],["Key",o?.key],["Size",o&&P(o.size)],["Schema",s&&`${s.type}, version ${s.version}`]].filter(([,u])=>u),l=u=>c`<dl>${u.map(([d,f])=>c`<dt>${d}</dt><dd>${f}</dd>`)}</dl>`,p=Object.entries(o?.properties??{});return c`
    ${l(a)}
    ${p.length>0&&c`<h3>Properties</h3>${l(p)}`}
    ${i&&c`<${E} tone="idle">${i}<//>`}
    ${r&&c`<pre tabindex="0" aria-label="Value">${Ke(r)}</pre>`}`}function Xc({row:e,subscriptions:t,onSeek:n,onClose:o}){return c`
    <${Tn} title="Message ${e.id}" onClose=${o}>
      <${ro} row=${e} />
      <footer>
        ${t.length>0&&c`
          <form class="tools" onSubmit=${le(s=>n(String(s.get("name"))))}>
            <select name="name" aria-label="Subscription">${t.map(s=>c`<option value=${s}>${s}</option>`)}</select>
            <button>Seek to here…</button>
          </form>`}
        <button onClick=${xn}>Close</button>
      </footer>
    <//>`}function io({rows:e}){let t=({id:o,partition:s,publishTime:r,producer:i,message:a,text:l})=>[o,ie(r),i,a?.key,JSON.stringify(a?.properties),l,s],n=["id","published","producer","key","properties","value","partition"];return c`<${xe} name="messages" rows=${()=>[n,...e.map(t)]} />`}function ao({rows:e,parts:t,subscriptions:n,empty:o}){let{dialog:s,open:r}=K(),i=l=>{r(Xc,{row:l,subscriptions:n,onSeek:u=>r(so,{topic:t[l.partition??0],isWhole:!0,name:u,id:l.id})})},a=[{title:"Message ID",cell:l=>c`<button class="link" aria-label="Message ${l.
id}" onClick=${()=>i(l)}>${l.id}</button>`},...t.length>1?[{title:"Partition",kind:"number extra",cell:l=>l.partition}]:[],{title:"Published",kind:"extra",cell:l=>me(l.publishTime)},{title:"Key",kind:"name extra",cell:l=>l.message?.key},{title:"Value",kind:"value",cell:l=>l.text.slice(0,zc)||c`<span class="dim">${l.note}</span>`},{title:"Size",kind:"number extra",cell:l=>l.message&&P(l.message.size)}];return c`<${N} columns=${a} rows=${e} empty=${o} />${s}`}function Rr(e){let{parts:t,stats:n,query:o}=e,
{scan:s,isBusy:r,error:i,more:a,restart:l}=Gc(t,o),p=Object.keys(n.subscriptions).filter(h=>n.subscriptions[h].isDurable),u=s?.rows??[],d=O(s?.scanned??0,"entry","entries"),f=`${O(u.length,"message")} in ${d}${t.length>1?` of ${y(t.length)} partitions`:""}`,m=s?.hasMore?`No match in the first ${d}. Load more to continue the search.`:"No messages found.";return c`
    <${Kc} key=${String(o)} query=${o} subscriptions=${p} restart=${l} />
    ${i&&c`<${E} tone="bad">${i}<//>`}
    <${ao} key="table ${o}" rows=${u} parts=${t} subscriptions=${p}
      empty=${r||!s?"Loading\u2026":i?"":m} />
    <footer>
      <span class="dim" role="status">${r?"Loading\u2026":`${f}${s?.hasMore?"; there are more":""}.`}</span>
      ${u.some(h=>ht(h.message))&&c`<${rn} ...${e} />`}
      <${io} rows=${u} />
      <button disabled=${r||!s?.hasMore} onClick=${()=>s&&a(s)}>Load more</button>
    </footer>`}async function Jc(e,t){if(!t)return{};let[n,o]=await Promise.all([b(`${ee}/key/${A(e)}?key=${encodeURIComponent(t)}`),fe(e)]);if(!n.message)return{isDeleted:n.isDeleted};let{schemaVersion:s,sealed:r,message:i}=n,a=s===null?o.at(-1):o.find(p=>p.version===s),l=r?{text:"",note:`The value cannot be shown: ${r}.`}:Ee(i,a);return{row:{...n,schema:a,...l}}}function Dr({topic:e,query:t}){let n=t.get("key")??"",o=w(()=>Jc(e,n),[e,n]),s=le(l=>{let p=String(l.get("key"));p===n?o.reload():q({key:p})}),{row:r,
isDeleted:i}=o.data??{},a=i?"This key was deleted.":"The topic has no value for this key.";return c`
    <form key=${n} class="filters" onSubmit=${s}>
      <label>Key<input name="key" ...${W} defaultValue=${n} required /></label>
      <button class="primary">Look up</button>
    </form>
    <${S} of=${o} />
    ${r&&c`<div class="details"><h3>Message ${r.id}</h3><${ro} row=${r} /></div>`}
    ${o.data&&!r&&c`<p class="empty" role="status">${n?a:"Enter a key to see its latest value."}</p>`}`}var co=["AVRO","JSON","PROTOBUF","PROTOBUF_NATIVE","KEY_VALUE"],Qc='{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}';function Yc({topic:e,versions:t,onClose:n}){let o=t.at(-1),[s,r]=v(o?.type??"AVRO"),[i,a]=v(Ke(o?.data??"")),l=co.includes(s),p=async f=>{let m=f.currentTarget.files?.[0];m&&a(_r(new Uint8Array(await m.arrayBuffer())))},u=async()=>{let f=o&&i===Ke(o.data)?o.data:i,m={type:s,schema:l?f:s===o?.type?o.data:"",properties:s===o?.type?o.properties:{}},{version:h}=(await b(
`${tn(e)}/schema`,{method:"POST",body:m})).version;return t.some(g=>g.version===h)?`This schema is already registered as version ${h}.`:`Registered version ${h}.`},d=new Set([...co,"STRING",...gr,s]);return c`
    <${te} title="Upload schema" verb="Upload" run=${u} onClose=${n}>
      <${Y} label="Type">
        <select value=${s} onChange=${I(r)}>${[...d].map(f=>c`<option value=${f}>${f}</option>`)}</select>
      <//>
      ${l&&c`
        <${Y} label="Definition" hint="AVRO and JSON both take an Avro definition. It must pass the topic's compatibility check.">
          <textarea rows="14" required placeholder=${Qc} ...${W} value=${i} onInput=${I(a)} />
        <//>
        <${Y} label="Load from a file"><input type="file" accept=".avsc,.json" onChange=${p} /><//>`}
    <//>`}function Zc({topic:e,versions:t,onClose:n}){let o=async()=>{await b(`${tn(e)}/schema`,{method:"DELETE"})};return c`
    <${H} title="Delete schema" verb="Delete" name=${B(G(e))?.local} run=${o} onClose=${n}>
      <p>This deletes ${O(t.length,"version")}. The topic then accepts any schema, including one that its consumers cannot read.</p>
    <//>`}function Br({topic:e}){let t=w(()=>fe(e),[e],L),[n,o]=v(""),{dialog:s,open:r}=K(()=>(o(""),t.reload())),i=t.data??[],a=i.find(u=>String(u.version)===n)??i.at(-1),l=a&&[["Type",a.type],["Registered",me(a.timestamp??0)],...Object.entries(a.properties??{})],p=u=>c`<option value=${u.version}>Version ${u.version}${u===i.at(-1)?" (latest)":""}</option>`;return c`
    <${S} of=${t} />
    ${t.data&&c`
      <header>
        <div>${a&&c`<select aria-label="Version" value=${a.version} onChange=${I(o)}>${i.toReversed().map(p)}</select>`}</div>
        <div class="tools">
          ${a&&c`<button onClick=${()=>r(Zc,{topic:e,versions:i})}>Delete schema…</button>`}
          <button onClick=${()=>r(Yc,{topic:e,versions:i})}>Upload schema…</button>
        </div>
      </header>
      ${l?c`<dl>${l.map(([u,d])=>c`<dt>${u}</dt><dd>${d}</dd>`)}</dl>`:c`<p class="empty">This topic has no schema.</p>`}
      ${a&&co.includes(a.type)&&c`<pre tabindex="0" aria-label="Schema definition">${Ke(a.data)}</pre>`}`}
    ${s}`}var Xe="Values whose schema version could not be determined are shown undecoded. The Messages tab decodes stored messages.",el=87380;function tl(e){let t=[0n],n=0n;for(let s of Jn(e))t[t.length-1]|=BigInt(s&127)<<n,n=s<128?0n:n+7n,s<128&&t.push(0n);let o=s=>{let r=t.findIndex((i,a)=>a%2===0&&i===BigInt(s<<3));return r<0?-1:Number(BigInt.asIntN(64,t[r+1]))};return{position:`${o(1)}:${o(2)}`,partition:o(3),index:o(4)}}function Ur(e){let{position:t,partition:n,index:o}=tl(e.messageId),r={id:o<0?t:`${t}\
:${o}`,partition:n<0?void 0:n,publishTime:Date.parse(e.publishTime),text:""},i=e.error??(e.encryptionContext?"it is encrypted":e.chunk&&"it is a chunk of a large message");if(i)return{position:t,row:{...r,note:`The value cannot be shown: ${i}.`}};let a=e.payload??"",l=a.length/4*3-a.slice(-2).replace(/[^=]/g,"").length,p={key:e.key??null,properties:e.properties,eventTime:Date.parse(e.eventTime)||null,size:l};return{position:t,row:{...r,message:p},value:{size:l,payload:a.slice(0,el)}}}function an({
row:e,value:t},n){if(!t)return e;let s=(n??[]).map(r=>({schema:r,...Ee(t,r)})).filter(r=>!r.note);return!n||s.some(({text:r})=>r!==s[0].text)?{...e,...Ee(t),note:Xe}:s.length>1?{...e,text:s[0].text}:{...e,...s[0]??Ee(t,n.at(-1))}}var nl=1e3,ol=3e3,gt=class{#e=new Map;#t=0;#n=0;#o=0;get ms(){return performance.now()-this.#n<ol?this.#o:0}record(t,n){let[o,s]=[this.#e.get(t),performance.now()];if(this.#o=this.ms,this.#n=s,o&&Zt(n,o.position)){this.#o=Math.max(this.#o,s-o.at);return}o&&(this.#o=n===o.position?s-o.at:0),this.#e.delete(t),s>=this.#t&&!t.startsWith("non-persistent:")&&this.#r(t)}async#r(t){this.#t=1/0;let n=await b(`admin/v2/${A(t)}/lastMessageId`).catch(()=>null);n&&this.#e.set(t,{position:`${n.ledgerId}:${n.entryId}`,
at:performance.now()}),this.#t=performance.now()+nl}};var lo=500,sl=1e4,rl=2e3,il=16<<20,Fr=1e3,al=5e3,cl=500,[ll,ul]=[6,200],pl=({type:e})=>e==="AVRO"||e==="KEY_VALUE",cn=class{rows=[];received=0;isConnected=!1;isDeleted=!1;lag=new gt;warning="";error="";filter=()=>!0;#e=[];#t=0;#n;#o=[];#r=!1;#s;#m=0;#a=!1;#i={start:0,messages:0,bytes:0};constructor(t){this.topic=t}async connect(){try{await this.#l(),await this.#d()}catch(o){return this.#f(o),this.#p()}if(this.#a)return;let t=new URL(`../ws/v2/reader/${A(this.topic)}?messageId=latest&receiverQueu\
eSize=100`,location.href);t.protocol=t.protocol.replace("http","ws"),re.get("token")&&t.searchParams.set("token",re.get("token"));let n=this.#s=new WebSocket(t);n.onopen=()=>[this.isConnected,this.error]=[!0,""],n.onmessage=({data:o})=>this.#b(o),n.onclose=({reason:o})=>this.#_(o)}stop(){this.#a=!0,clearTimeout(this.#m),this.#u()}async#d(){let{partitions:t}=await b(`admin/v2/${A(this.topic)}/partitions`);(this.isDeleted||t!==(this.#n??t))&&(this.warning="The topic was recreated or repartitioned,\
 so the tail has restarted. Messages may be missing."),[this.#n,this.isDeleted]=[t,!1]}#f(t){let n=t instanceof z&&t.status===404;this.error=n?"The topic no longer exists. The tail restarts if it is created again.":ce(t),n&&([this.isDeleted,this.warning]=[!0,""])}#c({partition:t}){return this.#n?`${this.topic}-partition-${t}`:this.topic}async#l(){this.#t=performance.now(),this.#e=await fe(this.topic)}#u(){this.#s&&(this.#s.onopen=this.#s.onmessage=this.#s.onclose=null),this.#s?.close(),[this.isConnected,
this.lag]=[!1,new gt]}#p(){this.#a||(this.#m=setTimeout(()=>this.connect(),this.error?3*Fr:Fr))}#h(t){this.received++,this.filter(t)&&this.rows.push(t)>lo&&this.rows.shift()}async#$(){for(this.#r=!0;this.#o.length&&!this.#a;){let t=this.#o.splice(0),n=await this.#l().then(()=>this.#e,()=>{}),o=t.map(i=>an(i,n)),s=n?t.filter((i,a)=>o[a].note===Xe):[],r=await this.#g(s);t.forEach((i,a)=>{let l=n?.find(({version:p})=>p===r.get(i));this.#h(l?an(i,[l]):o[a])}),await new Promise(i=>setTimeout(i,cl))}this.#r=
!1}async#g(t){let n=new Map,o=async r=>{let i=t.filter(({row:m})=>this.#c(m)===r),[a,l]=i[i.length-1].position.split(":").map(Number),[p,u]=i[0].position.split(":").map(Number),d=Math.min(ul,a===p?l+1-u:1/0),{entries:f}=await Le(r,null,`limit=${d}&before=${a}:${l+1}`);for(let m of i)n.set(m,f.find(({id:h})=>h===m.position)?.schemaVersion)},s=[...new Set(t.map(({row:r})=>this.#c(r)))];return await Promise.allSettled(s.slice(0,ll).map(o)),n}#b(t){let[n,o]=[JSON.parse(t),performance.now()],s=Ur(n);
if(this.#r||this.#e.some(pl)?(this.#o.push(s),this.#r||this.#$()):(this.#h(an(s,this.#e)),o-this.#t>al&&this.#l().catch(()=>{})),this.lag.record(this.#c(s.row),s.position),o-this.#i.start>1e3&&(this.#i={start:o,messages:0,bytes:0}),this.#i.bytes+=t.length,++this.#i.messages<rl&&this.#i.bytes<il&&this.lag.ms<sl)return this.#s?.send(JSON.stringify({messageId:n.messageId}));this.warning="Messages arrived faster than the console can show them, so some were skipped.",this.#u(),this.#p()}async#_(t){let n=this.
isConnected;if(this.#u(),n)this.warning=`The connection was interrupted${t&&` (${t})`}, so messages may be missing.`;else try{await this.#d(),await b(`topics/${A(this.topic)}?from=latest&max=1&wait=1`),this.error="The WebSocket connection failed. If there is a proxy, it must forward WebSocket requests for /ws/."}catch(o){this.#f(o)}this.#p()}};var ml=250,dl=2e3;function jr({isDeleted:e,isConnected:t,lag:n}){return e?["bad","Stopped"]:t?n.ms<dl?["good","Live"]:["warn",`At least ${Math.floor(n.ms/1e3)} s behind`]:["warn","Connecting\u2026"]}var fl=e=>t=>!e||[t.text,t.message?.key].some(n=>n?.toLowerCase().includes(e.toLowerCase()));function Vr({topic:e,parts:t}){let n=_n(()=>new cn(e),[e]),[,o]=v(""),[s,r]=v(""),[i,a]=v(null);ne(()=>{n.connect();let f=setInterval(()=>o(String([n.received,jr(n),n.warning,n.error])),ml);return()=>(clearInterval(
f),n.stop())},[n]),n.filter=fl(s);let l=(i??n).rows.filter(n.filter).reverse(),p=()=>a(i?null:{rows:[...n.rows],received:n.received}),u=()=>{Object.assign(n,{rows:[],received:0,warning:""}),a(i&&{rows:[],received:0}),o("")},d=i?M("idle",`Paused, ${y(n.received-i.received)} new`):M(...jr(n));return c`
    <header>
      <span role="status">${d}</span>
      <div class="tools">
        <input class="filter" aria-label="Filter" placeholder="Key or value contains" ...${W} value=${s} onInput=${I(r)} />
        <button onClick=${p}>${i?"Resume":"Pause"}</button>
        <button onClick=${u}>Clear</button>
      </div>
    </header>
    ${n.error&&c`<${E} tone="bad">${n.error}<//>`}
    ${n.warning&&c`<${E} tone="warn">${n.warning}<//>`}
    ${l.some(f=>f.note===Xe)&&c`<${E} tone="warn">${Xe}<//>`}
    <${ao} rows=${l} parts=${t} subscriptions=${[]} empty=${n.error?"":"Waiting for new messages\u2026"} />
    <footer>
      <span class="dim">${O(n.received,"message")} received. The newest ${lo} are kept.</span>
      <${io} rows=${l} />
    </footer>`}var hl=20,qr=[{title:"Address",kind:"extra",cell:e=>e.address.replace(/^\//,"")},{title:"Client",kind:"extra name",cell:e=>e.clientVersion},{title:"Connected",kind:"extra",cell:e=>se(Date.parse(e.connectedSince))}],$l=[{title:"Producer",kind:"wide",cell:e=>e.producerName},{title:"In/s",kind:"number",cell:e=>R(e.msgRateIn)},{title:"Bytes/s",kind:"number",cell:e=>P(e.msgThroughputIn)},{title:"Access",kind:"extra",cell:e=>e.accessMode},...qr],gl=[{title:"Consumer",kind:"wide",cell:e=>c`${e.consumerName} ${e.
blockedConsumerOnUnackedMsgs&&M("warn","Blocked: too many unacked")}`},{title:"Subscription",kind:"name",cell:e=>e.subscription},{title:"Out/s",kind:"number",cell:e=>R(e.msgRateOut)},{title:"Unacked",kind:"number",cell:e=>y(e.unackedMessages)},{title:"Permits",kind:"number extra",cell:e=>y(e.availablePermits)},{title:"Last ack",kind:"extra",cell:e=>se(e.lastAckedTimestamp)},...qr],uo=(e,t)=>t.exec(e.metadata??"")?.[1]??"";function bl(e){return e.bookkeeperDeleted?"Object store":e.offloaded?"Disk\
s and object store":"Disks"}var _l=[{title:"Ledger",cell:e=>e.ledgerId},{title:"State",cell:e=>uo(e,/state=(\w+)/).toLowerCase()},{title:"Replicas",kind:"wide",cell:e=>e.underReplicated?M("warn","Under-replicated"):uo(e,/writeQuorumSize=(\d+)/)},{title:"Nodes",cell:e=>[...new Set(e.metadata?.match(/\[.*?\]/g)?.join().match(/\d+/g))].join(", ")},{title:"Created",kind:"extra",cell:e=>e.metadata&&se(Number(uo(e,/ctime=(\d+)/)))},{title:"Stored in",cell:bl},{title:"Entries",kind:"number",cell:e=>y(e.
entries)},{title:"Size",kind:"number",cell:e=>P(e.size)}],Wr=e=>Object.entries(e.subscriptions).flatMap(([t,n])=>n.consumers.map(o=>({...o,subscription:t}))),yl=({stats:e})=>c`<${N} columns=${$l} rows=${e.publishers} empty="No producers are connected." />`,wl=({stats:e})=>c`<${N} columns=${gl} rows=${Wr(e)} empty="No consumers are connected." />`;function Hr({parts:[e]}){let t=w(()=>b(`admin/v2/${A(e)}/internalStats?metadata=true`),[e]),n=(o,s)=>s||o.entries>0?o:{...o,entries:t.data.currentLedgerEntries,
size:t.data.currentLedgerSize};return c`<${S} of=${t} />
    ${t.data&&c`<${N} columns=${_l} rows=${t.data.ledgers.toReversed().map(n)} empty="No ledgers yet." />`}`}var vl=[{tab:"",title:"Subscriptions",Tab:Ir,count:e=>Object.keys(e.subscriptions).length},{tab:"producers",title:"Producers",Tab:yl,count:e=>e.publishers.length},{tab:"consumers",title:"Consumers",Tab:wl,count:e=>Wr(e).length},{tab:"messages",title:"Messages",Tab:Rr,persistentOnly:!0},{tab:"key",title:"Key lookup",Tab:Dr,persistentOnly:!0},{tab:"delayed",title:"Delayed",Tab:fr,persistentOnly:!0},
{tab:"tail",title:"Live tail",Tab:Vr},{tab:"schema",title:"Schema",Tab:Br},{tab:"policies",title:"Policies",Tab:Js,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:Bs,adminOnly:!0},{tab:"ledgers",title:"Ledgers",Tab:Hr,persistentOnly:!0}],kl=e=>({takenAt:performance.now(),total:{rateIn:e.msgRateIn,rateOut:e.msgRateOut,throughputIn:e.msgThroughputIn,throughputOut:e.msgThroughputOut,messagesIn:e.msgInCounter,messagesOut:e.msgOutCounter,bytesIn:e.bytesInCounter,bytesOut:e.bytesOutCounter,backlog:Object.
values(e.subscriptions).reduce((t,n)=>t+n.msgBacklog,0)}});async function Sl(e){let t=G(e),n=b(`admin/v2/${A(t)}/partitions`),{partitions:o}=await(t===e?n:n.catch(()=>({partitions:0}))),s=Array.from({length:o},(l,p)=>`${t}-partition-${p}`),r=o>0&&t===e,i=await b(`admin/v2/${A(e)}/${r?"partitioned-stats?perPartition=false":"stats"}`),a=Kt(e);return a.add(Date.now(),new Map([[0,kl(i)]])),{stats:i,samples:a.samples,all:s,parts:r?s:[e]}}function Tl(e){return e.lastOffloadFailureTimeStamp>e.lastOffloadSuccessTimeStamp?
M("warn","Offloading fails"):e.offloadedStorageSize>0&&`${P(e.offloadedStorageSize)} offloaded`}function xl({stats:e,sample:t}){let n=e.oldestBacklogMessageAgeSeconds;return c`
    <div class="tiles">
      <${U} label="Rate in" value="${R(t.rateIn)}/s" about="${P(t.throughputIn)}/s" />
      <${U} label="Rate out" value="${R(t.rateOut)}/s" about="${P(t.throughputOut)}/s" />
      <${U} label="Backlog" value=${y(t.backlog)} about=${n>0&&`oldest ${j(n*1e3)} ago`} />
      <${U} label="Storage" value=${P(e.storageSize??0)} about=${Tl(e)} />
      ${Object.entries(e.replication).map(([o,s])=>c`
        <${U} label="Replication backlog to ${o}" value=${y(s.replicationBacklog??0)} about=${s.connected?"Connected":M("bad","Disconnected")} />`)}
    </div>`}function zr({caller:e,query:t}){let n=B(t.get("name")??""),o=n?.full??t.get("name")??"",{star:s}=Rn(e),[r,i]=v(oe),a=w(()=>Sl(o),[o],r),l=a.data?.parts.length??0;ne(()=>i(Math.max(oe,l*hl)),[l]);let p=e.isOperator||e.tenants.includes(n?.tenant??""),u=vl.filter(k=>(p||!k.adminOnly)&&(n?.domain==="persistent"||!k.persistentOnly)),d=u.find(k=>k.tab===t.get("tab"))??u[0],{stats:f,samples:m=[],all:h=[],parts:g=[]}=a.data??{},$={topic:o,parts:g,stats:f,query:t,isAdmin:p,reload:a.reload},T=I(
k=>location.hash=C("topic",{name:k,tab:d.tab})),_=n&&`${n.tenant}/${n.namespace}`;return c`
    <${V} title=${c`<bdi>${n?.local??o}</bdi>`}
      about=${_&&c`${n?.domain} topic in <a href=${C("namespace",{name:_})}>${_}</a>`}>
      ${n&&s(h.length?G(o):o)}
      ${h.length>0&&c`
        <select aria-label="Partition" value=${o} onChange=${T}>
          <option value=${G(o)}>All ${O(h.length,"partition")}</option>
          ${h.map((k,x)=>c`<option value=${k}>Partition ${x}</option>`)}
        </select>`}
      ${f&&/-DLQ$|dead/i.test(G(n?.local??""))&&c`<${rn} ...${$} />`}
      ${f&&c`<${Pr} ...${$} />`}
    <//>
    <${S} of=${a} />
    ${f&&c`
      ${f.publishingHeld&&c`<${E} tone="warn">${f.publishingHeld}<//>`}
      <${xl} stats=${f} sample=${m.at(-1)} />
      <section class="panel">
        <${je} label="Topic sections" view="topic" name=${o} shown=${d.tab}
          tabs=${u.map(k=>({...k,badge:k.count&&y(k.count(f))}))} />
        ${d.Tab===Hr&&g.length>1&&c`<${E} tone="idle">This is partition 0; choose another above.<//>`}
        <${d.Tab} ...${$} />
      </section>
      ${d.count&&c`<${Xt} samples=${m} />`}`}`}var Gr="admin/v3/transactions",po=3;async function Ol(){return Object.values(await b(`${Gr}/slowTransactions/0?positions=false`)).sort((t,n)=>t.openTimestamp-n.openTimestamp)}function El({row:e,onClose:t}){let n=`${Gr}/abortTransaction/${e.txnId.slice(1,-1).replace(",","/")}`,o=()=>b(n,{method:"POST"}).then(()=>"The transaction was aborted.");return c`
    <${H} title="Abort the transaction" verb="Abort" name=${e.txnId} run=${o} onClose=${t}>
      <p>Its messages are never delivered, the messages that it acknowledged are redelivered, and its client's commit fails.</p>
    <//>`}function Ml(e){let t=Object.keys({...e.producedPartitions,...e.ackedPartitions});return c`${t.slice(0,po).map(n=>c`<div>${ue(n)}</div>`)}
    ${t.length>po&&c`<span class="dim">and ${y(t.length-po)} more</span>`}`}function Kr(){let e=w(Ol,[],L),{dialog:t,open:n}=K(e.reload),o=e.data,s=[{title:"Transaction",cell:r=>r.txnId},{title:"State",kind:"extra",cell:r=>M(r.status==="OPEN"?"good":"warn",r.status)},{title:"Role",kind:"name extra",cell:r=>c`<bdi>${r.owner}</bdi>`},{title:"Topics",kind:"wide extra",cell:Ml},{title:"Open for",kind:"number",cell:r=>j(Date.now()-r.openTimestamp)},{title:"Times out in",kind:"number extra",cell:r=>r.
status==="OPEN"&&j(r.openTimestamp+r.timeoutAt-Date.now())},{title:"Actions",kind:"actions",cell:r=>r.status==="OPEN"&&c`<button aria-label="Abort ${r.txnId}" onClick=${()=>n(El,{row:r})}>Abort</button>`}];return c`
    <${V} title="Transactions" about="Consumers of a topic wait at the first message of its oldest open transaction." />
    <${S} of=${e} />
    ${o&&c`
      <${Q} title=${O(o.length,"open transaction")}>
        <${N} columns=${s} rows=${o} id=${r=>r.txnId} empty="No transactions are open." />
      <//>`}
    ${t}`}var Nl=3e4,mo=["auto","light","dark"],Cl=[{view:"overview",title:"Overview",depth:2,Page:rr},{view:"topics",title:"Topics",depth:2,Page:er},{view:"topic",under:"topics",title:"Topic",depth:2,Page:zr},{view:"namespace",under:"topics",title:"Namespace",depth:2,Page:tr},{view:"function",under:"topics",title:"Function",depth:2,Page:hs},{view:"subscriptions",title:"Subscriptions",depth:2,Page:Ft},{view:"transactions",title:"Transactions",depth:0,Page:Kr},{view:"regions",title:"Regions",depth:1,Page:cr},
{view:"tenants",title:"Tenants",depth:1,Page:pr},{view:"tenant",under:"tenants",title:"Tenant",depth:1,Page:dr},{view:"nodes",title:"Nodes",depth:0,Page:nr}];function ln(e,t,n=tt){we(()=>(n.addEventListener(e,t),()=>n.removeEventListener(e,t)),[])}function Pl(){let[e,t]=v(!1);ln("offline",()=>t(!0)),ln("online",()=>t(!1));let n=w(()=>b("ui/api/build"),[e],e?1e3:Nl).data,o=J(n);return o.current??=n,e?c`<${E} tone="bad">
      The server is not responding. This page reconnects automatically; if the node stays down, open another node's console.
    <//>`:n&&n!==o.current&&c`<${E} tone="warn">
    The server version has changed. <button onClick=${()=>location.reload()}>Reload the page</button>
  <//>`}function Al(){let[e,t]=v(document.documentElement.dataset.theme||"auto");return c`<button class="quiet" onClick=${()=>{let o=mo[(mo.indexOf(e)+1)%mo.length];Re.set("theme",document.documentElement.dataset.theme=o),t(o)}}>Theme: ${e}</button>`}function Il(e){let t=e.target.closest("input, select, textarea, dialog");if(e.key!=="/"||t||e.ctrlKey||e.metaKey)return;e.preventDefault();let n=document.querySelector("input[type=search]");n?n.focus():location.hash=C("topics")}function Xr(e,t){let n=e.
isOperator?[""]:[...e.tenants,...e.namespaces];return{scopes:n,scope:n.includes(t)?t:n.at(0)}}function Ll({caller:e,logOut:t}){let{view:n,query:o}=os(),[s,r]=v(re.get("scope")),{scopes:i,scope:a}=Xr(e,s),l=a===""?0:a?.split("/").length??2,p=Cl.filter(g=>g.depth>=l&&(a!==void 0||g.view.startsWith("topic"))),u=p.find(g=>g.view===n)??p[0],d=J(null),f=o.get("name");ln("keydown",Il,document),ne(()=>{document.title=`${f??u.title} \xB7 ${e.region} \xB7 Meridian`,d.current?.focus({preventScroll:!0}),scrollTo(
0,0)},[u,f]);let m=I(g=>{re.set("scope",g),r(g)}),h=g=>c`<a href=${C(g.view)} aria-current=${g.view===(u.under??u.view)?"page":void 0}>${g.title}</a>`;return c`
    <header class="top">
      <a class="brand" href=${C("overview")}><img src="icon.svg" alt="" />Meridian <span class="tag">${e.region}</span></a>
      <nav aria-label="Views">${p.filter(g=>!g.under).map(h)}</nav>
      <div class="tools">
        ${i.length>1&&c`
          <select aria-label="Tenant or namespace" value=${a} onChange=${m}>
            ${i.map(g=>c`<option value=${g}>${g}</option>`)}
          </select>`}
        <${Al} />
        ${e.role!==null&&c`<button class="quiet" onClick=${t}>Log out <bdi class="extra">${e.role}</bdi></button>`}
      </div>
    </header>
    <main ref=${d} tabindex="-1"><${u.Page} key="${a} ${f}" caller=${e} scope=${a} query=${o} /></main>`}async function Rl(){let[e]=await Promise.all([b(`${ee}/caller`),Nt()]),{scope:t}=Xr(e,re.get("scope"));return t!==void 0&&$e(t,"").catch(()=>{}),e}function Dl({logOut:e}){let t=w(Rl,[]);return t.data?c`<${Ll} caller=${t.data} logOut=${e} />`:c`<main><${S} of=${t} /></main>`}function Bl(){let[e,t]=v(null);return ln("expired",({detail:o})=>{let s=re.get("token")&&`Your session has ended: ${o}. \
Enter a new token to continue.`;t(r=>r??s)}),c`
    <div class="banner"><${Pl} /></div>
    ${e===null?c`<${Dl} logOut=${()=>{re.set("token",""),t("")}} />`:c`<${$s} prompt=${e} onDone=${()=>t(null)} />`}`}document.documentElement.dataset.theme=Re.get("theme");Eo(c`<${Bl} />`,document.body);
