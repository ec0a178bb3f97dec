// Generated from console/src by `npm run bundle`. Holds preact 11.3.0 (MIT) and htm 3.1.1 (Apache-2.0): see LICENSES.txt.
var B,Eo,$r,Ee,yn,Nt,Mo,Et,Co,vn,wn,hr,it=Symbol.for("pv"),Pt={},Lt=[],gr=/^m(i|n|o|s|text|space)$/,No=Array.isArray,Sn=Lt.slice,Re=Object.assign;function Ae(e){e&&e.parentNode&&e.remove()}function Po(e,t,n){var o,s,i,r={},a=arguments.length;for(i in t)i=="key"?o=t[i]:i=="ref"&&typeof e!="function"?s=t[i]:r[i]=t[i];return a>2&&(r.children=a>3?Sn.call(arguments,2):n),st(e,r,o,s,null)}function st(e,t,n,o,s){var i={type:e,props:t,key:n,ref:o,__k:null,__:null,__b:0,__e:null,__c:null,constructor:it,__v:s||++Eo,__i:-1,__u:0};return!s&&B.vnode&&B.vnode(i),i}function It(e){return e.children}function Mt(e,t){this.props=e,this.context=t,this.__g=0}function De(e,t){if(t!=null){for(var n;t<e.__k.length;t++)if((n=e.__k[t])&&n.__e)return n.__e;if(typeof e.type!="function"||e.props.__P)return null}return e.__&&De(e.__,e.__i+1)}function xo(e){(8&e.__g||(e.__g|=8,Ee.push(e),Nt++))&&yn==B.debounceRendering||((yn=B.debounceRendering)||queueMicrotask)(Lo)}function Lo(){try{for(var e,t,n,o,s,i,r,a=1;Ee.length;)if(B.__k&&B.__k(),Ee.length>a&&Ee.sort(Mo),e=Ee.shift(),
a=Ee.length,e&&8&e.__g&&(s=e.__P)&&(o=(t=e.__v).__e,i=[],r=[],(n=Re({constructor:it},t)).__v=t.__v+1,B.vnode&&B.vnode(n),kn(s,n,t,e.__n,s.namespaceURI,32&t.__u?[o]:null,i,o||De(t),32&t.__u,r),n.__v=t.__v,n.__.__k[n.__i]=n,Do(i,n,r),t.__=t.__e=null,n.__e!=o))for(;(n=n.__)&&n.__c&&!n.props.__P;)n.__e=null,n.__k.some(function(l){return l&&(n.__e=l.__e)})}finally{(Nt=Ee.length)&&(yn||queueMicrotask)(Lo)}}function Io(e,t,n,o,s,i,r,a,l,p,u){var d,f,m,$,g,h,T,y=o.__k||Lt;for(No(t)||(t=[t]),l=br(n,t,y,l,
h=t.length),d=0;d<h;d++)(m=n.__k[d])!=null&&(f=~m.__i&&y[m.__i]||Pt,m.__i=d,T=kn(e,m,f,s,i,r,a,l,p,u),$=m.__e,(f.ref!=m.ref||8&f.__u)&&(f.ref&&Tn(f.ref,null,m,f),m.ref&&u.push(m.ref,m.__c||$,m)),g=g||$,!(4&m.__u)||m.__v&&l&&l==f.__e&&typeof m.type=="function"?typeof m.type=="function"&&T!==void 0?l=T:$&&(l=$.nextSibling):l=Ao(m,l,e,!f.__v),f.__&&(f.__=f.__e=null),m.__u&=-21);return n.__e=g,l}function br(e,t,n,o,s){var i,r,a,l,p,u,d,f,m,$=n.length,g=$,h=0,T=0,y=e.__k=Array(s);for(i=0;i<s;i++)(r=t[i])!=
null&&typeof r!="boolean"&&typeof r!="function"?(typeof r!="object"||r.constructor===String?r=y[i]=st(null,r):No(r)?r=y[i]=st(It,{children:r}):r.constructor===it&&r.__b?r=y[i]=st(r.type,r.props,r.key,r.ref,r.__v):y[i]=r,l=i+h,r.__=e,r.__b=e.__b+1,a=null,~(p=r.__i=_r(r,n,l,g))&&(g--,(a=n[p])&&(a.__u|=2)),a&&a.__v?(r.__u|=16,p==l-1?h--:p==l+1?h++:p!=l&&(p>l?h--:h++,T=1)):(~p||(s>$?h--:s<$&&h++),typeof r.type!="function"&&(r.__u|=4))):y[i]=null;if(T){for(u=[],d=[],i=0;i<s;i++)if((r=y[i])&&16&r.__u){
for(h=0,f=u.length;h<f;)u[m=h+f>>1]<r.__i?h=m+1:f=m;u[h]=r.__i,d[i]=h+1}for(h=u.length;i--;)d[i]&&(d[i]==h?h--:y[i].__u|=4)}if(g)for(i=0;i<$;i++)!(a=n[i])||2&a.__u||(a.__e==o&&(o=De(a)),xn(a,a));return o}function Ao(e,t,n,o){var s,i,r,a,l;if(typeof e.type=="function"){if(e.props.__P)return t;if(s=e.__k)for(i=0;i<s.length;i++)(r=s[i])&&(r.__=e,t=Ao(r,t,n,!1));return t}for(t&&!t.parentNode&&(t=De(e))&&!t.parentNode&&(t=null),a=e.__e,l=t;l&&l.nodeType==8;)l=l.nextSibling;for(a!=l&&(!o&&n.moveBefore&&
a.parentNode?n.moveBefore(a,t):n.insertBefore(a,t||null)),t=a;(t=t&&t.nextSibling)&&t.nodeType==8&&!t.data.startsWith("$s"););return t}function _r(e,t,n,o){var s,i=e.key,r=e.type,a=t[n],l=a&&!(2&a.__u);if(a===null&&i==null||l&&i==a.key&&r==a.type)return n;if(o>(l?1:0)){for(s=n-1;s>=0;s--)if((a=t[s])&&!(2&a.__u)&&i==a.key&&r==a.type)return s;for(s=n+1;s<t.length;s++)if((a=t[s])&&!(2&a.__u)&&i==a.key&&r==a.type)return s}return-1}function Oo(e,t,n){n==null&&(n=""),t[0]=="-"?e.setProperty(t,n):e[t]=n}function Ot(e,t,n,o,s){var i,r;if(t=="style")if(typeof n=="string")e.style.cssText=n;else{if(typeof o=="string"&&(e.style.cssText=o=""),
o)for(t in o)n&&t in n||Oo(e.style,t);if(n)for(t in n)o&&n[t]===o[t]||Oo(e.style,t,n[t])}else if(t[0]=="o"&&t[1]=="n")typeof n!="function"&&(n=null),(e.__e||(e.__e={}))[t]=n,n&&typeof o=="function"||(r=wn[t]||(wn[t]=yr(t)),(e.__a||(e.__a={}))[t]=vn,i=t!=(t=t.replace(Co,"$1")),(t=t.slice(2))[0]<"a"&&(t=t.toLowerCase()),n?e.addEventListener(t,r,i):e.removeEventListener(t,r,i));else{if(s=="http://www.w3.org/2000/svg")t=t.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(t!="width"&&t!="heigh\
t"&&t!="href"&&t!="list"&&t!="form"&&t!="tabIndex"&&t!="download"&&t!="rowSpan"&&t!="colSpan"&&t!="role"&&t!="popover"&&t in e)try{return void(e[t]=n??"")}catch{}if(typeof n=="function")return;n==null||n===!1&&t[4]!="-"?e.removeAttribute(t):e.setAttribute(t,t=="popover"&&n==1?"":n)}}function yr(e){return function(t){var n=this.__e;if(n){if(n=n[e],t[Et]==null)t[Et]=vn++;else if(t[Et]<this.__a[e])return;return n(B.event?B.event(t):t)}}}function kn(e,t,n,o,s,i,r,a,l,p){var u,d,f,m,$,g,h,T,y,k,E,ye,
ke,K,be,ko,Oe,Ie,Te=t.type;if(t.constructor!==it)return null;128&n.__u&&(l=32&n.__u,u=n.__c.__z)&&(t.__u|=l,d=i=[],u.nodeType==8?a=Ct(u,i):i.push(u),a=i[0]||a),(u=B.__b)&&u(t);e:if(typeof Te=="function"){f=r.length;try{if(T=t.props,y=(u=Te.prototype)&&u.render,k=(u=Te.contextType)&&o[u.__c],E=u?k?k.props.value:u.__:o,(m=n.__c)?(t.__c=m,2&m.__g&&(m.__g|=1)):(y?t.__c=m=new Te(T,E):(t.__c=m=new Mt(T,E),m.constructor=Te,m.render=vr),k&&k.sub(m),m.state||(m.state={}),m.__n=o,m.__g|=8,m.__h=[],m.__k=[]),
y&&(m.__s||(m.__s=m.state),Te.getDerivedStateFromProps&&(m.__s==m.state&&(m.__s=Re({},m.__s)),Re(m.__s,Te.getDerivedStateFromProps(T,m.__s)))),$=m.props,g=m.state,m.__v=t,n.__c){if(T!==$&&y&&!Te.getDerivedStateFromProps&&m.componentWillReceiveProps&&m.componentWillReceiveProps(T,E),t.__v==n.__v&&!(8&m.__g)||!(4&m.__g)&&m.shouldComponentUpdate&&m.shouldComponentUpdate(T,m.__s,E)===!1){t.__v!=n.__v&&(m.props=T,m.state=m.__s,m.__g&=-9),t.__e=n.__e,t.__k=n.__k,t.__k.some(function(de){de&&(de.__=t)}),
Lt.push.apply(m.__h,m.__k),m.__k=[],m.__h.length&&r.push(m),a=De(n);break e}m.componentWillUpdate&&m.componentWillUpdate(T,m.__s,E),y&&m.componentDidUpdate&&m.__h.push(function(){m.componentDidUpdate($,g,h)})}else y&&!Te.getDerivedStateFromProps&&m.componentWillMount&&m.componentWillMount(),y&&m.componentDidMount&&m.__h.push(m.componentDidMount);m.context=E,m.props=T,m.__P=e,m.__g&=-5,ye=B.__r,ke=y?1:25;do m.__g&=-9,ye&&ye(t),u=m.render(m.props,m.state=m.__s,m.context);while(8&m.__g&&--ke);y&&(Lt.
push.apply(m.__h,m.__k),m.__k=[]),m.state=m.__s,m.getChildContext&&(o=Re({},o,m.getChildContext())),y&&n.__c&&m.getSnapshotBeforeUpdate&&(h=m.getSnapshotBeforeUpdate($,g)),K=u&&u.type===It&&u.key==null?u.props.children:u,T.__P&&(u=a,s=(e=T.__P).namespaceURI,l=i=null,n.props&&n.props.__P!=e&&(n.__k.some(function(de){de&&xn(de,de)}),n.__k=null),a=n.__k&&De(n,0)),a=Io(e,K,t,n,o,s,i,r,a,l,p),T.__P&&(t.__e=null,a=u),t.__u&=-161,d&&d.some(Ae),m.__h.length&&r.push(m),1&m.__g&&(m.__g&=-4)}catch(de){if(r.
length=f,t.__v=null,l||i)if(de&&de.then){if(t.__u|=128|l,i){for(~(Oe=i.indexOf(a||void 0))||(Oe=i.length);(Ie=i[Oe-1])&&Ie.nodeType==8;)Oe--;for(;Oe<i.length;Oe++)if(Ie=i[Oe])if(i[Oe]=null,be){if(Ie==ko)break}else{if(Ie.nodeType!=8)break;Ie.data.startsWith("$s")&&(ko=Ct(be=Ie))}}if(!be){for(;a&&a.nodeType==8&&a.nextSibling;)a=a.nextSibling;be=a}(u=Ct(be=t.__c.__z||(t.__c.__z=be)))?(t.__e=be,a=u):t.__e=a,a=a&&a.nextSibling}else i&&i.some(Ae);else t.__e=n.__e;t.__k||(t.__k=n.__k||[]),t.__k.some(function(To){
To&&(To.__=t)}),de&&de.then||Ro(t),(u=n.__c)&&u.__v!=t&&((t.__c=u).__v=t),B.__e(de,t,n)}}else a=t.__e=wr(n.__e,t,n,o,s,i,r,l,p,e);return(u=B.diffed)&&u(t),a}function Ct(e,t){if(e&&e.nodeType==8&&e.data.startsWith("$s"))for(var n=1;e=e.nextSibling;){if(e.nodeType==8){if(e.data.startsWith("$s"))n++;else if(e.data.startsWith("/$s")&&!--n)return e}t&&t.push(e)}}function Ro(e){e&&(e.__c&&(e.__c.__g|=4),e.__k&&e.__k.some(Ro))}function Do(e,t,n){for(var o=0;o<n.length;)Tn(n[o++],n[o++],n[o++]);B.__c&&B.
__c(t,e),e.some(function(s){try{e=s.__h,s.__h=[],e.some(function(i){i.call(s)})}catch(i){B.__e(i,s.__v)}})}function wr(e,t,n,o,s,i,r,a,l,p){var u,d,f,m,$,g,h,T,y=n.props||Pt,k=t.props,E=t.type;if(E=="svg"?s="http://www.w3.org/2000/svg":E=="math"?s="http://www.w3.org/1998/Math/MathML":s||(s="http://www.w3.org/1999/xhtml"),i){for(u=0;u<i.length;u++)if(($=i[u])&&(E?$.localName==E:$.nodeType==3)){e=$,i[u]=null;break}}if(!e){if(T=p.ownerDocument||document,!E)return T.createTextNode(k);e=T.createElementNS(
s,E,k.is?k:p),a&&(B.__m&&B.__m(t,i),a=!1),i=null}if(E){if(p=E=="template"&&e.content||e,i=E=="textarea"&&k.defaultValue!=null?null:i&&Sn.call(p.childNodes),!a&&i)for(y={},u=0;u<e.attributes.length;u++)y[($=e.attributes[u]).name]=$.value;for(u in y)$=y[u],u=="dangerouslySetInnerHTML"?f=$:u=="children"||u in k||u=="value"&&"defaultValue"in k||u=="checked"&&"defaultChecked"in k||Ot(e,u,null,$,s);for(u in k)$=k[u],u=="children"?m=$:u=="dangerouslySetInnerHTML"?d=$:u=="value"?g=$:u=="checked"?h=$:a&&
typeof $!="function"||y[u]===$||Ot(e,u,$,y[u],s);d?(a||f&&(d.__html==f.__html||d.__html==e.innerHTML)||(e.innerHTML=d.__html),t.__k=[]):(f&&(e.textContent=""),(E=="foreignObject"||s=="http://www.w3.org/1998/Math/MathML"&&gr.test(E))&&(s="http://www.w3.org/1999/xhtml"),Io(p,m,t,n,o,s,i,r,i?i[0]:n.__k&&De(n,0),a,l),i&&i.some(Ae)),a&&E!="textarea"||(u="value",E=="progress"&&g==null?e.removeAttribute(u):g==null||g===e[u]&&(E!="progress"||g)||Ot(e,u,g,y[u],s),u="checked",h!=null&&h!=e[u]&&Ot(e,u,h,y[u],
s))}else y===k||a&&e.data==k||(e.data=k);return e}function Tn(e,t,n,o){try{typeof e=="function"?t?t.__x=e(t)||1:o&&(o=o.__c||o.__e)&&(t=o.__x)&&(o.__x=null,typeof t=="function"?t():e(null)):e.current=t}catch(s){B.__e(s,n)}}function xn(e,t,n){var o,s,i,r;if(B.unmount&&B.unmount(e),!(o=e.ref)||o.current&&o.current!=e.__e||Tn(o,null,t,e),o=e.__c){if(o.componentWillUnmount)try{o.componentWillUnmount()}catch(a){B.__e(a,t)}o.__P=o.__n=null}if(o=e.__k)for(r=0;r<o.length;r++)o[r]&&xn(o[r],t,typeof e.type!=
"function"||n&&!e.props.__P);n||((o=e.__c)&&(o=o.__z)&&(s=Ct(o,i=[]))&&(o==e.__e&&i.some(Ae),Ae(s),Ae(o)),Ae(e.__e)),e.__e=e.__c=e.__=null}function vr(e,t,n){return this.constructor(e,n)}function Bo(e,t){var n,o,s,i;B.__&&B.__(e,t),t.nodeType==9&&(t=t.documentElement),o=(n=e&&32&e.__u)?null:t.__k,t.__k=st(It,{children:[e]}),s=[],i=[],kn(t,t.__k,o||Pt,Pt,t.namespaceURI,o?null:t.firstChild?Sn.call(t.childNodes):null,s,o?o.__e:t.firstChild,n,i),Do(s,t.__k,i),t.__k.props.children=null}B={__e:function(e,t,n,o){for(var s,i,r;t=t.__;)if((s=t.__c)&&(t=s.__v)&&!(1&s.__g)){s.__g|=4;try{if((r=(i=s.constructor)&&i.getDerivedStateFromError)&&s.setState(i.getDerivedStateFromError(e)),s.componentDidCatch&&(s.componentDidCatch(e,o||{}),r=1),r&&8&s.__g)return void(s.__g|=2)}catch(a){e=a}}throw Nt=0,e}},Eo=0,$r=function(e){return e!=null&&e.constructor===it},Mt.prototype.setState=function(e,t){var n=this.__s;n&&n!=this.state||(n=this.__s=Re({},this.state)),typeof e=="function"&&(e=e(Re({},
n),this.props)),e&&(Re(n,e),this.__v&&(t&&this.__k.push(t),xo(this)))},Mt.prototype.forceUpdate=function(e){this.__v&&(this.__g|=4,e&&this.__h.push(e),xo(this))},Mt.prototype.render=It,Ee=[],Nt=0,Mo=function(e,t){return e.__v.__b-t.__v.__b},Et=Symbol(),Co=/(PointerCapture)$|Capture$/i,vn=0,wn={},hr=0;var Go,pe,Uo,On=Object.is,At=0,zo=[],Rt=[],te=B,Fo=te.__r,jo=te.diffed,qo=te.__c,Vo=te.unmount;function Dt(e){var t=Go++;te.__h&&te.__h(pe,t,At||e),At=0;var n=pe.__H||(pe.__H={__:[],__h:[]});return n.__[t]||(n.__[t]={})}function S(e){return At=1,Sr(Ko,e)}function Sr(e,t,n){var o,s=Dt(2);return s.t=e,s.__c||(s.__=[n?n(t):Ko(void 0,t),function(i){var r=(s.__N||s.__)[0],a=s.t(r,i);On(r,a)||(s.__N=[a,s.__[1]],s.__c.setState({}))}],s.__c=pe,pe.__f||(pe.__f=!0,pe.shouldComponentUpdate=(o=pe.shouldComponentUpdate,
function(i,r,a){var l=this.__H;if(!l)return!0;var p=!1,u=this.props!=i;if(l.__.some(function(f){f.__N&&(p=!0,On(f.__[0],f.__N[0])||(u=!0))}),o){var d=o.call(this,i,r,a);return p?d||u:d}return!p||u}))),s.__}function oe(e,t){var n=Dt(3);!te.__s&&Cn(n.__H,t)&&(n.__P=!0,n.__=e,n.u=t,pe.__H.__h.push(n))}function xe(e,t){var n=Dt(4);!te.__s&&Cn(n.__H,t)&&(n.__P=!1,n.__=e,n.u=t,pe.__h.push(n))}function X(e){return At=5,Mn(function(){return{current:e}},[])}function Mn(e,t){var n=Dt(7);return Cn(n.__H,t)&&(n.__=e(),n.__H=t),n.__}function Qo(e){for(var t,n=[],o=function(){try{rt(t)}catch(s){e?te.__e(s,{__:(t=t.__P)&&t.__v}):(t.__c=function(){throw s},n.push(t))}};t=Rt.shift();)o();Rt=n}function kr(){var e;do for(Qo(1);e=zo.shift();){var t=e.__H;if(e.__P&&t)try{t.__h.some(rt),t.__h.some(En),t.__h=[]}catch(n){t.__h=[],te.__e(n,e.__v)}}while(Rt.length)}te.__k=Qo,te.__r=function(e){Fo&&Fo(e);var t=e.__c,n=t.__H;n&&(pe==t?t.__h=[]:(n.__h.some(rt),n.__h.some(En)),n.__h=[],n.__.some(function(o){o.__N&&(o.__=o.__N),o.u=o.__N=void 0})),
pe=t,Go=0},te.diffed=function(e){jo&&jo(e);var t=e.__c;t&&t.__H&&(t.__H.__h.length&&Ho(zo.push(t)),t.__H.__.some(function(n){n.u&&(n.__H=n.u)})),pe=null},te.__c=function(e,t){t.some(function(n){try{n.__h.some(rt),n.__h=n.__h.filter(function(o){return!o.__||En(o)})}catch(o){n.__h=[function(){throw o}]}}),qo&&qo(e,t)},te.unmount=function(e){Vo&&Vo(e);var t,n,o=e.__c;o&&o.__H&&(o.__H.__.some(function(s){try{if(s.__P&&s.__c){if(n===void 0){for(n=e.__;n&&(!n.__c||!n.__c.__P);)n=n.__;n=n&&n.__c}s.__P=
n,Ho(Rt.push(s))}else rt(s)}catch(i){t=i}}),o.__H=void 0,t&&te.__e(t,o.__v))};var Wo=typeof requestAnimationFrame=="function";function Tr(e){var t=function(){clearTimeout(n),Wo&&cancelAnimationFrame(o),setTimeout(e)},n=setTimeout(t,35),o=Wo&&requestAnimationFrame(t)}function Ho(e){e!=1&&Uo==te.requestAnimationFrame||((Uo=te.requestAnimationFrame)||Tr)(kr)}function rt(e){var t=e.__c;typeof t=="function"&&(e.__c=void 0,t())}function En(e){e.__c=e.__()}function Cn(e,t){return!e||e.length!=t.length||
t.some(function(n,o){return!On(n,e[o])})}function Ko(e,t){return typeof t=="function"?t(e):t}var at=`bigint${crypto.getRandomValues(new BigUint64Array(1))[0]}:`;function Bt(e){let t=JSON.parse(e),n=e.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[-\d][\d.eE+-]*/g,o=>/^-?\d+$/.test(o)&&!Number.isSafeInteger(Number(o))?`"${at}${o}"`:o);return n===e?t:JSON.parse(n,(o,s)=>typeof s=="string"&&s.startsWith(at)?BigInt(s.slice(at.length)):s)}var Xo=e=>JSON.stringify(e,(t,n)=>typeof n=="bigint"?`${at}${n}`:n).replace(new RegExp(`"${at}(-?\\d+)"`,"g"),"$1");function Jo(e){let t=new Map;return{get(n){try{return t.get(n)??window[e].getItem(`meridian.${n}`)??""}catch{return""}},set(n,o){try{window[e].setItem(`meridian.${n}`,o)}catch{t.set(n,o)}}}}var re=Jo("sessionStorage"),je=Jo("localStorage");var ne="admin/v2/meridian/console",xr=2e4,Or=6e4,Er=5e3,Mr=1500,lt=new EventTarget,z=class extends Error{constructor(t,n){super(n),this.status=t}},me=e=>e instanceof Error?e.message:String(e);async function Yo(e,{method:t="GET",body:n,timeMs:o}){let s=re.get("token");try{let i=await fetch(`../${e}`,{method:t,headers:{"Content-Type":"application/json",...s&&{Authorization:`Bearer ${s}`}},body:n===void 0?void 0:Xo(n),redirect:"manual",cache:"no-store",signal:AbortSignal.timeout(o??(t==="GET"?xr:Or))});
return{status:i.status,isRedirect:i.type==="opaqueredirect",text:await i.text()}}catch{let i=t==="GET"?"":" The outcome is unknown: check before you retry.";throw e.startsWith("ui/api/nodes/")||lt.dispatchEvent(new Event("offline")),new z(0,`No response from the server.${i}`)}}function Zo(e,t){try{return t?Bt(e):JSON.parse(e)}catch{return null}}async function b(e,t={}){let{status:n,isRedirect:o,text:s}=await Yo(e,t);if(o){let{here:a,nodes:l}=await Ut(),p=l.find(u=>u.isUp&&u.id!==a);if(p&&!e.startsWith(
"ui/"))return b(`ui/api/nodes/${p.id}/${e}`,t);throw new z(503,"The request was redirected: try again, or reload the page.")}let i=Zo(s,t.isExact),r=n>=502&&!i?.reason;if(lt.dispatchEvent(new Event(r?"offline":"online")),n<300)return i;throw n===401&&await Cr(),e.startsWith("ui/api/nodes/")&&i?.reason?.startsWith("no such path")?new z(n,"The node runs an older version: upgrade it."):new z(r?0:n,i?.reason??`The server responded with HTTP ${n}.`)}async function Cr(){let{status:e,text:t}=await Yo(`${ne}\
/nodes`,{});e===401&&lt.dispatchEvent(new CustomEvent("expired",{detail:Zo(t)?.reason??""}))}var ct;function Ut(){let[e,t]=[performance.now(),re.get("token")];return(!ct||e-ct.at>Mr||ct.token!==t)&&(ct={at:e,token:t,nodes:b(`${ne}/nodes`)}),ct.nodes}async function Me(e){let{here:t,nodes:n}=await Ut(),o=[],s=l=>b(`ui/api/nodes/${l}/${e}`,{timeMs:Er}).catch(p=>{o.push({node:l,reason:me(p)})}),i=n.filter(l=>l.isUp&&l.id!==t).map(l=>l.id),r=await Promise.all([b(e),...i.map(s)]),a=new Map([t,...i].map(
(l,p)=>[l,r[p]]));return o.forEach(l=>a.delete(l.node)),{byNode:a,gaps:o}}var ts=function(e,t,n,o){var s;t[0]=0;for(var i=1;i<t.length;i++){var r=t[i++],a=t[i]?(t[0]|=r?1:2,n[t[i++]]):t[++i];r===3?o[0]=a:r===4?o[1]=Object.assign(o[1]||{},a):r===5?(o[1]=o[1]||{})[t[++i]]=a:r===6?o[1][t[++i]]+=a+"":r?(s=e.apply(a,ts(e,a,n,["",null])),o.push(s),a[0]?t[0]|=2:(t[i-2]=0,t[i]=s)):o.push(a)}return o},es=new Map;function ns(e){var t=es.get(this);return t||(t=new Map,es.set(this,t)),(t=ts(this,t.get(e)||(t.set(e,t=(function(n){for(var o,s,i=1,r="",a="",l=[0],p=function(f){i===1&&
(f||(r=r.replace(/^\s*\n\s*|\s*\n\s*$/g,"")))?l.push(0,f,r):i===3&&(f||r)?(l.push(3,f,r),i=2):i===2&&r==="..."&&f?l.push(4,f,0):i===2&&r&&!f?l.push(5,0,!0,r):i>=5&&((r||!f&&i===5)&&(l.push(i,0,r,s),i=6),f&&(l.push(i,f,0,s),i=6)),r=""},u=0;u<n.length;u++){u&&(i===1&&p(),p(u));for(var d=0;d<n[u].length;d++)o=n[u][d],i===1?o==="<"?(p(),l=[l],i=3):r+=o:i===4?r==="--"&&o===">"?(i=1,r=""):r=o+r[0]:a?o===a?a="":r+=o:o==='"'||o==="'"?a=o:o===">"?(p(),i=1):i&&(o==="="?(i=5,s=r,r=""):o==="/"&&(i<5||n[u][d+
1]===">")?(p(),i===3&&(l=l[0]),i=l,(l=l[0]).push(2,0,i),i=0):o===" "||o==="	"||o===`
`||o==="\r"?(p(),i=2):r+=o),i===3&&r==="!--"&&(i=4,l=l[0])}return p(),l})(e)),t),arguments,[])).length>1?t:t[0]}var c=ns.bind(Po),A=e=>t=>e(t.currentTarget.value),ae=e=>t=>{t.preventDefault(),e(new FormData(t.currentTarget))};var se=2e3,L=5e3;function w(e,t,n){let o=JSON.stringify(t),[s,i]=S({key:o}),[r,a]=S(0),l=X(e);return l.current=e,xe(()=>{let[p,u]=[!1,0],d=()=>{document.hidden?document.addEventListener("visibilitychange",d,{once:!0}):p||f()},f=async()=>{let m=n;try{let $=await l.current();p||i({key:o,data:$})}catch($){p||i(g=>({key:o,data:g.key===o?g.data:void 0,error:me($)})),m??=L}m&&!p&&(u=setTimeout(d,m))};return f(),()=>{p=!0,clearTimeout(u)}},[o,r,n]),{...s.key===o&&s,reload:()=>a(p=>p+1)}}function U(e){let[,t="persistent",n,o,s]=/^(?:(persistent|non-persistent):\/\/)?([^/]+)\/([^/]+)\/([^/]+)$/.exec(e)??[];return s?{domain:t,tenant:n,namespace:o,local:s,full:`${t}://${n}/${o}/${s}`}:null}function I(e){let t=U(e);if(!t)throw new Error(`\u201C${e}\u201D is not a topic name: use tenant/namespace/topic.`);let n=[t.domain,t.tenant,t.namespace,t.local];if(n.some(o=>o==="."||o===".."))throw new Error(`A browser cannot address \u201C${e}\u201D: use meridian admin topics.`);return n.map(encodeURIComponent).
join("/")}var Nn=e=>encodeURIComponent(encodeURIComponent(e).replaceAll(".","%2E")),ut=(e,t)=>`admin/v2/${I(e)}/subscription/${Nn(t)}`,Q=e=>e.replace(/(?<=[^/])-partition-(0|[1-9]\d*)$/,""),j=e=>e&&`/${e.split("/").map(encodeURIComponent).join("/")}`;function Ft(e){let t=[""];for(let n of e)t[0].length>6e3&&t.unshift(""),t[0]+=`${new URLSearchParams(n)}&`;return t}var qe=(e,t)=>+(e.name>t.name)-+(e.name<t.name);var ss=["producers","consumers","subscriptions"];function is({distinct:e,...t}){if(!e)return t;let{topics:n,...o}=e;return{...t,...o,loaded:n}}function rs(e,t){let n={...e,slowest:(t.slowest?.[0]??0)>(e.slowest?.[0]??0)?t.slowest:e.slowest};for(let o of Object.keys(e).filter(s=>s!=="slowest"))n[o]+=t[o];return n}function as(e){let t=e.map(is),n=t.reduce(rs);for(let o of ss)n[o]=Math.max(...t.map(s=>s[o]));return n}function We(e){let t=e.map(is).reduce(rs);for(let n of[...ss,"loaded"])t[n]=Math.max(0,Math.ceil(t[n]-1e-6));return t}function Ve(e){
let t=new Map;for(let[n,o]of e.flatMap(Object.entries))t.set(n,[...t.get(n)??[],o]);return t}function cs(e){let t=new Map;for(let n of e.flatMap(o=>o.quotas)){let o=`${n.limit} ${n.unit}`;n.used>=(t.get(o)?.used??0)&&t.set(o,n)}return[...t.values()]}var os=(e,t)=>({messages:e.messages+t.messages,bytes:e.bytes+t.bytes,ageMs:Math.max(e.ageMs,t.ageMs)});function ls(e){let t=Ve(e.map(o=>o.flows));return{links:[...Ve(e.map(o=>o.survey.regions))].map(([o,s])=>({...s.toSorted((i,r)=>Number(i.isWell)-Number(
r.isWell)||r.lag.messages-i.lag.messages)[0],name:o,lag:s.map(i=>i.lag).reduce(os),laggingTopics:s.flatMap(i=>i.laggingTopics),rateFrom:(t.get(o)??[]).reduce((i,r)=>i+r[0],0),rateTo:(t.get(o)??[]).reduce((i,r)=>i+r[1],0)})),unreplicated:e.map(o=>o.survey.onlyHere.lag).reduce(os)}}var Nr=3,_e=(e,t)=>Me(`${ne}/figures${j(e)}?${t}`),ps=e=>new Map([...Ve([...e].map(t=>t.topics))].map(([t,n])=>[t,as(n)]));async function pt(e,t){let n=Ft(t.map(s=>({topic:s}))),o=await Promise.all(n.map(s=>_e(e,s)));return{sums:ps(o.flatMap(s=>[...s.byNode.values()])),gaps:o[0].gaps}}var us=new Map;async function Ce(e){let t=us.get(e);if(t&&performance.now()<t.until)return t;let n=(await b(`${ne}/topics${j(e)}?count`)).counts??{},o=Object.values(n).reduce((i,r)=>i+r,0),s={until:performance.now()+
o*Nr,total:o,byNamespace:n};return us.set(e,s),s}async function ms(e,t,n,o){let s=ps(t.values());return[...t.size>1&&s.size?(await pt(e,[...s.keys()])).sums:s].map(([a,l])=>({name:a,sum:l})).sort((a,l)=>l.sum[n]-a.sum[n]||qe(a,l)).slice(0,o)}async function mt(e,t=""){let n=await Me(`${ne}/lags${j(e)}?${new URLSearchParams({search:t})}`),o=[...n.byNode.values()],{namespaces:s,hasMore:i,survey:r}=o[0];return{...ls(o),namespaces:s,hasMore:i,localNamespaces:r.onlyHere.unreplicatedNamespaces,gaps:n.gaps}}
async function jt(){let[e,{byNode:t,gaps:n}]=await Promise.all([b("admin/v2/cluster/status"),Me("ui/api/health")]),o=e.nodes.map(i=>({...i,health:t.get(i.id)}));return{rows:o,ledgers:i=>o.reduce((r,a)=>r+(a.health?.ledgers[i]??0),0),gaps:n}}function N(e,t={}){let n=String(new URLSearchParams(Object.entries(t).flatMap(([o,s])=>s?[[o,s]]:[])));return`#/${e}${n&&`?${n}`}`}function Pn(){let[e,...t]=location.hash.replace(/^#\/?/,"").split("?");return{view:e||"overview",query:new URLSearchParams(t.join("?"))}}function R(e){let{view:t,query:n}=Pn();location.replace(N(t,{...Object.fromEntries(n),...e}))}function ds(){let[e,t]=S(Pn);return oe(()=>{let n=()=>t(Pn());return addEventListener("hashchange",n),n(),()=>removeEventListener("hashcha\
nge",n)},[]),e}function qt(e,t){let[n,o]=String(Number(Number(e).toFixed(t))).split(".");return n.replace(/\B(?=(\d{3})+$)/g,",")+(o?`.${o}`:"")}var _=e=>qt(e,0),x=(e,t,n=`${t}s`)=>`${_(e)} ${e===1?t:n}`;function D(e){if(!(e>=1e5))return qt(e,e<100?1:0);let t=Number(e.toPrecision(3)),n=Math.min(4,Math.floor(Math.log10(t)/3));return qt(t/1e3**n,2)+" KMBT"[n]}function P(e){let t=Math.min(5,Math.floor(Math.log2(Math.max(1,e))/10));return`${qt(e/1024**t,t?1:0)} ${["B","KiB","MiB","GiB","TiB","PiB"][t]}`}function q(e){
return e<1e3?`${Math.max(0,Math.round(e))} ms`:e<12e4?`${Math.floor(e/1e3)} s`:e<72e5?`${Math.floor(e/6e4)} min`:e<1728e5?`${Math.floor(e/36e5)} h`:`${Math.floor(e/864e5)} days`}var ie=e=>e?Date.now()-e<1e3?"now":`${q(Date.now()-e)} ago`:"never",ce=e=>Math.abs(e)<=864e13?new Date(e).toISOString():String(e),fe=e=>ce(e-(new Date(e).getTimezoneOffset()||0)*6e4).replace("T"," ").replace("Z","");var Pr=250,H=({title:e,about:t,children:n})=>c`
  <div class="heading">
    <div><h1>${e}</h1>${t&&c`<p class="dim">${t}</p>`}</div>
    <div class="tools">${n}</div>
  </div>`,J=({title:e,tools:t,children:n})=>c`
  <section class="panel" aria-label=${e}>
    <header><h2>${e}</h2><div class="tools">${t}</div></header>
    ${n}
  </section>`,Ge=({label:e,view:t,name:n,tabs:o,shown:s})=>c`
  <nav class="tabs" aria-label=${e}>
    ${o.map(({tab:i,title:r,badge:a})=>c`
      <a href=${N(t,{name:n,tab:i})} aria-current=${i===s?"page":void 0}>
        ${r} ${a&&c`<span class="tag">${a}</span>`}</a>`)}
  </nav>`,W=({label:e,value:t,about:n})=>c`
  <div class="tile"><span class="dim">${e}</span><strong>${t}</strong><span class="dim">${n}</span></div>`,C=(e,t)=>c`<span class="state ${e}">${t}</span>`,M=({tone:e,children:t})=>c`<div class="notice ${e}" role=${e==="bad"?"alert":"status"}>${t}</div>`,v=({of:{data:e,error:t}})=>c`
  ${t&&c`<${M} tone="bad">${t}${e&&" The data shown may be out of date."}<//>`}
  ${!e&&!t&&c`<p class="empty" role="status">Loading…</p>`}
  ${e?.gaps?.map(n=>c`<${M} tone="warn">Node ${n.node} is missing from these numbers. ${n.reason}<//>`)}`;function Vt(e,t,n){let o=t>0?Math.min(1,e/t):0,s=o>=.95?"bad":o>=.8?"warn":"";return c`<span class="gauge ${s}"><span class="bar"><i style=${{width:`${o*100}%`}}></i></span>${n}</span>`}function le(e,t=!1){let{domain:n,tenant:o,namespace:s,local:i}=U(e)??{local:e},r=`${o}/${s}`;return c`
    ${n==="non-persistent"&&c`<span class="dim">non-persistent://</span>`}
    ${!t&&c`<a class="dim" href=${N("namespace",{name:r})}>${r}/</a>`}
    <a class="name" href=${N("topic",{name:e})}><bdi>${i}</bdi></a>`}var Wt=e=>c`<a class="name" href=${N("namespace",{name:e})}>${e}</a>`;function ze(e,t,n){return n?C("warn","Blocked: too many unacked"):e?C("good",x(e,"consumer")):C(t?"warn":"idle","No consumers")}function Ht(e){return e?.phase==="leaving"?C("warn",`Switching from ${e.home} to ${e.to}`):e?.home??c`<span class="dim">None (active-active)</span>`}var Gt=({total:e,topicCount:t})=>c`
  <div class="tiles">
    <${W} label="Rate in" value="${D(e.rateIn)}/s" about="${P(e.throughputIn)}/s" />
    <${W} label="Rate out" value="${D(e.rateOut)}/s" about="${P(e.throughputOut)}/s" />
    <${W} label="Backlog" value=${_(e.backlog)} about=${x(e.subscriptions,"subscription")} />
    <${W} label="Topics" value=${_(t)} about="${_(e.loaded)} loaded" />
    <${W} label="Producers" value=${_(e.producers)} />
    <${W} label="Consumers" value=${_(e.consumers)} />
    <${W} label="Storage" value=${P(e.stored)} about="in loaded topics" />
  </div>`;function $e({label:e,value:t}){let[n,o]=S(t),[s,i]=[X(0),X(t)];oe(()=>{t!==i.current&&o(i.current=t)},[t]),oe(()=>()=>clearTimeout(s.current),[]);let r=A(a=>{o(a),clearTimeout(s.current),s.current=setTimeout(()=>R({search:i.current=a,after:"",page:""}),Pr)});return c`<input type="search" aria-label=${e} aria-keyshortcuts="/" placeholder="${e}  ( / )"
    spellcheck=${!1} maxlength="1000" value=${n} onInput=${r} />`}var dt=1e3,Lr=15e3,Ir=5,Qe=({topic:e,name:t})=>`${e}\0${t}`;function Ar({topic:e,name:t}){let{tenant:n,namespace:o,local:s,domain:i}=U(e)??{};return[n,o,s,t,i].join("\0")}function fs(e){let t=new Map;for(let n of e){let o=Ar(n),s=t.get(o);t.set(o,{...n,...s&&{loaded:n.loaded+s.loaded,backlog:n.backlog+s.backlog,unacked:n.unacked+s.unacked,rateOut:n.rateOut+s.rateOut,consumers:Math.max(n.consumers,s.consumers),isBlocked:n.isBlocked||s.isBlocked}})}return[...t].sort(([n,o],[s,i])=>i.backlog-o.backlog||
(n<s?-1:1)).map(([,n])=>n)}var $s=(e,t)=>Me(`${ne}/subscriptions${j(e)}?${t}`);async function Ke(e,t,n=""){let{byNode:o,gaps:s}=await $s(e,String(new URLSearchParams({search:n,limit:`${t}`}))),i=[...o.values()],r=i.some(u=>u.hasMore),a=fs(i.flatMap(u=>u.subscriptions)),l=r&&i.length>1?a.filter(u=>u.loaded<u.partitions):[];if(l.length){let u=Ft(l.map(({topic:$,name:g})=>({topic:$,subscription:g}))),d=await Promise.all(u.map($=>$s(e,`${$}limit=${dt}`))),f=d.flatMap($=>[...$.byNode.values()].flatMap(
g=>g.subscriptions)),m=new Set(f.map(Qe));a=fs([...a.filter($=>!m.has(Qe($))),...f]),s.push(...d.flatMap($=>$.gaps))}return{gaps:[...new Map(s.map(u=>[u.node,u])).values()],rows:a.slice(0,t),hasMore:r||a.length>t}}var zt=class{#e=new Map;async refresh(t){let n=new Map(t.filter(i=>i.backlog).map(i=>[i.topic,i.partitions])),o=i=>this.#e.get(i)?.at??0,s=[...n.keys()].filter(i=>Date.now()-o(i)>Lr);for(let i of s.sort((r,a)=>o(r)-o(a)).slice(0,Ir)){let r="getEarliestTimeInBacklog=true&perPartition=fa\
lse&excludePublishers=true&excludeConsumers=true",a=async()=>b(`admin/v2/${I(i)}/${n.get(i)?"partitioned-":""}stats?${r}`),{subscriptions:l}=await a().catch(()=>({subscriptions:{}}));this.#e.set(i,{at:Date.now(),subscriptions:l})}}ageMs({topic:t,name:n,backlog:o}){let s=this.#e.get(t),i=s?.subscriptions[n]?.earliestMsgPublishTimeInBacklog??0;return s&&o&&i>0?Math.max(0,s.at-i):null}};function Rr(e){if(typeof e=="number")return String(e);let t=String(e??"");return`"${(/^(\s*[=+\-@＝＋－＠]|[\t\r\n])/.test(t)?`'${t}`:t).replaceAll('"','""')}"`}var Dr=e=>`\uFEFF${e.map(t=>`${t.map(Rr).join(",")}\r
`).join("")}`;function hs(e,t){let n=URL.createObjectURL(new Blob([Dr(t)],{type:"text/csv"}));Object.assign(document.createElement("a"),{href:n,download:`${e}.csv`}).click(),setTimeout(()=>URL.revokeObjectURL(n),6e4)}var ft=50;function O({columns:e,rows:t,id:n,empty:o}){let[s,i]=S(0);if(!t.length)return c`<p class="empty">${o}</p>`;let r=Math.ceil(t.length/ft)-1,a=Math.min(s,r),l=t.slice(a*ft,(a+1)*ft);return c`
    <div class="scroll">
      <table>
        <thead><tr>${e.map(({title:p,kind:u})=>c`<th scope="col" class=${u}>${p}</th>`)}</tr></thead>
        <tbody>
          ${l.map(p=>c`<tr key=${n?.(p)}>${e.map(({cell:u,kind:d})=>c`<td class=${d}>${u(p)}</td>`)}</tr>`)}
        </tbody>
      </table>
    </div>
    ${r>0&&c`
      <footer>
        <span class="dim">${_(a*ft+1)}–${_(a*ft+l.length)} of ${_(t.length)}</span>
        <button disabled=${a===0} onClick=${()=>i(a-1)}>Previous</button>
        <button disabled=${a===r} onClick=${()=>i(a+1)}>Next</button>
      </footer>`}`}var Ne=({name:e,rows:t})=>c`<button type="button" onClick=${()=>hs(e,t())}>Export CSV</button>`;var In=50,Ln=dt/In,Br=1e3,gs=["backlog","consumers","unacked","rateOut"],bs=e=>ze(e.consumers,e.backlog,e.isBlocked),Ur=(e,t)=>[{title:"Subscription",kind:"half",cell:n=>c`<bdi class="strong">${n.name}</bdi>
      <div class="phone"><p>${le(n.topic,t)}</p>${bs(n)}</div>`},{title:"Topic",kind:"half extra",cell:n=>le(n.topic,t)},{title:"State",kind:"extra",cell:bs},{title:"Backlog",kind:"number",cell:n=>c`<span class=${n.backlog?"strong":"dim"}>${_(n.backlog)}</span>`},{title:"Backlog age",kind:"number",cell:n=>{let o=e.ageMs(n);return o===null?c`<span class="dim">–</span>`:q(o)}},{title:"Unacked",kind:"number extra",cell:n=>_(n.unacked)},{title:"Out/s",kind:"number extra",cell:n=>D(n.rateOut)}];function Qt({
scope:e,query:t,isTab:n=!1}){let o=t.get("search")??"",s=Math.min(Ln,Math.max(1,Math.trunc(Number(t.get("page")))||1)),i=w(()=>Ke(e,s*In,o),[e,o,s],L),r=(s-1)*In,a=i.data?.rows.slice(r),[l]=S(()=>new zt);w(()=>l.refresh(a??[]),[!!a],Br);let u=c`<${$e} label="Search subscriptions" value=${o} /><${Ne} name="subscriptions" rows=${()=>[["topic","subscription",...gs,"backlogAgeMs"],...(a??[]).map(g=>[g.topic,g.name,...gs.map(h=>g[h]),l.ageMs(g)])]} />`,d=o?c`No subscription or topic matches “<bdi>${o}</bdi>”.`:
"No loaded topic has a subscription.",f=i.data?.hasMore,m=a?.length?`Rows ${_(r+1)}\u2013${_(r+a.length)}. `:"",$=c`
    ${a&&c`<${O} columns=${Ur(l,n)} rows=${a} id=${Qe} empty=${s>1?"No more subscriptions.":d} />`}
    <footer>
      <span class="dim">${m}${f&&s===Ln?"Search to see the others.":"Backlogs count entries, summed over partitions."}</span>
      <button disabled=${s===1} onClick=${()=>R({page:s>2?`${s-1}`:""})}>Previous</button>
      <button disabled=${!f||s===Ln} onClick=${()=>R({page:`${s+1}`})}>Next</button>
    </footer>`;return n?c`<header><div class="tools">${u}</div></header><${v} of=${i} />${$}`:c`
    <${H} title="Subscriptions" about="All subscriptions of loaded topics, largest backlog first">${u}<//>
    <${v} of=${i} />
    <section class="panel" hidden=${!a&&s===1}>${$}</section>`}var Fr=8,jr=500;function Pe(e,...t){let n=t.find(o=>o==="."||o==="..");if(n)throw new Error(`A browser cannot address \u201C${n}\u201D: use meridian admin functions.`);return[`admin/v3/functions${j(e)}`,...t.map(encodeURIComponent)].join("/")}var _s=e=>b(`${Pe(e)}?details=true`);function Be(e){let t=U(e);return t?`${t.tenant}/${t.namespace}`:""}function ys({inputs:e,patterns:t,subscription:n},o){let s=new Set([...e.map(Q),...t.map(Be)]),i=o.filter(({name:r,topic:a})=>r===n&&(s.has(a)||s.has(Be(a))));
return i.length?i.reduce((r,a)=>r+a.backlog,0):null}async function ws(e){let t=new Set(e.flatMap(i=>[...i.inputs,i.output??"",i.deadLetterTopic??""])),o=[...new Set([...t,...e.flatMap(i=>i.patterns)].map(Be).filter(Boolean))].slice(0,Fr).map(i=>{let r=[...t].filter(a=>Be(a)===i).slice(0,jr);return Promise.all([Ke(i,dt),pt(i,r)])}),s=(await Promise.allSettled(o)).flatMap(i=>i.status==="fulfilled"?[i.value]:[]);return{subscriptions:s.flatMap(([{rows:i}])=>i),topics:new Map(s.flatMap(([,{sums:i}])=>[
...i])),gaps:s.at(0)?.[0].gaps}}var G={autocomplete:"off",autocapitalize:"off",spellcheck:!1};function An({title:e,onClose:t,children:n}){let o=X(null);return xe(()=>o.current?.showModal(),[]),c`<dialog ref=${o} aria-label=${e} onClose=${t}><h2>${e}</h2>${n}</dialog>`}var Rn=e=>e.currentTarget.closest("dialog")?.close();function Y({title:e,verb:t,isReady:n=!0,isDangerous:o,repeats:s,run:i,onClose:r,children:a}){let[{isBusy:l,result:p,error:u},d]=S({}),f=X(null),m=!!p&&!s;xe(()=>{m&&f.current?.focus()},[m]);let $=n&&!l&&!m,g=ae(
async h=>{if($){d({isBusy:!0});try{let T=await i(h);T?d({result:T}):f.current?.click()}catch(T){d({error:me(T)})}}});return c`
    <${An} title=${e} onClose=${r}>
      <form onSubmit=${g}>
        <fieldset disabled=${l} hidden=${m}>${a}</fieldset>
        ${u&&c`<${M} tone="bad">${u}<//>`}
        ${p&&c`<${M} tone="good">${p}<//>`}
        <footer>
          <button type="button" ref=${f} onClick=${Rn}>${p||l?"Close":"Cancel"}</button>
          ${!m&&c`<button class=${o?"danger":"primary"} disabled=${!$}>${l?"Working\u2026":t}</button>`}
        </footer>
      </form>
    <//>`}function F({name:e,isReady:t=!0,children:n,...o}){let[s,i]=S("");return c`
    <${Y} ...${o} isDangerous isReady=${t&&s!==""&&s.trim()===e.trim()}>
      ${n}
      <label><span>Type <code>${e}</code> to confirm</span>
        <input ...${G} value=${s} onInput=${A(i)} />
      </label>
    <//>`}function V(e){let[t,n]=S(null),o=()=>{n(null),e?.()};return{dialog:t&&c`<${t.Component} ...${t.props} onClose=${o} />`,open:(s,i)=>n({Component:s,props:i})}}var Z=({label:e,hint:t,children:n})=>c`<div class="field"><label>${e}${n}</label>${t&&c`<small class="dim">${t}</small>`}</div>`;var vs=e=>N("namespace",{name:e,tab:"functions"}),Ss=e=>e.numUserExceptions+e.numSystemExceptions,qr=[{title:"Instance",cell:e=>e.instanceId},{title:"State",kind:"wide",cell:({status:{running:e,error:t}})=>e?C("good","Running"):c`${C(t?"warn":"idle","Not running")}<p class="output">${t}</p>`},{title:"Worker",kind:"name extra",cell:e=>e.status.workerId},{title:"Processed",kind:"number",cell:e=>_(e.status.numSuccessfullyProcessed)},{title:"Errors",kind:"number",cell:e=>_(Ss(e.status))},{title:"Res\
tarts",kind:"number extra",cell:e=>_(e.status.numRestarts)},{title:"Mean latency",kind:"number extra",cell:e=>`${Number(e.status.averageLatency).toFixed(2)} ms`},{title:"Last message",kind:"number extra",cell:e=>ie(e.status.lastInvocationTime)}],Vr=({instances:e})=>c`<${O} columns=${qr} rows=${e} empty="No instances." />`;function ks({lines:e,levelTitle:t,empty:n}){return c`<${O} columns=${[{title:"Time",kind:"extra",cell:s=>fe(s.time)},{title:"Instance",kind:"extra",cell:s=>s.instanceId},{title:t,
cell:s=>s.level},{title:"Message",kind:"wide",cell:s=>c`<p class="output">${s.text}</p>`}]} rows=${e.toSorted((s,i)=>s.time-i.time).reverse()} empty=${n} />`}function Wr({instances:e}){let t=e.flatMap(({instanceId:n,status:o})=>{let s=(i,r)=>(r??[]).map(a=>({instanceId:n,level:i,time:a.timestampMs,text:a.exceptionString}));return[...s("function",o.latestUserExceptions),...s("system",o.latestSystemExceptions)]});return c`<${ks} lines=${t} levelTitle="Source" empty="No recent errors." />`}function Hr({
namespace:e,name:t}){let n=w(()=>b(Pe(e,t,"logs")),[],L);return c`<${v} of=${n} />${n.data&&c`<${ks} lines=${n.data} levelTitle="Level" empty="Nothing is logged yet." />`}`}async function Gr(e,t,n){if(!n)return{};let o=Pe(e,t,"state",n);try{let{numberValue:s=null,stringValue:i=null,byteValue:r}=await b(o,{isExact:!0});return s!==null?{type:"Counter",value:String(s)}:i===null?{type:"Bytes, in Base64",value:r}:{type:"Text",value:i}}catch(s){if(s instanceof z&&s.status===404)return{};throw s}}function zr({
namespace:e,name:t,query:n}){let o=n.get("key")??"",s=w(()=>Gr(e,t,o),[o]),i=ae(l=>l.get("key")===o?s.reload():R({key:String(l.get("key"))})),{type:r,value:a}=s.data??{};return c`
    <form key=${o} class="filters" onSubmit=${i}>
      <label>Key<input name="key" ...${G} defaultValue=${o} required /></label>
      <button class="primary">Look up</button>
    </form>
    <${v} of=${s} />
    ${r&&c`<div class="details"><h3>${r}</h3><pre>${a}</pre></div>`}
    ${s.data&&!r&&c`<p class="empty" role="status">${o?"The state has no such key.":"Enter a key to see its value."}</p>`}`}function Qr({namespace:e,name:t}){let n=w(()=>b(Pe(e,t)),[],L),o=Object.entries(n.data??{}).filter(([,s])=>s!==null);return c`
    <${v} of=${n} />
    <dl>${o.map(([s,i])=>c`<dt>${s}</dt><dd>${typeof i=="string"?i:JSON.stringify(i)}</dd>`)}</dl>`}var Dn=[{tab:"",title:"Instances",Tab:Vr},{tab:"errors",title:"Errors",Tab:Wr},{tab:"logs",title:"Logs",Tab:Hr},{tab:"state",title:"State",Tab:zr},{tab:"settings",title:"Settings",Tab:Qr}],Kr=[{verb:"Start",effect:"Stopped instances continue with their backlog."},{verb:"Stop",effect:"All instances stop. New messages wait in the function's subscription."},{verb:"Restart",effect:"All instances resta\
rt, and keep their stored state."}];function Xr({namespace:e,name:t,verb:n,effect:o,onClose:s}){return c`<${Y} title="${n} ${t}" verb=${n} run=${async()=>{await b(Pe(e,t,n.toLowerCase()),{method:"POST"})}} onClose=${s}><p>${o}</p><//>`}function Jr({namespace:e,name:t,onClose:n}){return c`
    <${F} title="Delete the function" verb="Delete" name=${t} run=${()=>b(Pe(e,t),{method:"DELETE"}).then(()=>location.replace(vs(e)))} onClose=${n}>
      <p>Its code and state are deleted in every region. Its input and output topics stay.</p>
    <//>`}function Yr({instances:e}){let t=n=>_(e.reduce((o,s)=>o+n(s.status),0));return c`
    <div class="tiles">
      <${W} label="Running" value="${t(n=>Number(n.running))} of ${e.length}" />
      <${W} label="Received" value=${t(n=>n.numReceived)} />
      <${W} label="Processed" value=${t(n=>n.numSuccessfullyProcessed)} />
      <${W} label="Errors" value=${t(Ss)} />
    </div>`}function Zr({namespace:e,name:t,query:n}){let o=w(()=>b(Pe(e,t,"status")),[],se),{dialog:s,open:i}=V(o.reload),r=o.data?.instances,a=Dn.find(l=>l.tab===n.get("tab"))??Dn[0];return c`
    <${H} title=${t} about=${c`Function in <a href=${vs(e)}>${e}</a>`}>
      ${Kr.map(l=>c`<button disabled=${!r} onClick=${()=>i(Xr,{namespace:e,name:t,...l})}>${l.verb}…</button>`)}
      <button disabled=${!r} onClick=${()=>i(Jr,{namespace:e,name:t})}>Delete…</button>
    <//>
    <${v} of=${o} />
    ${r&&c`
      <${Yr} instances=${r} />
      <section class="panel">
        <${Ge} label="Function sections" view="function" name="${e}/${t}" tabs=${Dn} shown=${a.tab} />
        <${a.Tab} namespace=${e} name=${t} instances=${r} query=${n} />
      </section>`}
    ${s}`}function Ts({query:e}){let t=(e.get("name")??"").split("/");return t.length!==3||t.some(n=>/^\.{0,2}$/.test(n))?c`<${M} tone="bad">“${t.join("/")}” is not a function name: use tenant/namespace/function.<//>`:c`<${Zr} namespace="${t[0]}/${t[1]}" name=${t[2]} query=${e} />`}var ea=e=>e.replace(/[\s"']/g,"").replace(/^(authorization:)?(bearer|token:)/i,"");function xs({prompt:e,onDone:t}){let[n,o]=S(""),s=X(null);xe(()=>s.current?.focus(),[]);let i=ae(async r=>{let a=ea(String(r.get("token")));if(!/^[!-~]{1,32768}$/.test(a))return o("This is not a token: paste the whole token and nothing else.");re.set("token",a),await b(`${ne}/nodes`).then(t,l=>{re.set("token",""),o(`The token was not accepted: ${me(l)}`)})});return c`
    <main class="login">
      <form class="panel" onSubmit=${i}>
        <h1 class="brand"><img src="icon.svg" alt="" />Meridian</h1>
        ${(n||e)&&c`<${M} tone=${n?"bad":"warn"}>${n||e}<//>`}
        <label>Token<input ref=${s} name="token" type="password" autocomplete="off" required /></label>
        <button class="primary">Log in</button>
        <p class="dim">You get the permissions of the token's role. An administrator creates tokens with <code>meridian token create</code>.</p>
        ${!isSecureContext&&c`<${M} tone="warn">This connection is not encrypted: the token is sent in plaintext.<//>`}
      </form>
    </main>`}async function he({protocol:e,namespace:t},n,o={},s="GET"){let i=n.find(a=>a==="."||a==="..");if(i)throw new Error(`A browser cannot address \u201C${i}\u201D: use meridian admin ${e}.`);let r=n.map(a=>`/${encodeURIComponent(a)}`).join("");return b(`admin/v2/meridian/${e}${j(t)}${r}?${new URLSearchParams(o)}`,{method:s})}var ta="50",Os=(e,t)=>N("namespace",{name:e.namespace,tab:e.protocol,...t}),Xe=(e,t)=>c`<a class="name" href=${Os(e,{item:t})}><bdi>${t}</bdi></a>`,ee=(e,t,n="third name")=>({title:e,kind:n,cell:o=>c`<bdi>${o[t]}</bdi>`}),ue=(e,t,n="")=>({title:e,kind:`number ${n}`,cell:o=>o[t]===null?"\u2013":_(o[t])}),$t=(e,t)=>Object.keys(t).filter(n=>e[n]).map(n=>t[n]).join(", ");function Kt({service:e,query:t,sections:n,Item:o}){let s=w(()=>he(e,[]),[e],L).data,i=n.find(a=>a.section===t.get("section"))??n[0],
r=t.get("item");return c`
    <nav class="tabs" aria-label="${e.protocol.toUpperCase()} sections">
      ${n.map(({section:a,title:l,total:p})=>c`
        <a href=${Os(e,{section:a})} aria-current=${a===i.section?"page":void 0}>
          ${l} ${p&&s&&c`<span class="tag">${_(s[p]??0)}</span>`}</a>`)}
    </nav>
    ${r?c`<${o} service=${e} name=${r} />`:c`<${i.View} service=${e} query=${t} />`}`}var Je=({label:e,name:t,value:n="",children:o})=>c`
  <header>
    <form key=${n} class="tools" onSubmit=${ae(s=>R({[t]:String(s.get("text")),after:""}))}>
      <input name="text" aria-label=${e} placeholder=${e} ...${G} defaultValue=${n} />
      <button>Show</button>
    </form>
    <div class="tools">${o}</div>
  </header>`;function we({service:e,query:t},n,o={}){let s=t.get("after")??"";return{...w(async()=>{let r={items:[],next:s,truncated:!1};for(;!r.items.length&&r.next!==null;)r=await he(e,[n],{...o,after:r.next,limit:ta});return r},[e,n,o,s],L),after:s}}function ve({page:e,columns:t,empty:n}){let o=e.data?.next??"",s=c`
    <footer>
      <button disabled=${!e.after} onClick=${()=>R({after:""})}>First</button>
      <button disabled=${!o} onClick=${()=>R({after:o})}>Next</button>
    </footer>`;return c`
    <${v} of=${e} />
    ${e.data?.truncated&&c`<${M} tone="warn">There are more than these.<//>`}
    ${e.data&&c`<${O} columns=${t} rows=${e.data.items} empty=${n} />`}
    ${(e.after||o)&&s}`}var Xt=({name:e,facts:t,explanation:n,children:o})=>c`
  <header><h2><bdi>${e}</bdi></h2><div class="tools">${o}</div></header>
  <div class="facts">
    ${Object.entries(t).map(([s,i])=>i&&c`<p><span class="dim">${s}</span> <bdi>${i}</bdi></p>`)}
  </div>
  ${n.length>0&&c`<${M} tone="idle">${n.map(s=>c`<p>${s}</p>`)}<//>`}`;var Es={durable:"durable",exclusive:"exclusive",autoDelete:"auto-delete",internal:"internal",delayed:"delayed"},Ms={title:"Features",kind:"extra",cell:e=>$t(e,Es)},Cs=e=>Object.entries(e).map(([t,n])=>`${t}=${JSON.stringify(n)}`).join(", "),Ns=e=>[ee("Exchange","source"),{title:"Routing key",kind:"third name",cell:t=>c`<bdi>${t.routingKey}</bdi> <bdi class="dim">${Cs(t.arguments)}</bdi>`},{title:"Destination",kind:"third name",cell:({destination:t,destinationType:n})=>n==="queue"?Xe(e,t):c`<span class="dim">exchange</span> <bdi>${t}</bdi>`}];
function na(e){let t=[{title:"Queue",kind:"wide",cell:n=>Xe(e.service,n.name)},Ms,{title:"State",cell:n=>ze(n.consumers,n.messagesReady,!1)},ue("Ready","messagesReady"),ue("Unacked","messagesUnacknowledged","extra")];return c`
    <${Je} label="Queue name" name="item" />
    <${ve} page=${we(e,"queues")} columns=${t} empty="No AMQP client has declared a queue." />`}var oa=[ee("Consumer","name"),ee("Selector","selector","third name extra"),ee("Connection","connection","extra"),ue("Prefetch","prefetch"),ue("Unacked","unacknowledged")];function sa({service:e,name:t}){let n=["queues",t],o=w(()=>he(e,n),[e,t],L),{dialog:s,open:i}=V(o.reload),r=o.data;if(!r)return c`<${v} of=${o} />`;let a={title:"Purge the queue",verb:"Purge",name:t,run:async()=>`Purged ${x((await he(
e,[...n,"messages"],{},"DELETE")).messages,"message")}.`,children:c`<p>Its ready messages are lost. Consumers keep their unacknowledged ones.</p>`},l={title:"Delete the queue",verb:"Delete",name:t,run:()=>he(e,n,{},"DELETE").then(()=>R({item:""})),children:c`<p>Its messages and bindings are lost, and its consumers are cancelled.</p>`},p={Ready:_(r.messagesReady),Unacked:_(r.messagesUnacknowledged),Topic:le(`persistent://${e.namespace}/${r.topic}`,!0),Features:$t(r,Es),Arguments:Cs(r.arguments),Selector:r.
selector};return c`
    <${Xt} name=${t} facts=${p} explanation=${r.explanation}>
      <button onClick=${()=>i(F,a)}>Purge queue</button>
      <button onClick=${()=>i(F,l)}>Delete queue</button>
    <//>
    <${v} of=${o} />
    ${r.consumers>0&&c`<${O} columns=${oa} rows=${r.consumerDetails} />`}
    <header><h2>Bindings</h2></header>
    <${O} columns=${Ns(e).slice(0,2)} rows=${r.bindings} empty="No named exchange routes to it." />
    ${s}`}var ia=[ee("Exchange","name"),ee("Alternate exchange","alternateExchange","third name extra"),ee("Type","type",""),Ms,ue("Bindings","bindings")],ra=e=>c`<${ve} page=${we(e,"exchanges")} columns=${ia} empty="No exchanges." />`,aa=e=>c`<${ve} page=${we(e,"bindings")} columns=${Ns(e.service)} empty="No bindings." />`;function ca(e){let t=we(e,"connections"),{dialog:n,open:o}=V(t.reload),s=({id:r,peer:a})=>({title:"Close the connection",verb:"Disconnect",isDangerous:!0,run:async()=>{await he(
e.service,["connections",r],{},"DELETE")},children:c`<p>The unacknowledged messages of ${a} are requeued, and its exclusive queues are deleted.</p>`}),i=[ee("Id","id","extra"),ee("Address","peer",""),ee("Name","name"),ee("Role","role","third name extra"),{title:"Protocol",kind:"extra",cell:r=>`${r.protocol}${r.tls?", TLS":""}`},{title:"Action",cell:r=>c`<button onClick=${()=>o(Y,s(r))}>Disconnect</button>`}];return c`<${ve} page=${t} columns=${i} empty="No AMQP client is connected." />${n}`}var la=[
{section:"",title:"Queues",total:"queues",View:na},{section:"exchanges",title:"Exchanges",total:"exchanges",View:ra},{section:"bindings",title:"Bindings",total:"bindings",View:aa},{section:"connections",title:"Connections",total:"connections",View:ca}],Ps=({namespace:e,query:t})=>c`<${Kt} service=${{protocol:"amqp",namespace:e}} query=${t} sections=${la} Item=${sa} />`;function Ls(e,t,n,o,s){let{data:i,error:r}=w(t,n),[a,l]=S(o),p=s&&a===o&&i?.includes(a)===!1,u=p?void 0:i?.includes(a)?a:i?.at(0),d=c`
    <${Z} label=${e}>
      <select value=${u??""} onChange=${A(l)}>
        ${p&&c`<option value="" disabled>Select…</option>`}
        ${i?.map(m=>c`<option value=${m}>${m}</option>`)}
      </select>
    <//>`,f=p?`${e} \u201C${o}\u201D does not exist. Create it first, or select another.`:void 0;return{value:u,field:d,error:r??f,isEmpty:!p&&i?.length===0}}var Is=({caller:e,scope:t})=>Ls("Tenant",async()=>e.isOperator?b("admin/v2/tenants"):e.tenants,[],t?.split("/")[0]||"public",!!t);function As(e){let t=String(e.get("name")).trim();if(/^\.{0,2}$|\//.test(t))throw new Error("A name cannot be empty, \u201C.\u201D or \u201C..\u201D, or contain a slash.");return t}var Rs=e=>e&&c`<${M} tone="bad">${e}<//>`;
function ua(e){let t=Is(e),n=async()=>(t.value?await b(`admin/v2/namespaces${j(t.value)}`):[]).map(p=>p.split("/")[1]),[o,s]=e.scope?.split("/")??[],i=!!s&&t.value===o,r=Ls("Namespace",n,[t.value],s??"default",i),a=async l=>{let p=`${l.has("persistent")?"":"non-"}persistent://${t.value}/${r.value}/${As(l)}`,u=Number(l.get("partitions"));await b(`admin/v2/${I(p)}${u?"/partitions":""}`,{method:"PUT",body:u||void 0}),location.hash=N("topic",{name:p})};return c`
    <${Y} title="Create topic" verb="Create" isReady=${!!r.value} run=${a} onClose=${e.onClose}>
      <div class="pair">${t.field}${r.field}</div>
      ${Rs(t.error??r.error)}
      ${t.value&&r.isEmpty&&c`<${M} tone="warn">This tenant has no namespace. Create one first.<//>`}
      <${Z} label="Topic name"><input name="name" required autofocus ...${G} /><//>
      <${Z} label="Partitions" hint="0 creates a non-partitioned topic. A partitioned topic can grow later, but not shrink.">
        <input name="partitions" type="number" min="0" max="1000000" defaultValue="0" required />
      <//>
      <div>
        <label class="check"><input type="checkbox" name="persistent" defaultChecked />Persistent</label>
        <small class="dim">A non-persistent topic stores no messages, and is deleted after a minute without clients.</small>
      </div>
    <//>`}function pa(e){let t=Is(e),o=w(async()=>t.value?(await b(`admin/v2/tenants${j(t.value)}`)).allowedClusters:[],[t.value]),s=async r=>{let[a,l]=[`${t.value}/${As(r)}`,r.getAll("region")];if(o.data?.length&&!l.length)throw new Error("Select at least one region.");await b(`admin/v2/namespaces${j(a)}`,{method:"PUT",body:{replication_clusters:l}}),location.hash=N("namespace",{name:a})},i=r=>c`
    <label class="check" key=${r}><input type="checkbox" name="region" value=${r} defaultChecked=${r===e.caller.region} />${r}</label>`;return c`
    <${Y} title="Create namespace" verb="Create" isReady=${!!(t.value&&o.data)} run=${s} onClose=${e.onClose}>
      ${t.field}
      ${Rs(t.error??o.error)}
      <${Z} label="Namespace name" hint="Letters, digits and - = : . _"><input name="name" required autofocus ...${G} /><//>
      <div role="group" aria-label="Regions">
        Regions
        <div class="checks">${o.data?.map(i)}</div>
        <small class="dim">Messages are replicated between the selected regions.</small>
      </div>
    <//>`}var Ds=(e,t,n)=>function({caller:s,scope:i}){let{dialog:r,open:a}=V();return(s.isOperator||s.tenants.includes(i?.split("/")[0]??""))&&c`<button class=${n} onClick=${()=>a(t,{caller:s,scope:i})}>${e}</button>${r}`},Jt=Ds("Create topic\u2026",ua,"primary"),Yt=Ds("Create namespace\u2026",pa);var Bn=50,Bs=8,[ma,da,Us,Un]=[124,176,28,96];function ht(e,t){let n=new Map;for(let o of e){let s=t(o);n.has(s)||n.set(s,[]),n.get(s).push(o)}return n}function Fs(e){let t=r=>[...r.inputs,r.output,r.deadLetterTopic].filter(Boolean),n=e.flatMap(r=>t(r).map(a=>({topic:a,one:r}))),o=ht(n,r=>r.topic),s=new Set(e),i=[];for(let r of s){let a=new Set([r]);for(let l of a){s.delete(l);for(let p of t(l))o.get(p)?.forEach(u=>a.add(u.one)),o.delete(p)}i.push([...a])}return i}function js(e){let t=ht(e.toSorted(
qe),r=>r.pipeline??""),o=[...[...t.keys()].filter(Boolean).sort().map(r=>Fs(t.get(r)??[]).flat()),...Fs(t.get("")??[])],s=[],i=0;for(let r of o)for(let a=0;a<r.length;a+=Bn){let l=r.slice(a,a+Bn);l.length>i&&(s.push([]),i=Bn),s.at(-1)?.push({pipeline:r[0].pipeline??"",functions:l,total:r.length}),i-=l.length}return s}var Zt=(e,t,n=+(e==="function"))=>({kind:e,name:t,column:n,x:0,y:0,width:0});function fa(e){let t=new Map,n=(o,s)=>t.get(o+s)??t.set(o+s,Zt(o,s)).get(o+s);return e.flatMap(({name:o,
inputs:s,patterns:i,output:r,deadLetterTopic:a})=>{let l=Zt("function",o),p=[...s.map(u=>n("topic",u)),...i.map(u=>n("pattern",u))];if(p.length>Bs){let u=p.splice(Bs-1);p.push(Zt("more",`${u.length} more inputs`))}return[...p.map(u=>({from:u,to:l})),...r?[{from:l,to:n("topic",r)}]:[],...a?[{from:l,to:n("topic",a),isDeadLetter:!0}]:[]]})}function $a(e,t){let n=ht(t,l=>l.from),o=l=>(n.get(l)??[]).map(p=>p.to),s=e.filter(l=>!t.some(p=>p.to===l)),[i,r]=[new Set,[]],a=l=>{i.has(l)||(i.add(l),o(l).forEach(
a),r.unshift(l))};[...s,...e].forEach(a),r.forEach((l,p)=>{for(let u of o(l))r.includes(u,p)&&(u.column=Math.max(u.column,l.column+1))});for(let l of s)l.column=Math.min(...o(l).map(p=>p.column))-1}function ha({from:e,to:t,isDeadLetter:n}){let o=t.column<e.column,[s,i]=o?[t,e]:[e,t],r=Array.from({length:i.column-s.column-1},(a,l)=>Zt("bend","",s.column+1+l));return{points:[s,...r,i],isBackward:o,isDeadLetter:n}}function qs(e){let t=fa(e),n=[...new Set(t.flatMap(u=>[u.from,u.to]))];$a(n,t);let o=t.
map(ha),s=o.flatMap(({points:u})=>u.slice(1).map((d,f)=>({from:u[f],to:d}))),i=ht(s,u=>u.to),r=u=>i.get(u)?.reduce((d,f)=>Math.min(d,f.from.y),1/0),a=ht(new Set([...n,...s.map(u=>u.to)]),u=>u.column),[l,p]=[0,0];for(let[u,d]of[...a].sort(([f],[m])=>f-m)){let f=u%2?da:ma,m=-Un/2;for(let $ of d.sort((g,h)=>(r(g)??p)-(r(h)??p)))m=Math.max(m+Un,r($)??0),Object.assign($,{x:l,y:m,width:f});p=Math.max(p,m+Un/2),l+=f+Us}return{boxes:n,routes:o,width:l-Us,height:p}}var Fn=(e,t)=>c`<a class="name" href=${N("function",{name:`${e}/${t}`})}><bdi>${t}</bdi></a>`;function ga({running:e,stopped:t,parallelism:n,error:o}){return t>=n?["idle","Stopped"]:[e+t>=n?"good":o?"bad":"warn",`${e}/${n} running`]}var Vs=({x:e,y:t,width:n})=>({left:`${e}px`,top:`${t}px`,width:`${n}px`});function ba({box:e,namespace:t,traffic:n,row:o}){let[s,i]=ga(o),r=ys(o,n?.subscriptions??[]);return c`
    <div class="box function ${s}" style=${Vs(e)} role="group" aria-label="Function ${o.name}" title="${o.name} (${o.runtime})">
      ${Fn(t,o.name)}
      ${C(s,i)}
      <span class="dim">${D(o.rate)}/s · lag ${r===null?"\u2013":_(r)}</span>
      ${o.failed>0&&C("warn",x(o.failed,"error"))}
    </div>`}function _a({box:e,namespace:t,traffic:n}){let{kind:o,name:s}=e,i=c`<bdi>${U(s)?.local??s}</bdi>`,r=n?.topics.get(s);return c`
    <div class="box" style=${Vs(e)} title=${s}>
      ${Be(s)!==t&&c`<span class="dim">${Be(s)}</span>`}
      ${o==="topic"?c`<a href=${N("topic",{name:s})}>${i}</a>`:i}
      <span class="dim">${o==="pattern"?"pattern":r&&`${D(r.rateIn)}/s`}</span>
    </div>`}function ya({points:e,isBackward:t,isDeadLetter:n}){let o=e.map(l=>({...l,y:l.y+(t?10:0)})),s=o.slice(1).map((l,p)=>{let u=o[p],d=u.x+u.width;return`H${d} C${l.x-8},${u.y} ${d},${l.y} ${l.x-6},${l.y} H${l.x}`}),[i,r]=[o[0],o[o.length-1]],a=`M${i.x+i.width},${i.y}`;return c`
    <path class=${n?"dashed":void 0} d="${a} ${s.join(" ")}" />
    <path class="head" d=${t?`${a} l6,-3 v6 z`:`M${r.x},${r.y} l-6,-3 v6 z`} />`}function Ws({functions:e,...t}){let{boxes:n,routes:o,width:s,height:i}=qs(e),r=a=>a.kind==="function"?c`<${ba} ...${t} box=${a} row=${e.find(l=>l.name===a.name)} />`:c`<${_a} ...${t} box=${a} />`;return c`
    <div class="graph">
      <div style=${{width:`${s}px`,height:`${i}px`}}>
        <svg width=${s} height=${i} aria-hidden="true">${o.map(ya)}</svg>
        ${n.sort((a,l)=>a.x-l.x||a.y-l.y).map(r)}
      </div>
    </div>`}async function wa(e){try{return{rows:await _s(e)}}catch(t){if(t instanceof z&&t.status===501)return{};throw t}}function va({name:e,pipeline:t,inputs:n,patterns:o,output:s},i){let r=[...n,...o,s].map(a=>a?.split("/").at(-1));return[e,t,...r].some(a=>a?.toLowerCase().includes(i.trim().toLowerCase()))}function Sa(e,{name:t,error:n,lastError:o,running:s,stopped:i,parallelism:r}){let a=n&&s+i<r;return!a&&!o?null:c`
    <${M} tone=${a?"bad":"warn"}>
      <p class="clamped">${Fn(e,t)}${a?` is not running: ${n}`:`, latest error: ${o}`}</p>
    <//>`}function ka({namespace:e,graphs:t}){let n=t.flatMap(i=>i.functions),o=w(()=>ws(n),n.map(i=>i.name),se).data,s=t.map(({pipeline:i,functions:r,total:a},l)=>c`
    ${i!==t[l-1]?.pipeline&&c`<h2 class="pipeline">${i?c`Pipeline <bdi>${i}</bdi>`:"Without a pipeline"}</h2>`}
    ${r.length<a&&c`<${M} tone="idle">This page shows ${r.length} of the graph's ${x(a,"function")}.<//>`}
    <${Ws} namespace=${e} functions=${r} traffic=${o} />
    ${r.map(p=>Sa(e,p))}`);return c`<${v} of=${{data:o??{}}} />${s}`}function Hs({namespace:e,query:t}){let n=w(()=>wa(e),[e],L),o=t.get("search")??"";if(!n.data)return c`<${v} of=${n} />`;if(!n.data.rows)return c`<p class="empty">Functions need a worker, and none is connected.
      ${" "}Install <code>meridian-worker</code> beside <code>meridian</code>, and start the server with <code>--worker</code>.</p>`;let s=n.data.rows.filter(l=>va(l,o)),i=js(s),r=Math.max(1,Math.min(parseInt(t.get("page")??"")||1,i.length)),a=o?"No function matches.":c`No functions yet. Deploy one with <code>meridian admin functions create</code>.`;return c`
    <header>
      <div class="tools"><${$e} label="Search functions" value=${o} /></div>
      <span class="dim">${x(s.length,"function")}. Dashed arrows lead to dead-letter topics.</span>
    </header>
    <${v} of=${n} />
    ${s.length?c`<${ka} namespace=${e} graphs=${i[r-1]} />`:c`<p class="empty">${a}</p>`}
    ${i.length>1&&c`
      <footer>
        <span class="dim">Page ${r} of ${i.length}</span>
        <button disabled=${r===1} onClick=${()=>R({page:`${r-1}`})}>Previous</button>
        <button disabled=${r===i.length} onClick=${()=>R({page:`${r+1}`})}>Next</button>
      </footer>`}`}var Gs=e=>`admin/v2/kafka${j(e)}/groups`,Ye=e=>e===null?c`<span class="dim">–</span>`:_(e),zs=e=>[...new Set(e.partitions.map(t=>t.topic))];function Qs(e){return e.state==="Empty"?C(e.lag?"warn":"idle","No members"):e.state==="Stable"?C("good","Stable"):C("warn","Rebalancing")}async function Ta(e){let t=[];for(let n="";n!==null;){let o=await b(`${Gs(e)}?after=${encodeURIComponent(n)}`);t.push(...o.groups),n=o.next}return t.sort((n,o)=>(o.lag??0)-(n.lag??0))}function xa({namespace:e,search:t}){
let n=w(()=>Ta(e),[e],L),o=n.data?.filter(r=>r.name.toLowerCase().includes(t.toLowerCase()));return c`
    <header><div class="tools"><${$e} label="Search groups" value=${t} /></div></header>
    <${v} of=${n} />
    ${o&&c`<${O} columns=${[{title:"Group",kind:"half",cell:({name:r})=>c`<a class="name" href=${N("namespace",{name:e,tab:"groups",group:r})}><bdi>${r}</bdi></a>`},{title:"Topics",kind:"half name extra",cell:r=>zs(r).join(", ")},{title:"Type",kind:"extra",cell:r=>r.type},{title:"State",cell:Qs},{title:"Members",kind:"number extra",cell:r=>_(r.memberCount)},{title:"Lag",kind:"number",cell:r=>Ye(r.lag)}]} rows=${o} id=${r=>r.name} empty=${t?"No group matches.":"No Kafka consumer has used a group \
in this namespace."} />`}`}function Oa({path:e,group:t,onClose:n}){let[o,s]=S("toTime"),i=async r=>{let a=o==="toTime"?Date.parse(String(r.get("time"))):!0,l={topic:r.get("topic")||null,[o]:a};return`Reset ${x((await b(`${e}/offsets`,{method:"POST",body:l})).length,"partition")}.`};return c`
    <${F} title="Reset offsets" verb="Reset" name=${t.name} run=${i} onClose=${n}>
      <p>The group skips the records before the new offsets, and reads those after them again.</p>
      <label>Topic
        <select name="topic"><option value="">All topics</option>${zs(t).map(r=>c`<option>${r}</option>`)}</select>
      </label>
      <label>New position
        <select value=${o} onChange=${A(s)}>
          <option value="toTime">A time</option>
          <option value="toEarliest">The oldest stored record</option>
          <option value="toLatest">The end</option>
        </select>
      </label>
      ${o==="toTime"&&c`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
    <//>`}function Ea({path:e,group:t,onClose:n}){let o=()=>b(e,{method:"DELETE"}).then(()=>R({group:""}));return c`
    <${F} title="Delete the group" verb="Delete" name=${t.name} run=${o} onClose=${n}>
      <p>Its offsets are lost. A consumer that uses the name again starts as a new group.</p>
    <//>`}var Ma=[{title:"Member",kind:"half name",cell:e=>c`<bdi>${e.memberId}</bdi>`},{title:"Assignment",kind:"half name",cell:e=>Object.entries(e.assignment).map(([t,n])=>c`<div>${t}: ${n.join(", ")}</div>`)},{title:"Client",kind:"extra",cell:e=>c`<bdi>${e.clientId}</bdi>`},{title:"Host",kind:"extra",cell:e=>e.clientHost}],Ca=e=>[{title:"Topic",kind:"half",cell:t=>le(`persistent://${e}/${t.topic}`,!0)},{title:"Member",kind:"half name extra",cell:t=>c`<bdi>${t.memberId}</bdi>`},{title:"Partit\
ion",kind:"number",cell:t=>t.partition},{title:"Last commit",kind:"number extra",cell:t=>t.committedAt?ie(t.committedAt):Ye(null)},{title:"Offset",kind:"number extra",cell:t=>Ye(t.offset)},{title:"End",kind:"number extra",cell:t=>Ye(t.endOffset)},{title:"Lag",kind:"number",cell:t=>t.error?C("bad","Unavailable"):Ye(t.lag)}];function Na({namespace:e,name:t}){let n=`${Gs(e)}/${encodeURIComponent(t)}`,o=w(()=>b(n),[n],L),{dialog:s,open:i}=V(o.reload),r=o.data;if(!r)return c`<${v} of=${o} />`;let a=r.
partitions.find(p=>p.error)?.error,l=r.memberCount?{disabled:!0,title:"Stop the group's consumers first"}:{};return c`
    <header>
      <h2><bdi>${t}</bdi></h2>
      <span>${Qs(r)} <span class="dim">· ${r.type} group · lag</span> ${Ye(r.lag)}</span>
      <div class="tools">
        ${r.type!=="share"&&c`<button ...${l} onClick=${()=>i(Oa,{path:n,group:r})}>Reset offsets</button>`}
        <button ...${l} onClick=${()=>i(Ea,{path:n,group:r})}>Delete group</button>
      </div>
    </header>
    <${v} of=${o} />
    ${a&&c`<${M} tone="warn">A partition is unavailable: ${a}<//>`}
    <${O} columns=${Ca(e)} rows=${r.partitions} empty="The group has no offsets." />
    <header><h2>${x(r.memberCount,"member")}</h2></header>
    <${O} columns=${Ma} rows=${r.members} empty="No consumer is in the group." />
    ${s}`}function Ks({namespace:e,query:t}){let n=t.get("group");return n?c`<${Na} namespace=${e} name=${n} />`:c`<${xa} namespace=${e} search=${t.get("search")??""} />`}var Xs=e=>e.connected?C("good","Connected"):C("idle","Offline"),Js=e=>e&&`Shared: ${_(e.connected)} of ${x(e.members,"member")} connected`;function Pa(e){let t=[{title:"Client id",kind:"third",cell:n=>Xe(e.service,n.clientId)},ee("Role","role","third name extra"),{title:"State",cell:Xs},ue("Subscriptions","subscriptionCount","extra"),ue("Queued","queuedMessages"),ue("In flight","inFlight","extra"),ue("Dropped","dropped","extra")];return c`
    <${Je} label="Client id" name="item" />
    <${ve} page=${we(e,"sessions")} columns=${t} empty="No MQTT client has a session." />`}var La=[ee("Subscription","filter"),{title:"Options",kind:"third extra",cell:e=>Js(e.group)??$t(e,{noLocal:"no local",retainAsPublished:"retain as published"})},ue("QoS","qos")];function Ia({service:e,name:t}){let n=w(()=>he(e,["sessions",t]),[e,t],L),{dialog:o,open:s}=V(n.reload),i=n.data;if(!i)return c`<${v} of=${n} />`;let r={title:"Delete the session",verb:"Delete",name:t,run:()=>he(e,["sessions",t],{},
"DELETE").then(()=>R({item:""})),children:c`<p>The client is disconnected. Its subscriptions and queued messages are lost.</p>`},a=i.expirySeconds===null?"never":`after ${q(i.expirySeconds*1e3)} offline`,l={State:Xs(i),Role:i.role,Address:i.peer,Version:i.version,Expires:i.persistent?a:"with its connection",Queued:_(i.queuedMessages),"In flight":_(i.inFlight),Will:i.will?.topic};return c`
    <${Xt} name=${t} facts=${l} explanation=${i.explanation}>
      <button onClick=${()=>s(F,r)}>Delete session</button>
    <//>
    <${v} of=${n} />
    <${O} columns=${La} rows=${i.subscriptions} empty="No subscriptions." />
    ${o}`}function Aa({topic:e,...t}){let n=[{title:"Client id",kind:"third",cell:o=>o.clientId?Xe(t.service,o.clientId):Js(o.group)},ee("Filter","filter"),ue("QoS","qos")];return c`<${ve} page=${we(t,"match",{topic:e})} columns=${n} empty="No subscription matches." />`}function Ra(e){let t=e.query.get("topic")??"";return c`
    <${Je} label="Topic name" name="topic" value=${t} />
    ${t?c`<${Aa} ...${e} topic=${t} />`:c`<p class="empty">Enter a topic name to see its subscribers.</p>`}`}async function Da(e,t){let n=0;for(let o="";o!==null;){let s=await he(e,["retained"],{filter:t,after:o},"DELETE");n+=s.deleted,o=s.next}return`Deleted ${x(n,"retained message")}.`}var Ba=[ee("Topic","topic"),{title:"Payload",kind:"third name",cell:e=>c`<bdi>${e.payload??`Base64: ${e.payloadBase64}`}</bdi>`},ue("QoS","qos","extra"),{title:"Size",kind:"number extra",cell:e=>P(e.bytes)}];function Ua(e){
let t=e.query.get("filter")||"#",n=we(e,"retained",{filter:t}),{dialog:o,open:s}=V(n.reload),i={title:"Delete retained messages",verb:"Delete",name:t,run:()=>Da(e.service,t),children:c`<p>Every retained message that matches the filter is deleted, also on other pages.</p>`};return c`
    <${Je} label="Topic filter" name="filter" value=${t}>
      <button disabled=${!n.data?.items.length} onClick=${()=>s(F,i)}>Delete matching</button>
    <//>
    <${ve} page=${n} columns=${Ba} empty="No retained message matches." />
    ${o}`}function Fa(e){let t=[ee("Role","role"),ee("Filter","filter"),{title:"Actions",cell:o=>o.actions.join(", ")}];return c`<${ve} page=${we(e,"permissions")} columns=${t} empty=${"No role has a permission by topic filter. Grant one with meridian admin mqtt grant-permission."} />`}var ja=[{section:"",title:"Sessions",total:"sessions",View:Pa},{section:"subscriptions",title:"Subscribers",View:Ra},{section:"retained",title:"Retained",total:"retainedMessages",View:Ua},{section:"permissions",title:"\
Filter permissions",View:Fa}],Ys=({namespace:e,query:t})=>c`<${Kt} service=${{protocol:"mqtt",namespace:e}} query=${t} sections=${ja} Item=${Ia} />`;function ei(e,t){if(/^\.{0,2}$/.test(t))throw new Error(`The console cannot address the role \u201C${t}\u201D.`);return`${e}/permissions/${encodeURIComponent(t)}`}async function qa(e){let{namespace_auth:t,destination_auth:n}=(await b(e)).auth_policies,o=(s,i)=>Object.entries(s).map(([r,a])=>({role:r,actions:a,topic:i}));return[...o(t),...Object.keys(n).flatMap(s=>o(n[s],s))]}function Zs({base:e,name:t,grant:n,existing:o,isTopic:s,onClose:i}){let r=async l=>{let p=n?.role??String(l.get("role")).trim(),
u=l.getAll("action");if(!u.length)throw new Error("Select at least one permission.");let d=n?[]:o.find(f=>f.role===p)?.actions??[];await b(ei(e,p),{method:"POST",body:[...new Set([...d,...u])]})},a=l=>c`
    <label class="check"><input type="checkbox" name="action" value=${l} defaultChecked=${n?.actions.includes(l)} />${l}</label>`;return c`
    <${Y} title="Permissions on ${t}" verb=${n?"Save":"Grant"} run=${r} onClose=${i}>
      <${Z} label="Role" hint="The subject of the client's token, or the common name of its certificate.">
        <input name="role" defaultValue=${n?.role} readonly=${!!n} required ...${G} />
      <//>
      <div class="checks">${[...new Set(["produce","consume",...s?[]:["functions","packages"],...n?.actions??[]])].map(a)}</div>
    <//>`}function Va({base:e,name:t,grant:{role:n,actions:o},onClose:s}){return c`
    <${F} title="Revoke permissions" verb="Revoke" name=${n} run=${async()=>{await b(ei(e,n),{method:"DELETE"})}} onClose=${s}>
      <p>The role loses ${o.join(", ")} on <bdi>${t}</bdi>. Its producers and consumers are disconnected unless another grant covers them.</p>
    <//>`}function ti({namespace:e,topic:t}){let n=`admin/v2/namespaces${j(e)}`,o=w(()=>qa(n),[e]),{dialog:s,open:i}=V(o.reload),r=o.data?.filter(d=>!t||[void 0,t,Q(t)].includes(d.topic)),a={base:t?`admin/v2/${I(t)}`:n,name:t?U(t)?.local:e,isTopic:!!t,existing:r?.filter(d=>d.topic===t)},l=d=>{if(d.topic===t)return c`<span class="tag own">this ${t?"topic":"namespace"}</span>`;let f=N(d.topic?"topic":"namespace",{name:d.topic??e,tab:"permissions"});return c`<a href=${f}>${d.topic?c`topic <bdi>${U(
d.topic)?.local}</bdi>`:"namespace"}</a>`},p=(d,f,m)=>c`<button aria-label="${f} ${d.role}" onClick=${()=>i(m,{...a,grant:d})}>${f}</button>`;return c`
    <${v} of=${o} />
    ${r&&c`
      <div class="grants"><${O} columns=${[{title:"Role",cell:d=>c`<bdi>${d.role}</bdi>`},{title:"Permissions",cell:d=>d.actions.join(", ")},{title:"Granted on",cell:l},{title:"Actions",kind:"actions",cell:d=>d.topic===t&&c`${p(d,"Revoke",Va)}${p(d,"Edit",Zs)}`}]} rows=${r} empty="No permissions are granted." /></div>
      <footer>
        <span class="dim">Super users and the tenant's admins need no grant. Grants apply only if authorization is enabled.</span>
        <button class="primary" onClick=${()=>i(Zs,a)}>Grant…</button>
      </footer>`}
    ${s}`}var ni=({namespace:e})=>c`<${ti} namespace=${e} />`;function oi({topic:e}){let t=U(e);return c`<${ti} namespace="${t?.tenant}/${t?.namespace}" topic=${e} />`}var Se={example:"a duration such as 15 min, 12 h or 7 d",units:[["d",864e5,/^d(ays?)?$/],["h",36e5,/^h(ours?)?$/],["min",6e4,/^m(in(ute)?s?)?$/],["s",1e3,/^s(ec(ond)?s?)?$/],["ms",1,/^ms$/]]},Ze={example:"a size such as 512 KiB, 100 MiB or 10 GiB",units:[["TiB",2**40,/^t(i?b)?$/],["GiB",2**30,/^g(i?b)?$/],["MiB",2**20,/^m(i?b)?$/],["KiB",2**10,/^k(i?b)?$/],["B",1,/^(b|bytes?)$/]]},Ue={example:"a whole number",units:[["",1,/^$/]]};function jn(e,{units:t}){if(typeof e=="bigint")return`${e.toLocaleString(
"en-US")} ${t.at(-1)?.[0]}`.trim();let[n,o]=e&&t.find(([,s])=>e>=s&&e*2%s===0)||["",1];return`${String(e/o).replace(/\B(?=(\d{3})+$)/g,",")} ${n}`.trim()}function en(e,t,n=1){let o=e.trim().toLowerCase();if(o==="0")return 0;if(t===Se&&/\d\s*M(?![a-zA-Z])/.test(e))throw new Error(`\u201C${e}\u201D is ambiguous: write min for minutes, or months as days, such as 30 d.`);let s=0,i=o.replace(/((?:[1-9]\d{0,2}(?:,\d{3})+|\d+)(?:\.\d+)?)\s*([a-z]*)\s*/gy,(r,a,l)=>{let p=t.units.find(([,,u])=>u.test(l))?.[1]??
NaN;return s+=s&&t!==Se?NaN:Number(a.replaceAll(",",""))*p,""});if(!o||i||Number.isNaN(s)||t===Ue&&s%1)throw new Error(`\u201C${e}\u201D is not ${t.example}.`);if(s=Math.round(s),!Number.isSafeInteger(s))throw new Error(`\u201C${e}\u201D is too large.`);if(s%n)throw new Error(`\u201C${e}\u201D is not a multiple of ${jn(n,t)}.`);return s/n}var[Wn,si,Wa]=[1e3,6e4,2**20],[tn,ai,ii,qn]=[["unlimited",-1],["unlimited",0],["unlimited",-1,0],["never",0]],nn=(e,t)=>({label:e,key:t,choices:[[!0,"enabled"],[!1,"disabled"]]}),ci=(e,t)=>[{label:"Messages",key:e,scale:Ue,off:ii},{label:"Bytes",key:t,scale:Ze,off:ii}],Vn=(e,t,n,o=n)=>({title:e,about:t,namespace:[n,o],topic:[n,n],isPerRegion:!0,fields:[...ci("dispatchThrottlingRateInMsg","dispatchThrottlingRateInByte"),{label:"Period",key:"ratePeriodInSecond",scale:Se,step:Wn}]}),ri=(e,t,n)=>({title:e,
about:"Applies to the slowest subscription. It must be below the retention limit.",namespace:["backlogQuota","backlog_quota_map"],topic:["backlogQuota","backLogQuotaMap"],quota:t,deletesData:!0,fields:[n,{label:"When exceeded",key:"policy",choices:[["producer_request_hold","block producers"],["producer_exception","reject producers"],["consumer_backlog_eviction","drop the oldest messages"]]}],toBody:o=>({policy:o.policy,[String(n.key)]:o[String(n.key)]})}),gt=(e,t,n,o)=>({title:e,about:t,namespace:n,
topic:o,fields:[{label:"Maximum",scale:Ue,off:ai}]}),Ha=["BACKWARD","FORWARD","FULL"].flatMap(e=>[e,`${e}_TRANSITIVE`]),Hn={Storage:[{title:"Retention",about:"Keeps acknowledged messages up to both limits. Set both to 0 to keep none.",namespace:["retention","retention_policies"],topic:["retention","retentionPolicies"],deletesData:!0,fields:[{label:"Time",key:"retentionTimeInMinutes",scale:Se,step:si,off:tn},{label:"Size",key:"retentionSizeInMB",scale:Ze,step:Wa,off:tn}]},{title:"Message TTL",about:"\
Unacknowledged messages expire after this time.",namespace:["messageTTL","message_ttl_in_seconds"],topic:["messageTTL","messageTTLInSeconds"],deletesData:!0,fields:[{label:"Expire after",scale:Se,step:Wn,off:qn}]},ri("Backlog size quota","destination_storage",{label:"Size",key:"limitSize",scale:Ze,off:tn}),ri("Backlog age quota","message_age",{label:"Age",key:"limitTime",scale:Se,step:Wn,off:tn}),{title:"Deduplication",about:"A message that its producer resends is stored once.",namespace:["dedup\
lication","deduplicationEnabled"],topic:["deduplicationEnabled","deduplicationEnabled"],fields:[nn("State")]},{title:"Compaction threshold",about:"A topic is compacted when it has grown by this size.",namespace:["compactionThreshold","compaction_threshold"],topic:["compactionThreshold","compactionThreshold"],fields:[{label:"Size",scale:Ze,off:qn}]},{title:"Subscription expiry",about:"A subscription without consumers is deleted, with its backlog, after this time.",namespace:["subscriptionExpirati\
onTime","subscription_expiration_time_minutes"],topic:["subscriptionExpirationTime","subscriptionExpirationTimeInMinutes"],deletesData:!0,fields:[{label:"Expire after",scale:Se,step:si,off:qn}]}],Rates:[{title:"Publish rate",about:"Per second, for each topic or partition.",namespace:["publishRate","publishMaxMessageRate"],topic:["publishRate","publishRate"],isPerRegion:!0,fields:ci("publishThrottlingRateInMsg","publishThrottlingRateInByte")},Vn("Dispatch rate","Delivery from each topic or partit\
ion to all consumers.","dispatchRate","topicDispatchRate"),Vn("Subscription dispatch rate","Delivery to each subscription.","subscriptionDispatchRate"),Vn("Replication rate","Replication to each other region.","replicatorDispatchRate")],Limits:[gt("Topics","Per namespace.",["maxTopicsPerNamespace","max_topics_per_namespace"]),gt("Producers","Per topic or partition.",["maxProducersPerTopic","max_producers_per_topic"],["maxProducers","maxProducerPerTopic"]),gt("Consumers","Per topic or partition.",
["maxConsumersPerTopic","max_consumers_per_topic"],["maxConsumers","maxConsumerPerTopic"]),gt("Subscriptions","Per topic.",["maxSubscriptionsPerTopic","max_subscriptions_per_topic"],["maxSubscriptionsPerTopic","maxSubscriptionsPerTopic"]),gt("Unacknowledged messages","Per consumer of a shared subscription. Delivery pauses at this limit.",["maxUnackedMessagesPerConsumer","max_unacked_messages_per_consumer"],["maxUnackedMessagesOnConsumer","maxUnackedMessagesOnConsumer"]),{title:"Message size",about:"\
Larger messages are rejected. The region's limit always applies.",topic:["maxMessageSize","maxMessageSize"],fields:[{label:"Maximum",scale:Ze,off:ai}]}],"Schemas and automatic creation":[{title:"Schema compatibility",about:"The check that a new schema version must pass.",namespace:["schemaCompatibilityStrategy","schema_compatibility_strategy"],topic:["schemaCompatibilityStrategy","schemaCompatibilityStrategy"],method:"PUT",unset:"UNDEFINED",fields:[{label:"Strategy",choices:[...Ha,"ALWAYS_COMPAT\
IBLE","ALWAYS_INCOMPATIBLE"].map(e=>[e,e])}]},{title:"Schema enforcement",about:"A topic that has a schema rejects producers without one.",namespace:["schemaValidationEnforced","schema_validation_enforced"],topic:["schemaValidationEnforced","schemaValidationEnforced"],unset:!1,fields:[nn("State")]},{title:"Automatic topic creation",about:"The first producer or consumer creates its topic.",namespace:["autoTopicCreation","autoTopicCreationOverride"],fields:[nn("State","allowAutoTopicCreation"),{label:"\
Partitions",key:"defaultNumPartitions",scale:Ue,off:["none",0]}],toBody:({allowAutoTopicCreation:e,defaultNumPartitions:t})=>({allowAutoTopicCreation:e,...t?{topicType:"partitioned",defaultNumPartitions:t}:{topicType:"non-partitioned"}})},{title:"Automatic subscription creation",about:"The first consumer creates its subscription.",namespace:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],topic:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],fields:[nn("State","all\
owAutoSubscriptionCreation")]}]};function on({key:e,choices:t,scale:n=Ue,step:o=1,off:s},i){let r=e?i?.[e]:i;return t?t.find(([a])=>a===r)?.[1]??String(r):s&&(!(r>=0)||s.includes(r))?s[0]:jn(typeof r=="bigint"?r*BigInt(o):r*o,n)}function Ga({label:e,choices:t,scale:n=Ue,step:o,off:s},i){if(t)return t.find(([,r])=>r===i)?.[0];if(s&&[s[0],"-1"].includes(i.trim().toLowerCase()))return s[1];try{return en(i,n,o)}catch(r){throw new Error(`${e}: ${r.message}`,{cause:r})}}function li({fields:e,toBody:t=i=>i},n,o,s){
let i=e.map((r,a)=>{let p=n[a].trim()!==on(r,o)?void 0:r.key?s?.[r.key]:s;return[r.key,p??Ga(r,n[a])]});return t(e[0].key?{...s,...Object.fromEntries(i)}:i[0][1])}var ui=Object.values(Hn).flat(),za={TOPIC:"topic",NAMESPACE:"namespace",BROKER:"region"},bt=e=>b(e,{isExact:!0}),pi=(e,t,{quota:n})=>`${e}/${t}${n?`?backlogQuotaType=${n}`:""}`;async function Qa(e,t,n){let o=`admin/v2/namespaces${j(e)}`,s=await bt(o),i=ui.map(async r=>{if(!r.namespace)return[];let{quota:a,isPerRegion:l,unset:p,namespace:[u,d]}=r,f=a||l?s[d]?.[a??t]:s[d],m=f!=null&&f!==p;if(!m&&!n.has(r)){let h=await bt(`${o}/${a?"backlogQuotaMap":u}?applied=true`);n.set(r,a?h[a]:h)}let $=r.method??
(u==="compactionThreshold"?"PUT":"POST"),g=m?f:n.get(r);return[{policy:r,path:pi(o,u,r),method:$,value:g,source:m?"namespace":"region"}]});return(await Promise.all(i)).flat()}async function Ka(e){let[t,n]=[`admin/v2/${I(e)}`,U(e)],[o,s,i]=await Promise.all([bt(`${t}/policies?applied=true`),bt(`${t}/backlogQuotaMap`),bt(`admin/v2/namespaces${j(`${n?.tenant}/${n?.namespace}`)}/backlogQuotaMap`)]);return ui.flatMap(r=>{if(!r.topic)return[];let{quota:a,method:l="POST",topic:[p,u]}=r,{value:d,source:f}=o[u],
m={policy:r,path:pi(t,p,r),method:l,value:d,source:za[f]};return a?[{...m,value:d[a],source:s[a]?"topic":i[a]?"namespace":"region"}]:[m]})}function Xa(e,t){let{label:n,choices:o,scale:s,off:i}=e,r=on(e,t);return c`
    <${Z} label=${n} hint=${s&&`Enter ${s.example}${i?`, or \u201C${i[0]}\u201D`:""}.`}>
      ${o?c`<select name="field">${o.map(([,a])=>c`<option defaultSelected=${a===r}>${a}</option>`)}</select>`:c`<input name="field" defaultValue=${r} required ...${G} />`}
    <//>`}var mi=({deletesData:e})=>e&&c`<${M} tone="warn">The change applies immediately. A lower limit can delete stored messages.<//>`;function Ja({row:{policy:e,path:t,method:n,value:o},name:s,load:i,onClose:r}){let a=async l=>{let p=(await i()).find(u=>u.policy===e)?.value;await b(t,{method:n,body:li(e,l.getAll("field").map(String),o,p)})};return c`
    <${Y} title="${e.title} of ${s}" verb="Save" run=${a} onClose=${r}>
      <p>${e.about}</p>
      ${e.fields.map(l=>Xa(l,o))}
      ${mi(e)}
    <//>`}function Ya({row:{policy:e,path:t,source:n},name:o,onClose:s}){return c`
    <${Y} title="Reset policy" verb="Reset" isDangerous run=${async()=>{await b(t,{method:"DELETE"})}} onClose=${s}>
      <p>This removes <strong>${e.title}</strong> from <bdi>${o}</bdi>, which then inherits the value of
        ${n==="topic"?" its namespace or region":" the region"}.</p>
      ${mi(e)}
    <//>`}var Za=({policy:{fields:e},value:t})=>e.map(n=>c`<div>${e.length>1&&c`<span class="dim">${n.label}: </span>`}${on(n,t)}</div>`);function di({level:e,name:t,load:n}){let o=w(n,[t]),{dialog:s,open:i}=V(o.reload),r=(p,u,d)=>c`<button aria-label="${u} ${p.policy.title}" onClick=${()=>i(d,{row:p,name:t,load:n})}>${u}</button>`,a=p=>[{title:p,cell:({policy:u})=>c`<strong>${u.title}</strong><p class="dim extra">${u.about}</p>`},{title:"Value",cell:Za},{title:"Source",cell:({source:u})=>u===e?
c`<span class="tag own">this ${e}</span>`:c`<span class="dim">${u==="region"?"region default":u}</span>`},{title:"Actions",kind:"actions",cell:u=>c`${u.source===e&&r(u,"Reset",Ya)}${r(u,"Edit",Ja)}`}],l=([p,u])=>c`<${O} columns=${a(p)} rows=${o.data?.filter(d=>u.includes(d.policy))} />`;return c`
    <${v} of=${o} />
    ${o.data&&c`<div class="policies">${Object.entries(Hn).map(l)}</div>`}
    ${s}`}function fi({caller:e,namespace:t}){let n=X(new Map).current;return c`<${di} level="namespace" name=${t} load=${()=>Qa(t,e.region,n)} />`}var $i=({topic:e})=>c`<${di} level="topic" name=${U(Q(e))?.local} load=${()=>Ka(e)} />`;var hi=50,gi=new Map([["","All, by name"],["favourites","Favourites"],["backlog","Largest backlog"],["rateIn","Highest rate in"],["rateOut","Highest rate out"],["stored","Largest storage"]]),bi=["backlog","rateIn","rateOut","producers","consumers","subscriptions","stored"];function Gn(e){let t=`favourites.${e.role??""}`,n=()=>je.get(t).split(`
`).filter(U),[o,s]=S(n),i=a=>{let l=n().filter(p=>p!==a);je.set(t,(o.includes(a)?l:[...l,a].sort()).join(`
`)),s(n())};return{names:o,star:a=>c`<button class="star" aria-label="Favourite ${a}" aria-pressed=${o.includes(a)}
    onClick=${()=>i(a)}>${o.includes(a)?"\u2605":"\u2606"}</button>`}}var et=e=>t=>t.sum?e(t.sum):c`<span class="dim" title="Not loaded">–</span>`,ec=(e,t)=>[{title:"Topic",kind:"wide",cell:n=>c`${e(n.name)}${le(n.name,t)}
      ${n.partitions?c` <span class="tag">${x(n.partitions,"partition")}</span>`:null}
      ${n.sum?.held?c` ${C("warn","Publishing blocked")}`:null}`},{title:"Backlog",kind:"number",cell:et(n=>c`<span class=${n.backlog?"strong":"dim"}>${_(n.backlog)}</span>`)},{title:"Slowest subscription",kind:"extra name",cell:n=>n.sum?.slowest?.[1]},{title:"In/s",kind:"number",cell:et(n=>D(n.rateIn))},{title:"Out/s",kind:"number extra",cell:et(n=>D(n.rateOut))},{title:"Producers",kind:"number extra",cell:et(n=>_(n.producers))},{title:"Consumers",kind:"number extra",cell:et(n=>_(n.consumers))},
{title:"Storage",kind:"number extra",cell:et(n=>P(n.stored))}];async function tc(e,t){let{sums:n,...o}=await pt(e,t.map(s=>s.name));return{...o,rows:t.map(s=>({...s,sum:n.get(s.name)}))}}async function nc(e,t,n){let{byNode:o,gaps:s}=await _e(e,String(new URLSearchParams({rank:t,search:n,limit:`${hi}`})));return{gaps:s,rows:await ms(e,o,t,hi)}}function oc(){let e=ae(t=>location.hash=N("topic",{name:String(t.get("name")).trim()}));return c`
    <${H} title="Topics" />
    <${M} tone="idle">Your role has no permissions on a tenant or namespace. Enter the name of a topic that it may access.<//>
    <form class="tools" onSubmit=${e}>
      <input name="name" aria-label="Topic" placeholder="tenant/namespace/topic" required /><button class="primary">Open</button>
    </form>`}function zn({caller:e,scope:t,query:n,isTab:o}){let[s,i]=[n.get("search")??"",n.get("after")??""],r=gi.has(n.get("order")??"")?n.get("order")??"":"",a=Gn(e),l=X(new Map).current,p=`${ne}/topics${j(t)}?${new URLSearchParams({search:s,after:i})}`,u=w(async()=>r?null:b(p),[p,r]),d=a.names.filter(K=>K.includes(t&&`//${t}/`)&&K.toLowerCase().includes(s.trim().toLowerCase())),f=r==="favourites"?d.map(K=>({name:K})):u.data?.topics,$=w(async()=>f?tc(t,f):r?nc(t,r,s):void 0,[t,r,s,f],se),g=$.
data?.rows,h=w(async()=>o?null:Ce(t),[t,u.data?.topics.length],L),T=()=>{let K=u.data.topics.at(-1).name;l.set(K,i),R({after:K})},y=()=>[["topic",...bi],...(g??[]).map(K=>[K.name,...bi.map(be=>K.sum?.[be])])],k=r==="favourites"?"No favourites: click the star beside a topic.":r?"This value is zero for all loaded topics.":"No topics yet.",E=c`
    <${$e} label="Search topics" value=${s} />
    <select aria-label="Show" value=${r} onChange=${A(K=>R({order:K,after:""}))}>
      ${[...gi].map(([K,be])=>c`<option value=${K}>${be}</option>`)}
    </select>
    <${Ne} name="topics" rows=${y} />`,ye=c`<${v} of=${{...$,error:u.error??$.error}} />`,ke=c`
    ${g&&c`<${O} columns=${ec(a.star,o)} rows=${g} id=${K=>K.name}
      empty=${s?c`No topic matches “<bdi>${s}</bdi>”.`:k} />`}
    <footer>
      <span class="dim">Backlogs count entries. Rates are one-minute averages. A dash means that the topic is not loaded.</span>
      ${!r&&c`
        <button disabled=${!i} onClick=${()=>R({after:l.get(i)??""})}>${!i||l.has(i)?"Previous":"First"}</button>
        <button disabled=${!u.data?.hasMore} onClick=${T}>Next</button>`}
    </footer>`;return o?c`<header><div class="tools">${E}</div></header>${ye}${ke}`:c`
    <${H} title="Topics" about=${h.data?x(h.data.total,"topic"):"\xA0"}>
      ${E}
      <${Yt} caller=${e} scope=${t} />
      <${Jt} caller=${e} scope=${t} />
    <//>
    ${ye}
    <section class="panel" hidden=${!g&&!i}>${ke}</section>`}var _i=e=>e.scope===void 0?c`<${oc} />`:c`<${zn} ...${e} />`;var sc=({caller:e,namespace:t,query:n})=>c`<${zn} caller=${e} scope=${t} query=${n} isTab />`,ic=({namespace:e,query:t})=>c`<${Qt} scope=${e} query=${t} isTab />`;async function rc(e){let[{byNode:t,gaps:n},o]=await Promise.all([_e(e,""),Ce(e)]);return{gaps:n,topicCount:o.total,total:We([...t.values()].map(s=>s.total))}}var ac=e=>Promise.all([b(`admin/v2/namespaces${j(e)}/replication`),b(`admin/v2/meridian/geo/homes${j(e)}`)]),cc=({regions:e,primary:t})=>c`
  <section class="panel facts" aria-label="Replication">
    <p><span class="dim">Regions</span> ${e.join(", ")}${e.length<2&&" (not replicated)"}</p>
    ${(e.length>1||t.home)&&c`<p><span class="dim">Primary region</span> ${Ht(t)}</p>`}
    ${t.changed_ms&&c`<p><span class="dim">Last changed</span> ${ie(t.changed_ms)}${t.by&&` by ${t.by}`}</p>`}
    ${e.length>1&&c`<a href=${N("regions")}>Replication status</a>`}
  </section>`;function lc({namespace:e,isAdmin:t}){let n=w(()=>rc(e),[e],se),o=w(async()=>t?ac(e):null,[e],L),[s,i]=o.data??[];return n.data?c`
    <${v} of=${{data:{},error:n.error??o.error}} />
    <${Gt} ...${n.data} />
    ${s&&c`<${cc} regions=${s} primary=${i} />`}`:null}var uc=[{tab:"",title:"Topics",Tab:sc},{tab:"subscriptions",title:"Subscriptions",Tab:ic},{tab:"groups",title:"Kafka groups",Tab:Ks},{tab:"mqtt",title:"MQTT",Tab:Ys,adminOnly:!0},{tab:"amqp",title:"AMQP",Tab:Ps,adminOnly:!0},{tab:"functions",title:"Functions",Tab:Hs},{tab:"policies",title:"Policies",Tab:fi,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:ni,adminOnly:!0}];function yi({caller:e,query:t}){let n=t.get("name")??"";if(!/^[^/]*[^/.][^/]*\/[^/]*[^/.][^/]*$/.
test(n))return c`<${M} tone="bad">“${n}” is not a namespace name: use tenant/namespace.<//>`;let[o]=n.split("/"),s=e.isOperator||e.tenants.includes(o),i=uc.filter(l=>s||!l.adminOnly),r=i.find(l=>l.tab===t.get("tab"))??i[0],a=s?c`<a href=${N("tenant",{name:o})}>${o}</a>`:o;return c`
    <${H} title=${n} about=${c`Namespace of tenant ${a}`}>
      <${Jt} caller=${e} scope=${n} />
    <//>
    <${lc} namespace=${n} isAdmin=${s} />
    <section class="panel">
      <${Ge} label="Namespace sections" view="namespace" name=${n} tabs=${i} shown=${r.tab} />
      <${r.Tab} caller=${e} namespace=${n} query=${t} />
    </section>`}var Qn=(e,t)=>e?.limit?Vt(e.usage,e.limit,`${t(e.usage)} of ${t(e.limit)}`):"",pc=[{title:"Node",cell:e=>c`<strong>${e.id}</strong> <span class="dim extra">${e.httpUrl.replace(/^\w+:\/\//,"")}</span> ${e.zone&&c`<span class="tag">${e.zone}</span>`}`},{title:"State",cell:e=>e.up?e.draining?C("warn","Draining"):C("good","Up"):C("bad","Down")},{title:"Raft role",kind:"extra",cell:e=>e.metadata==="none"?"":e.metadata},{title:"Disk",cell:e=>Qn(e.health?.disk,P)},{title:"Memory",kind:"extra",cell:e=>Qn(
e.health?.memory,P)},{title:"CPU cores",kind:"extra",cell:e=>Qn(e.health?.cpu,D)},{title:"Bundles",kind:"number extra",cell:e=>_(e.bundles)},{title:"Topics",kind:"number extra",cell:e=>e.health&&_(e.health.topics)},{title:"Connections",kind:"number extra",cell:e=>e.health&&_(e.health.connections)},{title:"Version",kind:"extra",cell:e=>e.health?.version}],mc=[["underReplicated","warn","Under-replicated ledgers"],["entriesBelowAckQuorum","bad","Entries with fewer replicas than the ack quorum"],["w\
ithoutCopies","bad","Ledgers with entries that have no replica"],["inLimbo","warn","Ledgers in limbo (a node may be missing entries)"],["failedRepairs","warn","Failed repairs since the nodes started"],["repaired","good","Ledgers repaired since the nodes started"]];function wi(){let e=w(jt,[],L),{rows:t,ledgers:n}=e.data??{},o=[{title:"Metric",kind:"wide",cell:([,,s])=>s},{title:"Count",kind:"number",cell:([s,i])=>n?.(s)?C(i,_(n(s))):"0"}];return c`
    <${H} title="Nodes" about=${t&&`${t.filter(s=>s.up).length} of ${x(t.length,"node")} up`} />
    <${v} of=${e} />
    ${t&&c`
      <${J} title="Nodes and disks"><${O} columns=${pc} rows=${t} /><//>
      <${J} title="Ledgers">
        <${O} columns=${o} rows=${mc} />
        <footer><span class="dim">A topic's Ledgers tab lists its ledgers and the nodes that store them.</span></footer>
      <//>`}`}var Kn={rateIn:"messagesIn",rateOut:"messagesOut",throughputIn:"bytesIn",throughputOut:"bytesOut"},vi=Object.keys(Kn);function dc(e,t){let n=vi.map(o=>{let s=t?e.total[Kn[o]]-t.total[Kn[o]]:-1,i=t?(e.takenAt-t.takenAt)/1e3:0;return[o,s>=0&&i>0?s/i:e.total[o]]});return Object.fromEntries(n)}var Xn=class{samples=[];#e=new Map;add(t,n){let o={at:t,backlog:0,rateIn:0,rateOut:0,throughputIn:0,throughputOut:0};for(let[s,i]of n){let r=this.#e.get(s),a=r?.reading.takenAt===i.takenAt?r.rates:dc(i,r?.reading);
this.#e.set(s,{reading:i,rates:a}),vi.forEach(l=>o[l]+=a[l]),o.backlog+=i.total.backlog}return this.samples=[...this.samples.filter(s=>t-s.at<=3e5),o],o}},_t=new Map;function sn(e){let t=_t.get(e)??new Xn;_t.delete(e),_t.set(e,t);for(let n of[..._t.keys()].slice(0,-20))_t.delete(n);return t}var fc=3e4,Si=(e,t)=>[[e,"in"],[t,"out"]];function $c(e,t){let n=t**Math.floor(Math.log(Math.max(1,e))/Math.log(t)),o=n*10**Math.floor(Math.log10(Math.max(1,e/n)));return([1,2,5].find(s=>s*o>=e)??10)*o}function Jn({title:e,samples:t,lines:n,format:o}){let[s,i]=[t[0],t[t.length-1]],r=Math.max(fc,i.at-s.at),a=$c(1.05*Math.max(...t.flatMap(u=>n.map(([d])=>u[d]))),o===P?1024:1e3),l=u=>100-100*(i.at-u.at)/r,p=n.map(([u],d)=>{let f=$=>100-100*$[u]/a,m=t.map($=>`${l($)},${f($)}`).join(" ");return c`<g class="line-${d}">
      <polyline class="before" points="0,${f(s)} ${l(s)},${f(s)}" />
      <polygon points="${l(s)},100 ${m} 100,100" /><polyline points=${m} />
      <polyline class="now" points="100,${f(i)} 100,${f(i)}" />
    </g>`});return c`
    <section class="panel chart" aria-label=${e}>
      <h2>${e}</h2>
      <div class="legend">
        ${n.map(([u,d],f)=>c`<span class="line-${f}"><strong>${o(i[u])}</strong> ${d}</span>`)}
      </div>
      <div class="plot">
        <span class="dim">${o(a)}</span>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true"><path d="M0,0H100M0,50H100M0,100H100" />${p}</svg>
      </div>
      <div class="axis dim"><span>${q(r)} ago</span>${l(s)>50&&c`<span>collecting samples…</span>`}<span>now</span></div>
    </section>`}var rn=({samples:e})=>c`
  <div class="columns three">
    <${Jn} title="Messages per second" samples=${e} format=${D} lines=${Si("rateIn","rateOut")} />
    <${Jn} title="Bytes per second" samples=${e} format=${P} lines=${Si("throughputIn","throughputOut")} />
    <${Jn} title="Backlog" samples=${e} format=${D} lines=${[["backlog","entries"]]} />
  </div>`;var hc=92,yt=e=>e.isWell?e.connection.isUp?"good":"idle":"bad",Yn=({lag:e})=>e.messages?`${x(e.messages,"message")}, ${q(e.ageMs)}`:"None";function gc({connection:e,isWell:t}){return e.isUp?t?"Connected":"Stalled":t?"Idle":"Disconnected"}var bc=({connection:e,rateTo:t,rateFrom:n})=>e.isUp?`\u2192 ${D(t)}/s  \u2190 ${D(n)}/s`:"No connection";function an({own:e,links:t}){let n=i=>100*(i+.5)/t.length,o=(i,r)=>({left:`${i}%`,top:`${r}%`}),s=t.map((i,r)=>c`
      <div class="label" style=${o(t.length>1?56:50,n(r))}>
        <strong>${i.lag.messages?Yn(i):"No backlog"}</strong>
        <span class="dim">${bc(i)}</span>
      </div>
      <div class="place ${yt(i)}" style=${o(86,n(r))}>
        <strong>${i.name}</strong><span class="state ${yt(i)}">${gc(i)}</span>
      </div>`);return c`
    <div class="map" role="group" aria-label="Map of regions">
      <div style=${{height:`${Math.max(1,t.length)*hc}px`}}>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          ${t.map((i,r)=>c`<path class=${yt(i)} d="M14,50 H20 C32,50 28,${n(r)} 42,${n(r)} H86" />`)}
        </svg>
        <div class="place own" style=${o(t.length?14:50,50)}><strong>${e}</strong><span class="dim">This region</span></div>
        ${s}
      </div>
    </div>`}var _c=8,yc=.9,wc=[{title:"Topic",kind:"wide",cell:e=>le(e.topic)},{title:"Subscription",kind:"name",cell:e=>e.name},{title:"Consumers",kind:"number extra",cell:e=>_(e.consumers)},{title:"Backlog",kind:"number",cell:e=>_(e.backlog)}];async function vc(e){let[{byNode:t,gaps:n},o,s]=await Promise.all([_e(e,""),Ke(e,_c),Ce(e)]),[i,r]=[[...t.values()],sn(e)];return r.add(Date.now(),t),{gaps:n.length?n:o.gaps,samples:r.samples,topicCount:s.total,total:We(i.map(a=>a.total)),throttled:[...new Set(i.flatMap(
a=>a.throttled))],slowest:o.rows.filter(a=>a.backlog)}}function Sc({total:e,throttled:t},n,o){let s=[];for(let{id:l,up:p,health:u}of o?.rows??[]){let d=u?.disk?u.disk.usage/u.disk.limit:0;p||s.push(["bad",`Node ${l} is down.`,"nodes"]),d>=yc&&s.push(["warn",`The disk of node ${l} is ${_(d*100)} % full.`,"nodes"])}let[i,r]=[o?.ledgers("withoutCopies"),o?.ledgers("underReplicated")];i&&s.push(["bad",`${x(i,"ledger")} with entries that have no replica.`,"nodes"]),r&&s.push(["warn",`${x(r,"under-rep\
licated ledger")}.`,"nodes"]);for(let l of n?.links??[])l.isWell||s.push(["bad",`Region ${l.name}: ${l.state}.`,"regions"]);e.held&&s.push(["warn",`Publishing is blocked on ${x(e.held,"topic or partition","topics or partitions")}.`,"topics"]);let a=`${t.slice(0,5).join(", ")}${t.length>5?", \u2026":""}`;return a&&s.push(["warn",`${x(t.length,"tenant is","tenants are")} throttled: ${a}.`,"tenants"]),s}function ki({caller:e,scope:t}){let n=w(()=>vc(t),[t],se),o=w(async()=>t.includes("/")?null:mt(t),
[t],L),s=w(async()=>t?null:jt(),[t],L);if(!n.data)return c`<${H} title="Overview" /><${v} of=${n} />`;let{samples:i,total:r,topicCount:a,slowest:l,gaps:p}=n.data,u=Sc(n.data,o.data,s.data),d=[n,o,s].every(m=>m.data!==void 0&&!m.error)&&!p.length,f=s.data?.rows.filter(m=>m.up).length;return c`
    <${H} title="Overview" about="${t&&`${t} in `}${t?"region":"Region"} ${e.region}, Meridian ${e.version}">
      ${d&&!u.length&&C("good","Healthy")}
    <//>
    <${v} of=${{...n,error:n.error??o.error??s.error}} />
    ${u.map(([m,$,g])=>c`<${M} tone=${m}>${$} <a href=${N(g)}>See ${g}</a><//>`)}
    <div class="tiles">
      <${W} label="Topics" value=${_(a)} about="${_(r.loaded)} loaded" />
      <${W} label="Producers" value=${_(r.producers)} />
      <${W} label="Consumers" value=${_(r.consumers)} about=${x(r.subscriptions,"subscription")} />
      <${W} label="Storage" value=${P(r.stored)} about="in loaded topics" />
      ${s.data&&c`<${W} label="Nodes up" value="${f} of ${s.data.rows.length}" />`}
      ${o.data?.links.length?c`<${W} label="Replication backlog" value=${_(o.data.unreplicated.messages)} about="RPO ${q(o.data.unreplicated.ageMs)}" />`:null}
    </div>
    <${rn} samples=${i} />
    <div class="columns">
      <${J} title="Largest backlogs" tools=${c`<a href=${N("subscriptions")}>All subscriptions</a>`}>
        <${O} columns=${wc} rows=${l} id=${Qe} empty="No subscription has a backlog." />
      <//>
      ${o.data?.links.length?c`
        <${J} title="Regions" tools=${c`<a href=${N("regions")}>Details</a>`}>
          <${an} own=${e.region} links=${o.data.links} />
        <//>`:null}
    </div>`}var Ti=({what:e,advice:t})=>`Blocked: ${e}. Remedy: ${t}.`;function xi({namespace:{name:e,regions:t,home:n},own:o,onClose:s}){let[i,r]=S(t.find(h=>h!==(n?.home??o))??o),[a,l]=S(!1),p=h=>b("ui/api/switchover",{method:"POST",body:{namespace:e,to:i,redeliver:a,...h}}),u=w(()=>p({dryRun:!0}),[i,a]),d=async()=>{let{outcome:h,obstacle:T,pauseMs:y=0,redelivered:k=0}=await p({dryRun:!1});if(T)throw new Error(`${e} was not switched over. ${Ti(T)}`);if(h==="there")return`${i} was already the primary regio\
n of ${e}.`;let E=k?` ${x(k,"message")} will be redelivered.`:"";return`${i} is now the primary region of ${e}. It was unavailable for ${q(y)}.${E}`},{outcome:f,steps:m=[],obstacle:$,obstacles:g=$?[$]:[]}=u.data??{};return c`
    <${F} title="Switch over ${e}" verb="Switch over" name=${e} isReady=${f==="would"} run=${d} onClose=${s}>
      <label>New primary region
        <select value=${i} onChange=${A(r)}>${t.map(h=>c`<option value=${h}>${h}</option>`)}</select>
      </label>
      <label class="check"><input type="checkbox" checked=${a} onChange=${()=>l(!a)} />
        Do not wait for unacknowledged messages; they are redelivered (--redeliver)</label>
      <section class="plan" aria-label="Dry run">
        <header><h3>Dry run: nothing is changed yet</h3><button type="button" onClick=${u.reload}>Refresh</button></header>
        <${v} of=${u} />
        ${f==="there"&&c`<p>${i} is already the primary region.</p>`}
        <ol>${m.map(h=>c`<li>${h}</li>`)}</ol>
        ${g.map(h=>c`<${M} tone="warn">${Ti(h)}<//>`)}
      </section>
    <//>`}var kc=[{title:"To region",kind:"strong",cell:e=>e.name},{title:"State",kind:"wide",cell:e=>c`${C(yt(e),e.state)}${e.advice&&c`<p class="dim">${e.advice}</p>`}`},{title:"Replication backlog",kind:"number extra",cell:Yn},{title:"Bytes",kind:"number extra",cell:e=>P(e.lag.bytes)}],Tc=[{title:"Topic",kind:"wide",cell:e=>c`${le(e.name)}${e.trouble&&c`<p class="dim">${e.trouble}</p>`}`},{title:"To region",cell:e=>e.region},{title:"Messages",kind:"number",cell:e=>_(e.messages)},{title:"Age",kind:"numb\
er extra",cell:e=>q(e.ageMs)}];function Oi({caller:e,scope:t,query:n}){let o=n.get("search")??"",s=w(()=>mt(t),[t],se),i=w(async()=>o?mt(t,o):null,[t,o],se),[r,a]=S(null),l=c`<${H} title="Regions" about="Replication from ${e.region} to other regions. For the opposite direction, open that region's console." />`;if(!s.data)return c`${l}<${v} of=${s} />`;let{links:p,unreplicated:u,localNamespaces:d}=s.data,{namespaces:f,hasMore:m}=i.data??s.data,$=p.flatMap(y=>y.laggingTopics.map(k=>({...k,region:y.
name}))),g=[{title:"Namespace",kind:"wide",cell:y=>Wt(y.name)},{title:"Regions",kind:"extra",cell:y=>y.regions.join(", ")},{title:"Primary region",cell:y=>Ht(y.home)},{title:"Last changed",kind:"extra",cell:({home:y})=>y?.changed_ms&&`${ie(y.changed_ms)}${y.by?` by ${y.by}`:""}`}],h=y=>c`<button aria-label="Switch over ${y.name}" onClick=${()=>a(y)}>Switch over…</button>`;e.isOperator&&g.push({title:"Actions",kind:"actions",cell:h});let T=u.messages?`${x(u.messages,"message")} would be lost`:"\
no messages would be lost";return c`
    ${l}<${v} of=${s} />
    ${p.length>0&&c`<${M} tone=${u.messages&&p.some(y=>!y.isWell)?"warn":"idle"}>
      <strong>RPO ${q(u.ageMs)}.</strong> If ${e.region} failed now, ${T}.${d>0&&` This excludes ${x(d,"namespace")} without replication.`}<//>`}
    <${J} title="Links">
      <${an} own=${e.region} links=${p} />
      <${O} columns=${kc} rows=${p} empty=${c`No other region is registered: see <code>meridian admin clusters create</code>.`} />
    <//>
    <${J} title="Replicated namespaces" tools=${c`<${$e} label="Search namespaces" value=${o} />`}>
      <${O} columns=${g} rows=${f} id=${y=>y.name} empty=${o?"No namespace matches.":"No namespace is replicated."} />
      ${m&&c`<footer><span class="dim">Showing the first ${f.length}. Search to see the others.</span></footer>`}
    <//>
    ${$.length>0&&c`<${J} title="Largest replication backlogs">
      <${O} columns=${Tc} rows=${$.sort((y,k)=>k.messages-y.messages)} />
    <//>`}
    ${r&&c`<${xi} namespace=${r} own=${e.region} onClose=${()=>a(null)} />`}`}var Ei=["rateIn","rateOut","backlog","stored","producers","consumers"],Mi=e=>e.value?e.used/e.value:1,Zn=({used:e,value:t,unit:n})=>Vt(e,t,n.startsWith("bytes")?`${P(e)} of ${P(t)}${n.slice(5)}`:`${_(e)} of ${_(t)} ${n}`);async function eo(e){let[{byNode:t,gaps:n},{byNamespace:o}]=await Promise.all([_e(e,"tenants"),Ce(e)]),s=new Map;for(let[r,a]of Object.entries(o)){let[l]=r.split("/");s.set(l,(s.get(l)??0)+a)}let i=[...Ve([...t.values()].map(r=>r.tenants))].map(([r,a])=>{let l=a.map(u=>u.throttling),
p=l.flatMap(u=>u.throttles).filter(u=>u.active);return{name:r,topicCount:s.get(r)??0,total:We(a.map(u=>u.total)),isSuspended:l[0].suspended,quotas:cs(l).sort((u,d)=>Mi(d)-Mi(u)),throttles:p,throttledBy:[...new Set(p.map(u=>u.limit))]}});return{gaps:n,byNamespace:o,rows:i.sort((r,a)=>a.throttledBy.length-r.throttledBy.length||qe(r,a))}}function to({isSuspended:e,throttledBy:t,quotas:n}){return e?C("bad","Suspended"):t.length?C("warn",`Throttled: ${t.join(", ")}`):n.some(o=>o.near)?C("warn","Near \
quota"):C("good","OK")}function xc({quotas:e,throttles:t}){let n=e.find(o=>!t.length||t.some(({limit:s})=>s===o.limit&&o.near));return n?Zn(n):t.length?`${t[0].value} (${t[0].owner})`:c`<span class="dim">No quota</span>`}var Oc=[{title:"Tenant",kind:"wide",cell:e=>c`<a class="name" href=${N("tenant",{name:e.name})}>${e.name}</a>`},{title:"State",cell:to},{title:"Closest limit",kind:"extra",cell:xc},{title:"Topics",kind:"number extra",cell:e=>_(e.topicCount)},{title:"In/s",kind:"number",cell:e=>D(
e.total.rateIn)},{title:"Out/s",kind:"number extra",cell:e=>D(e.total.rateOut)},{title:"Backlog",kind:"number extra",cell:e=>_(e.total.backlog)},{title:"Storage",kind:"number extra",cell:e=>P(e.total.stored)}];function Ci({scope:e,query:t}){let n=t.get("search")??"",o=w(()=>eo(e),[e],L),s=o.data?.rows.filter(r=>r.name.toLowerCase().includes(n.trim().toLowerCase())),i=()=>[["tenant","topics","bites",...Ei],...(s??[]).map(r=>[r.name,r.topicCount,r.throttledBy.join(" "),...Ei.map(a=>r.total[a])])];
return c`
    <${H} title="Tenants" about=${o.data&&`${x(o.data.rows.length,"tenant")}. Rates, backlogs and storage cover loaded topics.`}>
      <${$e} label="Search tenants" value=${n} /><${Ne} name="tenants" rows=${i} />
    <//>
    <${v} of=${o} />
    ${s&&c`<section class="panel">
      <${O} columns=${Oc} rows=${s} id=${r=>r.name} empty="No tenant matches." />
    </section>`}`}var Ec=[{title:"Namespace",kind:"wide",cell:e=>Wt(e.name)},{title:"Topics",kind:"number",cell:e=>_(e.topics)}],Mc=[{title:"Quota",cell:e=>e.limit},{title:"Usage",kind:"wide",cell:Zn}],Cc=[{title:"Limit",kind:"wide",cell:e=>c`<strong>${e.limit}</strong> of ${e.owner}: ${e.value}<p class="dim">${e.remedy}</p>`},{title:"State",cell:e=>e.active?C("warn","Throttled"):C("idle","Ended")},{title:"Node",kind:"number extra",cell:e=>e.node},{title:"Since",kind:"extra",cell:e=>ie(e.since)},{title:"Events",kind:"\
number extra",cell:e=>_(e.times)},{title:"Longest wait",kind:"number extra",cell:e=>q(e.longestWaitMs)}],cn=(e,t,n="")=>({title:e,kind:`number ${n}`,cell:o=>c`<span class="dim extra">${_(o[`msg${t}`])} · </span>${P(o[`bytes${t}`])}`}),Ni=[{title:"Namespace",kind:"wide",cell:e=>c`${e.namespace} ${e.deleted&&c`<span class="tag">deleted</span>`}`},cn("Published","In"),cn("Delivered","Out","extra"),cn("From other regions","ReplicatedIn","extra"),cn("To other regions","ReplicatedOut","extra"),{title:"\
Storage",kind:"number",cell:e=>P(e.storedBytes)},{title:"Offloaded",kind:"number extra",cell:e=>P(e.offloadedBytes??0)}],Nc=[{title:"Namespace",kind:"wide",cell:e=>e.deleted?Ni[0].cell(e):c`<a href=${N("namespace",{name:e.namespace,tab:"functions"})}>${e.namespace}</a>`},{title:"Invocations",kind:"number",cell:e=>_(e.functionInvocations??0)},{title:"CPU time",kind:"number",cell:e=>q(e.functionCpuMs??0)},{title:"Memory, MiB-seconds",kind:"number extra",cell:e=>_(e.functionMemoryMibSeconds??0)}];function Pc({
record:e,usage:t}){let[n,o]=[e.maxFunctionCpuMillis??-1,e.maxFunctionMemoryBytes??-1],s=t.filter(r=>r.functionInvocations||r.functionMemoryMibSeconds);if(!s.length&&n<0&&o<0)return null;let i=`CPU quota: ${n<0?"none":x(n,"millicore")} \xB7 Memory quota: ${o<0?"none":P(o)}`;return c`<${J} title="Functions" tools=${c`<span class="dim">${i}</span>`}>
    <${O} columns=${Nc} rows=${s} empty="No usage recorded yet." />
  <//>`}function Lc({name:e,record:t}){let o=w(()=>b(`admin/v2/tenants/${encodeURIComponent(e)}/usage`).catch(s=>{if(s instanceof z&&s.status===404)return null;throw s}),[e],L);return o.data?c`<${J} title="Total usage">
    <${O} columns=${Ni} rows=${o.data.namespaces} empty="No usage recorded yet." />
  <//>
  <${Pc} record=${t} usage=${o.data.namespaces} />`:o.error&&c`<${v} of=${o} />`}async function Ic(e){if(!/^[^/]*[^/.][^/]*$/.test(e))throw new Error(`\u201C${e}\u201D is not a tenant name.`);let t=`admin/v2/tenants/${encodeURIComponent(e)}`,[n,o,{byNode:s},{rows:i,gaps:r,byNamespace:a}]=await Promise.all([b(t),b(`admin/v2/namespaces/${encodeURIComponent(e)}`),Me(`${t}/throttling`),eo(e)]),l=[...s].flatMap(([u,d])=>d.throttles.map(f=>({...f,node:u}))),p=o.map(u=>({name:u,topics:a[u]??0}));return{
record:n,namespaces:p,throttles:l,gaps:r,row:i.at(0)}}function Ac(e){return Array.isArray(e)?e.join(", ")||"none":typeof e=="object"&&e?Object.entries(e).map(t=>t.join(" ")).join(", "):String(e)}function Pi({caller:e,query:t}){let n=t.get("name")??"",o=w(()=>Ic(n),[n],L),{record:s,namespaces:i,throttles:r,row:a}=o.data??{};return c`
    <${H} title=${n} about=${a&&to(a)}>
      <a class="button" href=${N("topics",{search:`${n}/`})}>View topics</a>
      <${Yt} caller=${e} scope=${n} />
    <//>
    <${v} of=${o} />
    ${a&&c`
      <${Gt} total=${a.total} topicCount=${a.topicCount} />
      <${J} title="Namespaces"><${O} columns=${Ec} rows=${i} empty="No namespaces yet." /><//>
      <${J} title="Throttling"><${O} columns=${Cc} rows=${r} empty="Not throttled in the last five minutes." /><//>
      <${Lc} name=${n} record=${s} />
      <div class="columns">
        <${J} title="Quotas"><${O} columns=${Mc} rows=${a.quotas} empty="No messaging quotas are set." /><//>
        <${J} title="Configuration"><dl>${Object.entries(s).map(([l,p])=>c`<dt>${l}</dt><dd>${Ac(p)}</dd>`)}</dl><//>
      </div>`}`}var Rc=50;function Dc({path:e,row:t,onClose:n}){let o=()=>b(`${e}/${t.messageId}`,{method:"DELETE"}).then(()=>"The message was cancelled.");return c`
    <${F} title="Cancel the delayed message" verb="Cancel delivery" name=${t.messageId} run=${o} onClose=${n}>
      <p>Shared and Key_Shared subscriptions never receive it. This cannot be undone.</p>
    <//>`}function Bc({path:e,row:t,onClose:n}){let o=async i=>{let r=Date.parse(String(i.get("time")));return await b(`${e}/${t.messageId}`,{method:"PUT",body:{deliverAt:r}}),`The message is due at ${fe(r)}.`},s=fe(t.deliverAt).replace(" ","T").replace(/\.\d+$/,"");return c`
    <${Y} title="Reschedule message ${t.messageId}" verb="Reschedule" run=${o} onClose=${n}>
      <p>With a time in the past, the message is delivered now.</p>
      <label>Due time, in this browser's zone<input name="time" type="datetime-local" step="1" defaultValue=${s} required /></label>
    <//>`}function Li({topic:e,query:t,isAdmin:n}){let[o,s]=[`admin/v2/${I(e)}/delayedMessages`,t.get("after")??""],i=w(()=>b(`${o}?limit=${Rc}&after=${encodeURIComponent(s)}`),[o,s],L),{dialog:r,open:a}=V(i.reload),p=[{title:"Message ID",kind:"wide",cell:f=>f.messageId},{title:"Due at",kind:"extra",cell:f=>fe(f.deliverAt)},{title:"Due in",kind:"number",cell:f=>q(f.deliverAt-Date.now())},...n?[{title:"Actions",kind:"actions",cell:f=>Object.entries({Reschedule:Bc,Cancel:Dc}).map(([m,$])=>c`
      <button aria-label="${m} ${f.messageId}" onClick=${()=>a($,{path:o,row:f})}>${m}</button>`)}]:[]],{messages:u,next:d}=i.data??{};return c`
    <${v} of=${i} />
    ${u&&c`<${O} columns=${p} rows=${u} id=${f=>f.messageId} empty="No delayed messages." />`}
    ${(s||d)&&c`
      <footer>
        <button disabled=${!s} onClick=${()=>R({after:""})}>First page</button>
        <button disabled=${!d} onClick=${()=>R({after:d})}>Next page</button>
      </footer>`}
    ${r}`}var Uc=100,Fc=1e5,jc=new Set(["null","boolean","int","long","float","double","bytes","string"]),qc=new TextDecoder("utf-8",{fatal:!0,ignoreBOM:!0}),vt=e=>Array.from(e,t=>t.toString(16).padStart(2,"0")).join(""),Vc=e=>Number.isSafeInteger(Number(e))?Number(e):String(e),oo=e=>[6,7,8,9].map(t=>Number(e.toPrecision(t))).find(t=>Math.fround(t)===e)??e;function Wc(e,t){let n=BigInt.asIntN(e.length*8,BigInt(`0x0${vt(e)}`)),o=String(n<0?-n:n).padStart(t+1,"0");return`${n<0?"-":""}${t?`${o.slice(0,-t)}.${o.
slice(-t)}`:o}`}function Hc({logicalType:e,scale:t=0},n){return n instanceof Uint8Array?e==="decimal"&&n.length<=64&&t<=200?Wc(n,t):`0x${vt(n)}`:typeof n!="number"?n:e==="date"?ce(n*864e5).split("T")[0]:e==="timestamp-millis"?ce(n):e==="timestamp-micros"&&n>=0?ce(Math.floor(n/1e3)).replace("Z",`${String(n%1e3).padStart(3,"0")}Z`):Number.isFinite(n)?n:String(n)}function wt(e,t,n){if(Array.isArray(e))return e.forEach(s=>wt(s,t,n));if(typeof e!="object"||!e)return;if(e.name){let s=e.namespace??t,i=e.
name.includes(".")||!s?e.name:`${s}.${e.name}`;t=i.slice(0,Math.max(0,i.lastIndexOf("."))),n.set(i,{type:e,space:t})}let o=(e.fields??[]).map(s=>s.type);wt([e.type,e.items,e.values,...o],t,n)}var no=class{at=0;values=0;constructor(t,n){this.bytes=t,this.named=n,this.spaces=new Map([...n.values()].map(({type:o,space:s})=>[o,s]))}take(t){if(!(t>=0&&this.at+t<=this.bytes.length))throw new Error("it ends too early");return this.bytes.slice(this.at,this.at+=t)}long(){for(let[t,n]=[0n,0n];n<70n;n+=7n){
let[o]=this.take(1);if(t|=BigInt(o&127)<<n,o<128)return t>>1n^-(t&1n)}throw new Error("a number has no end")}choose(t){let n=Number(this.long());if(!(n in t))throw new Error(`there is no choice ${n}`);return t[n]}blocks(t){let n=[];for(let o=this.long();o!==0n;o=this.long()){o<0&&this.long();for(let s=Math.abs(Number(o));s>0;s--)n.push(t())}return n}read(t,n,o){if(o>Uc||++this.values>Fc)throw new Error("it has more values than are shown");if(Array.isArray(t))return this.read(this.choose(t),n,o+1);
if(typeof t!="string")return Hc(t,this.plain(t,this.spaces.get(t)??n,o+1));if(jc.has(t))return this.read({type:t},n,o);let s=this.named.get(`${n}.${t}`)??this.named.get(t);if(!s)throw new Error(`the schema has no type ${t}`);return this.read(s.type,n,o)}plain(t,n,o){let s=i=>this.read(i,n,o);switch(t.type){case"null":return null;case"boolean":return this.take(1)[0]!==0;case"int":case"long":return Vc(this.long());case"float":return oo(new DataView(this.take(4).buffer).getFloat32(0,!0));case"doubl\
e":return new DataView(this.take(8).buffer).getFloat64(0,!0);case"bytes":return this.take(Number(this.long()));case"string":return qc.decode(this.take(Number(this.long())));case"fixed":return this.take(t.size);case"enum":return this.choose(t.symbols);case"array":return this.blocks(()=>s(t.items));case"map":return Object.fromEntries(this.blocks(()=>[s("string"),s(t.values)]));case"record":case"error":return Object.fromEntries(t.fields.map(i=>[i.name,s(i.type)]));default:return s(t.type)}}},St=e=>JSON.
parse(e.replace(/("(?:[^"\\]|\\[^])*"?)|\/\/[^\n\r]*|\/\*[^]*?(?:\*\/|$)|^\ufeff|\0/g,(t,n)=>n??" "));function Ii(e,t){let n=new Map;wt(e,"",n);let o=new no(t,n),s=o.read(e,"",0);if(o.at<t.length)throw new Error("bytes are left over");return s}var Ai=864e5,Gc=new TextDecoder("utf-8",{fatal:!0}),tt=(e,t=0)=>Number(e.getBigInt64(t)),so=e=>ce(tt(e)),io={BOOLEAN:[1,e=>e.getInt8(0)!==0],INT8:[1,e=>e.getInt8(0)],INT16:[2,e=>e.getInt16(0)],INT32:[4,e=>e.getInt32(0)],INT64:[8,e=>e.getBigInt64(0)],FLOAT:[4,e=>oo(e.getFloat32(0))],DOUBLE:[8,e=>e.getFloat64(0)],DATE:[8,so],TIME:[8,so],TIMESTAMP:[8,so],INSTANT:[12,e=>ce(tt(e)*1e3+e.getInt32(8)/1e6)],LOCAL_DATE:[8,e=>ce(tt(e)*Ai).split("T")[0]],LOCAL_TIME:[8,e=>ce(tt(e)/1e6).slice(11,-1)],LOCAL_DATE_TIME:[
16,e=>ce(tt(e)*Ai+tt(e,8)/1e6).slice(0,-1)]},Ri=Object.keys(io),ro=e=>Uint8Array.from(atob(e),t=>t.charCodeAt(0));function ln(e,t){try{let n=new TextDecoder("utf-8",{fatal:!0}).decode(e,{stream:t});if(!/[^\P{Cc}\t\r\n]/u.test(n))return n}catch{}return`0x${vt(e)}`}function zc({data:e,properties:t={}},n){let o=(i,r)=>{let a=JSON.parse(e)[i],l=typeof a=="string"?a:JSON.stringify(a);return Di({type:t[`${i}.schema.type`]??"NONE",data:l},r)};if(t["kv.encoding.type"]==="SEPARATED")return o("value",n);let s=4+
Math.max(0,new DataView(n.buffer).getInt32(0));return`${o("key",n.slice(4,s))} \u2192 ${o("value",n.slice(s+4))}`}function Di(e,t){if(e.type==="NONE"||e.type==="BYTES")return ln(t);if(e.type==="JSON")return Gc.decode(t);if(e.type==="STRING")return new TextDecoder(e.properties?.__charset,{fatal:!0}).decode(t);if(e.type==="AVRO")return JSON.stringify(Ii(St(e.data),t));if(e.type==="KEY_VALUE")return zc(e,t);if(!Object.hasOwn(io,e.type))throw new Error("the console does not support this type");let[n,
o]=io[e.type];if(t.length!==n)throw new Error(`it has ${t.length} bytes instead of ${n}`);return String(o(new DataView(t.buffer)))}function Le(e,t){if(e.payload===null)return{text:"",note:"The value is null."};let n=ro(e.payload);if(n.length<e.size)return{text:ln(n,!0),note:`Showing the first ${P(n.length)} of ${P(e.size)}, undecoded.`};try{return{text:t?Di(t,n):ln(n)}}catch(o){return{text:ln(n),note:`Cannot decode as ${t?.type}: ${o.message}.`}}}function nt(e){try{return/^\s*[[{]/.test(e)&&!/[\d.]{16}/.
test(e)?JSON.stringify(JSON.parse(e),null,2):e}catch{return e}}var Bi=e=>new TextDecoder({fffe:"utf-16le",feff:"utf-16be"}[vt(e.slice(0,2))]).decode(e);var Qc=50,Kc=2e3,Xc=2e4,[Jc,Yc]=[50,2e3],[Zc,Ui]=[10,200],el=6,mn=e=>`admin/v2/schemas/${I(e).replace(/^[^/]*\//,"")}`,ge=async e=>(await b(`${mn(e)}/schemas`)).getSchemaResponses,Fe=(e,t,n)=>b(`${ne}/messages/${I(e)}${t?`/${Nn(t)}`:""}?${n}`);function tl({key:e,property:t,text:n,from:o=-1/0,until:s=1/0},{publishTime:i,message:r,text:a}){let[l,...p]=t.split("="),u=new Map(Object.entries(r?.properties??{}));return i>=o&&i<=s&&(!e||r?.key===e)&&(!t||(p.length?u.get(l.trim())===p.join("=").trim():u.
has(l)))&&(!n||a.toLowerCase().includes(n.toLowerCase()))}function nl({id:e,publishTime:t,producer:n,schemaVersion:o,sealed:s,messages:i},r,a){let l={id:e,partition:a,publishTime:t,producer:n};if(s)return[{...l,text:"",note:`The value cannot be shown: ${s}.`}];let p=o===null?r.at(-1):r.find(u=>u.version===o);return i.map(u=>({...l,id:u.index===null?e:`${e}:${u.index}`,message:u,schema:p,...Le(u,p)}))}function un(e,t){let[[n,o],[s,i]]=[e,t].map(r=>r.split(":").map(Number));return n<s||n===s&&o<i}
var ao=class{buffer=[];hasMore=!0;fetched=0;#e="";#t;constructor(t,n){this.topic=t,this.filter=n}#n(){let t=async(s,i)=>{if(s===void 0)return"";let{ledgerId:r,entryId:a}=await b(`admin/v2/${I(this.topic)}/messageid/${Math.max(0,s)}`);return`${Math.max(0,r)}:${a+i}`},{from:n,until:o}=this.filter;return Promise.all([t(n,-1),t(o&&o+1,0)])}async fetch(t){let[n,o]=this.#t??=await this.#n(),[s,i,{source:r}]=[n||"0:-1",this.#e||o,this.filter],a={newest:i&&`before=${i}`,oldest:`after=${this.#e||s}`}[r],
l=a===void 0?r.slice(3):null,{entries:p,covered:u=p.length,lastId:d,hasMore:f}=await Fe(this.topic,l,`limit=${t}&${a??`skip=${this.fetched}`}`);this.buffer=p,this.fetched+=u,this.#e=d??p.at(-1)?.id??this.#e;let m=r==="newest"?!un(s,this.#e):o&&!un(this.#e,o);this.hasMore=f&&u>0&&!m}},pn=class{rows=[];scanned=0;isCancelled=!1;#e;#t;constructor(t,n){this.filter=n,this.#t=t.map(o=>new ao(o,n))}get hasMore(){return this.#t.some(t=>t.hasMore||t.buffer.length>0)}async#n(){let{length:t}=this.#t,n=this.#t.
filter(i=>i.hasMore&&!i.buffer.length),o=async()=>{for(let i;!this.isCancelled&&(i=n.pop());){let r=Math.ceil((i.fetched?Yc:Jc)/t);try{await i.fetch(Math.min(Ui,Math.max(Zc,r)))}catch(a){if(t===1||!(a instanceof z&&a.status===404))throw a;i.hasMore=!1}}},s=await Promise.allSettled(Array.from({length:Math.min(el,n.length)},o));for(let i of s)if(i.status==="rejected")throw i.reason}async more(){let t=this.#t,n=this.#e??=await ge(t[0].topic),o=this.filter.source==="newest",s=this.rows.length+Qc,i=this.
scanned+Math.min(Xc,Kc*t.length),r=({buffer:[p]})=>p?o?-p.publishTime:p.publishTime:1/0,a=0,l=()=>this.rows.length<s&&this.scanned+a*Ui<i;for(;this.hasMore&&!this.isCancelled&&l();){await this.#n();let p=t.reduce((m,$)=>r($)<r(m)?$:m),u=p.buffer.shift();if(!u){a++;continue}let d=t.length>1?t.indexOf(p):void 0,f=nl(u,n,d).filter(m=>tl(this.filter,m));this.rows.push(...o?f.reverse():f),this.scanned++}}};var ol=["REAL_TOPIC","REAL_SUBSCRIPTION","ORIGIN_MESSAGE_ID","ORIGIN_MESSAGE_IDY_TIME","RECONSUMETIMES","DELAY_TIME"],sl=500,il=524288;function kt(e){let t=e?.properties.REAL_TOPIC;return t===void 0?void 0:U(t.includes("/")?t:`public/default/${t}`)?.full??t}function rl(e,t){if(e.sealed)return"encrypted, chunked or damaged";if(e.messages.some(n=>Q(kt(n)??t)!==Q(t)))return"from another topic";if(e.messages.some(n=>n.hasBinaryKey||n.payload===null))return"with an ordering key, a binary key or a nul\
l value"}var al=({payload:e,key:t,properties:n,eventTime:o})=>({payloadBase64:e,key:t,properties:Object.fromEntries(Object.entries(n).filter(([s])=>!ol.includes(s))),eventTime:o&&ce(o)});async function cl(e,t,n){for(let o=0;o<n.length;){let s=[];for(let a=0;o<n.length&&s.length<sl&&(a+=JSON.stringify(n[o]).length,!(a>il&&s.length));o++)s.push(al(n[o]));let r=(await b(`topics/${I(e)}`,{method:"POST",body:{schemaVersion:t,messages:s}})).messagePublishResults.find(a=>a.errorCode);if(r)throw new Error(
`${e} did not take a message: ${r.errorMsg}`)}}function ll(e,t,n){let o=t.find(s=>s.version===e.schemaVersion);if(!(!o||o.type==="NONE"))return n.findLast(s=>s.type===o.type&&s.data===o.data)?.version??null}async function Fi({topic:e,subscription:t,backlog:n,target:o},s,i){if(/^\.\.?$/.test(t))throw new Error("A browser cannot acknowledge on this subscription: use another.");let[r,a]=await Promise.all([ge(e),ge(o)]),l=`topics/${I(e)}/subscription/${encodeURIComponent(t)}/ack`;for(let[p,u]=[0,0];p<
n&&i();){let{entries:d,covered:f=d.length}=await Fe(e,t,`whole&skip=${u}&limit=${Math.min(100,n-p)}`);if(!f)break;p+=f,u+=f-d.length;let m=[];for(let $ of d){let g=ll($,r,a),h=rl($,o)??(g===null?"with a schema that the topic does not have":"");h||g===null?(s.left.set(h,(s.left.get(h)??0)+Math.max(1,$.messages.length)),u++):m.length&&m[m.length-1].version===g?m[m.length-1].entries.push($):m.push({version:g,entries:[$]})}for(let $ of m){let g=$.entries.flatMap(h=>h.messages);await cl(o,$.version,g),
await b(l,{method:"POST",body:{messageIds:$.entries.map(h=>h.id)}}),s.moved+=g.length}}}var ul=100,pl=500,qi=new TextEncoder,ml=new Map([["date",86400000000000n],["timestamp-millis",1000000n],["timestamp-micros",1000n]]);function Vi(e){let t=new Map;wt(e,"",t);let n=new Map([...t.values()].map(({type:o,space:s})=>[o,s]));return function o(s,i){return typeof s=="string"?t.get(`${i}.${s}`)??t.get(s)??{type:{type:s},space:i}:typeof s.type=="object"?o(s.type,i):{type:s,space:n.get(s)??i}}}function Tt(e){let t=[],n=BigInt(e)<<1n^BigInt(e)>>63n;for(;n>0x7fn;n>>=7n)t.push(Number(n&0x7fn)|
128);return[...t,Number(n)]}var co=e=>[Tt(e.length),e],ji=e=>e.length?[Tt(e.length),e,0]:0,lo=e=>typeof e=="object"&&e!==null&&!Array.isArray(e),uo=e=>typeof e=="bigint"||Number.isSafeInteger(e);function dl({logicalType:e},t){if(uo(t)||typeof t=="string"&&/^-?\d+$/.test(t))return BigInt(t);let n=ml.get(e),o=typeof t=="string"&&/^\d{4}-\d\d-\d\d/.test(t)?Date.parse(t):NaN;if(!n||Number.isNaN(o))return;let s=/\.\d{3}(\d{1,3})/.exec(t)?.[1].padEnd(3,"0")??0;return(BigInt(o)*1000000n+BigInt(s)*1000n)/
n}function fl({logicalType:e,scale:t=0,size:n},o){let s=/^0x((?:[\da-f]{2})*)$/i.exec(o)?.[1]??(o===""?"":void 0),[,i,r=""]=/^(-?\d+)(?:\.(\d+))?$/.exec(o)??[];if(e==="decimal"&&i&&r.length<=t){let a=BigInt(i+r.padEnd(t,"0")),l=n??1;for(;BigInt.asIntN(l*8,a)!==a;)l++;s=BigInt.asUintN(l*8,a).toString(16).padStart(l*2,"0")}return s===void 0?void 0:Uint8Array.from(s.match(/../g)??[],a=>parseInt(a,16))}function Wi(e,t){switch(e.type){case"null":return t===null?[]:void 0;case"boolean":return typeof t==
"boolean"?Number(t):void 0;case"int":case"long":{let n=dl(e,t);return n!==void 0&&BigInt.asIntN(e.type==="int"?32:64,n)===n?Tt(n):void 0}case"float":case"double":return typeof t=="number"||typeof t=="bigint"?new Uint8Array((e.type==="float"?Float32Array:Float64Array).of(Number(t)).buffer):void 0;case"string":return typeof t=="string"?co(qi.encode(t)):void 0;case"enum":return e.symbols.includes(t)?Tt(e.symbols.indexOf(t)):void 0;case"bytes":case"fixed":{let n=fl(e,t);return e.type==="bytes"?n&&co(
n):n?.length===e.size?n:void 0}}}function $l(e,t){return e.logicalType||e.type==="bytes"||e.type==="fixed"?t!==null:e.type==="long"?uo(t)||Number.isInteger(t):!(e.type==="int"&&typeof t=="string")&&Wi(e,t)!==void 0}function hl(e,t){return e.type==="enum"?`one of ${e.symbols.join(", ")}`:e.type==="long"&&Number.isInteger(t)?"a long, without a decimal point or an exponent":!e.logicalType&&(e.type==="bytes"||e.type==="fixed")?`${e.size??"any"} bytes in hexadecimal, such as "0x01ff"`:e.logicalType??
e.type}function gl(e,t){let n=typeof t=="string"&&!/^0x/.test(t)&&!e.some(s=>s.symbols),o=({type:s,logicalType:i})=>uo(t)?s==="int"||s==="long":n&&s==="string"&&!i;return[...e.keys()].sort((s,i)=>Number(o(e[i]))-Number(o(e[s])))}function bl(e,t){let[n,...o]=lo(t)?Object.keys(t):[],s=e.findIndex(({type:i,space:r})=>i.name?[i.name,`${r}.${i.name}`].includes(n):i.type===n);return s<0||o.length?[]:[[s,t[n]]]}function Hi(e,t,{checkOnly:n}={}){let o=Vi(e);function s(r,a,l,p,u){let{type:d,space:f}=o(r,
a),m=h=>new Error(p.length?`${p.join(".")}: ${h}`:h);if(p.length>ul)throw new Error("it is nested too deeply");let $=(h,T,y)=>s(h,f,T,[...p,String(y)]);if(Array.isArray(d)){let h,T=d.map(E=>o(E,f)),k=(u?[...d.keys()]:gl(T.map(E=>E.type),l)).map(E=>[E,l]);for(let[E,ye]of n?k:[...k,...bl(T,l)])try{return[Tt(E),s(d[E],f,ye,p,u)]}catch(ke){(d[E]!=="null"||!h)&&(h=ke)}throw h}if(d.type==="array"&&Array.isArray(l))return ji(l.map((h,T)=>$(d.items,h,T)));if(d.type==="map"&&lo(l))return ji(Object.keys(l).
map(h=>[co(qi.encode(h)),$(d.values,l[h],h)]));if(d.fields&&lo(l)){let h=d.fields,T=Object.keys(l).find(y=>!h.some(k=>k.name===y));if(T!==void 0)throw m(`unknown field \u201C${T}\u201D`);return h.map(y=>{if(Object.hasOwn(l,y.name))return $(y.type,l[y.name],y.name);if(!("default"in y)&&![y.type].flat().includes("null"))throw m(`missing field \u201C${y.name}\u201D`);return s(y.type,f,y.default??null,[...p,y.name],!0)})}let g=n?$l(d,l)?[]:void 0:Wi(d,l);if(g===void 0)throw m(l===void 0?"missing val\
ue":`expected ${hl(d,l)}`);return g}let i=r=>typeof r=="number"?[r]:Array.isArray(r)?r.flatMap(i):[...r];return Uint8Array.from(i(s(e,"",t,[])))}function Gi(e){let t=Vi(e),n=pl;function o(s,i,r){let{type:a,space:l}=t(s,i);if(--n<0||r.includes(a))return null;if(Array.isArray(a))return o(a.find(u=>u!=="null")??"null",l,r);if(a.type==="array")return[o(a.items,l,r)].filter(u=>u!==null);if(a.fields){let u=d=>[d.name,d.default??o(d.type,l,[...r,a])];return Object.fromEntries(a.fields.map(u))}if(a.type===
"fixed")return`0x${"00".repeat(Math.min(a.size,64))}`;let p={null:null,boolean:!1,string:"",bytes:"0x00",map:{},enum:a.symbols?.[0]};return Object.hasOwn(p,a.type)?p[a.type]:0}return o(e,"",[])}var po=e=>btoa(Array.from(e,t=>String.fromCharCode(t)).join("")),dn=e=>t=>{let n=e*8;if(!/^-?\d+$/.test(t)||BigInt.asIntN(n,BigInt(t))!==BigInt(t))throw new Error(`expected a ${n}-bit integer`);return new Uint8Array(BigInt64Array.of(BigInt(t)).buffer,0,e).reverse()},zi=e=>t=>{if(!t||Number.isNaN(Number(t)))throw new Error("expected a number");return new Uint8Array(e.of(Number(t)).buffer).reverse()},Qi={BOOLEAN:e=>{if(e!=="true"&&e!=="false")throw new Error("expected true or false");return Uint8Array.
of(+(e==="true"))},INT8:dn(1),INT16:dn(2),INT32:dn(4),INT64:dn(8),FLOAT:zi(Float32Array),DOUBLE:zi(Float64Array)},mo=({type:e,properties:t})=>e==="STRING"?/^utf-?8$/i.test(t?.__charset??"utf-8"):["JSON","AVRO",...Object.keys(Qi)].includes(e);function Ki({type:e,data:t}){try{return e==="AVRO"||e==="JSON"?JSON.stringify(Gi(St(t)),null,2):""}catch{return""}}function _l(e){try{return Bt(e)}catch(t){throw new Error(`The value is not valid JSON: ${t.message}`,{cause:t})}}function Xi(e,t,n){if(t==="bas\
e64")return{payloadBase64:e.replace(/\s/g,"")};let o=t==="schema"?n?.type:void 0,s=t==="json"||o==="JSON"||o==="AVRO"?_l(e):void 0;if(!n||!o||o==="STRING"||o==="JSON"&&!n.data)return{payload:e};try{let i=Qi[o]?.(e.trim())??Hi(St(n.data),s,{checkOnly:o==="JSON"});return o==="JSON"?{payload:e}:{payloadBase64:po(i)}}catch(i){throw new Error(`The value does not match the schema: ${i.message}.`,{cause:i})}}var fn=new EventTarget,yl=["STRING","JSON"];function wl(e){if(!e)return[["text","Text"],["json","JSON"],["base64","Binary (Base64)"]];let t=`${e.type} schema, version ${e.version}`,n=["base64",`Already encoded (Base64) for the ${t}`];return mo(e)?[["schema",t],n]:[n]}function vl(e){let n=e.split(/\r?\n/).filter(o=>o.trim()).map(o=>{let[s,...i]=o.split("=");if(!s.trim()||!i.length)throw new Error(`The property \u201C${o}\u201D is not written as name=value.`);return[s.trim(),i.join("=").trim()]});
return Object.fromEntries(n)}async function Sl(e,t,n){let o=t&&yl.includes(t.type),s=po(new TextEncoder().encode(t?.data)),r={valueSchema:o?{type:t.type,schema:s,properties:t.properties}:void 0,schemaVersion:t?.version,messages:[n]},a=await b(`topics/${I(e)}`,{method:"POST",body:r}).catch(d=>{throw d instanceof z&&t&&!o&&/SchemaValidationEnforced/.test(d.message)?new Error(`This topic enforces its schema, and the HTTP API cannot declare one of type ${t.type}. Use a Pulsar client. The server said\
: ${d.message}`):d}),[{errorCode:l,errorMsg:p,messageId:u}]=a.messagePublishResults;if(l)throw new Error(p);return u}function kl({topic:e,onClose:t}){let n=w(()=>ge(e),[e]),o=n.data?.at(-1),s=o&&!["NONE","BYTES"].includes(o.type)?o:void 0,i=wl(s),[r,a]=S(""),[l]=i.find(([$])=>$===r)??i[0],[p,u]=S(void 0),d=p??(s&&l==="schema"?Ki(s):""),f=e.startsWith("persistent:"),m=async $=>{let[g,h,T]=["key","properties","delay"].map(E=>String($.get(E)??"")),y=await Sl(e,s,{...Xi(d,l,s),key:g||void 0,properties:vl(
h),deliverAfterMs:T.trim()&&en(T,Se)||void 0});if(fn.dispatchEvent(new Event("published")),!f)return"Published. A non-persistent topic assigns no message ID.";let k=Number(y.split(":")[2]);return c`Published as <code>${y}</code>${k>=0&&` to partition ${k}`}.`};return c`
    <${Y} title="Publish to ${U(e)?.local}" verb="Publish" repeats isReady=${!!n.data} run=${m} onClose=${t}>
      ${n.error&&c`<${v} of=${n} />`}
      <${Z} label="Format">
        <select value=${l} onChange=${A(a)}>${i.map(([$,g])=>c`<option value=${$}>${g}</option>`)}</select>
      <//>
      ${s&&!mo(s)&&c`<${M} tone="idle">The console cannot encode values of this ${s.type} schema. Paste an encoded value, or use a Pulsar client.<//>`}
      <${Z} label="Value" hint=${l==="schema"&&s?.type==="AVRO"&&"Enter JSON. It is checked against the schema and encoded as Avro."}>
        <textarea rows="6" autofocus ...${G} value=${d} onInput=${A(u)} />
      <//>
      <div class="pair">
        <${Z} label="Key" hint="Optional. It selects the partition."><input name="key" ...${G} /><//>
        ${f&&c`<${Z} label="Delay" hint="Optional. Only shared subscriptions wait."><input name="delay" placeholder="30 s" ...${G} /><//>`}
      </div>
      <${Z} label="Properties"><textarea name="properties" rows="2" placeholder="name=value, one per line" ...${G} /><//>
    <//>`}function Ji({topic:e,reload:t}){let{dialog:n,open:o}=V(t);return c`<button class="primary" onClick=${()=>o(kl,{topic:e})}>Publish…</button>${n}`}var $n="redrive";async function Tl(e){for(let t of e){let n=kt((await Fe(t,null,"limit=1")).entries[0]?.messages[0]);if(n)return Q(n)}return""}function xl({topic:e,parts:t,stats:n,onClose:o}){let s=Object.keys(n.subscriptions).filter(h=>n.subscriptions[h].isDurable),[i,r]=S(s.includes($n)?$n:s[0]??$n),a=w(()=>Tl(t),[e]),[l,p]=S(void 0),[u,d]=S(0),f=X(!0);oe(()=>()=>{f.current=!1},[]);let m=U((l??a.data??"").trim()),$=async()=>{if(!m||Q(m.full)===Q(e))throw new Error("The target must be a differe\
nt topic.");if(!m.full.startsWith("persistent://"))throw new Error("The target must be a persistent topic.");let h={moved:0,left:new Map},T=()=>(d(h.moved),f.current);try{let{partitions:k}=await b(`admin/v2/${I(m.full)}/partitions`);k||await b(`admin/v2/${I(m.full)}/stats`),await b(ut(e,i),{method:"PUT",body:"earliest"}).catch(E=>{if(!(E instanceof z&&E.status===409))throw E});for(let E of t){let{msgBacklog:ye,consumers:ke}=(await b(`admin/v2/${I(E)}/stats`)).subscriptions[i];if(ke.length)throw new Error(
`Subscription ${i} has consumers: stop them, or choose another.`);await Fi({topic:E,subscription:i,backlog:ye,target:m.full},h,T)}}catch(k){throw new Error(`${me(k)} (${_(h.moved)} redriven; the rest remain in the backlog.)`,{cause:k})}let y=[...h.left].map(([k,E])=>` Skipped: ${_(E)} ${k}.`);return`Redrove ${x(h.moved,"message")} to ${m.full}.${y.join("")}`},g=h=>c`<option value=${h}>
    ${h} (${s.includes(h)?`${_(n.subscriptions[h].msgBacklog)} in backlog`:"new, starts at the oldest message"})</option>`;return c`
    <${F} title="Redrive dead letters" verb="Redrive" name=${m?.full.replace(/^persistent:\/\//,"")??"\u2026"}
      isReady=${!!m} run=${$} onClose=${o}>
      <p>Each message is published again and then acknowledged here. <strong>Every subscription</strong> of the target receives it again.
        Messages from another topic are skipped. Closing this dialog stops the redrive.</p>
      <label>Subscription
        <select value=${i} onChange=${A(r)}>${[...new Set([...s,$n])].map(g)}</select>
      </label>
      <label>Target topic<input value=${l??a.data??""} placeholder="tenant/namespace/topic" onInput=${A(p)} /></label>
      ${a.error&&c`<${M} tone="bad">${a.error}<//>`}
      ${u>0&&c`<p role="status">${_(u)} redriven so far.</p>`}
    <//>`}function hn(e){let[t,n]=S(!1);return c`<button onClick=${()=>n(!0)}>Redrive…</button>${t&&c`<${xl} ...${e} onClose=${()=>{n(!1),e.reload()}} />`}`}var fo=(e,t,n,o)=>b(`${ut(e,t)}/${n}`,{method:"POST",body:o});function Ol({topic:e,isWhole:t,name:n,onClose:o}){let[s,i]=S(t?"some":"all");return c`
    <${F} title="Skip messages" verb="Skip" name=${n} run=${async a=>{let l=Number(a.get("entries"));return await fo(e,n,s==="all"?"skip_all":`skip/${l}`),s==="all"?"The backlog was skipped.":`Skipped up to ${x(l,"entry","entries")}.`}} onClose=${o}>
      <p>Skipped messages count as acknowledged and are never delivered to this subscription. An entry is one message, or one batch.</p>
      <label>Messages to skip
        <select value=${s} onChange=${A(i)}>
          <option value="some" disabled=${!t}>The oldest entries${!t&&" (choose a partition first)"}</option>
          <option value="all">The whole backlog</option>
        </select>
      </label>
      ${s==="some"&&c`<label>Entries<input name="entries" type="number" min="1" max="1000000000" defaultValue="1" required /></label>`}
    <//>`}function $o({topic:e,isWhole:t,name:n,id:o,onClose:s}){let[i,r]=S(o?"id":"time");return c`
    <${F} title="Seek" verb="Seek" name=${n} run=${async l=>{if(i==="id"){let[p,u,d]=String(l.get("id")).split(":");await fo(e,n,"resetcursor",{ledgerId:p,entryId:u,batchIndex:d})}else await fo(e,n,`resetcursor/${i==="time"?Date.parse(String(l.get("time"))):0}`);return"The subscription was moved. Its consumers reconnect and continue from the new position."}} onClose=${s}>
      <p>Messages before the new position are skipped. Messages after it are delivered, even if they were acknowledged.</p>
      <label>To
        <select value=${i} onChange=${A(r)}>
          <option value="time">A time</option>
          <option value="earliest">The oldest stored message</option>
          <option value="id" disabled=${!t}>A message${!t&&" (choose a partition first)"}</option>
        </select>
      </label>
      ${i==="time"&&c`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
      ${i==="id"&&c`<label>Ledger:entry, or ledger:entry:index in a batch
        <input name="id" pattern="[0-9]+:[0-9]+(:[0-9]+)?" defaultValue=${o} required /></label>`}
    <//>`}function El({topic:e,name:t,onClose:n}){return c`
    <${F} title="Delete the subscription" verb="Delete" name=${t} run=${()=>b(ut(e,t),{method:"DELETE"}).then(()=>"The subscription was deleted.")} onClose=${n}>
      <p>Its cursor and backlog are lost. Deletion fails while consumers are connected.</p>
    <//>`}var Yi=e=>ze(e.consumers.length,e.msgBacklog,e.blockedSubscriptionOnUnackedMsgs);function Ml(e){let{"jms.selector":t,"jms.filtering":n}=e.subscriptionProperties??{};return c`<bdi>${e.name}</bdi> ${e.isReplicated&&c`<span class="tag">replicated</span>`}
    ${t&&n!=="false"&&c`<p class="dim">Filter: <code>${t}</code></p>`}
    <div class="phone">${Yi(e)}</div>`}function Zi({topic:e,parts:t,stats:n,reload:o}){let[s,i]=S(null),r=()=>{i(null),o()},l=[{title:"Subscription",kind:"wide",cell:Ml},{title:"Type",kind:"extra",cell:u=>u.type==="None"?"":u.type},{title:"State",kind:"extra",cell:Yi},{title:"Backlog",kind:"number strong",cell:u=>_(u.msgBacklog)},{title:"Unacked",kind:"number extra",cell:u=>_(u.unackedMessages)},{title:"Delayed",kind:"number extra",cell:u=>_(u.msgDelayed)},{title:"Out/s",kind:"number extra",cell:u=>D(
u.msgRateOut)},{title:"Last ack",kind:"extra",cell:u=>ie(u.lastAckedTimestamp)},{title:"Actions",kind:"actions",cell:({name:u,isDurable:d})=>d&&e.startsWith("persistent:")&&c`
      <a class="button" aria-label="Peek ${u}" href=${N("topic",{name:e,tab:"messages",source:`of:${u}`})}>Peek</a>
      ${Object.entries({Skip:Ol,Seek:$o,Delete:El}).map(([f,m])=>c`
        <button aria-label="${f} ${u}" onClick=${()=>i({Action:m,name:u})}>${f}</button>`)}`}],p=Object.entries(n.subscriptions).map(([u,d])=>({...d,name:u}));return c`
    <${O} columns=${l} rows=${p} id=${u=>u.name} empty="No subscriptions." />
    ${s&&c`<${s.Action} topic=${e} isWhole=${t[0]===e} name=${s.name} onClose=${r} />`}`}var er=["source","key","property","text","from","until"],Cl=300;function Nl(e,t){let[n,o,s,i,r,a]=er.map($=>t.get($)??""),[l,p]=S({}),[u,d]=S(0),f=async $=>{p({scan:$,isBusy:!0});let g=await $.more().then(()=>{},me);p(h=>h.scan===$?{scan:$,error:g}:h)};oe(()=>{let $={from:Date.parse(r)||void 0,until:Date.parse(a)+999||void 0},g=new pn(e,{source:/^(oldest$|of:.)/.test(n)?n:"newest",key:o,property:s,text:i,...$});return f(g),()=>{g.isCancelled=!0}},[e[0],e.length,n,o,s,i,r,a,u]);let m=()=>d($=>$+1);
return oe(()=>(fn.addEventListener("published",m),()=>fn.removeEventListener("published",m)),[]),{...l,more:f,restart:m}}function Pl({query:e,subscriptions:t,restart:n}){let o=ae(r=>{let a=er.map(l=>{let p=String(r.get(l));return[l,l==="property"?p.trim():p]});a.every(([l,p])=>p===(e.get(l)??""))?n():R(Object.fromEntries(a))}),s=(r,a,l)=>c`<label>${a}<input name=${r} defaultValue=${e.get(r)??""} ...${l} /></label>`,i=[["","Newest first"],["oldest","Oldest first"],...t.map(r=>[`of:${r}`,`Backlog \
of ${r}`])];return c`
    <form class="filters" onSubmit=${o}>
      <label>Source
        <select name="source">
          ${i.map(([r,a])=>c`<option value=${r} defaultSelected=${r===e.get("source")}>${a}</option>`)}
        </select>
      </label>
      ${s("key","Key")}${s("property","Property",{placeholder:"name=value"})}${s("text","Value contains")}
      ${s("from","From",{type:"datetime-local",step:1})}${s("until","Until",{type:"datetime-local",step:1})}
      <button class="primary">Search</button>
    </form>`}function ho({row:{partition:e,publishTime:t,producer:n,message:o,schema:s,text:i,note:r}}){let a=[["Partition",e?.toString()],["Published",fe(t)],["Producer",n],["Event time",o?.eventTime&&fe(o.eventTime)],["Key",o?.key],["Size",o&&P(o.size)],["Schema",s&&`${s.type}, version ${s.version}`]].filter(([,u])=>u),l=u=>c`<dl>${u.map(([d,f])=>c`<dt>${d}</dt><dd>${f}</dd>`)}</dl>`,p=Object.entries(o?.properties??{});return c`
    ${l(a)}
    ${p.length>0&&c`<h3>Properties</h3>${l(p)}`}
    ${r&&c`<${M} tone="idle">${r}<//>`}
    ${i&&c`<pre tabindex="0" aria-label="Value">${nt(i)}</pre>`}`}function Ll({row:e,subscriptions:t,onSeek:n,onClose:o}){return c`
    <${An} title="Message ${e.id}" onClose=${o}>
      <${ho} row=${e} />
      <footer>
        ${t.length>0&&c`
          <form class="tools" onSubmit=${ae(s=>n(String(s.get("name"))))}>
            <select name="name" aria-label="Subscription">${t.map(s=>c`<option value=${s}>${s}</option>`)}</select>
            <button>Seek to here…</button>
          </form>`}
        <button onClick=${Rn}>Close</button>
      </footer>
    <//>`}function go({rows:e}){let t=({id:o,partition:s,publishTime:i,producer:r,message:a,text:l})=>[o,ce(i),r,a?.key,JSON.stringify(a?.properties),l,s],n=["id","published","producer","key","properties","value","partition"];return c`<${Ne} name="messages" rows=${()=>[n,...e.map(t)]} />`}function bo({rows:e,parts:t,subscriptions:n,empty:o}){let{dialog:s,open:i}=V(),r=l=>{i(Ll,{row:l,subscriptions:n,onSeek:u=>i($o,{topic:t[l.partition??0],isWhole:!0,name:u,id:l.id})})},a=[{title:"Message ID",cell:l=>c`<button class="link" aria-label="Message ${l.
id}" onClick=${()=>r(l)}>${l.id}</button>`},...t.length>1?[{title:"Partition",kind:"number extra",cell:l=>l.partition}]:[],{title:"Published",kind:"extra",cell:l=>fe(l.publishTime)},{title:"Key",kind:"name extra",cell:l=>l.message?.key},{title:"Value",kind:"value",cell:l=>l.text.slice(0,Cl)||c`<span class="dim">${l.note}</span>`},{title:"Size",kind:"number extra",cell:l=>l.message&&P(l.message.size)}];return c`<${O} columns=${a} rows=${e} empty=${o} />${s}`}function tr(e){let{parts:t,stats:n,query:o}=e,
{scan:s,isBusy:i,error:r,more:a,restart:l}=Nl(t,o),p=Object.keys(n.subscriptions).filter($=>n.subscriptions[$].isDurable),u=s?.rows??[],d=x(s?.scanned??0,"entry","entries"),f=`${x(u.length,"message")} in ${d}${t.length>1?` of ${_(t.length)} partitions`:""}`,m=s?.hasMore?`No match in the first ${d}. Load more to continue the search.`:"No messages found.";return c`
    <${Pl} key=${String(o)} query=${o} subscriptions=${p} restart=${l} />
    ${r&&c`<${M} tone="bad">${r}<//>`}
    <${bo} key="table ${o}" rows=${u} parts=${t} subscriptions=${p}
      empty=${i||!s?"Loading\u2026":r?"":m} />
    <footer>
      <span class="dim" role="status">${i?"Loading\u2026":`${f}${s?.hasMore?"; there are more":""}.`}</span>
      ${u.some($=>kt($.message))&&c`<${hn} ...${e} />`}
      <${go} rows=${u} />
      <button disabled=${i||!s?.hasMore} onClick=${()=>s&&a(s)}>Load more</button>
    </footer>`}async function Il(e,t){if(!t)return{};let[n,o]=await Promise.all([b(`${ne}/key/${I(e)}?key=${encodeURIComponent(t)}`),ge(e)]);if(!n.message)return{isDeleted:n.isDeleted};let{schemaVersion:s,sealed:i,message:r}=n,a=s===null?o.at(-1):o.find(p=>p.version===s),l=i?{text:"",note:`The value cannot be shown: ${i}.`}:Le(r,a);return{row:{...n,schema:a,...l}}}function nr({topic:e,query:t}){let n=t.get("key")??"",o=w(()=>Il(e,n),[e,n]),s=ae(l=>{let p=String(l.get("key"));p===n?o.reload():R({key:p})}),{row:i,
isDeleted:r}=o.data??{},a=r?"This key was deleted.":"The topic has no value for this key.";return c`
    <form key=${n} class="filters" onSubmit=${s}>
      <label>Key<input name="key" ...${G} defaultValue=${n} required /></label>
      <button class="primary">Look up</button>
    </form>
    <${v} of=${o} />
    ${i&&c`<div class="details"><h3>Message ${i.id}</h3><${ho} row=${i} /></div>`}
    ${o.data&&!i&&c`<p class="empty" role="status">${n?a:"Enter a key to see its latest value."}</p>`}`}var _o=["AVRO","JSON","PROTOBUF","PROTOBUF_NATIVE","KEY_VALUE"],Al='{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}';function Rl({topic:e,versions:t,onClose:n}){let o=t.at(-1),[s,i]=S(o?.type??"AVRO"),[r,a]=S(nt(o?.data??"")),l=_o.includes(s),p=async f=>{let m=f.currentTarget.files?.[0];m&&a(Bi(new Uint8Array(await m.arrayBuffer())))},u=async()=>{let f=o&&r===nt(o.data)?o.data:r,m={type:s,schema:l?f:s===o?.type?o.data:"",properties:s===o?.type?o.properties:{}},{version:$}=(await b(
`${mn(e)}/schema`,{method:"POST",body:m})).version;return t.some(g=>g.version===$)?`This schema is already registered as version ${$}.`:`Registered version ${$}.`},d=new Set([..._o,"STRING",...Ri,s]);return c`
    <${Y} title="Upload schema" verb="Upload" run=${u} onClose=${n}>
      <${Z} label="Type">
        <select value=${s} onChange=${A(i)}>${[...d].map(f=>c`<option value=${f}>${f}</option>`)}</select>
      <//>
      ${l&&c`
        <${Z} label="Definition" hint="AVRO and JSON both take an Avro definition. It must pass the topic's compatibility check.">
          <textarea rows="14" required placeholder=${Al} ...${G} value=${r} onInput=${A(a)} />
        <//>
        <${Z} label="Load from a file"><input type="file" accept=".avsc,.json" onChange=${p} /><//>`}
    <//>`}function Dl({topic:e,versions:t,onClose:n}){let o=async()=>{await b(`${mn(e)}/schema`,{method:"DELETE"})};return c`
    <${F} title="Delete schema" verb="Delete" name=${U(Q(e))?.local} run=${o} onClose=${n}>
      <p>This deletes ${x(t.length,"version")}. The topic then accepts any schema, including one that its consumers cannot read.</p>
    <//>`}function or({topic:e}){let t=w(()=>ge(e),[e],L),[n,o]=S(""),{dialog:s,open:i}=V(()=>(o(""),t.reload())),r=t.data??[],a=r.find(u=>String(u.version)===n)??r.at(-1),l=a&&[["Type",a.type],["Registered",fe(a.timestamp??0)],...Object.entries(a.properties??{})],p=u=>c`<option value=${u.version}>Version ${u.version}${u===r.at(-1)?" (latest)":""}</option>`;return c`
    <${v} of=${t} />
    ${t.data&&c`
      <header>
        <div>${a&&c`<select aria-label="Version" value=${a.version} onChange=${A(o)}>${r.toReversed().map(p)}</select>`}</div>
        <div class="tools">
          ${a&&c`<button onClick=${()=>i(Dl,{topic:e,versions:r})}>Delete schema…</button>`}
          <button onClick=${()=>i(Rl,{topic:e,versions:r})}>Upload schema…</button>
        </div>
      </header>
      ${l?c`<dl>${l.map(([u,d])=>c`<dt>${u}</dt><dd>${d}</dd>`)}</dl>`:c`<p class="empty">This topic has no schema.</p>`}
      ${a&&_o.includes(a.type)&&c`<pre tabindex="0" aria-label="Schema definition">${nt(a.data)}</pre>`}`}
    ${s}`}var ot="Values whose schema version could not be determined are shown undecoded. The Messages tab decodes stored messages.",Bl=87380;function Ul(e){let t=[0n],n=0n;for(let s of ro(e))t[t.length-1]|=BigInt(s&127)<<n,n=s<128?0n:n+7n,s<128&&t.push(0n);let o=s=>{let i=t.findIndex((r,a)=>a%2===0&&r===BigInt(s<<3));return i<0?-1:Number(BigInt.asIntN(64,t[i+1]))};return{position:`${o(1)}:${o(2)}`,partition:o(3),index:o(4)}}function sr(e){let{position:t,partition:n,index:o}=Ul(e.messageId),i={id:o<0?t:`${t}\
:${o}`,partition:n<0?void 0:n,publishTime:Date.parse(e.publishTime),text:""},r=e.error??(e.encryptionContext?"it is encrypted":e.chunk&&"it is a chunk of a large message");if(r)return{position:t,row:{...i,note:`The value cannot be shown: ${r}.`}};let a=e.payload??"",l=a.length/4*3-a.slice(-2).replace(/[^=]/g,"").length,p={key:e.key??null,properties:e.properties,eventTime:Date.parse(e.eventTime)||null,size:l};return{position:t,row:{...i,message:p},value:{size:l,payload:a.slice(0,Bl)}}}function gn({
row:e,value:t},n){if(!t)return e;let s=(n??[]).map(i=>({schema:i,...Le(t,i)})).filter(i=>!i.note);return!n||s.some(({text:i})=>i!==s[0].text)?{...e,...Le(t),note:ot}:s.length>1?{...e,text:s[0].text}:{...e,...s[0]??Le(t,n.at(-1))}}var Fl=1e3,jl=3e3,xt=class{#e=new Map;#t=0;#n=0;#o=0;get ms(){return performance.now()-this.#n<jl?this.#o:0}record(t,n){let[o,s]=[this.#e.get(t),performance.now()];if(this.#o=this.ms,this.#n=s,o&&un(n,o.position)){this.#o=Math.max(this.#o,s-o.at);return}o&&(this.#o=n===o.position?s-o.at:0),this.#e.delete(t),s>=this.#t&&!t.startsWith("non-persistent:")&&this.#i(t)}async#i(t){this.#t=1/0;let n=await b(`admin/v2/${I(t)}/lastMessageId`).catch(()=>null);n&&this.#e.set(t,{position:`${n.ledgerId}:${n.entryId}`,
at:performance.now()}),this.#t=performance.now()+Fl}};var yo=500,ql=1e4,Vl=2e3,Wl=16<<20,ir=1e3,Hl=5e3,Gl=500,[zl,Ql]=[6,200],Kl=({type:e})=>e==="AVRO"||e==="KEY_VALUE",bn=class{rows=[];received=0;isConnected=!1;isDeleted=!1;lag=new xt;warning="";error="";filter=()=>!0;#e=[];#t=0;#n;#o=[];#i=!1;#s;#m=0;#a=!1;#r={start:0,messages:0,bytes:0};constructor(t){this.topic=t}async connect(){try{await this.#l(),await this.#d()}catch(o){return this.#f(o),this.#p()}if(this.#a)return;let t=new URL(`../ws/v2/reader/${I(this.topic)}?messageId=latest&receiverQueu\
eSize=100`,location.href);t.protocol=t.protocol.replace("http","ws"),re.get("token")&&t.searchParams.set("token",re.get("token"));let n=this.#s=new WebSocket(t);n.onopen=()=>[this.isConnected,this.error]=[!0,""],n.onmessage=({data:o})=>this.#b(o),n.onclose=({reason:o})=>this.#_(o)}stop(){this.#a=!0,clearTimeout(this.#m),this.#u()}async#d(){let{partitions:t}=await b(`admin/v2/${I(this.topic)}/partitions`);(this.isDeleted||t!==(this.#n??t))&&(this.warning="The topic was recreated or repartitioned,\
 so the tail has restarted. Messages may be missing."),[this.#n,this.isDeleted]=[t,!1]}#f(t){let n=t instanceof z&&t.status===404;this.error=n?"The topic no longer exists. The tail restarts if it is created again.":me(t),n&&([this.isDeleted,this.warning]=[!0,""])}#c({partition:t}){return this.#n?`${this.topic}-partition-${t}`:this.topic}async#l(){this.#t=performance.now(),this.#e=await ge(this.topic)}#u(){this.#s&&(this.#s.onopen=this.#s.onmessage=this.#s.onclose=null),this.#s?.close(),[this.isConnected,
this.lag]=[!1,new xt]}#p(){this.#a||(this.#m=setTimeout(()=>this.connect(),this.error?3*ir:ir))}#$(t){this.received++,this.filter(t)&&this.rows.push(t)>yo&&this.rows.shift()}async#h(){for(this.#i=!0;this.#o.length&&!this.#a;){let t=this.#o.splice(0),n=await this.#l().then(()=>this.#e,()=>{}),o=t.map(r=>gn(r,n)),s=n?t.filter((r,a)=>o[a].note===ot):[],i=await this.#g(s);t.forEach((r,a)=>{let l=n?.find(({version:p})=>p===i.get(r));this.#$(l?gn(r,[l]):o[a])}),await new Promise(r=>setTimeout(r,Gl))}this.#i=
!1}async#g(t){let n=new Map,o=async i=>{let r=t.filter(({row:m})=>this.#c(m)===i),[a,l]=r[r.length-1].position.split(":").map(Number),[p,u]=r[0].position.split(":").map(Number),d=Math.min(Ql,a===p?l+1-u:1/0),{entries:f}=await Fe(i,null,`limit=${d}&before=${a}:${l+1}`);for(let m of r)n.set(m,f.find(({id:$})=>$===m.position)?.schemaVersion)},s=[...new Set(t.map(({row:i})=>this.#c(i)))];return await Promise.allSettled(s.slice(0,zl).map(o)),n}#b(t){let[n,o]=[JSON.parse(t),performance.now()],s=sr(n);
if(this.#i||this.#e.some(Kl)?(this.#o.push(s),this.#i||this.#h()):(this.#$(gn(s,this.#e)),o-this.#t>Hl&&this.#l().catch(()=>{})),this.lag.record(this.#c(s.row),s.position),o-this.#r.start>1e3&&(this.#r={start:o,messages:0,bytes:0}),this.#r.bytes+=t.length,++this.#r.messages<Vl&&this.#r.bytes<Wl&&this.lag.ms<ql)return this.#s?.send(JSON.stringify({messageId:n.messageId}));this.warning="Messages arrived faster than the console can show them, so some were skipped.",this.#u(),this.#p()}async#_(t){let n=this.
isConnected;if(this.#u(),n)this.warning=`The connection was interrupted${t&&` (${t})`}, so messages may be missing.`;else try{await this.#d(),await b(`topics/${I(this.topic)}?from=latest&max=1&wait=1`),this.error="The WebSocket connection failed. If there is a proxy, it must forward WebSocket requests for /ws/."}catch(o){this.#f(o)}this.#p()}};var Xl=250,Jl=2e3;function rr({isDeleted:e,isConnected:t,lag:n}){return e?["bad","Stopped"]:t?n.ms<Jl?["good","Live"]:["warn",`At least ${Math.floor(n.ms/1e3)} s behind`]:["warn","Connecting\u2026"]}var Yl=e=>t=>!e||[t.text,t.message?.key].some(n=>n?.toLowerCase().includes(e.toLowerCase()));function ar({topic:e,parts:t}){let n=Mn(()=>new bn(e),[e]),[,o]=S(""),[s,i]=S(""),[r,a]=S(null);oe(()=>{n.connect();let f=setInterval(()=>o(String([n.received,rr(n),n.warning,n.error])),Xl);return()=>(clearInterval(
f),n.stop())},[n]),n.filter=Yl(s);let l=(r??n).rows.filter(n.filter).reverse(),p=()=>a(r?null:{rows:[...n.rows],received:n.received}),u=()=>{Object.assign(n,{rows:[],received:0,warning:""}),a(r&&{rows:[],received:0}),o("")},d=r?C("idle",`Paused, ${_(n.received-r.received)} new`):C(...rr(n));return c`
    <header>
      <span role="status">${d}</span>
      <div class="tools">
        <input class="filter" aria-label="Filter" placeholder="Key or value contains" ...${G} value=${s} onInput=${A(i)} />
        <button onClick=${p}>${r?"Resume":"Pause"}</button>
        <button onClick=${u}>Clear</button>
      </div>
    </header>
    ${n.error&&c`<${M} tone="bad">${n.error}<//>`}
    ${n.warning&&c`<${M} tone="warn">${n.warning}<//>`}
    ${l.some(f=>f.note===ot)&&c`<${M} tone="warn">${ot}<//>`}
    <${bo} rows=${l} parts=${t} subscriptions=${[]} empty=${n.error?"":"Waiting for new messages\u2026"} />
    <footer>
      <span class="dim">${x(n.received,"message")} received. The newest ${yo} are kept.</span>
      <${go} rows=${l} />
    </footer>`}var Zl=20,cr=[{title:"Address",kind:"extra",cell:e=>e.address.replace(/^\//,"")},{title:"Client",kind:"extra name",cell:e=>e.clientVersion},{title:"Connected",kind:"extra",cell:e=>ie(Date.parse(e.connectedSince))}],eu=[{title:"Producer",kind:"wide",cell:e=>e.producerName},{title:"In/s",kind:"number",cell:e=>D(e.msgRateIn)},{title:"Bytes/s",kind:"number",cell:e=>P(e.msgThroughputIn)},{title:"Access",kind:"extra",cell:e=>e.accessMode},...cr],tu=[{title:"Consumer",kind:"wide",cell:e=>c`${e.consumerName} ${e.
blockedConsumerOnUnackedMsgs&&C("warn","Blocked: too many unacked")}`},{title:"Subscription",kind:"name",cell:e=>e.subscription},{title:"Out/s",kind:"number",cell:e=>D(e.msgRateOut)},{title:"Unacked",kind:"number",cell:e=>_(e.unackedMessages)},{title:"Permits",kind:"number extra",cell:e=>_(e.availablePermits)},{title:"Last ack",kind:"extra",cell:e=>ie(e.lastAckedTimestamp)},...cr],wo=(e,t)=>t.exec(e.metadata??"")?.[1]??"";function nu(e){return e.bookkeeperDeleted?"Object store":e.offloaded?"Disk\
s and object store":"Disks"}var ou=[{title:"Ledger",cell:e=>e.ledgerId},{title:"State",cell:e=>wo(e,/state=(\w+)/).toLowerCase()},{title:"Replicas",kind:"wide",cell:e=>e.underReplicated?C("warn","Under-replicated"):wo(e,/writeQuorumSize=(\d+)/)},{title:"Nodes",cell:e=>[...new Set(e.metadata?.match(/\[.*?\]/g)?.join().match(/\d+/g))].join(", ")},{title:"Created",kind:"extra",cell:e=>e.metadata&&ie(Number(wo(e,/ctime=(\d+)/)))},{title:"Stored in",cell:nu},{title:"Entries",kind:"number",cell:e=>_(e.
entries)},{title:"Size",kind:"number",cell:e=>P(e.size)}],lr=e=>Object.entries(e.subscriptions).flatMap(([t,n])=>n.consumers.map(o=>({...o,subscription:t}))),su=({stats:e})=>c`<${O} columns=${eu} rows=${e.publishers} empty="No producers are connected." />`,iu=({stats:e})=>c`<${O} columns=${tu} rows=${lr(e)} empty="No consumers are connected." />`;function ur({parts:[e]}){let t=w(()=>b(`admin/v2/${I(e)}/internalStats?metadata=true`),[e]),n=(o,s)=>s||o.entries>0?o:{...o,entries:t.data.currentLedgerEntries,
size:t.data.currentLedgerSize};return c`<${v} of=${t} />
    ${t.data&&c`<${O} columns=${ou} rows=${t.data.ledgers.toReversed().map(n)} empty="No ledgers yet." />`}`}var ru=[{tab:"",title:"Subscriptions",Tab:Zi,count:e=>Object.keys(e.subscriptions).length},{tab:"producers",title:"Producers",Tab:su,count:e=>e.publishers.length},{tab:"consumers",title:"Consumers",Tab:iu,count:e=>lr(e).length},{tab:"messages",title:"Messages",Tab:tr,persistentOnly:!0},{tab:"key",title:"Key lookup",Tab:nr,persistentOnly:!0},{tab:"delayed",title:"Delayed",Tab:Li,persistentOnly:!0},
{tab:"tail",title:"Live tail",Tab:ar},{tab:"schema",title:"Schema",Tab:or},{tab:"policies",title:"Policies",Tab:$i,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:oi,adminOnly:!0},{tab:"ledgers",title:"Ledgers",Tab:ur,persistentOnly:!0}],au=e=>({takenAt:performance.now(),total:{rateIn:e.msgRateIn,rateOut:e.msgRateOut,throughputIn:e.msgThroughputIn,throughputOut:e.msgThroughputOut,messagesIn:e.msgInCounter,messagesOut:e.msgOutCounter,bytesIn:e.bytesInCounter,bytesOut:e.bytesOutCounter,backlog:Object.
values(e.subscriptions).reduce((t,n)=>t+n.msgBacklog,0)}});async function cu(e){let t=Q(e),n=b(`admin/v2/${I(t)}/partitions`),{partitions:o}=await(t===e?n:n.catch(()=>({partitions:0}))),s=Array.from({length:o},(l,p)=>`${t}-partition-${p}`),i=o>0&&t===e,r=await b(`admin/v2/${I(e)}/${i?"partitioned-stats?perPartition=false":"stats"}`),a=sn(e);return a.add(Date.now(),new Map([[0,au(r)]])),{stats:r,samples:a.samples,all:s,parts:i?s:[e]}}function lu(e){return e.lastOffloadFailureTimeStamp>e.lastOffloadSuccessTimeStamp?
C("warn","Offloading fails"):e.offloadedStorageSize>0&&`${P(e.offloadedStorageSize)} offloaded`}function uu({stats:e,sample:t}){let n=e.oldestBacklogMessageAgeSeconds;return c`
    <div class="tiles">
      <${W} label="Rate in" value="${D(t.rateIn)}/s" about="${P(t.throughputIn)}/s" />
      <${W} label="Rate out" value="${D(t.rateOut)}/s" about="${P(t.throughputOut)}/s" />
      <${W} label="Backlog" value=${_(t.backlog)} about=${n>0&&`oldest ${q(n*1e3)} ago`} />
      <${W} label="Storage" value=${P(e.storageSize??0)} about=${lu(e)} />
      ${Object.entries(e.replication).map(([o,s])=>c`
        <${W} label="Replication backlog to ${o}" value=${_(s.replicationBacklog??0)} about=${s.connected?"Connected":C("bad","Disconnected")} />`)}
    </div>`}function pr({caller:e,query:t}){let n=U(t.get("name")??""),o=n?.full??t.get("name")??"",{star:s}=Gn(e),[i,r]=S(se),a=w(()=>cu(o),[o],i),l=a.data?.parts.length??0;oe(()=>r(Math.max(se,l*Zl)),[l]);let p=e.isOperator||e.tenants.includes(n?.tenant??""),u=ru.filter(k=>(p||!k.adminOnly)&&(n?.domain==="persistent"||!k.persistentOnly)),d=u.find(k=>k.tab===t.get("tab"))??u[0],{stats:f,samples:m=[],all:$=[],parts:g=[]}=a.data??{},h={topic:o,parts:g,stats:f,query:t,isAdmin:p,reload:a.reload},T=A(
k=>location.hash=N("topic",{name:k,tab:d.tab})),y=n&&`${n.tenant}/${n.namespace}`;return c`
    <${H} title=${c`<bdi>${n?.local??o}</bdi>`}
      about=${y&&c`${n?.domain} topic in <a href=${N("namespace",{name:y})}>${y}</a>`}>
      ${n&&s($.length?Q(o):o)}
      ${$.length>0&&c`
        <select aria-label="Partition" value=${o} onChange=${T}>
          <option value=${Q(o)}>All ${x($.length,"partition")}</option>
          ${$.map((k,E)=>c`<option value=${k}>Partition ${E}</option>`)}
        </select>`}
      ${f&&/-DLQ$|dead/i.test(Q(n?.local??""))&&c`<${hn} ...${h} />`}
      ${f&&c`<${Ji} ...${h} />`}
    <//>
    <${v} of=${a} />
    ${f&&c`
      ${f.publishingHeld&&c`<${M} tone="warn">${f.publishingHeld}<//>`}
      <${uu} stats=${f} sample=${m.at(-1)} />
      <section class="panel">
        <${Ge} label="Topic sections" view="topic" name=${o} shown=${d.tab}
          tabs=${u.map(k=>({...k,badge:k.count&&_(k.count(f))}))} />
        ${d.Tab===ur&&g.length>1&&c`<${M} tone="idle">This is partition 0; choose another above.<//>`}
        <${d.Tab} ...${h} />
      </section>
      ${d.count&&c`<${rn} samples=${m} />`}`}`}var mr="admin/v3/transactions",vo=3;async function pu(){return Object.values(await b(`${mr}/slowTransactions/0?positions=false`)).sort((t,n)=>t.openTimestamp-n.openTimestamp)}function mu({row:e,onClose:t}){let n=`${mr}/abortTransaction/${e.txnId.slice(1,-1).replace(",","/")}`,o=()=>b(n,{method:"POST"}).then(()=>"The transaction was aborted.");return c`
    <${F} title="Abort the transaction" verb="Abort" name=${e.txnId} run=${o} onClose=${t}>
      <p>Its messages are never delivered, the messages that it acknowledged are redelivered, and its client's commit fails.</p>
    <//>`}function du(e){let t=Object.keys({...e.producedPartitions,...e.ackedPartitions});return c`${t.slice(0,vo).map(n=>c`<div>${le(n)}</div>`)}
    ${t.length>vo&&c`<span class="dim">and ${_(t.length-vo)} more</span>`}`}function dr(){let e=w(pu,[],L),{dialog:t,open:n}=V(e.reload),o=e.data,s=[{title:"Transaction",cell:i=>i.txnId},{title:"State",kind:"extra",cell:i=>C(i.status==="OPEN"?"good":"warn",i.status)},{title:"Role",kind:"name extra",cell:i=>c`<bdi>${i.owner}</bdi>`},{title:"Topics",kind:"wide extra",cell:du},{title:"Open for",kind:"number",cell:i=>q(Date.now()-i.openTimestamp)},{title:"Times out in",kind:"number extra",cell:i=>i.
status==="OPEN"&&q(i.openTimestamp+i.timeoutAt-Date.now())},{title:"Actions",kind:"actions",cell:i=>i.status==="OPEN"&&c`<button aria-label="Abort ${i.txnId}" onClick=${()=>n(mu,{row:i})}>Abort</button>`}];return c`
    <${H} title="Transactions" about="Consumers of a topic wait at the first message of its oldest open transaction." />
    <${v} of=${e} />
    ${o&&c`
      <${J} title=${x(o.length,"open transaction")}>
        <${O} columns=${s} rows=${o} id=${i=>i.txnId} empty="No transactions are open." />
      <//>`}
    ${t}`}var fu=3e4,So=["auto","light","dark"],$u=[{view:"overview",title:"Overview",depth:2,Page:ki},{view:"topics",title:"Topics",depth:2,Page:_i},{view:"topic",under:"topics",title:"Topic",depth:2,Page:pr},{view:"namespace",under:"topics",title:"Namespace",depth:2,Page:yi},{view:"function",under:"topics",title:"Function",depth:2,Page:Ts},{view:"subscriptions",title:"Subscriptions",depth:2,Page:Qt},{view:"transactions",title:"Transactions",depth:0,Page:dr},{view:"regions",title:"Regions",depth:1,Page:Oi},
{view:"tenants",title:"Tenants",depth:1,Page:Ci},{view:"tenant",under:"tenants",title:"Tenant",depth:1,Page:Pi},{view:"nodes",title:"Nodes",depth:0,Page:wi}];function _n(e,t,n=lt){xe(()=>(n.addEventListener(e,t),()=>n.removeEventListener(e,t)),[])}function hu(){let[e,t]=S(!1);_n("offline",()=>t(!0)),_n("online",()=>t(!1));let n=w(()=>b("ui/api/build"),[e],e?1e3:fu).data,o=X(n);return o.current??=n,e?c`<${M} tone="bad">
      The server is not responding. This page reconnects automatically; if the node stays down, open another node's console.
    <//>`:n&&n!==o.current&&c`<${M} tone="warn">
    The server version has changed. <button onClick=${()=>location.reload()}>Reload the page</button>
  <//>`}function gu(){let[e,t]=S(document.documentElement.dataset.theme||"auto");return c`<button class="quiet" onClick=${()=>{let o=So[(So.indexOf(e)+1)%So.length];je.set("theme",document.documentElement.dataset.theme=o),t(o)}}>Theme: ${e}</button>`}function bu(e){let t=e.target.closest("input, select, textarea, dialog");if(e.key!=="/"||t||e.ctrlKey||e.metaKey)return;e.preventDefault();let n=document.querySelector("input[type=search]");n?n.focus():location.hash=N("topics")}function fr(e,t){let n=e.
isOperator?[""]:[...e.tenants,...e.namespaces];return{scopes:n,scope:n.includes(t)?t:n.at(0)}}function _u({caller:e,logOut:t}){let{view:n,query:o}=ds(),[s,i]=S(re.get("scope")),{scopes:r,scope:a}=fr(e,s),l=a===""?0:a?.split("/").length??2,p=$u.filter(g=>g.depth>=l&&(a!==void 0||g.view.startsWith("topic"))),u=p.find(g=>g.view===n)??p[0],d=X(null),f=o.get("name");_n("keydown",bu,document),oe(()=>{document.title=`${f??u.title} \xB7 ${e.region} \xB7 Meridian`,d.current?.focus({preventScroll:!0}),scrollTo(
0,0)},[u,f]);let m=A(g=>{re.set("scope",g),i(g)}),$=g=>c`<a href=${N(g.view)} aria-current=${g.view===(u.under??u.view)?"page":void 0}>${g.title}</a>`;return c`
    <header class="top">
      <a class="brand" href=${N("overview")}><img src="icon.svg" alt="" />Meridian <span class="tag">${e.region}</span></a>
      <nav aria-label="Views">${p.filter(g=>!g.under).map($)}</nav>
      <div class="tools">
        ${r.length>1&&c`
          <select aria-label="Tenant or namespace" value=${a} onChange=${m}>
            ${r.map(g=>c`<option value=${g}>${g}</option>`)}
          </select>`}
        <${gu} />
        ${e.role!==null&&c`<button class="quiet" onClick=${t}>Log out <bdi class="extra">${e.role}</bdi></button>`}
      </div>
    </header>
    <main ref=${d} tabindex="-1"><${u.Page} key="${a} ${f}" caller=${e} scope=${a} query=${o} /></main>`}async function yu(){let[e]=await Promise.all([b(`${ne}/caller`),Ut()]),{scope:t}=fr(e,re.get("scope"));return t!==void 0&&_e(t,"").catch(()=>{}),e}function wu({logOut:e}){let t=w(yu,[]);return t.data?c`<${_u} caller=${t.data} logOut=${e} />`:c`<main><${v} of=${t} /></main>`}function vu(){let[e,t]=S(null);return _n("expired",({detail:o})=>{let s=re.get("token")&&`Your session has ended: ${o}. \
Enter a new token to continue.`;t(i=>i??s)}),c`
    <div class="banner"><${hu} /></div>
    ${e===null?c`<${wu} logOut=${()=>{re.set("token",""),t("")}} />`:c`<${xs} prompt=${e} onDone=${()=>t(null)} />`}`}document.documentElement.dataset.theme=je.get("theme");Bo(c`<${vu} />`,document.body);
