// Generated from console/src by `npm run bundle`. Holds preact 11.3.0 (MIT) and htm 3.1.1 (Apache-2.0): see LICENSES.txt.
var M,Yt,uo,ae,ft,Ve,Jt,je,Xt,$t,ht,po,Te=Symbol.for("pv"),Fe={},ze=[],mo=/^m(i|n|o|s|text|space)$/,Qt=Array.isArray,_t=ze.slice,me=Object.assign;function pe(e){e&&e.parentNode&&e.remove()}function Zt(e,t,n){var o,r,s,i={},a=arguments.length;for(s in t)s=="key"?o=t[s]:s=="ref"&&typeof e!="function"?r=t[s]:i[s]=t[s];return a>2&&(i.children=a>3?_t.call(arguments,2):n),xe(e,i,o,r,null)}function xe(e,t,n,o,r){var s={type:e,props:t,key:n,ref:o,__k:null,__:null,__b:0,__e:null,__c:null,constructor:Te,__v:r||++Yt,__i:-1,__u:0};return!r&&M.vnode&&M.vnode(s),s}function qe(e){return e.children}function He(e,t){this.props=e,this.context=t,this.__g=0}function fe(e,t){if(t!=null){for(var n;t<e.__k.length;t++)if((n=e.__k[t])&&n.__e)return n.__e;if(typeof e.type!="function"||e.props.__P)return null}return e.__&&fe(e.__,e.__i+1)}function Gt(e){(8&e.__g||(e.__g|=8,ae.push(e),Ve++))&&ft==M.debounceRendering||((ft=M.debounceRendering)||queueMicrotask)(en)}function en(){try{for(var e,t,n,o,r,s,i,a=1;ae.length;)if(M.__k&&M.__k(),ae.length>a&&ae.sort(Jt),e=ae.shift(),
a=ae.length,e&&8&e.__g&&(r=e.__P)&&(o=(t=e.__v).__e,s=[],i=[],(n=me({constructor:Te},t)).__v=t.__v+1,M.vnode&&M.vnode(n),gt(r,n,t,e.__n,r.namespaceURI,32&t.__u?[o]:null,s,o||fe(t),32&t.__u,i),n.__v=t.__v,n.__.__k[n.__i]=n,sn(s,n,i),t.__=t.__e=null,n.__e!=o))for(;(n=n.__)&&n.__c&&!n.props.__P;)n.__e=null,n.__k.some(function(d){return d&&(n.__e=d.__e)})}finally{(Ve=ae.length)&&(ft||queueMicrotask)(en)}}function tn(e,t,n,o,r,s,i,a,d,p,l){var f,m,u,$,g,h,w,_=o.__k||ze;for(Qt(t)||(t=[t]),d=fo(n,t,_,d,
h=t.length),f=0;f<h;f++)(u=n.__k[f])!=null&&(m=~u.__i&&_[u.__i]||Fe,u.__i=f,w=gt(e,u,m,r,s,i,a,d,p,l),$=u.__e,(m.ref!=u.ref||8&m.__u)&&(m.ref&&bt(m.ref,null,u,m),u.ref&&l.push(u.ref,u.__c||$,u)),g=g||$,!(4&u.__u)||u.__v&&d&&d==m.__e&&typeof u.type=="function"?typeof u.type=="function"&&w!==void 0?d=w:$&&(d=$.nextSibling):d=nn(u,d,e,!m.__v),m.__&&(m.__=m.__e=null),u.__u&=-21);return n.__e=g,d}function fo(e,t,n,o,r){var s,i,a,d,p,l,f,m,u,$=n.length,g=$,h=0,w=0,_=e.__k=Array(r);for(s=0;s<r;s++)(i=t[s])!=
null&&typeof i!="boolean"&&typeof i!="function"?(typeof i!="object"||i.constructor===String?i=_[s]=xe(null,i):Qt(i)?i=_[s]=xe(qe,{children:i}):i.constructor===Te&&i.__b?i=_[s]=xe(i.type,i.props,i.key,i.ref,i.__v):_[s]=i,d=s+h,i.__=e,i.__b=e.__b+1,a=null,~(p=i.__i=ho(i,n,d,g))&&(g--,(a=n[p])&&(a.__u|=2)),a&&a.__v?(i.__u|=16,p==d-1?h--:p==d+1?h++:p!=d&&(p>d?h--:h++,w=1)):(~p||(r>$?h--:r<$&&h++),typeof i.type!="function"&&(i.__u|=4))):_[s]=null;if(w){for(l=[],f=[],s=0;s<r;s++)if((i=_[s])&&16&i.__u){
for(h=0,m=l.length;h<m;)l[u=h+m>>1]<i.__i?h=u+1:m=u;l[h]=i.__i,f[s]=h+1}for(h=l.length;s--;)f[s]&&(f[s]==h?h--:_[s].__u|=4)}if(g)for(s=0;s<$;s++)!(a=n[s])||2&a.__u||(a.__e==o&&(o=fe(a)),wt(a,a));return o}function nn(e,t,n,o){var r,s,i,a,d;if(typeof e.type=="function"){if(e.props.__P)return t;if(r=e.__k)for(s=0;s<r.length;s++)(i=r[s])&&(i.__=e,t=nn(i,t,n,!1));return t}for(t&&!t.parentNode&&(t=fe(e))&&!t.parentNode&&(t=null),a=e.__e,d=t;d&&d.nodeType==8;)d=d.nextSibling;for(a!=d&&(!o&&n.moveBefore&&
a.parentNode?n.moveBefore(a,t):n.insertBefore(a,t||null)),t=a;(t=t&&t.nextSibling)&&t.nodeType==8&&!t.data.startsWith("$s"););return t}function ho(e,t,n,o){var r,s=e.key,i=e.type,a=t[n],d=a&&!(2&a.__u);if(a===null&&s==null||d&&s==a.key&&i==a.type)return n;if(o>(d?1:0)){for(r=n-1;r>=0;r--)if((a=t[r])&&!(2&a.__u)&&s==a.key&&i==a.type)return r;for(r=n+1;r<t.length;r++)if((a=t[r])&&!(2&a.__u)&&s==a.key&&i==a.type)return r}return-1}function Kt(e,t,n){n==null&&(n=""),t[0]=="-"?e.setProperty(t,n):e[t]=n}function Ue(e,t,n,o,r){var s,i;if(t=="style")if(typeof n=="string")e.style.cssText=n;else{if(typeof o=="string"&&(e.style.cssText=o=""),
o)for(t in o)n&&t in n||Kt(e.style,t);if(n)for(t in n)o&&n[t]===o[t]||Kt(e.style,t,n[t])}else if(t[0]=="o"&&t[1]=="n")typeof n!="function"&&(n=null),(e.__e||(e.__e={}))[t]=n,n&&typeof o=="function"||(i=ht[t]||(ht[t]=$o(t)),(e.__a||(e.__a={}))[t]=$t,s=t!=(t=t.replace(Xt,"$1")),(t=t.slice(2))[0]<"a"&&(t=t.toLowerCase()),n?e.addEventListener(t,i,s):e.removeEventListener(t,i,s));else{if(r=="http://www.w3.org/2000/svg")t=t.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(t!="width"&&t!="heigh\
t"&&t!="href"&&t!="list"&&t!="form"&&t!="tabIndex"&&t!="download"&&t!="rowSpan"&&t!="colSpan"&&t!="role"&&t!="popover"&&t in e)try{return void(e[t]=n??"")}catch{}if(typeof n=="function")return;n==null||n===!1&&t[4]!="-"?e.removeAttribute(t):e.setAttribute(t,t=="popover"&&n==1?"":n)}}function $o(e){return function(t){var n=this.__e;if(n){if(n=n[e],t[je]==null)t[je]=$t++;else if(t[je]<this.__a[e])return;return n(M.event?M.event(t):t)}}}function gt(e,t,n,o,r,s,i,a,d,p){var l,f,m,u,$,g,h,w,_,y,x,Se,
Be,Ft,ue,zt,ie,de,ne=t.type;if(t.constructor!==Te)return null;128&n.__u&&(d=32&n.__u,l=n.__c.__z)&&(t.__u|=d,f=s=[],l.nodeType==8?a=We(l,s):s.push(l),a=s[0]||a),(l=M.__b)&&l(t);e:if(typeof ne=="function"){m=i.length;try{if(w=t.props,_=(l=ne.prototype)&&l.render,y=(l=ne.contextType)&&o[l.__c],x=l?y?y.props.value:l.__:o,(u=n.__c)?(t.__c=u,2&u.__g&&(u.__g|=1)):(_?t.__c=u=new ne(w,x):(t.__c=u=new He(w,x),u.constructor=ne,u.render=go),y&&y.sub(u),u.state||(u.state={}),u.__n=o,u.__g|=8,u.__h=[],u.__k=
[]),_&&(u.__s||(u.__s=u.state),ne.getDerivedStateFromProps&&(u.__s==u.state&&(u.__s=me({},u.__s)),me(u.__s,ne.getDerivedStateFromProps(w,u.__s)))),$=u.props,g=u.state,u.__v=t,n.__c){if(w!==$&&_&&!ne.getDerivedStateFromProps&&u.componentWillReceiveProps&&u.componentWillReceiveProps(w,x),t.__v==n.__v&&!(8&u.__g)||!(4&u.__g)&&u.shouldComponentUpdate&&u.shouldComponentUpdate(w,u.__s,x)===!1){t.__v!=n.__v&&(u.props=w,u.state=u.__s,u.__g&=-9),t.__e=n.__e,t.__k=n.__k,t.__k.some(function(G){G&&(G.__=t)}),
ze.push.apply(u.__h,u.__k),u.__k=[],u.__h.length&&i.push(u),a=fe(n);break e}u.componentWillUpdate&&u.componentWillUpdate(w,u.__s,x),_&&u.componentDidUpdate&&u.__h.push(function(){u.componentDidUpdate($,g,h)})}else _&&!ne.getDerivedStateFromProps&&u.componentWillMount&&u.componentWillMount(),_&&u.componentDidMount&&u.__h.push(u.componentDidMount);u.context=x,u.props=w,u.__P=e,u.__g&=-5,Se=M.__r,Be=_?1:25;do u.__g&=-9,Se&&Se(t),l=u.render(u.props,u.state=u.__s,u.context);while(8&u.__g&&--Be);_&&(ze.
push.apply(u.__h,u.__k),u.__k=[]),u.state=u.__s,u.getChildContext&&(o=me({},o,u.getChildContext())),_&&n.__c&&u.getSnapshotBeforeUpdate&&(h=u.getSnapshotBeforeUpdate($,g)),Ft=l&&l.type===qe&&l.key==null?l.props.children:l,w.__P&&(l=a,r=(e=w.__P).namespaceURI,d=s=null,n.props&&n.props.__P!=e&&(n.__k.some(function(G){G&&wt(G,G)}),n.__k=null),a=n.__k&&fe(n,0)),a=tn(e,Ft,t,n,o,r,s,i,a,d,p),w.__P&&(t.__e=null,a=l),t.__u&=-161,f&&f.some(pe),u.__h.length&&i.push(u),1&u.__g&&(u.__g&=-4)}catch(G){if(i.length=
m,t.__v=null,d||s)if(G&&G.then){if(t.__u|=128|d,s){for(~(ie=s.indexOf(a||void 0))||(ie=s.length);(de=s[ie-1])&&de.nodeType==8;)ie--;for(;ie<s.length;ie++)if(de=s[ie])if(s[ie]=null,ue){if(de==zt)break}else{if(de.nodeType!=8)break;de.data.startsWith("$s")&&(zt=We(ue=de))}}if(!ue){for(;a&&a.nodeType==8&&a.nextSibling;)a=a.nextSibling;ue=a}(l=We(ue=t.__c.__z||(t.__c.__z=ue)))?(t.__e=ue,a=l):t.__e=a,a=a&&a.nextSibling}else s&&s.some(pe);else t.__e=n.__e;t.__k||(t.__k=n.__k||[]),t.__k.some(function(qt){
qt&&(qt.__=t)}),G&&G.then||on(t),(l=n.__c)&&l.__v!=t&&((t.__c=l).__v=t),M.__e(G,t,n)}}else a=t.__e=_o(n.__e,t,n,o,r,s,i,d,p,e);return(l=M.diffed)&&l(t),a}function We(e,t){if(e&&e.nodeType==8&&e.data.startsWith("$s"))for(var n=1;e=e.nextSibling;){if(e.nodeType==8){if(e.data.startsWith("$s"))n++;else if(e.data.startsWith("/$s")&&!--n)return e}t&&t.push(e)}}function on(e){e&&(e.__c&&(e.__c.__g|=4),e.__k&&e.__k.some(on))}function sn(e,t,n){for(var o=0;o<n.length;)bt(n[o++],n[o++],n[o++]);M.__c&&M.__c(
t,e),e.some(function(r){try{e=r.__h,r.__h=[],e.some(function(s){s.call(r)})}catch(s){M.__e(s,r.__v)}})}function _o(e,t,n,o,r,s,i,a,d,p){var l,f,m,u,$,g,h,w,_=n.props||Fe,y=t.props,x=t.type;if(x=="svg"?r="http://www.w3.org/2000/svg":x=="math"?r="http://www.w3.org/1998/Math/MathML":r||(r="http://www.w3.org/1999/xhtml"),s){for(l=0;l<s.length;l++)if(($=s[l])&&(x?$.localName==x:$.nodeType==3)){e=$,s[l]=null;break}}if(!e){if(w=p.ownerDocument||document,!x)return w.createTextNode(y);e=w.createElementNS(
r,x,y.is?y:p),a&&(M.__m&&M.__m(t,s),a=!1),s=null}if(x){if(p=x=="template"&&e.content||e,s=x=="textarea"&&y.defaultValue!=null?null:s&&_t.call(p.childNodes),!a&&s)for(_={},l=0;l<e.attributes.length;l++)_[($=e.attributes[l]).name]=$.value;for(l in _)$=_[l],l=="dangerouslySetInnerHTML"?m=$:l=="children"||l in y||l=="value"&&"defaultValue"in y||l=="checked"&&"defaultChecked"in y||Ue(e,l,null,$,r);for(l in y)$=y[l],l=="children"?u=$:l=="dangerouslySetInnerHTML"?f=$:l=="value"?g=$:l=="checked"?h=$:a&&
typeof $!="function"||_[l]===$||Ue(e,l,$,_[l],r);f?(a||m&&(f.__html==m.__html||f.__html==e.innerHTML)||(e.innerHTML=f.__html),t.__k=[]):(m&&(e.textContent=""),(x=="foreignObject"||r=="http://www.w3.org/1998/Math/MathML"&&mo.test(x))&&(r="http://www.w3.org/1999/xhtml"),tn(p,u,t,n,o,r,s,i,s?s[0]:n.__k&&fe(n,0),a,d),s&&s.some(pe)),a&&x!="textarea"||(l="value",x=="progress"&&g==null?e.removeAttribute(l):g==null||g===e[l]&&(x!="progress"||g)||Ue(e,l,g,_[l],r),l="checked",h!=null&&h!=e[l]&&Ue(e,l,h,_[l],
r))}else _===y||a&&e.data==y||(e.data=y);return e}function bt(e,t,n,o){try{typeof e=="function"?t?t.__x=e(t)||1:o&&(o=o.__c||o.__e)&&(t=o.__x)&&(o.__x=null,typeof t=="function"?t():e(null)):e.current=t}catch(r){M.__e(r,n)}}function wt(e,t,n){var o,r,s,i;if(M.unmount&&M.unmount(e),!(o=e.ref)||o.current&&o.current!=e.__e||bt(o,null,t,e),o=e.__c){if(o.componentWillUnmount)try{o.componentWillUnmount()}catch(a){M.__e(a,t)}o.__P=o.__n=null}if(o=e.__k)for(i=0;i<o.length;i++)o[i]&&wt(o[i],t,typeof e.type!=
"function"||n&&!e.props.__P);n||((o=e.__c)&&(o=o.__z)&&(r=We(o,s=[]))&&(o==e.__e&&s.some(pe),pe(r),pe(o)),pe(e.__e)),e.__e=e.__c=e.__=null}function go(e,t,n){return this.constructor(e,n)}function rn(e,t){var n,o,r,s;M.__&&M.__(e,t),t.nodeType==9&&(t=t.documentElement),o=(n=e&&32&e.__u)?null:t.__k,t.__k=xe(qe,{children:[e]}),r=[],s=[],gt(t,t.__k,o||Fe,Fe,t.namespaceURI,o?null:t.firstChild?_t.call(t.childNodes):null,r,o?o.__e:t.firstChild,n,s),sn(r,t.__k,s),t.__k.props.children=null}M={__e:function(e,t,n,o){for(var r,s,i;t=t.__;)if((r=t.__c)&&(t=r.__v)&&!(1&r.__g)){r.__g|=4;try{if((i=(s=r.constructor)&&s.getDerivedStateFromError)&&r.setState(s.getDerivedStateFromError(e)),r.componentDidCatch&&(r.componentDidCatch(e,o||{}),i=1),i&&8&r.__g)return void(r.__g|=2)}catch(a){e=a}}throw Ve=0,e}},Yt=0,uo=function(e){return e!=null&&e.constructor===Te},He.prototype.setState=function(e,t){var n=this.__s;n&&n!=this.state||(n=this.__s=me({},this.state)),typeof e=="function"&&(e=e(me({},
n),this.props)),e&&(me(n,e),this.__v&&(t&&this.__k.push(t),Gt(this)))},He.prototype.forceUpdate=function(e){this.__v&&(this.__g|=4,e&&this.__h.push(e),Gt(this))},He.prototype.render=qe,ae=[],Ve=0,Jt=function(e,t){return e.__v.__b-t.__v.__b},je=Symbol(),Xt=/(PointerCapture)$|Capture$/i,$t=0,ht={},po=0;var fn,V,an,vt=Object.is,Ge=0,hn=[],Ke=[],A=M,ln=A.__r,cn=A.diffed,un=A.__c,dn=A.unmount;function Ye(e){var t=fn++;A.__h&&A.__h(V,t,Ge||e),Ge=0;var n=V.__H||(V.__H={__:[],__h:[]});return n.__[t]||(n.__[t]={})}function v(e){return Ge=1,bo(_n,e)}function bo(e,t,n){var o,r=Ye(2);return r.t=e,r.__c||(r.__=[n?n(t):_n(void 0,t),function(s){var i=(r.__N||r.__)[0],a=r.t(i,s);vt(i,a)||(r.__N=[a,r.__[1]],r.__c.setState({}))}],r.__c=V,V.__f||(V.__f=!0,V.shouldComponentUpdate=(o=V.shouldComponentUpdate,function(s,i,a){
var d=this.__H;if(!d)return!0;var p=!1,l=this.props!=s;if(d.__.some(function(m){m.__N&&(p=!0,vt(m.__[0],m.__N[0])||(l=!0))}),o){var f=o.call(this,s,i,a);return p?f||l:f}return!p||l}))),r.__}function F(e,t){var n=Ye(3);!A.__s&&yt(n.__H,t)&&(n.__P=!0,n.__=e,n.u=t,V.__H.__h.push(n))}function oe(e,t){var n=Ye(4);!A.__s&&yt(n.__H,t)&&(n.__P=!1,n.__=e,n.u=t,V.__h.push(n))}function B(e){return Ge=5,wo(function(){return{current:e}},[])}function wo(e,t){var n=Ye(7);return yt(n.__H,t)&&(n.__=e(),n.__H=t),n.__}function $n(e){for(var t,n=[],o=function(){try{Me(t)}catch(r){e?A.__e(r,{__:(t=t.__P)&&t.__v}):(t.__c=function(){throw r},n.push(t))}};t=Ke.shift();)o();Ke=n}function vo(){var e;do for($n(1);e=hn.shift();){var t=e.__H;if(e.__P&&t)try{t.__h.some(Me),t.__h.some(kt),t.__h=[]}catch(n){t.__h=[],A.__e(n,e.__v)}}while(Ke.length)}A.__k=$n,A.__r=function(e){ln&&ln(e);var t=e.__c,n=t.__H;n&&(V==t?t.__h=[]:(n.__h.some(Me),n.__h.some(kt)),n.__h=[],n.__.some(function(o){o.__N&&(o.__=o.__N),o.u=o.__N=void 0})),
V=t,fn=0},A.diffed=function(e){cn&&cn(e);var t=e.__c;t&&t.__H&&(t.__H.__h.length&&mn(hn.push(t)),t.__H.__.some(function(n){n.u&&(n.__H=n.u)})),V=null},A.__c=function(e,t){t.some(function(n){try{n.__h.some(Me),n.__h=n.__h.filter(function(o){return!o.__||kt(o)})}catch(o){n.__h=[function(){throw o}]}}),un&&un(e,t)},A.unmount=function(e){dn&&dn(e);var t,n,o=e.__c;o&&o.__H&&(o.__H.__.some(function(r){try{if(r.__P&&r.__c){if(n===void 0){for(n=e.__;n&&(!n.__c||!n.__c.__P);)n=n.__;n=n&&n.__c}r.__P=n,mn(
Ke.push(r))}else Me(r)}catch(s){t=s}}),o.__H=void 0,t&&A.__e(t,o.__v))};var pn=typeof requestAnimationFrame=="function";function ko(e){var t=function(){clearTimeout(n),pn&&cancelAnimationFrame(o),setTimeout(e)},n=setTimeout(t,35),o=pn&&requestAnimationFrame(t)}function mn(e){e!=1&&an==A.requestAnimationFrame||((an=A.requestAnimationFrame)||ko)(vo)}function Me(e){var t=e.__c;typeof t=="function"&&(e.__c=void 0,t())}function kt(e){e.__c=e.__()}function yt(e,t){return!e||e.length!=t.length||t.some(
function(n,o){return!vt(n,e[o])})}function _n(e,t){return typeof t=="function"?t(e):t}function gn(e){let t=new Map;return{get(n){try{return t.get(n)??window[e].getItem(`meridian.${n}`)??""}catch{return""}},set(n,o){try{window[e].setItem(`meridian.${n}`,o)}catch{t.set(n,o)}}}}var K=gn("sessionStorage"),he=gn("localStorage");var z="admin/v2/meridian/console",yo=2e4,So=6e4,xo=5e3,To=1500,Ee=new EventTarget,Z=class extends Error{constructor(t,n){super(n),this.status=t}},J=e=>e instanceof Error?e.message:String(e);async function bn(e,{method:t="GET",body:n,timeMs:o}){let r=K.get("token");try{let s=await fetch(`../${e}`,{method:t,headers:{"Content-Type":"application/json",...r&&{Authorization:`Bearer ${r}`}},body:n===void 0?void 0:JSON.stringify(n),redirect:"manual",cache:"no-store",signal:AbortSignal.timeout(o??(t==="G\
ET"?yo:So))});return{status:s.status,isRedirect:s.type==="opaqueredirect",text:await s.text()}}catch{let s=t==="GET"?"":" Whether it was done is not known: look before you try again.";throw e.startsWith("ui/api/nodes/")||Ee.dispatchEvent(new Event("silent")),new Z(0,`No answer came.${s}`)}}function wn(e){try{return JSON.parse(e)}catch{return null}}async function k(e,t={}){let{status:n,isRedirect:o,text:r}=await bn(e,t);if(o){let{here:a,nodes:d}=await Je(),p=d.find(l=>l.isUp&&l.id!==a);if(p&&!e.startsWith(
"ui/"))return k(`ui/api/nodes/${p.id}/${e}`,t);throw new Z(503,"The request was sent elsewhere: try again, or reload the page.")}let s=wn(r),i=n>=502&&!s?.reason;if(Ee.dispatchEvent(new Event(i?"silent":"answers")),n<300)return s;throw n===401&&await Mo(),e.startsWith("ui/api/nodes/")&&s?.reason?.startsWith("no such path")?new Z(n,"The node that has to answer runs an older version: upgrade it."):new Z(i?0:n,s?.reason??`The answer is HTTP ${n}.`)}async function Mo(){let{status:e,text:t}=await bn(
`${z}/nodes`,{});e===401&&Ee.dispatchEvent(new CustomEvent("expired",{detail:wn(t)?.reason??""}))}var Oe;function Je(){let[e,t]=[performance.now(),K.get("token")];return(!Oe||e-Oe.at>To||Oe.token!==t)&&(Oe={at:e,token:t,nodes:k(`${z}/nodes`)}),Oe.nodes}async function $e(e){let{here:t,nodes:n}=await Je(),o=[],r=d=>k(`ui/api/nodes/${d}/${e}`,{timeMs:xo}).catch(p=>{o.push({node:d,reason:J(p)})}),s=n.filter(d=>d.isUp&&d.id!==t).map(d=>d.id),i=await Promise.all([k(e),...s.map(r)]),a=new Map([t,...s].
map((d,p)=>[d,i[p]]));return o.forEach(d=>a.delete(d.node)),{answers:a,gaps:o}}var kn=function(e,t,n,o){var r;t[0]=0;for(var s=1;s<t.length;s++){var i=t[s++],a=t[s]?(t[0]|=i?1:2,n[t[s++]]):t[++s];i===3?o[0]=a:i===4?o[1]=Object.assign(o[1]||{},a):i===5?(o[1]=o[1]||{})[t[++s]]=a:i===6?o[1][t[++s]]+=a+"":i?(r=e.apply(a,kn(e,a,n,["",null])),o.push(r),a[0]?t[0]|=2:(t[s-2]=0,t[s]=r)):o.push(a)}return o},vn=new Map;function yn(e){var t=vn.get(this);return t||(t=new Map,vn.set(this,t)),(t=kn(this,t.get(e)||(t.set(e,t=(function(n){for(var o,r,s=1,i="",a="",d=[0],p=function(m){s===1&&
(m||(i=i.replace(/^\s*\n\s*|\s*\n\s*$/g,"")))?d.push(0,m,i):s===3&&(m||i)?(d.push(3,m,i),s=2):s===2&&i==="..."&&m?d.push(4,m,0):s===2&&i&&!m?d.push(5,0,!0,i):s>=5&&((i||!m&&s===5)&&(d.push(s,0,i,r),s=6),m&&(d.push(s,m,0,r),s=6)),i=""},l=0;l<n.length;l++){l&&(s===1&&p(),p(l));for(var f=0;f<n[l].length;f++)o=n[l][f],s===1?o==="<"?(p(),d=[d],s=3):i+=o:s===4?i==="--"&&o===">"?(s=1,i=""):i=o+i[0]:a?o===a?a="":i+=o:o==='"'||o==="'"?a=o:o===">"?(p(),s=1):s&&(o==="="?(s=5,r=i,i=""):o==="/"&&(s<5||n[l][f+
1]===">")?(p(),s===3&&(d=d[0]),s=d,(d=d[0]).push(2,0,s),s=0):o===" "||o==="	"||o===`
`||o==="\r"?(p(),s=2):i+=o),s===3&&i==="!--"&&(s=4,d=d[0])}return p(),d})(e)),t),arguments,[])).length>1?t:t[0]}var c=yn.bind(Zt),D=e=>t=>e(t.currentTarget.value),se=e=>t=>{t.preventDefault(),e(new FormData(t.currentTarget))};var ee=2e3,X=5e3;function E(e,t,n){let o=JSON.stringify(t),[r,s]=v({key:o}),[i,a]=v(0),d=B(e);return d.current=e,oe(()=>{let[p,l]=[!1,0],f=()=>{document.hidden?document.addEventListener("visibilitychange",f,{once:!0}):p||m()},m=async()=>{let u=n;try{let $=await d.current();p||s({key:o,data:$})}catch($){p||s(g=>({key:o,data:g.key===o?g.data:void 0,error:J($)})),u??=X}u&&!p&&(l=setTimeout(f,u))};return m(),()=>{p=!0,clearTimeout(l)}},[o,i,n]),{...r.key===o&&r,reload:()=>a(p=>p+1)}}function Q(e){let[,t="persistent",n,o,r]=/^(?:(persistent|non-persistent):\/\/)?([^/]+)\/([^/]+)\/([^/]+)$/.exec(e)??[];return r?{domain:t,tenant:n,namespace:o,local:r,full:`${t}://${n}/${o}/${r}`}:null}function U(e){let t=Q(e);if(!t)throw new Error(`\u201C${e}\u201D is no name of a topic: write tenant/namespace/topic.`);let n=[t.domain,t.tenant,t.namespace,t.local];if(n.some(o=>o==="."||o===".."))throw new Error(`A browser cannot ask about \u201C${e}\u201D: use meridian admin topics.`);return n.
map(encodeURIComponent).join("/")}var St=e=>encodeURIComponent(encodeURIComponent(e).replaceAll(".","%2E")),Ce=(e,t)=>`admin/v2/${U(e)}/subscription/${St(t)}`,Y=e=>e.replace(/(?<=[^/])-partition-(0|[1-9]\d*)$/,""),Ne=e=>e&&`/${e.split("/").map(encodeURIComponent).join("/")}`,Xe=(e,t)=>+(e.name>t.name)-+(e.name<t.name);function ge(e,t){let n={...e,slowest:(t.slowest?.[0]??0)>(e.slowest?.[0]??0)?t.slowest:e.slowest};for(let o of Object.keys(e).filter(r=>r!=="slowest"))n[o]+=t[o];return n}function _e(e){let t=new Map;for(let[n,o]of e.flatMap(Object.entries))t.set(n,[...t.get(n)??[],o]);return t}function xn(e){let t=new Map;for(let n of e.flatMap(o=>o.quotas)){let o=`${n.limit} ${n.unit}`;n.used>=(t.get(o)?.used??0)&&t.set(o,n)}return[...t.values()]}var Sn=(e,t)=>({messages:e.messages+t.messages,bytes:e.bytes+t.bytes,
ageMs:Math.max(e.ageMs,t.ageMs)});function Tn(e){let t=_e(e.map(o=>o.flows));return{links:[..._e(e.map(o=>o.survey.regions))].map(([o,r])=>({...r.toSorted((s,i)=>Number(s.isWell)-Number(i.isWell)||i.lag.messages-s.lag.messages)[0],name:o,lag:r.map(s=>s.lag).reduce(Sn),laggingTopics:r.flatMap(s=>s.laggingTopics),rateFrom:(t.get(o)??[]).reduce((s,i)=>s+i[0],0),rateTo:(t.get(o)??[]).reduce((s,i)=>s+i[1],0)})),onlyHere:e.map(o=>o.survey.onlyHere.lag).reduce(Sn)}}var Oo=6e3,re=(e,t)=>$e(`${z}/figures${Ne(e)}?${t}`),Mn=e=>new Map([..._e([...e].map(t=>t.topics))].map(([t,n])=>[t,n.reduce(ge)]));async function xt(e,t){let n=[""];for(let s of t)n[0].length>Oo&&n.unshift(""),n[0]+=`topic=${encodeURIComponent(s)}&`;let o=await Promise.all(n.map(s=>re(e,s))),r=[...o[0].answers.values()][0].topicCount;return{sums:Mn(o.flatMap(s=>[...s.answers.values()])),gaps:o[0].gaps,topicCount:r}}async function Qe(e,t,n,o){let r=Mn(t.values());return[...t.size>1&&r.size?(await xt(
e,[...r.keys()])).sums:r].map(([a,d])=>({name:a,sum:d})).sort((a,d)=>d.sum[n]-a.sum[n]||Xe(a,d)).slice(0,o)}async function Le(e,t=""){let n=await $e(`${z}/lags${Ne(e)}?${new URLSearchParams({search:t})}`),o=[...n.answers.values()],{namespaces:r,hasMore:s,survey:i}=o[0];return{...Tn(o),namespaces:r,hasMore:s,alone:i.onlyHere.unreplicatedNamespaces,gaps:n.gaps}}async function Ze(){let[e,{answers:t,gaps:n}]=await Promise.all([k("admin/v2/cluster/status"),$e("ui/api/health")]),o=e.nodes.map(s=>({...s,
health:t.get(s.id)}));return{rows:o,ledgers:s=>o.reduce((i,a)=>i+(a.health?.ledgers[s]??0),0),gaps:n}}function I(e,t={}){let n=String(new URLSearchParams(Object.entries(t).flatMap(([o,r])=>r?[[o,r]]:[])));return`#/${e}${n&&`?${n}`}`}function Tt(){let[e,...t]=location.hash.replace(/^#\/?/,"").split("?");return{view:e||"overview",query:new URLSearchParams(t.join("?"))}}function le(e){let{view:t,query:n}=Tt();location.replace(I(t,{...Object.fromEntries(n),...e}))}function On(){let[e,t]=v(Tt);return F(()=>{let n=()=>t(Tt());return addEventListener("hashchange",n),n(),()=>removeEventListener("hashcha\
nge",n)},[]),e}var Eo=250,j=({title:e,about:t,children:n})=>c`
  <div class="heading">
    <div><h1>${e}</h1>${t&&c`<p class="dim">${t}</p>`}</div>
    <div class="tools">${n}</div>
  </div>`,H=({title:e,tools:t,children:n})=>c`
  <section class="panel" aria-label=${e}>
    <header><h2>${e}</h2><div class="tools">${t}</div></header>
    ${n}
  </section>`,P=({label:e,value:t,about:n})=>c`
  <div class="tile"><span class="dim">${e}</span><strong>${t}</strong><span class="dim">${n}</span></div>`,O=(e,t)=>c`<span class="state ${e}">${t}</span>`,C=({tone:e,children:t})=>c`<div class="notice ${e}" role=${e==="bad"?"alert":"status"}>${t}</div>`,R=({of:{data:e,error:t}})=>c`
  ${t&&c`<${C} tone="bad">${t}${e&&" What you see is from before."}<//>`}
  ${!e&&!t&&c`<p class="empty" role="status">Loading…</p>`}
  ${e?.gaps?.map(n=>c`<${C} tone="warn">Node ${n.node} is not counted. ${n.reason}<//>`)}`;function et(e,t,n){let o=t>0?Math.min(1,e/t):0,r=o>=.95?"bad":o>=.8?"warn":"";return c`<span class="gauge ${r}"><span class="bar"><i style=${{width:`${o*100}%`}}></i></span>${n}</span>`}function be(e){let{domain:t,tenant:n,namespace:o,local:r}=Q(e)??{local:e},s=`${t==="non-persistent"?"non-persistent://":""}${n}/${o}/`;return c`<a class="name" href=${I("topic",{name:e})}><span class="dim">${s}</span><bdi>${r}</bdi></a>`}
function we({label:e,value:t}){let[n,o]=v(t),[r,s]=[B(0),B(t)];F(()=>{t!==s.current&&o(s.current=t)},[t]),F(()=>()=>clearTimeout(r.current),[]);let i=D(a=>{o(a),clearTimeout(r.current),r.current=setTimeout(()=>le({search:s.current=a,after:""}),Eo)});return c`<input type="search" aria-label=${e} aria-keyshortcuts="/" placeholder="${e}  ( / )"
    spellcheck=${!1} maxlength="1000" value=${n} onInput=${i} />`}var Co=e=>e.replace(/[\s"']/g,"").replace(/^(authorization:)?(bearer|token:)/i,"");function En({why:e,onDone:t}){let[n,o]=v(""),r=B(null);oe(()=>r.current?.focus(),[]);let s=se(async i=>{let a=Co(String(i.get("token")));if(!/^[!-~]{1,32768}$/.test(a))return o("This is no token: paste all of it, and nothing else.");K.set("token",a),await k(`${z}/nodes`).then(t,d=>{K.set("token",""),o(`The token was not accepted: ${J(d)}`)})});return c`
    <main class="login">
      <form class="panel" onSubmit=${s}>
        <h1 class="brand"><img src="icon.svg" alt="" />Meridian</h1>
        ${(n||e)&&c`<${C} tone=${n?"bad":"warn"}>${n||e}<//>`}
        <label>Token<input ref=${r} name="token" type="password" autocomplete="off" required /></label>
        <button class="primary">Log in</button>
        <p class="dim">You get the rights of the token's role. Whoever has the key makes one with <code>meridian token create</code>.</p>
        ${!isSecureContext&&c`<${C} tone="warn">This address is not encrypted: others on the way can read the token.<//>`}
      </form>
    </main>`}function tt(e,t){let[n,o]=String(Number(Number(e).toFixed(t))).split(".");return n.replace(/\B(?=(\d{3})+$)/g,",")+(o?`.${o}`:"")}var b=e=>tt(e,0),T=(e,t,n=`${t}s`)=>`${b(e)} ${e===1?t:n}`;function L(e){if(!(e>=1e5))return tt(e,e<100?1:0);let t=Number(e.toPrecision(3)),n=Math.min(4,Math.floor(Math.log10(t)/3));return tt(t/1e3**n,2)+" KMBT"[n]}function S(e){let t=Math.min(5,Math.floor(Math.log2(Math.max(1,e))/10));return`${tt(e/1024**t,t?1:0)} ${["B","KiB","MiB","GiB","TiB","PiB"][t]}`}function q(e){
return e<1e3?`${Math.max(0,Math.round(e))} ms`:e<12e4?`${Math.floor(e/1e3)} s`:e<72e5?`${Math.floor(e/6e4)} min`:e<1728e5?`${Math.floor(e/36e5)} h`:`${Math.floor(e/864e5)} days`}var te=e=>e?Date.now()-e<1e3?"now":`${q(Date.now()-e)} ago`:"never",W=e=>Math.abs(e)<=864e13?new Date(e).toISOString():String(e),nt=e=>W(e-(new Date(e).getTimezoneOffset()||0)*6e4).replace("T"," ").replace("Z","");function No(e){if(typeof e=="number")return String(e);let t=String(e??"");return`"${(/^(\s*[=+\-@＝＋－＠]|[\t\r\n])/.test(t)?`'${t}`:t).replaceAll('"','""')}"`}var Lo=e=>`\uFEFF${e.map(t=>`${t.map(No).join(",")}\r
`).join("")}`;function Cn(e,t){let n=URL.createObjectURL(new Blob([Lo(t)],{type:"text/csv"}));Object.assign(document.createElement("a"),{href:n,download:`${e}.csv`}).click(),setTimeout(()=>URL.revokeObjectURL(n),6e4)}var Re=50;function N({columns:e,rows:t,id:n,empty:o}){let[r,s]=v(0);if(!t.length)return c`<p class="empty">${o}</p>`;let i=Math.ceil(t.length/Re)-1,a=Math.min(r,i),d=t.slice(a*Re,(a+1)*Re);return c`
    <div class="scroll">
      <table>
        <thead><tr>${e.map(({title:p,kind:l})=>c`<th scope="col" class=${l}>${p}</th>`)}</tr></thead>
        <tbody>
          ${d.map(p=>c`<tr key=${n?.(p)}>${e.map(({cell:l,kind:f})=>c`<td class=${f}>${l(p)}</td>`)}</tr>`)}
        </tbody>
      </table>
    </div>
    ${i>0&&c`
      <footer>
        <span class="dim">${b(a*Re+1)}–${b(a*Re+d.length)} of ${b(t.length)}</span>
        <button disabled=${a===0} onClick=${()=>s(a-1)}>Previous</button>
        <button disabled=${a===i} onClick=${()=>s(a+1)}>Next</button>
      </footer>`}`}var ve=({name:e,rows:t})=>c`<button type="button" onClick=${()=>Cn(e,t())}>Export CSV</button>`;var Mt=(e,t)=>e?.limit?et(e.usage,e.limit,`${t(e.usage)} of ${t(e.limit)}`):"",Io=[{title:"Node",cell:e=>c`<strong>${e.id}</strong> <span class="dim extra">${e.httpUrl.replace(/^\w+:\/\//,"")}</span> ${e.zone&&c`<span class="tag">${e.zone}</span>`}`},{title:"State",cell:e=>e.up?e.draining?O("warn","draining"):O("good","up"):O("bad","down")},{title:"Metadata",kind:"extra",cell:e=>e.metadata==="none"?"":e.metadata},{title:"Disk",cell:e=>Mt(e.health?.disk,S)},{title:"Memory",kind:"extra",cell:e=>Mt(
e.health?.memory,S)},{title:"Cores",kind:"extra",cell:e=>Mt(e.health?.cpu,L)},{title:"Bundles",kind:"number extra",cell:e=>b(e.bundles)},{title:"Topics",kind:"number extra",cell:e=>e.health&&b(e.health.topics)},{title:"Connections",kind:"number extra",cell:e=>e.health&&b(e.health.connections)},{title:"Version",kind:"extra",cell:e=>e.health?.version}],Ro=[["underReplicated","warn","Ledgers with too few copies"],["entriesBelowAckQuorum","bad","Entries with fewer copies than the ack quorum"],["with\
outCopies","bad","Ledgers with entries that no node has"],["inLimbo","warn","Ledgers of which a node may lack entries"],["failedRepairs","warn","Repairs that failed since the nodes started"],["repaired","good","Ledgers repaired since the nodes started"]];function Nn(){let e=E(Ze,[],X),{rows:t,ledgers:n}=e.data??{},o=[{title:"In the region",kind:"wide",cell:([,,r])=>r},{title:"Count",kind:"number",cell:([r,s])=>n?.(r)?O(s,b(n(r))):"0"}];return c`
    <${j} title="Nodes" about=${t&&`${t.filter(r=>r.up).length} of ${T(t.length,"node")} up`} />
    <${R} of=${e} />
    ${t&&c`
      <${H} title="Nodes and disks"><${N} columns=${Io} rows=${t} /><//>
      <${H} title="Ledgers">
        <${N} columns=${o} rows=${Ro} />
        <footer><span class="dim">Each topic lists its own ledgers, and the nodes that hold them.</span></footer>
      <//>`}`}var Ot={rateIn:"messagesIn",rateOut:"messagesOut",throughputIn:"bytesIn",throughputOut:"bytesOut"},Ln=Object.keys(Ot);function Po(e,t){let n=Ln.map(o=>{let r=t?e.total[Ot[o]]-t.total[Ot[o]]:-1,s=t?(e.takenAt-t.takenAt)/1e3:0;return[o,r>=0&&s>0?r/s:e.total[o]]});return Object.fromEntries(n)}var ot=class{samples=[];#e=new Map;add(t,n){let o={at:t,backlog:0,rateIn:0,rateOut:0,throughputIn:0,throughputOut:0};for(let[r,s]of n){let i=this.#e.get(r),a=i?.figures.takenAt===s.takenAt?i.rates:Po(s,i?.figures);
this.#e.set(r,{figures:s,rates:a}),Ln.forEach(d=>o[d]+=a[d]),o.backlog+=s.total.backlog}return this.samples=[...this.samples.filter(r=>t-r.at<=3e5),o],o}};var Ao=3e4;function Do(e,t){let n=t**Math.floor(Math.log(Math.max(1,e))/Math.log(t)),o=n*10**Math.floor(Math.log10(Math.max(1,e/n)));return([1,2,5].find(r=>r*o>=e)??10)*o}function st({title:e,samples:t,lines:n,format:o}){let r=t[t.length-1],s=Math.max(Ao,r.at-t[0].at),i=Do(1.05*Math.max(...t.flatMap(p=>n.map(([l])=>p[l]))),o===S?1024:1e3),a=p=>100-100*(r.at-p.at)/s,d=n.map(([p],l)=>{let f=u=>100-100*u[p]/i,m=t.map(u=>`${a(u)},${f(u)}`).join(" ");return c`<g class="line-${l}">
      <polygon points="${a(t[0])},100 ${m} 100,100" /><polyline points=${m} />
      <polyline class="now" points="100,${f(r)} 100,${f(r)}" />
    </g>`});return c`
    <section class="panel chart" aria-label=${e}>
      <h2>${e}</h2>
      <div class="legend">
        ${n.map(([p,l],f)=>c`<span class="line-${f}"><strong>${o(r[p])}</strong> ${l}</span>`)}
      </div>
      <div class="plot">
        <span class="dim">${o(i)}</span>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true"><path d="M0,0H100M0,50H100M0,100H100" />${d}</svg>
      </div>
      <div class="axis dim"><span>${q(s)} ago</span><span>now</span></div>
    </section>`}var Bo=92,Pe=e=>e.isWell?e.connection.isUp?"good":"idle":"bad",Et=({lag:e})=>e.messages?`${T(e.messages,"message")}, ${q(e.ageMs)}`:"nothing";function rt({own:e,links:t}){let n=s=>100*(s+.5)/t.length,o=(s,i)=>({left:`${s}%`,top:`${i}%`}),r=t.map((s,i)=>{let a=s.connection.isUp?s.isWell?"connected":"not moving":s.isWell?"not used":"cut off";return c`
      <div class="label" style=${o(t.length>1?56:50,n(i))}>
        <strong>${s.lag.messages?Et(s):"no lag"}</strong>
        <span class="dim">→ ${L(s.rateTo)}/s  ← ${L(s.rateFrom)}/s</span>
      </div>
      <div class="place ${Pe(s)}" style=${o(86,n(i))}>
        <strong>${s.name}</strong><span class="state ${Pe(s)}">${a}</span>
      </div>`});return c`
    <div class="map" role="group" aria-label="Map of regions">
      <div style=${{height:`${Math.max(1,t.length)*Bo}px`}}>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          ${t.map((s,i)=>c`<path class=${Pe(s)} d="M14,50 H20 C32,50 28,${n(i)} 42,${n(i)} H86" />`)}
        </svg>
        <div class="place own" style=${o(t.length?14:50,50)}><strong>${e}</strong><span class="dim">this region</span></div>
        ${r}
      </div>
    </div>`}var In=8,Uo=.9,Rn=new Map,jo=[{title:"Topic",kind:"wide",cell:e=>be(e.name)},{title:"Slowest subscription",kind:"extra name",cell:e=>e.sum?.slowest?.[1]},{title:"Consumers",kind:"number extra",cell:e=>b(e.sum?.consumers??0)},{title:"Backlog",kind:"number",cell:e=>b(e.sum?.backlog??0)}];async function Ho(e){let{answers:t,gaps:n}=await re(e,`rank=backlog&limit=${In}`),[o,r]=[[...t.values()],Rn.get(e)??new ot];return Rn.set(e,r),r.add(Date.now(),t),{gaps:n,samples:r.samples,topicCount:o[0].topicCount,
total:o.map(s=>s.total).reduce(ge),throttled:[...new Set(o.flatMap(s=>s.throttled))],slowest:await Qe(e,t,"backlog",In)}}function Wo({total:e,throttled:t},n,o){let r=[];for(let{id:d,up:p,health:l}of o?.rows??[]){let f=l?.disk?l.disk.usage/l.disk.limit:0;p||r.push(["bad",`Node ${d} is down.`,"nodes"]),f>=Uo&&r.push(["warn",`The disk of node ${d} is ${b(f*100)} % full.`,"nodes"])}let[s,i]=[o?.ledgers("withoutCopies"),o?.ledgers("underReplicated")];s&&r.push(["bad",`${T(s,"ledger")} with entries th\
at no node has.`,"nodes"]),i&&r.push(["warn",`${T(i,"ledger")} with too few copies.`,"nodes"]);for(let d of n?.links??[])d.isWell||r.push(["bad",`Region ${d.name}: ${d.state}.`,"regions"]);e.held&&r.push(["warn",`Producers of ${T(e.held,"topic")} wait for their receipts.`,"topics"]);let a=`${t.slice(0,5).join(", ")}${t.length>5?", \u2026":""}`;return a&&r.push(["warn",`A limit bites ${T(t.length,"tenant")}: ${a}.`,"tenants"]),r}function Pn({caller:e,scope:t}){let n=E(()=>Ho(t),[t],ee),o=E(async()=>t.
includes("/")?null:Le(t),[t],X),r=E(async()=>t?null:Ze(),[t],X);if(!n.data)return c`<${j} title="Overview" /><${R} of=${n} />`;let{samples:s,total:i,topicCount:a,slowest:d,gaps:p}=n.data,l=Wo(n.data,o.data,r.data),f=[n,o,r].every(u=>u.data!==void 0&&!u.error)&&!p.length,m=r.data?.rows.filter(u=>u.up).length;return c`
    <${j} title="Overview" about="${t&&`${t} in `}${t?"region":"Region"} ${e.region}, Meridian ${e.version}">
      ${f&&!l.length&&O("good","Nothing needs attention")}
    <//>
    <${R} of=${{...n,error:n.error??o.error??r.error}} />
    ${l.map(([u,$,g])=>c`<${C} tone=${u}>${$} <a href=${I(g)}>See ${g}</a><//>`)}
    <div class="tiles">
      <${P} label="Topics" value=${b(a)} about="${b(i.loaded)} loaded" />
      <${P} label="Producers" value=${b(i.producers)} />
      <${P} label="Consumers" value=${b(i.consumers)} about=${T(i.subscriptions,"subscription")} />
      <${P} label="Stored" value=${S(i.stored)} about="in loaded topics" />
      ${r.data&&c`<${P} label="Nodes up" value="${m} of ${r.data.rows.length}" />`}
      ${o.data?.links.length?c`<${P} label="Only here" value=${b(o.data.onlyHere.messages)} about="not replicated yet" />`:null}
    </div>
    <div class="columns three">
      <${st} title="Messages a second" samples=${s} format=${L} lines=${[["rateIn","in"],["rateOut","out"]]} />
      <${st} title="Bytes a second" samples=${s} format=${S} lines=${[["throughputIn","in"],["throughputOut","out"]]} />
      <${st} title="Backlog" samples=${s} format=${L} lines=${[["backlog","entries"]]} />
    </div>
    <div class="columns">
      <${H} title="Largest backlogs" tools=${c`<a href=${I("topics",{order:"backlog"})}>More</a>`}>
        <${N} columns=${jo} rows=${d} id=${u=>u.name} empty="No loaded topic has a backlog." />
      <//>
      ${o.data?.links.length?c`
        <${H} title="Regions" tools=${c`<a href=${I("regions")}>More</a>`}>
          <${rt} own=${e.region} links=${o.data.links} />
        <//>`:null}
    </div>`}function Ct({title:e,onClose:t,children:n}){let o=B(null);return oe(()=>o.current?.showModal(),[]),c`<dialog ref=${o} aria-label=${e} onClose=${t}><h2>${e}</h2>${n}</dialog>`}var Nt=e=>e.currentTarget.closest("dialog")?.close();function ce({title:e,verb:t,name:n,isReady:o=!0,run:r,onClose:s,children:i}){let[a,d]=v(""),[{isBusy:p,done:l,error:f},m]=v({}),u=B(null);oe(()=>{l&&u.current?.focus()},[l]);let $=o&&!p&&!l&&a.trim()===n.trim()&&a!=="",g=se(async h=>{$&&(m({isBusy:!0}),m(await r(h).then(w=>({
done:w}),w=>({error:J(w)}))))});return c`
    <${Ct} title=${e} onClose=${s}>
      <form onSubmit=${g}>
        <fieldset disabled=${p} hidden=${!!l}>
          ${i}
          <label><span>Type <code>${n}</code> to confirm</span>
            <input autocomplete="off" autocapitalize="off" spellcheck=${!1} value=${a} onInput=${D(d)} />
          </label>
        </fieldset>
        ${f&&c`<${C} tone="bad">${f}<//>`}
        ${l&&c`<${C} tone="good">${l}<//>`}
        <footer>
          <button type="button" ref=${u} onClick=${Nt}>${l||p?"Close":"Cancel"}</button>
          ${!l&&c`<button class="danger" disabled=${!$}>${p?"Working\u2026":t}</button>`}
        </footer>
      </form>
    <//>`}var An=({what:e,advice:t})=>`In the way: ${e}. What to do: ${t}.`;function Dn({namespace:{name:e,regions:t,home:n},own:o,onClose:r}){let[s,i]=v(t.find(h=>h!==(n?.home??o))??o),[a,d]=v(!1),p=h=>k("ui/api/switchover",{method:"POST",body:{namespace:e,to:s,redeliver:a,...h}}),l=E(()=>p({dryRun:!0}),[s,a]),f=async()=>{let{outcome:h,obstacle:w,pauseMs:_=0,redelivered:y=0}=await p({dryRun:!1});if(w)throw new Error(`${e} stays where it is. ${An(w)}`);if(h==="there")return`${e} was at home in ${s} alread\
y.`;let x=y?` ${T(y,"message")} will be delivered again.`:"";return`${e} is at home in ${s} now. Nobody was served for ${q(_)}.${x}`},{outcome:m,steps:u=[],obstacle:$,obstacles:g=$?[$]:[]}=l.data??{};return c`
    <${ce} title="Switch over ${e}" verb="Switch over" name=${e} isReady=${m==="would"} run=${f} onClose=${r}>
      <label>New home
        <select value=${s} onChange=${D(i)}>${t.map(h=>c`<option value=${h}>${h}</option>`)}</select>
      </label>
      <label class="check"><input type="checkbox" checked=${a} onChange=${()=>d(!a)} />
        Leave although messages are not acknowledged; they come again (--redeliver)</label>
      <section class="plan" aria-label="Dry run">
        <header><h3>Dry run: nothing is changed yet</h3><button type="button" onClick=${l.reload}>Look again</button></header>
        <${R} of=${l} />
        ${m==="there"&&c`<p>It is at home in ${s} already.</p>`}
        <ol>${u.map(h=>c`<li>${h}</li>`)}</ol>
        ${g.map(h=>c`<${C} tone="warn">${An(h)}<//>`)}
      </section>
    <//>`}var Vo=[{title:"To region",kind:"strong",cell:e=>e.name},{title:"State",kind:"wide",cell:e=>c`${O(Pe(e),e.state)}${e.advice&&c`<p class="dim">${e.advice}</p>`}`},{title:"Lacks",kind:"number extra",cell:Et},{title:"Bytes",kind:"number extra",cell:e=>S(e.lag.bytes)}],Fo=[{title:"Topic",kind:"wide",cell:e=>c`${be(e.name)}${e.trouble&&c`<p class="dim">${e.trouble}</p>`}`},{title:"To region",cell:e=>e.region},{title:"Messages",kind:"number",cell:e=>b(e.messages)},{title:"Oldest",kind:"number extra",cell:e=>q(
e.ageMs)}];function zo({home:e}){return e?.phase==="leaving"?O("warn",`moving from ${e.home} to ${e.to}`):e?.home??c`<span class="dim">every region</span>`}function Bn({caller:e,scope:t,query:n}){let o=n.get("search")??"",r=E(()=>Le(t),[t],ee),s=E(async()=>o?Le(t,o):null,[t,o],ee),[i,a]=v(null),d=c`<${j} title="Regions" about="How far others are behind ${e.region}. What ${e.region} lacks of them, their own consoles show." />`;if(!r.data)return c`${d}<${R} of=${r} />`;let{links:p,onlyHere:l,alone:f}=r.
data,{namespaces:m,hasMore:u}=s.data??r.data,$=p.flatMap(_=>_.laggingTopics.map(y=>({...y,region:_.name}))),g=[{title:"Namespace",kind:"wide",cell:_=>_.name},{title:"Regions",kind:"extra",cell:_=>_.regions.join(", ")},{title:"Served by",cell:zo},{title:"Moved",kind:"extra",cell:({home:_})=>_?.changedMs&&`${te(_.changedMs)}${_.by?` by ${_.by}`:""}`}],h=_=>c`<button aria-label="Switch over ${_.name}" onClick=${()=>a(_)}>Switch over…</button>`;e.isOperator&&g.push({title:"Actions",kind:"actions",
cell:h});let w=l.messages?`${T(l.messages,"replicated message")} would be lost`:"nothing that is replicated would be lost";return c`
    ${d}<${R} of=${r} />
    ${p.length>0&&c`<${C} tone=${l.messages&&p.some(_=>!_.isWell)?"warn":"idle"}>
      If ${e.region} were gone now, ${w}.${f>0&&` Not counted: ${T(f,"namespace")} without replication.`}<//>`}
    <${H} title="Links">
      <${rt} own=${e.region} links=${p} />
      <${N} columns=${Vo} rows=${p} empty=${c`No other region is known: see <code>meridian admin clusters create</code>.`} />
    <//>
    <${H} title="Replicated namespaces" tools=${c`<${we} label="Search namespaces" value=${o} />`}>
      <${N} columns=${g} rows=${m} id=${_=>_.name} empty="None." />
      ${u&&c`<footer><span class="dim">These are the first ${m.length}: search for others.</span></footer>`}
    <//>
    ${$.length>0&&c`<${H} title="Topics that are furthest behind">
      <${N} columns=${Fo} rows=${$.sort((_,y)=>y.messages-_.messages)} />
    <//>`}
    ${i&&c`<${Dn} namespace=${i} own=${e.region} onClose=${()=>a(null)} />`}`}var Un=["rateIn","rateOut","backlog","stored","producers","consumers"],jn=e=>e.value?e.used/e.value:1,Lt=({used:e,value:t,unit:n})=>et(e,t,n.startsWith("bytes")?`${S(e)} of ${S(t)}${n.slice(5)}`:`${b(e)} of ${b(t)} ${n}`);async function It(e){let{answers:t,gaps:n}=await re(e,"tenants"),o=[..._e([...t.values()].map(r=>r.tenants))].map(([r,s])=>{let i=s.map(d=>d.throttling),a=i.flatMap(d=>d.throttles);return{name:r,topicCount:s[0].topicCount,total:s.map(d=>d.total).reduce(ge),isSuspended:i[0].suspended,
quotas:xn(i).sort((d,p)=>jn(p)-jn(d)),biting:[...new Set(a.filter(d=>d.active).map(d=>d.limit))]}});return{gaps:n,rows:o.sort((r,s)=>s.biting.length-r.biting.length||Xe(r,s))}}function Rt({isSuspended:e,biting:t,quotas:n}){return e?O("bad","suspended"):t.length?O("warn",`${t.join(", ")} bites`):n.some(o=>o.near)?O("warn","near a quota"):O("good","not limited")}var qo=[{title:"Tenant",kind:"wide",cell:e=>c`<a class="name" href=${I("tenant",{name:e.name})}>${e.name}</a>`},{title:"State",cell:Rt},{
title:"Fullest quota",kind:"extra",cell:({quotas:e})=>e.length?Lt(e[0]):c`<span class="dim">none is set</span>`},{title:"Topics",kind:"number extra",cell:e=>b(e.topicCount)},{title:"In/s",kind:"number",cell:e=>L(e.total.rateIn)},{title:"Out/s",kind:"number extra",cell:e=>L(e.total.rateOut)},{title:"Backlog",kind:"number extra",cell:e=>b(e.total.backlog)},{title:"Stored",kind:"number extra",cell:e=>S(e.total.stored)}];function Hn({scope:e,query:t}){let n=t.get("search")??"",o=E(()=>It(e),[e],X),r=o.
data?.rows.filter(i=>i.name.toLowerCase().includes(n.trim().toLowerCase())),s=()=>[["tenant","topics","bites",...Un],...(r??[]).map(i=>[i.name,i.topicCount,i.biting.join(" "),...Un.map(a=>i.total[a])])];return c`
    <${j} title="Tenants" about=${o.data&&`${T(o.data.rows.length,"tenant")}; rates, backlogs and sizes are those of loaded topics`}>
      <${we} label="Search tenants" value=${n} /><${ve} name="tenants" rows=${s} />
    <//>
    <${R} of=${o} />
    ${r&&c`<section class="panel">
      <${N} columns=${qo} rows=${r} id=${i=>i.name} empty="No tenant matches." />
    </section>`}`}var Go=[{title:"Quota",cell:e=>e.limit},{title:"Use",kind:"wide",cell:Lt}],Ko=[{title:"Limit",kind:"wide",cell:e=>c`<strong>${e.limit}</strong> of ${e.owner}: ${e.value}<p class="dim">${e.remedy}</p>`},{title:"State",cell:e=>e.active?O("warn","bites"):O("idle","over")},{title:"Node",kind:"number extra",cell:e=>e.node},{title:"Began",kind:"extra",cell:e=>te(e.since)},{title:"Times",kind:"number extra",cell:e=>b(e.times)},{title:"Longest wait",kind:"number extra",cell:e=>q(e.longestWaitMs)}],it=(e,t,n="")=>({
title:e,kind:`number ${n}`,cell:o=>c`<span class="dim extra">${b(o[`msg${t}`])} · </span>${S(o[`bytes${t}`])}`}),Yo=[{title:"Namespace",kind:"wide",cell:e=>c`${e.namespace} ${e.deleted&&c`<span class="tag">deleted</span>`}`},it("Published","In"),it("Delivered","Out","extra"),it("From other regions","ReplicatedIn","extra"),it("To other regions","ReplicatedOut","extra"),{title:"Stored",kind:"number",cell:e=>S(e.storedBytes)}];function Jo({name:e}){let n=E(()=>k(`admin/v2/tenants/${encodeURIComponent(
e)}/usage`).catch(o=>{if(o instanceof Z&&o.status===404)return null;throw o}),[e],X);return n.data?c`<${H} title="Messages and bytes so far">
    <${N} columns=${Yo} rows=${n.data.namespaces} empty="Nothing is counted yet." />
  <//>`:n.error&&c`<${R} of=${n} />`}async function Xo(e){if(!/^[^/]*[^/.][^/]*$/.test(e))throw new Error(`\u201C${e}\u201D is no name of a tenant.`);let t=`admin/v2/tenants/${encodeURIComponent(e)}`,[n,{answers:o},{rows:r,gaps:s}]=await Promise.all([k(t),$e(`${t}/throttling`),It(e)]),i=[...o].flatMap(([a,d])=>d.throttles.map(p=>({...p,node:a})));return{record:n,throttles:i,gaps:s,row:r.at(0)}}function Qo(e){return Array.isArray(e)?e.join(", ")||"none":typeof e=="object"&&e?Object.entries(e).map(
t=>t.join(" ")).join(", "):String(e)}function Wn({query:e}){let t=e.get("name")??"",n=E(()=>Xo(t),[t],X),{record:o,throttles:r,row:s}=n.data??{};return c`
    <${j} title=${t} about=${s&&Rt(s)}>
      <a class="button" href=${I("topics",{search:`${t}/`})}>Its topics</a>
    <//>
    <${R} of=${n} />
    ${s&&c`
      <div class="tiles">
        <${P} label="In" value="${L(s.total.rateIn)}/s" about="${S(s.total.throughputIn)}/s" />
        <${P} label="Out" value="${L(s.total.rateOut)}/s" about="${S(s.total.throughputOut)}/s" />
        <${P} label="Topics" value=${b(s.topicCount)} about="${b(s.total.loaded)} loaded" />
        <${P} label="Producers" value=${b(s.total.producers)} />
        <${P} label="Consumers" value=${b(s.total.consumers)} about="backlog ${b(s.total.backlog)}" />
        <${P} label="Stored" value=${S(s.total.stored)} about="in loaded topics" />
      </div>
      <${H} title="Who bites"><${N} columns=${Ko} rows=${r} empty="No limit has made anybody wait in the last five minutes." /><//>
      <${Jo} name=${t} />
      <div class="columns">
        <${H} title="Quotas"><${N} columns=${Go} rows=${s.quotas} empty="None is set." /><//>
        <${H} title="Record"><dl>${Object.entries(o).map(([i,a])=>c`<dt>${i}</dt><dd>${Qo(a)}</dd>`)}</dl><//>
      </div>`}`}var Zo=100,es=1e5,ts=new Set(["null","boolean","int","long","float","double","bytes","string"]),ns=new TextDecoder("utf-8",{fatal:!0,ignoreBOM:!0}),at=e=>Array.from(e,t=>t.toString(16).padStart(2,"0")).join(""),os=e=>Number.isSafeInteger(Number(e))?Number(e):String(e),Dt=e=>[6,7,8,9].map(t=>Number(e.toPrecision(t))).find(t=>Math.fround(t)===e)??e;function ss(e,t){let n=BigInt.asIntN(e.length*8,BigInt(`0x0${at(e)}`)),o=String(n<0?-n:n).padStart(t+1,"0");return`${n<0?"-":""}${t?`${o.slice(0,-t)}.${o.
slice(-t)}`:o}`}function rs({logicalType:e,scale:t=0},n){return n instanceof Uint8Array?e==="decimal"&&n.length<=64&&t<=200?ss(n,t):`0x${at(n)}`:typeof n!="number"?n:e==="date"?W(n*864e5).split("T")[0]:e==="timestamp-millis"?W(n):e==="timestamp-micros"&&n>=0?W(Math.floor(n/1e3)).replace("Z",`${String(n%1e3).padStart(3,"0")}Z`):Number.isFinite(n)?n:String(n)}function Pt(e,t,n){if(Array.isArray(e))return e.forEach(r=>Pt(r,t,n));if(typeof e!="object"||!e)return;if(e.name){let r=e.namespace??t,s=e.name.
includes(".")||!r?e.name:`${r}.${e.name}`;t=s.slice(0,Math.max(0,s.lastIndexOf("."))),n.set(s,{type:e,space:t})}let o=(e.fields??[]).map(r=>r.type);Pt([e.type,e.items,e.values,...o],t,n)}var At=class{at=0;values=0;constructor(t,n){this.bytes=t,this.named=n,this.spaces=new Map([...n.values()].map(({type:o,space:r})=>[o,r]))}take(t){if(!(t>=0&&this.at+t<=this.bytes.length))throw new Error("it ends too early");return this.bytes.slice(this.at,this.at+=t)}long(){for(let[t,n]=[0n,0n];n<70n;n+=7n){let[
o]=this.take(1);if(t|=BigInt(o&127)<<n,o<128)return t>>1n^-(t&1n)}throw new Error("a number has no end")}choose(t){let n=Number(this.long());if(!(n in t))throw new Error(`there is no choice ${n}`);return t[n]}blocks(t){let n=[];for(let o=this.long();o!==0n;o=this.long()){o<0&&this.long();for(let r=Math.abs(Number(o));r>0;r--)n.push(t())}return n}read(t,n,o){if(o>Zo||++this.values>es)throw new Error("it has more values than are shown");if(Array.isArray(t))return this.read(this.choose(t),n,o+1);if(typeof t!=
"string")return rs(t,this.plain(t,this.spaces.get(t)??n,o+1));if(ts.has(t))return this.read({type:t},n,o);let r=this.named.get(`${n}.${t}`)??this.named.get(t);if(!r)throw new Error(`the schema has no type ${t}`);return this.read(r.type,n,o)}plain(t,n,o){let r=s=>this.read(s,n,o);switch(t.type){case"null":return null;case"boolean":return this.take(1)[0]!==0;case"int":case"long":return os(this.long());case"float":return Dt(new DataView(this.take(4).buffer).getFloat32(0,!0));case"double":return new DataView(
this.take(8).buffer).getFloat64(0,!0);case"bytes":return this.take(Number(this.long()));case"string":return ns.decode(this.take(Number(this.long())));case"fixed":return this.take(t.size);case"enum":return this.choose(t.symbols);case"array":return this.blocks(()=>r(t.items));case"map":return Object.fromEntries(this.blocks(()=>[r("string"),r(t.values)]));case"record":case"error":return Object.fromEntries(t.fields.map(s=>[s.name,r(s.type)]));default:return r(t.type)}}},Vn=e=>JSON.parse(e.replace(/("(?:[^"\\]|\\[^])*"?)|\/\/[^\n\r]*|\/\*[^]*?(?:\*\/|$)|^\ufeff|\0/g,
(t,n)=>n??" "));function Fn(e,t){let n=new Map;Pt(e,"",n);let o=new At(t,n),r=o.read(e,"",0);if(o.at<t.length)throw new Error("bytes are left over");return r}var zn=864e5,is=new TextDecoder("utf-8",{fatal:!0}),ke=(e,t=0)=>Number(e.getBigInt64(t)),Bt=e=>W(ke(e)),qn={BOOLEAN:[1,e=>e.getInt8(0)!==0],INT8:[1,e=>e.getInt8(0)],INT16:[2,e=>e.getInt16(0)],INT32:[4,e=>e.getInt32(0)],INT64:[8,e=>e.getBigInt64(0)],FLOAT:[4,e=>Dt(e.getFloat32(0))],DOUBLE:[8,e=>e.getFloat64(0)],DATE:[8,Bt],TIME:[8,Bt],TIMESTAMP:[8,Bt],INSTANT:[12,e=>W(ke(e)*1e3+e.getInt32(8)/1e6)],LOCAL_DATE:[8,e=>W(ke(e)*zn).split("T")[0]],LOCAL_TIME:[8,e=>W(ke(e)/1e6).slice(11,-1)],LOCAL_DATE_TIME:[
16,e=>W(ke(e)*zn+ke(e,8)/1e6).slice(0,-1)]},as=e=>Uint8Array.from(atob(e),t=>t.charCodeAt(0));function lt(e,t){try{let n=new TextDecoder("utf-8",{fatal:!0}).decode(e,{stream:t});if(!/[^\P{Cc}\t\r\n]/u.test(n))return n}catch{}return`0x${at(e)}`}function ls({data:e,properties:t={}},n){let o=(s,i)=>{let a=JSON.parse(e)[s],d=typeof a=="string"?a:JSON.stringify(a);return Gn({type:t[`${s}.schema.type`]??"NONE",data:d},i)};if(t["kv.encoding.type"]==="SEPARATED")return o("value",n);let r=4+Math.max(0,new DataView(
n.buffer).getInt32(0));return`${o("key",n.slice(4,r))} \u2192 ${o("value",n.slice(r+4))}`}function Gn(e,t){if(e.type==="NONE"||e.type==="BYTES")return lt(t);if(e.type==="JSON")return is.decode(t);if(e.type==="STRING")return new TextDecoder(e.properties?.__charset,{fatal:!0}).decode(t);if(e.type==="AVRO")return JSON.stringify(Fn(Vn(e.data),t));if(e.type==="KEY_VALUE")return ls(e,t);if(!Object.hasOwn(qn,e.type))throw new Error("the console does not read this type");let[n,o]=qn[e.type];if(t.length!==
n)throw new Error(`it has ${t.length} bytes instead of ${n}`);return String(o(new DataView(t.buffer)))}function Kn(e,t){if(e.payload===null)return{text:"",note:"The value is null."};let n=as(e.payload);if(n.length<e.size)return{text:lt(n,!0),note:`The first ${S(n.length)} of ${S(e.size)}, as they are.`};try{return{text:t?Gn(t,n):lt(n)}}catch(o){return{text:lt(n),note:`Not read as ${t?.type}: ${o.message}.`}}}function Yn(e){try{return/^\s*[[{]/.test(e)&&!/[\d.]{16}/.test(e)?JSON.stringify(JSON.parse(
e),null,2):e}catch{return e}}var Jn=50,cs=2e3,ut=async e=>(await k(`admin/v2/schemas/${U(e).replace(/^[^/]*\//,"")}/schemas`)).getSchemaResponses,Ae=(e,t,n)=>k(`${z}/messages/${U(e)}${t?`/${St(t)}`:""}?${n}`);function us({key:e,property:t,text:n,from:o=-1/0,until:r=1/0},{entry:s,message:i,text:a}){let[d,...p]=t.split("="),l=new Map(Object.entries(i?.properties??{}));return s.publishTime>=o&&s.publishTime<=r&&(!e||i?.key===e)&&(!t||(p.length?l.get(d.trim())===p.join("=").trim():l.has(d)))&&(!n||a.toLowerCase().includes(n.toLowerCase()))}
function ds(e,t){if(e.sealed)return[{id:e.id,entry:e,text:"",note:`It cannot be shown: ${e.sealed}.`}];let n=e.schemaVersion===null?t.at(-1):t.find(o=>o.version===e.schemaVersion);return e.messages.map(o=>({id:o.index===null?e.id:`${e.id}:${o.index}`,entry:e,message:o,schema:n,...Kn(o,n)}))}function Xn(e,t){let[[n,o],[r,s]]=[e,t].map(i=>i.split(":").map(Number));return n<r||n===r&&o<s}var ct=class{found=[];looked=0;hasMore=!0;#e="";#t;constructor(t,n){this.topic=t,this.filter=n}async#n(){let t=async(d,p)=>{
if(d===void 0)return"";let{ledgerId:l,entryId:f}=await k(`admin/v2/${U(this.topic)}/messageid/${Math.max(0,d)}`);return`${Math.max(0,l)}:${f+p}`},{from:n,until:o}=this.filter,r=[ut(this.topic),t(n,-1),t(o&&o+1,0)],[s,i,a]=await Promise.all(r);return{schemas:s,after:i||"0:-1",before:a}}async more(){let{schemas:t,after:n,before:o}=this.#t??=await this.#n(),{source:r}=this.filter,[s,i]=[this.found.length+Jn,this.looked+cs];for(let a=Jn;this.hasMore&&this.found.length<s&&this.looked<i;a=200){let d=this.#e||
o,p={newest:d&&`before=${d}`,oldest:`after=${this.#e||n}`}[r],l=p===void 0?r.slice(3):null,{entries:f,hasMore:m}=await Ae(this.topic,l,`limit=${a}&${p??`skip=${this.looked}`}`);for(let $ of f){let g=ds($,t).filter(h=>us(this.filter,h));this.found.push(...r==="newest"?g.reverse():g)}this.looked+=f.length,this.#e=f.at(-1)?.id??this.#e;let u=r==="newest"?!Xn(n,this.#e):o&&!Xn(this.#e,o);this.hasMore=m&&f.length>0&&!u}}};var ps=["REAL_TOPIC","REAL_SUBSCRIPTION","ORIGIN_MESSAGE_ID","ORIGIN_MESSAGE_IDY_TIME","RECONSUMETIMES","DELAY_TIME"],ms=500,fs=524288;function De(e){let t=e?.properties.REAL_TOPIC;return t===void 0?void 0:Q(t.includes("/")?t:`public/default/${t}`)?.full??t}function hs(e,t){if(e.sealed)return"encrypted, chunked or damaged";if(e.messages.some(n=>Y(De(n)??t)!==Y(t)))return"from another topic";if(e.messages.some(n=>n.hasBinaryKey||n.payload===null))return"with an ordering key, a binary key or a nul\
l value"}var $s=({payload:e,key:t,properties:n,eventTime:o})=>({payloadBase64:e,key:t,properties:Object.fromEntries(Object.entries(n).filter(([r])=>!ps.includes(r))),eventTime:o&&W(o)});async function _s(e,t,n){for(let o=0;o<n.length;){let r=[];for(let a=0;o<n.length&&r.length<ms&&(a+=JSON.stringify(n[o]).length,!(a>fs&&r.length));o++)r.push($s(n[o]));let i=(await k(`topics/${U(e)}`,{method:"POST",body:{schemaVersion:t,messages:r}})).messagePublishResults.find(a=>a.errorCode);if(i)throw new Error(
`${e} did not take a message: ${i.errorMsg}`)}}function gs(e,t,n){let o=t.find(r=>r.version===e.schemaVersion);if(!(!o||o.type==="NONE"))return n.findLast(r=>r.type===o.type&&r.data===o.data)?.version??null}async function Qn({topic:e,subscription:t,backlog:n,target:o},r,s){if(/^\.\.?$/.test(t))throw new Error("A browser cannot acknowledge on this subscription: use another.");let[i,a]=await Promise.all([ut(e),ut(o)]),d=`topics/${U(e)}/subscription/${encodeURIComponent(t)}/ack`;for(let[p,l]=[0,0];p<
n&&s();){let{entries:f}=await Ae(e,t,`whole&skip=${l}&limit=${Math.min(100,n-p)}`);if(!f.length)break;p+=f.length;let m=[];for(let u of f){let $=gs(u,i,a),g=hs(u,o)??($===null?"with a schema that the topic does not have":"");g||$===null?(r.left.set(g,(r.left.get(g)??0)+Math.max(1,u.messages.length)),l++):m.length&&m[m.length-1].version===$?m[m.length-1].entries.push(u):m.push({version:$,entries:[u]})}for(let u of m){let $=u.entries.flatMap(g=>g.messages);await _s(o,u.version,$),await k(d,{method:"\
POST",body:{messageIds:u.entries.map(g=>g.id)}}),r.moved+=$.length}}}var dt="redrive";async function bs(e){for(let t of e){let n=De((await Ae(t,null,"limit=1")).entries[0]?.messages[0]);if(n)return Y(n)}return""}function ws({topic:e,parts:t,stats:n,onClose:o}){let r=Object.keys(n.subscriptions).filter(h=>n.subscriptions[h].isDurable),[s,i]=v(r.includes(dt)?dt:r[0]??dt),a=E(()=>bs(t),[e]),[d,p]=v(void 0),[l,f]=v(0),m=B(!0);F(()=>()=>{m.current=!1},[]);let u=Q((d??a.data??"").trim()),$=async()=>{if(!u||Y(u.full)===Y(e))throw new Error("Name another topic than this \
one.");if(!u.full.startsWith("persistent://"))throw new Error("That topic stores nothing: name a persistent one.");let h={moved:0,left:new Map},w=()=>(f(h.moved),m.current);try{let{partitions:y}=await k(`admin/v2/${U(u.full)}/partitions`);y||await k(`admin/v2/${U(u.full)}/stats`),await k(Ce(e,s),{method:"PUT",body:"earliest"}).catch(x=>{if(!(x instanceof Z&&x.status===409))throw x});for(let x of t){let{msgBacklog:Se,consumers:Be}=(await k(`admin/v2/${U(x)}/stats`)).subscriptions[s];if(Be.length)
throw new Error(`Subscription ${s} has consumers: stop them, or choose another.`);await Qn({topic:x,subscription:s,backlog:Se,target:u.full},h,w)}}catch(y){throw new Error(`${J(y)} (${b(h.moved)} were sent back; the others are still here.)`,{cause:y})}let _=[...h.left].map(([y,x])=>` Left here: ${b(x)} ${y}.`);return`${T(h.moved,"message")} went back to ${u.full}.${_.join("")}`},g=h=>c`<option value=${h}>
    ${h} (${r.includes(h)?`${b(n.subscriptions[h].msgBacklog)} waiting`:"new: all that is stored"})</option>`;return c`
    <${ce} title="Redrive dead letters" verb="Redrive" name=${u?.full.replace(/^persistent:\/\//,"")??"\u2026"}
      isReady=${!!u} run=${$} onClose=${o}>
      <p>Each message is published again and then acknowledged here. <strong>Every subscription</strong> of its topic gets it again.
        Messages that came from another topic stay. Closing this stops it.</p>
      <label>The backlog of
        <select value=${s} onChange=${D(i)}>${[...new Set([...r,dt])].map(g)}</select>
      </label>
      <label>Back to<input value=${d??a.data??""} placeholder="tenant/namespace/topic" onInput=${D(p)} /></label>
      ${a.error&&c`<${C} tone="bad">${a.error}<//>`}
      ${l>0&&c`<p role="status">${b(l)} sent back so far.</p>`}
    <//>`}function pt(e){let[t,n]=v(!1);return c`<button onClick=${()=>n(!0)}>Redrive…</button>${t&&c`<${ws} ...${e} onClose=${()=>{n(!1),e.reload()}} />`}`}var Ut=(e,t,n,o)=>k(`${Ce(e,t)}/${n}`,{method:"POST",body:o});function vs({topic:e,isWhole:t,name:n,onClose:o}){let[r,s]=v(t?"some":"all");return c`
    <${ce} title="Skip messages" verb="Skip" name=${n} run=${async a=>{let d=Number(a.get("entries"));return await Ut(e,n,r==="all"?"skip_all":`skip/${d}`),r==="all"?"The backlog was skipped.":`Skipped up to ${T(d,"entry","entries")}.`}} onClose=${o}>
      <p>They count as acknowledged, and consumers of this subscription never get them. An entry is one message, or one batch.</p>
      <label>What
        <select value=${r} onChange=${D(s)}>
          <option value="some" disabled=${!t}>The oldest entries${!t&&" (choose a partition first)"}</option>
          <option value="all">The whole backlog</option>
        </select>
      </label>
      ${r==="some"&&c`<label>Entries<input name="entries" type="number" min="1" max="1000000000" defaultValue="1" required /></label>`}
    <//>`}function jt({topic:e,isWhole:t,name:n,id:o,onClose:r}){let[s,i]=v(o?"id":"time");return c`
    <${ce} title="Seek" verb="Seek" name=${n} run=${async d=>{if(s==="id"){let[p,l,f]=String(d.get("id")).split(":");await Ut(e,n,"resetcursor",{ledgerId:p,entryId:l,batchIndex:f})}else await Ut(e,n,`resetcursor/${s==="time"?Date.parse(String(d.get("time"))):0}`);return"The subscription was moved. Its consumers connect again and go on from there."}} onClose=${r}>
      <p>What lies before the new place is skipped. What lies behind it is delivered, also if it was acknowledged.</p>
      <label>To
        <select value=${s} onChange=${D(i)}>
          <option value="time">A time</option>
          <option value="earliest">The oldest stored message</option>
          <option value="id" disabled=${!t}>A message${!t&&" (choose a partition first)"}</option>
        </select>
      </label>
      ${s==="time"&&c`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
      ${s==="id"&&c`<label>Ledger:entry, or ledger:entry:index in a batch
        <input name="id" pattern="[0-9]+:[0-9]+(:[0-9]+)?" defaultValue=${o} required /></label>`}
    <//>`}function ks({topic:e,name:t,onClose:n}){return c`
    <${ce} title="Delete the subscription" verb="Delete" name=${t} run=${()=>k(Ce(e,t),{method:"DELETE"}).then(()=>"The subscription was deleted.")} onClose=${n}>
      <p>Its place and its backlog are lost. This is refused while consumers are connected.</p>
    <//>`}function ys(e){return e.blockedSubscriptionOnUnackedMsgs?O("warn","too many unacked"):e.consumers.length?O("good",T(e.consumers.length,"consumer")):O(e.msgBacklog?"warn":"idle","no consumer")}function Zn({topic:e,parts:t,stats:n,reload:o}){let[r,s]=v(null),i=()=>{s(null),o()},d=[{title:"Subscription",kind:"wide",cell:l=>c`<bdi>${l.name}</bdi> ${l.isReplicated&&c`<span class="tag">replicated</span>`}`},{title:"Type",kind:"extra",cell:l=>l.type==="None"?"":l.type},{title:"State",kind:"ex\
tra",cell:ys},{title:"Backlog",kind:"number strong",cell:l=>b(l.msgBacklog)},{title:"Unacked",kind:"number extra",cell:l=>b(l.unackedMessages)},{title:"Delayed",kind:"number extra",cell:l=>b(l.msgDelayed)},{title:"Out/s",kind:"number extra",cell:l=>L(l.msgRateOut)},{title:"Last ack",kind:"extra",cell:l=>te(l.lastAckedTimestamp)},{title:"Actions",kind:"actions",cell:({name:l,isDurable:f})=>f&&e.startsWith("persistent:")&&c`
      <a class="button" aria-label="Peek ${l}" href=${I("topic",{name:e,tab:"messages",source:`of:${l}`})}>Peek</a>
      ${Object.entries({Skip:vs,Seek:jt,Delete:ks}).map(([m,u])=>c`
        <button aria-label="${m} ${l}" onClick=${()=>s({Action:u,name:l})}>${m}</button>`)}`}],p=Object.entries(n.subscriptions).map(([l,f])=>({...f,name:l}));return c`
    <${N} columns=${d} rows=${p} id=${l=>l.name} empty="Nobody has subscribed." />
    ${r&&c`<${r.Action} topic=${e} isWhole=${t[0]===e} name=${r.name} onClose=${i} />`}`}var eo=["source","key","property","text","from","until"],Ss=300;function xs(e,t){let[n,o,r,s,i,a]=eo.map(u=>t.get(u)??""),[d,p]=v({}),[l,f]=v(0),m=async u=>{p({scan:u,isBusy:!0});let $=await u.more().then(()=>{},J);p(g=>g.scan===u?{scan:u,error:$}:g)};return F(()=>{let u={from:Date.parse(i)||void 0,until:Date.parse(a)+999||void 0};m(new ct(e,{source:/^(oldest$|of:.)/.test(n)?n:"newest",key:o,property:r,text:s,...u}))},[e,n,o,r,s,i,a,l]),{...d,more:m,again:()=>f(l+1)}}function Ts({query:e,subscriptions:t,
again:n}){let o=se(i=>{let a=eo.map(d=>[d,String(i.get(d)).trim()]);a.every(([d,p])=>p===(e.get(d)??""))?n():le(Object.fromEntries(a))}),r=(i,a,d)=>c`<label>${a}<input name=${i} defaultValue=${e.get(i)??""} ...${d} /></label>`,s=[["","Newest first"],["oldest","Oldest first"],...t.map(i=>[`of:${i}`,`Backlog of ${i}`])];return c`
    <form class="filters" onSubmit=${o}>
      <label>Read
        <select name="source">
          ${s.map(([i,a])=>c`<option value=${i} defaultSelected=${i===e.get("source")}>${a}</option>`)}
        </select>
      </label>
      ${r("key","Key")}${r("property","Property",{placeholder:"name=value"})}${r("text","Value contains")}
      ${r("from","From",{type:"datetime-local",step:1})}${r("until","Until",{type:"datetime-local",step:1})}
      <button class="primary">Show</button>
    </form>`}function Ms({found:{id:e,entry:t,message:n,schema:o,text:r,note:s},subscriptions:i,onSeek:a,onClose:d}){let p=[["Published",`${nt(t.publishTime)} by ${t.producer}`],["Event time",n?.eventTime&&nt(n.eventTime)],["Key",n?.key],["Size",n&&S(n.size)],["Schema",o&&`${o.type}, version ${o.version}`]].filter(([,m])=>m),l=m=>c`<dl>${m.map(([u,$])=>c`<dt>${u}</dt><dd>${$}</dd>`)}</dl>`,f=Object.entries(n?.properties??{});return c`
    <${Ct} title="Message ${e}" onClose=${d}>
      ${l(p)}
      ${f.length>0&&c`<h3>Properties</h3>${l(f)}`}
      ${s&&c`<${C} tone="idle">${s}<//>`}
      ${r&&c`<pre tabindex="0" aria-label="Value">${Yn(r)}</pre>`}
      <footer>
        ${i.length>0&&c`
          <form class="tools" onSubmit=${se(m=>a(String(m.get("name"))))}>
            <select name="name" aria-label="Subscription">${i.map(m=>c`<option value=${m}>${m}</option>`)}</select>
            <button>Seek to here…</button>
          </form>`}
        <button onClick=${Nt}>Close</button>
      </footer>
    <//>`}var Os=e=>[["id","published","producer","key","properties","value"],...e.map(({id:t,entry:n,message:o,text:r})=>[t,W(n.publishTime),n.producer,o?.key,JSON.stringify(o?.properties),r])];function to(e){let{parts:[t],stats:n,query:o}=e,{scan:r,isBusy:s,error:i,more:a,again:d}=xs(t,o),[p,l]=v(null),f=Object.keys(n.subscriptions).filter(h=>n.subscriptions[h].isDurable),m=r?.found??[],u=[{title:"Message",cell:h=>c`<button class="link" aria-label="Message ${h.id}" onClick=${()=>l({found:h})}>${h.
id}</button>`},{title:"Published",kind:"extra",cell:h=>nt(h.entry.publishTime)},{title:"Key",kind:"name extra",cell:h=>h.message?.key},{title:"Value",kind:"value",cell:h=>h.text.slice(0,Ss)||c`<span class="dim">${h.note}</span>`},{title:"Size",kind:"number extra",cell:h=>h.message&&S(h.message.size)}],$=()=>l(null),g=`${T(m.length,"message")} in ${T(r?.looked??0,"entry","entries")}`;return c`
    <${Ts} key=${String(o)} query=${o} subscriptions=${f} again=${d} />
    ${i&&c`<${C} tone="bad">${i}<//>`}
    <${N} key="table ${o}" columns=${u} rows=${m} empty=${s?"Reading\u2026":i?"":"No message was found."} />
    <footer>
      <span class="dim" role="status">${s?"Reading\u2026":`${g}${r?.hasMore?"; there are more":""}.`}</span>
      ${m.some(h=>De(h.message))&&c`<${pt} ...${e} />`}
      <${ve} name="messages" rows=${()=>Os(m)} />
      <button disabled=${s||!r?.hasMore} onClick=${()=>r&&a(r)}>Read further</button>
    </footer>
    ${p&&(p.seek?c`<${jt} topic=${t} isWhole=${!0} name=${p.seek} id=${p.found.id} onClose=${$} />`:c`<${Ms} found=${p.found} subscriptions=${f} onClose=${$}
          onSeek=${h=>l({...p,seek:h})} />`)}`}var no=50,oo=new Map([["","All, by name"],["favourites","Favourites"],["backlog","Largest backlog"],["rateIn","Most published"],["rateOut","Most delivered"],["stored","Most stored"]]),so=["backlog","rateIn","rateOut","producers","consumers","subscriptions","stored"];function Ht(e){let t=`favourites.${e.role??""}`,n=()=>he.get(t).split(`
`).filter(Q),[o,r]=v(n),s=a=>{let d=n().filter(p=>p!==a);he.set(t,(o.includes(a)?d:[...d,a].sort()).join(`
`)),r(n())};return{names:o,star:a=>c`<button class="star" aria-label="Favourite ${a}" aria-pressed=${o.includes(a)}
    onClick=${()=>s(a)}>${o.includes(a)?"\u2605":"\u2606"}</button>`}}var ye=e=>t=>t.sum?e(t.sum):c`<span class="dim" title="Not loaded">–</span>`,Es=e=>[{title:"Topic",kind:"wide",cell:t=>c`${e(t.name)}${be(t.name)}
      ${t.partitions?c` <span class="tag">${T(t.partitions,"partition")}</span>`:null}
      ${t.sum?.held?c` ${O("warn","producers wait")}`:null}`},{title:"Backlog",kind:"number",cell:ye(t=>c`<span class=${t.backlog?"strong":"dim"}>${b(t.backlog)}</span>`)},{title:"Slowest subscription",kind:"extra name",cell:t=>t.sum?.slowest?.[1]},{title:"In/s",kind:"number",cell:ye(t=>L(t.rateIn))},{title:"Out/s",kind:"number extra",cell:ye(t=>L(t.rateOut))},{title:"Producers",kind:"number extra",cell:ye(t=>b(t.producers))},{title:"Consumers",kind:"number extra",cell:ye(t=>b(t.consumers))},{title:"\
Stored",kind:"number extra",cell:ye(t=>S(t.stored))}];async function Cs(e,t){let{sums:n,...o}=await xt(e,t.map(r=>r.name));return{...o,rows:t.map(r=>({...r,sum:n.get(r.name)}))}}async function Ns(e,t,n){let{answers:o,gaps:r}=await re(e,String(new URLSearchParams({rank:t,search:n,limit:`${no}`})));return{gaps:r,topicCount:[...o.values()][0].topicCount,rows:await Qe(e,o,t,no)}}function Ls(){let e=se(t=>location.hash=I("topic",{name:String(t.get("name")).trim()}));return c`
    <${j} title="Topics" />
    <${C} tone="idle">Your role administers no tenant and has no right on a whole namespace. Open a topic that it was granted by its name.<//>
    <form class="tools" onSubmit=${e}>
      <input name="name" aria-label="Topic" placeholder="tenant/namespace/topic" required /><button class="primary">Open</button>
    </form>`}function Is({caller:e,scope:t,query:n}){let[o,r]=[n.get("search")??"",n.get("after")??""],s=oo.has(n.get("order")??"")?n.get("order")??"":"",i=Ht(e),a=B(new Map).current,d=`${z}/topics${Ne(t)}?${new URLSearchParams({search:o,after:r})}`,p=E(async()=>s?null:k(d),[d,s]),l=i.names.filter(_=>_.includes(t&&`//${t}/`)&&_.toLowerCase().includes(o.trim().toLowerCase())),f=s==="favourites"?l.map(_=>({name:_})):p.data?.topics,u=E(async()=>f?Cs(t,f):s?Ns(t,s,o):void 0,[t,s,o,f],ee),$=u.data?.rows,
g=()=>{let _=p.data.topics.at(-1).name;a.set(_,r),le({after:_})},h=()=>[["topic",...so],...($??[]).map(_=>[_.name,...so.map(y=>_.sum?.[y])])],w=s==="favourites"?"No favourites: press the star beside a topic.":s?"No loaded topic has any.":"There is no topic yet.";return c`
    <${j} title="Topics" about=${u.data?`${T(u.data.topicCount,"topic")}; partitions count one by one, once they are used`:"\xA0"}>
      <${we} label="Search topics" value=${o} />
      <select aria-label="Show" value=${s} onChange=${D(_=>le({order:_,after:""}))}>
        ${[...oo].map(([_,y])=>c`<option value=${_}>${y}</option>`)}
      </select>
      <${ve} name="topics" rows=${h} />
    <//>
    <${R} of=${{...u,error:p.error??u.error}} />
    <section class="panel" hidden=${!$&&!r}>
      ${$&&c`<${N} columns=${Es(i.star)} rows=${$} id=${_=>_.name}
        empty=${o?c`No topic here matches “<bdi>${o}</bdi>”.`:w} />`}
      <footer>
        <span class="dim">Backlogs count entries; rates are those of the last minute. A dash: the topic is not loaded.</span>
        ${!s&&c`
          <button disabled=${!r} onClick=${()=>le({after:a.get(r)??""})}>${!r||a.has(r)?"Previous":"First"}</button>
          <button disabled=${!p.data?.hasMore} onClick=${g}>Next</button>`}
      </footer>
    </section>`}var ro=e=>e.scope===void 0?c`<${Ls} />`:c`<${Is} ...${e} />`;var Rs=20,io=[{title:"Address",kind:"extra",cell:e=>e.address.replace(/^\//,"")},{title:"Client",kind:"extra name",cell:e=>e.clientVersion},{title:"Connected",kind:"extra",cell:e=>te(Date.parse(e.connectedSince))}],Ps=[{title:"Producer",kind:"wide",cell:e=>e.producerName},{title:"In/s",kind:"number",cell:e=>L(e.msgRateIn)},{title:"Bytes/s",kind:"number",cell:e=>S(e.msgThroughputIn)},{title:"Access",kind:"extra",cell:e=>e.accessMode},...io],As=[{title:"Consumer",kind:"wide",cell:e=>c`${e.consumerName} ${e.
blockedConsumerOnUnackedMsgs&&O("warn","too many unacked")}`},{title:"Subscription",kind:"name",cell:e=>e.subscription},{title:"Out/s",kind:"number",cell:e=>L(e.msgRateOut)},{title:"Unacked",kind:"number",cell:e=>b(e.unackedMessages)},{title:"Permits",kind:"number extra",cell:e=>b(e.availablePermits)},{title:"Last ack",kind:"extra",cell:e=>te(e.lastAckedTimestamp)},...io],Wt=(e,t)=>t.exec(e.metadata??"")?.[1]??"",Ds=[{title:"Ledger",cell:e=>e.ledgerId},{title:"State",cell:e=>Wt(e,/state=(\w+)/).
toLowerCase()},{title:"Copies",kind:"wide",cell:e=>e.underReplicated?O("warn","a node with a copy is down"):Wt(e,/writeQuorumSize=(\d+)/)},{title:"Nodes",cell:e=>[...new Set(e.metadata?.match(/\[.*?\]/g)?.join().match(/\d+/g))].join(", ")},{title:"Begun",kind:"extra",cell:e=>e.metadata&&te(Number(Wt(e,/ctime=(\d+)/)))},{title:"Entries",kind:"number",cell:e=>b(e.entries)},{title:"Size",kind:"number",cell:e=>S(e.size)}],ao=e=>Object.entries(e.subscriptions).flatMap(([t,n])=>n.consumers.map(o=>({...o,
subscription:t}))),Bs=({stats:e})=>c`<${N} columns=${Ps} rows=${e.publishers} empty="No producer is connected." />`,Us=({stats:e})=>c`<${N} columns=${As} rows=${ao(e)} empty="No consumer is connected." />`;function js({parts:[e]}){let t=E(()=>k(`admin/v2/${U(e)}/internalStats?metadata=true`),[e]),n=(o,r)=>r||o.entries>0?o:{...o,entries:t.data.currentLedgerEntries,size:t.data.currentLedgerSize};return c`<${R} of=${t} />
    ${t.data&&c`<${N} columns=${Ds} rows=${t.data.ledgers.toReversed().map(n)} empty="Nothing was stored yet." />`}`}var Hs=[{tab:"",title:"Subscriptions",Tab:Zn,count:e=>Object.keys(e.subscriptions).length},{tab:"producers",title:"Producers",Tab:Bs,count:e=>e.publishers.length},{tab:"consumers",title:"Consumers",Tab:Us,count:e=>ao(e).length},{tab:"messages",title:"Messages",Tab:to},{tab:"ledgers",title:"Ledgers",Tab:js}];async function Ws(e){let t=Y(e),n=k(`admin/v2/${U(t)}/partitions`),{partitions:o}=await(t===
e?n:n.catch(()=>({partitions:0}))),r=Array.from({length:o},(a,d)=>`${t}-partition-${d}`),s=o>0&&t===e;return{stats:await k(`admin/v2/${U(e)}/${s?"partitioned-stats?perPartition=false":"stats"}`),all:r,parts:s?r:[e]}}function Vs({stats:e}){let t=Object.values(e.subscriptions).reduce((o,r)=>o+r.msgBacklog,0),n=e.oldestBacklogMessageAgeSeconds;return c`
    <div class="tiles">
      <${P} label="In" value="${L(e.msgRateIn)}/s" about="${S(e.msgThroughputIn)}/s" />
      <${P} label="Out" value="${L(e.msgRateOut)}/s" about="${S(e.msgThroughputOut)}/s" />
      <${P} label="Backlog" value=${b(t)} about=${n>0&&`the oldest for ${q(n*1e3)}`} />
      <${P} label="Stored" value=${S(e.storageSize??0)} />
      ${Object.entries(e.replication).map(([o,r])=>c`
        <${P} label="Waits for ${o}" value=${b(r.replicationBacklog??0)} about=${r.connected?"connected":O("bad","not connected")} />`)}
    </div>`}function lo({caller:e,query:t}){let n=Q(t.get("name")??""),o=n?.full??t.get("name")??"",{star:r}=Ht(e),[s,i]=v(ee),a=E(()=>Ws(o),[o],s),d=a.data?.parts.length??0;F(()=>i(Math.max(ee,d*Rs)),[d]);let p=Hs.filter(w=>w.count||n?.domain==="persistent"),l=p.find(w=>w.tab===t.get("tab"))??p[0],{stats:f,all:m=[],parts:u=[]}=a.data??{},$={topic:o,parts:u,stats:f,query:t,reload:a.reload},g=D(w=>location.hash=I("topic",{name:w,tab:l.tab})),h=n&&`${n.tenant}/${n.namespace}/`;return c`
    <${j} title=${c`<bdi>${n?.local??o}</bdi>`}
      about=${h&&c`${n?.domain} topic in <a href=${I("topics",{search:h})}>${h.slice(0,-1)}</a>`}>
      ${n&&r(m.length?Y(o):o)}
      ${m.length>0&&c`
        <select aria-label="Partition" value=${o} onChange=${g}>
          <option value=${Y(o)}>All ${T(m.length,"partition")}</option>
          ${m.map((w,_)=>c`<option value=${w}>Partition ${_}</option>`)}
        </select>`}
      ${f&&/-DLQ$|dead/i.test(Y(n?.local??""))&&c`<${pt} ...${$} />`}
    <//>
    <${R} of=${a} />
    ${f&&c`
      ${f.publishingHeld&&c`<${C} tone="warn">${f.publishingHeld}<//>`}
      <${Vs} stats=${f} />
      <section class="panel">
        <nav class="tabs" aria-label="Of this topic">
          ${p.map(w=>c`<a href=${I("topic",{name:o,tab:w.tab})} aria-current=${w===l?"page":void 0}>
            ${w.title} ${w.count&&c`<span class="tag">${b(w.count(f))}</span>`}</a>`)}
        </nav>
        ${!l.count&&u.length>1&&c`<${C} tone="idle">This is partition 0; choose another above.<//>`}
        <${l.Tab} ...${$} />
      </section>`}`}var Fs=3e4,Vt=["auto","light","dark"],zs=[{view:"overview",title:"Overview",depth:2,Page:Pn},{view:"topics",title:"Topics",depth:2,Page:ro},{view:"topic",under:"topics",title:"Topic",depth:2,Page:lo},{view:"regions",title:"Regions",depth:1,Page:Bn},{view:"tenants",title:"Tenants",depth:1,Page:Hn},{view:"tenant",under:"tenants",title:"Tenant",depth:1,Page:Wn},{view:"nodes",title:"Nodes",depth:0,Page:Nn}];function mt(e,t,n=Ee){oe(()=>(n.addEventListener(e,t),()=>n.removeEventListener(e,t)),[])}function qs(){
let[e,t]=v(!1);mt("silent",()=>t(!0)),mt("answers",()=>t(!1));let n=E(()=>k("ui/api/build"),[e],e?1e3:Fs).data,o=B(n);return o.current??=n,e?c`<${C} tone="bad">
      The server does not answer. This page goes on by itself when it is back; if it stays away, open the console of another node.
    <//>`:n&&n!==o.current&&c`<${C} tone="warn">
    The server has another version now. <button onClick=${()=>location.reload()}>Reload the page</button>
  <//>`}function Gs(){let[e,t]=v(document.documentElement.dataset.theme||"auto");return c`<button class="quiet" onClick=${()=>{let o=Vt[(Vt.indexOf(e)+1)%Vt.length];he.set("theme",document.documentElement.dataset.theme=o),t(o)}}>Theme: ${e}</button>`}function Ks(e){let t=e.target.closest("input, select, textarea, dialog");if(e.key!=="/"||t||e.ctrlKey||e.metaKey)return;e.preventDefault();let n=document.querySelector("input[type=search]");n?n.focus():location.hash=I("topics")}function co(e,t){let n=e.
isOperator?[""]:[...e.tenants,...e.namespaces];return{scopes:n,scope:n.includes(t)?t:n.at(0)}}function Ys({caller:e,logOut:t}){let{view:n,query:o}=On(),[r,s]=v(K.get("scope")),{scopes:i,scope:a}=co(e,r),d=a===""?0:a?.split("/").length??2,p=zs.filter(g=>g.depth>=d&&(a!==void 0||g.view.startsWith("topic"))),l=p.find(g=>g.view===n)??p[0],f=B(null),m=o.get("name");mt("keydown",Ks,document),F(()=>{document.title=`${m??l.title} \xB7 ${e.region} \xB7 Meridian`,f.current?.focus({preventScroll:!0}),scrollTo(
0,0)},[l,m]);let u=D(g=>{K.set("scope",g),s(g)}),$=g=>c`<a href=${I(g.view)} aria-current=${g.view===(l.under??l.view)?"page":void 0}>${g.title}</a>`;return c`
    <header class="top">
      <a class="brand" href=${I("overview")}><img src="icon.svg" alt="" />Meridian <span class="tag">${e.region}</span></a>
      <nav aria-label="Views">${p.filter(g=>!g.under).map($)}</nav>
      <div class="tools">
        ${i.length>1&&c`
          <select aria-label="Tenant or namespace" value=${a} onChange=${u}>
            ${i.map(g=>c`<option value=${g}>${g}</option>`)}
          </select>`}
        <${Gs} />
        ${e.role!==null&&c`<button class="quiet" onClick=${t}>Log out <bdi class="extra">${e.role}</bdi></button>`}
      </div>
    </header>
    <main ref=${f} tabindex="-1"><${l.Page} key="${a} ${m}" caller=${e} scope=${a} query=${o} /></main>`}async function Js(){let[e]=await Promise.all([k(`${z}/caller`),Je()]),{scope:t}=co(e,K.get("scope"));return t!==void 0&&re(t,"").catch(()=>{}),e}function Xs({logOut:e}){let t=E(Js,[]);return t.data?c`<${Ys} caller=${t.data} logOut=${e} />`:c`<main><${R} of=${t} /></main>`}function Qs(){let[e,t]=v(null);return mt("expired",({detail:o})=>{let r=K.get("token")&&`Your login has ended: ${o}. Enter\
 a new token to go on where you were.`;t(s=>s??r)}),c`
    <div class="banner"><${qs} /></div>
    ${e===null?c`<${Xs} logOut=${()=>{K.set("token",""),t("")}} />`:c`<${En} why=${e} onDone=${()=>t(null)} />`}`}document.documentElement.dataset.theme=he.get("theme");rn(c`<${Qs} />`,document.body);
