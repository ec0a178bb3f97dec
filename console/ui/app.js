// Generated from console/src by `npm run bundle`. Holds preact 11.3.0 (MIT) and htm 3.1.1 (Apache-2.0): see LICENSES.txt.
var R,lo,xr,ke,on,ft,uo,pt,po,rn,sn,Or,ze=Symbol.for("pv"),ht={},$t=[],Er=/^m(i|n|o|s|text|space)$/,mo=Array.isArray,an=$t.slice,Ne=Object.assign;function Me(e){e&&e.parentNode&&e.remove()}function fo(e,t,n){var o,s,r,i={},a=arguments.length;for(r in t)r=="key"?o=t[r]:r=="ref"&&typeof e!="function"?s=t[r]:i[r]=t[r];return a>2&&(i.children=a>3?an.call(arguments,2):n),We(e,i,o,s,null)}function We(e,t,n,o,s){var r={type:e,props:t,key:n,ref:o,__k:null,__:null,__b:0,__e:null,__c:null,constructor:ze,__v:s||++lo,__i:-1,__u:0};return!s&&R.vnode&&R.vnode(r),r}function gt(e){return e.children}function dt(e,t){this.props=e,this.context=t,this.__g=0}function Ce(e,t){if(t!=null){for(var n;t<e.__k.length;t++)if((n=e.__k[t])&&n.__e)return n.__e;if(typeof e.type!="function"||e.props.__P)return null}return e.__&&Ce(e.__,e.__i+1)}function ao(e){(8&e.__g||(e.__g|=8,ke.push(e),ft++))&&on==R.debounceRendering||((on=R.debounceRendering)||queueMicrotask)(ho)}function ho(){try{for(var e,t,n,o,s,r,i,a=1;ke.length;)if(R.__k&&R.__k(),ke.length>a&&ke.sort(uo),e=ke.shift(),
a=ke.length,e&&8&e.__g&&(s=e.__P)&&(o=(t=e.__v).__e,r=[],i=[],(n=Ne({constructor:ze},t)).__v=t.__v+1,R.vnode&&R.vnode(n),cn(s,n,t,e.__n,s.namespaceURI,32&t.__u?[o]:null,r,o||Ce(t),32&t.__u,i),n.__v=t.__v,n.__.__k[n.__i]=n,_o(r,n,i),t.__=t.__e=null,n.__e!=o))for(;(n=n.__)&&n.__c&&!n.props.__P;)n.__e=null,n.__k.some(function(l){return l&&(n.__e=l.__e)})}finally{(ft=ke.length)&&(on||queueMicrotask)(ho)}}function $o(e,t,n,o,s,r,i,a,l,p,u){var m,f,d,h,g,$,S,b=o.__k||$t;for(mo(t)||(t=[t]),l=Mr(n,t,b,l,
$=t.length),m=0;m<$;m++)(d=n.__k[m])!=null&&(f=~d.__i&&b[d.__i]||ht,d.__i=m,S=cn(e,d,f,s,r,i,a,l,p,u),h=d.__e,(f.ref!=d.ref||8&f.__u)&&(f.ref&&ln(f.ref,null,d,f),d.ref&&u.push(d.ref,d.__c||h,d)),g=g||h,!(4&d.__u)||d.__v&&l&&l==f.__e&&typeof d.type=="function"?typeof d.type=="function"&&S!==void 0?l=S:h&&(l=h.nextSibling):l=go(d,l,e,!f.__v),f.__&&(f.__=f.__e=null),d.__u&=-21);return n.__e=g,l}function Mr(e,t,n,o,s){var r,i,a,l,p,u,m,f,d,h=n.length,g=h,$=0,S=0,b=e.__k=Array(s);for(r=0;r<s;r++)(i=t[r])!=
null&&typeof i!="boolean"&&typeof i!="function"?(typeof i!="object"||i.constructor===String?i=b[r]=We(null,i):mo(i)?i=b[r]=We(gt,{children:i}):i.constructor===ze&&i.__b?i=b[r]=We(i.type,i.props,i.key,i.ref,i.__v):b[r]=i,l=r+$,i.__=e,i.__b=e.__b+1,a=null,~(p=i.__i=Nr(i,n,l,g))&&(g--,(a=n[p])&&(a.__u|=2)),a&&a.__v?(i.__u|=16,p==l-1?$--:p==l+1?$++:p!=l&&(p>l?$--:$++,S=1)):(~p||(s>h?$--:s<h&&$++),typeof i.type!="function"&&(i.__u|=4))):b[r]=null;if(S){for(u=[],m=[],r=0;r<s;r++)if((i=b[r])&&16&i.__u){
for($=0,f=u.length;$<f;)u[d=$+f>>1]<i.__i?$=d+1:f=d;u[$]=i.__i,m[r]=$+1}for($=u.length;r--;)m[r]&&(m[r]==$?$--:b[r].__u|=4)}if(g)for(r=0;r<h;r++)!(a=n[r])||2&a.__u||(a.__e==o&&(o=Ce(a)),un(a,a));return o}function go(e,t,n,o){var s,r,i,a,l;if(typeof e.type=="function"){if(e.props.__P)return t;if(s=e.__k)for(r=0;r<s.length;r++)(i=s[r])&&(i.__=e,t=go(i,t,n,!1));return t}for(t&&!t.parentNode&&(t=Ce(e))&&!t.parentNode&&(t=null),a=e.__e,l=t;l&&l.nodeType==8;)l=l.nextSibling;for(a!=l&&(!o&&n.moveBefore&&
a.parentNode?n.moveBefore(a,t):n.insertBefore(a,t||null)),t=a;(t=t&&t.nextSibling)&&t.nodeType==8&&!t.data.startsWith("$s"););return t}function Nr(e,t,n,o){var s,r=e.key,i=e.type,a=t[n],l=a&&!(2&a.__u);if(a===null&&r==null||l&&r==a.key&&i==a.type)return n;if(o>(l?1:0)){for(s=n-1;s>=0;s--)if((a=t[s])&&!(2&a.__u)&&r==a.key&&i==a.type)return s;for(s=n+1;s<t.length;s++)if((a=t[s])&&!(2&a.__u)&&r==a.key&&i==a.type)return s}return-1}function co(e,t,n){n==null&&(n=""),t[0]=="-"?e.setProperty(t,n):e[t]=n}function ut(e,t,n,o,s){var r,i;if(t=="style")if(typeof n=="string")e.style.cssText=n;else{if(typeof o=="string"&&(e.style.cssText=o=""),
o)for(t in o)n&&t in n||co(e.style,t);if(n)for(t in n)o&&n[t]===o[t]||co(e.style,t,n[t])}else if(t[0]=="o"&&t[1]=="n")typeof n!="function"&&(n=null),(e.__e||(e.__e={}))[t]=n,n&&typeof o=="function"||(i=sn[t]||(sn[t]=Cr(t)),(e.__a||(e.__a={}))[t]=rn,r=t!=(t=t.replace(po,"$1")),(t=t.slice(2))[0]<"a"&&(t=t.toLowerCase()),n?e.addEventListener(t,i,r):e.removeEventListener(t,i,r));else{if(s=="http://www.w3.org/2000/svg")t=t.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(t!="width"&&t!="heigh\
t"&&t!="href"&&t!="list"&&t!="form"&&t!="tabIndex"&&t!="download"&&t!="rowSpan"&&t!="colSpan"&&t!="role"&&t!="popover"&&t in e)try{return void(e[t]=n??"")}catch{}if(typeof n=="function")return;n==null||n===!1&&t[4]!="-"?e.removeAttribute(t):e.setAttribute(t,t=="popover"&&n==1?"":n)}}function Cr(e){return function(t){var n=this.__e;if(n){if(n=n[e],t[pt]==null)t[pt]=rn++;else if(t[pt]<this.__a[e])return;return n(R.event?R.event(t):t)}}}function cn(e,t,n,o,s,r,i,a,l,p){var u,m,f,d,h,g,$,S,b,v,T,he,
_e,q,de,ro,ve,Ee,ye=t.type;if(t.constructor!==ze)return null;128&n.__u&&(l=32&n.__u,u=n.__c.__z)&&(t.__u|=l,m=r=[],u.nodeType==8?a=mt(u,r):r.push(u),a=r[0]||a),(u=R.__b)&&u(t);e:if(typeof ye=="function"){f=i.length;try{if(S=t.props,b=(u=ye.prototype)&&u.render,v=(u=ye.contextType)&&o[u.__c],T=u?v?v.props.value:u.__:o,(d=n.__c)?(t.__c=d,2&d.__g&&(d.__g|=1)):(b?t.__c=d=new ye(S,T):(t.__c=d=new dt(S,T),d.constructor=ye,d.render=Ar),v&&v.sub(d),d.state||(d.state={}),d.__n=o,d.__g|=8,d.__h=[],d.__k=[]),
b&&(d.__s||(d.__s=d.state),ye.getDerivedStateFromProps&&(d.__s==d.state&&(d.__s=Ne({},d.__s)),Ne(d.__s,ye.getDerivedStateFromProps(S,d.__s)))),h=d.props,g=d.state,d.__v=t,n.__c){if(S!==h&&b&&!ye.getDerivedStateFromProps&&d.componentWillReceiveProps&&d.componentWillReceiveProps(S,T),t.__v==n.__v&&!(8&d.__g)||!(4&d.__g)&&d.shouldComponentUpdate&&d.shouldComponentUpdate(S,d.__s,T)===!1){t.__v!=n.__v&&(d.props=S,d.state=d.__s,d.__g&=-9),t.__e=n.__e,t.__k=n.__k,t.__k.some(function(le){le&&(le.__=t)}),
$t.push.apply(d.__h,d.__k),d.__k=[],d.__h.length&&i.push(d),a=Ce(n);break e}d.componentWillUpdate&&d.componentWillUpdate(S,d.__s,T),b&&d.componentDidUpdate&&d.__h.push(function(){d.componentDidUpdate(h,g,$)})}else b&&!ye.getDerivedStateFromProps&&d.componentWillMount&&d.componentWillMount(),b&&d.componentDidMount&&d.__h.push(d.componentDidMount);d.context=T,d.props=S,d.__P=e,d.__g&=-5,he=R.__r,_e=b?1:25;do d.__g&=-9,he&&he(t),u=d.render(d.props,d.state=d.__s,d.context);while(8&d.__g&&--_e);b&&($t.
push.apply(d.__h,d.__k),d.__k=[]),d.state=d.__s,d.getChildContext&&(o=Ne({},o,d.getChildContext())),b&&n.__c&&d.getSnapshotBeforeUpdate&&($=d.getSnapshotBeforeUpdate(h,g)),q=u&&u.type===gt&&u.key==null?u.props.children:u,S.__P&&(u=a,s=(e=S.__P).namespaceURI,l=r=null,n.props&&n.props.__P!=e&&(n.__k.some(function(le){le&&un(le,le)}),n.__k=null),a=n.__k&&Ce(n,0)),a=$o(e,q,t,n,o,s,r,i,a,l,p),S.__P&&(t.__e=null,a=u),t.__u&=-161,m&&m.some(Me),d.__h.length&&i.push(d),1&d.__g&&(d.__g&=-4)}catch(le){if(i.
length=f,t.__v=null,l||r)if(le&&le.then){if(t.__u|=128|l,r){for(~(ve=r.indexOf(a||void 0))||(ve=r.length);(Ee=r[ve-1])&&Ee.nodeType==8;)ve--;for(;ve<r.length;ve++)if(Ee=r[ve])if(r[ve]=null,de){if(Ee==ro)break}else{if(Ee.nodeType!=8)break;Ee.data.startsWith("$s")&&(ro=mt(de=Ee))}}if(!de){for(;a&&a.nodeType==8&&a.nextSibling;)a=a.nextSibling;de=a}(u=mt(de=t.__c.__z||(t.__c.__z=de)))?(t.__e=de,a=u):t.__e=a,a=a&&a.nextSibling}else r&&r.some(Me);else t.__e=n.__e;t.__k||(t.__k=n.__k||[]),t.__k.some(function(io){
io&&(io.__=t)}),le&&le.then||bo(t),(u=n.__c)&&u.__v!=t&&((t.__c=u).__v=t),R.__e(le,t,n)}}else a=t.__e=Pr(n.__e,t,n,o,s,r,i,l,p,e);return(u=R.diffed)&&u(t),a}function mt(e,t){if(e&&e.nodeType==8&&e.data.startsWith("$s"))for(var n=1;e=e.nextSibling;){if(e.nodeType==8){if(e.data.startsWith("$s"))n++;else if(e.data.startsWith("/$s")&&!--n)return e}t&&t.push(e)}}function bo(e){e&&(e.__c&&(e.__c.__g|=4),e.__k&&e.__k.some(bo))}function _o(e,t,n){for(var o=0;o<n.length;)ln(n[o++],n[o++],n[o++]);R.__c&&R.
__c(t,e),e.some(function(s){try{e=s.__h,s.__h=[],e.some(function(r){r.call(s)})}catch(r){R.__e(r,s.__v)}})}function Pr(e,t,n,o,s,r,i,a,l,p){var u,m,f,d,h,g,$,S,b=n.props||ht,v=t.props,T=t.type;if(T=="svg"?s="http://www.w3.org/2000/svg":T=="math"?s="http://www.w3.org/1998/Math/MathML":s||(s="http://www.w3.org/1999/xhtml"),r){for(u=0;u<r.length;u++)if((h=r[u])&&(T?h.localName==T:h.nodeType==3)){e=h,r[u]=null;break}}if(!e){if(S=p.ownerDocument||document,!T)return S.createTextNode(v);e=S.createElementNS(
s,T,v.is?v:p),a&&(R.__m&&R.__m(t,r),a=!1),r=null}if(T){if(p=T=="template"&&e.content||e,r=T=="textarea"&&v.defaultValue!=null?null:r&&an.call(p.childNodes),!a&&r)for(b={},u=0;u<e.attributes.length;u++)b[(h=e.attributes[u]).name]=h.value;for(u in b)h=b[u],u=="dangerouslySetInnerHTML"?f=h:u=="children"||u in v||u=="value"&&"defaultValue"in v||u=="checked"&&"defaultChecked"in v||ut(e,u,null,h,s);for(u in v)h=v[u],u=="children"?d=h:u=="dangerouslySetInnerHTML"?m=h:u=="value"?g=h:u=="checked"?$=h:a&&
typeof h!="function"||b[u]===h||ut(e,u,h,b[u],s);m?(a||f&&(m.__html==f.__html||m.__html==e.innerHTML)||(e.innerHTML=m.__html),t.__k=[]):(f&&(e.textContent=""),(T=="foreignObject"||s=="http://www.w3.org/1998/Math/MathML"&&Er.test(T))&&(s="http://www.w3.org/1999/xhtml"),$o(p,d,t,n,o,s,r,i,r?r[0]:n.__k&&Ce(n,0),a,l),r&&r.some(Me)),a&&T!="textarea"||(u="value",T=="progress"&&g==null?e.removeAttribute(u):g==null||g===e[u]&&(T!="progress"||g)||ut(e,u,g,b[u],s),u="checked",$!=null&&$!=e[u]&&ut(e,u,$,b[u],
s))}else b===v||a&&e.data==v||(e.data=v);return e}function ln(e,t,n,o){try{typeof e=="function"?t?t.__x=e(t)||1:o&&(o=o.__c||o.__e)&&(t=o.__x)&&(o.__x=null,typeof t=="function"?t():e(null)):e.current=t}catch(s){R.__e(s,n)}}function un(e,t,n){var o,s,r,i;if(R.unmount&&R.unmount(e),!(o=e.ref)||o.current&&o.current!=e.__e||ln(o,null,t,e),o=e.__c){if(o.componentWillUnmount)try{o.componentWillUnmount()}catch(a){R.__e(a,t)}o.__P=o.__n=null}if(o=e.__k)for(i=0;i<o.length;i++)o[i]&&un(o[i],t,typeof e.type!=
"function"||n&&!e.props.__P);n||((o=e.__c)&&(o=o.__z)&&(s=mt(o,r=[]))&&(o==e.__e&&r.some(Me),Me(s),Me(o)),Me(e.__e)),e.__e=e.__c=e.__=null}function Ar(e,t,n){return this.constructor(e,n)}function yo(e,t){var n,o,s,r;R.__&&R.__(e,t),t.nodeType==9&&(t=t.documentElement),o=(n=e&&32&e.__u)?null:t.__k,t.__k=We(gt,{children:[e]}),s=[],r=[],cn(t,t.__k,o||ht,ht,t.namespaceURI,o?null:t.firstChild?an.call(t.childNodes):null,s,o?o.__e:t.firstChild,n,r),_o(s,t.__k,r),t.__k.props.children=null}R={__e:function(e,t,n,o){for(var s,r,i;t=t.__;)if((s=t.__c)&&(t=s.__v)&&!(1&s.__g)){s.__g|=4;try{if((i=(r=s.constructor)&&r.getDerivedStateFromError)&&s.setState(r.getDerivedStateFromError(e)),s.componentDidCatch&&(s.componentDidCatch(e,o||{}),i=1),i&&8&s.__g)return void(s.__g|=2)}catch(a){e=a}}throw ft=0,e}},lo=0,xr=function(e){return e!=null&&e.constructor===ze},dt.prototype.setState=function(e,t){var n=this.__s;n&&n!=this.state||(n=this.__s=Ne({},this.state)),typeof e=="function"&&(e=e(Ne({},
n),this.props)),e&&(Ne(n,e),this.__v&&(t&&this.__k.push(t),ao(this)))},dt.prototype.forceUpdate=function(e){this.__v&&(this.__g|=4,e&&this.__h.push(e),ao(this))},dt.prototype.render=gt,ke=[],ft=0,uo=function(e,t){return e.__v.__b-t.__v.__b},pt=Symbol(),po=/(PointerCapture)$|Capture$/i,rn=0,sn={},Or=0;var Eo,ie,wo,pn=Object.is,bt=0,Mo=[],_t=[],K=R,vo=K.__r,ko=K.diffed,So=K.__c,To=K.unmount;function yt(e){var t=Eo++;K.__h&&K.__h(ie,t,bt||e),bt=0;var n=ie.__H||(ie.__H={__:[],__h:[]});return n.__[t]||(n.__[t]={})}function w(e){return bt=1,Ir(Co,e)}function Ir(e,t,n){var o,s=yt(2);return s.t=e,s.__c||(s.__=[n?n(t):Co(void 0,t),function(r){var i=(s.__N||s.__)[0],a=s.t(i,r);pn(i,a)||(s.__N=[a,s.__[1]],s.__c.setState({}))}],s.__c=ie,ie.__f||(ie.__f=!0,ie.shouldComponentUpdate=(o=ie.shouldComponentUpdate,
function(r,i,a){var l=this.__H;if(!l)return!0;var p=!1,u=this.props!=r;if(l.__.some(function(f){f.__N&&(p=!0,pn(f.__[0],f.__N[0])||(u=!0))}),o){var m=o.call(this,r,i,a);return p?m||u:m}return!p||u}))),s.__}function ee(e,t){var n=yt(3);!K.__s&&fn(n.__H,t)&&(n.__P=!0,n.__=e,n.u=t,ie.__H.__h.push(n))}function we(e,t){var n=yt(4);!K.__s&&fn(n.__H,t)&&(n.__P=!1,n.__=e,n.u=t,ie.__h.push(n))}function H(e){return bt=5,mn(function(){return{current:e}},[])}function mn(e,t){var n=yt(7);return fn(n.__H,t)&&(n.__=e(),n.__H=t),n.__}function No(e){for(var t,n=[],o=function(){try{Ge(t)}catch(s){e?K.__e(s,{__:(t=t.__P)&&t.__v}):(t.__c=function(){throw s},n.push(t))}};t=_t.shift();)o();_t=n}function Rr(){var e;do for(No(1);e=Mo.shift();){var t=e.__H;if(e.__P&&t)try{t.__h.some(Ge),t.__h.some(dn),t.__h=[]}catch(n){t.__h=[],K.__e(n,e.__v)}}while(_t.length)}K.__k=No,K.__r=function(e){vo&&vo(e);var t=e.__c,n=t.__H;n&&(ie==t?t.__h=[]:(n.__h.some(Ge),n.__h.some(dn)),n.__h=[],n.__.some(function(o){o.__N&&(o.__=o.__N),o.u=o.__N=void 0})),
ie=t,Eo=0},K.diffed=function(e){ko&&ko(e);var t=e.__c;t&&t.__H&&(t.__H.__h.length&&Oo(Mo.push(t)),t.__H.__.some(function(n){n.u&&(n.__H=n.u)})),ie=null},K.__c=function(e,t){t.some(function(n){try{n.__h.some(Ge),n.__h=n.__h.filter(function(o){return!o.__||dn(o)})}catch(o){n.__h=[function(){throw o}]}}),So&&So(e,t)},K.unmount=function(e){To&&To(e);var t,n,o=e.__c;o&&o.__H&&(o.__H.__.some(function(s){try{if(s.__P&&s.__c){if(n===void 0){for(n=e.__;n&&(!n.__c||!n.__c.__P);)n=n.__;n=n&&n.__c}s.__P=n,Oo(
_t.push(s))}else Ge(s)}catch(r){t=r}}),o.__H=void 0,t&&K.__e(t,o.__v))};var xo=typeof requestAnimationFrame=="function";function Lr(e){var t=function(){clearTimeout(n),xo&&cancelAnimationFrame(o),setTimeout(e)},n=setTimeout(t,35),o=xo&&requestAnimationFrame(t)}function Oo(e){e!=1&&wo==K.requestAnimationFrame||((wo=K.requestAnimationFrame)||Lr)(Rr)}function Ge(e){var t=e.__c;typeof t=="function"&&(e.__c=void 0,t())}function dn(e){e.__c=e.__()}function fn(e,t){return!e||e.length!=t.length||t.some(
function(n,o){return!pn(n,e[o])})}function Co(e,t){return typeof t=="function"?t(e):t}var Ke=`bigint${crypto.getRandomValues(new BigUint64Array(1))[0]}:`;function wt(e){let t=JSON.parse(e),n=e.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[-\d][\d.eE+-]*/g,o=>/^-?\d+$/.test(o)&&!Number.isSafeInteger(Number(o))?`"${Ke}${o}"`:o);return n===e?t:JSON.parse(n,(o,s)=>typeof s=="string"&&s.startsWith(Ke)?BigInt(s.slice(Ke.length)):s)}var Po=e=>JSON.stringify(e,(t,n)=>typeof n=="bigint"?`${Ke}${n}`:n).replace(new RegExp(`"${Ke}(-?\\d+)"`,"g"),"$1");function Ao(e){let t=new Map;return{get(n){try{return t.get(n)??window[e].getItem(`meridian.${n}`)??""}catch{return""}},set(n,o){try{window[e].setItem(`meridian.${n}`,o)}catch{t.set(n,o)}}}}var ne=Ao("sessionStorage"),Ie=Ao("localStorage");var J="admin/v2/meridian/console",Dr=2e4,Br=6e4,Ur=5e3,jr=1500,Xe=new EventTarget,te=class extends Error{constructor(t,n){super(n),this.status=t}},ae=e=>e instanceof Error?e.message:String(e);async function Io(e,{method:t="GET",body:n,timeMs:o}){let s=ne.get("token");try{let r=await fetch(`../${e}`,{method:t,headers:{"Content-Type":"application/json",...s&&{Authorization:`Bearer ${s}`}},body:n===void 0?void 0:Po(n),redirect:"manual",cache:"no-store",signal:AbortSignal.timeout(o??(t==="GET"?Dr:Br))});
return{status:r.status,isRedirect:r.type==="opaqueredirect",text:await r.text()}}catch{let r=t==="GET"?"":" The outcome is unknown: check before you retry.";throw e.startsWith("ui/api/nodes/")||Xe.dispatchEvent(new Event("offline")),new te(0,`No response from the server.${r}`)}}function Ro(e,t){try{return t?wt(e):JSON.parse(e)}catch{return null}}async function _(e,t={}){let{status:n,isRedirect:o,text:s}=await Io(e,t);if(o){let{here:a,nodes:l}=await vt(),p=l.find(u=>u.isUp&&u.id!==a);if(p&&!e.startsWith(
"ui/"))return _(`ui/api/nodes/${p.id}/${e}`,t);throw new te(503,"The request was redirected: try again, or reload the page.")}let r=Ro(s,t.isExact),i=n>=502&&!r?.reason;if(Xe.dispatchEvent(new Event(i?"offline":"online")),n<300)return r;throw n===401&&await Fr(),e.startsWith("ui/api/nodes/")&&r?.reason?.startsWith("no such path")?new te(n,"The node runs an older version: upgrade it."):new te(i?0:n,r?.reason??`The server responded with HTTP ${n}.`)}async function Fr(){let{status:e,text:t}=await Io(
`${J}/nodes`,{});e===401&&Xe.dispatchEvent(new CustomEvent("expired",{detail:Ro(t)?.reason??""}))}var Je;function vt(){let[e,t]=[performance.now(),ne.get("token")];return(!Je||e-Je.at>jr||Je.token!==t)&&(Je={at:e,token:t,nodes:_(`${J}/nodes`)}),Je.nodes}async function Se(e){let{here:t,nodes:n}=await vt(),o=[],s=l=>_(`ui/api/nodes/${l}/${e}`,{timeMs:Ur}).catch(p=>{o.push({node:l,reason:ae(p)})}),r=n.filter(l=>l.isUp&&l.id!==t).map(l=>l.id),i=await Promise.all([_(e),...r.map(s)]),a=new Map([t,...r].
map((l,p)=>[l,i[p]]));return o.forEach(l=>a.delete(l.node)),{byNode:a,gaps:o}}var Do=function(e,t,n,o){var s;t[0]=0;for(var r=1;r<t.length;r++){var i=t[r++],a=t[r]?(t[0]|=i?1:2,n[t[r++]]):t[++r];i===3?o[0]=a:i===4?o[1]=Object.assign(o[1]||{},a):i===5?(o[1]=o[1]||{})[t[++r]]=a:i===6?o[1][t[++r]]+=a+"":i?(s=e.apply(a,Do(e,a,n,["",null])),o.push(s),a[0]?t[0]|=2:(t[r-2]=0,t[r]=s)):o.push(a)}return o},Lo=new Map;function Bo(e){var t=Lo.get(this);return t||(t=new Map,Lo.set(this,t)),(t=Do(this,t.get(e)||(t.set(e,t=(function(n){for(var o,s,r=1,i="",a="",l=[0],p=function(f){r===1&&
(f||(i=i.replace(/^\s*\n\s*|\s*\n\s*$/g,"")))?l.push(0,f,i):r===3&&(f||i)?(l.push(3,f,i),r=2):r===2&&i==="..."&&f?l.push(4,f,0):r===2&&i&&!f?l.push(5,0,!0,i):r>=5&&((i||!f&&r===5)&&(l.push(r,0,i,s),r=6),f&&(l.push(r,f,0,s),r=6)),i=""},u=0;u<n.length;u++){u&&(r===1&&p(),p(u));for(var m=0;m<n[u].length;m++)o=n[u][m],r===1?o==="<"?(p(),l=[l],r=3):i+=o:r===4?i==="--"&&o===">"?(r=1,i=""):i=o+i[0]:a?o===a?a="":i+=o:o==='"'||o==="'"?a=o:o===">"?(p(),r=1):r&&(o==="="?(r=5,s=i,i=""):o==="/"&&(r<5||n[u][m+
1]===">")?(p(),r===3&&(l=l[0]),r=l,(l=l[0]).push(2,0,r),r=0):o===" "||o==="	"||o===`
`||o==="\r"?(p(),r=2):i+=o),r===3&&i==="!--"&&(r=4,l=l[0])}return p(),l})(e)),t),arguments,[])).length>1?t:t[0]}var c=Bo.bind(fo),I=e=>t=>e(t.currentTarget.value),me=e=>t=>{t.preventDefault(),e(new FormData(t.currentTarget))};var ue=2e3,L=5e3;function k(e,t,n){let o=JSON.stringify(t),[s,r]=w({key:o}),[i,a]=w(0),l=H(e);return l.current=e,we(()=>{let[p,u]=[!1,0],m=()=>{document.hidden?document.addEventListener("visibilitychange",m,{once:!0}):p||f()},f=async()=>{let d=n;try{let h=await l.current();p||r({key:o,data:h})}catch(h){p||r(g=>({key:o,data:g.key===o?g.data:void 0,error:ae(h)})),d??=L}d&&!p&&(u=setTimeout(m,d))};return f(),()=>{p=!0,clearTimeout(u)}},[o,i,n]),{...s.key===o&&s,reload:()=>a(p=>p+1)}}function B(e){let[,t="persistent",n,o,s]=/^(?:(persistent|non-persistent):\/\/)?([^/]+)\/([^/]+)\/([^/]+)$/.exec(e)??[];return s?{domain:t,tenant:n,namespace:o,local:s,full:`${t}://${n}/${o}/${s}`}:null}function P(e){let t=B(e);if(!t)throw new Error(`\u201C${e}\u201D is not a topic name: use tenant/namespace/topic.`);let n=[t.domain,t.tenant,t.namespace,t.local];if(n.some(o=>o==="."||o===".."))throw new Error(`A browser cannot address \u201C${e}\u201D: use meridian admin topics.`);return n.map(encodeURIComponent).
join("/")}var hn=e=>encodeURIComponent(encodeURIComponent(e).replaceAll(".","%2E")),Qe=(e,t)=>`admin/v2/${P(e)}/subscription/${hn(t)}`,X=e=>e.replace(/(?<=[^/])-partition-(0|[1-9]\d*)$/,""),j=e=>e&&`/${e.split("/").map(encodeURIComponent).join("/")}`;function kt(e){let t=[""];for(let n of e)t[0].length>6e3&&t.unshift(""),t[0]+=`${new URLSearchParams(n)}&`;return t}var St=(e,t)=>+(e.name>t.name)-+(e.name<t.name);var jo=["producers","consumers","subscriptions"];function Fo({distinct:e,...t}){if(!e)return t;let{topics:n,...o}=e;return{...t,...o,loaded:n}}function Vo(e,t){let n={...e,slowest:(t.slowest?.[0]??0)>(e.slowest?.[0]??0)?t.slowest:e.slowest};for(let o of Object.keys(e).filter(s=>s!=="slowest"))n[o]+=t[o];return n}function qo(e){let t=e.map(Fo),n=t.reduce(Vo);for(let o of jo)n[o]=Math.max(...t.map(s=>s[o]));return n}function Le(e){let t=e.map(Fo).reduce(Vo);for(let n of[...jo,"loaded"])t[n]=Math.max(0,Math.ceil(t[n]-1e-6));return t}function Re(e){
let t=new Map;for(let[n,o]of e.flatMap(Object.entries))t.set(n,[...t.get(n)??[],o]);return t}function Ho(e){let t=new Map;for(let n of e.flatMap(o=>o.quotas)){let o=`${n.limit} ${n.unit}`;n.used>=(t.get(o)?.used??0)&&t.set(o,n)}return[...t.values()]}var Uo=(e,t)=>({messages:e.messages+t.messages,bytes:e.bytes+t.bytes,ageMs:Math.max(e.ageMs,t.ageMs)});function Wo(e){let t=Re(e.map(o=>o.flows));return{links:[...Re(e.map(o=>o.survey.regions))].map(([o,s])=>({...s.toSorted((r,i)=>Number(r.isWell)-Number(
i.isWell)||i.lag.messages-r.lag.messages)[0],name:o,lag:s.map(r=>r.lag).reduce(Uo),laggingTopics:s.flatMap(r=>r.laggingTopics),rateFrom:(t.get(o)??[]).reduce((r,i)=>r+i[0],0),rateTo:(t.get(o)??[]).reduce((r,i)=>r+i[1],0)})),unreplicated:e.map(o=>o.survey.onlyHere.lag).reduce(Uo)}}var Vr=3,fe=(e,t)=>Se(`${J}/figures${j(e)}?${t}`),Go=e=>new Map([...Re([...e].map(t=>t.topics))].map(([t,n])=>[t,qo(n)]));async function $n(e,t){let n=kt(t.map(s=>({topic:s}))),o=await Promise.all(n.map(s=>fe(e,s)));return{sums:Go(o.flatMap(s=>[...s.byNode.values()])),gaps:o[0].gaps}}var zo=new Map;async function Te(e){let t=zo.get(e);if(t&&performance.now()<t.until)return t;let n=(await _(`${J}/topics${j(e)}?count`)).counts??{},o=Object.values(n).reduce((r,i)=>r+i,0),s={until:performance.now()+
o*Vr,total:o,byNamespace:n};return zo.set(e,s),s}async function Ko(e,t,n,o){let s=Go(t.values());return[...t.size>1&&s.size?(await $n(e,[...s.keys()])).sums:s].map(([a,l])=>({name:a,sum:l})).sort((a,l)=>l.sum[n]-a.sum[n]||St(a,l)).slice(0,o)}async function Ye(e,t=""){let n=await Se(`${J}/lags${j(e)}?${new URLSearchParams({search:t})}`),o=[...n.byNode.values()],{namespaces:s,hasMore:r,survey:i}=o[0];return{...Wo(o),namespaces:s,hasMore:r,localNamespaces:i.onlyHere.unreplicatedNamespaces,gaps:n.gaps}}
async function Tt(){let[e,{byNode:t,gaps:n}]=await Promise.all([_("admin/v2/cluster/status"),Se("ui/api/health")]),o=e.nodes.map(r=>({...r,health:t.get(r.id)}));return{rows:o,ledgers:r=>o.reduce((i,a)=>i+(a.health?.ledgers[r]??0),0),gaps:n}}function A(e,t={}){let n=String(new URLSearchParams(Object.entries(t).flatMap(([o,s])=>s?[[o,s]]:[])));return`#/${e}${n&&`?${n}`}`}function gn(){let[e,...t]=location.hash.replace(/^#\/?/,"").split("?");return{view:e||"overview",query:new URLSearchParams(t.join("?"))}}function Q(e){let{view:t,query:n}=gn();location.replace(A(t,{...Object.fromEntries(n),...e}))}function Jo(){let[e,t]=w(gn);return ee(()=>{let n=()=>t(gn());return addEventListener("hashchange",n),n(),()=>removeEventListener("hashcha\
nge",n)},[]),e}function xt(e,t){let[n,o]=String(Number(Number(e).toFixed(t))).split(".");return n.replace(/\B(?=(\d{3})+$)/g,",")+(o?`.${o}`:"")}var y=e=>xt(e,0),E=(e,t,n=`${t}s`)=>`${y(e)} ${e===1?t:n}`;function D(e){if(!(e>=1e5))return xt(e,e<100?1:0);let t=Number(e.toPrecision(3)),n=Math.min(4,Math.floor(Math.log10(t)/3));return xt(t/1e3**n,2)+" KMBT"[n]}function C(e){let t=Math.min(5,Math.floor(Math.log2(Math.max(1,e))/10));return`${xt(e/1024**t,t?1:0)} ${["B","KiB","MiB","GiB","TiB","PiB"][t]}`}function U(e){
return e<1e3?`${Math.max(0,Math.round(e))} ms`:e<12e4?`${Math.floor(e/1e3)} s`:e<72e5?`${Math.floor(e/6e4)} min`:e<1728e5?`${Math.floor(e/36e5)} h`:`${Math.floor(e/864e5)} days`}var re=e=>e?Date.now()-e<1e3?"now":`${U(Date.now()-e)} ago`:"never",oe=e=>Math.abs(e)<=864e13?new Date(e).toISOString():String(e),$e=e=>oe(e-(new Date(e).getTimezoneOffset()||0)*6e4).replace("T"," ").replace("Z","");var qr=250,F=({title:e,about:t,children:n})=>c`
  <div class="heading">
    <div><h1>${e}</h1>${t&&c`<p class="dim">${t}</p>`}</div>
    <div class="tools">${n}</div>
  </div>`,Y=({title:e,tools:t,children:n})=>c`
  <section class="panel" aria-label=${e}>
    <header><h2>${e}</h2><div class="tools">${t}</div></header>
    ${n}
  </section>`,Ot=({label:e,view:t,name:n,tabs:o,shown:s})=>c`
  <nav class="tabs" aria-label=${e}>
    ${o.map(({tab:r,title:i,badge:a})=>c`
      <a href=${A(t,{name:n,tab:r})} aria-current=${r===s?"page":void 0}>
        ${i} ${a&&c`<span class="tag">${a}</span>`}</a>`)}
  </nav>`,V=({label:e,value:t,about:n})=>c`
  <div class="tile"><span class="dim">${e}</span><strong>${t}</strong><span class="dim">${n}</span></div>`,N=(e,t)=>c`<span class="state ${e}">${t}</span>`,O=({tone:e,children:t})=>c`<div class="notice ${e}" role=${e==="bad"?"alert":"status"}>${t}</div>`,x=({of:{data:e,error:t}})=>c`
  ${t&&c`<${O} tone="bad">${t}${e&&" The data shown may be out of date."}<//>`}
  ${!e&&!t&&c`<p class="empty" role="status">Loading…</p>`}
  ${e?.gaps?.map(n=>c`<${O} tone="warn">Node ${n.node} is missing from these numbers. ${n.reason}<//>`)}`;function Et(e,t,n){let o=t>0?Math.min(1,e/t):0,s=o>=.95?"bad":o>=.8?"warn":"";return c`<span class="gauge ${s}"><span class="bar"><i style=${{width:`${o*100}%`}}></i></span>${n}</span>`}function ce(e,t=!1){let{domain:n,tenant:o,namespace:s,local:r}=B(e)??{local:e},i=`${o}/${s}`;return c`
    ${n==="non-persistent"&&c`<span class="dim">non-persistent://</span>`}
    ${!t&&c`<a class="dim" href=${A("namespace",{name:i})}>${i}/</a>`}
    <a class="name" href=${A("topic",{name:e})}><bdi>${r}</bdi></a>`}var Mt=e=>c`<a class="name" href=${A("namespace",{name:e})}>${e}</a>`;function Nt(e,t,n){return n?N("warn","Blocked: too many unacked"):e?N("good",E(e,"consumer")):N(t?"warn":"idle","No consumers")}function Ct(e){return e?.phase==="leaving"?N("warn",`Switching from ${e.home} to ${e.to}`):e?.home??c`<span class="dim">None (active-active)</span>`}var Pt=({total:e,topicCount:t})=>c`
  <div class="tiles">
    <${V} label="Rate in" value="${D(e.rateIn)}/s" about="${C(e.throughputIn)}/s" />
    <${V} label="Rate out" value="${D(e.rateOut)}/s" about="${C(e.throughputOut)}/s" />
    <${V} label="Backlog" value=${y(e.backlog)} about=${E(e.subscriptions,"subscription")} />
    <${V} label="Topics" value=${y(t)} about="${y(e.loaded)} loaded" />
    <${V} label="Producers" value=${y(e.producers)} />
    <${V} label="Consumers" value=${y(e.consumers)} />
    <${V} label="Storage" value=${C(e.stored)} about="in loaded topics" />
  </div>`;function ge({label:e,value:t}){let[n,o]=w(t),[s,r]=[H(0),H(t)];ee(()=>{t!==r.current&&o(r.current=t)},[t]),ee(()=>()=>clearTimeout(s.current),[]);let i=I(a=>{o(a),clearTimeout(s.current),s.current=setTimeout(()=>Q({search:r.current=a,after:"",page:""}),qr)});return c`<input type="search" aria-label=${e} aria-keyshortcuts="/" placeholder="${e}  ( / )"
    spellcheck=${!1} maxlength="1000" value=${n} onInput=${i} />`}var bn=1e3,Hr=15e3,Wr=5,Be=({topic:e,name:t})=>`${e}\0${t}`;function zr({topic:e,name:t}){let{tenant:n,namespace:o,local:s,domain:r}=B(e)??{};return[n,o,s,t,r].join("\0")}function Xo(e){let t=new Map;for(let n of e){let o=zr(n),s=t.get(o);t.set(o,{...n,...s&&{loaded:n.loaded+s.loaded,backlog:n.backlog+s.backlog,unacked:n.unacked+s.unacked,rateOut:n.rateOut+s.rateOut,consumers:Math.max(n.consumers,s.consumers),isBlocked:n.isBlocked||s.isBlocked}})}return[...t].sort(([n,o],[s,r])=>r.backlog-o.backlog||
(n<s?-1:1)).map(([,n])=>n)}var Qo=(e,t)=>Se(`${J}/subscriptions${j(e)}?${t}`);async function It(e,t,n=""){let{byNode:o,gaps:s}=await Qo(e,String(new URLSearchParams({search:n,limit:`${t}`}))),r=[...o.values()],i=r.some(u=>u.hasMore),a=Xo(r.flatMap(u=>u.subscriptions)),l=i&&r.length>1?a.filter(u=>u.loaded<u.partitions):[];if(l.length){let u=kt(l.map(({topic:h,name:g})=>({topic:h,subscription:g}))),m=await Promise.all(u.map(h=>Qo(e,`${h}limit=${bn}`))),f=m.flatMap(h=>[...h.byNode.values()].flatMap(
g=>g.subscriptions)),d=new Set(f.map(Be));a=Xo([...a.filter(h=>!d.has(Be(h))),...f]),s.push(...m.flatMap(h=>h.gaps))}return{gaps:[...new Map(s.map(u=>[u.node,u])).values()],rows:a.slice(0,t),hasMore:i||a.length>t}}var At=class{#e=new Map;async refresh(t){let n=new Map(t.filter(r=>r.backlog).map(r=>[r.topic,r.partitions])),o=r=>this.#e.get(r)?.at??0,s=[...n.keys()].filter(r=>Date.now()-o(r)>Hr);for(let r of s.sort((i,a)=>o(i)-o(a)).slice(0,Wr)){let i="getEarliestTimeInBacklog=true&perPartition=fa\
lse&excludePublishers=true&excludeConsumers=true",a=async()=>_(`admin/v2/${P(r)}/${n.get(r)?"partitioned-":""}stats?${i}`),{subscriptions:l}=await a().catch(()=>({subscriptions:{}}));this.#e.set(r,{at:Date.now(),subscriptions:l})}}ageMs({topic:t,name:n,backlog:o}){let s=this.#e.get(t),r=s?.subscriptions[n]?.earliestMsgPublishTimeInBacklog??0;return s&&o&&r>0?Math.max(0,s.at-r):null}};function Gr(e){if(typeof e=="number")return String(e);let t=String(e??"");return`"${(/^(\s*[=+\-@＝＋－＠]|[\t\r\n])/.test(t)?`'${t}`:t).replaceAll('"','""')}"`}var Kr=e=>`\uFEFF${e.map(t=>`${t.map(Gr).join(",")}\r
`).join("")}`;function Yo(e,t){let n=URL.createObjectURL(new Blob([Kr(t)],{type:"text/csv"}));Object.assign(document.createElement("a"),{href:n,download:`${e}.csv`}).click(),setTimeout(()=>URL.revokeObjectURL(n),6e4)}var Ze=50;function M({columns:e,rows:t,id:n,empty:o}){let[s,r]=w(0);if(!t.length)return c`<p class="empty">${o}</p>`;let i=Math.ceil(t.length/Ze)-1,a=Math.min(s,i),l=t.slice(a*Ze,(a+1)*Ze);return c`
    <div class="scroll">
      <table>
        <thead><tr>${e.map(({title:p,kind:u})=>c`<th scope="col" class=${u}>${p}</th>`)}</tr></thead>
        <tbody>
          ${l.map(p=>c`<tr key=${n?.(p)}>${e.map(({cell:u,kind:m})=>c`<td class=${m}>${u(p)}</td>`)}</tr>`)}
        </tbody>
      </table>
    </div>
    ${i>0&&c`
      <footer>
        <span class="dim">${y(a*Ze+1)}–${y(a*Ze+l.length)} of ${y(t.length)}</span>
        <button disabled=${a===0} onClick=${()=>r(a-1)}>Previous</button>
        <button disabled=${a===i} onClick=${()=>r(a+1)}>Next</button>
      </footer>`}`}var xe=({name:e,rows:t})=>c`<button type="button" onClick=${()=>Yo(e,t())}>Export CSV</button>`;var yn=50,_n=bn/yn,Jr=1e3,Zo=["backlog","consumers","unacked","rateOut"],es=e=>Nt(e.consumers,e.backlog,e.isBlocked),Xr=(e,t)=>[{title:"Subscription",kind:"half",cell:n=>c`<bdi class="strong">${n.name}</bdi>
      <div class="phone"><p>${ce(n.topic,t)}</p>${es(n)}</div>`},{title:"Topic",kind:"half extra",cell:n=>ce(n.topic,t)},{title:"State",kind:"extra",cell:es},{title:"Backlog",kind:"number",cell:n=>c`<span class=${n.backlog?"strong":"dim"}>${y(n.backlog)}</span>`},{title:"Backlog age",kind:"number",cell:n=>{let o=e.ageMs(n);return o===null?c`<span class="dim">–</span>`:U(o)}},{title:"Unacked",kind:"number extra",cell:n=>y(n.unacked)},{title:"Out/s",kind:"number extra",cell:n=>D(n.rateOut)}];function Rt({
scope:e,query:t,isTab:n=!1}){let o=t.get("search")??"",s=Math.min(_n,Math.max(1,Math.trunc(Number(t.get("page")))||1)),r=k(()=>It(e,s*yn,o),[e,o,s],L),i=(s-1)*yn,a=r.data?.rows.slice(i),[l]=w(()=>new At);k(()=>l.refresh(a??[]),[!!a],Jr);let u=c`<${ge} label="Search subscriptions" value=${o} /><${xe} name="subscriptions" rows=${()=>[["topic","subscription",...Zo,"backlogAgeMs"],...(a??[]).map(g=>[g.topic,g.name,...Zo.map($=>g[$]),l.ageMs(g)])]} />`,m=o?c`No subscription or topic matches “<bdi>${o}</bdi>”.`:
"No loaded topic has a subscription.",f=r.data?.hasMore,d=a?.length?`Rows ${y(i+1)}\u2013${y(i+a.length)}. `:"",h=c`
    ${a&&c`<${M} columns=${Xr(l,n)} rows=${a} id=${Be} empty=${s>1?"No more subscriptions.":m} />`}
    <footer>
      <span class="dim">${d}${f&&s===_n?"Search to see the others.":"Backlogs count entries, summed over partitions."}</span>
      <button disabled=${s===1} onClick=${()=>Q({page:s>2?`${s-1}`:""})}>Previous</button>
      <button disabled=${!f||s===_n} onClick=${()=>Q({page:`${s+1}`})}>Next</button>
    </footer>`;return n?c`<header><div class="tools">${u}</div></header><${x} of=${r} />${h}`:c`
    <${F} title="Subscriptions" about="All subscriptions of loaded topics, largest backlog first">${u}<//>
    <${x} of=${r} />
    <section class="panel" hidden=${!a&&s===1}>${h}</section>`}var Qr=e=>e.replace(/[\s"']/g,"").replace(/^(authorization:)?(bearer|token:)/i,"");function ts({prompt:e,onDone:t}){let[n,o]=w(""),s=H(null);we(()=>s.current?.focus(),[]);let r=me(async i=>{let a=Qr(String(i.get("token")));if(!/^[!-~]{1,32768}$/.test(a))return o("This is not a token: paste the whole token and nothing else.");ne.set("token",a),await _(`${J}/nodes`).then(t,l=>{ne.set("token",""),o(`The token was not accepted: ${ae(l)}`)})});return c`
    <main class="login">
      <form class="panel" onSubmit=${r}>
        <h1 class="brand"><img src="icon.svg" alt="" />Meridian</h1>
        ${(n||e)&&c`<${O} tone=${n?"bad":"warn"}>${n||e}<//>`}
        <label>Token<input ref=${s} name="token" type="password" autocomplete="off" required /></label>
        <button class="primary">Log in</button>
        <p class="dim">You get the permissions of the token's role. An administrator creates tokens with <code>meridian token create</code>.</p>
        ${!isSecureContext&&c`<${O} tone="warn">This connection is not encrypted: the token is sent in plaintext.<//>`}
      </form>
    </main>`}var W={autocomplete:"off",autocapitalize:"off",spellcheck:!1};function wn({title:e,onClose:t,children:n}){let o=H(null);return we(()=>o.current?.showModal(),[]),c`<dialog ref=${o} aria-label=${e} onClose=${t}><h2>${e}</h2>${n}</dialog>`}var vn=e=>e.currentTarget.closest("dialog")?.close();function se({title:e,verb:t,isReady:n=!0,isDangerous:o,repeats:s,run:r,onClose:i,children:a}){let[{isBusy:l,result:p,error:u},m]=w({}),f=H(null),d=!!p&&!s;we(()=>{d&&f.current?.focus()},[d]);let h=n&&!l&&!d,g=me(
async $=>{if(h){m({isBusy:!0});try{let S=await r($);S?m({result:S}):f.current?.click()}catch(S){m({error:ae(S)})}}});return c`
    <${wn} title=${e} onClose=${i}>
      <form onSubmit=${g}>
        <fieldset disabled=${l} hidden=${d}>${a}</fieldset>
        ${u&&c`<${O} tone="bad">${u}<//>`}
        ${p&&c`<${O} tone="good">${p}<//>`}
        <footer>
          <button type="button" ref=${f} onClick=${vn}>${p||l?"Close":"Cancel"}</button>
          ${!d&&c`<button class=${o?"danger":"primary"} disabled=${!h}>${l?"Working\u2026":t}</button>`}
        </footer>
      </form>
    <//>`}function z({name:e,isReady:t=!0,children:n,...o}){let[s,r]=w("");return c`
    <${se} ...${o} isDangerous isReady=${t&&s!==""&&s.trim()===e.trim()}>
      ${n}
      <label><span>Type <code>${e}</code> to confirm</span>
        <input ...${W} value=${s} onInput=${I(r)} />
      </label>
    <//>`}function Z(e){let[t,n]=w(null),o=()=>{n(null),e?.()};return{dialog:t&&c`<${t.Component} ...${t.props} onClose=${o} />`,open:(s,r)=>n({Component:s,props:r})}}var G=({label:e,hint:t,children:n})=>c`<div class="field"><label>${e}${n}</label>${t&&c`<small class="dim">${t}</small>`}</div>`;function ns(e,t,n,o,s){let{data:r,error:i}=k(t,n),[a,l]=w(o),p=s&&a===o&&r?.includes(a)===!1,u=p?void 0:r?.includes(a)?a:r?.at(0),m=c`
    <${G} label=${e}>
      <select value=${u??""} onChange=${I(l)}>
        ${p&&c`<option value="" disabled>Select…</option>`}
        ${r?.map(d=>c`<option value=${d}>${d}</option>`)}
      </select>
    <//>`,f=p?`${e} \u201C${o}\u201D does not exist. Create it first, or select another.`:void 0;return{value:u,field:m,error:i??f,isEmpty:!p&&r?.length===0}}var os=({caller:e,scope:t})=>ns("Tenant",async()=>e.isOperator?_("admin/v2/tenants"):e.tenants,[],t?.split("/")[0]||"public",!!t);function ss(e){let t=String(e.get("name")).trim();if(/^\.{0,2}$|\//.test(t))throw new Error("A name cannot be empty, \u201C.\u201D or \u201C..\u201D, or contain a slash.");return t}var rs=e=>e&&c`<${O} tone="bad">${e}<//>`;
function Yr(e){let t=os(e),n=async()=>(t.value?await _(`admin/v2/namespaces${j(t.value)}`):[]).map(p=>p.split("/")[1]),[o,s]=e.scope?.split("/")??[],r=!!s&&t.value===o,i=ns("Namespace",n,[t.value],s??"default",r),a=async l=>{let p=`${l.has("persistent")?"":"non-"}persistent://${t.value}/${i.value}/${ss(l)}`,u=Number(l.get("partitions"));await _(`admin/v2/${P(p)}${u?"/partitions":""}`,{method:"PUT",body:u||void 0}),location.hash=A("topic",{name:p})};return c`
    <${se} title="Create topic" verb="Create" isReady=${!!i.value} run=${a} onClose=${e.onClose}>
      <div class="pair">${t.field}${i.field}</div>
      ${rs(t.error??i.error)}
      ${t.value&&i.isEmpty&&c`<${O} tone="warn">This tenant has no namespace. Create one first.<//>`}
      <${G} label="Topic name"><input name="name" required autofocus ...${W} /><//>
      <${G} label="Partitions" hint="0 creates a non-partitioned topic. A partitioned topic can grow later, but not shrink.">
        <input name="partitions" type="number" min="0" max="1000000" defaultValue="0" required />
      <//>
      <div>
        <label class="check"><input type="checkbox" name="persistent" defaultChecked />Persistent</label>
        <small class="dim">A non-persistent topic stores no messages, and is deleted after a minute without clients.</small>
      </div>
    <//>`}function Zr(e){let t=os(e),o=k(async()=>t.value?(await _(`admin/v2/tenants${j(t.value)}`)).allowedClusters:[],[t.value]),s=async i=>{let[a,l]=[`${t.value}/${ss(i)}`,i.getAll("region")];if(o.data?.length&&!l.length)throw new Error("Select at least one region.");await _(`admin/v2/namespaces${j(a)}`,{method:"PUT",body:{replication_clusters:l}}),location.hash=A("namespace",{name:a})},r=i=>c`
    <label class="check" key=${i}><input type="checkbox" name="region" value=${i} defaultChecked=${i===e.caller.region} />${i}</label>`;return c`
    <${se} title="Create namespace" verb="Create" isReady=${!!(t.value&&o.data)} run=${s} onClose=${e.onClose}>
      ${t.field}
      ${rs(t.error??o.error)}
      <${G} label="Namespace name" hint="Letters, digits and - = : . _"><input name="name" required autofocus ...${W} /><//>
      <div role="group" aria-label="Regions">
        Regions
        <div class="checks">${o.data?.map(r)}</div>
        <small class="dim">Messages are replicated between the selected regions.</small>
      </div>
    <//>`}var is=(e,t,n)=>function({caller:s,scope:r}){let{dialog:i,open:a}=Z();return(s.isOperator||s.tenants.includes(r?.split("/")[0]??""))&&c`<button class=${n} onClick=${()=>a(t,{caller:s,scope:r})}>${e}</button>${i}`},Lt=is("Create topic\u2026",Yr,"primary"),Dt=is("Create namespace\u2026",Zr);var as=e=>`admin/v2/kafka${j(e)}/groups`,Ue=e=>e===null?c`<span class="dim">–</span>`:y(e),cs=e=>[...new Set(e.partitions.map(t=>t.topic))];function ls(e){return e.state==="Empty"?N(e.lag?"warn":"idle","No members"):e.state==="Stable"?N("good","Stable"):N("warn","Rebalancing")}async function ei(e){let t=[];for(let n="";n!==null;){let o=await _(`${as(e)}?after=${encodeURIComponent(n)}`);t.push(...o.groups),n=o.next}return t.sort((n,o)=>(o.lag??0)-(n.lag??0))}function ti({namespace:e,search:t}){
let n=k(()=>ei(e),[e],L),o=n.data?.filter(i=>i.name.toLowerCase().includes(t.toLowerCase()));return c`
    <header><div class="tools"><${ge} label="Search groups" value=${t} /></div></header>
    <${x} of=${n} />
    ${o&&c`<${M} columns=${[{title:"Group",kind:"half",cell:({name:i})=>c`<a class="name" href=${A("namespace",{name:e,tab:"groups",group:i})}><bdi>${i}</bdi></a>`},{title:"Topics",kind:"half name extra",cell:i=>cs(i).join(", ")},{title:"Type",kind:"extra",cell:i=>i.type},{title:"State",cell:ls},{title:"Members",kind:"number extra",cell:i=>y(i.memberCount)},{title:"Lag",kind:"number",cell:i=>Ue(i.lag)}]} rows=${o} id=${i=>i.name} empty=${t?"No group matches.":"No Kafka consumer has used a group \
in this namespace."} />`}`}function ni({path:e,group:t,onClose:n}){let[o,s]=w("toTime"),r=async i=>{let a=o==="toTime"?Date.parse(String(i.get("time"))):!0,l={topic:i.get("topic")||null,[o]:a};return`Reset ${E((await _(`${e}/offsets`,{method:"POST",body:l})).length,"partition")}.`};return c`
    <${z} title="Reset offsets" verb="Reset" name=${t.name} run=${r} onClose=${n}>
      <p>The group skips the records before the new offsets, and reads those after them again.</p>
      <label>Topic
        <select name="topic"><option value="">All topics</option>${cs(t).map(i=>c`<option>${i}</option>`)}</select>
      </label>
      <label>New position
        <select value=${o} onChange=${I(s)}>
          <option value="toTime">A time</option>
          <option value="toEarliest">The oldest stored record</option>
          <option value="toLatest">The end</option>
        </select>
      </label>
      ${o==="toTime"&&c`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
    <//>`}function oi({path:e,group:t,onClose:n}){let o=()=>_(e,{method:"DELETE"}).then(()=>Q({group:""}));return c`
    <${z} title="Delete the group" verb="Delete" name=${t.name} run=${o} onClose=${n}>
      <p>Its offsets are lost. A consumer that uses the name again starts as a new group.</p>
    <//>`}var si=[{title:"Member",kind:"half name",cell:e=>c`<bdi>${e.memberId}</bdi>`},{title:"Assignment",kind:"half name",cell:e=>Object.entries(e.assignment).map(([t,n])=>c`<div>${t}: ${n.join(", ")}</div>`)},{title:"Client",kind:"extra",cell:e=>c`<bdi>${e.clientId}</bdi>`},{title:"Host",kind:"extra",cell:e=>e.clientHost}],ri=e=>[{title:"Topic",kind:"half",cell:t=>ce(`persistent://${e}/${t.topic}`,!0)},{title:"Member",kind:"half name extra",cell:t=>c`<bdi>${t.memberId}</bdi>`},{title:"Partit\
ion",kind:"number",cell:t=>t.partition},{title:"Last commit",kind:"number extra",cell:t=>t.committedAt?re(t.committedAt):Ue(null)},{title:"Offset",kind:"number extra",cell:t=>Ue(t.offset)},{title:"End",kind:"number extra",cell:t=>Ue(t.endOffset)},{title:"Lag",kind:"number",cell:t=>t.error?N("bad","Unavailable"):Ue(t.lag)}];function ii({namespace:e,name:t}){let n=`${as(e)}/${encodeURIComponent(t)}`,o=k(()=>_(n),[n],L),{dialog:s,open:r}=Z(o.reload),i=o.data;if(!i)return c`<${x} of=${o} />`;let a=i.
partitions.find(p=>p.error)?.error,l=i.memberCount?{disabled:!0,title:"Stop the group's consumers first"}:{};return c`
    <header>
      <h2><bdi>${t}</bdi></h2>
      <span>${ls(i)} <span class="dim">· ${i.type} group · lag</span> ${Ue(i.lag)}</span>
      <div class="tools">
        ${i.type!=="share"&&c`<button ...${l} onClick=${()=>r(ni,{path:n,group:i})}>Reset offsets</button>`}
        <button ...${l} onClick=${()=>r(oi,{path:n,group:i})}>Delete group</button>
      </div>
    </header>
    <${x} of=${o} />
    ${a&&c`<${O} tone="warn">A partition is unavailable: ${a}<//>`}
    <${M} columns=${ri(e)} rows=${i.partitions} empty="The group has no offsets." />
    <header><h2>${E(i.memberCount,"member")}</h2></header>
    <${M} columns=${si} rows=${i.members} empty="No consumer is in the group." />
    ${s}`}function us({namespace:e,query:t}){let n=t.get("group");return n?c`<${ii} namespace=${e} name=${n} />`:c`<${ti} namespace=${e} search=${t.get("search")??""} />`}function ds(e,t){if(/^\.{0,2}$/.test(t))throw new Error(`The console cannot address the role \u201C${t}\u201D.`);return`${e}/permissions/${encodeURIComponent(t)}`}async function ai(e){let{namespace_auth:t,destination_auth:n}=(await _(e)).auth_policies,o=(s,r)=>Object.entries(s).map(([i,a])=>({role:i,actions:a,topic:r}));return[...o(t),...Object.keys(n).flatMap(s=>o(n[s],s))]}function ps({base:e,name:t,grant:n,existing:o,onClose:s}){let r=async a=>{let l=n?.role??String(a.get("role")).trim(),p=a.
getAll("action");if(!p.length)throw new Error("Select at least one permission.");let u=n?[]:o.find(m=>m.role===l)?.actions??[];await _(ds(e,l),{method:"POST",body:[...new Set([...u,...p])]})},i=a=>c`
    <label class="check"><input type="checkbox" name="action" value=${a} defaultChecked=${n?.actions.includes(a)} />${a}</label>`;return c`
    <${se} title="Permissions on ${t}" verb=${n?"Save":"Grant"} run=${r} onClose=${s}>
      <${G} label="Role" hint="The subject of the client's token, or the common name of its certificate.">
        <input name="role" defaultValue=${n?.role} readonly=${!!n} required ...${W} />
      <//>
      <div class="checks">${[...new Set(["produce","consume",...n?.actions??[]])].map(i)}</div>
    <//>`}function ci({base:e,name:t,grant:{role:n,actions:o},onClose:s}){return c`
    <${z} title="Revoke permissions" verb="Revoke" name=${n} run=${async()=>{await _(ds(e,n),{method:"DELETE"})}} onClose=${s}>
      <p>The role loses ${o.join(", ")} on <bdi>${t}</bdi>. Its producers and consumers are disconnected unless another grant covers them.</p>
    <//>`}function ms({namespace:e,topic:t}){let n=`admin/v2/namespaces${j(e)}`,o=k(()=>ai(n),[e]),{dialog:s,open:r}=Z(o.reload),i=o.data?.filter(m=>!t||[void 0,t,X(t)].includes(m.topic)),a={base:t?`admin/v2/${P(t)}`:n,name:t?B(t)?.local:e,existing:i?.filter(m=>m.topic===t)},l=m=>{if(m.topic===t)return c`<span class="tag own">this ${t?"topic":"namespace"}</span>`;let f=A(m.topic?"topic":"namespace",{name:m.topic??e,tab:"permissions"});return c`<a href=${f}>${m.topic?c`topic <bdi>${B(m.topic)?.local}</bdi>`:
"namespace"}</a>`},p=(m,f,d)=>c`<button aria-label="${f} ${m.role}" onClick=${()=>r(d,{...a,grant:m})}>${f}</button>`;return c`
    <${x} of=${o} />
    ${i&&c`
      <div class="grants"><${M} columns=${[{title:"Role",cell:m=>c`<bdi>${m.role}</bdi>`},{title:"Permissions",cell:m=>m.actions.join(", ")},{title:"Granted on",cell:l},{title:"Actions",kind:"actions",cell:m=>m.topic===t&&c`${p(m,"Revoke",ci)}${p(m,"Edit",ps)}`}]} rows=${i} empty="No permissions are granted." /></div>
      <footer>
        <span class="dim">Super users and the tenant's admins need no grant. Grants apply only if authorization is enabled.</span>
        <button class="primary" onClick=${()=>r(ps,a)}>Grant…</button>
      </footer>`}
    ${s}`}var fs=({namespace:e})=>c`<${ms} namespace=${e} />`;function hs({topic:e}){let t=B(e);return c`<${ms} namespace="${t?.tenant}/${t?.namespace}" topic=${e} />`}var be={example:"a duration such as 15 min, 12 h or 7 d",units:[["d",864e5,/^d(ays?)?$/],["h",36e5,/^h(ours?)?$/],["min",6e4,/^m(in(ute)?s?)?$/],["s",1e3,/^s(ec(ond)?s?)?$/],["ms",1,/^ms$/]]},je={example:"a size such as 512 KiB, 100 MiB or 10 GiB",units:[["TiB",2**40,/^t(i?b)?$/],["GiB",2**30,/^g(i?b)?$/],["MiB",2**20,/^m(i?b)?$/],["KiB",2**10,/^k(i?b)?$/],["B",1,/^(b|bytes?)$/]]},Pe={example:"a whole number",units:[["",1,/^$/]]};function kn(e,{units:t}){if(typeof e=="bigint")return`${e.toLocaleString(
"en-US")} ${t.at(-1)?.[0]}`.trim();let[n,o]=e&&t.find(([,s])=>e>=s&&e*2%s===0)||["",1];return`${String(e/o).replace(/\B(?=(\d{3})+$)/g,",")} ${n}`.trim()}function Bt(e,t,n=1){let o=e.trim().toLowerCase();if(o==="0")return 0;if(t===be&&/\d\s*M(?![a-zA-Z])/.test(e))throw new Error(`\u201C${e}\u201D is ambiguous: write min for minutes, or months as days, such as 30 d.`);let s=0,r=o.replace(/((?:[1-9]\d{0,2}(?:,\d{3})+|\d+)(?:\.\d+)?)\s*([a-z]*)\s*/gy,(i,a,l)=>{let p=t.units.find(([,,u])=>u.test(l))?.[1]??
NaN;return s+=s&&t!==be?NaN:Number(a.replaceAll(",",""))*p,""});if(!o||r||Number.isNaN(s)||t===Pe&&s%1)throw new Error(`\u201C${e}\u201D is not ${t.example}.`);if(s=Math.round(s),!Number.isSafeInteger(s))throw new Error(`\u201C${e}\u201D is too large.`);if(s%n)throw new Error(`\u201C${e}\u201D is not a multiple of ${kn(n,t)}.`);return s/n}var[xn,$s,li]=[1e3,6e4,2**20],[Ut,_s,gs,Sn]=[["unlimited",-1],["unlimited",0],["unlimited",-1,0],["never",0]],jt=(e,t)=>({label:e,key:t,choices:[[!0,"enabled"],[!1,"disabled"]]}),ys=(e,t)=>[{label:"Messages",key:e,scale:Pe,off:gs},{label:"Bytes",key:t,scale:je,off:gs}],Tn=(e,t,n,o=n)=>({title:e,about:t,namespace:[n,o],topic:[n,n],isPerRegion:!0,fields:[...ys("dispatchThrottlingRateInMsg","dispatchThrottlingRateInByte"),{label:"Period",key:"ratePeriodInSecond",scale:be,step:xn}]}),bs=(e,t,n)=>({title:e,
about:"Applies to the slowest subscription. It must be below the retention limit.",namespace:["backlogQuota","backlog_quota_map"],topic:["backlogQuota","backLogQuotaMap"],quota:t,deletesData:!0,fields:[n,{label:"When exceeded",key:"policy",choices:[["producer_request_hold","block producers"],["producer_exception","reject producers"],["consumer_backlog_eviction","drop the oldest messages"]]}],toBody:o=>({policy:o.policy,[String(n.key)]:o[String(n.key)]})}),et=(e,t,n,o)=>({title:e,about:t,namespace:n,
topic:o,fields:[{label:"Maximum",scale:Pe,off:_s}]}),ui=["BACKWARD","FORWARD","FULL"].flatMap(e=>[e,`${e}_TRANSITIVE`]),On={Storage:[{title:"Retention",about:"Keeps acknowledged messages up to both limits. Set both to 0 to keep none.",namespace:["retention","retention_policies"],topic:["retention","retentionPolicies"],deletesData:!0,fields:[{label:"Time",key:"retentionTimeInMinutes",scale:be,step:$s,off:Ut},{label:"Size",key:"retentionSizeInMB",scale:je,step:li,off:Ut}]},{title:"Message TTL",about:"\
Unacknowledged messages expire after this time.",namespace:["messageTTL","message_ttl_in_seconds"],topic:["messageTTL","messageTTLInSeconds"],deletesData:!0,fields:[{label:"Expire after",scale:be,step:xn,off:Sn}]},bs("Backlog size quota","destination_storage",{label:"Size",key:"limitSize",scale:je,off:Ut}),bs("Backlog age quota","message_age",{label:"Age",key:"limitTime",scale:be,step:xn,off:Ut}),{title:"Deduplication",about:"A message that its producer resends is stored once.",namespace:["dedup\
lication","deduplicationEnabled"],topic:["deduplicationEnabled","deduplicationEnabled"],fields:[jt("State")]},{title:"Compaction threshold",about:"A topic is compacted when it has grown by this size.",namespace:["compactionThreshold","compaction_threshold"],topic:["compactionThreshold","compactionThreshold"],fields:[{label:"Size",scale:je,off:Sn}]},{title:"Subscription expiry",about:"A subscription without consumers is deleted, with its backlog, after this time.",namespace:["subscriptionExpirati\
onTime","subscription_expiration_time_minutes"],topic:["subscriptionExpirationTime","subscriptionExpirationTimeInMinutes"],deletesData:!0,fields:[{label:"Expire after",scale:be,step:$s,off:Sn}]}],Rates:[{title:"Publish rate",about:"Per second, for each topic or partition.",namespace:["publishRate","publishMaxMessageRate"],topic:["publishRate","publishRate"],isPerRegion:!0,fields:ys("publishThrottlingRateInMsg","publishThrottlingRateInByte")},Tn("Dispatch rate","Delivery from each topic or partit\
ion to all consumers.","dispatchRate","topicDispatchRate"),Tn("Subscription dispatch rate","Delivery to each subscription.","subscriptionDispatchRate"),Tn("Replication rate","Replication to each other region.","replicatorDispatchRate")],Limits:[et("Topics","Per namespace.",["maxTopicsPerNamespace","max_topics_per_namespace"]),et("Producers","Per topic or partition.",["maxProducersPerTopic","max_producers_per_topic"],["maxProducers","maxProducerPerTopic"]),et("Consumers","Per topic or partition.",
["maxConsumersPerTopic","max_consumers_per_topic"],["maxConsumers","maxConsumerPerTopic"]),et("Subscriptions","Per topic.",["maxSubscriptionsPerTopic","max_subscriptions_per_topic"],["maxSubscriptionsPerTopic","maxSubscriptionsPerTopic"]),et("Unacknowledged messages","Per consumer of a shared subscription. Delivery pauses at this limit.",["maxUnackedMessagesPerConsumer","max_unacked_messages_per_consumer"],["maxUnackedMessagesOnConsumer","maxUnackedMessagesOnConsumer"]),{title:"Message size",about:"\
Larger messages are rejected. The region's limit always applies.",topic:["maxMessageSize","maxMessageSize"],fields:[{label:"Maximum",scale:je,off:_s}]}],"Schemas and automatic creation":[{title:"Schema compatibility",about:"The check that a new schema version must pass.",namespace:["schemaCompatibilityStrategy","schema_compatibility_strategy"],topic:["schemaCompatibilityStrategy","schemaCompatibilityStrategy"],method:"PUT",unset:"UNDEFINED",fields:[{label:"Strategy",choices:[...ui,"ALWAYS_COMPAT\
IBLE","ALWAYS_INCOMPATIBLE"].map(e=>[e,e])}]},{title:"Schema enforcement",about:"A topic that has a schema rejects producers without one.",namespace:["schemaValidationEnforced","schema_validation_enforced"],topic:["schemaValidationEnforced","schemaValidationEnforced"],unset:!1,fields:[jt("State")]},{title:"Automatic topic creation",about:"The first producer or consumer creates its topic.",namespace:["autoTopicCreation","autoTopicCreationOverride"],fields:[jt("State","allowAutoTopicCreation"),{label:"\
Partitions",key:"defaultNumPartitions",scale:Pe,off:["none",0]}],toBody:({allowAutoTopicCreation:e,defaultNumPartitions:t})=>({allowAutoTopicCreation:e,...t?{topicType:"partitioned",defaultNumPartitions:t}:{topicType:"non-partitioned"}})},{title:"Automatic subscription creation",about:"The first consumer creates its subscription.",namespace:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],topic:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],fields:[jt("State","all\
owAutoSubscriptionCreation")]}]};function Ft({key:e,choices:t,scale:n=Pe,step:o=1,off:s},r){let i=e?r?.[e]:r;return t?t.find(([a])=>a===i)?.[1]??String(i):s&&(!(i>=0)||s.includes(i))?s[0]:kn(typeof i=="bigint"?i*BigInt(o):i*o,n)}function pi({label:e,choices:t,scale:n=Pe,step:o,off:s},r){if(t)return t.find(([,i])=>i===r)?.[0];if(s&&[s[0],"-1"].includes(r.trim().toLowerCase()))return s[1];try{return Bt(r,n,o)}catch(i){throw new Error(`${e}: ${i.message}`,{cause:i})}}function ws({fields:e,toBody:t=r=>r},n,o,s){
let r=e.map((i,a)=>{let p=n[a].trim()!==Ft(i,o)?void 0:i.key?s?.[i.key]:s;return[i.key,p??pi(i,n[a])]});return t(e[0].key?{...s,...Object.fromEntries(r)}:r[0][1])}var vs=Object.values(On).flat(),di={TOPIC:"topic",NAMESPACE:"namespace",BROKER:"region"},tt=e=>_(e,{isExact:!0}),ks=(e,t,{quota:n})=>`${e}/${t}${n?`?backlogQuotaType=${n}`:""}`;async function mi(e,t,n){let o=`admin/v2/namespaces${j(e)}`,s=await tt(o),r=vs.map(async i=>{if(!i.namespace)return[];let{quota:a,isPerRegion:l,unset:p,namespace:[u,m]}=i,f=a||l?s[m]?.[a??t]:s[m],d=f!=null&&f!==p;if(!d&&!n.has(i)){let $=await tt(`${o}/${a?"backlogQuotaMap":u}?applied=true`);n.set(i,a?$[a]:$)}let h=i.method??
(u==="compactionThreshold"?"PUT":"POST"),g=d?f:n.get(i);return[{policy:i,path:ks(o,u,i),method:h,value:g,source:d?"namespace":"region"}]});return(await Promise.all(r)).flat()}async function fi(e){let[t,n]=[`admin/v2/${P(e)}`,B(e)],[o,s,r]=await Promise.all([tt(`${t}/policies?applied=true`),tt(`${t}/backlogQuotaMap`),tt(`admin/v2/namespaces${j(`${n?.tenant}/${n?.namespace}`)}/backlogQuotaMap`)]);return vs.flatMap(i=>{if(!i.topic)return[];let{quota:a,method:l="POST",topic:[p,u]}=i,{value:m,source:f}=o[u],
d={policy:i,path:ks(t,p,i),method:l,value:m,source:di[f]};return a?[{...d,value:m[a],source:s[a]?"topic":r[a]?"namespace":"region"}]:[d]})}function hi(e,t){let{label:n,choices:o,scale:s,off:r}=e,i=Ft(e,t);return c`
    <${G} label=${n} hint=${s&&`Enter ${s.example}${r?`, or \u201C${r[0]}\u201D`:""}.`}>
      ${o?c`<select name="field">${o.map(([,a])=>c`<option defaultSelected=${a===i}>${a}</option>`)}</select>`:c`<input name="field" defaultValue=${i} required ...${W} />`}
    <//>`}var Ss=({deletesData:e})=>e&&c`<${O} tone="warn">The change applies immediately. A lower limit can delete stored messages.<//>`;function $i({row:{policy:e,path:t,method:n,value:o},name:s,load:r,onClose:i}){let a=async l=>{let p=(await r()).find(u=>u.policy===e)?.value;await _(t,{method:n,body:ws(e,l.getAll("field").map(String),o,p)})};return c`
    <${se} title="${e.title} of ${s}" verb="Save" run=${a} onClose=${i}>
      <p>${e.about}</p>
      ${e.fields.map(l=>hi(l,o))}
      ${Ss(e)}
    <//>`}function gi({row:{policy:e,path:t,source:n},name:o,onClose:s}){return c`
    <${se} title="Reset policy" verb="Reset" isDangerous run=${async()=>{await _(t,{method:"DELETE"})}} onClose=${s}>
      <p>This removes <strong>${e.title}</strong> from <bdi>${o}</bdi>, which then inherits the value of
        ${n==="topic"?" its namespace or region":" the region"}.</p>
      ${Ss(e)}
    <//>`}var bi=({policy:{fields:e},value:t})=>e.map(n=>c`<div>${e.length>1&&c`<span class="dim">${n.label}: </span>`}${Ft(n,t)}</div>`);function Ts({level:e,name:t,load:n}){let o=k(n,[t]),{dialog:s,open:r}=Z(o.reload),i=(p,u,m)=>c`<button aria-label="${u} ${p.policy.title}" onClick=${()=>r(m,{row:p,name:t,load:n})}>${u}</button>`,a=p=>[{title:p,cell:({policy:u})=>c`<strong>${u.title}</strong><p class="dim extra">${u.about}</p>`},{title:"Value",cell:bi},{title:"Source",cell:({source:u})=>u===e?
c`<span class="tag own">this ${e}</span>`:c`<span class="dim">${u==="region"?"region default":u}</span>`},{title:"Actions",kind:"actions",cell:u=>c`${u.source===e&&i(u,"Reset",gi)}${i(u,"Edit",$i)}`}],l=([p,u])=>c`<${M} columns=${a(p)} rows=${o.data?.filter(m=>u.includes(m.policy))} />`;return c`
    <${x} of=${o} />
    ${o.data&&c`<div class="policies">${Object.entries(On).map(l)}</div>`}
    ${s}`}function xs({caller:e,namespace:t}){let n=H(new Map).current;return c`<${Ts} level="namespace" name=${t} load=${()=>mi(t,e.region,n)} />`}var Os=({topic:e})=>c`<${Ts} level="topic" name=${B(X(e))?.local} load=${()=>fi(e)} />`;var Es=50,Ms=new Map([["","All, by name"],["favourites","Favourites"],["backlog","Largest backlog"],["rateIn","Highest rate in"],["rateOut","Highest rate out"],["stored","Largest storage"]]),Ns=["backlog","rateIn","rateOut","producers","consumers","subscriptions","stored"];function En(e){let t=`favourites.${e.role??""}`,n=()=>Ie.get(t).split(`
`).filter(B),[o,s]=w(n),r=a=>{let l=n().filter(p=>p!==a);Ie.set(t,(o.includes(a)?l:[...l,a].sort()).join(`
`)),s(n())};return{names:o,star:a=>c`<button class="star" aria-label="Favourite ${a}" aria-pressed=${o.includes(a)}
    onClick=${()=>r(a)}>${o.includes(a)?"\u2605":"\u2606"}</button>`}}var Fe=e=>t=>t.sum?e(t.sum):c`<span class="dim" title="Not loaded">–</span>`,_i=(e,t)=>[{title:"Topic",kind:"wide",cell:n=>c`${e(n.name)}${ce(n.name,t)}
      ${n.partitions?c` <span class="tag">${E(n.partitions,"partition")}</span>`:null}
      ${n.sum?.held?c` ${N("warn","Publishing blocked")}`:null}`},{title:"Backlog",kind:"number",cell:Fe(n=>c`<span class=${n.backlog?"strong":"dim"}>${y(n.backlog)}</span>`)},{title:"Slowest subscription",kind:"extra name",cell:n=>n.sum?.slowest?.[1]},{title:"In/s",kind:"number",cell:Fe(n=>D(n.rateIn))},{title:"Out/s",kind:"number extra",cell:Fe(n=>D(n.rateOut))},{title:"Producers",kind:"number extra",cell:Fe(n=>y(n.producers))},{title:"Consumers",kind:"number extra",cell:Fe(n=>y(n.consumers))},
{title:"Storage",kind:"number extra",cell:Fe(n=>C(n.stored))}];async function yi(e,t){let{sums:n,...o}=await $n(e,t.map(s=>s.name));return{...o,rows:t.map(s=>({...s,sum:n.get(s.name)}))}}async function wi(e,t,n){let{byNode:o,gaps:s}=await fe(e,String(new URLSearchParams({rank:t,search:n,limit:`${Es}`})));return{gaps:s,rows:await Ko(e,o,t,Es)}}function vi(){let e=me(t=>location.hash=A("topic",{name:String(t.get("name")).trim()}));return c`
    <${F} title="Topics" />
    <${O} tone="idle">Your role has no permissions on a tenant or namespace. Enter the name of a topic that it may access.<//>
    <form class="tools" onSubmit=${e}>
      <input name="name" aria-label="Topic" placeholder="tenant/namespace/topic" required /><button class="primary">Open</button>
    </form>`}function Mn({caller:e,scope:t,query:n,isTab:o}){let[s,r]=[n.get("search")??"",n.get("after")??""],i=Ms.has(n.get("order")??"")?n.get("order")??"":"",a=En(e),l=H(new Map).current,p=`${J}/topics${j(t)}?${new URLSearchParams({search:s,after:r})}`,u=k(async()=>i?null:_(p),[p,i]),m=a.names.filter(q=>q.includes(t&&`//${t}/`)&&q.toLowerCase().includes(s.trim().toLowerCase())),f=i==="favourites"?m.map(q=>({name:q})):u.data?.topics,h=k(async()=>f?yi(t,f):i?wi(t,i,s):void 0,[t,i,s,f],ue),g=h.
data?.rows,$=k(async()=>o?null:Te(t),[t,u.data?.topics.length],L),S=()=>{let q=u.data.topics.at(-1).name;l.set(q,r),Q({after:q})},b=()=>[["topic",...Ns],...(g??[]).map(q=>[q.name,...Ns.map(de=>q.sum?.[de])])],v=i==="favourites"?"No favourites: click the star beside a topic.":i?"This value is zero for all loaded topics.":"No topics yet.",T=c`
    <${ge} label="Search topics" value=${s} />
    <select aria-label="Show" value=${i} onChange=${I(q=>Q({order:q,after:""}))}>
      ${[...Ms].map(([q,de])=>c`<option value=${q}>${de}</option>`)}
    </select>
    <${xe} name="topics" rows=${b} />`,he=c`<${x} of=${{...h,error:u.error??h.error}} />`,_e=c`
    ${g&&c`<${M} columns=${_i(a.star,o)} rows=${g} id=${q=>q.name}
      empty=${s?c`No topic matches “<bdi>${s}</bdi>”.`:v} />`}
    <footer>
      <span class="dim">Backlogs count entries. Rates are one-minute averages. A dash means that the topic is not loaded.</span>
      ${!i&&c`
        <button disabled=${!r} onClick=${()=>Q({after:l.get(r)??""})}>${!r||l.has(r)?"Previous":"First"}</button>
        <button disabled=${!u.data?.hasMore} onClick=${S}>Next</button>`}
    </footer>`;return o?c`<header><div class="tools">${T}</div></header>${he}${_e}`:c`
    <${F} title="Topics" about=${$.data?E($.data.total,"topic"):"\xA0"}>
      ${T}
      <${Dt} caller=${e} scope=${t} />
      <${Lt} caller=${e} scope=${t} />
    <//>
    ${he}
    <section class="panel" hidden=${!g&&!r}>${_e}</section>`}var Cs=e=>e.scope===void 0?c`<${vi} />`:c`<${Mn} ...${e} />`;var ki=({caller:e,namespace:t,query:n})=>c`<${Mn} caller=${e} scope=${t} query=${n} isTab />`,Si=({namespace:e,query:t})=>c`<${Rt} scope=${e} query=${t} isTab />`;async function Ti(e){let[{byNode:t,gaps:n},o]=await Promise.all([fe(e,""),Te(e)]);return{gaps:n,topicCount:o.total,total:Le([...t.values()].map(s=>s.total))}}var xi=e=>Promise.all([_(`admin/v2/namespaces${j(e)}/replication`),_(`admin/v2/meridian/geo/homes${j(e)}`)]),Oi=({regions:e,primary:t})=>c`
  <section class="panel facts" aria-label="Replication">
    <p><span class="dim">Regions</span> ${e.join(", ")}${e.length<2&&" (not replicated)"}</p>
    ${(e.length>1||t.home)&&c`<p><span class="dim">Primary region</span> ${Ct(t)}</p>`}
    ${t.changed_ms&&c`<p><span class="dim">Last changed</span> ${re(t.changed_ms)}${t.by&&` by ${t.by}`}</p>`}
    ${e.length>1&&c`<a href=${A("regions")}>Replication status</a>`}
  </section>`;function Ei({namespace:e,isAdmin:t}){let n=k(()=>Ti(e),[e],ue),o=k(async()=>t?xi(e):null,[e],L),[s,r]=o.data??[];return n.data?c`
    <${x} of=${{data:{},error:n.error??o.error}} />
    <${Pt} ...${n.data} />
    ${s&&c`<${Oi} regions=${s} primary=${r} />`}`:null}var Mi=[{tab:"",title:"Topics",Tab:ki},{tab:"subscriptions",title:"Subscriptions",Tab:Si},{tab:"groups",title:"Kafka groups",Tab:us},{tab:"policies",title:"Policies",Tab:xs,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:fs,adminOnly:!0}];function Ps({caller:e,query:t}){let n=t.get("name")??"";if(!/^[^/]*[^/.][^/]*\/[^/]*[^/.][^/]*$/.test(n))return c`<${O} tone="bad">“${n}” is not a namespace name: use tenant/namespace.<//>`;let[
o]=n.split("/"),s=e.isOperator||e.tenants.includes(o),r=Mi.filter(l=>s||!l.adminOnly),i=r.find(l=>l.tab===t.get("tab"))??r[0],a=s?c`<a href=${A("tenant",{name:o})}>${o}</a>`:o;return c`
    <${F} title=${n} about=${c`Namespace of tenant ${a}`}>
      <${Lt} caller=${e} scope=${n} />
    <//>
    <${Ei} namespace=${n} isAdmin=${s} />
    <section class="panel">
      <${Ot} label="Namespace sections" view="namespace" name=${n} tabs=${r} shown=${i.tab} />
      <${i.Tab} caller=${e} namespace=${n} query=${t} />
    </section>`}var Nn=(e,t)=>e?.limit?Et(e.usage,e.limit,`${t(e.usage)} of ${t(e.limit)}`):"",Ni=[{title:"Node",cell:e=>c`<strong>${e.id}</strong> <span class="dim extra">${e.httpUrl.replace(/^\w+:\/\//,"")}</span> ${e.zone&&c`<span class="tag">${e.zone}</span>`}`},{title:"State",cell:e=>e.up?e.draining?N("warn","Draining"):N("good","Up"):N("bad","Down")},{title:"Raft role",kind:"extra",cell:e=>e.metadata==="none"?"":e.metadata},{title:"Disk",cell:e=>Nn(e.health?.disk,C)},{title:"Memory",kind:"extra",cell:e=>Nn(
e.health?.memory,C)},{title:"CPU cores",kind:"extra",cell:e=>Nn(e.health?.cpu,D)},{title:"Bundles",kind:"number extra",cell:e=>y(e.bundles)},{title:"Topics",kind:"number extra",cell:e=>e.health&&y(e.health.topics)},{title:"Connections",kind:"number extra",cell:e=>e.health&&y(e.health.connections)},{title:"Version",kind:"extra",cell:e=>e.health?.version}],Ci=[["underReplicated","warn","Under-replicated ledgers"],["entriesBelowAckQuorum","bad","Entries with fewer replicas than the ack quorum"],["w\
ithoutCopies","bad","Ledgers with entries that have no replica"],["inLimbo","warn","Ledgers in limbo (a node may be missing entries)"],["failedRepairs","warn","Failed repairs since the nodes started"],["repaired","good","Ledgers repaired since the nodes started"]];function As(){let e=k(Tt,[],L),{rows:t,ledgers:n}=e.data??{},o=[{title:"Metric",kind:"wide",cell:([,,s])=>s},{title:"Count",kind:"number",cell:([s,r])=>n?.(s)?N(r,y(n(s))):"0"}];return c`
    <${F} title="Nodes" about=${t&&`${t.filter(s=>s.up).length} of ${E(t.length,"node")} up`} />
    <${x} of=${e} />
    ${t&&c`
      <${Y} title="Nodes and disks"><${M} columns=${Ni} rows=${t} /><//>
      <${Y} title="Ledgers">
        <${M} columns=${o} rows=${Ci} />
        <footer><span class="dim">A topic's Ledgers tab lists its ledgers and the nodes that store them.</span></footer>
      <//>`}`}var Cn={rateIn:"messagesIn",rateOut:"messagesOut",throughputIn:"bytesIn",throughputOut:"bytesOut"},Is=Object.keys(Cn);function Pi(e,t){let n=Is.map(o=>{let s=t?e.total[Cn[o]]-t.total[Cn[o]]:-1,r=t?(e.takenAt-t.takenAt)/1e3:0;return[o,s>=0&&r>0?s/r:e.total[o]]});return Object.fromEntries(n)}var Pn=class{samples=[];#e=new Map;add(t,n){let o={at:t,backlog:0,rateIn:0,rateOut:0,throughputIn:0,throughputOut:0};for(let[s,r]of n){let i=this.#e.get(s),a=i?.reading.takenAt===r.takenAt?i.rates:Pi(r,i?.reading);
this.#e.set(s,{reading:r,rates:a}),Is.forEach(l=>o[l]+=a[l]),o.backlog+=r.total.backlog}return this.samples=[...this.samples.filter(s=>t-s.at<=3e5),o],o}},nt=new Map;function Vt(e){let t=nt.get(e)??new Pn;nt.delete(e),nt.set(e,t);for(let n of[...nt.keys()].slice(0,-20))nt.delete(n);return t}var Ai=3e4,Rs=(e,t)=>[[e,"in"],[t,"out"]];function Ii(e,t){let n=t**Math.floor(Math.log(Math.max(1,e))/Math.log(t)),o=n*10**Math.floor(Math.log10(Math.max(1,e/n)));return([1,2,5].find(s=>s*o>=e)??10)*o}function An({title:e,samples:t,lines:n,format:o}){let[s,r]=[t[0],t[t.length-1]],i=Math.max(Ai,r.at-s.at),a=Ii(1.05*Math.max(...t.flatMap(u=>n.map(([m])=>u[m]))),o===C?1024:1e3),l=u=>100-100*(r.at-u.at)/i,p=n.map(([u],m)=>{let f=h=>100-100*h[u]/a,d=t.map(h=>`${l(h)},${f(h)}`).join(" ");return c`<g class="line-${m}">
      <polyline class="before" points="0,${f(s)} ${l(s)},${f(s)}" />
      <polygon points="${l(s)},100 ${d} 100,100" /><polyline points=${d} />
      <polyline class="now" points="100,${f(r)} 100,${f(r)}" />
    </g>`});return c`
    <section class="panel chart" aria-label=${e}>
      <h2>${e}</h2>
      <div class="legend">
        ${n.map(([u,m],f)=>c`<span class="line-${f}"><strong>${o(r[u])}</strong> ${m}</span>`)}
      </div>
      <div class="plot">
        <span class="dim">${o(a)}</span>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true"><path d="M0,0H100M0,50H100M0,100H100" />${p}</svg>
      </div>
      <div class="axis dim"><span>${U(i)} ago</span>${l(s)>50&&c`<span>collecting samples…</span>`}<span>now</span></div>
    </section>`}var qt=({samples:e})=>c`
  <div class="columns three">
    <${An} title="Messages per second" samples=${e} format=${D} lines=${Rs("rateIn","rateOut")} />
    <${An} title="Bytes per second" samples=${e} format=${C} lines=${Rs("throughputIn","throughputOut")} />
    <${An} title="Backlog" samples=${e} format=${D} lines=${[["backlog","entries"]]} />
  </div>`;var Ri=92,ot=e=>e.isWell?e.connection.isUp?"good":"idle":"bad",In=({lag:e})=>e.messages?`${E(e.messages,"message")}, ${U(e.ageMs)}`:"None";function Li({connection:e,isWell:t}){return e.isUp?t?"Connected":"Stalled":t?"Idle":"Disconnected"}var Di=({connection:e,rateTo:t,rateFrom:n})=>e.isUp?`\u2192 ${D(t)}/s  \u2190 ${D(n)}/s`:"No connection";function Ht({own:e,links:t}){let n=r=>100*(r+.5)/t.length,o=(r,i)=>({left:`${r}%`,top:`${i}%`}),s=t.map((r,i)=>c`
      <div class="label" style=${o(t.length>1?56:50,n(i))}>
        <strong>${r.lag.messages?In(r):"No backlog"}</strong>
        <span class="dim">${Di(r)}</span>
      </div>
      <div class="place ${ot(r)}" style=${o(86,n(i))}>
        <strong>${r.name}</strong><span class="state ${ot(r)}">${Li(r)}</span>
      </div>`);return c`
    <div class="map" role="group" aria-label="Map of regions">
      <div style=${{height:`${Math.max(1,t.length)*Ri}px`}}>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          ${t.map((r,i)=>c`<path class=${ot(r)} d="M14,50 H20 C32,50 28,${n(i)} 42,${n(i)} H86" />`)}
        </svg>
        <div class="place own" style=${o(t.length?14:50,50)}><strong>${e}</strong><span class="dim">This region</span></div>
        ${s}
      </div>
    </div>`}var Bi=8,Ui=.9,ji=[{title:"Topic",kind:"wide",cell:e=>ce(e.topic)},{title:"Subscription",kind:"name",cell:e=>e.name},{title:"Consumers",kind:"number extra",cell:e=>y(e.consumers)},{title:"Backlog",kind:"number",cell:e=>y(e.backlog)}];async function Fi(e){let[{byNode:t,gaps:n},o,s]=await Promise.all([fe(e,""),It(e,Bi),Te(e)]),[r,i]=[[...t.values()],Vt(e)];return i.add(Date.now(),t),{gaps:n.length?n:o.gaps,samples:i.samples,topicCount:s.total,total:Le(r.map(a=>a.total)),throttled:[...new Set(r.flatMap(
a=>a.throttled))],slowest:o.rows.filter(a=>a.backlog)}}function Vi({total:e,throttled:t},n,o){let s=[];for(let{id:l,up:p,health:u}of o?.rows??[]){let m=u?.disk?u.disk.usage/u.disk.limit:0;p||s.push(["bad",`Node ${l} is down.`,"nodes"]),m>=Ui&&s.push(["warn",`The disk of node ${l} is ${y(m*100)} % full.`,"nodes"])}let[r,i]=[o?.ledgers("withoutCopies"),o?.ledgers("underReplicated")];r&&s.push(["bad",`${E(r,"ledger")} with entries that have no replica.`,"nodes"]),i&&s.push(["warn",`${E(i,"under-rep\
licated ledger")}.`,"nodes"]);for(let l of n?.links??[])l.isWell||s.push(["bad",`Region ${l.name}: ${l.state}.`,"regions"]);e.held&&s.push(["warn",`Publishing is blocked on ${E(e.held,"topic or partition","topics or partitions")}.`,"topics"]);let a=`${t.slice(0,5).join(", ")}${t.length>5?", \u2026":""}`;return a&&s.push(["warn",`${E(t.length,"tenant is","tenants are")} throttled: ${a}.`,"tenants"]),s}function Ls({caller:e,scope:t}){let n=k(()=>Fi(t),[t],ue),o=k(async()=>t.includes("/")?null:Ye(t),
[t],L),s=k(async()=>t?null:Tt(),[t],L);if(!n.data)return c`<${F} title="Overview" /><${x} of=${n} />`;let{samples:r,total:i,topicCount:a,slowest:l,gaps:p}=n.data,u=Vi(n.data,o.data,s.data),m=[n,o,s].every(d=>d.data!==void 0&&!d.error)&&!p.length,f=s.data?.rows.filter(d=>d.up).length;return c`
    <${F} title="Overview" about="${t&&`${t} in `}${t?"region":"Region"} ${e.region}, Meridian ${e.version}">
      ${m&&!u.length&&N("good","Healthy")}
    <//>
    <${x} of=${{...n,error:n.error??o.error??s.error}} />
    ${u.map(([d,h,g])=>c`<${O} tone=${d}>${h} <a href=${A(g)}>See ${g}</a><//>`)}
    <div class="tiles">
      <${V} label="Topics" value=${y(a)} about="${y(i.loaded)} loaded" />
      <${V} label="Producers" value=${y(i.producers)} />
      <${V} label="Consumers" value=${y(i.consumers)} about=${E(i.subscriptions,"subscription")} />
      <${V} label="Storage" value=${C(i.stored)} about="in loaded topics" />
      ${s.data&&c`<${V} label="Nodes up" value="${f} of ${s.data.rows.length}" />`}
      ${o.data?.links.length?c`<${V} label="Replication backlog" value=${y(o.data.unreplicated.messages)} about="RPO ${U(o.data.unreplicated.ageMs)}" />`:null}
    </div>
    <${qt} samples=${r} />
    <div class="columns">
      <${Y} title="Largest backlogs" tools=${c`<a href=${A("subscriptions")}>All subscriptions</a>`}>
        <${M} columns=${ji} rows=${l} id=${Be} empty="No subscription has a backlog." />
      <//>
      ${o.data?.links.length?c`
        <${Y} title="Regions" tools=${c`<a href=${A("regions")}>Details</a>`}>
          <${Ht} own=${e.region} links=${o.data.links} />
        <//>`:null}
    </div>`}var Ds=({what:e,advice:t})=>`Blocked: ${e}. Remedy: ${t}.`;function Bs({namespace:{name:e,regions:t,home:n},own:o,onClose:s}){let[r,i]=w(t.find($=>$!==(n?.home??o))??o),[a,l]=w(!1),p=$=>_("ui/api/switchover",{method:"POST",body:{namespace:e,to:r,redeliver:a,...$}}),u=k(()=>p({dryRun:!0}),[r,a]),m=async()=>{let{outcome:$,obstacle:S,pauseMs:b=0,redelivered:v=0}=await p({dryRun:!1});if(S)throw new Error(`${e} was not switched over. ${Ds(S)}`);if($==="there")return`${r} was already the primary regio\
n of ${e}.`;let T=v?` ${E(v,"message")} will be redelivered.`:"";return`${r} is now the primary region of ${e}. It was unavailable for ${U(b)}.${T}`},{outcome:f,steps:d=[],obstacle:h,obstacles:g=h?[h]:[]}=u.data??{};return c`
    <${z} title="Switch over ${e}" verb="Switch over" name=${e} isReady=${f==="would"} run=${m} onClose=${s}>
      <label>New primary region
        <select value=${r} onChange=${I(i)}>${t.map($=>c`<option value=${$}>${$}</option>`)}</select>
      </label>
      <label class="check"><input type="checkbox" checked=${a} onChange=${()=>l(!a)} />
        Do not wait for unacknowledged messages; they are redelivered (--redeliver)</label>
      <section class="plan" aria-label="Dry run">
        <header><h3>Dry run: nothing is changed yet</h3><button type="button" onClick=${u.reload}>Refresh</button></header>
        <${x} of=${u} />
        ${f==="there"&&c`<p>${r} is already the primary region.</p>`}
        <ol>${d.map($=>c`<li>${$}</li>`)}</ol>
        ${g.map($=>c`<${O} tone="warn">${Ds($)}<//>`)}
      </section>
    <//>`}var qi=[{title:"To region",kind:"strong",cell:e=>e.name},{title:"State",kind:"wide",cell:e=>c`${N(ot(e),e.state)}${e.advice&&c`<p class="dim">${e.advice}</p>`}`},{title:"Replication backlog",kind:"number extra",cell:In},{title:"Bytes",kind:"number extra",cell:e=>C(e.lag.bytes)}],Hi=[{title:"Topic",kind:"wide",cell:e=>c`${ce(e.name)}${e.trouble&&c`<p class="dim">${e.trouble}</p>`}`},{title:"To region",cell:e=>e.region},{title:"Messages",kind:"number",cell:e=>y(e.messages)},{title:"Age",kind:"numb\
er extra",cell:e=>U(e.ageMs)}];function Us({caller:e,scope:t,query:n}){let o=n.get("search")??"",s=k(()=>Ye(t),[t],ue),r=k(async()=>o?Ye(t,o):null,[t,o],ue),[i,a]=w(null),l=c`<${F} title="Regions" about="Replication from ${e.region} to other regions. For the opposite direction, open that region's console." />`;if(!s.data)return c`${l}<${x} of=${s} />`;let{links:p,unreplicated:u,localNamespaces:m}=s.data,{namespaces:f,hasMore:d}=r.data??s.data,h=p.flatMap(b=>b.laggingTopics.map(v=>({...v,region:b.
name}))),g=[{title:"Namespace",kind:"wide",cell:b=>Mt(b.name)},{title:"Regions",kind:"extra",cell:b=>b.regions.join(", ")},{title:"Primary region",cell:b=>Ct(b.home)},{title:"Last changed",kind:"extra",cell:({home:b})=>b?.changed_ms&&`${re(b.changed_ms)}${b.by?` by ${b.by}`:""}`}],$=b=>c`<button aria-label="Switch over ${b.name}" onClick=${()=>a(b)}>Switch over…</button>`;e.isOperator&&g.push({title:"Actions",kind:"actions",cell:$});let S=u.messages?`${E(u.messages,"message")} would be lost`:"\
no messages would be lost";return c`
    ${l}<${x} of=${s} />
    ${p.length>0&&c`<${O} tone=${u.messages&&p.some(b=>!b.isWell)?"warn":"idle"}>
      <strong>RPO ${U(u.ageMs)}.</strong> If ${e.region} failed now, ${S}.${m>0&&` This excludes ${E(m,"namespace")} without replication.`}<//>`}
    <${Y} title="Links">
      <${Ht} own=${e.region} links=${p} />
      <${M} columns=${qi} rows=${p} empty=${c`No other region is registered: see <code>meridian admin clusters create</code>.`} />
    <//>
    <${Y} title="Replicated namespaces" tools=${c`<${ge} label="Search namespaces" value=${o} />`}>
      <${M} columns=${g} rows=${f} id=${b=>b.name} empty=${o?"No namespace matches.":"No namespace is replicated."} />
      ${d&&c`<footer><span class="dim">Showing the first ${f.length}. Search to see the others.</span></footer>`}
    <//>
    ${h.length>0&&c`<${Y} title="Largest replication backlogs">
      <${M} columns=${Hi} rows=${h.sort((b,v)=>v.messages-b.messages)} />
    <//>`}
    ${i&&c`<${Bs} namespace=${i} own=${e.region} onClose=${()=>a(null)} />`}`}var js=["rateIn","rateOut","backlog","stored","producers","consumers"],Fs=e=>e.value?e.used/e.value:1,Rn=({used:e,value:t,unit:n})=>Et(e,t,n.startsWith("bytes")?`${C(e)} of ${C(t)}${n.slice(5)}`:`${y(e)} of ${y(t)} ${n}`);async function Ln(e){let[{byNode:t,gaps:n},{byNamespace:o}]=await Promise.all([fe(e,"tenants"),Te(e)]),s=new Map;for(let[i,a]of Object.entries(o)){let[l]=i.split("/");s.set(l,(s.get(l)??0)+a)}let r=[...Re([...t.values()].map(i=>i.tenants))].map(([i,a])=>{let l=a.map(u=>u.throttling),
p=l.flatMap(u=>u.throttles).filter(u=>u.active);return{name:i,topicCount:s.get(i)??0,total:Le(a.map(u=>u.total)),isSuspended:l[0].suspended,quotas:Ho(l).sort((u,m)=>Fs(m)-Fs(u)),throttles:p,throttledBy:[...new Set(p.map(u=>u.limit))]}});return{gaps:n,byNamespace:o,rows:r.sort((i,a)=>a.throttledBy.length-i.throttledBy.length||St(i,a))}}function Dn({isSuspended:e,throttledBy:t,quotas:n}){return e?N("bad","Suspended"):t.length?N("warn",`Throttled: ${t.join(", ")}`):n.some(o=>o.near)?N("warn","Near \
quota"):N("good","OK")}function Wi({quotas:e,throttles:t}){let n=e.find(o=>!t.length||t.some(({limit:s})=>s===o.limit&&o.near));return n?Rn(n):t.length?`${t[0].value} (${t[0].owner})`:c`<span class="dim">No quota</span>`}var zi=[{title:"Tenant",kind:"wide",cell:e=>c`<a class="name" href=${A("tenant",{name:e.name})}>${e.name}</a>`},{title:"State",cell:Dn},{title:"Closest limit",kind:"extra",cell:Wi},{title:"Topics",kind:"number extra",cell:e=>y(e.topicCount)},{title:"In/s",kind:"number",cell:e=>D(
e.total.rateIn)},{title:"Out/s",kind:"number extra",cell:e=>D(e.total.rateOut)},{title:"Backlog",kind:"number extra",cell:e=>y(e.total.backlog)},{title:"Storage",kind:"number extra",cell:e=>C(e.total.stored)}];function Vs({scope:e,query:t}){let n=t.get("search")??"",o=k(()=>Ln(e),[e],L),s=o.data?.rows.filter(i=>i.name.toLowerCase().includes(n.trim().toLowerCase())),r=()=>[["tenant","topics","bites",...js],...(s??[]).map(i=>[i.name,i.topicCount,i.throttledBy.join(" "),...js.map(a=>i.total[a])])];
return c`
    <${F} title="Tenants" about=${o.data&&`${E(o.data.rows.length,"tenant")}. Rates, backlogs and storage cover loaded topics.`}>
      <${ge} label="Search tenants" value=${n} /><${xe} name="tenants" rows=${r} />
    <//>
    <${x} of=${o} />
    ${s&&c`<section class="panel">
      <${M} columns=${zi} rows=${s} id=${i=>i.name} empty="No tenant matches." />
    </section>`}`}var Gi=[{title:"Namespace",kind:"wide",cell:e=>Mt(e.name)},{title:"Topics",kind:"number",cell:e=>y(e.topics)}],Ki=[{title:"Quota",cell:e=>e.limit},{title:"Usage",kind:"wide",cell:Rn}],Ji=[{title:"Limit",kind:"wide",cell:e=>c`<strong>${e.limit}</strong> of ${e.owner}: ${e.value}<p class="dim">${e.remedy}</p>`},{title:"State",cell:e=>e.active?N("warn","Throttled"):N("idle","Ended")},{title:"Node",kind:"number extra",cell:e=>e.node},{title:"Since",kind:"extra",cell:e=>re(e.since)},{title:"Events",kind:"\
number extra",cell:e=>y(e.times)},{title:"Longest wait",kind:"number extra",cell:e=>U(e.longestWaitMs)}],Wt=(e,t,n="")=>({title:e,kind:`number ${n}`,cell:o=>c`<span class="dim extra">${y(o[`msg${t}`])} · </span>${C(o[`bytes${t}`])}`}),Xi=[{title:"Namespace",kind:"wide",cell:e=>c`${e.namespace} ${e.deleted&&c`<span class="tag">deleted</span>`}`},Wt("Published","In"),Wt("Delivered","Out","extra"),Wt("From other regions","ReplicatedIn","extra"),Wt("To other regions","ReplicatedOut","extra"),{title:"\
Storage",kind:"number",cell:e=>C(e.storedBytes)},{title:"Offloaded",kind:"number extra",cell:e=>C(e.offloadedBytes??0)}];function Qi({name:e}){let n=k(()=>_(`admin/v2/tenants/${encodeURIComponent(e)}/usage`).catch(o=>{if(o instanceof te&&o.status===404)return null;throw o}),[e],L);return n.data?c`<${Y} title="Total usage">
    <${M} columns=${Xi} rows=${n.data.namespaces} empty="No usage recorded yet." />
  <//>`:n.error&&c`<${x} of=${n} />`}async function Yi(e){if(!/^[^/]*[^/.][^/]*$/.test(e))throw new Error(`\u201C${e}\u201D is not a tenant name.`);let t=`admin/v2/tenants/${encodeURIComponent(e)}`,[n,o,{byNode:s},{rows:r,gaps:i,byNamespace:a}]=await Promise.all([_(t),_(`admin/v2/namespaces/${encodeURIComponent(e)}`),Se(`${t}/throttling`),Ln(e)]),l=[...s].flatMap(([u,m])=>m.throttles.map(f=>({...f,node:u}))),p=o.map(u=>({name:u,topics:a[u]??0}));return{record:n,namespaces:p,throttles:l,gaps:i,row:r.
at(0)}}function Zi(e){return Array.isArray(e)?e.join(", ")||"none":typeof e=="object"&&e?Object.entries(e).map(t=>t.join(" ")).join(", "):String(e)}function qs({caller:e,query:t}){let n=t.get("name")??"",o=k(()=>Yi(n),[n],L),{record:s,namespaces:r,throttles:i,row:a}=o.data??{};return c`
    <${F} title=${n} about=${a&&Dn(a)}>
      <a class="button" href=${A("topics",{search:`${n}/`})}>View topics</a>
      <${Dt} caller=${e} scope=${n} />
    <//>
    <${x} of=${o} />
    ${a&&c`
      <${Pt} total=${a.total} topicCount=${a.topicCount} />
      <${Y} title="Namespaces"><${M} columns=${Gi} rows=${r} empty="No namespaces yet." /><//>
      <${Y} title="Throttling"><${M} columns=${Ji} rows=${i} empty="Not throttled in the last five minutes." /><//>
      <${Qi} name=${n} />
      <div class="columns">
        <${Y} title="Quotas"><${M} columns=${Ki} rows=${a.quotas} empty="No tenant quotas are set." /><//>
        <${Y} title="Configuration"><dl>${Object.entries(s).map(([l,p])=>c`<dt>${l}</dt><dd>${Zi(p)}</dd>`)}</dl><//>
      </div>`}`}var ea=50;function ta({path:e,row:t,onClose:n}){let o=()=>_(`${e}/${t.messageId}`,{method:"DELETE"}).then(()=>"The message was cancelled.");return c`
    <${z} title="Cancel the delayed message" verb="Cancel delivery" name=${t.messageId} run=${o} onClose=${n}>
      <p>Shared and Key_Shared subscriptions never receive it. This cannot be undone.</p>
    <//>`}function na({path:e,row:t,onClose:n}){let o=async r=>{let i=Date.parse(String(r.get("time")));return await _(`${e}/${t.messageId}`,{method:"PUT",body:{deliverAt:i}}),`The message is due at ${$e(i)}.`},s=$e(t.deliverAt).replace(" ","T").replace(/\.\d+$/,"");return c`
    <${se} title="Reschedule message ${t.messageId}" verb="Reschedule" run=${o} onClose=${n}>
      <p>With a time in the past, the message is delivered now.</p>
      <label>Due time, in this browser's zone<input name="time" type="datetime-local" step="1" defaultValue=${s} required /></label>
    <//>`}function Hs({topic:e,query:t,isAdmin:n}){let[o,s]=[`admin/v2/${P(e)}/delayedMessages`,t.get("after")??""],r=k(()=>_(`${o}?limit=${ea}&after=${encodeURIComponent(s)}`),[o,s],L),{dialog:i,open:a}=Z(r.reload),p=[{title:"Message ID",kind:"wide",cell:f=>f.messageId},{title:"Due at",kind:"extra",cell:f=>$e(f.deliverAt)},{title:"Due in",kind:"number",cell:f=>U(f.deliverAt-Date.now())},...n?[{title:"Actions",kind:"actions",cell:f=>Object.entries({Reschedule:na,Cancel:ta}).map(([d,h])=>c`
      <button aria-label="${d} ${f.messageId}" onClick=${()=>a(h,{path:o,row:f})}>${d}</button>`)}]:[]],{messages:u,next:m}=r.data??{};return c`
    <${x} of=${r} />
    ${u&&c`<${M} columns=${p} rows=${u} id=${f=>f.messageId} empty="No delayed messages." />`}
    ${(s||m)&&c`
      <footer>
        <button disabled=${!s} onClick=${()=>Q({after:""})}>First page</button>
        <button disabled=${!m} onClick=${()=>Q({after:m})}>Next page</button>
      </footer>`}
    ${i}`}var oa=100,sa=1e5,ra=new Set(["null","boolean","int","long","float","double","bytes","string"]),ia=new TextDecoder("utf-8",{fatal:!0,ignoreBOM:!0}),rt=e=>Array.from(e,t=>t.toString(16).padStart(2,"0")).join(""),aa=e=>Number.isSafeInteger(Number(e))?Number(e):String(e),Un=e=>[6,7,8,9].map(t=>Number(e.toPrecision(t))).find(t=>Math.fround(t)===e)??e;function ca(e,t){let n=BigInt.asIntN(e.length*8,BigInt(`0x0${rt(e)}`)),o=String(n<0?-n:n).padStart(t+1,"0");return`${n<0?"-":""}${t?`${o.slice(0,-t)}.${o.
slice(-t)}`:o}`}function la({logicalType:e,scale:t=0},n){return n instanceof Uint8Array?e==="decimal"&&n.length<=64&&t<=200?ca(n,t):`0x${rt(n)}`:typeof n!="number"?n:e==="date"?oe(n*864e5).split("T")[0]:e==="timestamp-millis"?oe(n):e==="timestamp-micros"&&n>=0?oe(Math.floor(n/1e3)).replace("Z",`${String(n%1e3).padStart(3,"0")}Z`):Number.isFinite(n)?n:String(n)}function st(e,t,n){if(Array.isArray(e))return e.forEach(s=>st(s,t,n));if(typeof e!="object"||!e)return;if(e.name){let s=e.namespace??t,r=e.
name.includes(".")||!s?e.name:`${s}.${e.name}`;t=r.slice(0,Math.max(0,r.lastIndexOf("."))),n.set(r,{type:e,space:t})}let o=(e.fields??[]).map(s=>s.type);st([e.type,e.items,e.values,...o],t,n)}var Bn=class{at=0;values=0;constructor(t,n){this.bytes=t,this.named=n,this.spaces=new Map([...n.values()].map(({type:o,space:s})=>[o,s]))}take(t){if(!(t>=0&&this.at+t<=this.bytes.length))throw new Error("it ends too early");return this.bytes.slice(this.at,this.at+=t)}long(){for(let[t,n]=[0n,0n];n<70n;n+=7n){
let[o]=this.take(1);if(t|=BigInt(o&127)<<n,o<128)return t>>1n^-(t&1n)}throw new Error("a number has no end")}choose(t){let n=Number(this.long());if(!(n in t))throw new Error(`there is no choice ${n}`);return t[n]}blocks(t){let n=[];for(let o=this.long();o!==0n;o=this.long()){o<0&&this.long();for(let s=Math.abs(Number(o));s>0;s--)n.push(t())}return n}read(t,n,o){if(o>oa||++this.values>sa)throw new Error("it has more values than are shown");if(Array.isArray(t))return this.read(this.choose(t),n,o+1);
if(typeof t!="string")return la(t,this.plain(t,this.spaces.get(t)??n,o+1));if(ra.has(t))return this.read({type:t},n,o);let s=this.named.get(`${n}.${t}`)??this.named.get(t);if(!s)throw new Error(`the schema has no type ${t}`);return this.read(s.type,n,o)}plain(t,n,o){let s=r=>this.read(r,n,o);switch(t.type){case"null":return null;case"boolean":return this.take(1)[0]!==0;case"int":case"long":return aa(this.long());case"float":return Un(new DataView(this.take(4).buffer).getFloat32(0,!0));case"doubl\
e":return new DataView(this.take(8).buffer).getFloat64(0,!0);case"bytes":return this.take(Number(this.long()));case"string":return ia.decode(this.take(Number(this.long())));case"fixed":return this.take(t.size);case"enum":return this.choose(t.symbols);case"array":return this.blocks(()=>s(t.items));case"map":return Object.fromEntries(this.blocks(()=>[s("string"),s(t.values)]));case"record":case"error":return Object.fromEntries(t.fields.map(r=>[r.name,s(r.type)]));default:return s(t.type)}}},it=e=>JSON.
parse(e.replace(/("(?:[^"\\]|\\[^])*"?)|\/\/[^\n\r]*|\/\*[^]*?(?:\*\/|$)|^\ufeff|\0/g,(t,n)=>n??" "));function Ws(e,t){let n=new Map;st(e,"",n);let o=new Bn(t,n),s=o.read(e,"",0);if(o.at<t.length)throw new Error("bytes are left over");return s}var zs=864e5,ua=new TextDecoder("utf-8",{fatal:!0}),Ve=(e,t=0)=>Number(e.getBigInt64(t)),jn=e=>oe(Ve(e)),Fn={BOOLEAN:[1,e=>e.getInt8(0)!==0],INT8:[1,e=>e.getInt8(0)],INT16:[2,e=>e.getInt16(0)],INT32:[4,e=>e.getInt32(0)],INT64:[8,e=>e.getBigInt64(0)],FLOAT:[4,e=>Un(e.getFloat32(0))],DOUBLE:[8,e=>e.getFloat64(0)],DATE:[8,jn],TIME:[8,jn],TIMESTAMP:[8,jn],INSTANT:[12,e=>oe(Ve(e)*1e3+e.getInt32(8)/1e6)],LOCAL_DATE:[8,e=>oe(Ve(e)*zs).split("T")[0]],LOCAL_TIME:[8,e=>oe(Ve(e)/1e6).slice(11,-1)],LOCAL_DATE_TIME:[
16,e=>oe(Ve(e)*zs+Ve(e,8)/1e6).slice(0,-1)]},Gs=Object.keys(Fn),Vn=e=>Uint8Array.from(atob(e),t=>t.charCodeAt(0));function zt(e,t){try{let n=new TextDecoder("utf-8",{fatal:!0}).decode(e,{stream:t});if(!/[^\P{Cc}\t\r\n]/u.test(n))return n}catch{}return`0x${rt(e)}`}function pa({data:e,properties:t={}},n){let o=(r,i)=>{let a=JSON.parse(e)[r],l=typeof a=="string"?a:JSON.stringify(a);return Ks({type:t[`${r}.schema.type`]??"NONE",data:l},i)};if(t["kv.encoding.type"]==="SEPARATED")return o("value",n);let s=4+
Math.max(0,new DataView(n.buffer).getInt32(0));return`${o("key",n.slice(4,s))} \u2192 ${o("value",n.slice(s+4))}`}function Ks(e,t){if(e.type==="NONE"||e.type==="BYTES")return zt(t);if(e.type==="JSON")return ua.decode(t);if(e.type==="STRING")return new TextDecoder(e.properties?.__charset,{fatal:!0}).decode(t);if(e.type==="AVRO")return JSON.stringify(Ws(it(e.data),t));if(e.type==="KEY_VALUE")return pa(e,t);if(!Object.hasOwn(Fn,e.type))throw new Error("the console does not support this type");let[n,
o]=Fn[e.type];if(t.length!==n)throw new Error(`it has ${t.length} bytes instead of ${n}`);return String(o(new DataView(t.buffer)))}function Oe(e,t){if(e.payload===null)return{text:"",note:"The value is null."};let n=Vn(e.payload);if(n.length<e.size)return{text:zt(n,!0),note:`Showing the first ${C(n.length)} of ${C(e.size)}, undecoded.`};try{return{text:t?Ks(t,n):zt(n)}}catch(o){return{text:zt(n),note:`Cannot decode as ${t?.type}: ${o.message}.`}}}function qe(e){try{return/^\s*[[{]/.test(e)&&!/[\d.]{16}/.
test(e)?JSON.stringify(JSON.parse(e),null,2):e}catch{return e}}var Js=e=>new TextDecoder({fffe:"utf-16le",feff:"utf-16be"}[rt(e.slice(0,2))]).decode(e);var da=50,ma=2e3,fa=2e4,[ha,$a]=[50,2e3],[ga,Xs]=[10,200],ba=6,Jt=e=>`admin/v2/schemas/${P(e).replace(/^[^/]*\//,"")}`,pe=async e=>(await _(`${Jt(e)}/schemas`)).getSchemaResponses,Ae=(e,t,n)=>_(`${J}/messages/${P(e)}${t?`/${hn(t)}`:""}?${n}`);function _a({key:e,property:t,text:n,from:o=-1/0,until:s=1/0},{publishTime:r,message:i,text:a}){let[l,...p]=t.split("="),u=new Map(Object.entries(i?.properties??{}));return r>=o&&r<=s&&(!e||i?.key===e)&&(!t||(p.length?u.get(l.trim())===p.join("=").trim():u.
has(l)))&&(!n||a.toLowerCase().includes(n.toLowerCase()))}function ya({id:e,publishTime:t,producer:n,schemaVersion:o,sealed:s,messages:r},i,a){let l={id:e,partition:a,publishTime:t,producer:n};if(s)return[{...l,text:"",note:`The value cannot be shown: ${s}.`}];let p=o===null?i.at(-1):i.find(u=>u.version===o);return r.map(u=>({...l,id:u.index===null?e:`${e}:${u.index}`,message:u,schema:p,...Oe(u,p)}))}function Gt(e,t){let[[n,o],[s,r]]=[e,t].map(i=>i.split(":").map(Number));return n<s||n===s&&o<r}
var qn=class{buffer=[];hasMore=!0;fetched=0;#e="";#t;constructor(t,n){this.topic=t,this.filter=n}#n(){let t=async(s,r)=>{if(s===void 0)return"";let{ledgerId:i,entryId:a}=await _(`admin/v2/${P(this.topic)}/messageid/${Math.max(0,s)}`);return`${Math.max(0,i)}:${a+r}`},{from:n,until:o}=this.filter;return Promise.all([t(n,-1),t(o&&o+1,0)])}async fetch(t){let[n,o]=this.#t??=await this.#n(),[s,r,{source:i}]=[n||"0:-1",this.#e||o,this.filter],a={newest:r&&`before=${r}`,oldest:`after=${this.#e||s}`}[i],
l=a===void 0?i.slice(3):null,{entries:p,covered:u=p.length,lastId:m,hasMore:f}=await Ae(this.topic,l,`limit=${t}&${a??`skip=${this.fetched}`}`);this.buffer=p,this.fetched+=u,this.#e=m??p.at(-1)?.id??this.#e;let d=i==="newest"?!Gt(s,this.#e):o&&!Gt(this.#e,o);this.hasMore=f&&u>0&&!d}},Kt=class{rows=[];scanned=0;isCancelled=!1;#e;#t;constructor(t,n){this.filter=n,this.#t=t.map(o=>new qn(o,n))}get hasMore(){return this.#t.some(t=>t.hasMore||t.buffer.length>0)}async#n(){let{length:t}=this.#t,n=this.#t.
filter(r=>r.hasMore&&!r.buffer.length),o=async()=>{for(let r;!this.isCancelled&&(r=n.pop());){let i=Math.ceil((r.fetched?$a:ha)/t);try{await r.fetch(Math.min(Xs,Math.max(ga,i)))}catch(a){if(t===1||!(a instanceof te&&a.status===404))throw a;r.hasMore=!1}}},s=await Promise.allSettled(Array.from({length:Math.min(ba,n.length)},o));for(let r of s)if(r.status==="rejected")throw r.reason}async more(){let t=this.#t,n=this.#e??=await pe(t[0].topic),o=this.filter.source==="newest",s=this.rows.length+da,r=this.
scanned+Math.min(fa,ma*t.length),i=({buffer:[p]})=>p?o?-p.publishTime:p.publishTime:1/0,a=0,l=()=>this.rows.length<s&&this.scanned+a*Xs<r;for(;this.hasMore&&!this.isCancelled&&l();){await this.#n();let p=t.reduce((d,h)=>i(h)<i(d)?h:d),u=p.buffer.shift();if(!u){a++;continue}let m=t.length>1?t.indexOf(p):void 0,f=ya(u,n,m).filter(d=>_a(this.filter,d));this.rows.push(...o?f.reverse():f),this.scanned++}}};var wa=["REAL_TOPIC","REAL_SUBSCRIPTION","ORIGIN_MESSAGE_ID","ORIGIN_MESSAGE_IDY_TIME","RECONSUMETIMES","DELAY_TIME"],va=500,ka=524288;function at(e){let t=e?.properties.REAL_TOPIC;return t===void 0?void 0:B(t.includes("/")?t:`public/default/${t}`)?.full??t}function Sa(e,t){if(e.sealed)return"encrypted, chunked or damaged";if(e.messages.some(n=>X(at(n)??t)!==X(t)))return"from another topic";if(e.messages.some(n=>n.hasBinaryKey||n.payload===null))return"with an ordering key, a binary key or a nul\
l value"}var Ta=({payload:e,key:t,properties:n,eventTime:o})=>({payloadBase64:e,key:t,properties:Object.fromEntries(Object.entries(n).filter(([s])=>!wa.includes(s))),eventTime:o&&oe(o)});async function xa(e,t,n){for(let o=0;o<n.length;){let s=[];for(let a=0;o<n.length&&s.length<va&&(a+=JSON.stringify(n[o]).length,!(a>ka&&s.length));o++)s.push(Ta(n[o]));let i=(await _(`topics/${P(e)}`,{method:"POST",body:{schemaVersion:t,messages:s}})).messagePublishResults.find(a=>a.errorCode);if(i)throw new Error(
`${e} did not take a message: ${i.errorMsg}`)}}function Oa(e,t,n){let o=t.find(s=>s.version===e.schemaVersion);if(!(!o||o.type==="NONE"))return n.findLast(s=>s.type===o.type&&s.data===o.data)?.version??null}async function Qs({topic:e,subscription:t,backlog:n,target:o},s,r){if(/^\.\.?$/.test(t))throw new Error("A browser cannot acknowledge on this subscription: use another.");let[i,a]=await Promise.all([pe(e),pe(o)]),l=`topics/${P(e)}/subscription/${encodeURIComponent(t)}/ack`;for(let[p,u]=[0,0];p<
n&&r();){let{entries:m,covered:f=m.length}=await Ae(e,t,`whole&skip=${u}&limit=${Math.min(100,n-p)}`);if(!f)break;p+=f,u+=f-m.length;let d=[];for(let h of m){let g=Oa(h,i,a),$=Sa(h,o)??(g===null?"with a schema that the topic does not have":"");$||g===null?(s.left.set($,(s.left.get($)??0)+Math.max(1,h.messages.length)),u++):d.length&&d[d.length-1].version===g?d[d.length-1].entries.push(h):d.push({version:g,entries:[h]})}for(let h of d){let g=h.entries.flatMap($=>$.messages);await xa(o,h.version,g),
await _(l,{method:"POST",body:{messageIds:h.entries.map($=>$.id)}}),s.moved+=g.length}}}var Ea=100,Ma=500,Zs=new TextEncoder,Na=new Map([["date",86400000000000n],["timestamp-millis",1000000n],["timestamp-micros",1000n]]);function er(e){let t=new Map;st(e,"",t);let n=new Map([...t.values()].map(({type:o,space:s})=>[o,s]));return function o(s,r){return typeof s=="string"?t.get(`${r}.${s}`)??t.get(s)??{type:{type:s},space:r}:typeof s.type=="object"?o(s.type,r):{type:s,space:n.get(s)??r}}}function ct(e){let t=[],n=BigInt(e)<<1n^BigInt(e)>>63n;for(;n>0x7fn;n>>=7n)t.push(Number(n&0x7fn)|
128);return[...t,Number(n)]}var Hn=e=>[ct(e.length),e],Ys=e=>e.length?[ct(e.length),e,0]:0,Wn=e=>typeof e=="object"&&e!==null&&!Array.isArray(e),zn=e=>typeof e=="bigint"||Number.isSafeInteger(e);function Ca({logicalType:e},t){if(zn(t)||typeof t=="string"&&/^-?\d+$/.test(t))return BigInt(t);let n=Na.get(e),o=typeof t=="string"&&/^\d{4}-\d\d-\d\d/.test(t)?Date.parse(t):NaN;if(!n||Number.isNaN(o))return;let s=/\.\d{3}(\d{1,3})/.exec(t)?.[1].padEnd(3,"0")??0;return(BigInt(o)*1000000n+BigInt(s)*1000n)/
n}function Pa({logicalType:e,scale:t=0,size:n},o){let s=/^0x((?:[\da-f]{2})*)$/i.exec(o)?.[1]??(o===""?"":void 0),[,r,i=""]=/^(-?\d+)(?:\.(\d+))?$/.exec(o)??[];if(e==="decimal"&&r&&i.length<=t){let a=BigInt(r+i.padEnd(t,"0")),l=n??1;for(;BigInt.asIntN(l*8,a)!==a;)l++;s=BigInt.asUintN(l*8,a).toString(16).padStart(l*2,"0")}return s===void 0?void 0:Uint8Array.from(s.match(/../g)??[],a=>parseInt(a,16))}function tr(e,t){switch(e.type){case"null":return t===null?[]:void 0;case"boolean":return typeof t==
"boolean"?Number(t):void 0;case"int":case"long":{let n=Ca(e,t);return n!==void 0&&BigInt.asIntN(e.type==="int"?32:64,n)===n?ct(n):void 0}case"float":case"double":return typeof t=="number"||typeof t=="bigint"?new Uint8Array((e.type==="float"?Float32Array:Float64Array).of(Number(t)).buffer):void 0;case"string":return typeof t=="string"?Hn(Zs.encode(t)):void 0;case"enum":return e.symbols.includes(t)?ct(e.symbols.indexOf(t)):void 0;case"bytes":case"fixed":{let n=Pa(e,t);return e.type==="bytes"?n&&Hn(
n):n?.length===e.size?n:void 0}}}function Aa(e,t){return e.logicalType||e.type==="bytes"||e.type==="fixed"?t!==null:e.type==="long"?zn(t)||Number.isInteger(t):!(e.type==="int"&&typeof t=="string")&&tr(e,t)!==void 0}function Ia(e,t){return e.type==="enum"?`one of ${e.symbols.join(", ")}`:e.type==="long"&&Number.isInteger(t)?"a long, without a decimal point or an exponent":!e.logicalType&&(e.type==="bytes"||e.type==="fixed")?`${e.size??"any"} bytes in hexadecimal, such as "0x01ff"`:e.logicalType??
e.type}function Ra(e,t){let n=typeof t=="string"&&!/^0x/.test(t)&&!e.some(s=>s.symbols),o=({type:s,logicalType:r})=>zn(t)?s==="int"||s==="long":n&&s==="string"&&!r;return[...e.keys()].sort((s,r)=>Number(o(e[r]))-Number(o(e[s])))}function La(e,t){let[n,...o]=Wn(t)?Object.keys(t):[],s=e.findIndex(({type:r,space:i})=>r.name?[r.name,`${i}.${r.name}`].includes(n):r.type===n);return s<0||o.length?[]:[[s,t[n]]]}function nr(e,t,{checkOnly:n}={}){let o=er(e);function s(i,a,l,p,u){let{type:m,space:f}=o(i,
a),d=$=>new Error(p.length?`${p.join(".")}: ${$}`:$);if(p.length>Ea)throw new Error("it is nested too deeply");let h=($,S,b)=>s($,f,S,[...p,String(b)]);if(Array.isArray(m)){let $,S=m.map(T=>o(T,f)),v=(u?[...m.keys()]:Ra(S.map(T=>T.type),l)).map(T=>[T,l]);for(let[T,he]of n?v:[...v,...La(S,l)])try{return[ct(T),s(m[T],f,he,p,u)]}catch(_e){(m[T]!=="null"||!$)&&($=_e)}throw $}if(m.type==="array"&&Array.isArray(l))return Ys(l.map(($,S)=>h(m.items,$,S)));if(m.type==="map"&&Wn(l))return Ys(Object.keys(l).
map($=>[Hn(Zs.encode($)),h(m.values,l[$],$)]));if(m.fields&&Wn(l)){let $=m.fields,S=Object.keys(l).find(b=>!$.some(v=>v.name===b));if(S!==void 0)throw d(`unknown field \u201C${S}\u201D`);return $.map(b=>{if(Object.hasOwn(l,b.name))return h(b.type,l[b.name],b.name);if(!("default"in b)&&![b.type].flat().includes("null"))throw d(`missing field \u201C${b.name}\u201D`);return s(b.type,f,b.default??null,[...p,b.name],!0)})}let g=n?Aa(m,l)?[]:void 0:tr(m,l);if(g===void 0)throw d(l===void 0?"missing val\
ue":`expected ${Ia(m,l)}`);return g}let r=i=>typeof i=="number"?[i]:Array.isArray(i)?i.flatMap(r):[...i];return Uint8Array.from(r(s(e,"",t,[])))}function or(e){let t=er(e),n=Ma;function o(s,r,i){let{type:a,space:l}=t(s,r);if(--n<0||i.includes(a))return null;if(Array.isArray(a))return o(a.find(u=>u!=="null")??"null",l,i);if(a.type==="array")return[o(a.items,l,i)].filter(u=>u!==null);if(a.fields){let u=m=>[m.name,m.default??o(m.type,l,[...i,a])];return Object.fromEntries(a.fields.map(u))}if(a.type===
"fixed")return`0x${"00".repeat(Math.min(a.size,64))}`;let p={null:null,boolean:!1,string:"",bytes:"0x00",map:{},enum:a.symbols?.[0]};return Object.hasOwn(p,a.type)?p[a.type]:0}return o(e,"",[])}var Gn=e=>btoa(Array.from(e,t=>String.fromCharCode(t)).join("")),Xt=e=>t=>{let n=e*8;if(!/^-?\d+$/.test(t)||BigInt.asIntN(n,BigInt(t))!==BigInt(t))throw new Error(`expected a ${n}-bit integer`);return new Uint8Array(BigInt64Array.of(BigInt(t)).buffer,0,e).reverse()},sr=e=>t=>{if(!t||Number.isNaN(Number(t)))throw new Error("expected a number");return new Uint8Array(e.of(Number(t)).buffer).reverse()},rr={BOOLEAN:e=>{if(e!=="true"&&e!=="false")throw new Error("expected true or false");return Uint8Array.
of(+(e==="true"))},INT8:Xt(1),INT16:Xt(2),INT32:Xt(4),INT64:Xt(8),FLOAT:sr(Float32Array),DOUBLE:sr(Float64Array)},Kn=({type:e,properties:t})=>e==="STRING"?/^utf-?8$/i.test(t?.__charset??"utf-8"):["JSON","AVRO",...Object.keys(rr)].includes(e);function ir({type:e,data:t}){try{return e==="AVRO"||e==="JSON"?JSON.stringify(or(it(t)),null,2):""}catch{return""}}function Da(e){try{return wt(e)}catch(t){throw new Error(`The value is not valid JSON: ${t.message}`,{cause:t})}}function ar(e,t,n){if(t==="bas\
e64")return{payloadBase64:e.replace(/\s/g,"")};let o=t==="schema"?n?.type:void 0,s=t==="json"||o==="JSON"||o==="AVRO"?Da(e):void 0;if(!n||!o||o==="STRING"||o==="JSON"&&!n.data)return{payload:e};try{let r=rr[o]?.(e.trim())??nr(it(n.data),s,{checkOnly:o==="JSON"});return o==="JSON"?{payload:e}:{payloadBase64:Gn(r)}}catch(r){throw new Error(`The value does not match the schema: ${r.message}.`,{cause:r})}}var Qt=new EventTarget,Ba=["STRING","JSON"];function Ua(e){if(!e)return[["text","Text"],["json","JSON"],["base64","Binary (Base64)"]];let t=`${e.type} schema, version ${e.version}`,n=["base64",`Already encoded (Base64) for the ${t}`];return Kn(e)?[["schema",t],n]:[n]}function ja(e){let n=e.split(/\r?\n/).filter(o=>o.trim()).map(o=>{let[s,...r]=o.split("=");if(!s.trim()||!r.length)throw new Error(`The property \u201C${o}\u201D is not written as name=value.`);return[s.trim(),r.join("=").trim()]});
return Object.fromEntries(n)}async function Fa(e,t,n){let o=t&&Ba.includes(t.type),s=Gn(new TextEncoder().encode(t?.data)),i={valueSchema:o?{type:t.type,schema:s,properties:t.properties}:void 0,schemaVersion:t?.version,messages:[n]},a=await _(`topics/${P(e)}`,{method:"POST",body:i}).catch(m=>{throw m instanceof te&&t&&!o&&/SchemaValidationEnforced/.test(m.message)?new Error(`This topic enforces its schema, and the HTTP API cannot declare one of type ${t.type}. Use a Pulsar client. The server sai\
d: ${m.message}`):m}),[{errorCode:l,errorMsg:p,messageId:u}]=a.messagePublishResults;if(l)throw new Error(p);return u}function Va({topic:e,onClose:t}){let n=k(()=>pe(e),[e]),o=n.data?.at(-1),s=o&&!["NONE","BYTES"].includes(o.type)?o:void 0,r=Ua(s),[i,a]=w(""),[l]=r.find(([h])=>h===i)??r[0],[p,u]=w(void 0),m=p??(s&&l==="schema"?ir(s):""),f=e.startsWith("persistent:"),d=async h=>{let[g,$,S]=["key","properties","delay"].map(T=>String(h.get(T)??"")),b=await Fa(e,s,{...ar(m,l,s),key:g||void 0,properties:ja(
$),deliverAfterMs:S.trim()&&Bt(S,be)||void 0});if(Qt.dispatchEvent(new Event("published")),!f)return"Published. A non-persistent topic assigns no message ID.";let v=Number(b.split(":")[2]);return c`Published as <code>${b}</code>${v>=0&&` to partition ${v}`}.`};return c`
    <${se} title="Publish to ${B(e)?.local}" verb="Publish" repeats isReady=${!!n.data} run=${d} onClose=${t}>
      ${n.error&&c`<${x} of=${n} />`}
      <${G} label="Format">
        <select value=${l} onChange=${I(a)}>${r.map(([h,g])=>c`<option value=${h}>${g}</option>`)}</select>
      <//>
      ${s&&!Kn(s)&&c`<${O} tone="idle">The console cannot encode values of this ${s.type} schema. Paste an encoded value, or use a Pulsar client.<//>`}
      <${G} label="Value" hint=${l==="schema"&&s?.type==="AVRO"&&"Enter JSON. It is checked against the schema and encoded as Avro."}>
        <textarea rows="6" autofocus ...${W} value=${m} onInput=${I(u)} />
      <//>
      <div class="pair">
        <${G} label="Key" hint="Optional. It selects the partition."><input name="key" ...${W} /><//>
        ${f&&c`<${G} label="Delay" hint="Optional. Only shared subscriptions wait."><input name="delay" placeholder="30 s" ...${W} /><//>`}
      </div>
      <${G} label="Properties"><textarea name="properties" rows="2" placeholder="name=value, one per line" ...${W} /><//>
    <//>`}function cr({topic:e,reload:t}){let{dialog:n,open:o}=Z(t);return c`<button class="primary" onClick=${()=>o(Va,{topic:e})}>Publish…</button>${n}`}var Yt="redrive";async function qa(e){for(let t of e){let n=at((await Ae(t,null,"limit=1")).entries[0]?.messages[0]);if(n)return X(n)}return""}function Ha({topic:e,parts:t,stats:n,onClose:o}){let s=Object.keys(n.subscriptions).filter($=>n.subscriptions[$].isDurable),[r,i]=w(s.includes(Yt)?Yt:s[0]??Yt),a=k(()=>qa(t),[e]),[l,p]=w(void 0),[u,m]=w(0),f=H(!0);ee(()=>()=>{f.current=!1},[]);let d=B((l??a.data??"").trim()),h=async()=>{if(!d||X(d.full)===X(e))throw new Error("The target must be a differe\
nt topic.");if(!d.full.startsWith("persistent://"))throw new Error("The target must be a persistent topic.");let $={moved:0,left:new Map},S=()=>(m($.moved),f.current);try{let{partitions:v}=await _(`admin/v2/${P(d.full)}/partitions`);v||await _(`admin/v2/${P(d.full)}/stats`),await _(Qe(e,r),{method:"PUT",body:"earliest"}).catch(T=>{if(!(T instanceof te&&T.status===409))throw T});for(let T of t){let{msgBacklog:he,consumers:_e}=(await _(`admin/v2/${P(T)}/stats`)).subscriptions[r];if(_e.length)throw new Error(
`Subscription ${r} has consumers: stop them, or choose another.`);await Qs({topic:T,subscription:r,backlog:he,target:d.full},$,S)}}catch(v){throw new Error(`${ae(v)} (${y($.moved)} redriven; the rest remain in the backlog.)`,{cause:v})}let b=[...$.left].map(([v,T])=>` Skipped: ${y(T)} ${v}.`);return`Redrove ${E($.moved,"message")} to ${d.full}.${b.join("")}`},g=$=>c`<option value=${$}>
    ${$} (${s.includes($)?`${y(n.subscriptions[$].msgBacklog)} in backlog`:"new, starts at the oldest message"})</option>`;return c`
    <${z} title="Redrive dead letters" verb="Redrive" name=${d?.full.replace(/^persistent:\/\//,"")??"\u2026"}
      isReady=${!!d} run=${h} onClose=${o}>
      <p>Each message is published again and then acknowledged here. <strong>Every subscription</strong> of the target receives it again.
        Messages from another topic are skipped. Closing this dialog stops the redrive.</p>
      <label>Subscription
        <select value=${r} onChange=${I(i)}>${[...new Set([...s,Yt])].map(g)}</select>
      </label>
      <label>Target topic<input value=${l??a.data??""} placeholder="tenant/namespace/topic" onInput=${I(p)} /></label>
      ${a.error&&c`<${O} tone="bad">${a.error}<//>`}
      ${u>0&&c`<p role="status">${y(u)} redriven so far.</p>`}
    <//>`}function Zt(e){let[t,n]=w(!1);return c`<button onClick=${()=>n(!0)}>Redrive…</button>${t&&c`<${Ha} ...${e} onClose=${()=>{n(!1),e.reload()}} />`}`}var Jn=(e,t,n,o)=>_(`${Qe(e,t)}/${n}`,{method:"POST",body:o});function Wa({topic:e,isWhole:t,name:n,onClose:o}){let[s,r]=w(t?"some":"all");return c`
    <${z} title="Skip messages" verb="Skip" name=${n} run=${async a=>{let l=Number(a.get("entries"));return await Jn(e,n,s==="all"?"skip_all":`skip/${l}`),s==="all"?"The backlog was skipped.":`Skipped up to ${E(l,"entry","entries")}.`}} onClose=${o}>
      <p>Skipped messages count as acknowledged and are never delivered to this subscription. An entry is one message, or one batch.</p>
      <label>Messages to skip
        <select value=${s} onChange=${I(r)}>
          <option value="some" disabled=${!t}>The oldest entries${!t&&" (choose a partition first)"}</option>
          <option value="all">The whole backlog</option>
        </select>
      </label>
      ${s==="some"&&c`<label>Entries<input name="entries" type="number" min="1" max="1000000000" defaultValue="1" required /></label>`}
    <//>`}function Xn({topic:e,isWhole:t,name:n,id:o,onClose:s}){let[r,i]=w(o?"id":"time");return c`
    <${z} title="Seek" verb="Seek" name=${n} run=${async l=>{if(r==="id"){let[p,u,m]=String(l.get("id")).split(":");await Jn(e,n,"resetcursor",{ledgerId:p,entryId:u,batchIndex:m})}else await Jn(e,n,`resetcursor/${r==="time"?Date.parse(String(l.get("time"))):0}`);return"The subscription was moved. Its consumers reconnect and continue from the new position."}} onClose=${s}>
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
    <//>`}function za({topic:e,name:t,onClose:n}){return c`
    <${z} title="Delete the subscription" verb="Delete" name=${t} run=${()=>_(Qe(e,t),{method:"DELETE"}).then(()=>"The subscription was deleted.")} onClose=${n}>
      <p>Its cursor and backlog are lost. Deletion fails while consumers are connected.</p>
    <//>`}var lr=e=>Nt(e.consumers.length,e.msgBacklog,e.blockedSubscriptionOnUnackedMsgs);function Ga(e){let{"jms.selector":t,"jms.filtering":n}=e.subscriptionProperties??{};return c`<bdi>${e.name}</bdi> ${e.isReplicated&&c`<span class="tag">replicated</span>`}
    ${t&&n!=="false"&&c`<p class="dim">Filter: <code>${t}</code></p>`}
    <div class="phone">${lr(e)}</div>`}function ur({topic:e,parts:t,stats:n,reload:o}){let[s,r]=w(null),i=()=>{r(null),o()},l=[{title:"Subscription",kind:"wide",cell:Ga},{title:"Type",kind:"extra",cell:u=>u.type==="None"?"":u.type},{title:"State",kind:"extra",cell:lr},{title:"Backlog",kind:"number strong",cell:u=>y(u.msgBacklog)},{title:"Unacked",kind:"number extra",cell:u=>y(u.unackedMessages)},{title:"Delayed",kind:"number extra",cell:u=>y(u.msgDelayed)},{title:"Out/s",kind:"number extra",cell:u=>D(
u.msgRateOut)},{title:"Last ack",kind:"extra",cell:u=>re(u.lastAckedTimestamp)},{title:"Actions",kind:"actions",cell:({name:u,isDurable:m})=>m&&e.startsWith("persistent:")&&c`
      <a class="button" aria-label="Peek ${u}" href=${A("topic",{name:e,tab:"messages",source:`of:${u}`})}>Peek</a>
      ${Object.entries({Skip:Wa,Seek:Xn,Delete:za}).map(([f,d])=>c`
        <button aria-label="${f} ${u}" onClick=${()=>r({Action:d,name:u})}>${f}</button>`)}`}],p=Object.entries(n.subscriptions).map(([u,m])=>({...m,name:u}));return c`
    <${M} columns=${l} rows=${p} id=${u=>u.name} empty="No subscriptions." />
    ${s&&c`<${s.Action} topic=${e} isWhole=${t[0]===e} name=${s.name} onClose=${i} />`}`}var pr=["source","key","property","text","from","until"],Ka=300;function Ja(e,t){let[n,o,s,r,i,a]=pr.map(h=>t.get(h)??""),[l,p]=w({}),[u,m]=w(0),f=async h=>{p({scan:h,isBusy:!0});let g=await h.more().then(()=>{},ae);p($=>$.scan===h?{scan:h,error:g}:$)};ee(()=>{let h={from:Date.parse(i)||void 0,until:Date.parse(a)+999||void 0},g=new Kt(e,{source:/^(oldest$|of:.)/.test(n)?n:"newest",key:o,property:s,text:r,...h});return f(g),()=>{g.isCancelled=!0}},[e[0],e.length,n,o,s,r,i,a,u]);let d=()=>m(h=>h+1);
return ee(()=>(Qt.addEventListener("published",d),()=>Qt.removeEventListener("published",d)),[]),{...l,more:f,restart:d}}function Xa({query:e,subscriptions:t,restart:n}){let o=me(i=>{let a=pr.map(l=>{let p=String(i.get(l));return[l,l==="property"?p.trim():p]});a.every(([l,p])=>p===(e.get(l)??""))?n():Q(Object.fromEntries(a))}),s=(i,a,l)=>c`<label>${a}<input name=${i} defaultValue=${e.get(i)??""} ...${l} /></label>`,r=[["","Newest first"],["oldest","Oldest first"],...t.map(i=>[`of:${i}`,`Backlog \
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
    </form>`}function Qn({row:{partition:e,publishTime:t,producer:n,message:o,schema:s,text:r,note:i}}){let a=[["Partition",e?.toString()],["Published",$e(t)],["Producer",n],["Event time",o?.eventTime&&$e(o.eventTime)],["Key",o?.key],["Size",o&&C(o.size)],["Schema",s&&`${s.type}, version ${s.version}`]].filter(([,u])=>u),l=u=>c`<dl>${u.map(([m,f])=>c`<dt>${m}</dt><dd>${f}</dd>`)}</dl>`,p=Object.entries(o?.properties??{});return c`
    ${l(a)}
    ${p.length>0&&c`<h3>Properties</h3>${l(p)}`}
    ${i&&c`<${O} tone="idle">${i}<//>`}
    ${r&&c`<pre tabindex="0" aria-label="Value">${qe(r)}</pre>`}`}function Qa({row:e,subscriptions:t,onSeek:n,onClose:o}){return c`
    <${wn} title="Message ${e.id}" onClose=${o}>
      <${Qn} row=${e} />
      <footer>
        ${t.length>0&&c`
          <form class="tools" onSubmit=${me(s=>n(String(s.get("name"))))}>
            <select name="name" aria-label="Subscription">${t.map(s=>c`<option value=${s}>${s}</option>`)}</select>
            <button>Seek to here…</button>
          </form>`}
        <button onClick=${vn}>Close</button>
      </footer>
    <//>`}function Yn({rows:e}){let t=({id:o,partition:s,publishTime:r,producer:i,message:a,text:l})=>[o,oe(r),i,a?.key,JSON.stringify(a?.properties),l,s],n=["id","published","producer","key","properties","value","partition"];return c`<${xe} name="messages" rows=${()=>[n,...e.map(t)]} />`}function Zn({rows:e,parts:t,subscriptions:n,empty:o}){let{dialog:s,open:r}=Z(),i=l=>{r(Qa,{row:l,subscriptions:n,onSeek:u=>r(Xn,{topic:t[l.partition??0],isWhole:!0,name:u,id:l.id})})},a=[{title:"Message ID",cell:l=>c`<button class="link" aria-label="Message ${l.
id}" onClick=${()=>i(l)}>${l.id}</button>`},...t.length>1?[{title:"Partition",kind:"number extra",cell:l=>l.partition}]:[],{title:"Published",kind:"extra",cell:l=>$e(l.publishTime)},{title:"Key",kind:"name extra",cell:l=>l.message?.key},{title:"Value",kind:"value",cell:l=>l.text.slice(0,Ka)||c`<span class="dim">${l.note}</span>`},{title:"Size",kind:"number extra",cell:l=>l.message&&C(l.message.size)}];return c`<${M} columns=${a} rows=${e} empty=${o} />${s}`}function dr(e){let{parts:t,stats:n,query:o}=e,
{scan:s,isBusy:r,error:i,more:a,restart:l}=Ja(t,o),p=Object.keys(n.subscriptions).filter(h=>n.subscriptions[h].isDurable),u=s?.rows??[],m=E(s?.scanned??0,"entry","entries"),f=`${E(u.length,"message")} in ${m}${t.length>1?` of ${y(t.length)} partitions`:""}`,d=s?.hasMore?`No match in the first ${m}. Load more to continue the search.`:"No messages found.";return c`
    <${Xa} key=${String(o)} query=${o} subscriptions=${p} restart=${l} />
    ${i&&c`<${O} tone="bad">${i}<//>`}
    <${Zn} key="table ${o}" rows=${u} parts=${t} subscriptions=${p}
      empty=${r||!s?"Loading\u2026":i?"":d} />
    <footer>
      <span class="dim" role="status">${r?"Loading\u2026":`${f}${s?.hasMore?"; there are more":""}.`}</span>
      ${u.some(h=>at(h.message))&&c`<${Zt} ...${e} />`}
      <${Yn} rows=${u} />
      <button disabled=${r||!s?.hasMore} onClick=${()=>s&&a(s)}>Load more</button>
    </footer>`}async function Ya(e,t){if(!t)return{};let[n,o]=await Promise.all([_(`${J}/key/${P(e)}?key=${encodeURIComponent(t)}`),pe(e)]);if(!n.message)return{isDeleted:n.isDeleted};let{schemaVersion:s,sealed:r,message:i}=n,a=s===null?o.at(-1):o.find(p=>p.version===s),l=r?{text:"",note:`The value cannot be shown: ${r}.`}:Oe(i,a);return{row:{...n,schema:a,...l}}}function mr({topic:e,query:t}){let n=t.get("key")??"",o=k(()=>Ya(e,n),[e,n]),s=me(l=>{let p=String(l.get("key"));p===n?o.reload():Q({key:p})}),{row:r,
isDeleted:i}=o.data??{},a=i?"This key was deleted.":"The topic has no value for this key.";return c`
    <form key=${n} class="filters" onSubmit=${s}>
      <label>Key<input name="key" ...${W} defaultValue=${n} required /></label>
      <button class="primary">Look up</button>
    </form>
    <${x} of=${o} />
    ${r&&c`<div class="details"><h3>Message ${r.id}</h3><${Qn} row=${r} /></div>`}
    ${o.data&&!r&&c`<p class="empty" role="status">${n?a:"Enter a key to see its latest value."}</p>`}`}var eo=["AVRO","JSON","PROTOBUF","PROTOBUF_NATIVE","KEY_VALUE"],Za='{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}';function ec({topic:e,versions:t,onClose:n}){let o=t.at(-1),[s,r]=w(o?.type??"AVRO"),[i,a]=w(qe(o?.data??"")),l=eo.includes(s),p=async f=>{let d=f.currentTarget.files?.[0];d&&a(Js(new Uint8Array(await d.arrayBuffer())))},u=async()=>{let f=o&&i===qe(o.data)?o.data:i,d={type:s,schema:l?f:s===o?.type?o.data:"",properties:s===o?.type?o.properties:{}},{version:h}=(await _(
`${Jt(e)}/schema`,{method:"POST",body:d})).version;return t.some(g=>g.version===h)?`This schema is already registered as version ${h}.`:`Registered version ${h}.`},m=new Set([...eo,"STRING",...Gs,s]);return c`
    <${se} title="Upload schema" verb="Upload" run=${u} onClose=${n}>
      <${G} label="Type">
        <select value=${s} onChange=${I(r)}>${[...m].map(f=>c`<option value=${f}>${f}</option>`)}</select>
      <//>
      ${l&&c`
        <${G} label="Definition" hint="AVRO and JSON both take an Avro definition. It must pass the topic's compatibility check.">
          <textarea rows="14" required placeholder=${Za} ...${W} value=${i} onInput=${I(a)} />
        <//>
        <${G} label="Load from a file"><input type="file" accept=".avsc,.json" onChange=${p} /><//>`}
    <//>`}function tc({topic:e,versions:t,onClose:n}){let o=async()=>{await _(`${Jt(e)}/schema`,{method:"DELETE"})};return c`
    <${z} title="Delete schema" verb="Delete" name=${B(X(e))?.local} run=${o} onClose=${n}>
      <p>This deletes ${E(t.length,"version")}. The topic then accepts any schema, including one that its consumers cannot read.</p>
    <//>`}function fr({topic:e}){let t=k(()=>pe(e),[e],L),[n,o]=w(""),{dialog:s,open:r}=Z(()=>(o(""),t.reload())),i=t.data??[],a=i.find(u=>String(u.version)===n)??i.at(-1),l=a&&[["Type",a.type],["Registered",$e(a.timestamp??0)],...Object.entries(a.properties??{})],p=u=>c`<option value=${u.version}>Version ${u.version}${u===i.at(-1)?" (latest)":""}</option>`;return c`
    <${x} of=${t} />
    ${t.data&&c`
      <header>
        <div>${a&&c`<select aria-label="Version" value=${a.version} onChange=${I(o)}>${i.toReversed().map(p)}</select>`}</div>
        <div class="tools">
          ${a&&c`<button onClick=${()=>r(tc,{topic:e,versions:i})}>Delete schema…</button>`}
          <button onClick=${()=>r(ec,{topic:e,versions:i})}>Upload schema…</button>
        </div>
      </header>
      ${l?c`<dl>${l.map(([u,m])=>c`<dt>${u}</dt><dd>${m}</dd>`)}</dl>`:c`<p class="empty">This topic has no schema.</p>`}
      ${a&&eo.includes(a.type)&&c`<pre tabindex="0" aria-label="Schema definition">${qe(a.data)}</pre>`}`}
    ${s}`}var He="Values whose schema version could not be determined are shown undecoded. The Messages tab decodes stored messages.",nc=87380;function oc(e){let t=[0n],n=0n;for(let s of Vn(e))t[t.length-1]|=BigInt(s&127)<<n,n=s<128?0n:n+7n,s<128&&t.push(0n);let o=s=>{let r=t.findIndex((i,a)=>a%2===0&&i===BigInt(s<<3));return r<0?-1:Number(BigInt.asIntN(64,t[r+1]))};return{position:`${o(1)}:${o(2)}`,partition:o(3),index:o(4)}}function hr(e){let{position:t,partition:n,index:o}=oc(e.messageId),r={id:o<0?t:`${t}\
:${o}`,partition:n<0?void 0:n,publishTime:Date.parse(e.publishTime),text:""},i=e.error??(e.encryptionContext?"it is encrypted":e.chunk&&"it is a chunk of a large message");if(i)return{position:t,row:{...r,note:`The value cannot be shown: ${i}.`}};let a=e.payload??"",l=a.length/4*3-a.slice(-2).replace(/[^=]/g,"").length,p={key:e.key??null,properties:e.properties,eventTime:Date.parse(e.eventTime)||null,size:l};return{position:t,row:{...r,message:p},value:{size:l,payload:a.slice(0,nc)}}}function en({
row:e,value:t},n){if(!t)return e;let s=(n??[]).map(r=>({schema:r,...Oe(t,r)})).filter(r=>!r.note);return!n||s.some(({text:r})=>r!==s[0].text)?{...e,...Oe(t),note:He}:s.length>1?{...e,text:s[0].text}:{...e,...s[0]??Oe(t,n.at(-1))}}var sc=1e3,rc=3e3,lt=class{#e=new Map;#t=0;#n=0;#o=0;get ms(){return performance.now()-this.#n<rc?this.#o:0}record(t,n){let[o,s]=[this.#e.get(t),performance.now()];if(this.#o=this.ms,this.#n=s,o&&Gt(n,o.position)){this.#o=Math.max(this.#o,s-o.at);return}o&&(this.#o=n===o.position?s-o.at:0),this.#e.delete(t),s>=this.#t&&!t.startsWith("non-persistent:")&&this.#r(t)}async#r(t){this.#t=1/0;let n=await _(`admin/v2/${P(t)}/lastMessageId`).catch(()=>null);n&&this.#e.set(t,{position:`${n.ledgerId}:${n.entryId}`,
at:performance.now()}),this.#t=performance.now()+sc}};var to=500,ic=1e4,ac=2e3,cc=16<<20,$r=1e3,lc=5e3,uc=500,[pc,dc]=[6,200],mc=({type:e})=>e==="AVRO"||e==="KEY_VALUE",tn=class{rows=[];received=0;isConnected=!1;isDeleted=!1;lag=new lt;warning="";error="";filter=()=>!0;#e=[];#t=0;#n;#o=[];#r=!1;#s;#d=0;#a=!1;#i={start:0,messages:0,bytes:0};constructor(t){this.topic=t}async connect(){try{await this.#l(),await this.#m()}catch(o){return this.#f(o),this.#p()}if(this.#a)return;let t=new URL(`../ws/v2/reader/${P(this.topic)}?messageId=latest&receiverQueu\
eSize=100`,location.href);t.protocol=t.protocol.replace("http","ws"),ne.get("token")&&t.searchParams.set("token",ne.get("token"));let n=this.#s=new WebSocket(t);n.onopen=()=>[this.isConnected,this.error]=[!0,""],n.onmessage=({data:o})=>this.#b(o),n.onclose=({reason:o})=>this.#_(o)}stop(){this.#a=!0,clearTimeout(this.#d),this.#u()}async#m(){let{partitions:t}=await _(`admin/v2/${P(this.topic)}/partitions`);(this.isDeleted||t!==(this.#n??t))&&(this.warning="The topic was recreated or repartitioned,\
 so the tail has restarted. Messages may be missing."),[this.#n,this.isDeleted]=[t,!1]}#f(t){let n=t instanceof te&&t.status===404;this.error=n?"The topic no longer exists. The tail restarts if it is created again.":ae(t),n&&([this.isDeleted,this.warning]=[!0,""])}#c({partition:t}){return this.#n?`${this.topic}-partition-${t}`:this.topic}async#l(){this.#t=performance.now(),this.#e=await pe(this.topic)}#u(){this.#s&&(this.#s.onopen=this.#s.onmessage=this.#s.onclose=null),this.#s?.close(),[this.isConnected,
this.lag]=[!1,new lt]}#p(){this.#a||(this.#d=setTimeout(()=>this.connect(),this.error?3*$r:$r))}#h(t){this.received++,this.filter(t)&&this.rows.push(t)>to&&this.rows.shift()}async#$(){for(this.#r=!0;this.#o.length&&!this.#a;){let t=this.#o.splice(0),n=await this.#l().then(()=>this.#e,()=>{}),o=t.map(i=>en(i,n)),s=n?t.filter((i,a)=>o[a].note===He):[],r=await this.#g(s);t.forEach((i,a)=>{let l=n?.find(({version:p})=>p===r.get(i));this.#h(l?en(i,[l]):o[a])}),await new Promise(i=>setTimeout(i,uc))}this.#r=
!1}async#g(t){let n=new Map,o=async r=>{let i=t.filter(({row:d})=>this.#c(d)===r),[a,l]=i[i.length-1].position.split(":").map(Number),[p,u]=i[0].position.split(":").map(Number),m=Math.min(dc,a===p?l+1-u:1/0),{entries:f}=await Ae(r,null,`limit=${m}&before=${a}:${l+1}`);for(let d of i)n.set(d,f.find(({id:h})=>h===d.position)?.schemaVersion)},s=[...new Set(t.map(({row:r})=>this.#c(r)))];return await Promise.allSettled(s.slice(0,pc).map(o)),n}#b(t){let[n,o]=[JSON.parse(t),performance.now()],s=hr(n);
if(this.#r||this.#e.some(mc)?(this.#o.push(s),this.#r||this.#$()):(this.#h(en(s,this.#e)),o-this.#t>lc&&this.#l().catch(()=>{})),this.lag.record(this.#c(s.row),s.position),o-this.#i.start>1e3&&(this.#i={start:o,messages:0,bytes:0}),this.#i.bytes+=t.length,++this.#i.messages<ac&&this.#i.bytes<cc&&this.lag.ms<ic)return this.#s?.send(JSON.stringify({messageId:n.messageId}));this.warning="Messages arrived faster than the console can show them, so some were skipped.",this.#u(),this.#p()}async#_(t){let n=this.
isConnected;if(this.#u(),n)this.warning=`The connection was interrupted${t&&` (${t})`}, so messages may be missing.`;else try{await this.#m(),await _(`topics/${P(this.topic)}?from=latest&max=1&wait=1`),this.error="The WebSocket connection failed. If there is a proxy, it must forward WebSocket requests for /ws/."}catch(o){this.#f(o)}this.#p()}};var fc=250,hc=2e3;function gr({isDeleted:e,isConnected:t,lag:n}){return e?["bad","Stopped"]:t?n.ms<hc?["good","Live"]:["warn",`At least ${Math.floor(n.ms/1e3)} s behind`]:["warn","Connecting\u2026"]}var $c=e=>t=>!e||[t.text,t.message?.key].some(n=>n?.toLowerCase().includes(e.toLowerCase()));function br({topic:e,parts:t}){let n=mn(()=>new tn(e),[e]),[,o]=w(""),[s,r]=w(""),[i,a]=w(null);ee(()=>{n.connect();let f=setInterval(()=>o(String([n.received,gr(n),n.warning,n.error])),fc);return()=>(clearInterval(
f),n.stop())},[n]),n.filter=$c(s);let l=(i??n).rows.filter(n.filter).reverse(),p=()=>a(i?null:{rows:[...n.rows],received:n.received}),u=()=>{Object.assign(n,{rows:[],received:0,warning:""}),a(i&&{rows:[],received:0}),o("")},m=i?N("idle",`Paused, ${y(n.received-i.received)} new`):N(...gr(n));return c`
    <header>
      <span role="status">${m}</span>
      <div class="tools">
        <input class="filter" aria-label="Filter" placeholder="Key or value contains" ...${W} value=${s} onInput=${I(r)} />
        <button onClick=${p}>${i?"Resume":"Pause"}</button>
        <button onClick=${u}>Clear</button>
      </div>
    </header>
    ${n.error&&c`<${O} tone="bad">${n.error}<//>`}
    ${n.warning&&c`<${O} tone="warn">${n.warning}<//>`}
    ${l.some(f=>f.note===He)&&c`<${O} tone="warn">${He}<//>`}
    <${Zn} rows=${l} parts=${t} subscriptions=${[]} empty=${n.error?"":"Waiting for new messages\u2026"} />
    <footer>
      <span class="dim">${E(n.received,"message")} received. The newest ${to} are kept.</span>
      <${Yn} rows=${l} />
    </footer>`}var gc=20,_r=[{title:"Address",kind:"extra",cell:e=>e.address.replace(/^\//,"")},{title:"Client",kind:"extra name",cell:e=>e.clientVersion},{title:"Connected",kind:"extra",cell:e=>re(Date.parse(e.connectedSince))}],bc=[{title:"Producer",kind:"wide",cell:e=>e.producerName},{title:"In/s",kind:"number",cell:e=>D(e.msgRateIn)},{title:"Bytes/s",kind:"number",cell:e=>C(e.msgThroughputIn)},{title:"Access",kind:"extra",cell:e=>e.accessMode},..._r],_c=[{title:"Consumer",kind:"wide",cell:e=>c`${e.consumerName} ${e.
blockedConsumerOnUnackedMsgs&&N("warn","Blocked: too many unacked")}`},{title:"Subscription",kind:"name",cell:e=>e.subscription},{title:"Out/s",kind:"number",cell:e=>D(e.msgRateOut)},{title:"Unacked",kind:"number",cell:e=>y(e.unackedMessages)},{title:"Permits",kind:"number extra",cell:e=>y(e.availablePermits)},{title:"Last ack",kind:"extra",cell:e=>re(e.lastAckedTimestamp)},..._r],no=(e,t)=>t.exec(e.metadata??"")?.[1]??"";function yc(e){return e.bookkeeperDeleted?"Object store":e.offloaded?"Disk\
s and object store":"Disks"}var wc=[{title:"Ledger",cell:e=>e.ledgerId},{title:"State",cell:e=>no(e,/state=(\w+)/).toLowerCase()},{title:"Replicas",kind:"wide",cell:e=>e.underReplicated?N("warn","Under-replicated"):no(e,/writeQuorumSize=(\d+)/)},{title:"Nodes",cell:e=>[...new Set(e.metadata?.match(/\[.*?\]/g)?.join().match(/\d+/g))].join(", ")},{title:"Created",kind:"extra",cell:e=>e.metadata&&re(Number(no(e,/ctime=(\d+)/)))},{title:"Stored in",cell:yc},{title:"Entries",kind:"number",cell:e=>y(e.
entries)},{title:"Size",kind:"number",cell:e=>C(e.size)}],yr=e=>Object.entries(e.subscriptions).flatMap(([t,n])=>n.consumers.map(o=>({...o,subscription:t}))),vc=({stats:e})=>c`<${M} columns=${bc} rows=${e.publishers} empty="No producers are connected." />`,kc=({stats:e})=>c`<${M} columns=${_c} rows=${yr(e)} empty="No consumers are connected." />`;function wr({parts:[e]}){let t=k(()=>_(`admin/v2/${P(e)}/internalStats?metadata=true`),[e]),n=(o,s)=>s||o.entries>0?o:{...o,entries:t.data.currentLedgerEntries,
size:t.data.currentLedgerSize};return c`<${x} of=${t} />
    ${t.data&&c`<${M} columns=${wc} rows=${t.data.ledgers.toReversed().map(n)} empty="No ledgers yet." />`}`}var Sc=[{tab:"",title:"Subscriptions",Tab:ur,count:e=>Object.keys(e.subscriptions).length},{tab:"producers",title:"Producers",Tab:vc,count:e=>e.publishers.length},{tab:"consumers",title:"Consumers",Tab:kc,count:e=>yr(e).length},{tab:"messages",title:"Messages",Tab:dr,persistentOnly:!0},{tab:"key",title:"Key lookup",Tab:mr,persistentOnly:!0},{tab:"delayed",title:"Delayed",Tab:Hs,persistentOnly:!0},
{tab:"tail",title:"Live tail",Tab:br},{tab:"schema",title:"Schema",Tab:fr},{tab:"policies",title:"Policies",Tab:Os,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:hs,adminOnly:!0},{tab:"ledgers",title:"Ledgers",Tab:wr,persistentOnly:!0}],Tc=e=>({takenAt:performance.now(),total:{rateIn:e.msgRateIn,rateOut:e.msgRateOut,throughputIn:e.msgThroughputIn,throughputOut:e.msgThroughputOut,messagesIn:e.msgInCounter,messagesOut:e.msgOutCounter,bytesIn:e.bytesInCounter,bytesOut:e.bytesOutCounter,backlog:Object.
values(e.subscriptions).reduce((t,n)=>t+n.msgBacklog,0)}});async function xc(e){let t=X(e),n=_(`admin/v2/${P(t)}/partitions`),{partitions:o}=await(t===e?n:n.catch(()=>({partitions:0}))),s=Array.from({length:o},(l,p)=>`${t}-partition-${p}`),r=o>0&&t===e,i=await _(`admin/v2/${P(e)}/${r?"partitioned-stats?perPartition=false":"stats"}`),a=Vt(e);return a.add(Date.now(),new Map([[0,Tc(i)]])),{stats:i,samples:a.samples,all:s,parts:r?s:[e]}}function Oc(e){return e.lastOffloadFailureTimeStamp>e.lastOffloadSuccessTimeStamp?
N("warn","Offloading fails"):e.offloadedStorageSize>0&&`${C(e.offloadedStorageSize)} offloaded`}function Ec({stats:e,sample:t}){let n=e.oldestBacklogMessageAgeSeconds;return c`
    <div class="tiles">
      <${V} label="Rate in" value="${D(t.rateIn)}/s" about="${C(t.throughputIn)}/s" />
      <${V} label="Rate out" value="${D(t.rateOut)}/s" about="${C(t.throughputOut)}/s" />
      <${V} label="Backlog" value=${y(t.backlog)} about=${n>0&&`oldest ${U(n*1e3)} ago`} />
      <${V} label="Storage" value=${C(e.storageSize??0)} about=${Oc(e)} />
      ${Object.entries(e.replication).map(([o,s])=>c`
        <${V} label="Replication backlog to ${o}" value=${y(s.replicationBacklog??0)} about=${s.connected?"Connected":N("bad","Disconnected")} />`)}
    </div>`}function vr({caller:e,query:t}){let n=B(t.get("name")??""),o=n?.full??t.get("name")??"",{star:s}=En(e),[r,i]=w(ue),a=k(()=>xc(o),[o],r),l=a.data?.parts.length??0;ee(()=>i(Math.max(ue,l*gc)),[l]);let p=e.isOperator||e.tenants.includes(n?.tenant??""),u=Sc.filter(v=>(p||!v.adminOnly)&&(n?.domain==="persistent"||!v.persistentOnly)),m=u.find(v=>v.tab===t.get("tab"))??u[0],{stats:f,samples:d=[],all:h=[],parts:g=[]}=a.data??{},$={topic:o,parts:g,stats:f,query:t,isAdmin:p,reload:a.reload},S=I(
v=>location.hash=A("topic",{name:v,tab:m.tab})),b=n&&`${n.tenant}/${n.namespace}`;return c`
    <${F} title=${c`<bdi>${n?.local??o}</bdi>`}
      about=${b&&c`${n?.domain} topic in <a href=${A("namespace",{name:b})}>${b}</a>`}>
      ${n&&s(h.length?X(o):o)}
      ${h.length>0&&c`
        <select aria-label="Partition" value=${o} onChange=${S}>
          <option value=${X(o)}>All ${E(h.length,"partition")}</option>
          ${h.map((v,T)=>c`<option value=${v}>Partition ${T}</option>`)}
        </select>`}
      ${f&&/-DLQ$|dead/i.test(X(n?.local??""))&&c`<${Zt} ...${$} />`}
      ${f&&c`<${cr} ...${$} />`}
    <//>
    <${x} of=${a} />
    ${f&&c`
      ${f.publishingHeld&&c`<${O} tone="warn">${f.publishingHeld}<//>`}
      <${Ec} stats=${f} sample=${d.at(-1)} />
      <section class="panel">
        <${Ot} label="Topic sections" view="topic" name=${o} shown=${m.tab}
          tabs=${u.map(v=>({...v,badge:v.count&&y(v.count(f))}))} />
        ${m.Tab===wr&&g.length>1&&c`<${O} tone="idle">This is partition 0; choose another above.<//>`}
        <${m.Tab} ...${$} />
      </section>
      ${m.count&&c`<${qt} samples=${d} />`}`}`}var kr="admin/v3/transactions",oo=3;async function Mc(){return Object.values(await _(`${kr}/slowTransactions/0?positions=false`)).sort((t,n)=>t.openTimestamp-n.openTimestamp)}function Nc({row:e,onClose:t}){let n=`${kr}/abortTransaction/${e.txnId.slice(1,-1).replace(",","/")}`,o=()=>_(n,{method:"POST"}).then(()=>"The transaction was aborted.");return c`
    <${z} title="Abort the transaction" verb="Abort" name=${e.txnId} run=${o} onClose=${t}>
      <p>Its messages are never delivered, the messages that it acknowledged are redelivered, and its client's commit fails.</p>
    <//>`}function Cc(e){let t=Object.keys({...e.producedPartitions,...e.ackedPartitions});return c`${t.slice(0,oo).map(n=>c`<div>${ce(n)}</div>`)}
    ${t.length>oo&&c`<span class="dim">and ${y(t.length-oo)} more</span>`}`}function Sr(){let e=k(Mc,[],L),{dialog:t,open:n}=Z(e.reload),o=e.data,s=[{title:"Transaction",cell:r=>r.txnId},{title:"State",kind:"extra",cell:r=>N(r.status==="OPEN"?"good":"warn",r.status)},{title:"Role",kind:"name extra",cell:r=>c`<bdi>${r.owner}</bdi>`},{title:"Topics",kind:"wide extra",cell:Cc},{title:"Open for",kind:"number",cell:r=>U(Date.now()-r.openTimestamp)},{title:"Times out in",kind:"number extra",cell:r=>r.
status==="OPEN"&&U(r.openTimestamp+r.timeoutAt-Date.now())},{title:"Actions",kind:"actions",cell:r=>r.status==="OPEN"&&c`<button aria-label="Abort ${r.txnId}" onClick=${()=>n(Nc,{row:r})}>Abort</button>`}];return c`
    <${F} title="Transactions" about="Consumers of a topic wait at the first message of its oldest open transaction." />
    <${x} of=${e} />
    ${o&&c`
      <${Y} title=${E(o.length,"open transaction")}>
        <${M} columns=${s} rows=${o} id=${r=>r.txnId} empty="No transactions are open." />
      <//>`}
    ${t}`}var Pc=3e4,so=["auto","light","dark"],Ac=[{view:"overview",title:"Overview",depth:2,Page:Ls},{view:"topics",title:"Topics",depth:2,Page:Cs},{view:"topic",under:"topics",title:"Topic",depth:2,Page:vr},{view:"namespace",under:"topics",title:"Namespace",depth:2,Page:Ps},{view:"subscriptions",title:"Subscriptions",depth:2,Page:Rt},{view:"transactions",title:"Transactions",depth:0,Page:Sr},{view:"regions",title:"Regions",depth:1,Page:Us},{view:"tenants",title:"Tenants",depth:1,Page:Vs},{view:"tenant",
under:"tenants",title:"Tenant",depth:1,Page:qs},{view:"nodes",title:"Nodes",depth:0,Page:As}];function nn(e,t,n=Xe){we(()=>(n.addEventListener(e,t),()=>n.removeEventListener(e,t)),[])}function Ic(){let[e,t]=w(!1);nn("offline",()=>t(!0)),nn("online",()=>t(!1));let n=k(()=>_("ui/api/build"),[e],e?1e3:Pc).data,o=H(n);return o.current??=n,e?c`<${O} tone="bad">
      The server is not responding. This page reconnects automatically; if the node stays down, open another node's console.
    <//>`:n&&n!==o.current&&c`<${O} tone="warn">
    The server version has changed. <button onClick=${()=>location.reload()}>Reload the page</button>
  <//>`}function Rc(){let[e,t]=w(document.documentElement.dataset.theme||"auto");return c`<button class="quiet" onClick=${()=>{let o=so[(so.indexOf(e)+1)%so.length];Ie.set("theme",document.documentElement.dataset.theme=o),t(o)}}>Theme: ${e}</button>`}function Lc(e){let t=e.target.closest("input, select, textarea, dialog");if(e.key!=="/"||t||e.ctrlKey||e.metaKey)return;e.preventDefault();let n=document.querySelector("input[type=search]");n?n.focus():location.hash=A("topics")}function Tr(e,t){let n=e.
isOperator?[""]:[...e.tenants,...e.namespaces];return{scopes:n,scope:n.includes(t)?t:n.at(0)}}function Dc({caller:e,logOut:t}){let{view:n,query:o}=Jo(),[s,r]=w(ne.get("scope")),{scopes:i,scope:a}=Tr(e,s),l=a===""?0:a?.split("/").length??2,p=Ac.filter(g=>g.depth>=l&&(a!==void 0||g.view.startsWith("topic"))),u=p.find(g=>g.view===n)??p[0],m=H(null),f=o.get("name");nn("keydown",Lc,document),ee(()=>{document.title=`${f??u.title} \xB7 ${e.region} \xB7 Meridian`,m.current?.focus({preventScroll:!0}),scrollTo(
0,0)},[u,f]);let d=I(g=>{ne.set("scope",g),r(g)}),h=g=>c`<a href=${A(g.view)} aria-current=${g.view===(u.under??u.view)?"page":void 0}>${g.title}</a>`;return c`
    <header class="top">
      <a class="brand" href=${A("overview")}><img src="icon.svg" alt="" />Meridian <span class="tag">${e.region}</span></a>
      <nav aria-label="Views">${p.filter(g=>!g.under).map(h)}</nav>
      <div class="tools">
        ${i.length>1&&c`
          <select aria-label="Tenant or namespace" value=${a} onChange=${d}>
            ${i.map(g=>c`<option value=${g}>${g}</option>`)}
          </select>`}
        <${Rc} />
        ${e.role!==null&&c`<button class="quiet" onClick=${t}>Log out <bdi class="extra">${e.role}</bdi></button>`}
      </div>
    </header>
    <main ref=${m} tabindex="-1"><${u.Page} key="${a} ${f}" caller=${e} scope=${a} query=${o} /></main>`}async function Bc(){let[e]=await Promise.all([_(`${J}/caller`),vt()]),{scope:t}=Tr(e,ne.get("scope"));return t!==void 0&&fe(t,"").catch(()=>{}),e}function Uc({logOut:e}){let t=k(Bc,[]);return t.data?c`<${Dc} caller=${t.data} logOut=${e} />`:c`<main><${x} of=${t} /></main>`}function jc(){let[e,t]=w(null);return nn("expired",({detail:o})=>{let s=ne.get("token")&&`Your session has ended: ${o}. E\
nter a new token to continue.`;t(r=>r??s)}),c`
    <div class="banner"><${Ic} /></div>
    ${e===null?c`<${Uc} logOut=${()=>{ne.set("token",""),t("")}} />`:c`<${ts} prompt=${e} onDone=${()=>t(null)} />`}`}document.documentElement.dataset.theme=Ie.get("theme");yo(c`<${jc} />`,document.body);
