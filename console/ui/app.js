// Generated from console/src by `npm run bundle`. Holds preact 11.3.0 (MIT) and htm 3.1.1 (Apache-2.0): see LICENSES.txt.
var I,io,fr,we,nn,mt,ao,ut,co,sn,on,hr,We=Symbol.for("pv"),ft={},ht=[],$r=/^m(i|n|o|s|text|space)$/,lo=Array.isArray,rn=ht.slice,Ee=Object.assign;function Oe(e){e&&e.parentNode&&e.remove()}function uo(e,t,n){var o,s,r,i={},a=arguments.length;for(r in t)r=="key"?o=t[r]:r=="ref"&&typeof e!="function"?s=t[r]:i[r]=t[r];return a>2&&(i.children=a>3?rn.call(arguments,2):n),He(e,i,o,s,null)}function He(e,t,n,o,s){var r={type:e,props:t,key:n,ref:o,__k:null,__:null,__b:0,__e:null,__c:null,constructor:We,__v:s||++io,__i:-1,__u:0};return!s&&I.vnode&&I.vnode(r),r}function $t(e){return e.children}function pt(e,t){this.props=e,this.context=t,this.__g=0}function Me(e,t){if(t!=null){for(var n;t<e.__k.length;t++)if((n=e.__k[t])&&n.__e)return n.__e;if(typeof e.type!="function"||e.props.__P)return null}return e.__&&Me(e.__,e.__i+1)}function so(e){(8&e.__g||(e.__g|=8,we.push(e),mt++))&&nn==I.debounceRendering||((nn=I.debounceRendering)||queueMicrotask)(po)}function po(){try{for(var e,t,n,o,s,r,i,a=1;we.length;)if(I.__k&&I.__k(),we.length>a&&we.sort(ao),e=we.shift(),
a=we.length,e&&8&e.__g&&(s=e.__P)&&(o=(t=e.__v).__e,r=[],i=[],(n=Ee({constructor:We},t)).__v=t.__v+1,I.vnode&&I.vnode(n),an(s,n,t,e.__n,s.namespaceURI,32&t.__u?[o]:null,r,o||Me(t),32&t.__u,i),n.__v=t.__v,n.__.__k[n.__i]=n,$o(r,n,i),t.__=t.__e=null,n.__e!=o))for(;(n=n.__)&&n.__c&&!n.props.__P;)n.__e=null,n.__k.some(function(c){return c&&(n.__e=c.__e)})}finally{(mt=we.length)&&(nn||queueMicrotask)(po)}}function mo(e,t,n,o,s,r,i,a,c,d,u){var m,f,p,h,g,$,S,_=o.__k||ht;for(lo(t)||(t=[t]),c=gr(n,t,_,c,
$=t.length),m=0;m<$;m++)(p=n.__k[m])!=null&&(f=~p.__i&&_[p.__i]||ft,p.__i=m,S=an(e,p,f,s,r,i,a,c,d,u),h=p.__e,(f.ref!=p.ref||8&f.__u)&&(f.ref&&cn(f.ref,null,p,f),p.ref&&u.push(p.ref,p.__c||h,p)),g=g||h,!(4&p.__u)||p.__v&&c&&c==f.__e&&typeof p.type=="function"?typeof p.type=="function"&&S!==void 0?c=S:h&&(c=h.nextSibling):c=fo(p,c,e,!f.__v),f.__&&(f.__=f.__e=null),p.__u&=-21);return n.__e=g,c}function gr(e,t,n,o,s){var r,i,a,c,d,u,m,f,p,h=n.length,g=h,$=0,S=0,_=e.__k=Array(s);for(r=0;r<s;r++)(i=t[r])!=
null&&typeof i!="boolean"&&typeof i!="function"?(typeof i!="object"||i.constructor===String?i=_[r]=He(null,i):lo(i)?i=_[r]=He($t,{children:i}):i.constructor===We&&i.__b?i=_[r]=He(i.type,i.props,i.key,i.ref,i.__v):_[r]=i,c=r+$,i.__=e,i.__b=e.__b+1,a=null,~(d=i.__i=_r(i,n,c,g))&&(g--,(a=n[d])&&(a.__u|=2)),a&&a.__v?(i.__u|=16,d==c-1?$--:d==c+1?$++:d!=c&&(d>c?$--:$++,S=1)):(~d||(s>h?$--:s<h&&$++),typeof i.type!="function"&&(i.__u|=4))):_[r]=null;if(S){for(u=[],m=[],r=0;r<s;r++)if((i=_[r])&&16&i.__u){
for($=0,f=u.length;$<f;)u[p=$+f>>1]<i.__i?$=p+1:f=p;u[$]=i.__i,m[r]=$+1}for($=u.length;r--;)m[r]&&(m[r]==$?$--:_[r].__u|=4)}if(g)for(r=0;r<h;r++)!(a=n[r])||2&a.__u||(a.__e==o&&(o=Me(a)),ln(a,a));return o}function fo(e,t,n,o){var s,r,i,a,c;if(typeof e.type=="function"){if(e.props.__P)return t;if(s=e.__k)for(r=0;r<s.length;r++)(i=s[r])&&(i.__=e,t=fo(i,t,n,!1));return t}for(t&&!t.parentNode&&(t=Me(e))&&!t.parentNode&&(t=null),a=e.__e,c=t;c&&c.nodeType==8;)c=c.nextSibling;for(a!=c&&(!o&&n.moveBefore&&
a.parentNode?n.moveBefore(a,t):n.insertBefore(a,t||null)),t=a;(t=t&&t.nextSibling)&&t.nodeType==8&&!t.data.startsWith("$s"););return t}function _r(e,t,n,o){var s,r=e.key,i=e.type,a=t[n],c=a&&!(2&a.__u);if(a===null&&r==null||c&&r==a.key&&i==a.type)return n;if(o>(c?1:0)){for(s=n-1;s>=0;s--)if((a=t[s])&&!(2&a.__u)&&r==a.key&&i==a.type)return s;for(s=n+1;s<t.length;s++)if((a=t[s])&&!(2&a.__u)&&r==a.key&&i==a.type)return s}return-1}function ro(e,t,n){n==null&&(n=""),t[0]=="-"?e.setProperty(t,n):e[t]=n}function lt(e,t,n,o,s){var r,i;if(t=="style")if(typeof n=="string")e.style.cssText=n;else{if(typeof o=="string"&&(e.style.cssText=o=""),
o)for(t in o)n&&t in n||ro(e.style,t);if(n)for(t in n)o&&n[t]===o[t]||ro(e.style,t,n[t])}else if(t[0]=="o"&&t[1]=="n")typeof n!="function"&&(n=null),(e.__e||(e.__e={}))[t]=n,n&&typeof o=="function"||(i=on[t]||(on[t]=br(t)),(e.__a||(e.__a={}))[t]=sn,r=t!=(t=t.replace(co,"$1")),(t=t.slice(2))[0]<"a"&&(t=t.toLowerCase()),n?e.addEventListener(t,i,r):e.removeEventListener(t,i,r));else{if(s=="http://www.w3.org/2000/svg")t=t.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(t!="width"&&t!="heigh\
t"&&t!="href"&&t!="list"&&t!="form"&&t!="tabIndex"&&t!="download"&&t!="rowSpan"&&t!="colSpan"&&t!="role"&&t!="popover"&&t in e)try{return void(e[t]=n??"")}catch{}if(typeof n=="function")return;n==null||n===!1&&t[4]!="-"?e.removeAttribute(t):e.setAttribute(t,t=="popover"&&n==1?"":n)}}function br(e){return function(t){var n=this.__e;if(n){if(n=n[e],t[ut]==null)t[ut]=sn++;else if(t[ut]<this.__a[e])return;return n(I.event?I.event(t):t)}}}function an(e,t,n,o,s,r,i,a,c,d){var u,m,f,p,h,g,$,S,_,v,k,de,
he,V,le,no,ye,xe,$e=t.type;if(t.constructor!==We)return null;128&n.__u&&(c=32&n.__u,u=n.__c.__z)&&(t.__u|=c,m=r=[],u.nodeType==8?a=dt(u,r):r.push(u),a=r[0]||a),(u=I.__b)&&u(t);e:if(typeof $e=="function"){f=i.length;try{if(S=t.props,_=(u=$e.prototype)&&u.render,v=(u=$e.contextType)&&o[u.__c],k=u?v?v.props.value:u.__:o,(p=n.__c)?(t.__c=p,2&p.__g&&(p.__g|=1)):(_?t.__c=p=new $e(S,k):(t.__c=p=new pt(S,k),p.constructor=$e,p.render=wr),v&&v.sub(p),p.state||(p.state={}),p.__n=o,p.__g|=8,p.__h=[],p.__k=[]),
_&&(p.__s||(p.__s=p.state),$e.getDerivedStateFromProps&&(p.__s==p.state&&(p.__s=Ee({},p.__s)),Ee(p.__s,$e.getDerivedStateFromProps(S,p.__s)))),h=p.props,g=p.state,p.__v=t,n.__c){if(S!==h&&_&&!$e.getDerivedStateFromProps&&p.componentWillReceiveProps&&p.componentWillReceiveProps(S,k),t.__v==n.__v&&!(8&p.__g)||!(4&p.__g)&&p.shouldComponentUpdate&&p.shouldComponentUpdate(S,p.__s,k)===!1){t.__v!=n.__v&&(p.props=S,p.state=p.__s,p.__g&=-9),t.__e=n.__e,t.__k=n.__k,t.__k.some(function(se){se&&(se.__=t)}),
ht.push.apply(p.__h,p.__k),p.__k=[],p.__h.length&&i.push(p),a=Me(n);break e}p.componentWillUpdate&&p.componentWillUpdate(S,p.__s,k),_&&p.componentDidUpdate&&p.__h.push(function(){p.componentDidUpdate(h,g,$)})}else _&&!$e.getDerivedStateFromProps&&p.componentWillMount&&p.componentWillMount(),_&&p.componentDidMount&&p.__h.push(p.componentDidMount);p.context=k,p.props=S,p.__P=e,p.__g&=-5,de=I.__r,he=_?1:25;do p.__g&=-9,de&&de(t),u=p.render(p.props,p.state=p.__s,p.context);while(8&p.__g&&--he);_&&(ht.
push.apply(p.__h,p.__k),p.__k=[]),p.state=p.__s,p.getChildContext&&(o=Ee({},o,p.getChildContext())),_&&n.__c&&p.getSnapshotBeforeUpdate&&($=p.getSnapshotBeforeUpdate(h,g)),V=u&&u.type===$t&&u.key==null?u.props.children:u,S.__P&&(u=a,s=(e=S.__P).namespaceURI,c=r=null,n.props&&n.props.__P!=e&&(n.__k.some(function(se){se&&ln(se,se)}),n.__k=null),a=n.__k&&Me(n,0)),a=mo(e,V,t,n,o,s,r,i,a,c,d),S.__P&&(t.__e=null,a=u),t.__u&=-161,m&&m.some(Oe),p.__h.length&&i.push(p),1&p.__g&&(p.__g&=-4)}catch(se){if(i.
length=f,t.__v=null,c||r)if(se&&se.then){if(t.__u|=128|c,r){for(~(ye=r.indexOf(a||void 0))||(ye=r.length);(xe=r[ye-1])&&xe.nodeType==8;)ye--;for(;ye<r.length;ye++)if(xe=r[ye])if(r[ye]=null,le){if(xe==no)break}else{if(xe.nodeType!=8)break;xe.data.startsWith("$s")&&(no=dt(le=xe))}}if(!le){for(;a&&a.nodeType==8&&a.nextSibling;)a=a.nextSibling;le=a}(u=dt(le=t.__c.__z||(t.__c.__z=le)))?(t.__e=le,a=u):t.__e=a,a=a&&a.nextSibling}else r&&r.some(Oe);else t.__e=n.__e;t.__k||(t.__k=n.__k||[]),t.__k.some(function(oo){
oo&&(oo.__=t)}),se&&se.then||ho(t),(u=n.__c)&&u.__v!=t&&((t.__c=u).__v=t),I.__e(se,t,n)}}else a=t.__e=yr(n.__e,t,n,o,s,r,i,c,d,e);return(u=I.diffed)&&u(t),a}function dt(e,t){if(e&&e.nodeType==8&&e.data.startsWith("$s"))for(var n=1;e=e.nextSibling;){if(e.nodeType==8){if(e.data.startsWith("$s"))n++;else if(e.data.startsWith("/$s")&&!--n)return e}t&&t.push(e)}}function ho(e){e&&(e.__c&&(e.__c.__g|=4),e.__k&&e.__k.some(ho))}function $o(e,t,n){for(var o=0;o<n.length;)cn(n[o++],n[o++],n[o++]);I.__c&&I.
__c(t,e),e.some(function(s){try{e=s.__h,s.__h=[],e.some(function(r){r.call(s)})}catch(r){I.__e(r,s.__v)}})}function yr(e,t,n,o,s,r,i,a,c,d){var u,m,f,p,h,g,$,S,_=n.props||ft,v=t.props,k=t.type;if(k=="svg"?s="http://www.w3.org/2000/svg":k=="math"?s="http://www.w3.org/1998/Math/MathML":s||(s="http://www.w3.org/1999/xhtml"),r){for(u=0;u<r.length;u++)if((h=r[u])&&(k?h.localName==k:h.nodeType==3)){e=h,r[u]=null;break}}if(!e){if(S=d.ownerDocument||document,!k)return S.createTextNode(v);e=S.createElementNS(
s,k,v.is?v:d),a&&(I.__m&&I.__m(t,r),a=!1),r=null}if(k){if(d=k=="template"&&e.content||e,r=k=="textarea"&&v.defaultValue!=null?null:r&&rn.call(d.childNodes),!a&&r)for(_={},u=0;u<e.attributes.length;u++)_[(h=e.attributes[u]).name]=h.value;for(u in _)h=_[u],u=="dangerouslySetInnerHTML"?f=h:u=="children"||u in v||u=="value"&&"defaultValue"in v||u=="checked"&&"defaultChecked"in v||lt(e,u,null,h,s);for(u in v)h=v[u],u=="children"?p=h:u=="dangerouslySetInnerHTML"?m=h:u=="value"?g=h:u=="checked"?$=h:a&&
typeof h!="function"||_[u]===h||lt(e,u,h,_[u],s);m?(a||f&&(m.__html==f.__html||m.__html==e.innerHTML)||(e.innerHTML=m.__html),t.__k=[]):(f&&(e.textContent=""),(k=="foreignObject"||s=="http://www.w3.org/1998/Math/MathML"&&$r.test(k))&&(s="http://www.w3.org/1999/xhtml"),mo(d,p,t,n,o,s,r,i,r?r[0]:n.__k&&Me(n,0),a,c),r&&r.some(Oe)),a&&k!="textarea"||(u="value",k=="progress"&&g==null?e.removeAttribute(u):g==null||g===e[u]&&(k!="progress"||g)||lt(e,u,g,_[u],s),u="checked",$!=null&&$!=e[u]&&lt(e,u,$,_[u],
s))}else _===v||a&&e.data==v||(e.data=v);return e}function cn(e,t,n,o){try{typeof e=="function"?t?t.__x=e(t)||1:o&&(o=o.__c||o.__e)&&(t=o.__x)&&(o.__x=null,typeof t=="function"?t():e(null)):e.current=t}catch(s){I.__e(s,n)}}function ln(e,t,n){var o,s,r,i;if(I.unmount&&I.unmount(e),!(o=e.ref)||o.current&&o.current!=e.__e||cn(o,null,t,e),o=e.__c){if(o.componentWillUnmount)try{o.componentWillUnmount()}catch(a){I.__e(a,t)}o.__P=o.__n=null}if(o=e.__k)for(i=0;i<o.length;i++)o[i]&&ln(o[i],t,typeof e.type!=
"function"||n&&!e.props.__P);n||((o=e.__c)&&(o=o.__z)&&(s=dt(o,r=[]))&&(o==e.__e&&r.some(Oe),Oe(s),Oe(o)),Oe(e.__e)),e.__e=e.__c=e.__=null}function wr(e,t,n){return this.constructor(e,n)}function go(e,t){var n,o,s,r;I.__&&I.__(e,t),t.nodeType==9&&(t=t.documentElement),o=(n=e&&32&e.__u)?null:t.__k,t.__k=He($t,{children:[e]}),s=[],r=[],an(t,t.__k,o||ft,ft,t.namespaceURI,o?null:t.firstChild?rn.call(t.childNodes):null,s,o?o.__e:t.firstChild,n,r),$o(s,t.__k,r),t.__k.props.children=null}I={__e:function(e,t,n,o){for(var s,r,i;t=t.__;)if((s=t.__c)&&(t=s.__v)&&!(1&s.__g)){s.__g|=4;try{if((i=(r=s.constructor)&&r.getDerivedStateFromError)&&s.setState(r.getDerivedStateFromError(e)),s.componentDidCatch&&(s.componentDidCatch(e,o||{}),i=1),i&&8&s.__g)return void(s.__g|=2)}catch(a){e=a}}throw mt=0,e}},io=0,fr=function(e){return e!=null&&e.constructor===We},pt.prototype.setState=function(e,t){var n=this.__s;n&&n!=this.state||(n=this.__s=Ee({},this.state)),typeof e=="function"&&(e=e(Ee({},
n),this.props)),e&&(Ee(n,e),this.__v&&(t&&this.__k.push(t),so(this)))},pt.prototype.forceUpdate=function(e){this.__v&&(this.__g|=4,e&&this.__h.push(e),so(this))},pt.prototype.render=$t,we=[],mt=0,ao=function(e,t){return e.__v.__b-t.__v.__b},ut=Symbol(),co=/(PointerCapture)$|Capture$/i,sn=0,on={},hr=0;var To,te,_o,un=Object.is,gt=0,xo=[],_t=[],W=I,bo=W.__r,yo=W.diffed,wo=W.__c,vo=W.unmount;function bt(e){var t=To++;W.__h&&W.__h(te,t,gt||e),gt=0;var n=te.__H||(te.__H={__:[],__h:[]});return n.__[t]||(n.__[t]={})}function w(e){return gt=1,vr(Eo,e)}function vr(e,t,n){var o,s=bt(2);return s.t=e,s.__c||(s.__=[n?n(t):Eo(void 0,t),function(r){var i=(s.__N||s.__)[0],a=s.t(i,r);un(i,a)||(s.__N=[a,s.__[1]],s.__c.setState({}))}],s.__c=te,te.__f||(te.__f=!0,te.shouldComponentUpdate=(o=te.shouldComponentUpdate,
function(r,i,a){var c=this.__H;if(!c)return!0;var d=!1,u=this.props!=r;if(c.__.some(function(f){f.__N&&(d=!0,un(f.__[0],f.__N[0])||(u=!0))}),o){var m=o.call(this,r,i,a);return d?m||u:m}return!d||u}))),s.__}function X(e,t){var n=bt(3);!W.__s&&mn(n.__H,t)&&(n.__P=!0,n.__=e,n.u=t,te.__H.__h.push(n))}function ge(e,t){var n=bt(4);!W.__s&&mn(n.__H,t)&&(n.__P=!1,n.__=e,n.u=t,te.__h.push(n))}function F(e){return gt=5,dn(function(){return{current:e}},[])}function dn(e,t){var n=bt(7);return mn(n.__H,t)&&(n.__=e(),n.__H=t),n.__}function Oo(e){for(var t,n=[],o=function(){try{ze(t)}catch(s){e?W.__e(s,{__:(t=t.__P)&&t.__v}):(t.__c=function(){throw s},n.push(t))}};t=_t.shift();)o();_t=n}function Sr(){var e;do for(Oo(1);e=xo.shift();){var t=e.__H;if(e.__P&&t)try{t.__h.some(ze),t.__h.some(pn),t.__h=[]}catch(n){t.__h=[],W.__e(n,e.__v)}}while(_t.length)}W.__k=Oo,W.__r=function(e){bo&&bo(e);var t=e.__c,n=t.__H;n&&(te==t?t.__h=[]:(n.__h.some(ze),n.__h.some(pn)),n.__h=[],n.__.some(function(o){o.__N&&(o.__=o.__N),o.u=o.__N=void 0})),
te=t,To=0},W.diffed=function(e){yo&&yo(e);var t=e.__c;t&&t.__H&&(t.__H.__h.length&&ko(xo.push(t)),t.__H.__.some(function(n){n.u&&(n.__H=n.u)})),te=null},W.__c=function(e,t){t.some(function(n){try{n.__h.some(ze),n.__h=n.__h.filter(function(o){return!o.__||pn(o)})}catch(o){n.__h=[function(){throw o}]}}),wo&&wo(e,t)},W.unmount=function(e){vo&&vo(e);var t,n,o=e.__c;o&&o.__H&&(o.__H.__.some(function(s){try{if(s.__P&&s.__c){if(n===void 0){for(n=e.__;n&&(!n.__c||!n.__c.__P);)n=n.__;n=n&&n.__c}s.__P=n,ko(
_t.push(s))}else ze(s)}catch(r){t=r}}),o.__H=void 0,t&&W.__e(t,o.__v))};var So=typeof requestAnimationFrame=="function";function kr(e){var t=function(){clearTimeout(n),So&&cancelAnimationFrame(o),setTimeout(e)},n=setTimeout(t,35),o=So&&requestAnimationFrame(t)}function ko(e){e!=1&&_o==W.requestAnimationFrame||((_o=W.requestAnimationFrame)||kr)(Sr)}function ze(e){var t=e.__c;typeof t=="function"&&(e.__c=void 0,t())}function pn(e){e.__c=e.__()}function mn(e,t){return!e||e.length!=t.length||t.some(
function(n,o){return!un(n,e[o])})}function Eo(e,t){return typeof t=="function"?t(e):t}var Ge=`bigint${crypto.getRandomValues(new BigUint64Array(1))[0]}:`;function yt(e){let t=JSON.parse(e),n=e.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[-\d][\d.eE+-]*/g,o=>/^-?\d+$/.test(o)&&!Number.isSafeInteger(Number(o))?`"${Ge}${o}"`:o);return n===e?t:JSON.parse(n,(o,s)=>typeof s=="string"&&s.startsWith(Ge)?BigInt(s.slice(Ge.length)):s)}var Mo=e=>JSON.stringify(e,(t,n)=>typeof n=="bigint"?`${Ge}${n}`:n).replace(new RegExp(`"${Ge}(-?\\d+)"`,"g"),"$1");function No(e){let t=new Map;return{get(n){try{return t.get(n)??window[e].getItem(`meridian.${n}`)??""}catch{return""}},set(n,o){try{window[e].setItem(`meridian.${n}`,o)}catch{t.set(n,o)}}}}var Z=No("sessionStorage"),Ce=No("localStorage");var K="admin/v2/meridian/console",Tr=2e4,xr=6e4,Or=5e3,Er=1500,Xe=new EventTarget,Q=class extends Error{constructor(t,n){super(n),this.status=t}},ne=e=>e instanceof Error?e.message:String(e);async function Po(e,{method:t="GET",body:n,timeMs:o}){let s=Z.get("token");try{let r=await fetch(`../${e}`,{method:t,headers:{"Content-Type":"application/json",...s&&{Authorization:`Bearer ${s}`}},body:n===void 0?void 0:Mo(n),redirect:"manual",cache:"no-store",signal:AbortSignal.timeout(o??(t==="GET"?Tr:xr))});
return{status:r.status,isRedirect:r.type==="opaqueredirect",text:await r.text()}}catch{let r=t==="GET"?"":" The outcome is unknown: check before you retry.";throw e.startsWith("ui/api/nodes/")||Xe.dispatchEvent(new Event("offline")),new Q(0,`No response from the server.${r}`)}}function Co(e,t){try{return t?yt(e):JSON.parse(e)}catch{return null}}async function b(e,t={}){let{status:n,isRedirect:o,text:s}=await Po(e,t);if(o){let{here:a,nodes:c}=await wt(),d=c.find(u=>u.isUp&&u.id!==a);if(d&&!e.startsWith(
"ui/"))return b(`ui/api/nodes/${d.id}/${e}`,t);throw new Q(503,"The request was redirected: try again, or reload the page.")}let r=Co(s,t.isExact),i=n>=502&&!r?.reason;if(Xe.dispatchEvent(new Event(i?"offline":"online")),n<300)return r;throw n===401&&await Mr(),e.startsWith("ui/api/nodes/")&&r?.reason?.startsWith("no such path")?new Q(n,"The node runs an older version: upgrade it."):new Q(i?0:n,r?.reason??`The server responded with HTTP ${n}.`)}async function Mr(){let{status:e,text:t}=await Po(`${K}\
/nodes`,{});e===401&&Xe.dispatchEvent(new CustomEvent("expired",{detail:Co(t)?.reason??""}))}var Je;function wt(){let[e,t]=[performance.now(),Z.get("token")];return(!Je||e-Je.at>Er||Je.token!==t)&&(Je={at:e,token:t,nodes:b(`${K}/nodes`)}),Je.nodes}async function ve(e){let{here:t,nodes:n}=await wt(),o=[],s=c=>b(`ui/api/nodes/${c}/${e}`,{timeMs:Or}).catch(d=>{o.push({node:c,reason:ne(d)})}),r=n.filter(c=>c.isUp&&c.id!==t).map(c=>c.id),i=await Promise.all([b(e),...r.map(s)]),a=new Map([t,...r].map(
(c,d)=>[c,i[d]]));return o.forEach(c=>a.delete(c.node)),{byNode:a,gaps:o}}var Ro=function(e,t,n,o){var s;t[0]=0;for(var r=1;r<t.length;r++){var i=t[r++],a=t[r]?(t[0]|=i?1:2,n[t[r++]]):t[++r];i===3?o[0]=a:i===4?o[1]=Object.assign(o[1]||{},a):i===5?(o[1]=o[1]||{})[t[++r]]=a:i===6?o[1][t[++r]]+=a+"":i?(s=e.apply(a,Ro(e,a,n,["",null])),o.push(s),a[0]?t[0]|=2:(t[r-2]=0,t[r]=s)):o.push(a)}return o},Ao=new Map;function Io(e){var t=Ao.get(this);return t||(t=new Map,Ao.set(this,t)),(t=Ro(this,t.get(e)||(t.set(e,t=(function(n){for(var o,s,r=1,i="",a="",c=[0],d=function(f){r===1&&
(f||(i=i.replace(/^\s*\n\s*|\s*\n\s*$/g,"")))?c.push(0,f,i):r===3&&(f||i)?(c.push(3,f,i),r=2):r===2&&i==="..."&&f?c.push(4,f,0):r===2&&i&&!f?c.push(5,0,!0,i):r>=5&&((i||!f&&r===5)&&(c.push(r,0,i,s),r=6),f&&(c.push(r,f,0,s),r=6)),i=""},u=0;u<n.length;u++){u&&(r===1&&d(),d(u));for(var m=0;m<n[u].length;m++)o=n[u][m],r===1?o==="<"?(d(),c=[c],r=3):i+=o:r===4?i==="--"&&o===">"?(r=1,i=""):i=o+i[0]:a?o===a?a="":i+=o:o==='"'||o==="'"?a=o:o===">"?(d(),r=1):r&&(o==="="?(r=5,s=i,i=""):o==="/"&&(r<5||n[u][m+
1]===">")?(d(),r===3&&(c=c[0]),r=c,(c=c[0]).push(2,0,r),r=0):o===" "||o==="	"||o===`
`||o==="\r"?(d(),r=2):i+=o),r===3&&i==="!--"&&(r=4,c=c[0])}return d(),c})(e)),t),arguments,[])).length>1?t:t[0]}var l=Io.bind(uo),R=e=>t=>e(t.currentTarget.value),_e=e=>t=>{t.preventDefault(),e(new FormData(t.currentTarget))};var re=2e3,q=5e3;function T(e,t,n){let o=JSON.stringify(t),[s,r]=w({key:o}),[i,a]=w(0),c=F(e);return c.current=e,ge(()=>{let[d,u]=[!1,0],m=()=>{document.hidden?document.addEventListener("visibilitychange",m,{once:!0}):d||f()},f=async()=>{let p=n;try{let h=await c.current();d||r({key:o,data:h})}catch(h){d||r(g=>({key:o,data:g.key===o?g.data:void 0,error:ne(h)})),p??=q}p&&!d&&(u=setTimeout(m,p))};return f(),()=>{d=!0,clearTimeout(u)}},[o,i,n]),{...s.key===o&&s,reload:()=>a(d=>d+1)}}function B(e){let[,t="persistent",n,o,s]=/^(?:(persistent|non-persistent):\/\/)?([^/]+)\/([^/]+)\/([^/]+)$/.exec(e)??[];return s?{domain:t,tenant:n,namespace:o,local:s,full:`${t}://${n}/${o}/${s}`}:null}function P(e){let t=B(e);if(!t)throw new Error(`\u201C${e}\u201D is not a topic name: use tenant/namespace/topic.`);let n=[t.domain,t.tenant,t.namespace,t.local];if(n.some(o=>o==="."||o===".."))throw new Error(`A browser cannot address \u201C${e}\u201D: use meridian admin topics.`);return n.map(encodeURIComponent).
join("/")}var fn=e=>encodeURIComponent(encodeURIComponent(e).replaceAll(".","%2E")),Qe=(e,t)=>`admin/v2/${P(e)}/subscription/${fn(t)}`,z=e=>e.replace(/(?<=[^/])-partition-(0|[1-9]\d*)$/,""),D=e=>e&&`/${e.split("/").map(encodeURIComponent).join("/")}`;function vt(e){let t=[""];for(let n of e)t[0].length>6e3&&t.unshift(""),t[0]+=`${new URLSearchParams(n)}&`;return t}var St=(e,t)=>+(e.name>t.name)-+(e.name<t.name);var Bo=["producers","consumers","subscriptions"];function Do({distinct:e,...t}){if(!e)return t;let{topics:n,...o}=e;return{...t,...o,loaded:n}}function Uo(e,t){let n={...e,slowest:(t.slowest?.[0]??0)>(e.slowest?.[0]??0)?t.slowest:e.slowest};for(let o of Object.keys(e).filter(s=>s!=="slowest"))n[o]+=t[o];return n}function jo(e){let t=e.map(Do),n=t.reduce(Uo);for(let o of Bo)n[o]=Math.max(...t.map(s=>s[o]));return n}function Re(e){let t=e.map(Do).reduce(Uo);for(let n of[...Bo,"loaded"])t[n]=Math.max(0,Math.ceil(t[n]-1e-6));return t}function Ae(e){
let t=new Map;for(let[n,o]of e.flatMap(Object.entries))t.set(n,[...t.get(n)??[],o]);return t}function Vo(e){let t=new Map;for(let n of e.flatMap(o=>o.quotas)){let o=`${n.limit} ${n.unit}`;n.used>=(t.get(o)?.used??0)&&t.set(o,n)}return[...t.values()]}var Lo=(e,t)=>({messages:e.messages+t.messages,bytes:e.bytes+t.bytes,ageMs:Math.max(e.ageMs,t.ageMs)});function Fo(e){let t=Ae(e.map(o=>o.flows));return{links:[...Ae(e.map(o=>o.survey.regions))].map(([o,s])=>({...s.toSorted((r,i)=>Number(r.isWell)-Number(
i.isWell)||i.lag.messages-r.lag.messages)[0],name:o,lag:s.map(r=>r.lag).reduce(Lo),laggingTopics:s.flatMap(r=>r.laggingTopics),rateFrom:(t.get(o)??[]).reduce((r,i)=>r+i[0],0),rateTo:(t.get(o)??[]).reduce((r,i)=>r+i[1],0)})),unreplicated:e.map(o=>o.survey.onlyHere.lag).reduce(Lo)}}var Nr=3,ue=(e,t)=>ve(`${K}/figures${D(e)}?${t}`),Ho=e=>new Map([...Ae([...e].map(t=>t.topics))].map(([t,n])=>[t,jo(n)]));async function hn(e,t){let n=vt(t.map(s=>({topic:s}))),o=await Promise.all(n.map(s=>ue(e,s)));return{sums:Ho(o.flatMap(s=>[...s.byNode.values()])),gaps:o[0].gaps}}var qo=new Map;async function Se(e){let t=qo.get(e);if(t&&performance.now()<t.until)return t;let n=(await b(`${K}/topics${D(e)}?count`)).counts??{},o=Object.values(n).reduce((r,i)=>r+i,0),s={until:performance.now()+
o*Nr,total:o,byNamespace:n};return qo.set(e,s),s}async function Wo(e,t,n,o){let s=Ho(t.values());return[...t.size>1&&s.size?(await hn(e,[...s.keys()])).sums:s].map(([a,c])=>({name:a,sum:c})).sort((a,c)=>c.sum[n]-a.sum[n]||St(a,c)).slice(0,o)}async function Ke(e,t=""){let n=await ve(`${K}/lags${D(e)}?${new URLSearchParams({search:t})}`),o=[...n.byNode.values()],{namespaces:s,hasMore:r,survey:i}=o[0];return{...Fo(o),namespaces:s,hasMore:r,localNamespaces:i.onlyHere.unreplicatedNamespaces,gaps:n.gaps}}
async function kt(){let[e,{byNode:t,gaps:n}]=await Promise.all([b("admin/v2/cluster/status"),ve("ui/api/health")]),o=e.nodes.map(r=>({...r,health:t.get(r.id)}));return{rows:o,ledgers:r=>o.reduce((i,a)=>i+(a.health?.ledgers[r]??0),0),gaps:n}}function N(e,t={}){let n=String(new URLSearchParams(Object.entries(t).flatMap(([o,s])=>s?[[o,s]]:[])));return`#/${e}${n&&`?${n}`}`}function $n(){let[e,...t]=location.hash.replace(/^#\/?/,"").split("?");return{view:e||"overview",query:new URLSearchParams(t.join("?"))}}function pe(e){let{view:t,query:n}=$n();location.replace(N(t,{...Object.fromEntries(n),...e}))}function zo(){let[e,t]=w($n);return X(()=>{let n=()=>t($n());return addEventListener("hashchange",n),n(),()=>removeEventListener("hashcha\
nge",n)},[]),e}function Tt(e,t){let[n,o]=String(Number(Number(e).toFixed(t))).split(".");return n.replace(/\B(?=(\d{3})+$)/g,",")+(o?`.${o}`:"")}var y=e=>Tt(e,0),O=(e,t,n=`${t}s`)=>`${y(e)} ${e===1?t:n}`;function L(e){if(!(e>=1e5))return Tt(e,e<100?1:0);let t=Number(e.toPrecision(3)),n=Math.min(4,Math.floor(Math.log10(t)/3));return Tt(t/1e3**n,2)+" KMBT"[n]}function E(e){let t=Math.min(5,Math.floor(Math.log2(Math.max(1,e))/10));return`${Tt(e/1024**t,t?1:0)} ${["B","KiB","MiB","GiB","TiB","PiB"][t]}`}function G(e){
return e<1e3?`${Math.max(0,Math.round(e))} ms`:e<12e4?`${Math.floor(e/1e3)} s`:e<72e5?`${Math.floor(e/6e4)} min`:e<1728e5?`${Math.floor(e/36e5)} h`:`${Math.floor(e/864e5)} days`}var ie=e=>e?Date.now()-e<1e3?"now":`${G(Date.now()-e)} ago`:"never",ee=e=>Math.abs(e)<=864e13?new Date(e).toISOString():String(e),Le=e=>ee(e-(new Date(e).getTimezoneOffset()||0)*6e4).replace("T"," ").replace("Z","");var Pr=250,j=({title:e,about:t,children:n})=>l`
  <div class="heading">
    <div><h1>${e}</h1>${t&&l`<p class="dim">${t}</p>`}</div>
    <div class="tools">${n}</div>
  </div>`,Y=({title:e,tools:t,children:n})=>l`
  <section class="panel" aria-label=${e}>
    <header><h2>${e}</h2><div class="tools">${t}</div></header>
    ${n}
  </section>`,xt=({label:e,view:t,name:n,tabs:o,shown:s})=>l`
  <nav class="tabs" aria-label=${e}>
    ${o.map(({tab:r,title:i,badge:a})=>l`
      <a href=${N(t,{name:n,tab:r})} aria-current=${r===s?"page":void 0}>
        ${i} ${a&&l`<span class="tag">${a}</span>`}</a>`)}
  </nav>`,U=({label:e,value:t,about:n})=>l`
  <div class="tile"><span class="dim">${e}</span><strong>${t}</strong><span class="dim">${n}</span></div>`,A=(e,t)=>l`<span class="state ${e}">${t}</span>`,x=({tone:e,children:t})=>l`<div class="notice ${e}" role=${e==="bad"?"alert":"status"}>${t}</div>`,M=({of:{data:e,error:t}})=>l`
  ${t&&l`<${x} tone="bad">${t}${e&&" The data shown may be out of date."}<//>`}
  ${!e&&!t&&l`<p class="empty" role="status">Loading…</p>`}
  ${e?.gaps?.map(n=>l`<${x} tone="warn">Node ${n.node} is missing from these numbers. ${n.reason}<//>`)}`;function Ot(e,t,n){let o=t>0?Math.min(1,e/t):0,s=o>=.95?"bad":o>=.8?"warn":"";return l`<span class="gauge ${s}"><span class="bar"><i style=${{width:`${o*100}%`}}></i></span>${n}</span>`}function be(e,t=!1){let{domain:n,tenant:o,namespace:s,local:r}=B(e)??{local:e},i=`${o}/${s}`;return l`
    ${n==="non-persistent"&&l`<span class="dim">non-persistent://</span>`}
    ${!t&&l`<a class="dim" href=${N("namespace",{name:i})}>${i}/</a>`}
    <a class="name" href=${N("topic",{name:e})}><bdi>${r}</bdi></a>`}var Et=e=>l`<a class="name" href=${N("namespace",{name:e})}>${e}</a>`;function Mt(e,t,n){return n?A("warn","Blocked: too many unacked"):e?A("good",O(e,"consumer")):A(t?"warn":"idle","No consumers")}function Nt(e){return e?.phase==="leaving"?A("warn",`Switching from ${e.home} to ${e.to}`):e?.home??l`<span class="dim">None (active-active)</span>`}var Pt=({total:e,topicCount:t})=>l`
  <div class="tiles">
    <${U} label="Rate in" value="${L(e.rateIn)}/s" about="${E(e.throughputIn)}/s" />
    <${U} label="Rate out" value="${L(e.rateOut)}/s" about="${E(e.throughputOut)}/s" />
    <${U} label="Backlog" value=${y(e.backlog)} about=${O(e.subscriptions,"subscription")} />
    <${U} label="Topics" value=${y(t)} about="${y(e.loaded)} loaded" />
    <${U} label="Producers" value=${y(e.producers)} />
    <${U} label="Consumers" value=${y(e.consumers)} />
    <${U} label="Storage" value=${E(e.stored)} about="in loaded topics" />
  </div>`;function ke({label:e,value:t}){let[n,o]=w(t),[s,r]=[F(0),F(t)];X(()=>{t!==r.current&&o(r.current=t)},[t]),X(()=>()=>clearTimeout(s.current),[]);let i=R(a=>{o(a),clearTimeout(s.current),s.current=setTimeout(()=>pe({search:r.current=a,after:"",page:""}),Pr)});return l`<input type="search" aria-label=${e} aria-keyshortcuts="/" placeholder="${e}  ( / )"
    spellcheck=${!1} maxlength="1000" value=${n} onInput=${i} />`}var gn=1e3,Cr=15e3,Ar=5,Be=({topic:e,name:t})=>`${e}\0${t}`;function Rr({topic:e,name:t}){let{tenant:n,namespace:o,local:s,domain:r}=B(e)??{};return[n,o,s,t,r].join("\0")}function Go(e){let t=new Map;for(let n of e){let o=Rr(n),s=t.get(o);t.set(o,{...n,...s&&{loaded:n.loaded+s.loaded,backlog:n.backlog+s.backlog,unacked:n.unacked+s.unacked,rateOut:n.rateOut+s.rateOut,consumers:Math.max(n.consumers,s.consumers),isBlocked:n.isBlocked||s.isBlocked}})}return[...t].sort(([n,o],[s,r])=>r.backlog-o.backlog||
(n<s?-1:1)).map(([,n])=>n)}var Jo=(e,t)=>ve(`${K}/subscriptions${D(e)}?${t}`);async function At(e,t,n=""){let{byNode:o,gaps:s}=await Jo(e,String(new URLSearchParams({search:n,limit:`${t}`}))),r=[...o.values()],i=r.some(u=>u.hasMore),a=Go(r.flatMap(u=>u.subscriptions)),c=i&&r.length>1?a.filter(u=>u.loaded<u.partitions):[];if(c.length){let u=vt(c.map(({topic:h,name:g})=>({topic:h,subscription:g}))),m=await Promise.all(u.map(h=>Jo(e,`${h}limit=${gn}`))),f=m.flatMap(h=>[...h.byNode.values()].flatMap(
g=>g.subscriptions)),p=new Set(f.map(Be));a=Go([...a.filter(h=>!p.has(Be(h))),...f]),s.push(...m.flatMap(h=>h.gaps))}return{gaps:[...new Map(s.map(u=>[u.node,u])).values()],rows:a.slice(0,t),hasMore:i||a.length>t}}var Ct=class{#e=new Map;async refresh(t){let n=new Map(t.filter(r=>r.backlog).map(r=>[r.topic,r.partitions])),o=r=>this.#e.get(r)?.at??0,s=[...n.keys()].filter(r=>Date.now()-o(r)>Cr);for(let r of s.sort((i,a)=>o(i)-o(a)).slice(0,Ar)){let i="getEarliestTimeInBacklog=true&perPartition=fa\
lse&excludePublishers=true&excludeConsumers=true",a=async()=>b(`admin/v2/${P(r)}/${n.get(r)?"partitioned-":""}stats?${i}`),{subscriptions:c}=await a().catch(()=>({subscriptions:{}}));this.#e.set(r,{at:Date.now(),subscriptions:c})}}ageMs({topic:t,name:n,backlog:o}){let s=this.#e.get(t),r=s?.subscriptions[n]?.earliestMsgPublishTimeInBacklog??0;return s&&o&&r>0?Math.max(0,s.at-r):null}};function Ir(e){if(typeof e=="number")return String(e);let t=String(e??"");return`"${(/^(\s*[=+\-@＝＋－＠]|[\t\r\n])/.test(t)?`'${t}`:t).replaceAll('"','""')}"`}var Lr=e=>`\uFEFF${e.map(t=>`${t.map(Ir).join(",")}\r
`).join("")}`;function Xo(e,t){let n=URL.createObjectURL(new Blob([Lr(t)],{type:"text/csv"}));Object.assign(document.createElement("a"),{href:n,download:`${e}.csv`}).click(),setTimeout(()=>URL.revokeObjectURL(n),6e4)}var Ye=50;function C({columns:e,rows:t,id:n,empty:o}){let[s,r]=w(0);if(!t.length)return l`<p class="empty">${o}</p>`;let i=Math.ceil(t.length/Ye)-1,a=Math.min(s,i),c=t.slice(a*Ye,(a+1)*Ye);return l`
    <div class="scroll">
      <table>
        <thead><tr>${e.map(({title:d,kind:u})=>l`<th scope="col" class=${u}>${d}</th>`)}</tr></thead>
        <tbody>
          ${c.map(d=>l`<tr key=${n?.(d)}>${e.map(({cell:u,kind:m})=>l`<td class=${m}>${u(d)}</td>`)}</tr>`)}
        </tbody>
      </table>
    </div>
    ${i>0&&l`
      <footer>
        <span class="dim">${y(a*Ye+1)}–${y(a*Ye+c.length)} of ${y(t.length)}</span>
        <button disabled=${a===0} onClick=${()=>r(a-1)}>Previous</button>
        <button disabled=${a===i} onClick=${()=>r(a+1)}>Next</button>
      </footer>`}`}var Te=({name:e,rows:t})=>l`<button type="button" onClick=${()=>Xo(e,t())}>Export CSV</button>`;var bn=50,_n=gn/bn,Br=1e3,Qo=["backlog","consumers","unacked","rateOut"],Ko=e=>Mt(e.consumers,e.backlog,e.isBlocked),Dr=(e,t)=>[{title:"Subscription",kind:"half",cell:n=>l`<bdi class="strong">${n.name}</bdi>
      <div class="phone"><p>${be(n.topic,t)}</p>${Ko(n)}</div>`},{title:"Topic",kind:"half extra",cell:n=>be(n.topic,t)},{title:"State",kind:"extra",cell:Ko},{title:"Backlog",kind:"number",cell:n=>l`<span class=${n.backlog?"strong":"dim"}>${y(n.backlog)}</span>`},{title:"Backlog age",kind:"number",cell:n=>{let o=e.ageMs(n);return o===null?l`<span class="dim">–</span>`:G(o)}},{title:"Unacked",kind:"number extra",cell:n=>y(n.unacked)},{title:"Out/s",kind:"number extra",cell:n=>L(n.rateOut)}];function Rt({
scope:e,query:t,isTab:n=!1}){let o=t.get("search")??"",s=Math.min(_n,Math.max(1,Math.trunc(Number(t.get("page")))||1)),r=T(()=>At(e,s*bn,o),[e,o,s],q),i=(s-1)*bn,a=r.data?.rows.slice(i),[c]=w(()=>new Ct);T(()=>c.refresh(a??[]),[!!a],Br);let u=l`<${ke} label="Search subscriptions" value=${o} /><${Te} name="subscriptions" rows=${()=>[["topic","subscription",...Qo,"backlogAgeMs"],...(a??[]).map(g=>[g.topic,g.name,...Qo.map($=>g[$]),c.ageMs(g)])]} />`,m=o?l`No subscription or topic matches “<bdi>${o}</bdi>”.`:
"No loaded topic has a subscription.",f=r.data?.hasMore,p=a?.length?`Rows ${y(i+1)}\u2013${y(i+a.length)}. `:"",h=l`
    ${a&&l`<${C} columns=${Dr(c,n)} rows=${a} id=${Be} empty=${s>1?"No more subscriptions.":m} />`}
    <footer>
      <span class="dim">${p}${f&&s===_n?"Search to see the others.":"Backlogs count entries, summed over partitions."}</span>
      <button disabled=${s===1} onClick=${()=>pe({page:s>2?`${s-1}`:""})}>Previous</button>
      <button disabled=${!f||s===_n} onClick=${()=>pe({page:`${s+1}`})}>Next</button>
    </footer>`;return n?l`<header><div class="tools">${u}</div></header><${M} of=${r} />${h}`:l`
    <${j} title="Subscriptions" about="All subscriptions of loaded topics, largest backlog first">${u}<//>
    <${M} of=${r} />
    <section class="panel" hidden=${!a&&s===1}>${h}</section>`}var Ur=e=>e.replace(/[\s"']/g,"").replace(/^(authorization:)?(bearer|token:)/i,"");function Yo({prompt:e,onDone:t}){let[n,o]=w(""),s=F(null);ge(()=>s.current?.focus(),[]);let r=_e(async i=>{let a=Ur(String(i.get("token")));if(!/^[!-~]{1,32768}$/.test(a))return o("This is not a token: paste the whole token and nothing else.");Z.set("token",a),await b(`${K}/nodes`).then(t,c=>{Z.set("token",""),o(`The token was not accepted: ${ne(c)}`)})});return l`
    <main class="login">
      <form class="panel" onSubmit=${r}>
        <h1 class="brand"><img src="icon.svg" alt="" />Meridian</h1>
        ${(n||e)&&l`<${x} tone=${n?"bad":"warn"}>${n||e}<//>`}
        <label>Token<input ref=${s} name="token" type="password" autocomplete="off" required /></label>
        <button class="primary">Log in</button>
        <p class="dim">You get the permissions of the token's role. An administrator creates tokens with <code>meridian token create</code>.</p>
        ${!isSecureContext&&l`<${x} tone="warn">This connection is not encrypted: the token is sent in plaintext.<//>`}
      </form>
    </main>`}var J={autocomplete:"off",autocapitalize:"off",spellcheck:!1};function yn({title:e,onClose:t,children:n}){let o=F(null);return ge(()=>o.current?.showModal(),[]),l`<dialog ref=${o} aria-label=${e} onClose=${t}><h2>${e}</h2>${n}</dialog>`}var wn=e=>e.currentTarget.closest("dialog")?.close();function oe({title:e,verb:t,isReady:n=!0,isDangerous:o,repeats:s,run:r,onClose:i,children:a}){let[{isBusy:c,result:d,error:u},m]=w({}),f=F(null),p=!!d&&!s;ge(()=>{p&&f.current?.focus()},[p]);let h=n&&!c&&!p,g=_e(
async $=>{if(h){m({isBusy:!0});try{let S=await r($);S?m({result:S}):f.current?.click()}catch(S){m({error:ne(S)})}}});return l`
    <${yn} title=${e} onClose=${i}>
      <form onSubmit=${g}>
        <fieldset disabled=${c} hidden=${p}>${a}</fieldset>
        ${u&&l`<${x} tone="bad">${u}<//>`}
        ${d&&l`<${x} tone="good">${d}<//>`}
        <footer>
          <button type="button" ref=${f} onClick=${wn}>${d||c?"Close":"Cancel"}</button>
          ${!p&&l`<button class=${o?"danger":"primary"} disabled=${!h}>${c?"Working\u2026":t}</button>`}
        </footer>
      </form>
    <//>`}function ae({name:e,isReady:t=!0,children:n,...o}){let[s,r]=w("");return l`
    <${oe} ...${o} isDangerous isReady=${t&&s!==""&&s.trim()===e.trim()}>
      ${n}
      <label><span>Type <code>${e}</code> to confirm</span>
        <input ...${J} value=${s} onInput=${R(r)} />
      </label>
    <//>`}function ce(e){let[t,n]=w(null),o=()=>{n(null),e?.()};return{dialog:t&&l`<${t.Component} ...${t.props} onClose=${o} />`,open:(s,r)=>n({Component:s,props:r})}}var H=({label:e,hint:t,children:n})=>l`<div class="field"><label>${e}${n}</label>${t&&l`<small class="dim">${t}</small>`}</div>`;function Zo(e,t,n,o,s){let{data:r,error:i}=T(t,n),[a,c]=w(o),d=s&&a===o&&r?.includes(a)===!1,u=d?void 0:r?.includes(a)?a:r?.at(0),m=l`
    <${H} label=${e}>
      <select value=${u??""} onChange=${R(c)}>
        ${d&&l`<option value="" disabled>Select…</option>`}
        ${r?.map(p=>l`<option value=${p}>${p}</option>`)}
      </select>
    <//>`,f=d?`${e} \u201C${o}\u201D does not exist. Create it first, or select another.`:void 0;return{value:u,field:m,error:i??f,isEmpty:!d&&r?.length===0}}var es=({caller:e,scope:t})=>Zo("Tenant",async()=>e.isOperator?b("admin/v2/tenants"):e.tenants,[],t?.split("/")[0]||"public",!!t);function ts(e){let t=String(e.get("name")).trim();if(/^\.{0,2}$|\//.test(t))throw new Error("A name cannot be empty, \u201C.\u201D or \u201C..\u201D, or contain a slash.");return t}var ns=e=>e&&l`<${x} tone="bad">${e}<//>`;
function jr(e){let t=es(e),n=async()=>(t.value?await b(`admin/v2/namespaces${D(t.value)}`):[]).map(d=>d.split("/")[1]),[o,s]=e.scope?.split("/")??[],r=!!s&&t.value===o,i=Zo("Namespace",n,[t.value],s??"default",r),a=async c=>{let d=`${c.has("persistent")?"":"non-"}persistent://${t.value}/${i.value}/${ts(c)}`,u=Number(c.get("partitions"));await b(`admin/v2/${P(d)}${u?"/partitions":""}`,{method:"PUT",body:u||void 0}),location.hash=N("topic",{name:d})};return l`
    <${oe} title="Create topic" verb="Create" isReady=${!!i.value} run=${a} onClose=${e.onClose}>
      <div class="pair">${t.field}${i.field}</div>
      ${ns(t.error??i.error)}
      ${t.value&&i.isEmpty&&l`<${x} tone="warn">This tenant has no namespace. Create one first.<//>`}
      <${H} label="Topic name"><input name="name" required autofocus ...${J} /><//>
      <${H} label="Partitions" hint="0 creates a non-partitioned topic. A partitioned topic can grow later, but not shrink.">
        <input name="partitions" type="number" min="0" max="1000000" defaultValue="0" required />
      <//>
      <div>
        <label class="check"><input type="checkbox" name="persistent" defaultChecked />Persistent</label>
        <small class="dim">A non-persistent topic stores no messages, and is deleted after a minute without clients.</small>
      </div>
    <//>`}function Vr(e){let t=es(e),o=T(async()=>t.value?(await b(`admin/v2/tenants${D(t.value)}`)).allowedClusters:[],[t.value]),s=async i=>{let[a,c]=[`${t.value}/${ts(i)}`,i.getAll("region")];if(o.data?.length&&!c.length)throw new Error("Select at least one region.");await b(`admin/v2/namespaces${D(a)}`,{method:"PUT",body:{replication_clusters:c}}),location.hash=N("namespace",{name:a})},r=i=>l`
    <label class="check" key=${i}><input type="checkbox" name="region" value=${i} defaultChecked=${i===e.caller.region} />${i}</label>`;return l`
    <${oe} title="Create namespace" verb="Create" isReady=${!!(t.value&&o.data)} run=${s} onClose=${e.onClose}>
      ${t.field}
      ${ns(t.error??o.error)}
      <${H} label="Namespace name" hint="Letters, digits and - = : . _"><input name="name" required autofocus ...${J} /><//>
      <div role="group" aria-label="Regions">
        Regions
        <div class="checks">${o.data?.map(r)}</div>
        <small class="dim">Messages are replicated between the selected regions.</small>
      </div>
    <//>`}var os=(e,t,n)=>function({caller:s,scope:r}){let{dialog:i,open:a}=ce();return(s.isOperator||s.tenants.includes(r?.split("/")[0]??""))&&l`<button class=${n} onClick=${()=>a(t,{caller:s,scope:r})}>${e}</button>${i}`},It=os("Create topic\u2026",jr,"primary"),Lt=os("Create namespace\u2026",Vr);function rs(e,t){if(/^\.{0,2}$/.test(t))throw new Error(`The console cannot address the role \u201C${t}\u201D.`);return`${e}/permissions/${encodeURIComponent(t)}`}async function Fr(e){let{namespace_auth:t,destination_auth:n}=(await b(e)).auth_policies,o=(s,r)=>Object.entries(s).map(([i,a])=>({role:i,actions:a,topic:r}));return[...o(t),...Object.keys(n).flatMap(s=>o(n[s],s))]}function ss({base:e,name:t,grant:n,existing:o,onClose:s}){let r=async a=>{let c=n?.role??String(a.get("role")).trim(),d=a.
getAll("action");if(!d.length)throw new Error("Select at least one permission.");let u=n?[]:o.find(m=>m.role===c)?.actions??[];await b(rs(e,c),{method:"POST",body:[...new Set([...u,...d])]})},i=a=>l`
    <label class="check"><input type="checkbox" name="action" value=${a} defaultChecked=${n?.actions.includes(a)} />${a}</label>`;return l`
    <${oe} title="Permissions on ${t}" verb=${n?"Save":"Grant"} run=${r} onClose=${s}>
      <${H} label="Role" hint="The subject of the client's token, or the common name of its certificate.">
        <input name="role" defaultValue=${n?.role} readonly=${!!n} required ...${J} />
      <//>
      <div class="checks">${[...new Set(["produce","consume",...n?.actions??[]])].map(i)}</div>
    <//>`}function qr({base:e,name:t,grant:{role:n,actions:o},onClose:s}){return l`
    <${ae} title="Revoke permissions" verb="Revoke" name=${n} run=${async()=>{await b(rs(e,n),{method:"DELETE"})}} onClose=${s}>
      <p>The role loses ${o.join(", ")} on <bdi>${t}</bdi>. Its producers and consumers are disconnected unless another grant covers them.</p>
    <//>`}function is({namespace:e,topic:t}){let n=`admin/v2/namespaces${D(e)}`,o=T(()=>Fr(n),[e]),{dialog:s,open:r}=ce(o.reload),i=o.data?.filter(m=>!t||[void 0,t,z(t)].includes(m.topic)),a={base:t?`admin/v2/${P(t)}`:n,name:t?B(t)?.local:e,existing:i?.filter(m=>m.topic===t)},c=m=>{if(m.topic===t)return l`<span class="tag own">this ${t?"topic":"namespace"}</span>`;let f=N(m.topic?"topic":"namespace",{name:m.topic??e,tab:"permissions"});return l`<a href=${f}>${m.topic?l`topic <bdi>${B(m.topic)?.local}</bdi>`:
"namespace"}</a>`},d=(m,f,p)=>l`<button aria-label="${f} ${m.role}" onClick=${()=>r(p,{...a,grant:m})}>${f}</button>`;return l`
    <${M} of=${o} />
    ${i&&l`
      <div class="grants"><${C} columns=${[{title:"Role",cell:m=>l`<bdi>${m.role}</bdi>`},{title:"Permissions",cell:m=>m.actions.join(", ")},{title:"Granted on",cell:c},{title:"Actions",kind:"actions",cell:m=>m.topic===t&&l`${d(m,"Revoke",qr)}${d(m,"Edit",ss)}`}]} rows=${i} empty="No permissions are granted." /></div>
      <footer>
        <span class="dim">Super users and the tenant's admins need no grant. Grants apply only if authorization is enabled.</span>
        <button class="primary" onClick=${()=>r(ss,a)}>Grant…</button>
      </footer>`}
    ${s}`}var as=({namespace:e})=>l`<${is} namespace=${e} />`;function cs({topic:e}){let t=B(e);return l`<${is} namespace="${t?.tenant}/${t?.namespace}" topic=${e} />`}var me={example:"a duration such as 15 min, 12 h or 7 d",units:[["d",864e5,/^d(ays?)?$/],["h",36e5,/^h(ours?)?$/],["min",6e4,/^m(in(ute)?s?)?$/],["s",1e3,/^s(ec(ond)?s?)?$/],["ms",1,/^ms$/]]},De={example:"a size such as 512 KiB, 100 MiB or 10 GiB",units:[["TiB",2**40,/^t(i?b)?$/],["GiB",2**30,/^g(i?b)?$/],["MiB",2**20,/^m(i?b)?$/],["KiB",2**10,/^k(i?b)?$/],["B",1,/^(b|bytes?)$/]]},Ne={example:"a whole number",units:[["",1,/^$/]]};function vn(e,{units:t}){if(typeof e=="bigint")return`${e.toLocaleString(
"en-US")} ${t.at(-1)?.[0]}`.trim();let[n,o]=e&&t.find(([,s])=>e>=s&&e*2%s===0)||["",1];return`${String(e/o).replace(/\B(?=(\d{3})+$)/g,",")} ${n}`.trim()}function Bt(e,t,n=1){let o=e.trim().toLowerCase();if(o==="0")return 0;if(t===me&&/\d\s*M(?![a-zA-Z])/.test(e))throw new Error(`\u201C${e}\u201D is ambiguous: write min for minutes, or months as days, such as 30 d.`);let s=0,r=o.replace(/((?:[1-9]\d{0,2}(?:,\d{3})+|\d+)(?:\.\d+)?)\s*([a-z]*)\s*/gy,(i,a,c)=>{let d=t.units.find(([,,u])=>u.test(c))?.[1]??
NaN;return s+=s&&t!==me?NaN:Number(a.replaceAll(",",""))*d,""});if(!o||r||Number.isNaN(s)||t===Ne&&s%1)throw new Error(`\u201C${e}\u201D is not ${t.example}.`);if(s=Math.round(s),!Number.isSafeInteger(s))throw new Error(`\u201C${e}\u201D is too large.`);if(s%n)throw new Error(`\u201C${e}\u201D is not a multiple of ${vn(n,t)}.`);return s/n}var[Tn,ls,Hr]=[1e3,6e4,2**20],[Dt,ds,us,Sn]=[["unlimited",-1],["unlimited",0],["unlimited",-1,0],["never",0]],Ut=(e,t)=>({label:e,key:t,choices:[[!0,"enabled"],[!1,"disabled"]]}),ms=(e,t)=>[{label:"Messages",key:e,scale:Ne,off:us},{label:"Bytes",key:t,scale:De,off:us}],kn=(e,t,n,o=n)=>({title:e,about:t,namespace:[n,o],topic:[n,n],isPerRegion:!0,fields:[...ms("dispatchThrottlingRateInMsg","dispatchThrottlingRateInByte"),{label:"Period",key:"ratePeriodInSecond",scale:me,step:Tn}]}),ps=(e,t,n)=>({title:e,
about:"Applies to the slowest subscription. It must be below the retention limit.",namespace:["backlogQuota","backlog_quota_map"],topic:["backlogQuota","backLogQuotaMap"],quota:t,deletesData:!0,fields:[n,{label:"When exceeded",key:"policy",choices:[["producer_request_hold","block producers"],["producer_exception","reject producers"],["consumer_backlog_eviction","drop the oldest messages"]]}],toBody:o=>({policy:o.policy,[String(n.key)]:o[String(n.key)]})}),Ze=(e,t,n,o)=>({title:e,about:t,namespace:n,
topic:o,fields:[{label:"Maximum",scale:Ne,off:ds}]}),Wr=["BACKWARD","FORWARD","FULL"].flatMap(e=>[e,`${e}_TRANSITIVE`]),xn={Storage:[{title:"Retention",about:"Keeps acknowledged messages up to both limits. Set both to 0 to keep none.",namespace:["retention","retention_policies"],topic:["retention","retentionPolicies"],deletesData:!0,fields:[{label:"Time",key:"retentionTimeInMinutes",scale:me,step:ls,off:Dt},{label:"Size",key:"retentionSizeInMB",scale:De,step:Hr,off:Dt}]},{title:"Message TTL",about:"\
Unacknowledged messages expire after this time.",namespace:["messageTTL","message_ttl_in_seconds"],topic:["messageTTL","messageTTLInSeconds"],deletesData:!0,fields:[{label:"Expire after",scale:me,step:Tn,off:Sn}]},ps("Backlog size quota","destination_storage",{label:"Size",key:"limitSize",scale:De,off:Dt}),ps("Backlog age quota","message_age",{label:"Age",key:"limitTime",scale:me,step:Tn,off:Dt}),{title:"Deduplication",about:"A message that its producer resends is stored once.",namespace:["dedup\
lication","deduplicationEnabled"],topic:["deduplicationEnabled","deduplicationEnabled"],fields:[Ut("State")]},{title:"Compaction threshold",about:"A topic is compacted when it has grown by this size.",namespace:["compactionThreshold","compaction_threshold"],topic:["compactionThreshold","compactionThreshold"],fields:[{label:"Size",scale:De,off:Sn}]},{title:"Subscription expiry",about:"A subscription without consumers is deleted, with its backlog, after this time.",namespace:["subscriptionExpirati\
onTime","subscription_expiration_time_minutes"],topic:["subscriptionExpirationTime","subscriptionExpirationTimeInMinutes"],deletesData:!0,fields:[{label:"Expire after",scale:me,step:ls,off:Sn}]}],Rates:[{title:"Publish rate",about:"Per second, for each topic or partition.",namespace:["publishRate","publishMaxMessageRate"],topic:["publishRate","publishRate"],isPerRegion:!0,fields:ms("publishThrottlingRateInMsg","publishThrottlingRateInByte")},kn("Dispatch rate","Delivery from each topic or partit\
ion to all consumers.","dispatchRate","topicDispatchRate"),kn("Subscription dispatch rate","Delivery to each subscription.","subscriptionDispatchRate"),kn("Replication rate","Replication to each other region.","replicatorDispatchRate")],Limits:[Ze("Topics","Per namespace.",["maxTopicsPerNamespace","max_topics_per_namespace"]),Ze("Producers","Per topic or partition.",["maxProducersPerTopic","max_producers_per_topic"],["maxProducers","maxProducerPerTopic"]),Ze("Consumers","Per topic or partition.",
["maxConsumersPerTopic","max_consumers_per_topic"],["maxConsumers","maxConsumerPerTopic"]),Ze("Subscriptions","Per topic.",["maxSubscriptionsPerTopic","max_subscriptions_per_topic"],["maxSubscriptionsPerTopic","maxSubscriptionsPerTopic"]),Ze("Unacknowledged messages","Per consumer of a shared subscription. Delivery pauses at this limit.",["maxUnackedMessagesPerConsumer","max_unacked_messages_per_consumer"],["maxUnackedMessagesOnConsumer","maxUnackedMessagesOnConsumer"]),{title:"Message size",about:"\
Larger messages are rejected. The region's limit always applies.",topic:["maxMessageSize","maxMessageSize"],fields:[{label:"Maximum",scale:De,off:ds}]}],"Schemas and automatic creation":[{title:"Schema compatibility",about:"The check that a new schema version must pass.",namespace:["schemaCompatibilityStrategy","schema_compatibility_strategy"],topic:["schemaCompatibilityStrategy","schemaCompatibilityStrategy"],method:"PUT",unset:"UNDEFINED",fields:[{label:"Strategy",choices:[...Wr,"ALWAYS_COMPAT\
IBLE","ALWAYS_INCOMPATIBLE"].map(e=>[e,e])}]},{title:"Schema enforcement",about:"A topic that has a schema rejects producers without one.",namespace:["schemaValidationEnforced","schema_validation_enforced"],topic:["schemaValidationEnforced","schemaValidationEnforced"],unset:!1,fields:[Ut("State")]},{title:"Automatic topic creation",about:"The first producer or consumer creates its topic.",namespace:["autoTopicCreation","autoTopicCreationOverride"],fields:[Ut("State","allowAutoTopicCreation"),{label:"\
Partitions",key:"defaultNumPartitions",scale:Ne,off:["none",0]}],toBody:({allowAutoTopicCreation:e,defaultNumPartitions:t})=>({allowAutoTopicCreation:e,...t?{topicType:"partitioned",defaultNumPartitions:t}:{topicType:"non-partitioned"}})},{title:"Automatic subscription creation",about:"The first consumer creates its subscription.",namespace:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],topic:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],fields:[Ut("State","all\
owAutoSubscriptionCreation")]}]};function jt({key:e,choices:t,scale:n=Ne,step:o=1,off:s},r){let i=e?r?.[e]:r;return t?t.find(([a])=>a===i)?.[1]??String(i):s&&(!(i>=0)||s.includes(i))?s[0]:vn(typeof i=="bigint"?i*BigInt(o):i*o,n)}function zr({label:e,choices:t,scale:n=Ne,step:o,off:s},r){if(t)return t.find(([,i])=>i===r)?.[0];if(s&&[s[0],"-1"].includes(r.trim().toLowerCase()))return s[1];try{return Bt(r,n,o)}catch(i){throw new Error(`${e}: ${i.message}`,{cause:i})}}function fs({fields:e,toBody:t=r=>r},n,o,s){
let r=e.map((i,a)=>{let d=n[a].trim()!==jt(i,o)?void 0:i.key?s?.[i.key]:s;return[i.key,d??zr(i,n[a])]});return t(e[0].key?{...s,...Object.fromEntries(r)}:r[0][1])}var hs=Object.values(xn).flat(),Gr={TOPIC:"topic",NAMESPACE:"namespace",BROKER:"region"},et=e=>b(e,{isExact:!0}),$s=(e,t,{quota:n})=>`${e}/${t}${n?`?backlogQuotaType=${n}`:""}`;async function Jr(e,t,n){let o=`admin/v2/namespaces${D(e)}`,s=await et(o),r=hs.map(async i=>{if(!i.namespace)return[];let{quota:a,isPerRegion:c,unset:d,namespace:[u,m]}=i,f=a||c?s[m]?.[a??t]:s[m],p=f!=null&&f!==d;if(!p&&!n.has(i)){let $=await et(`${o}/${a?"backlogQuotaMap":u}?applied=true`);n.set(i,a?$[a]:$)}let h=i.method??
(u==="compactionThreshold"?"PUT":"POST"),g=p?f:n.get(i);return[{policy:i,path:$s(o,u,i),method:h,value:g,source:p?"namespace":"region"}]});return(await Promise.all(r)).flat()}async function Xr(e){let[t,n]=[`admin/v2/${P(e)}`,B(e)],[o,s,r]=await Promise.all([et(`${t}/policies?applied=true`),et(`${t}/backlogQuotaMap`),et(`admin/v2/namespaces${D(`${n?.tenant}/${n?.namespace}`)}/backlogQuotaMap`)]);return hs.flatMap(i=>{if(!i.topic)return[];let{quota:a,method:c="POST",topic:[d,u]}=i,{value:m,source:f}=o[u],
p={policy:i,path:$s(t,d,i),method:c,value:m,source:Gr[f]};return a?[{...p,value:m[a],source:s[a]?"topic":r[a]?"namespace":"region"}]:[p]})}function Qr(e,t){let{label:n,choices:o,scale:s,off:r}=e,i=jt(e,t);return l`
    <${H} label=${n} hint=${s&&`Enter ${s.example}${r?`, or \u201C${r[0]}\u201D`:""}.`}>
      ${o?l`<select name="field">${o.map(([,a])=>l`<option defaultSelected=${a===i}>${a}</option>`)}</select>`:l`<input name="field" defaultValue=${i} required ...${J} />`}
    <//>`}var gs=({deletesData:e})=>e&&l`<${x} tone="warn">The change applies immediately. A lower limit can delete stored messages.<//>`;function Kr({row:{policy:e,path:t,method:n,value:o},name:s,load:r,onClose:i}){let a=async c=>{let d=(await r()).find(u=>u.policy===e)?.value;await b(t,{method:n,body:fs(e,c.getAll("field").map(String),o,d)})};return l`
    <${oe} title="${e.title} of ${s}" verb="Save" run=${a} onClose=${i}>
      <p>${e.about}</p>
      ${e.fields.map(c=>Qr(c,o))}
      ${gs(e)}
    <//>`}function Yr({row:{policy:e,path:t,source:n},name:o,onClose:s}){return l`
    <${oe} title="Reset policy" verb="Reset" isDangerous run=${async()=>{await b(t,{method:"DELETE"})}} onClose=${s}>
      <p>This removes <strong>${e.title}</strong> from <bdi>${o}</bdi>, which then inherits the value of
        ${n==="topic"?" its namespace or region":" the region"}.</p>
      ${gs(e)}
    <//>`}var Zr=({policy:{fields:e},value:t})=>e.map(n=>l`<div>${e.length>1&&l`<span class="dim">${n.label}: </span>`}${jt(n,t)}</div>`);function _s({level:e,name:t,load:n}){let o=T(n,[t]),{dialog:s,open:r}=ce(o.reload),i=(d,u,m)=>l`<button aria-label="${u} ${d.policy.title}" onClick=${()=>r(m,{row:d,name:t,load:n})}>${u}</button>`,a=d=>[{title:d,cell:({policy:u})=>l`<strong>${u.title}</strong><p class="dim extra">${u.about}</p>`},{title:"Value",cell:Zr},{title:"Source",cell:({source:u})=>u===e?
l`<span class="tag own">this ${e}</span>`:l`<span class="dim">${u==="region"?"region default":u}</span>`},{title:"Actions",kind:"actions",cell:u=>l`${u.source===e&&i(u,"Reset",Yr)}${i(u,"Edit",Kr)}`}],c=([d,u])=>l`<${C} columns=${a(d)} rows=${o.data?.filter(m=>u.includes(m.policy))} />`;return l`
    <${M} of=${o} />
    ${o.data&&l`<div class="policies">${Object.entries(xn).map(c)}</div>`}
    ${s}`}function bs({caller:e,namespace:t}){let n=F(new Map).current;return l`<${_s} level="namespace" name=${t} load=${()=>Jr(t,e.region,n)} />`}var ys=({topic:e})=>l`<${_s} level="topic" name=${B(z(e))?.local} load=${()=>Xr(e)} />`;var ws=50,vs=new Map([["","All, by name"],["favourites","Favourites"],["backlog","Largest backlog"],["rateIn","Highest rate in"],["rateOut","Highest rate out"],["stored","Largest storage"]]),Ss=["backlog","rateIn","rateOut","producers","consumers","subscriptions","stored"];function On(e){let t=`favourites.${e.role??""}`,n=()=>Ce.get(t).split(`
`).filter(B),[o,s]=w(n),r=a=>{let c=n().filter(d=>d!==a);Ce.set(t,(o.includes(a)?c:[...c,a].sort()).join(`
`)),s(n())};return{names:o,star:a=>l`<button class="star" aria-label="Favourite ${a}" aria-pressed=${o.includes(a)}
    onClick=${()=>r(a)}>${o.includes(a)?"\u2605":"\u2606"}</button>`}}var Ue=e=>t=>t.sum?e(t.sum):l`<span class="dim" title="Not loaded">–</span>`,ei=(e,t)=>[{title:"Topic",kind:"wide",cell:n=>l`${e(n.name)}${be(n.name,t)}
      ${n.partitions?l` <span class="tag">${O(n.partitions,"partition")}</span>`:null}
      ${n.sum?.held?l` ${A("warn","Publishing blocked")}`:null}`},{title:"Backlog",kind:"number",cell:Ue(n=>l`<span class=${n.backlog?"strong":"dim"}>${y(n.backlog)}</span>`)},{title:"Slowest subscription",kind:"extra name",cell:n=>n.sum?.slowest?.[1]},{title:"In/s",kind:"number",cell:Ue(n=>L(n.rateIn))},{title:"Out/s",kind:"number extra",cell:Ue(n=>L(n.rateOut))},{title:"Producers",kind:"number extra",cell:Ue(n=>y(n.producers))},{title:"Consumers",kind:"number extra",cell:Ue(n=>y(n.consumers))},
{title:"Storage",kind:"number extra",cell:Ue(n=>E(n.stored))}];async function ti(e,t){let{sums:n,...o}=await hn(e,t.map(s=>s.name));return{...o,rows:t.map(s=>({...s,sum:n.get(s.name)}))}}async function ni(e,t,n){let{byNode:o,gaps:s}=await ue(e,String(new URLSearchParams({rank:t,search:n,limit:`${ws}`})));return{gaps:s,rows:await Wo(e,o,t,ws)}}function oi(){let e=_e(t=>location.hash=N("topic",{name:String(t.get("name")).trim()}));return l`
    <${j} title="Topics" />
    <${x} tone="idle">Your role has no permissions on a tenant or namespace. Enter the name of a topic that it may access.<//>
    <form class="tools" onSubmit=${e}>
      <input name="name" aria-label="Topic" placeholder="tenant/namespace/topic" required /><button class="primary">Open</button>
    </form>`}function En({caller:e,scope:t,query:n,isTab:o}){let[s,r]=[n.get("search")??"",n.get("after")??""],i=vs.has(n.get("order")??"")?n.get("order")??"":"",a=On(e),c=F(new Map).current,d=`${K}/topics${D(t)}?${new URLSearchParams({search:s,after:r})}`,u=T(async()=>i?null:b(d),[d,i]),m=a.names.filter(V=>V.includes(t&&`//${t}/`)&&V.toLowerCase().includes(s.trim().toLowerCase())),f=i==="favourites"?m.map(V=>({name:V})):u.data?.topics,h=T(async()=>f?ti(t,f):i?ni(t,i,s):void 0,[t,i,s,f],re),g=h.
data?.rows,$=T(async()=>o?null:Se(t),[t,u.data?.topics.length],q),S=()=>{let V=u.data.topics.at(-1).name;c.set(V,r),pe({after:V})},_=()=>[["topic",...Ss],...(g??[]).map(V=>[V.name,...Ss.map(le=>V.sum?.[le])])],v=i==="favourites"?"No favourites: click the star beside a topic.":i?"This value is zero for all loaded topics.":"No topics yet.",k=l`
    <${ke} label="Search topics" value=${s} />
    <select aria-label="Show" value=${i} onChange=${R(V=>pe({order:V,after:""}))}>
      ${[...vs].map(([V,le])=>l`<option value=${V}>${le}</option>`)}
    </select>
    <${Te} name="topics" rows=${_} />`,de=l`<${M} of=${{...h,error:u.error??h.error}} />`,he=l`
    ${g&&l`<${C} columns=${ei(a.star,o)} rows=${g} id=${V=>V.name}
      empty=${s?l`No topic matches “<bdi>${s}</bdi>”.`:v} />`}
    <footer>
      <span class="dim">Backlogs count entries. Rates are one-minute averages. A dash means that the topic is not loaded.</span>
      ${!i&&l`
        <button disabled=${!r} onClick=${()=>pe({after:c.get(r)??""})}>${!r||c.has(r)?"Previous":"First"}</button>
        <button disabled=${!u.data?.hasMore} onClick=${S}>Next</button>`}
    </footer>`;return o?l`<header><div class="tools">${k}</div></header>${de}${he}`:l`
    <${j} title="Topics" about=${$.data?O($.data.total,"topic"):"\xA0"}>
      ${k}
      <${Lt} caller=${e} scope=${t} />
      <${It} caller=${e} scope=${t} />
    <//>
    ${de}
    <section class="panel" hidden=${!g&&!r}>${he}</section>`}var ks=e=>e.scope===void 0?l`<${oi} />`:l`<${En} ...${e} />`;var si=({caller:e,namespace:t,query:n})=>l`<${En} caller=${e} scope=${t} query=${n} isTab />`,ri=({namespace:e,query:t})=>l`<${Rt} scope=${e} query=${t} isTab />`;async function ii(e){let[{byNode:t,gaps:n},o]=await Promise.all([ue(e,""),Se(e)]);return{gaps:n,topicCount:o.total,total:Re([...t.values()].map(s=>s.total))}}var ai=e=>Promise.all([b(`admin/v2/namespaces${D(e)}/replication`),b(`admin/v2/meridian/geo/homes${D(e)}`)]),ci=({regions:e,primary:t})=>l`
  <section class="panel facts" aria-label="Replication">
    <p><span class="dim">Regions</span> ${e.join(", ")}${e.length<2&&" (not replicated)"}</p>
    ${(e.length>1||t.home)&&l`<p><span class="dim">Primary region</span> ${Nt(t)}</p>`}
    ${t.changed_ms&&l`<p><span class="dim">Last changed</span> ${ie(t.changed_ms)}${t.by&&` by ${t.by}`}</p>`}
    ${e.length>1&&l`<a href=${N("regions")}>Replication status</a>`}
  </section>`;function li({namespace:e,isAdmin:t}){let n=T(()=>ii(e),[e],re),o=T(async()=>t?ai(e):null,[e],q),[s,r]=o.data??[];return n.data?l`
    <${M} of=${{data:{},error:n.error??o.error}} />
    <${Pt} ...${n.data} />
    ${s&&l`<${ci} regions=${s} primary=${r} />`}`:null}var ui=[{tab:"",title:"Topics",Tab:si},{tab:"subscriptions",title:"Subscriptions",Tab:ri},{tab:"policies",title:"Policies",Tab:bs,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:as,adminOnly:!0}];function Ts({caller:e,query:t}){let n=t.get("name")??"";if(!/^[^/]*[^/.][^/]*\/[^/]*[^/.][^/]*$/.test(n))return l`<${x} tone="bad">“${n}” is not a namespace name: use tenant/namespace.<//>`;let[o]=n.split("/"),s=e.isOperator||e.tenants.
includes(o),r=ui.filter(c=>s||!c.adminOnly),i=r.find(c=>c.tab===t.get("tab"))??r[0],a=s?l`<a href=${N("tenant",{name:o})}>${o}</a>`:o;return l`
    <${j} title=${n} about=${l`Namespace of tenant ${a}`}>
      <${It} caller=${e} scope=${n} />
    <//>
    <${li} namespace=${n} isAdmin=${s} />
    <section class="panel">
      <${xt} label="Namespace sections" view="namespace" name=${n} tabs=${r} shown=${i.tab} />
      <${i.Tab} caller=${e} namespace=${n} query=${t} />
    </section>`}var Mn=(e,t)=>e?.limit?Ot(e.usage,e.limit,`${t(e.usage)} of ${t(e.limit)}`):"",pi=[{title:"Node",cell:e=>l`<strong>${e.id}</strong> <span class="dim extra">${e.httpUrl.replace(/^\w+:\/\//,"")}</span> ${e.zone&&l`<span class="tag">${e.zone}</span>`}`},{title:"State",cell:e=>e.up?e.draining?A("warn","Draining"):A("good","Up"):A("bad","Down")},{title:"Raft role",kind:"extra",cell:e=>e.metadata==="none"?"":e.metadata},{title:"Disk",cell:e=>Mn(e.health?.disk,E)},{title:"Memory",kind:"extra",cell:e=>Mn(
e.health?.memory,E)},{title:"CPU cores",kind:"extra",cell:e=>Mn(e.health?.cpu,L)},{title:"Bundles",kind:"number extra",cell:e=>y(e.bundles)},{title:"Topics",kind:"number extra",cell:e=>e.health&&y(e.health.topics)},{title:"Connections",kind:"number extra",cell:e=>e.health&&y(e.health.connections)},{title:"Version",kind:"extra",cell:e=>e.health?.version}],di=[["underReplicated","warn","Under-replicated ledgers"],["entriesBelowAckQuorum","bad","Entries with fewer replicas than the ack quorum"],["w\
ithoutCopies","bad","Ledgers with entries that have no replica"],["inLimbo","warn","Ledgers in limbo (a node may be missing entries)"],["failedRepairs","warn","Failed repairs since the nodes started"],["repaired","good","Ledgers repaired since the nodes started"]];function xs(){let e=T(kt,[],q),{rows:t,ledgers:n}=e.data??{},o=[{title:"Metric",kind:"wide",cell:([,,s])=>s},{title:"Count",kind:"number",cell:([s,r])=>n?.(s)?A(r,y(n(s))):"0"}];return l`
    <${j} title="Nodes" about=${t&&`${t.filter(s=>s.up).length} of ${O(t.length,"node")} up`} />
    <${M} of=${e} />
    ${t&&l`
      <${Y} title="Nodes and disks"><${C} columns=${pi} rows=${t} /><//>
      <${Y} title="Ledgers">
        <${C} columns=${o} rows=${di} />
        <footer><span class="dim">A topic's Ledgers tab lists its ledgers and the nodes that store them.</span></footer>
      <//>`}`}var Nn={rateIn:"messagesIn",rateOut:"messagesOut",throughputIn:"bytesIn",throughputOut:"bytesOut"},Os=Object.keys(Nn);function mi(e,t){let n=Os.map(o=>{let s=t?e.total[Nn[o]]-t.total[Nn[o]]:-1,r=t?(e.takenAt-t.takenAt)/1e3:0;return[o,s>=0&&r>0?s/r:e.total[o]]});return Object.fromEntries(n)}var Pn=class{samples=[];#e=new Map;add(t,n){let o={at:t,backlog:0,rateIn:0,rateOut:0,throughputIn:0,throughputOut:0};for(let[s,r]of n){let i=this.#e.get(s),a=i?.reading.takenAt===r.takenAt?i.rates:mi(r,i?.reading);
this.#e.set(s,{reading:r,rates:a}),Os.forEach(c=>o[c]+=a[c]),o.backlog+=r.total.backlog}return this.samples=[...this.samples.filter(s=>t-s.at<=3e5),o],o}},tt=new Map;function Vt(e){let t=tt.get(e)??new Pn;tt.delete(e),tt.set(e,t);for(let n of[...tt.keys()].slice(0,-20))tt.delete(n);return t}var fi=3e4,Es=(e,t)=>[[e,"in"],[t,"out"]];function hi(e,t){let n=t**Math.floor(Math.log(Math.max(1,e))/Math.log(t)),o=n*10**Math.floor(Math.log10(Math.max(1,e/n)));return([1,2,5].find(s=>s*o>=e)??10)*o}function Cn({title:e,samples:t,lines:n,format:o}){let[s,r]=[t[0],t[t.length-1]],i=Math.max(fi,r.at-s.at),a=hi(1.05*Math.max(...t.flatMap(u=>n.map(([m])=>u[m]))),o===E?1024:1e3),c=u=>100-100*(r.at-u.at)/i,d=n.map(([u],m)=>{let f=h=>100-100*h[u]/a,p=t.map(h=>`${c(h)},${f(h)}`).join(" ");return l`<g class="line-${m}">
      <polyline class="before" points="0,${f(s)} ${c(s)},${f(s)}" />
      <polygon points="${c(s)},100 ${p} 100,100" /><polyline points=${p} />
      <polyline class="now" points="100,${f(r)} 100,${f(r)}" />
    </g>`});return l`
    <section class="panel chart" aria-label=${e}>
      <h2>${e}</h2>
      <div class="legend">
        ${n.map(([u,m],f)=>l`<span class="line-${f}"><strong>${o(r[u])}</strong> ${m}</span>`)}
      </div>
      <div class="plot">
        <span class="dim">${o(a)}</span>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true"><path d="M0,0H100M0,50H100M0,100H100" />${d}</svg>
      </div>
      <div class="axis dim"><span>${G(i)} ago</span>${c(s)>50&&l`<span>collecting samples…</span>`}<span>now</span></div>
    </section>`}var Ft=({samples:e})=>l`
  <div class="columns three">
    <${Cn} title="Messages per second" samples=${e} format=${L} lines=${Es("rateIn","rateOut")} />
    <${Cn} title="Bytes per second" samples=${e} format=${E} lines=${Es("throughputIn","throughputOut")} />
    <${Cn} title="Backlog" samples=${e} format=${L} lines=${[["backlog","entries"]]} />
  </div>`;var $i=92,nt=e=>e.isWell?e.connection.isUp?"good":"idle":"bad",An=({lag:e})=>e.messages?`${O(e.messages,"message")}, ${G(e.ageMs)}`:"None";function gi({connection:e,isWell:t}){return e.isUp?t?"Connected":"Stalled":t?"Idle":"Disconnected"}var _i=({connection:e,rateTo:t,rateFrom:n})=>e.isUp?`\u2192 ${L(t)}/s  \u2190 ${L(n)}/s`:"No connection";function qt({own:e,links:t}){let n=r=>100*(r+.5)/t.length,o=(r,i)=>({left:`${r}%`,top:`${i}%`}),s=t.map((r,i)=>l`
      <div class="label" style=${o(t.length>1?56:50,n(i))}>
        <strong>${r.lag.messages?An(r):"No backlog"}</strong>
        <span class="dim">${_i(r)}</span>
      </div>
      <div class="place ${nt(r)}" style=${o(86,n(i))}>
        <strong>${r.name}</strong><span class="state ${nt(r)}">${gi(r)}</span>
      </div>`);return l`
    <div class="map" role="group" aria-label="Map of regions">
      <div style=${{height:`${Math.max(1,t.length)*$i}px`}}>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          ${t.map((r,i)=>l`<path class=${nt(r)} d="M14,50 H20 C32,50 28,${n(i)} 42,${n(i)} H86" />`)}
        </svg>
        <div class="place own" style=${o(t.length?14:50,50)}><strong>${e}</strong><span class="dim">This region</span></div>
        ${s}
      </div>
    </div>`}var bi=8,yi=.9,wi=[{title:"Topic",kind:"wide",cell:e=>be(e.topic)},{title:"Subscription",kind:"name",cell:e=>e.name},{title:"Consumers",kind:"number extra",cell:e=>y(e.consumers)},{title:"Backlog",kind:"number",cell:e=>y(e.backlog)}];async function vi(e){let[{byNode:t,gaps:n},o,s]=await Promise.all([ue(e,""),At(e,bi),Se(e)]),[r,i]=[[...t.values()],Vt(e)];return i.add(Date.now(),t),{gaps:n.length?n:o.gaps,samples:i.samples,topicCount:s.total,total:Re(r.map(a=>a.total)),throttled:[...new Set(r.flatMap(
a=>a.throttled))],slowest:o.rows.filter(a=>a.backlog)}}function Si({total:e,throttled:t},n,o){let s=[];for(let{id:c,up:d,health:u}of o?.rows??[]){let m=u?.disk?u.disk.usage/u.disk.limit:0;d||s.push(["bad",`Node ${c} is down.`,"nodes"]),m>=yi&&s.push(["warn",`The disk of node ${c} is ${y(m*100)} % full.`,"nodes"])}let[r,i]=[o?.ledgers("withoutCopies"),o?.ledgers("underReplicated")];r&&s.push(["bad",`${O(r,"ledger")} with entries that have no replica.`,"nodes"]),i&&s.push(["warn",`${O(i,"under-rep\
licated ledger")}.`,"nodes"]);for(let c of n?.links??[])c.isWell||s.push(["bad",`Region ${c.name}: ${c.state}.`,"regions"]);e.held&&s.push(["warn",`Publishing is blocked on ${O(e.held,"topic or partition","topics or partitions")}.`,"topics"]);let a=`${t.slice(0,5).join(", ")}${t.length>5?", \u2026":""}`;return a&&s.push(["warn",`${O(t.length,"tenant is","tenants are")} throttled: ${a}.`,"tenants"]),s}function Ms({caller:e,scope:t}){let n=T(()=>vi(t),[t],re),o=T(async()=>t.includes("/")?null:Ke(t),
[t],q),s=T(async()=>t?null:kt(),[t],q);if(!n.data)return l`<${j} title="Overview" /><${M} of=${n} />`;let{samples:r,total:i,topicCount:a,slowest:c,gaps:d}=n.data,u=Si(n.data,o.data,s.data),m=[n,o,s].every(p=>p.data!==void 0&&!p.error)&&!d.length,f=s.data?.rows.filter(p=>p.up).length;return l`
    <${j} title="Overview" about="${t&&`${t} in `}${t?"region":"Region"} ${e.region}, Meridian ${e.version}">
      ${m&&!u.length&&A("good","Healthy")}
    <//>
    <${M} of=${{...n,error:n.error??o.error??s.error}} />
    ${u.map(([p,h,g])=>l`<${x} tone=${p}>${h} <a href=${N(g)}>See ${g}</a><//>`)}
    <div class="tiles">
      <${U} label="Topics" value=${y(a)} about="${y(i.loaded)} loaded" />
      <${U} label="Producers" value=${y(i.producers)} />
      <${U} label="Consumers" value=${y(i.consumers)} about=${O(i.subscriptions,"subscription")} />
      <${U} label="Storage" value=${E(i.stored)} about="in loaded topics" />
      ${s.data&&l`<${U} label="Nodes up" value="${f} of ${s.data.rows.length}" />`}
      ${o.data?.links.length?l`<${U} label="Replication backlog" value=${y(o.data.unreplicated.messages)} about="RPO ${G(o.data.unreplicated.ageMs)}" />`:null}
    </div>
    <${Ft} samples=${r} />
    <div class="columns">
      <${Y} title="Largest backlogs" tools=${l`<a href=${N("subscriptions")}>All subscriptions</a>`}>
        <${C} columns=${wi} rows=${c} id=${Be} empty="No subscription has a backlog." />
      <//>
      ${o.data?.links.length?l`
        <${Y} title="Regions" tools=${l`<a href=${N("regions")}>Details</a>`}>
          <${qt} own=${e.region} links=${o.data.links} />
        <//>`:null}
    </div>`}var Ns=({what:e,advice:t})=>`Blocked: ${e}. Remedy: ${t}.`;function Ps({namespace:{name:e,regions:t,home:n},own:o,onClose:s}){let[r,i]=w(t.find($=>$!==(n?.home??o))??o),[a,c]=w(!1),d=$=>b("ui/api/switchover",{method:"POST",body:{namespace:e,to:r,redeliver:a,...$}}),u=T(()=>d({dryRun:!0}),[r,a]),m=async()=>{let{outcome:$,obstacle:S,pauseMs:_=0,redelivered:v=0}=await d({dryRun:!1});if(S)throw new Error(`${e} was not switched over. ${Ns(S)}`);if($==="there")return`${r} was already the primary regio\
n of ${e}.`;let k=v?` ${O(v,"message")} will be redelivered.`:"";return`${r} is now the primary region of ${e}. It was unavailable for ${G(_)}.${k}`},{outcome:f,steps:p=[],obstacle:h,obstacles:g=h?[h]:[]}=u.data??{};return l`
    <${ae} title="Switch over ${e}" verb="Switch over" name=${e} isReady=${f==="would"} run=${m} onClose=${s}>
      <label>New primary region
        <select value=${r} onChange=${R(i)}>${t.map($=>l`<option value=${$}>${$}</option>`)}</select>
      </label>
      <label class="check"><input type="checkbox" checked=${a} onChange=${()=>c(!a)} />
        Do not wait for unacknowledged messages; they are redelivered (--redeliver)</label>
      <section class="plan" aria-label="Dry run">
        <header><h3>Dry run: nothing is changed yet</h3><button type="button" onClick=${u.reload}>Refresh</button></header>
        <${M} of=${u} />
        ${f==="there"&&l`<p>${r} is already the primary region.</p>`}
        <ol>${p.map($=>l`<li>${$}</li>`)}</ol>
        ${g.map($=>l`<${x} tone="warn">${Ns($)}<//>`)}
      </section>
    <//>`}var ki=[{title:"To region",kind:"strong",cell:e=>e.name},{title:"State",kind:"wide",cell:e=>l`${A(nt(e),e.state)}${e.advice&&l`<p class="dim">${e.advice}</p>`}`},{title:"Replication backlog",kind:"number extra",cell:An},{title:"Bytes",kind:"number extra",cell:e=>E(e.lag.bytes)}],Ti=[{title:"Topic",kind:"wide",cell:e=>l`${be(e.name)}${e.trouble&&l`<p class="dim">${e.trouble}</p>`}`},{title:"To region",cell:e=>e.region},{title:"Messages",kind:"number",cell:e=>y(e.messages)},{title:"Age",kind:"numb\
er extra",cell:e=>G(e.ageMs)}];function Cs({caller:e,scope:t,query:n}){let o=n.get("search")??"",s=T(()=>Ke(t),[t],re),r=T(async()=>o?Ke(t,o):null,[t,o],re),[i,a]=w(null),c=l`<${j} title="Regions" about="Replication from ${e.region} to other regions. For the opposite direction, open that region's console." />`;if(!s.data)return l`${c}<${M} of=${s} />`;let{links:d,unreplicated:u,localNamespaces:m}=s.data,{namespaces:f,hasMore:p}=r.data??s.data,h=d.flatMap(_=>_.laggingTopics.map(v=>({...v,region:_.
name}))),g=[{title:"Namespace",kind:"wide",cell:_=>Et(_.name)},{title:"Regions",kind:"extra",cell:_=>_.regions.join(", ")},{title:"Primary region",cell:_=>Nt(_.home)},{title:"Last changed",kind:"extra",cell:({home:_})=>_?.changed_ms&&`${ie(_.changed_ms)}${_.by?` by ${_.by}`:""}`}],$=_=>l`<button aria-label="Switch over ${_.name}" onClick=${()=>a(_)}>Switch over…</button>`;e.isOperator&&g.push({title:"Actions",kind:"actions",cell:$});let S=u.messages?`${O(u.messages,"message")} would be lost`:"\
no messages would be lost";return l`
    ${c}<${M} of=${s} />
    ${d.length>0&&l`<${x} tone=${u.messages&&d.some(_=>!_.isWell)?"warn":"idle"}>
      <strong>RPO ${G(u.ageMs)}.</strong> If ${e.region} failed now, ${S}.${m>0&&` This excludes ${O(m,"namespace")} without replication.`}<//>`}
    <${Y} title="Links">
      <${qt} own=${e.region} links=${d} />
      <${C} columns=${ki} rows=${d} empty=${l`No other region is registered: see <code>meridian admin clusters create</code>.`} />
    <//>
    <${Y} title="Replicated namespaces" tools=${l`<${ke} label="Search namespaces" value=${o} />`}>
      <${C} columns=${g} rows=${f} id=${_=>_.name} empty=${o?"No namespace matches.":"No namespace is replicated."} />
      ${p&&l`<footer><span class="dim">Showing the first ${f.length}. Search to see the others.</span></footer>`}
    <//>
    ${h.length>0&&l`<${Y} title="Largest replication backlogs">
      <${C} columns=${Ti} rows=${h.sort((_,v)=>v.messages-_.messages)} />
    <//>`}
    ${i&&l`<${Ps} namespace=${i} own=${e.region} onClose=${()=>a(null)} />`}`}var As=["rateIn","rateOut","backlog","stored","producers","consumers"],Rs=e=>e.value?e.used/e.value:1,Rn=({used:e,value:t,unit:n})=>Ot(e,t,n.startsWith("bytes")?`${E(e)} of ${E(t)}${n.slice(5)}`:`${y(e)} of ${y(t)} ${n}`);async function In(e){let[{byNode:t,gaps:n},{byNamespace:o}]=await Promise.all([ue(e,"tenants"),Se(e)]),s=new Map;for(let[i,a]of Object.entries(o)){let[c]=i.split("/");s.set(c,(s.get(c)??0)+a)}let r=[...Ae([...t.values()].map(i=>i.tenants))].map(([i,a])=>{let c=a.map(u=>u.throttling),
d=c.flatMap(u=>u.throttles).filter(u=>u.active);return{name:i,topicCount:s.get(i)??0,total:Re(a.map(u=>u.total)),isSuspended:c[0].suspended,quotas:Vo(c).sort((u,m)=>Rs(m)-Rs(u)),throttles:d,throttledBy:[...new Set(d.map(u=>u.limit))]}});return{gaps:n,byNamespace:o,rows:r.sort((i,a)=>a.throttledBy.length-i.throttledBy.length||St(i,a))}}function Ln({isSuspended:e,throttledBy:t,quotas:n}){return e?A("bad","Suspended"):t.length?A("warn",`Throttled: ${t.join(", ")}`):n.some(o=>o.near)?A("warn","Near \
quota"):A("good","OK")}function xi({quotas:e,throttles:t}){let n=e.find(o=>!t.length||t.some(({limit:s})=>s===o.limit&&o.near));return n?Rn(n):t.length?`${t[0].value} (${t[0].owner})`:l`<span class="dim">No quota</span>`}var Oi=[{title:"Tenant",kind:"wide",cell:e=>l`<a class="name" href=${N("tenant",{name:e.name})}>${e.name}</a>`},{title:"State",cell:Ln},{title:"Closest limit",kind:"extra",cell:xi},{title:"Topics",kind:"number extra",cell:e=>y(e.topicCount)},{title:"In/s",kind:"number",cell:e=>L(
e.total.rateIn)},{title:"Out/s",kind:"number extra",cell:e=>L(e.total.rateOut)},{title:"Backlog",kind:"number extra",cell:e=>y(e.total.backlog)},{title:"Storage",kind:"number extra",cell:e=>E(e.total.stored)}];function Is({scope:e,query:t}){let n=t.get("search")??"",o=T(()=>In(e),[e],q),s=o.data?.rows.filter(i=>i.name.toLowerCase().includes(n.trim().toLowerCase())),r=()=>[["tenant","topics","bites",...As],...(s??[]).map(i=>[i.name,i.topicCount,i.throttledBy.join(" "),...As.map(a=>i.total[a])])];
return l`
    <${j} title="Tenants" about=${o.data&&`${O(o.data.rows.length,"tenant")}. Rates, backlogs and storage cover loaded topics.`}>
      <${ke} label="Search tenants" value=${n} /><${Te} name="tenants" rows=${r} />
    <//>
    <${M} of=${o} />
    ${s&&l`<section class="panel">
      <${C} columns=${Oi} rows=${s} id=${i=>i.name} empty="No tenant matches." />
    </section>`}`}var Ei=[{title:"Namespace",kind:"wide",cell:e=>Et(e.name)},{title:"Topics",kind:"number",cell:e=>y(e.topics)}],Mi=[{title:"Quota",cell:e=>e.limit},{title:"Usage",kind:"wide",cell:Rn}],Ni=[{title:"Limit",kind:"wide",cell:e=>l`<strong>${e.limit}</strong> of ${e.owner}: ${e.value}<p class="dim">${e.remedy}</p>`},{title:"State",cell:e=>e.active?A("warn","Throttled"):A("idle","Ended")},{title:"Node",kind:"number extra",cell:e=>e.node},{title:"Since",kind:"extra",cell:e=>ie(e.since)},{title:"Events",kind:"\
number extra",cell:e=>y(e.times)},{title:"Longest wait",kind:"number extra",cell:e=>G(e.longestWaitMs)}],Ht=(e,t,n="")=>({title:e,kind:`number ${n}`,cell:o=>l`<span class="dim extra">${y(o[`msg${t}`])} · </span>${E(o[`bytes${t}`])}`}),Pi=[{title:"Namespace",kind:"wide",cell:e=>l`${e.namespace} ${e.deleted&&l`<span class="tag">deleted</span>`}`},Ht("Published","In"),Ht("Delivered","Out","extra"),Ht("From other regions","ReplicatedIn","extra"),Ht("To other regions","ReplicatedOut","extra"),{title:"\
Storage",kind:"number",cell:e=>E(e.storedBytes)}];function Ci({name:e}){let n=T(()=>b(`admin/v2/tenants/${encodeURIComponent(e)}/usage`).catch(o=>{if(o instanceof Q&&o.status===404)return null;throw o}),[e],q);return n.data?l`<${Y} title="Total usage">
    <${C} columns=${Pi} rows=${n.data.namespaces} empty="No usage recorded yet." />
  <//>`:n.error&&l`<${M} of=${n} />`}async function Ai(e){if(!/^[^/]*[^/.][^/]*$/.test(e))throw new Error(`\u201C${e}\u201D is not a tenant name.`);let t=`admin/v2/tenants/${encodeURIComponent(e)}`,[n,o,{byNode:s},{rows:r,gaps:i,byNamespace:a}]=await Promise.all([b(t),b(`admin/v2/namespaces/${encodeURIComponent(e)}`),ve(`${t}/throttling`),In(e)]),c=[...s].flatMap(([u,m])=>m.throttles.map(f=>({...f,node:u}))),d=o.map(u=>({name:u,topics:a[u]??0}));return{record:n,namespaces:d,throttles:c,gaps:i,row:r.
at(0)}}function Ri(e){return Array.isArray(e)?e.join(", ")||"none":typeof e=="object"&&e?Object.entries(e).map(t=>t.join(" ")).join(", "):String(e)}function Ls({caller:e,query:t}){let n=t.get("name")??"",o=T(()=>Ai(n),[n],q),{record:s,namespaces:r,throttles:i,row:a}=o.data??{};return l`
    <${j} title=${n} about=${a&&Ln(a)}>
      <a class="button" href=${N("topics",{search:`${n}/`})}>View topics</a>
      <${Lt} caller=${e} scope=${n} />
    <//>
    <${M} of=${o} />
    ${a&&l`
      <${Pt} total=${a.total} topicCount=${a.topicCount} />
      <${Y} title="Namespaces"><${C} columns=${Ei} rows=${r} empty="No namespaces yet." /><//>
      <${Y} title="Throttling"><${C} columns=${Ni} rows=${i} empty="Not throttled in the last five minutes." /><//>
      <${Ci} name=${n} />
      <div class="columns">
        <${Y} title="Quotas"><${C} columns=${Mi} rows=${a.quotas} empty="No tenant quotas are set." /><//>
        <${Y} title="Configuration"><dl>${Object.entries(s).map(([c,d])=>l`<dt>${c}</dt><dd>${Ri(d)}</dd>`)}</dl><//>
      </div>`}`}var Ii=100,Li=1e5,Bi=new Set(["null","boolean","int","long","float","double","bytes","string"]),Di=new TextDecoder("utf-8",{fatal:!0,ignoreBOM:!0}),st=e=>Array.from(e,t=>t.toString(16).padStart(2,"0")).join(""),Ui=e=>Number.isSafeInteger(Number(e))?Number(e):String(e),Dn=e=>[6,7,8,9].map(t=>Number(e.toPrecision(t))).find(t=>Math.fround(t)===e)??e;function ji(e,t){let n=BigInt.asIntN(e.length*8,BigInt(`0x0${st(e)}`)),o=String(n<0?-n:n).padStart(t+1,"0");return`${n<0?"-":""}${t?`${o.slice(0,-t)}.${o.
slice(-t)}`:o}`}function Vi({logicalType:e,scale:t=0},n){return n instanceof Uint8Array?e==="decimal"&&n.length<=64&&t<=200?ji(n,t):`0x${st(n)}`:typeof n!="number"?n:e==="date"?ee(n*864e5).split("T")[0]:e==="timestamp-millis"?ee(n):e==="timestamp-micros"&&n>=0?ee(Math.floor(n/1e3)).replace("Z",`${String(n%1e3).padStart(3,"0")}Z`):Number.isFinite(n)?n:String(n)}function ot(e,t,n){if(Array.isArray(e))return e.forEach(s=>ot(s,t,n));if(typeof e!="object"||!e)return;if(e.name){let s=e.namespace??t,r=e.
name.includes(".")||!s?e.name:`${s}.${e.name}`;t=r.slice(0,Math.max(0,r.lastIndexOf("."))),n.set(r,{type:e,space:t})}let o=(e.fields??[]).map(s=>s.type);ot([e.type,e.items,e.values,...o],t,n)}var Bn=class{at=0;values=0;constructor(t,n){this.bytes=t,this.named=n,this.spaces=new Map([...n.values()].map(({type:o,space:s})=>[o,s]))}take(t){if(!(t>=0&&this.at+t<=this.bytes.length))throw new Error("it ends too early");return this.bytes.slice(this.at,this.at+=t)}long(){for(let[t,n]=[0n,0n];n<70n;n+=7n){
let[o]=this.take(1);if(t|=BigInt(o&127)<<n,o<128)return t>>1n^-(t&1n)}throw new Error("a number has no end")}choose(t){let n=Number(this.long());if(!(n in t))throw new Error(`there is no choice ${n}`);return t[n]}blocks(t){let n=[];for(let o=this.long();o!==0n;o=this.long()){o<0&&this.long();for(let s=Math.abs(Number(o));s>0;s--)n.push(t())}return n}read(t,n,o){if(o>Ii||++this.values>Li)throw new Error("it has more values than are shown");if(Array.isArray(t))return this.read(this.choose(t),n,o+1);
if(typeof t!="string")return Vi(t,this.plain(t,this.spaces.get(t)??n,o+1));if(Bi.has(t))return this.read({type:t},n,o);let s=this.named.get(`${n}.${t}`)??this.named.get(t);if(!s)throw new Error(`the schema has no type ${t}`);return this.read(s.type,n,o)}plain(t,n,o){let s=r=>this.read(r,n,o);switch(t.type){case"null":return null;case"boolean":return this.take(1)[0]!==0;case"int":case"long":return Ui(this.long());case"float":return Dn(new DataView(this.take(4).buffer).getFloat32(0,!0));case"doubl\
e":return new DataView(this.take(8).buffer).getFloat64(0,!0);case"bytes":return this.take(Number(this.long()));case"string":return Di.decode(this.take(Number(this.long())));case"fixed":return this.take(t.size);case"enum":return this.choose(t.symbols);case"array":return this.blocks(()=>s(t.items));case"map":return Object.fromEntries(this.blocks(()=>[s("string"),s(t.values)]));case"record":case"error":return Object.fromEntries(t.fields.map(r=>[r.name,s(r.type)]));default:return s(t.type)}}},rt=e=>JSON.
parse(e.replace(/("(?:[^"\\]|\\[^])*"?)|\/\/[^\n\r]*|\/\*[^]*?(?:\*\/|$)|^\ufeff|\0/g,(t,n)=>n??" "));function Bs(e,t){let n=new Map;ot(e,"",n);let o=new Bn(t,n),s=o.read(e,"",0);if(o.at<t.length)throw new Error("bytes are left over");return s}var Ds=864e5,Fi=new TextDecoder("utf-8",{fatal:!0}),je=(e,t=0)=>Number(e.getBigInt64(t)),Un=e=>ee(je(e)),jn={BOOLEAN:[1,e=>e.getInt8(0)!==0],INT8:[1,e=>e.getInt8(0)],INT16:[2,e=>e.getInt16(0)],INT32:[4,e=>e.getInt32(0)],INT64:[8,e=>e.getBigInt64(0)],FLOAT:[4,e=>Dn(e.getFloat32(0))],DOUBLE:[8,e=>e.getFloat64(0)],DATE:[8,Un],TIME:[8,Un],TIMESTAMP:[8,Un],INSTANT:[12,e=>ee(je(e)*1e3+e.getInt32(8)/1e6)],LOCAL_DATE:[8,e=>ee(je(e)*Ds).split("T")[0]],LOCAL_TIME:[8,e=>ee(je(e)/1e6).slice(11,-1)],LOCAL_DATE_TIME:[
16,e=>ee(je(e)*Ds+je(e,8)/1e6).slice(0,-1)]},Us=Object.keys(jn),Vn=e=>Uint8Array.from(atob(e),t=>t.charCodeAt(0));function Wt(e,t){try{let n=new TextDecoder("utf-8",{fatal:!0}).decode(e,{stream:t});if(!/[^\P{Cc}\t\r\n]/u.test(n))return n}catch{}return`0x${st(e)}`}function qi({data:e,properties:t={}},n){let o=(r,i)=>{let a=JSON.parse(e)[r],c=typeof a=="string"?a:JSON.stringify(a);return js({type:t[`${r}.schema.type`]??"NONE",data:c},i)};if(t["kv.encoding.type"]==="SEPARATED")return o("value",n);let s=4+
Math.max(0,new DataView(n.buffer).getInt32(0));return`${o("key",n.slice(4,s))} \u2192 ${o("value",n.slice(s+4))}`}function js(e,t){if(e.type==="NONE"||e.type==="BYTES")return Wt(t);if(e.type==="JSON")return Fi.decode(t);if(e.type==="STRING")return new TextDecoder(e.properties?.__charset,{fatal:!0}).decode(t);if(e.type==="AVRO")return JSON.stringify(Bs(rt(e.data),t));if(e.type==="KEY_VALUE")return qi(e,t);if(!Object.hasOwn(jn,e.type))throw new Error("the console does not support this type");let[n,
o]=jn[e.type];if(t.length!==n)throw new Error(`it has ${t.length} bytes instead of ${n}`);return String(o(new DataView(t.buffer)))}function Ve(e,t){if(e.payload===null)return{text:"",note:"The value is null."};let n=Vn(e.payload);if(n.length<e.size)return{text:Wt(n,!0),note:`Showing the first ${E(n.length)} of ${E(e.size)}, undecoded.`};try{return{text:t?js(t,n):Wt(n)}}catch(o){return{text:Wt(n),note:`Cannot decode as ${t?.type}: ${o.message}.`}}}function Fe(e){try{return/^\s*[[{]/.test(e)&&!/[\d.]{16}/.
test(e)?JSON.stringify(JSON.parse(e),null,2):e}catch{return e}}var Vs=e=>new TextDecoder({fffe:"utf-16le",feff:"utf-16be"}[st(e.slice(0,2))]).decode(e);var Hi=50,Wi=2e3,zi=2e4,[Gi,Ji]=[50,2e3],[Xi,Qi]=[10,200],Ki=6,Jt=e=>`admin/v2/schemas/${P(e).replace(/^[^/]*\//,"")}`,fe=async e=>(await b(`${Jt(e)}/schemas`)).getSchemaResponses,Pe=(e,t,n)=>b(`${K}/messages/${P(e)}${t?`/${fn(t)}`:""}?${n}`);function Yi({key:e,property:t,text:n,from:o=-1/0,until:s=1/0},{publishTime:r,message:i,text:a}){let[c,...d]=t.split("="),u=new Map(Object.entries(i?.properties??{}));return r>=o&&r<=s&&(!e||i?.key===e)&&(!t||(d.length?u.get(c.trim())===d.join("=").trim():u.
has(c)))&&(!n||a.toLowerCase().includes(n.toLowerCase()))}function Zi({id:e,publishTime:t,producer:n,schemaVersion:o,sealed:s,messages:r},i,a){let c={id:e,partition:a,publishTime:t,producer:n};if(s)return[{...c,text:"",note:`The value cannot be shown: ${s}.`}];let d=o===null?i.at(-1):i.find(u=>u.version===o);return r.map(u=>({...c,id:u.index===null?e:`${e}:${u.index}`,message:u,schema:d,...Ve(u,d)}))}function zt(e,t){let[[n,o],[s,r]]=[e,t].map(i=>i.split(":").map(Number));return n<s||n===s&&o<r}
var Fn=class{buffer=[];hasMore=!0;fetched=0;#e="";#t;constructor(t,n){this.topic=t,this.filter=n}#n(){let t=async(s,r)=>{if(s===void 0)return"";let{ledgerId:i,entryId:a}=await b(`admin/v2/${P(this.topic)}/messageid/${Math.max(0,s)}`);return`${Math.max(0,i)}:${a+r}`},{from:n,until:o}=this.filter;return Promise.all([t(n,-1),t(o&&o+1,0)])}async fetch(t){let[n,o]=this.#t??=await this.#n(),[s,r,{source:i}]=[n||"0:-1",this.#e||o,this.filter],a={newest:r&&`before=${r}`,oldest:`after=${this.#e||s}`}[i],
c=a===void 0?i.slice(3):null,{entries:d,hasMore:u}=await Pe(this.topic,c,`limit=${t}&${a??`skip=${this.fetched}`}`);this.buffer=d,this.fetched+=d.length,this.#e=d.at(-1)?.id??this.#e;let m=i==="newest"?!zt(s,this.#e):o&&!zt(this.#e,o);this.hasMore=u&&d.length>0&&!m}},Gt=class{rows=[];scanned=0;isCancelled=!1;#e;#t;constructor(t,n){this.filter=n,this.#t=t.map(o=>new Fn(o,n))}get hasMore(){return this.#t.some(t=>t.hasMore||t.buffer.length>0)}async#n(){let{length:t}=this.#t,n=this.#t.filter(r=>r.hasMore&&
!r.buffer.length),o=async()=>{for(let r;!this.isCancelled&&(r=n.pop());){let i=Math.ceil((r.fetched?Ji:Gi)/t);try{await r.fetch(Math.min(Qi,Math.max(Xi,i)))}catch(a){if(t===1||!(a instanceof Q&&a.status===404))throw a;r.hasMore=!1}}},s=await Promise.allSettled(Array.from({length:Math.min(Ki,n.length)},o));for(let r of s)if(r.status==="rejected")throw r.reason}async more(){let t=this.#t,n=this.#e??=await fe(t[0].topic),o=this.filter.source==="newest",s=this.rows.length+Hi,r=this.scanned+Math.min(
zi,Wi*t.length),i=({buffer:[a]})=>a?o?-a.publishTime:a.publishTime:1/0;for(;this.hasMore&&!this.isCancelled&&this.rows.length<s&&this.scanned<r;){await this.#n();let a=t.reduce((m,f)=>i(f)<i(m)?f:m),c=a.buffer.shift();if(!c)break;let d=t.length>1?t.indexOf(a):void 0,u=Zi(c,n,d).filter(m=>Yi(this.filter,m));this.rows.push(...o?u.reverse():u),this.scanned++}}};var ea=["REAL_TOPIC","REAL_SUBSCRIPTION","ORIGIN_MESSAGE_ID","ORIGIN_MESSAGE_IDY_TIME","RECONSUMETIMES","DELAY_TIME"],ta=500,na=524288;function it(e){let t=e?.properties.REAL_TOPIC;return t===void 0?void 0:B(t.includes("/")?t:`public/default/${t}`)?.full??t}function oa(e,t){if(e.sealed)return"encrypted, chunked or damaged";if(e.messages.some(n=>z(it(n)??t)!==z(t)))return"from another topic";if(e.messages.some(n=>n.hasBinaryKey||n.payload===null))return"with an ordering key, a binary key or a nul\
l value"}var sa=({payload:e,key:t,properties:n,eventTime:o})=>({payloadBase64:e,key:t,properties:Object.fromEntries(Object.entries(n).filter(([s])=>!ea.includes(s))),eventTime:o&&ee(o)});async function ra(e,t,n){for(let o=0;o<n.length;){let s=[];for(let a=0;o<n.length&&s.length<ta&&(a+=JSON.stringify(n[o]).length,!(a>na&&s.length));o++)s.push(sa(n[o]));let i=(await b(`topics/${P(e)}`,{method:"POST",body:{schemaVersion:t,messages:s}})).messagePublishResults.find(a=>a.errorCode);if(i)throw new Error(
`${e} did not take a message: ${i.errorMsg}`)}}function ia(e,t,n){let o=t.find(s=>s.version===e.schemaVersion);if(!(!o||o.type==="NONE"))return n.findLast(s=>s.type===o.type&&s.data===o.data)?.version??null}async function Fs({topic:e,subscription:t,backlog:n,target:o},s,r){if(/^\.\.?$/.test(t))throw new Error("A browser cannot acknowledge on this subscription: use another.");let[i,a]=await Promise.all([fe(e),fe(o)]),c=`topics/${P(e)}/subscription/${encodeURIComponent(t)}/ack`;for(let[d,u]=[0,0];d<
n&&r();){let{entries:m}=await Pe(e,t,`whole&skip=${u}&limit=${Math.min(100,n-d)}`);if(!m.length)break;d+=m.length;let f=[];for(let p of m){let h=ia(p,i,a),g=oa(p,o)??(h===null?"with a schema that the topic does not have":"");g||h===null?(s.left.set(g,(s.left.get(g)??0)+Math.max(1,p.messages.length)),u++):f.length&&f[f.length-1].version===h?f[f.length-1].entries.push(p):f.push({version:h,entries:[p]})}for(let p of f){let h=p.entries.flatMap(g=>g.messages);await ra(o,p.version,h),await b(c,{method:"\
POST",body:{messageIds:p.entries.map(g=>g.id)}}),s.moved+=h.length}}}var aa=100,ca=500,Hs=new TextEncoder,la=new Map([["date",86400000000000n],["timestamp-millis",1000000n],["timestamp-micros",1000n]]);function Ws(e){let t=new Map;ot(e,"",t);let n=new Map([...t.values()].map(({type:o,space:s})=>[o,s]));return function o(s,r){return typeof s=="string"?t.get(`${r}.${s}`)??t.get(s)??{type:{type:s},space:r}:typeof s.type=="object"?o(s.type,r):{type:s,space:n.get(s)??r}}}function at(e){let t=[],n=BigInt(e)<<1n^BigInt(e)>>63n;for(;n>0x7fn;n>>=7n)t.push(Number(n&0x7fn)|
128);return[...t,Number(n)]}var qn=e=>[at(e.length),e],qs=e=>e.length?[at(e.length),e,0]:0,Hn=e=>typeof e=="object"&&e!==null&&!Array.isArray(e),Wn=e=>typeof e=="bigint"||Number.isSafeInteger(e);function ua({logicalType:e},t){if(Wn(t)||typeof t=="string"&&/^-?\d+$/.test(t))return BigInt(t);let n=la.get(e),o=typeof t=="string"&&/^\d{4}-\d\d-\d\d/.test(t)?Date.parse(t):NaN;if(!n||Number.isNaN(o))return;let s=/\.\d{3}(\d{1,3})/.exec(t)?.[1].padEnd(3,"0")??0;return(BigInt(o)*1000000n+BigInt(s)*1000n)/
n}function pa({logicalType:e,scale:t=0,size:n},o){let s=/^0x((?:[\da-f]{2})*)$/i.exec(o)?.[1]??(o===""?"":void 0),[,r,i=""]=/^(-?\d+)(?:\.(\d+))?$/.exec(o)??[];if(e==="decimal"&&r&&i.length<=t){let a=BigInt(r+i.padEnd(t,"0")),c=n??1;for(;BigInt.asIntN(c*8,a)!==a;)c++;s=BigInt.asUintN(c*8,a).toString(16).padStart(c*2,"0")}return s===void 0?void 0:Uint8Array.from(s.match(/../g)??[],a=>parseInt(a,16))}function zs(e,t){switch(e.type){case"null":return t===null?[]:void 0;case"boolean":return typeof t==
"boolean"?Number(t):void 0;case"int":case"long":{let n=ua(e,t);return n!==void 0&&BigInt.asIntN(e.type==="int"?32:64,n)===n?at(n):void 0}case"float":case"double":return typeof t=="number"||typeof t=="bigint"?new Uint8Array((e.type==="float"?Float32Array:Float64Array).of(Number(t)).buffer):void 0;case"string":return typeof t=="string"?qn(Hs.encode(t)):void 0;case"enum":return e.symbols.includes(t)?at(e.symbols.indexOf(t)):void 0;case"bytes":case"fixed":{let n=pa(e,t);return e.type==="bytes"?n&&qn(
n):n?.length===e.size?n:void 0}}}function da(e,t){return e.logicalType||e.type==="bytes"||e.type==="fixed"?t!==null:e.type==="long"?Wn(t)||Number.isInteger(t):!(e.type==="int"&&typeof t=="string")&&zs(e,t)!==void 0}function ma(e,t){return e.type==="enum"?`one of ${e.symbols.join(", ")}`:e.type==="long"&&Number.isInteger(t)?"a long, without a decimal point or an exponent":!e.logicalType&&(e.type==="bytes"||e.type==="fixed")?`${e.size??"any"} bytes in hexadecimal, such as "0x01ff"`:e.logicalType??
e.type}function fa(e,t){let n=typeof t=="string"&&!/^0x/.test(t)&&!e.some(s=>s.symbols),o=({type:s,logicalType:r})=>Wn(t)?s==="int"||s==="long":n&&s==="string"&&!r;return[...e.keys()].sort((s,r)=>Number(o(e[r]))-Number(o(e[s])))}function ha(e,t){let[n,...o]=Hn(t)?Object.keys(t):[],s=e.findIndex(({type:r,space:i})=>r.name?[r.name,`${i}.${r.name}`].includes(n):r.type===n);return s<0||o.length?[]:[[s,t[n]]]}function Gs(e,t,{checkOnly:n}={}){let o=Ws(e);function s(i,a,c,d,u){let{type:m,space:f}=o(i,
a),p=$=>new Error(d.length?`${d.join(".")}: ${$}`:$);if(d.length>aa)throw new Error("it is nested too deeply");let h=($,S,_)=>s($,f,S,[...d,String(_)]);if(Array.isArray(m)){let $,S=m.map(k=>o(k,f)),v=(u?[...m.keys()]:fa(S.map(k=>k.type),c)).map(k=>[k,c]);for(let[k,de]of n?v:[...v,...ha(S,c)])try{return[at(k),s(m[k],f,de,d,u)]}catch(he){(m[k]!=="null"||!$)&&($=he)}throw $}if(m.type==="array"&&Array.isArray(c))return qs(c.map(($,S)=>h(m.items,$,S)));if(m.type==="map"&&Hn(c))return qs(Object.keys(c).
map($=>[qn(Hs.encode($)),h(m.values,c[$],$)]));if(m.fields&&Hn(c)){let $=m.fields,S=Object.keys(c).find(_=>!$.some(v=>v.name===_));if(S!==void 0)throw p(`unknown field \u201C${S}\u201D`);return $.map(_=>{if(Object.hasOwn(c,_.name))return h(_.type,c[_.name],_.name);if(!("default"in _)&&![_.type].flat().includes("null"))throw p(`missing field \u201C${_.name}\u201D`);return s(_.type,f,_.default??null,[...d,_.name],!0)})}let g=n?da(m,c)?[]:void 0:zs(m,c);if(g===void 0)throw p(c===void 0?"missing val\
ue":`expected ${ma(m,c)}`);return g}let r=i=>typeof i=="number"?[i]:Array.isArray(i)?i.flatMap(r):[...i];return Uint8Array.from(r(s(e,"",t,[])))}function Js(e){let t=Ws(e),n=ca;function o(s,r,i){let{type:a,space:c}=t(s,r);if(--n<0||i.includes(a))return null;if(Array.isArray(a))return o(a.find(u=>u!=="null")??"null",c,i);if(a.type==="array")return[o(a.items,c,i)].filter(u=>u!==null);if(a.fields){let u=m=>[m.name,m.default??o(m.type,c,[...i,a])];return Object.fromEntries(a.fields.map(u))}if(a.type===
"fixed")return`0x${"00".repeat(Math.min(a.size,64))}`;let d={null:null,boolean:!1,string:"",bytes:"0x00",map:{},enum:a.symbols?.[0]};return Object.hasOwn(d,a.type)?d[a.type]:0}return o(e,"",[])}var zn=e=>btoa(Array.from(e,t=>String.fromCharCode(t)).join("")),Xt=e=>t=>{let n=e*8;if(!/^-?\d+$/.test(t)||BigInt.asIntN(n,BigInt(t))!==BigInt(t))throw new Error(`expected a ${n}-bit integer`);return new Uint8Array(BigInt64Array.of(BigInt(t)).buffer,0,e).reverse()},Xs=e=>t=>{if(!t||Number.isNaN(Number(t)))throw new Error("expected a number");return new Uint8Array(e.of(Number(t)).buffer).reverse()},Qs={BOOLEAN:e=>{if(e!=="true"&&e!=="false")throw new Error("expected true or false");return Uint8Array.
of(+(e==="true"))},INT8:Xt(1),INT16:Xt(2),INT32:Xt(4),INT64:Xt(8),FLOAT:Xs(Float32Array),DOUBLE:Xs(Float64Array)},Gn=({type:e,properties:t})=>e==="STRING"?/^utf-?8$/i.test(t?.__charset??"utf-8"):["JSON","AVRO",...Object.keys(Qs)].includes(e);function Ks({type:e,data:t}){try{return e==="AVRO"||e==="JSON"?JSON.stringify(Js(rt(t)),null,2):""}catch{return""}}function $a(e){try{return yt(e)}catch(t){throw new Error(`The value is not valid JSON: ${t.message}`,{cause:t})}}function Ys(e,t,n){if(t==="bas\
e64")return{payloadBase64:e.replace(/\s/g,"")};let o=t==="schema"?n?.type:void 0,s=t==="json"||o==="JSON"||o==="AVRO"?$a(e):void 0;if(!n||!o||o==="STRING"||o==="JSON"&&!n.data)return{payload:e};try{let r=Qs[o]?.(e.trim())??Gs(rt(n.data),s,{checkOnly:o==="JSON"});return o==="JSON"?{payload:e}:{payloadBase64:zn(r)}}catch(r){throw new Error(`The value does not match the schema: ${r.message}.`,{cause:r})}}var Qt=new EventTarget,ga=["STRING","JSON"];function _a(e){if(!e)return[["text","Text"],["json","JSON"],["base64","Binary (Base64)"]];let t=`${e.type} schema, version ${e.version}`,n=["base64",`Already encoded (Base64) for the ${t}`];return Gn(e)?[["schema",t],n]:[n]}function ba(e){let n=e.split(/\r?\n/).filter(o=>o.trim()).map(o=>{let[s,...r]=o.split("=");if(!s.trim()||!r.length)throw new Error(`The property \u201C${o}\u201D is not written as name=value.`);return[s.trim(),r.join("=").trim()]});
return Object.fromEntries(n)}async function ya(e,t,n){let o=t&&ga.includes(t.type),s=zn(new TextEncoder().encode(t?.data)),i={valueSchema:o?{type:t.type,schema:s,properties:t.properties}:void 0,schemaVersion:t?.version,messages:[n]},a=await b(`topics/${P(e)}`,{method:"POST",body:i}).catch(m=>{throw m instanceof Q&&t&&!o&&/SchemaValidationEnforced/.test(m.message)?new Error(`This topic enforces its schema, and the HTTP API cannot declare one of type ${t.type}. Use a Pulsar client. The server said\
: ${m.message}`):m}),[{errorCode:c,errorMsg:d,messageId:u}]=a.messagePublishResults;if(c)throw new Error(d);return u}function wa({topic:e,onClose:t}){let n=T(()=>fe(e),[e]),o=n.data?.at(-1),s=o&&!["NONE","BYTES"].includes(o.type)?o:void 0,r=_a(s),[i,a]=w(""),[c]=r.find(([h])=>h===i)??r[0],[d,u]=w(void 0),m=d??(s&&c==="schema"?Ks(s):""),f=e.startsWith("persistent:"),p=async h=>{let[g,$,S]=["key","properties","delay"].map(k=>String(h.get(k)??"")),_=await ya(e,s,{...Ys(m,c,s),key:g||void 0,properties:ba(
$),deliverAfterMs:S.trim()&&Bt(S,me)||void 0});if(Qt.dispatchEvent(new Event("published")),!f)return"Published. A non-persistent topic assigns no message ID.";let v=Number(_.split(":")[2]);return l`Published as <code>${_}</code>${v>=0&&` to partition ${v}`}.`};return l`
    <${oe} title="Publish to ${B(e)?.local}" verb="Publish" repeats isReady=${!!n.data} run=${p} onClose=${t}>
      ${n.error&&l`<${M} of=${n} />`}
      <${H} label="Format">
        <select value=${c} onChange=${R(a)}>${r.map(([h,g])=>l`<option value=${h}>${g}</option>`)}</select>
      <//>
      ${s&&!Gn(s)&&l`<${x} tone="idle">The console cannot encode values of this ${s.type} schema. Paste an encoded value, or use a Pulsar client.<//>`}
      <${H} label="Value" hint=${c==="schema"&&s?.type==="AVRO"&&"Enter JSON. It is checked against the schema and encoded as Avro."}>
        <textarea rows="6" autofocus ...${J} value=${m} onInput=${R(u)} />
      <//>
      <div class="pair">
        <${H} label="Key" hint="Optional. It selects the partition."><input name="key" ...${J} /><//>
        ${f&&l`<${H} label="Delay" hint="Optional. Only shared subscriptions wait."><input name="delay" placeholder="30 s" ...${J} /><//>`}
      </div>
      <${H} label="Properties"><textarea name="properties" rows="2" placeholder="name=value, one per line" ...${J} /><//>
    <//>`}function Zs({topic:e,reload:t}){let{dialog:n,open:o}=ce(t);return l`<button class="primary" onClick=${()=>o(wa,{topic:e})}>Publish…</button>${n}`}var Kt="redrive";async function va(e){for(let t of e){let n=it((await Pe(t,null,"limit=1")).entries[0]?.messages[0]);if(n)return z(n)}return""}function Sa({topic:e,parts:t,stats:n,onClose:o}){let s=Object.keys(n.subscriptions).filter($=>n.subscriptions[$].isDurable),[r,i]=w(s.includes(Kt)?Kt:s[0]??Kt),a=T(()=>va(t),[e]),[c,d]=w(void 0),[u,m]=w(0),f=F(!0);X(()=>()=>{f.current=!1},[]);let p=B((c??a.data??"").trim()),h=async()=>{if(!p||z(p.full)===z(e))throw new Error("The target must be a differen\
t topic.");if(!p.full.startsWith("persistent://"))throw new Error("The target must be a persistent topic.");let $={moved:0,left:new Map},S=()=>(m($.moved),f.current);try{let{partitions:v}=await b(`admin/v2/${P(p.full)}/partitions`);v||await b(`admin/v2/${P(p.full)}/stats`),await b(Qe(e,r),{method:"PUT",body:"earliest"}).catch(k=>{if(!(k instanceof Q&&k.status===409))throw k});for(let k of t){let{msgBacklog:de,consumers:he}=(await b(`admin/v2/${P(k)}/stats`)).subscriptions[r];if(he.length)throw new Error(
`Subscription ${r} has consumers: stop them, or choose another.`);await Fs({topic:k,subscription:r,backlog:de,target:p.full},$,S)}}catch(v){throw new Error(`${ne(v)} (${y($.moved)} redriven; the rest remain in the backlog.)`,{cause:v})}let _=[...$.left].map(([v,k])=>` Skipped: ${y(k)} ${v}.`);return`Redrove ${O($.moved,"message")} to ${p.full}.${_.join("")}`},g=$=>l`<option value=${$}>
    ${$} (${s.includes($)?`${y(n.subscriptions[$].msgBacklog)} in backlog`:"new, starts at the oldest message"})</option>`;return l`
    <${ae} title="Redrive dead letters" verb="Redrive" name=${p?.full.replace(/^persistent:\/\//,"")??"\u2026"}
      isReady=${!!p} run=${h} onClose=${o}>
      <p>Each message is published again and then acknowledged here. <strong>Every subscription</strong> of the target receives it again.
        Messages from another topic are skipped. Closing this dialog stops the redrive.</p>
      <label>Subscription
        <select value=${r} onChange=${R(i)}>${[...new Set([...s,Kt])].map(g)}</select>
      </label>
      <label>Target topic<input value=${c??a.data??""} placeholder="tenant/namespace/topic" onInput=${R(d)} /></label>
      ${a.error&&l`<${x} tone="bad">${a.error}<//>`}
      ${u>0&&l`<p role="status">${y(u)} redriven so far.</p>`}
    <//>`}function Yt(e){let[t,n]=w(!1);return l`<button onClick=${()=>n(!0)}>Redrive…</button>${t&&l`<${Sa} ...${e} onClose=${()=>{n(!1),e.reload()}} />`}`}var Jn=(e,t,n,o)=>b(`${Qe(e,t)}/${n}`,{method:"POST",body:o});function ka({topic:e,isWhole:t,name:n,onClose:o}){let[s,r]=w(t?"some":"all");return l`
    <${ae} title="Skip messages" verb="Skip" name=${n} run=${async a=>{let c=Number(a.get("entries"));return await Jn(e,n,s==="all"?"skip_all":`skip/${c}`),s==="all"?"The backlog was skipped.":`Skipped up to ${O(c,"entry","entries")}.`}} onClose=${o}>
      <p>Skipped messages count as acknowledged and are never delivered to this subscription. An entry is one message, or one batch.</p>
      <label>Messages to skip
        <select value=${s} onChange=${R(r)}>
          <option value="some" disabled=${!t}>The oldest entries${!t&&" (choose a partition first)"}</option>
          <option value="all">The whole backlog</option>
        </select>
      </label>
      ${s==="some"&&l`<label>Entries<input name="entries" type="number" min="1" max="1000000000" defaultValue="1" required /></label>`}
    <//>`}function Xn({topic:e,isWhole:t,name:n,id:o,onClose:s}){let[r,i]=w(o?"id":"time");return l`
    <${ae} title="Seek" verb="Seek" name=${n} run=${async c=>{if(r==="id"){let[d,u,m]=String(c.get("id")).split(":");await Jn(e,n,"resetcursor",{ledgerId:d,entryId:u,batchIndex:m})}else await Jn(e,n,`resetcursor/${r==="time"?Date.parse(String(c.get("time"))):0}`);return"The subscription was moved. Its consumers reconnect and continue from the new position."}} onClose=${s}>
      <p>Messages before the new position are skipped. Messages after it are delivered, even if they were acknowledged.</p>
      <label>To
        <select value=${r} onChange=${R(i)}>
          <option value="time">A time</option>
          <option value="earliest">The oldest stored message</option>
          <option value="id" disabled=${!t}>A message${!t&&" (choose a partition first)"}</option>
        </select>
      </label>
      ${r==="time"&&l`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
      ${r==="id"&&l`<label>Ledger:entry, or ledger:entry:index in a batch
        <input name="id" pattern="[0-9]+:[0-9]+(:[0-9]+)?" defaultValue=${o} required /></label>`}
    <//>`}function Ta({topic:e,name:t,onClose:n}){return l`
    <${ae} title="Delete the subscription" verb="Delete" name=${t} run=${()=>b(Qe(e,t),{method:"DELETE"}).then(()=>"The subscription was deleted.")} onClose=${n}>
      <p>Its cursor and backlog are lost. Deletion fails while consumers are connected.</p>
    <//>`}var er=e=>Mt(e.consumers.length,e.msgBacklog,e.blockedSubscriptionOnUnackedMsgs);function xa(e){let{"jms.selector":t,"jms.filtering":n}=e.subscriptionProperties??{};return l`<bdi>${e.name}</bdi> ${e.isReplicated&&l`<span class="tag">replicated</span>`}
    ${t&&n!=="false"&&l`<p class="dim">Filter: <code>${t}</code></p>`}
    <div class="phone">${er(e)}</div>`}function tr({topic:e,parts:t,stats:n,reload:o}){let[s,r]=w(null),i=()=>{r(null),o()},c=[{title:"Subscription",kind:"wide",cell:xa},{title:"Type",kind:"extra",cell:u=>u.type==="None"?"":u.type},{title:"State",kind:"extra",cell:er},{title:"Backlog",kind:"number strong",cell:u=>y(u.msgBacklog)},{title:"Unacked",kind:"number extra",cell:u=>y(u.unackedMessages)},{title:"Delayed",kind:"number extra",cell:u=>y(u.msgDelayed)},{title:"Out/s",kind:"number extra",cell:u=>L(
u.msgRateOut)},{title:"Last ack",kind:"extra",cell:u=>ie(u.lastAckedTimestamp)},{title:"Actions",kind:"actions",cell:({name:u,isDurable:m})=>m&&e.startsWith("persistent:")&&l`
      <a class="button" aria-label="Peek ${u}" href=${N("topic",{name:e,tab:"messages",source:`of:${u}`})}>Peek</a>
      ${Object.entries({Skip:ka,Seek:Xn,Delete:Ta}).map(([f,p])=>l`
        <button aria-label="${f} ${u}" onClick=${()=>r({Action:p,name:u})}>${f}</button>`)}`}],d=Object.entries(n.subscriptions).map(([u,m])=>({...m,name:u}));return l`
    <${C} columns=${c} rows=${d} id=${u=>u.name} empty="No subscriptions." />
    ${s&&l`<${s.Action} topic=${e} isWhole=${t[0]===e} name=${s.name} onClose=${i} />`}`}var nr=["source","key","property","text","from","until"],Oa=300;function Ea(e,t){let[n,o,s,r,i,a]=nr.map(h=>t.get(h)??""),[c,d]=w({}),[u,m]=w(0),f=async h=>{d({scan:h,isBusy:!0});let g=await h.more().then(()=>{},ne);d($=>$.scan===h?{scan:h,error:g}:$)};X(()=>{let h={from:Date.parse(i)||void 0,until:Date.parse(a)+999||void 0},g=new Gt(e,{source:/^(oldest$|of:.)/.test(n)?n:"newest",key:o,property:s,text:r,...h});return f(g),()=>{g.isCancelled=!0}},[e[0],e.length,n,o,s,r,i,a,u]);let p=()=>m(h=>h+1);
return X(()=>(Qt.addEventListener("published",p),()=>Qt.removeEventListener("published",p)),[]),{...c,more:f,restart:p}}function Ma({query:e,subscriptions:t,restart:n}){let o=_e(i=>{let a=nr.map(c=>{let d=String(i.get(c));return[c,c==="property"?d.trim():d]});a.every(([c,d])=>d===(e.get(c)??""))?n():pe(Object.fromEntries(a))}),s=(i,a,c)=>l`<label>${a}<input name=${i} defaultValue=${e.get(i)??""} ...${c} /></label>`,r=[["","Newest first"],["oldest","Oldest first"],...t.map(i=>[`of:${i}`,`Backlog \
of ${i}`])];return l`
    <form class="filters" onSubmit=${o}>
      <label>Source
        <select name="source">
          ${r.map(([i,a])=>l`<option value=${i} defaultSelected=${i===e.get("source")}>${a}</option>`)}
        </select>
      </label>
      ${s("key","Key")}${s("property","Property",{placeholder:"name=value"})}${s("text","Value contains")}
      ${s("from","From",{type:"datetime-local",step:1})}${s("until","Until",{type:"datetime-local",step:1})}
      <button class="primary">Search</button>
    </form>`}function Na({row:{id:e,partition:t,publishTime:n,producer:o,message:s,schema:r,text:i,note:a},subscriptions:c,onSeek:d,onClose:u}){let m=[["Partition",t?.toString()],["Published",Le(n)],["Producer",o],["Event time",s?.eventTime&&Le(s.eventTime)],["Key",s?.key],["Size",s&&E(s.size)],["Schema",r&&`${r.type}, version ${r.version}`]].filter(([,h])=>h),f=h=>l`<dl>${h.map(([g,$])=>l`<dt>${g}</dt><dd>${$}</dd>`)}</dl>`,p=Object.entries(s?.properties??{});return l`
    <${yn} title="Message ${e}" onClose=${u}>
      ${f(m)}
      ${p.length>0&&l`<h3>Properties</h3>${f(p)}`}
      ${a&&l`<${x} tone="idle">${a}<//>`}
      ${i&&l`<pre tabindex="0" aria-label="Value">${Fe(i)}</pre>`}
      <footer>
        ${c.length>0&&l`
          <form class="tools" onSubmit=${_e(h=>d(String(h.get("name"))))}>
            <select name="name" aria-label="Subscription">${c.map(h=>l`<option value=${h}>${h}</option>`)}</select>
            <button>Seek to here…</button>
          </form>`}
        <button onClick=${wn}>Close</button>
      </footer>
    <//>`}function Qn({rows:e}){let t=({id:o,partition:s,publishTime:r,producer:i,message:a,text:c})=>[o,ee(r),i,a?.key,JSON.stringify(a?.properties),c,s],n=["id","published","producer","key","properties","value","partition"];return l`<${Te} name="messages" rows=${()=>[n,...e.map(t)]} />`}function Kn({rows:e,parts:t,subscriptions:n,empty:o}){let{dialog:s,open:r}=ce(),i=c=>{r(Na,{row:c,subscriptions:n,onSeek:u=>r(Xn,{topic:t[c.partition??0],isWhole:!0,name:u,id:c.id})})},a=[{title:"Message ID",cell:c=>l`<button class="link" aria-label="Message ${c.
id}" onClick=${()=>i(c)}>${c.id}</button>`},...t.length>1?[{title:"Partition",kind:"number extra",cell:c=>c.partition}]:[],{title:"Published",kind:"extra",cell:c=>Le(c.publishTime)},{title:"Key",kind:"name extra",cell:c=>c.message?.key},{title:"Value",kind:"value",cell:c=>c.text.slice(0,Oa)||l`<span class="dim">${c.note}</span>`},{title:"Size",kind:"number extra",cell:c=>c.message&&E(c.message.size)}];return l`<${C} columns=${a} rows=${e} empty=${o} />${s}`}function or(e){let{parts:t,stats:n,query:o}=e,
{scan:s,isBusy:r,error:i,more:a,restart:c}=Ea(t,o),d=Object.keys(n.subscriptions).filter(h=>n.subscriptions[h].isDurable),u=s?.rows??[],m=O(s?.scanned??0,"entry","entries"),f=`${O(u.length,"message")} in ${m}${t.length>1?` of ${y(t.length)} partitions`:""}`,p=s?.hasMore?`No match in the first ${m}. Load more to continue the search.`:"No messages found.";return l`
    <${Ma} key=${String(o)} query=${o} subscriptions=${d} restart=${c} />
    ${i&&l`<${x} tone="bad">${i}<//>`}
    <${Kn} key="table ${o}" rows=${u} parts=${t} subscriptions=${d}
      empty=${r||!s?"Loading\u2026":i?"":p} />
    <footer>
      <span class="dim" role="status">${r?"Loading\u2026":`${f}${s?.hasMore?"; there are more":""}.`}</span>
      ${u.some(h=>it(h.message))&&l`<${Yt} ...${e} />`}
      <${Qn} rows=${u} />
      <button disabled=${r||!s?.hasMore} onClick=${()=>s&&a(s)}>Load more</button>
    </footer>`}var Yn=["AVRO","JSON","PROTOBUF","PROTOBUF_NATIVE","KEY_VALUE"],Pa='{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}';function Ca({topic:e,versions:t,onClose:n}){let o=t.at(-1),[s,r]=w(o?.type??"AVRO"),[i,a]=w(Fe(o?.data??"")),c=Yn.includes(s),d=async f=>{let p=f.currentTarget.files?.[0];p&&a(Vs(new Uint8Array(await p.arrayBuffer())))},u=async()=>{let f=o&&i===Fe(o.data)?o.data:i,p={type:s,schema:c?f:s===o?.type?o.data:"",properties:s===o?.type?o.properties:{}},{version:h}=(await b(
`${Jt(e)}/schema`,{method:"POST",body:p})).version;return t.some(g=>g.version===h)?`This schema is already registered as version ${h}.`:`Registered version ${h}.`},m=new Set([...Yn,"STRING",...Us,s]);return l`
    <${oe} title="Upload schema" verb="Upload" run=${u} onClose=${n}>
      <${H} label="Type">
        <select value=${s} onChange=${R(r)}>${[...m].map(f=>l`<option value=${f}>${f}</option>`)}</select>
      <//>
      ${c&&l`
        <${H} label="Definition" hint="AVRO and JSON both take an Avro definition. It must pass the topic's compatibility check.">
          <textarea rows="14" required placeholder=${Pa} ...${J} value=${i} onInput=${R(a)} />
        <//>
        <${H} label="Load from a file"><input type="file" accept=".avsc,.json" onChange=${d} /><//>`}
    <//>`}function Aa({topic:e,versions:t,onClose:n}){let o=async()=>{await b(`${Jt(e)}/schema`,{method:"DELETE"})};return l`
    <${ae} title="Delete schema" verb="Delete" name=${B(z(e))?.local} run=${o} onClose=${n}>
      <p>This deletes ${O(t.length,"version")}. The topic then accepts any schema, including one that its consumers cannot read.</p>
    <//>`}function sr({topic:e}){let t=T(()=>fe(e),[e],q),[n,o]=w(""),{dialog:s,open:r}=ce(()=>(o(""),t.reload())),i=t.data??[],a=i.find(u=>String(u.version)===n)??i.at(-1),c=a&&[["Type",a.type],["Registered",Le(a.timestamp??0)],...Object.entries(a.properties??{})],d=u=>l`<option value=${u.version}>Version ${u.version}${u===i.at(-1)?" (latest)":""}</option>`;return l`
    <${M} of=${t} />
    ${t.data&&l`
      <header>
        <div>${a&&l`<select aria-label="Version" value=${a.version} onChange=${R(o)}>${i.toReversed().map(d)}</select>`}</div>
        <div class="tools">
          ${a&&l`<button onClick=${()=>r(Aa,{topic:e,versions:i})}>Delete schema…</button>`}
          <button onClick=${()=>r(Ca,{topic:e,versions:i})}>Upload schema…</button>
        </div>
      </header>
      ${c?l`<dl>${c.map(([u,m])=>l`<dt>${u}</dt><dd>${m}</dd>`)}</dl>`:l`<p class="empty">This topic has no schema.</p>`}
      ${a&&Yn.includes(a.type)&&l`<pre tabindex="0" aria-label="Schema definition">${Fe(a.data)}</pre>`}`}
    ${s}`}var qe="Values whose schema version could not be determined are shown undecoded. The Messages tab decodes stored messages.",Ra=87380;function Ia(e){let t=[0n],n=0n;for(let s of Vn(e))t[t.length-1]|=BigInt(s&127)<<n,n=s<128?0n:n+7n,s<128&&t.push(0n);let o=s=>{let r=t.findIndex((i,a)=>a%2===0&&i===BigInt(s<<3));return r<0?-1:Number(BigInt.asIntN(64,t[r+1]))};return{position:`${o(1)}:${o(2)}`,partition:o(3),index:o(4)}}function rr(e){let{position:t,partition:n,index:o}=Ia(e.messageId),r={id:o<0?t:`${t}\
:${o}`,partition:n<0?void 0:n,publishTime:Date.parse(e.publishTime),text:""},i=e.error??(e.encryptionContext?"it is encrypted":e.chunk&&"it is a chunk of a large message");if(i)return{position:t,row:{...r,note:`The value cannot be shown: ${i}.`}};let a=e.payload??"",c=a.length/4*3-a.slice(-2).replace(/[^=]/g,"").length,d={key:e.key??null,properties:e.properties,eventTime:Date.parse(e.eventTime)||null,size:c};return{position:t,row:{...r,message:d},value:{size:c,payload:a.slice(0,Ra)}}}function Zt({
row:e,value:t},n){if(!t)return e;let s=(n??[]).map(r=>({schema:r,...Ve(t,r)})).filter(r=>!r.note);return!n||s.some(({text:r})=>r!==s[0].text)?{...e,...Ve(t),note:qe}:s.length>1?{...e,text:s[0].text}:{...e,...s[0]??Ve(t,n.at(-1))}}var La=1e3,Ba=3e3,ct=class{#e=new Map;#t=0;#n=0;#o=0;get ms(){return performance.now()-this.#n<Ba?this.#o:0}record(t,n){let[o,s]=[this.#e.get(t),performance.now()];if(this.#o=this.ms,this.#n=s,o&&zt(n,o.position)){this.#o=Math.max(this.#o,s-o.at);return}o&&(this.#o=n===o.position?s-o.at:0),this.#e.delete(t),s>=this.#t&&!t.startsWith("non-persistent:")&&this.#r(t)}async#r(t){this.#t=1/0;let n=await b(`admin/v2/${P(t)}/lastMessageId`).catch(()=>null);n&&this.#e.set(t,{position:`${n.ledgerId}:${n.entryId}`,
at:performance.now()}),this.#t=performance.now()+La}};var Zn=500,Da=1e4,Ua=2e3,ja=16<<20,ir=1e3,Va=5e3,Fa=500,[qa,Ha]=[6,200],Wa=({type:e})=>e==="AVRO"||e==="KEY_VALUE",en=class{rows=[];received=0;isConnected=!1;isDeleted=!1;lag=new ct;warning="";error="";filter=()=>!0;#e=[];#t=0;#n;#o=[];#r=!1;#s;#d=0;#a=!1;#i={start:0,messages:0,bytes:0};constructor(t){this.topic=t}async connect(){try{await this.#l(),await this.#m()}catch(o){return this.#f(o),this.#p()}if(this.#a)return;let t=new URL(`../ws/v2/reader/${P(this.topic)}?messageId=latest&receiverQueu\
eSize=100`,location.href);t.protocol=t.protocol.replace("http","ws"),Z.get("token")&&t.searchParams.set("token",Z.get("token"));let n=this.#s=new WebSocket(t);n.onopen=()=>[this.isConnected,this.error]=[!0,""],n.onmessage=({data:o})=>this.#_(o),n.onclose=({reason:o})=>this.#b(o)}stop(){this.#a=!0,clearTimeout(this.#d),this.#u()}async#m(){let{partitions:t}=await b(`admin/v2/${P(this.topic)}/partitions`);(this.isDeleted||t!==(this.#n??t))&&(this.warning="The topic was recreated or repartitioned, s\
o the tail has restarted. Messages may be missing."),[this.#n,this.isDeleted]=[t,!1]}#f(t){let n=t instanceof Q&&t.status===404;this.error=n?"The topic no longer exists. The tail restarts if it is created again.":ne(t),n&&([this.isDeleted,this.warning]=[!0,""])}#c({partition:t}){return this.#n?`${this.topic}-partition-${t}`:this.topic}async#l(){this.#t=performance.now(),this.#e=await fe(this.topic)}#u(){this.#s&&(this.#s.onopen=this.#s.onmessage=this.#s.onclose=null),this.#s?.close(),[this.isConnected,
this.lag]=[!1,new ct]}#p(){this.#a||(this.#d=setTimeout(()=>this.connect(),this.error?3*ir:ir))}#h(t){this.received++,this.filter(t)&&this.rows.push(t)>Zn&&this.rows.shift()}async#$(){for(this.#r=!0;this.#o.length&&!this.#a;){let t=this.#o.splice(0),n=await this.#l().then(()=>this.#e,()=>{}),o=t.map(i=>Zt(i,n)),s=n?t.filter((i,a)=>o[a].note===qe):[],r=await this.#g(s);t.forEach((i,a)=>{let c=n?.find(({version:d})=>d===r.get(i));this.#h(c?Zt(i,[c]):o[a])}),await new Promise(i=>setTimeout(i,Fa))}this.#r=
!1}async#g(t){let n=new Map,o=async r=>{let i=t.filter(({row:p})=>this.#c(p)===r),[a,c]=i[i.length-1].position.split(":").map(Number),[d,u]=i[0].position.split(":").map(Number),m=Math.min(Ha,a===d?c+1-u:1/0),{entries:f}=await Pe(r,null,`limit=${m}&before=${a}:${c+1}`);for(let p of i)n.set(p,f.find(({id:h})=>h===p.position)?.schemaVersion)},s=[...new Set(t.map(({row:r})=>this.#c(r)))];return await Promise.allSettled(s.slice(0,qa).map(o)),n}#_(t){let[n,o]=[JSON.parse(t),performance.now()],s=rr(n);
if(this.#r||this.#e.some(Wa)?(this.#o.push(s),this.#r||this.#$()):(this.#h(Zt(s,this.#e)),o-this.#t>Va&&this.#l().catch(()=>{})),this.lag.record(this.#c(s.row),s.position),o-this.#i.start>1e3&&(this.#i={start:o,messages:0,bytes:0}),this.#i.bytes+=t.length,++this.#i.messages<Ua&&this.#i.bytes<ja&&this.lag.ms<Da)return this.#s?.send(JSON.stringify({messageId:n.messageId}));this.warning="Messages arrived faster than the console can show them, so some were skipped.",this.#u(),this.#p()}async#b(t){let n=this.
isConnected;if(this.#u(),n)this.warning=`The connection was interrupted${t&&` (${t})`}, so messages may be missing.`;else try{await this.#m(),await b(`topics/${P(this.topic)}?from=latest&max=1&wait=1`),this.error="The WebSocket connection failed. If there is a proxy, it must forward WebSocket requests for /ws/."}catch(o){this.#f(o)}this.#p()}};var za=250,Ga=2e3;function ar({isDeleted:e,isConnected:t,lag:n}){return e?["bad","Stopped"]:t?n.ms<Ga?["good","Live"]:["warn",`At least ${Math.floor(n.ms/1e3)} s behind`]:["warn","Connecting\u2026"]}var Ja=e=>t=>!e||[t.text,t.message?.key].some(n=>n?.toLowerCase().includes(e.toLowerCase()));function cr({topic:e,parts:t}){let n=dn(()=>new en(e),[e]),[,o]=w(""),[s,r]=w(""),[i,a]=w(null);X(()=>{n.connect();let f=setInterval(()=>o(String([n.received,ar(n),n.warning,n.error])),za);return()=>(clearInterval(
f),n.stop())},[n]),n.filter=Ja(s);let c=(i??n).rows.filter(n.filter).reverse(),d=()=>a(i?null:{rows:[...n.rows],received:n.received}),u=()=>{Object.assign(n,{rows:[],received:0,warning:""}),a(i&&{rows:[],received:0}),o("")},m=i?A("idle",`Paused, ${y(n.received-i.received)} new`):A(...ar(n));return l`
    <header>
      <span role="status">${m}</span>
      <div class="tools">
        <input class="filter" aria-label="Filter" placeholder="Key or value contains" ...${J} value=${s} onInput=${R(r)} />
        <button onClick=${d}>${i?"Resume":"Pause"}</button>
        <button onClick=${u}>Clear</button>
      </div>
    </header>
    ${n.error&&l`<${x} tone="bad">${n.error}<//>`}
    ${n.warning&&l`<${x} tone="warn">${n.warning}<//>`}
    ${c.some(f=>f.note===qe)&&l`<${x} tone="warn">${qe}<//>`}
    <${Kn} rows=${c} parts=${t} subscriptions=${[]} empty=${n.error?"":"Waiting for new messages\u2026"} />
    <footer>
      <span class="dim">${O(n.received,"message")} received. The newest ${Zn} are kept.</span>
      <${Qn} rows=${c} />
    </footer>`}var Xa=20,lr=[{title:"Address",kind:"extra",cell:e=>e.address.replace(/^\//,"")},{title:"Client",kind:"extra name",cell:e=>e.clientVersion},{title:"Connected",kind:"extra",cell:e=>ie(Date.parse(e.connectedSince))}],Qa=[{title:"Producer",kind:"wide",cell:e=>e.producerName},{title:"In/s",kind:"number",cell:e=>L(e.msgRateIn)},{title:"Bytes/s",kind:"number",cell:e=>E(e.msgThroughputIn)},{title:"Access",kind:"extra",cell:e=>e.accessMode},...lr],Ka=[{title:"Consumer",kind:"wide",cell:e=>l`${e.consumerName} ${e.
blockedConsumerOnUnackedMsgs&&A("warn","Blocked: too many unacked")}`},{title:"Subscription",kind:"name",cell:e=>e.subscription},{title:"Out/s",kind:"number",cell:e=>L(e.msgRateOut)},{title:"Unacked",kind:"number",cell:e=>y(e.unackedMessages)},{title:"Permits",kind:"number extra",cell:e=>y(e.availablePermits)},{title:"Last ack",kind:"extra",cell:e=>ie(e.lastAckedTimestamp)},...lr],eo=(e,t)=>t.exec(e.metadata??"")?.[1]??"",Ya=[{title:"Ledger",cell:e=>e.ledgerId},{title:"State",cell:e=>eo(e,/state=(\w+)/).
toLowerCase()},{title:"Replicas",kind:"wide",cell:e=>e.underReplicated?A("warn","Under-replicated"):eo(e,/writeQuorumSize=(\d+)/)},{title:"Nodes",cell:e=>[...new Set(e.metadata?.match(/\[.*?\]/g)?.join().match(/\d+/g))].join(", ")},{title:"Created",kind:"extra",cell:e=>e.metadata&&ie(Number(eo(e,/ctime=(\d+)/)))},{title:"Entries",kind:"number",cell:e=>y(e.entries)},{title:"Size",kind:"number",cell:e=>E(e.size)}],ur=e=>Object.entries(e.subscriptions).flatMap(([t,n])=>n.consumers.map(o=>({...o,subscription:t}))),
Za=({stats:e})=>l`<${C} columns=${Qa} rows=${e.publishers} empty="No producers are connected." />`,ec=({stats:e})=>l`<${C} columns=${Ka} rows=${ur(e)} empty="No consumers are connected." />`;function pr({parts:[e]}){let t=T(()=>b(`admin/v2/${P(e)}/internalStats?metadata=true`),[e]),n=(o,s)=>s||o.entries>0?o:{...o,entries:t.data.currentLedgerEntries,size:t.data.currentLedgerSize};return l`<${M} of=${t} />
    ${t.data&&l`<${C} columns=${Ya} rows=${t.data.ledgers.toReversed().map(n)} empty="No ledgers yet." />`}`}var tc=[{tab:"",title:"Subscriptions",Tab:tr,count:e=>Object.keys(e.subscriptions).length},{tab:"producers",title:"Producers",Tab:Za,count:e=>e.publishers.length},{tab:"consumers",title:"Consumers",Tab:ec,count:e=>ur(e).length},{tab:"messages",title:"Messages",Tab:or,persistentOnly:!0},{tab:"tail",title:"Live tail",Tab:cr},{tab:"schema",title:"Schema",Tab:sr},{tab:"policies",title:"Polici\
es",Tab:ys,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:cs,adminOnly:!0},{tab:"ledgers",title:"Ledgers",Tab:pr,persistentOnly:!0}],nc=e=>({takenAt:performance.now(),total:{rateIn:e.msgRateIn,rateOut:e.msgRateOut,throughputIn:e.msgThroughputIn,throughputOut:e.msgThroughputOut,messagesIn:e.msgInCounter,messagesOut:e.msgOutCounter,bytesIn:e.bytesInCounter,bytesOut:e.bytesOutCounter,backlog:Object.values(e.subscriptions).reduce((t,n)=>t+n.msgBacklog,0)}});async function oc(e){let t=z(e),
n=b(`admin/v2/${P(t)}/partitions`),{partitions:o}=await(t===e?n:n.catch(()=>({partitions:0}))),s=Array.from({length:o},(c,d)=>`${t}-partition-${d}`),r=o>0&&t===e,i=await b(`admin/v2/${P(e)}/${r?"partitioned-stats?perPartition=false":"stats"}`),a=Vt(e);return a.add(Date.now(),new Map([[0,nc(i)]])),{stats:i,samples:a.samples,all:s,parts:r?s:[e]}}function sc({stats:e,sample:t}){let n=e.oldestBacklogMessageAgeSeconds;return l`
    <div class="tiles">
      <${U} label="Rate in" value="${L(t.rateIn)}/s" about="${E(t.throughputIn)}/s" />
      <${U} label="Rate out" value="${L(t.rateOut)}/s" about="${E(t.throughputOut)}/s" />
      <${U} label="Backlog" value=${y(t.backlog)} about=${n>0&&`oldest ${G(n*1e3)} ago`} />
      <${U} label="Storage" value=${E(e.storageSize??0)} />
      ${Object.entries(e.replication).map(([o,s])=>l`
        <${U} label="Replication backlog to ${o}" value=${y(s.replicationBacklog??0)} about=${s.connected?"Connected":A("bad","Disconnected")} />`)}
    </div>`}function dr({caller:e,query:t}){let n=B(t.get("name")??""),o=n?.full??t.get("name")??"",{star:s}=On(e),[r,i]=w(re),a=T(()=>oc(o),[o],r),c=a.data?.parts.length??0;X(()=>i(Math.max(re,c*Xa)),[c]);let d=e.isOperator||e.tenants.includes(n?.tenant??""),u=tc.filter(v=>(d||!v.adminOnly)&&(n?.domain==="persistent"||!v.persistentOnly)),m=u.find(v=>v.tab===t.get("tab"))??u[0],{stats:f,samples:p=[],all:h=[],parts:g=[]}=a.data??{},$={topic:o,parts:g,stats:f,query:t,reload:a.reload},S=R(v=>location.
hash=N("topic",{name:v,tab:m.tab})),_=n&&`${n.tenant}/${n.namespace}`;return l`
    <${j} title=${l`<bdi>${n?.local??o}</bdi>`}
      about=${_&&l`${n?.domain} topic in <a href=${N("namespace",{name:_})}>${_}</a>`}>
      ${n&&s(h.length?z(o):o)}
      ${h.length>0&&l`
        <select aria-label="Partition" value=${o} onChange=${S}>
          <option value=${z(o)}>All ${O(h.length,"partition")}</option>
          ${h.map((v,k)=>l`<option value=${v}>Partition ${k}</option>`)}
        </select>`}
      ${f&&/-DLQ$|dead/i.test(z(n?.local??""))&&l`<${Yt} ...${$} />`}
      ${f&&l`<${Zs} ...${$} />`}
    <//>
    <${M} of=${a} />
    ${f&&l`
      ${f.publishingHeld&&l`<${x} tone="warn">${f.publishingHeld}<//>`}
      <${sc} stats=${f} sample=${p.at(-1)} />
      <section class="panel">
        <${xt} label="Topic sections" view="topic" name=${o} shown=${m.tab}
          tabs=${u.map(v=>({...v,badge:v.count&&y(v.count(f))}))} />
        ${m.Tab===pr&&g.length>1&&l`<${x} tone="idle">This is partition 0; choose another above.<//>`}
        <${m.Tab} ...${$} />
      </section>
      ${m.count&&l`<${Ft} samples=${p} />`}`}`}var rc=3e4,to=["auto","light","dark"],ic=[{view:"overview",title:"Overview",depth:2,Page:Ms},{view:"topics",title:"Topics",depth:2,Page:ks},{view:"topic",under:"topics",title:"Topic",depth:2,Page:dr},{view:"namespace",under:"topics",title:"Namespace",depth:2,Page:Ts},{view:"subscriptions",title:"Subscriptions",depth:2,Page:Rt},{view:"regions",title:"Regions",depth:1,Page:Cs},{view:"tenants",title:"Tenants",depth:1,Page:Is},{view:"tenant",under:"tenants",title:"Tenant",depth:1,Page:Ls},{view:"nod\
es",title:"Nodes",depth:0,Page:xs}];function tn(e,t,n=Xe){ge(()=>(n.addEventListener(e,t),()=>n.removeEventListener(e,t)),[])}function ac(){let[e,t]=w(!1);tn("offline",()=>t(!0)),tn("online",()=>t(!1));let n=T(()=>b("ui/api/build"),[e],e?1e3:rc).data,o=F(n);return o.current??=n,e?l`<${x} tone="bad">
      The server is not responding. This page reconnects automatically; if the node stays down, open another node's console.
    <//>`:n&&n!==o.current&&l`<${x} tone="warn">
    The server version has changed. <button onClick=${()=>location.reload()}>Reload the page</button>
  <//>`}function cc(){let[e,t]=w(document.documentElement.dataset.theme||"auto");return l`<button class="quiet" onClick=${()=>{let o=to[(to.indexOf(e)+1)%to.length];Ce.set("theme",document.documentElement.dataset.theme=o),t(o)}}>Theme: ${e}</button>`}function lc(e){let t=e.target.closest("input, select, textarea, dialog");if(e.key!=="/"||t||e.ctrlKey||e.metaKey)return;e.preventDefault();let n=document.querySelector("input[type=search]");n?n.focus():location.hash=N("topics")}function mr(e,t){let n=e.
isOperator?[""]:[...e.tenants,...e.namespaces];return{scopes:n,scope:n.includes(t)?t:n.at(0)}}function uc({caller:e,logOut:t}){let{view:n,query:o}=zo(),[s,r]=w(Z.get("scope")),{scopes:i,scope:a}=mr(e,s),c=a===""?0:a?.split("/").length??2,d=ic.filter(g=>g.depth>=c&&(a!==void 0||g.view.startsWith("topic"))),u=d.find(g=>g.view===n)??d[0],m=F(null),f=o.get("name");tn("keydown",lc,document),X(()=>{document.title=`${f??u.title} \xB7 ${e.region} \xB7 Meridian`,m.current?.focus({preventScroll:!0}),scrollTo(
0,0)},[u,f]);let p=R(g=>{Z.set("scope",g),r(g)}),h=g=>l`<a href=${N(g.view)} aria-current=${g.view===(u.under??u.view)?"page":void 0}>${g.title}</a>`;return l`
    <header class="top">
      <a class="brand" href=${N("overview")}><img src="icon.svg" alt="" />Meridian <span class="tag">${e.region}</span></a>
      <nav aria-label="Views">${d.filter(g=>!g.under).map(h)}</nav>
      <div class="tools">
        ${i.length>1&&l`
          <select aria-label="Tenant or namespace" value=${a} onChange=${p}>
            ${i.map(g=>l`<option value=${g}>${g}</option>`)}
          </select>`}
        <${cc} />
        ${e.role!==null&&l`<button class="quiet" onClick=${t}>Log out <bdi class="extra">${e.role}</bdi></button>`}
      </div>
    </header>
    <main ref=${m} tabindex="-1"><${u.Page} key="${a} ${f}" caller=${e} scope=${a} query=${o} /></main>`}async function pc(){let[e]=await Promise.all([b(`${K}/caller`),wt()]),{scope:t}=mr(e,Z.get("scope"));return t!==void 0&&ue(t,"").catch(()=>{}),e}function dc({logOut:e}){let t=T(pc,[]);return t.data?l`<${uc} caller=${t.data} logOut=${e} />`:l`<main><${M} of=${t} /></main>`}function mc(){let[e,t]=w(null);return tn("expired",({detail:o})=>{let s=Z.get("token")&&`Your session has ended: ${o}. Ent\
er a new token to continue.`;t(r=>r??s)}),l`
    <div class="banner"><${ac} /></div>
    ${e===null?l`<${dc} logOut=${()=>{Z.set("token",""),t("")}} />`:l`<${Yo} prompt=${e} onDone=${()=>t(null)} />`}`}document.documentElement.dataset.theme=Ce.get("theme");go(l`<${mc} />`,document.body);
