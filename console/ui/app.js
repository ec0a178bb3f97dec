// Generated from console/src by `npm run bundle`. Holds preact 11.3.0 (MIT) and htm 3.1.1 (Apache-2.0): see LICENSES.txt.
var O,Xt,fo,ce,$t,Fe,Qt,je,Zt,gt,_t,ho,Oe=Symbol.for("pv"),ze={},qe=[],$o=/^m(i|n|o|s|text|space)$/,en=Array.isArray,bt=qe.slice,he=Object.assign;function fe(e){e&&e.parentNode&&e.remove()}function tn(e,t,n){var o,r,s,a={},i=arguments.length;for(s in t)s=="key"?o=t[s]:s=="ref"&&typeof e!="function"?r=t[s]:a[s]=t[s];return i>2&&(a.children=i>3?bt.call(arguments,2):n),Me(e,a,o,r,null)}function Me(e,t,n,o,r){var s={type:e,props:t,key:n,ref:o,__k:null,__:null,__b:0,__e:null,__c:null,constructor:Oe,__v:r||++Xt,__i:-1,__u:0};return!r&&O.vnode&&O.vnode(s),s}function Ge(e){return e.children}function We(e,t){this.props=e,this.context=t,this.__g=0}function $e(e,t){if(t!=null){for(var n;t<e.__k.length;t++)if((n=e.__k[t])&&n.__e)return n.__e;if(typeof e.type!="function"||e.props.__P)return null}return e.__&&$e(e.__,e.__i+1)}function Yt(e){(8&e.__g||(e.__g|=8,ce.push(e),Fe++))&&$t==O.debounceRendering||(($t=O.debounceRendering)||queueMicrotask)(nn)}function nn(){try{for(var e,t,n,o,r,s,a,i=1;ce.length;)if(O.__k&&O.__k(),ce.length>i&&ce.sort(Qt),e=ce.shift(),
i=ce.length,e&&8&e.__g&&(r=e.__P)&&(o=(t=e.__v).__e,s=[],a=[],(n=he({constructor:Oe},t)).__v=t.__v+1,O.vnode&&O.vnode(n),wt(r,n,t,e.__n,r.namespaceURI,32&t.__u?[o]:null,s,o||$e(t),32&t.__u,a),n.__v=t.__v,n.__.__k[n.__i]=n,an(s,n,a),t.__=t.__e=null,n.__e!=o))for(;(n=n.__)&&n.__c&&!n.props.__P;)n.__e=null,n.__k.some(function(u){return u&&(n.__e=u.__e)})}finally{(Fe=ce.length)&&($t||queueMicrotask)(nn)}}function on(e,t,n,o,r,s,a,i,u,p,l){var f,m,d,$,_,h,w,g=o.__k||qe;for(en(t)||(t=[t]),u=_o(n,t,g,u,
h=t.length),f=0;f<h;f++)(d=n.__k[f])!=null&&(m=~d.__i&&g[d.__i]||ze,d.__i=f,w=wt(e,d,m,r,s,a,i,u,p,l),$=d.__e,(m.ref!=d.ref||8&m.__u)&&(m.ref&&vt(m.ref,null,d,m),d.ref&&l.push(d.ref,d.__c||$,d)),_=_||$,!(4&d.__u)||d.__v&&u&&u==m.__e&&typeof d.type=="function"?typeof d.type=="function"&&w!==void 0?u=w:$&&(u=$.nextSibling):u=sn(d,u,e,!m.__v),m.__&&(m.__=m.__e=null),d.__u&=-21);return n.__e=_,u}function _o(e,t,n,o,r){var s,a,i,u,p,l,f,m,d,$=n.length,_=$,h=0,w=0,g=e.__k=Array(r);for(s=0;s<r;s++)(a=t[s])!=
null&&typeof a!="boolean"&&typeof a!="function"?(typeof a!="object"||a.constructor===String?a=g[s]=Me(null,a):en(a)?a=g[s]=Me(Ge,{children:a}):a.constructor===Oe&&a.__b?a=g[s]=Me(a.type,a.props,a.key,a.ref,a.__v):g[s]=a,u=s+h,a.__=e,a.__b=e.__b+1,i=null,~(p=a.__i=go(a,n,u,_))&&(_--,(i=n[p])&&(i.__u|=2)),i&&i.__v?(a.__u|=16,p==u-1?h--:p==u+1?h++:p!=u&&(p>u?h--:h++,w=1)):(~p||(r>$?h--:r<$&&h++),typeof a.type!="function"&&(a.__u|=4))):g[s]=null;if(w){for(l=[],f=[],s=0;s<r;s++)if((a=g[s])&&16&a.__u){
for(h=0,m=l.length;h<m;)l[d=h+m>>1]<a.__i?h=d+1:m=d;l[h]=a.__i,f[s]=h+1}for(h=l.length;s--;)f[s]&&(f[s]==h?h--:g[s].__u|=4)}if(_)for(s=0;s<$;s++)!(i=n[s])||2&i.__u||(i.__e==o&&(o=$e(i)),kt(i,i));return o}function sn(e,t,n,o){var r,s,a,i,u;if(typeof e.type=="function"){if(e.props.__P)return t;if(r=e.__k)for(s=0;s<r.length;s++)(a=r[s])&&(a.__=e,t=sn(a,t,n,!1));return t}for(t&&!t.parentNode&&(t=$e(e))&&!t.parentNode&&(t=null),i=e.__e,u=t;u&&u.nodeType==8;)u=u.nextSibling;for(i!=u&&(!o&&n.moveBefore&&
i.parentNode?n.moveBefore(i,t):n.insertBefore(i,t||null)),t=i;(t=t&&t.nextSibling)&&t.nodeType==8&&!t.data.startsWith("$s"););return t}function go(e,t,n,o){var r,s=e.key,a=e.type,i=t[n],u=i&&!(2&i.__u);if(i===null&&s==null||u&&s==i.key&&a==i.type)return n;if(o>(u?1:0)){for(r=n-1;r>=0;r--)if((i=t[r])&&!(2&i.__u)&&s==i.key&&a==i.type)return r;for(r=n+1;r<t.length;r++)if((i=t[r])&&!(2&i.__u)&&s==i.key&&a==i.type)return r}return-1}function Jt(e,t,n){n==null&&(n=""),t[0]=="-"?e.setProperty(t,n):e[t]=n}function He(e,t,n,o,r){var s,a;if(t=="style")if(typeof n=="string")e.style.cssText=n;else{if(typeof o=="string"&&(e.style.cssText=o=""),
o)for(t in o)n&&t in n||Jt(e.style,t);if(n)for(t in n)o&&n[t]===o[t]||Jt(e.style,t,n[t])}else if(t[0]=="o"&&t[1]=="n")typeof n!="function"&&(n=null),(e.__e||(e.__e={}))[t]=n,n&&typeof o=="function"||(a=_t[t]||(_t[t]=bo(t)),(e.__a||(e.__a={}))[t]=gt,s=t!=(t=t.replace(Zt,"$1")),(t=t.slice(2))[0]<"a"&&(t=t.toLowerCase()),n?e.addEventListener(t,a,s):e.removeEventListener(t,a,s));else{if(r=="http://www.w3.org/2000/svg")t=t.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(t!="width"&&t!="heigh\
t"&&t!="href"&&t!="list"&&t!="form"&&t!="tabIndex"&&t!="download"&&t!="rowSpan"&&t!="colSpan"&&t!="role"&&t!="popover"&&t in e)try{return void(e[t]=n??"")}catch{}if(typeof n=="function")return;n==null||n===!1&&t[4]!="-"?e.removeAttribute(t):e.setAttribute(t,t=="popover"&&n==1?"":n)}}function bo(e){return function(t){var n=this.__e;if(n){if(n=n[e],t[je]==null)t[je]=gt++;else if(t[je]<this.__a[e])return;return n(O.event?O.event(t):t)}}}function wt(e,t,n,o,r,s,a,i,u,p){var l,f,m,d,$,_,h,w,g,S,y,ie,
P,_e,pe,Gt,le,me,oe=t.type;if(t.constructor!==Oe)return null;128&n.__u&&(u=32&n.__u,l=n.__c.__z)&&(t.__u|=u,f=s=[],l.nodeType==8?i=Ve(l,s):s.push(l),i=s[0]||i),(l=O.__b)&&l(t);e:if(typeof oe=="function"){m=a.length;try{if(w=t.props,g=(l=oe.prototype)&&l.render,S=(l=oe.contextType)&&o[l.__c],y=l?S?S.props.value:l.__:o,(d=n.__c)?(t.__c=d,2&d.__g&&(d.__g|=1)):(g?t.__c=d=new oe(w,y):(t.__c=d=new We(w,y),d.constructor=oe,d.render=vo),S&&S.sub(d),d.state||(d.state={}),d.__n=o,d.__g|=8,d.__h=[],d.__k=[]),
g&&(d.__s||(d.__s=d.state),oe.getDerivedStateFromProps&&(d.__s==d.state&&(d.__s=he({},d.__s)),he(d.__s,oe.getDerivedStateFromProps(w,d.__s)))),$=d.props,_=d.state,d.__v=t,n.__c){if(w!==$&&g&&!oe.getDerivedStateFromProps&&d.componentWillReceiveProps&&d.componentWillReceiveProps(w,y),t.__v==n.__v&&!(8&d.__g)||!(4&d.__g)&&d.shouldComponentUpdate&&d.shouldComponentUpdate(w,d.__s,y)===!1){t.__v!=n.__v&&(d.props=w,d.state=d.__s,d.__g&=-9),t.__e=n.__e,t.__k=n.__k,t.__k.some(function(K){K&&(K.__=t)}),qe.
push.apply(d.__h,d.__k),d.__k=[],d.__h.length&&a.push(d),i=$e(n);break e}d.componentWillUpdate&&d.componentWillUpdate(w,d.__s,y),g&&d.componentDidUpdate&&d.__h.push(function(){d.componentDidUpdate($,_,h)})}else g&&!oe.getDerivedStateFromProps&&d.componentWillMount&&d.componentWillMount(),g&&d.componentDidMount&&d.__h.push(d.componentDidMount);d.context=y,d.props=w,d.__P=e,d.__g&=-5,ie=O.__r,P=g?1:25;do d.__g&=-9,ie&&ie(t),l=d.render(d.props,d.state=d.__s,d.context);while(8&d.__g&&--P);g&&(qe.push.
apply(d.__h,d.__k),d.__k=[]),d.state=d.__s,d.getChildContext&&(o=he({},o,d.getChildContext())),g&&n.__c&&d.getSnapshotBeforeUpdate&&(h=d.getSnapshotBeforeUpdate($,_)),_e=l&&l.type===Ge&&l.key==null?l.props.children:l,w.__P&&(l=i,r=(e=w.__P).namespaceURI,u=s=null,n.props&&n.props.__P!=e&&(n.__k.some(function(K){K&&kt(K,K)}),n.__k=null),i=n.__k&&$e(n,0)),i=on(e,_e,t,n,o,r,s,a,i,u,p),w.__P&&(t.__e=null,i=l),t.__u&=-161,f&&f.some(fe),d.__h.length&&a.push(d),1&d.__g&&(d.__g&=-4)}catch(K){if(a.length=
m,t.__v=null,u||s)if(K&&K.then){if(t.__u|=128|u,s){for(~(le=s.indexOf(i||void 0))||(le=s.length);(me=s[le-1])&&me.nodeType==8;)le--;for(;le<s.length;le++)if(me=s[le])if(s[le]=null,pe){if(me==Gt)break}else{if(me.nodeType!=8)break;me.data.startsWith("$s")&&(Gt=Ve(pe=me))}}if(!pe){for(;i&&i.nodeType==8&&i.nextSibling;)i=i.nextSibling;pe=i}(l=Ve(pe=t.__c.__z||(t.__c.__z=pe)))?(t.__e=pe,i=l):t.__e=i,i=i&&i.nextSibling}else s&&s.some(fe);else t.__e=n.__e;t.__k||(t.__k=n.__k||[]),t.__k.some(function(Kt){
Kt&&(Kt.__=t)}),K&&K.then||rn(t),(l=n.__c)&&l.__v!=t&&((t.__c=l).__v=t),O.__e(K,t,n)}}else i=t.__e=wo(n.__e,t,n,o,r,s,a,u,p,e);return(l=O.diffed)&&l(t),i}function Ve(e,t){if(e&&e.nodeType==8&&e.data.startsWith("$s"))for(var n=1;e=e.nextSibling;){if(e.nodeType==8){if(e.data.startsWith("$s"))n++;else if(e.data.startsWith("/$s")&&!--n)return e}t&&t.push(e)}}function rn(e){e&&(e.__c&&(e.__c.__g|=4),e.__k&&e.__k.some(rn))}function an(e,t,n){for(var o=0;o<n.length;)vt(n[o++],n[o++],n[o++]);O.__c&&O.__c(
t,e),e.some(function(r){try{e=r.__h,r.__h=[],e.some(function(s){s.call(r)})}catch(s){O.__e(s,r.__v)}})}function wo(e,t,n,o,r,s,a,i,u,p){var l,f,m,d,$,_,h,w,g=n.props||ze,S=t.props,y=t.type;if(y=="svg"?r="http://www.w3.org/2000/svg":y=="math"?r="http://www.w3.org/1998/Math/MathML":r||(r="http://www.w3.org/1999/xhtml"),s){for(l=0;l<s.length;l++)if(($=s[l])&&(y?$.localName==y:$.nodeType==3)){e=$,s[l]=null;break}}if(!e){if(w=p.ownerDocument||document,!y)return w.createTextNode(S);e=w.createElementNS(
r,y,S.is?S:p),i&&(O.__m&&O.__m(t,s),i=!1),s=null}if(y){if(p=y=="template"&&e.content||e,s=y=="textarea"&&S.defaultValue!=null?null:s&&bt.call(p.childNodes),!i&&s)for(g={},l=0;l<e.attributes.length;l++)g[($=e.attributes[l]).name]=$.value;for(l in g)$=g[l],l=="dangerouslySetInnerHTML"?m=$:l=="children"||l in S||l=="value"&&"defaultValue"in S||l=="checked"&&"defaultChecked"in S||He(e,l,null,$,r);for(l in S)$=S[l],l=="children"?d=$:l=="dangerouslySetInnerHTML"?f=$:l=="value"?_=$:l=="checked"?h=$:i&&
typeof $!="function"||g[l]===$||He(e,l,$,g[l],r);f?(i||m&&(f.__html==m.__html||f.__html==e.innerHTML)||(e.innerHTML=f.__html),t.__k=[]):(m&&(e.textContent=""),(y=="foreignObject"||r=="http://www.w3.org/1998/Math/MathML"&&$o.test(y))&&(r="http://www.w3.org/1999/xhtml"),on(p,d,t,n,o,r,s,a,s?s[0]:n.__k&&$e(n,0),i,u),s&&s.some(fe)),i&&y!="textarea"||(l="value",y=="progress"&&_==null?e.removeAttribute(l):_==null||_===e[l]&&(y!="progress"||_)||He(e,l,_,g[l],r),l="checked",h!=null&&h!=e[l]&&He(e,l,h,g[l],
r))}else g===S||i&&e.data==S||(e.data=S);return e}function vt(e,t,n,o){try{typeof e=="function"?t?t.__x=e(t)||1:o&&(o=o.__c||o.__e)&&(t=o.__x)&&(o.__x=null,typeof t=="function"?t():e(null)):e.current=t}catch(r){O.__e(r,n)}}function kt(e,t,n){var o,r,s,a;if(O.unmount&&O.unmount(e),!(o=e.ref)||o.current&&o.current!=e.__e||vt(o,null,t,e),o=e.__c){if(o.componentWillUnmount)try{o.componentWillUnmount()}catch(i){O.__e(i,t)}o.__P=o.__n=null}if(o=e.__k)for(a=0;a<o.length;a++)o[a]&&kt(o[a],t,typeof e.type!=
"function"||n&&!e.props.__P);n||((o=e.__c)&&(o=o.__z)&&(r=Ve(o,s=[]))&&(o==e.__e&&s.some(fe),fe(r),fe(o)),fe(e.__e)),e.__e=e.__c=e.__=null}function vo(e,t,n){return this.constructor(e,n)}function ln(e,t){var n,o,r,s;O.__&&O.__(e,t),t.nodeType==9&&(t=t.documentElement),o=(n=e&&32&e.__u)?null:t.__k,t.__k=Me(Ge,{children:[e]}),r=[],s=[],wt(t,t.__k,o||ze,ze,t.namespaceURI,o?null:t.firstChild?bt.call(t.childNodes):null,r,o?o.__e:t.firstChild,n,s),an(r,t.__k,s),t.__k.props.children=null}O={__e:function(e,t,n,o){for(var r,s,a;t=t.__;)if((r=t.__c)&&(t=r.__v)&&!(1&r.__g)){r.__g|=4;try{if((a=(s=r.constructor)&&s.getDerivedStateFromError)&&r.setState(s.getDerivedStateFromError(e)),r.componentDidCatch&&(r.componentDidCatch(e,o||{}),a=1),a&&8&r.__g)return void(r.__g|=2)}catch(i){e=i}}throw Fe=0,e}},Xt=0,fo=function(e){return e!=null&&e.constructor===Oe},We.prototype.setState=function(e,t){var n=this.__s;n&&n!=this.state||(n=this.__s=he({},this.state)),typeof e=="function"&&(e=e(he({},
n),this.props)),e&&(he(n,e),this.__v&&(t&&this.__k.push(t),Yt(this)))},We.prototype.forceUpdate=function(e){this.__v&&(this.__g|=4,e&&this.__h.push(e),Yt(this))},We.prototype.render=Ge,ce=[],Fe=0,Qt=function(e,t){return e.__v.__b-t.__v.__b},je=Symbol(),Zt=/(PointerCapture)$|Capture$/i,gt=0,_t={},ho=0;var $n,F,cn,yt=Object.is,Ke=0,_n=[],Ye=[],D=O,un=D.__r,dn=D.diffed,pn=D.__c,mn=D.unmount;function Je(e){var t=$n++;D.__h&&D.__h(F,t,Ke||e),Ke=0;var n=F.__H||(F.__H={__:[],__h:[]});return n.__[t]||(n.__[t]={})}function v(e){return Ke=1,ko(bn,e)}function ko(e,t,n){var o,r=Je(2);return r.t=e,r.__c||(r.__=[n?n(t):bn(void 0,t),function(s){var a=(r.__N||r.__)[0],i=r.t(a,s);yt(a,i)||(r.__N=[i,r.__[1]],r.__c.setState({}))}],r.__c=F,F.__f||(F.__f=!0,F.shouldComponentUpdate=(o=F.shouldComponentUpdate,function(s,a,i){
var u=this.__H;if(!u)return!0;var p=!1,l=this.props!=s;if(u.__.some(function(m){m.__N&&(p=!0,yt(m.__[0],m.__N[0])||(l=!0))}),o){var f=o.call(this,s,a,i);return p?f||l:f}return!p||l}))),r.__}function z(e,t){var n=Je(3);!D.__s&&xt(n.__H,t)&&(n.__P=!0,n.__=e,n.u=t,F.__H.__h.push(n))}function se(e,t){var n=Je(4);!D.__s&&xt(n.__H,t)&&(n.__P=!1,n.__=e,n.u=t,F.__h.push(n))}function H(e){return Ke=5,yo(function(){return{current:e}},[])}function yo(e,t){var n=Je(7);return xt(n.__H,t)&&(n.__=e(),n.__H=t),n.__}function gn(e){for(var t,n=[],o=function(){try{Ee(t)}catch(r){e?D.__e(r,{__:(t=t.__P)&&t.__v}):(t.__c=function(){throw r},n.push(t))}};t=Ye.shift();)o();Ye=n}function So(){var e;do for(gn(1);e=_n.shift();){var t=e.__H;if(e.__P&&t)try{t.__h.some(Ee),t.__h.some(St),t.__h=[]}catch(n){t.__h=[],D.__e(n,e.__v)}}while(Ye.length)}D.__k=gn,D.__r=function(e){un&&un(e);var t=e.__c,n=t.__H;n&&(F==t?t.__h=[]:(n.__h.some(Ee),n.__h.some(St)),n.__h=[],n.__.some(function(o){o.__N&&(o.__=o.__N),o.u=o.__N=void 0})),
F=t,$n=0},D.diffed=function(e){dn&&dn(e);var t=e.__c;t&&t.__H&&(t.__H.__h.length&&hn(_n.push(t)),t.__H.__.some(function(n){n.u&&(n.__H=n.u)})),F=null},D.__c=function(e,t){t.some(function(n){try{n.__h.some(Ee),n.__h=n.__h.filter(function(o){return!o.__||St(o)})}catch(o){n.__h=[function(){throw o}]}}),pn&&pn(e,t)},D.unmount=function(e){mn&&mn(e);var t,n,o=e.__c;o&&o.__H&&(o.__H.__.some(function(r){try{if(r.__P&&r.__c){if(n===void 0){for(n=e.__;n&&(!n.__c||!n.__c.__P);)n=n.__;n=n&&n.__c}r.__P=n,hn(
Ye.push(r))}else Ee(r)}catch(s){t=s}}),o.__H=void 0,t&&D.__e(t,o.__v))};var fn=typeof requestAnimationFrame=="function";function xo(e){var t=function(){clearTimeout(n),fn&&cancelAnimationFrame(o),setTimeout(e)},n=setTimeout(t,35),o=fn&&requestAnimationFrame(t)}function hn(e){e!=1&&cn==D.requestAnimationFrame||((cn=D.requestAnimationFrame)||xo)(So)}function Ee(e){var t=e.__c;typeof t=="function"&&(e.__c=void 0,t())}function St(e){e.__c=e.__()}function xt(e,t){return!e||e.length!=t.length||t.some(
function(n,o){return!yt(n,e[o])})}function bn(e,t){return typeof t=="function"?t(e):t}function wn(e){let t=new Map;return{get(n){try{return t.get(n)??window[e].getItem(`meridian.${n}`)??""}catch{return""}},set(n,o){try{window[e].setItem(`meridian.${n}`,o)}catch{t.set(n,o)}}}}var Y=wn("sessionStorage"),ge=wn("localStorage");var q="admin/v2/meridian/console",To=2e4,Mo=6e4,Oo=5e3,Eo=1500,Ne=new EventTarget,ee=class extends Error{constructor(t,n){super(n),this.status=t}},X=e=>e instanceof Error?e.message:String(e);async function vn(e,{method:t="GET",body:n,timeMs:o}){let r=Y.get("token");try{let s=await fetch(`../${e}`,{method:t,headers:{"Content-Type":"application/json",...r&&{Authorization:`Bearer ${r}`}},body:n===void 0?void 0:JSON.stringify(n),redirect:"manual",cache:"no-store",signal:AbortSignal.timeout(o??(t==="\
GET"?To:Mo))});return{status:s.status,isRedirect:s.type==="opaqueredirect",text:await s.text()}}catch{let s=t==="GET"?"":" Whether it was done is not known: look before you try again.";throw e.startsWith("ui/api/nodes/")||Ne.dispatchEvent(new Event("silent")),new ee(0,`No answer came.${s}`)}}function kn(e){try{return JSON.parse(e)}catch{return null}}async function k(e,t={}){let{status:n,isRedirect:o,text:r}=await vn(e,t);if(o){let{here:i,nodes:u}=await Xe(),p=u.find(l=>l.isUp&&l.id!==i);if(p&&!e.
startsWith("ui/"))return k(`ui/api/nodes/${p.id}/${e}`,t);throw new ee(503,"The request was sent elsewhere: try again, or reload the page.")}let s=kn(r),a=n>=502&&!s?.reason;if(Ne.dispatchEvent(new Event(a?"silent":"answers")),n<300)return s;throw n===401&&await Co(),e.startsWith("ui/api/nodes/")&&s?.reason?.startsWith("no such path")?new ee(n,"The node that has to answer runs an older version: upgrade it."):new ee(a?0:n,s?.reason??`The answer is HTTP ${n}.`)}async function Co(){let{status:e,text:t}=await vn(
`${q}/nodes`,{});e===401&&Ne.dispatchEvent(new CustomEvent("expired",{detail:kn(t)?.reason??""}))}var Ce;function Xe(){let[e,t]=[performance.now(),Y.get("token")];return(!Ce||e-Ce.at>Eo||Ce.token!==t)&&(Ce={at:e,token:t,nodes:k(`${q}/nodes`)}),Ce.nodes}async function be(e){let{here:t,nodes:n}=await Xe(),o=[],r=u=>k(`ui/api/nodes/${u}/${e}`,{timeMs:Oo}).catch(p=>{o.push({node:u,reason:X(p)})}),s=n.filter(u=>u.isUp&&u.id!==t).map(u=>u.id),a=await Promise.all([k(e),...s.map(r)]),i=new Map([t,...s].
map((u,p)=>[u,a[p]]));return o.forEach(u=>i.delete(u.node)),{answers:i,gaps:o}}var Sn=function(e,t,n,o){var r;t[0]=0;for(var s=1;s<t.length;s++){var a=t[s++],i=t[s]?(t[0]|=a?1:2,n[t[s++]]):t[++s];a===3?o[0]=i:a===4?o[1]=Object.assign(o[1]||{},i):a===5?(o[1]=o[1]||{})[t[++s]]=i:a===6?o[1][t[++s]]+=i+"":a?(r=e.apply(i,Sn(e,i,n,["",null])),o.push(r),i[0]?t[0]|=2:(t[s-2]=0,t[s]=r)):o.push(i)}return o},yn=new Map;function xn(e){var t=yn.get(this);return t||(t=new Map,yn.set(this,t)),(t=Sn(this,t.get(e)||(t.set(e,t=(function(n){for(var o,r,s=1,a="",i="",u=[0],p=function(m){s===1&&
(m||(a=a.replace(/^\s*\n\s*|\s*\n\s*$/g,"")))?u.push(0,m,a):s===3&&(m||a)?(u.push(3,m,a),s=2):s===2&&a==="..."&&m?u.push(4,m,0):s===2&&a&&!m?u.push(5,0,!0,a):s>=5&&((a||!m&&s===5)&&(u.push(s,0,a,r),s=6),m&&(u.push(s,m,0,r),s=6)),a=""},l=0;l<n.length;l++){l&&(s===1&&p(),p(l));for(var f=0;f<n[l].length;f++)o=n[l][f],s===1?o==="<"?(p(),u=[u],s=3):a+=o:s===4?a==="--"&&o===">"?(s=1,a=""):a=o+a[0]:i?o===i?i="":a+=o:o==='"'||o==="'"?i=o:o===">"?(p(),s=1):s&&(o==="="?(s=5,r=a,a=""):o==="/"&&(s<5||n[l][f+
1]===">")?(p(),s===3&&(u=u[0]),s=u,(u=u[0]).push(2,0,s),s=0):o===" "||o==="	"||o===`
`||o==="\r"?(p(),s=2):a+=o),s===3&&a==="!--"&&(s=4,u=u[0])}return p(),u})(e)),t),arguments,[])).length>1?t:t[0]}var c=xn.bind(tn),B=e=>t=>e(t.currentTarget.value),re=e=>t=>{t.preventDefault(),e(new FormData(t.currentTarget))};var te=2e3,Q=5e3;function C(e,t,n){let o=JSON.stringify(t),[r,s]=v({key:o}),[a,i]=v(0),u=H(e);return u.current=e,se(()=>{let[p,l]=[!1,0],f=()=>{document.hidden?document.addEventListener("visibilitychange",f,{once:!0}):p||m()},m=async()=>{let d=n;try{let $=await u.current();p||s({key:o,data:$})}catch($){p||s(_=>({key:o,data:_.key===o?_.data:void 0,error:X($)})),d??=Q}d&&!p&&(l=setTimeout(f,d))};return m(),()=>{p=!0,clearTimeout(l)}},[o,a,n]),{...r.key===o&&r,reload:()=>i(p=>p+1)}}function Z(e){let[,t="persistent",n,o,r]=/^(?:(persistent|non-persistent):\/\/)?([^/]+)\/([^/]+)\/([^/]+)$/.exec(e)??[];return r?{domain:t,tenant:n,namespace:o,local:r,full:`${t}://${n}/${o}/${r}`}:null}function j(e){let t=Z(e);if(!t)throw new Error(`\u201C${e}\u201D is no name of a topic: write tenant/namespace/topic.`);let n=[t.domain,t.tenant,t.namespace,t.local];if(n.some(o=>o==="."||o===".."))throw new Error(`A browser cannot ask about \u201C${e}\u201D: use meridian admin topics.`);return n.
map(encodeURIComponent).join("/")}var Tt=e=>encodeURIComponent(encodeURIComponent(e).replaceAll(".","%2E")),Le=(e,t)=>`admin/v2/${j(e)}/subscription/${Tt(t)}`,J=e=>e.replace(/(?<=[^/])-partition-(0|[1-9]\d*)$/,""),Ie=e=>e&&`/${e.split("/").map(encodeURIComponent).join("/")}`,Qe=(e,t)=>+(e.name>t.name)-+(e.name<t.name);function ve(e,t){let n={...e,slowest:(t.slowest?.[0]??0)>(e.slowest?.[0]??0)?t.slowest:e.slowest};for(let o of Object.keys(e).filter(r=>r!=="slowest"))n[o]+=t[o];return n}function we(e){let t=new Map;for(let[n,o]of e.flatMap(Object.entries))t.set(n,[...t.get(n)??[],o]);return t}function Mn(e){let t=new Map;for(let n of e.flatMap(o=>o.quotas)){let o=`${n.limit} ${n.unit}`;n.used>=(t.get(o)?.used??0)&&t.set(o,n)}return[...t.values()]}var Tn=(e,t)=>({messages:e.messages+t.messages,bytes:e.bytes+t.bytes,
ageMs:Math.max(e.ageMs,t.ageMs)});function On(e){let t=we(e.map(o=>o.flows));return{links:[...we(e.map(o=>o.survey.regions))].map(([o,r])=>({...r.toSorted((s,a)=>Number(s.isWell)-Number(a.isWell)||a.lag.messages-s.lag.messages)[0],name:o,lag:r.map(s=>s.lag).reduce(Tn),laggingTopics:r.flatMap(s=>s.laggingTopics),rateFrom:(t.get(o)??[]).reduce((s,a)=>s+a[0],0),rateTo:(t.get(o)??[]).reduce((s,a)=>s+a[1],0)})),onlyHere:e.map(o=>o.survey.onlyHere.lag).reduce(Tn)}}var No=6e3,ae=(e,t)=>be(`${q}/figures${Ie(e)}?${t}`),En=e=>new Map([...we([...e].map(t=>t.topics))].map(([t,n])=>[t,n.reduce(ve)]));async function Mt(e,t){let n=[""];for(let s of t)n[0].length>No&&n.unshift(""),n[0]+=`topic=${encodeURIComponent(s)}&`;let o=await Promise.all(n.map(s=>ae(e,s))),r=[...o[0].answers.values()][0].topicCount;return{sums:En(o.flatMap(s=>[...s.answers.values()])),gaps:o[0].gaps,topicCount:r}}async function Ze(e,t,n,o){let r=En(t.values());return[...t.size>1&&r.size?(await Mt(
e,[...r.keys()])).sums:r].map(([i,u])=>({name:i,sum:u})).sort((i,u)=>u.sum[n]-i.sum[n]||Qe(i,u)).slice(0,o)}async function Re(e,t=""){let n=await be(`${q}/lags${Ie(e)}?${new URLSearchParams({search:t})}`),o=[...n.answers.values()],{namespaces:r,hasMore:s,survey:a}=o[0];return{...On(o),namespaces:r,hasMore:s,alone:a.onlyHere.unreplicatedNamespaces,gaps:n.gaps}}async function et(){let[e,{answers:t,gaps:n}]=await Promise.all([k("admin/v2/cluster/status"),be("ui/api/health")]),o=e.nodes.map(s=>({...s,
health:t.get(s.id)}));return{rows:o,ledgers:s=>o.reduce((a,i)=>a+(i.health?.ledgers[s]??0),0),gaps:n}}function N(e,t={}){let n=String(new URLSearchParams(Object.entries(t).flatMap(([o,r])=>r?[[o,r]]:[])));return`#/${e}${n&&`?${n}`}`}function Ot(){let[e,...t]=location.hash.replace(/^#\/?/,"").split("?");return{view:e||"overview",query:new URLSearchParams(t.join("?"))}}function ue(e){let{view:t,query:n}=Ot();location.replace(N(t,{...Object.fromEntries(n),...e}))}function Cn(){let[e,t]=v(Ot);return z(()=>{let n=()=>t(Ot());return addEventListener("hashchange",n),n(),()=>removeEventListener("hashcha\
nge",n)},[]),e}var Lo=250,U=({title:e,about:t,children:n})=>c`
  <div class="heading">
    <div><h1>${e}</h1>${t&&c`<p class="dim">${t}</p>`}</div>
    <div class="tools">${n}</div>
  </div>`,W=({title:e,tools:t,children:n})=>c`
  <section class="panel" aria-label=${e}>
    <header><h2>${e}</h2><div class="tools">${t}</div></header>
    ${n}
  </section>`,tt=({label:e,view:t,name:n,tabs:o,shown:r})=>c`
  <nav class="tabs" aria-label=${e}>
    ${o.map(({tab:s,title:a,badge:i})=>c`
      <a href=${N(t,{name:n,tab:s})} aria-current=${s===r?"page":void 0}>
        ${a} ${i&&c`<span class="tag">${i}</span>`}</a>`)}
  </nav>`,A=({label:e,value:t,about:n})=>c`
  <div class="tile"><span class="dim">${e}</span><strong>${t}</strong><span class="dim">${n}</span></div>`,E=(e,t)=>c`<span class="state ${e}">${t}</span>`,M=({tone:e,children:t})=>c`<div class="notice ${e}" role=${e==="bad"?"alert":"status"}>${t}</div>`,R=({of:{data:e,error:t}})=>c`
  ${t&&c`<${M} tone="bad">${t}${e&&" What you see is from before."}<//>`}
  ${!e&&!t&&c`<p class="empty" role="status">Loading…</p>`}
  ${e?.gaps?.map(n=>c`<${M} tone="warn">Node ${n.node} is not counted. ${n.reason}<//>`)}`;function nt(e,t,n){let o=t>0?Math.min(1,e/t):0,r=o>=.95?"bad":o>=.8?"warn":"";return c`<span class="gauge ${r}"><span class="bar"><i style=${{width:`${o*100}%`}}></i></span>${n}</span>`}function ke(e){let{domain:t,tenant:n,namespace:o,local:r}=Z(e)??{local:e},s=`${t==="non-persistent"?"non-persistent://":""}${n}/${o}/`;return c`<a class="name" href=${N("topic",{name:e})}><span class="dim">${s}</span><bdi>${r}</bdi></a>`}
function ye({label:e,value:t}){let[n,o]=v(t),[r,s]=[H(0),H(t)];z(()=>{t!==s.current&&o(s.current=t)},[t]),z(()=>()=>clearTimeout(r.current),[]);let a=B(i=>{o(i),clearTimeout(r.current),r.current=setTimeout(()=>ue({search:s.current=i,after:""}),Lo)});return c`<input type="search" aria-label=${e} aria-keyshortcuts="/" placeholder="${e}  ( / )"
    spellcheck=${!1} maxlength="1000" value=${n} onInput=${a} />`}var Io=e=>e.replace(/[\s"']/g,"").replace(/^(authorization:)?(bearer|token:)/i,"");function Nn({why:e,onDone:t}){let[n,o]=v(""),r=H(null);se(()=>r.current?.focus(),[]);let s=re(async a=>{let i=Io(String(a.get("token")));if(!/^[!-~]{1,32768}$/.test(i))return o("This is no token: paste all of it, and nothing else.");Y.set("token",i),await k(`${q}/nodes`).then(t,u=>{Y.set("token",""),o(`The token was not accepted: ${X(u)}`)})});return c`
    <main class="login">
      <form class="panel" onSubmit=${s}>
        <h1 class="brand"><img src="icon.svg" alt="" />Meridian</h1>
        ${(n||e)&&c`<${M} tone=${n?"bad":"warn"}>${n||e}<//>`}
        <label>Token<input ref=${r} name="token" type="password" autocomplete="off" required /></label>
        <button class="primary">Log in</button>
        <p class="dim">You get the rights of the token's role. Whoever has the key makes one with <code>meridian token create</code>.</p>
        ${!isSecureContext&&c`<${M} tone="warn">This address is not encrypted: others on the way can read the token.<//>`}
      </form>
    </main>`}function ot(e,t){let[n,o]=String(Number(Number(e).toFixed(t))).split(".");return n.replace(/\B(?=(\d{3})+$)/g,",")+(o?`.${o}`:"")}var b=e=>ot(e,0),T=(e,t,n=`${t}s`)=>`${b(e)} ${e===1?t:n}`;function I(e){if(!(e>=1e5))return ot(e,e<100?1:0);let t=Number(e.toPrecision(3)),n=Math.min(4,Math.floor(Math.log10(t)/3));return ot(t/1e3**n,2)+" KMBT"[n]}function x(e){let t=Math.min(5,Math.floor(Math.log2(Math.max(1,e))/10));return`${ot(e/1024**t,t?1:0)} ${["B","KiB","MiB","GiB","TiB","PiB"][t]}`}function G(e){
return e<1e3?`${Math.max(0,Math.round(e))} ms`:e<12e4?`${Math.floor(e/1e3)} s`:e<72e5?`${Math.floor(e/6e4)} min`:e<1728e5?`${Math.floor(e/36e5)} h`:`${Math.floor(e/864e5)} days`}var ne=e=>e?Date.now()-e<1e3?"now":`${G(Date.now()-e)} ago`:"never",V=e=>Math.abs(e)<=864e13?new Date(e).toISOString():String(e),st=e=>V(e-(new Date(e).getTimezoneOffset()||0)*6e4).replace("T"," ").replace("Z","");function Ro(e){if(typeof e=="number")return String(e);let t=String(e??"");return`"${(/^(\s*[=+\-@＝＋－＠]|[\t\r\n])/.test(t)?`'${t}`:t).replaceAll('"','""')}"`}var Po=e=>`\uFEFF${e.map(t=>`${t.map(Ro).join(",")}\r
`).join("")}`;function Ln(e,t){let n=URL.createObjectURL(new Blob([Po(t)],{type:"text/csv"}));Object.assign(document.createElement("a"),{href:n,download:`${e}.csv`}).click(),setTimeout(()=>URL.revokeObjectURL(n),6e4)}var Ae=50;function L({columns:e,rows:t,id:n,empty:o}){let[r,s]=v(0);if(!t.length)return c`<p class="empty">${o}</p>`;let a=Math.ceil(t.length/Ae)-1,i=Math.min(r,a),u=t.slice(i*Ae,(i+1)*Ae);return c`
    <div class="scroll">
      <table>
        <thead><tr>${e.map(({title:p,kind:l})=>c`<th scope="col" class=${l}>${p}</th>`)}</tr></thead>
        <tbody>
          ${u.map(p=>c`<tr key=${n?.(p)}>${e.map(({cell:l,kind:f})=>c`<td class=${f}>${l(p)}</td>`)}</tr>`)}
        </tbody>
      </table>
    </div>
    ${a>0&&c`
      <footer>
        <span class="dim">${b(i*Ae+1)}–${b(i*Ae+u.length)} of ${b(t.length)}</span>
        <button disabled=${i===0} onClick=${()=>s(i-1)}>Previous</button>
        <button disabled=${i===a} onClick=${()=>s(i+1)}>Next</button>
      </footer>`}`}var Se=({name:e,rows:t})=>c`<button type="button" onClick=${()=>Ln(e,t())}>Export CSV</button>`;var In=50,Rn=new Map([["","All, by name"],["favourites","Favourites"],["backlog","Largest backlog"],["rateIn","Most published"],["rateOut","Most delivered"],["stored","Most stored"]]),Pn=["backlog","rateIn","rateOut","producers","consumers","subscriptions","stored"];function Et(e){let t=`favourites.${e.role??""}`,n=()=>ge.get(t).split(`
`).filter(Z),[o,r]=v(n),s=i=>{let u=n().filter(p=>p!==i);ge.set(t,(o.includes(i)?u:[...u,i].sort()).join(`
`)),r(n())};return{names:o,star:i=>c`<button class="star" aria-label="Favourite ${i}" aria-pressed=${o.includes(i)}
    onClick=${()=>s(i)}>${o.includes(i)?"\u2605":"\u2606"}</button>`}}var xe=e=>t=>t.sum?e(t.sum):c`<span class="dim" title="Not loaded">–</span>`,Ao=e=>[{title:"Topic",kind:"wide",cell:t=>c`${e(t.name)}${ke(t.name)}
      ${t.partitions?c` <span class="tag">${T(t.partitions,"partition")}</span>`:null}
      ${t.sum?.held?c` ${E("warn","producers wait")}`:null}`},{title:"Backlog",kind:"number",cell:xe(t=>c`<span class=${t.backlog?"strong":"dim"}>${b(t.backlog)}</span>`)},{title:"Slowest subscription",kind:"extra name",cell:t=>t.sum?.slowest?.[1]},{title:"In/s",kind:"number",cell:xe(t=>I(t.rateIn))},{title:"Out/s",kind:"number extra",cell:xe(t=>I(t.rateOut))},{title:"Producers",kind:"number extra",cell:xe(t=>b(t.producers))},{title:"Consumers",kind:"number extra",cell:xe(t=>b(t.consumers))},{title:"\
Stored",kind:"number extra",cell:xe(t=>x(t.stored))}];async function Do(e,t){let{sums:n,...o}=await Mt(e,t.map(r=>r.name));return{...o,rows:t.map(r=>({...r,sum:n.get(r.name)}))}}async function Bo(e,t,n){let{answers:o,gaps:r}=await ae(e,String(new URLSearchParams({rank:t,search:n,limit:`${In}`})));return{gaps:r,topicCount:[...o.values()][0].topicCount,rows:await Ze(e,o,t,In)}}function Uo(){let e=re(t=>location.hash=N("topic",{name:String(t.get("name")).trim()}));return c`
    <${U} title="Topics" />
    <${M} tone="idle">Your role administers no tenant and has no right on a whole namespace. Open a topic that it was granted by its name.<//>
    <form class="tools" onSubmit=${e}>
      <input name="name" aria-label="Topic" placeholder="tenant/namespace/topic" required /><button class="primary">Open</button>
    </form>`}function Ct({caller:e,scope:t,query:n,isTab:o}){let[r,s]=[n.get("search")??"",n.get("after")??""],a=Rn.has(n.get("order")??"")?n.get("order")??"":"",i=Et(e),u=H(new Map).current,p=`${q}/topics${Ie(t)}?${new URLSearchParams({search:r,after:s})}`,l=C(async()=>a?null:k(p),[p,a]),f=i.names.filter(P=>P.includes(t&&`//${t}/`)&&P.toLowerCase().includes(r.trim().toLowerCase())),m=a==="favourites"?f.map(P=>({name:P})):l.data?.topics,$=C(async()=>m?Do(t,m):a?Bo(t,a,r):void 0,[t,a,r,m],te),_=$.
data?.rows,h=()=>{let P=l.data.topics.at(-1).name;u.set(P,s),ue({after:P})},w=()=>[["topic",...Pn],...(_??[]).map(P=>[P.name,...Pn.map(_e=>P.sum?.[_e])])],g=a==="favourites"?"No favourites: press the star beside a topic.":a?"No loaded topic has any.":"There is no topic yet.",S=c`
    <${ye} label="Search topics" value=${r} />
    <select aria-label="Show" value=${a} onChange=${B(P=>ue({order:P,after:""}))}>
      ${[...Rn].map(([P,_e])=>c`<option value=${P}>${_e}</option>`)}
    </select>
    <${Se} name="topics" rows=${w} />`,y=c`<${R} of=${{...$,error:l.error??$.error}} />`,ie=c`
    ${_&&c`<${L} columns=${Ao(i.star)} rows=${_} id=${P=>P.name}
      empty=${r?c`No topic matches “<bdi>${r}</bdi>”.`:g} />`}
    <footer>
      <span class="dim">Backlogs count entries. Rates are one-minute averages. A dash means that the topic is not loaded.</span>
      ${!a&&c`
        <button disabled=${!s} onClick=${()=>ue({after:u.get(s)??""})}>${!s||u.has(s)?"Previous":"First"}</button>
        <button disabled=${!l.data?.hasMore} onClick=${h}>Next</button>`}
    </footer>`;return o?c`<header><div class="tools">${S}</div></header>${y}${ie}`:c`
    <${U} title="Topics" about=${$.data?T($.data.topicCount,"topic"):"\xA0"}>${S}<//>
    ${y}
    <section class="panel" hidden=${!_&&!s}>${ie}</section>`}var An=e=>e.scope===void 0?c`<${Uo} />`:c`<${Ct} ...${e} />`;var Ho=({caller:e,namespace:t,query:n})=>c`<${Ct} caller=${e} scope=${t} query=${n} isTab />`,jo=[{tab:"",title:"Topics",Tab:Ho}];function Dn({caller:e,query:t}){let n=t.get("name")??"";if(!/^[^/]*[^/.][^/]*\/[^/]*[^/.][^/]*$/.test(n))return c`<${M} tone="bad">“${n}” is not a namespace name: use tenant/namespace.<//>`;let[o]=n.split("/"),r=e.isOperator||e.tenants.includes(o),s=jo.filter(u=>r||!u.adminOnly),a=s.find(u=>u.tab===t.get("tab"))??s[0],i=r?c`<a href=${N("tenant",{name:o})}>${o}</a>`:
o;return c`
    <${U} title=${n} about=${c`Namespace of tenant ${i}`}>
    <//>
    <section class="panel">
      <${tt} label="Namespace sections" view="namespace" name=${n} tabs=${s} shown=${a.tab} />
      <${a.Tab} caller=${e} namespace=${n} query=${t} />
    </section>`}var Nt=(e,t)=>e?.limit?nt(e.usage,e.limit,`${t(e.usage)} of ${t(e.limit)}`):"",Wo=[{title:"Node",cell:e=>c`<strong>${e.id}</strong> <span class="dim extra">${e.httpUrl.replace(/^\w+:\/\//,"")}</span> ${e.zone&&c`<span class="tag">${e.zone}</span>`}`},{title:"State",cell:e=>e.up?e.draining?E("warn","draining"):E("good","up"):E("bad","down")},{title:"Metadata",kind:"extra",cell:e=>e.metadata==="none"?"":e.metadata},{title:"Disk",cell:e=>Nt(e.health?.disk,x)},{title:"Memory",kind:"extra",cell:e=>Nt(
e.health?.memory,x)},{title:"Cores",kind:"extra",cell:e=>Nt(e.health?.cpu,I)},{title:"Bundles",kind:"number extra",cell:e=>b(e.bundles)},{title:"Topics",kind:"number extra",cell:e=>e.health&&b(e.health.topics)},{title:"Connections",kind:"number extra",cell:e=>e.health&&b(e.health.connections)},{title:"Version",kind:"extra",cell:e=>e.health?.version}],Vo=[["underReplicated","warn","Ledgers with too few copies"],["entriesBelowAckQuorum","bad","Entries with fewer copies than the ack quorum"],["with\
outCopies","bad","Ledgers with entries that no node has"],["inLimbo","warn","Ledgers of which a node may lack entries"],["failedRepairs","warn","Repairs that failed since the nodes started"],["repaired","good","Ledgers repaired since the nodes started"]];function Bn(){let e=C(et,[],Q),{rows:t,ledgers:n}=e.data??{},o=[{title:"In the region",kind:"wide",cell:([,,r])=>r},{title:"Count",kind:"number",cell:([r,s])=>n?.(r)?E(s,b(n(r))):"0"}];return c`
    <${U} title="Nodes" about=${t&&`${t.filter(r=>r.up).length} of ${T(t.length,"node")} up`} />
    <${R} of=${e} />
    ${t&&c`
      <${W} title="Nodes and disks"><${L} columns=${Wo} rows=${t} /><//>
      <${W} title="Ledgers">
        <${L} columns=${o} rows=${Vo} />
        <footer><span class="dim">Each topic lists its own ledgers, and the nodes that hold them.</span></footer>
      <//>`}`}var Lt={rateIn:"messagesIn",rateOut:"messagesOut",throughputIn:"bytesIn",throughputOut:"bytesOut"},Un=Object.keys(Lt);function Fo(e,t){let n=Un.map(o=>{let r=t?e.total[Lt[o]]-t.total[Lt[o]]:-1,s=t?(e.takenAt-t.takenAt)/1e3:0;return[o,r>=0&&s>0?r/s:e.total[o]]});return Object.fromEntries(n)}var rt=class{samples=[];#e=new Map;add(t,n){let o={at:t,backlog:0,rateIn:0,rateOut:0,throughputIn:0,throughputOut:0};for(let[r,s]of n){let a=this.#e.get(r),i=a?.figures.takenAt===s.takenAt?a.rates:Fo(s,a?.figures);
this.#e.set(r,{figures:s,rates:i}),Un.forEach(u=>o[u]+=i[u]),o.backlog+=s.total.backlog}return this.samples=[...this.samples.filter(r=>t-r.at<=3e5),o],o}};var zo=3e4;function qo(e,t){let n=t**Math.floor(Math.log(Math.max(1,e))/Math.log(t)),o=n*10**Math.floor(Math.log10(Math.max(1,e/n)));return([1,2,5].find(r=>r*o>=e)??10)*o}function at({title:e,samples:t,lines:n,format:o}){let r=t[t.length-1],s=Math.max(zo,r.at-t[0].at),a=qo(1.05*Math.max(...t.flatMap(p=>n.map(([l])=>p[l]))),o===x?1024:1e3),i=p=>100-100*(r.at-p.at)/s,u=n.map(([p],l)=>{let f=d=>100-100*d[p]/a,m=t.map(d=>`${i(d)},${f(d)}`).join(" ");return c`<g class="line-${l}">
      <polygon points="${i(t[0])},100 ${m} 100,100" /><polyline points=${m} />
      <polyline class="now" points="100,${f(r)} 100,${f(r)}" />
    </g>`});return c`
    <section class="panel chart" aria-label=${e}>
      <h2>${e}</h2>
      <div class="legend">
        ${n.map(([p,l],f)=>c`<span class="line-${f}"><strong>${o(r[p])}</strong> ${l}</span>`)}
      </div>
      <div class="plot">
        <span class="dim">${o(a)}</span>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true"><path d="M0,0H100M0,50H100M0,100H100" />${u}</svg>
      </div>
      <div class="axis dim"><span>${G(s)} ago</span><span>now</span></div>
    </section>`}var Go=92,De=e=>e.isWell?e.connection.isUp?"good":"idle":"bad",It=({lag:e})=>e.messages?`${T(e.messages,"message")}, ${G(e.ageMs)}`:"nothing";function it({own:e,links:t}){let n=s=>100*(s+.5)/t.length,o=(s,a)=>({left:`${s}%`,top:`${a}%`}),r=t.map((s,a)=>{let i=s.connection.isUp?s.isWell?"connected":"not moving":s.isWell?"not used":"cut off";return c`
      <div class="label" style=${o(t.length>1?56:50,n(a))}>
        <strong>${s.lag.messages?It(s):"no lag"}</strong>
        <span class="dim">→ ${I(s.rateTo)}/s  ← ${I(s.rateFrom)}/s</span>
      </div>
      <div class="place ${De(s)}" style=${o(86,n(a))}>
        <strong>${s.name}</strong><span class="state ${De(s)}">${i}</span>
      </div>`});return c`
    <div class="map" role="group" aria-label="Map of regions">
      <div style=${{height:`${Math.max(1,t.length)*Go}px`}}>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          ${t.map((s,a)=>c`<path class=${De(s)} d="M14,50 H20 C32,50 28,${n(a)} 42,${n(a)} H86" />`)}
        </svg>
        <div class="place own" style=${o(t.length?14:50,50)}><strong>${e}</strong><span class="dim">this region</span></div>
        ${r}
      </div>
    </div>`}var Hn=8,Ko=.9,jn=new Map,Yo=[{title:"Topic",kind:"wide",cell:e=>ke(e.name)},{title:"Slowest subscription",kind:"extra name",cell:e=>e.sum?.slowest?.[1]},{title:"Consumers",kind:"number extra",cell:e=>b(e.sum?.consumers??0)},{title:"Backlog",kind:"number",cell:e=>b(e.sum?.backlog??0)}];async function Jo(e){let{answers:t,gaps:n}=await ae(e,`rank=backlog&limit=${Hn}`),[o,r]=[[...t.values()],jn.get(e)??new rt];return jn.set(e,r),r.add(Date.now(),t),{gaps:n,samples:r.samples,topicCount:o[0].topicCount,
total:o.map(s=>s.total).reduce(ve),throttled:[...new Set(o.flatMap(s=>s.throttled))],slowest:await Ze(e,t,"backlog",Hn)}}function Xo({total:e,throttled:t},n,o){let r=[];for(let{id:u,up:p,health:l}of o?.rows??[]){let f=l?.disk?l.disk.usage/l.disk.limit:0;p||r.push(["bad",`Node ${u} is down.`,"nodes"]),f>=Ko&&r.push(["warn",`The disk of node ${u} is ${b(f*100)} % full.`,"nodes"])}let[s,a]=[o?.ledgers("withoutCopies"),o?.ledgers("underReplicated")];s&&r.push(["bad",`${T(s,"ledger")} with entries th\
at no node has.`,"nodes"]),a&&r.push(["warn",`${T(a,"ledger")} with too few copies.`,"nodes"]);for(let u of n?.links??[])u.isWell||r.push(["bad",`Region ${u.name}: ${u.state}.`,"regions"]);e.held&&r.push(["warn",`Producers of ${T(e.held,"topic")} wait for their receipts.`,"topics"]);let i=`${t.slice(0,5).join(", ")}${t.length>5?", \u2026":""}`;return i&&r.push(["warn",`A limit bites ${T(t.length,"tenant")}: ${i}.`,"tenants"]),r}function Wn({caller:e,scope:t}){let n=C(()=>Jo(t),[t],te),o=C(async()=>t.
includes("/")?null:Re(t),[t],Q),r=C(async()=>t?null:et(),[t],Q);if(!n.data)return c`<${U} title="Overview" /><${R} of=${n} />`;let{samples:s,total:a,topicCount:i,slowest:u,gaps:p}=n.data,l=Xo(n.data,o.data,r.data),f=[n,o,r].every(d=>d.data!==void 0&&!d.error)&&!p.length,m=r.data?.rows.filter(d=>d.up).length;return c`
    <${U} title="Overview" about="${t&&`${t} in `}${t?"region":"Region"} ${e.region}, Meridian ${e.version}">
      ${f&&!l.length&&E("good","Nothing needs attention")}
    <//>
    <${R} of=${{...n,error:n.error??o.error??r.error}} />
    ${l.map(([d,$,_])=>c`<${M} tone=${d}>${$} <a href=${N(_)}>See ${_}</a><//>`)}
    <div class="tiles">
      <${A} label="Topics" value=${b(i)} about="${b(a.loaded)} loaded" />
      <${A} label="Producers" value=${b(a.producers)} />
      <${A} label="Consumers" value=${b(a.consumers)} about=${T(a.subscriptions,"subscription")} />
      <${A} label="Stored" value=${x(a.stored)} about="in loaded topics" />
      ${r.data&&c`<${A} label="Nodes up" value="${m} of ${r.data.rows.length}" />`}
      ${o.data?.links.length?c`<${A} label="Only here" value=${b(o.data.onlyHere.messages)} about="not replicated yet" />`:null}
    </div>
    <div class="columns three">
      <${at} title="Messages a second" samples=${s} format=${I} lines=${[["rateIn","in"],["rateOut","out"]]} />
      <${at} title="Bytes a second" samples=${s} format=${x} lines=${[["throughputIn","in"],["throughputOut","out"]]} />
      <${at} title="Backlog" samples=${s} format=${I} lines=${[["backlog","entries"]]} />
    </div>
    <div class="columns">
      <${W} title="Largest backlogs" tools=${c`<a href=${N("topics",{order:"backlog"})}>More</a>`}>
        <${L} columns=${Yo} rows=${u} id=${d=>d.name} empty="No loaded topic has a backlog." />
      <//>
      ${o.data?.links.length?c`
        <${W} title="Regions" tools=${c`<a href=${N("regions")}>More</a>`}>
          <${it} own=${e.region} links=${o.data.links} />
        <//>`:null}
    </div>`}function Rt({title:e,onClose:t,children:n}){let o=H(null);return se(()=>o.current?.showModal(),[]),c`<dialog ref=${o} aria-label=${e} onClose=${t}><h2>${e}</h2>${n}</dialog>`}var Pt=e=>e.currentTarget.closest("dialog")?.close();function de({title:e,verb:t,name:n,isReady:o=!0,run:r,onClose:s,children:a}){let[i,u]=v(""),[{isBusy:p,done:l,error:f},m]=v({}),d=H(null);se(()=>{l&&d.current?.focus()},[l]);let $=o&&!p&&!l&&i.trim()===n.trim()&&i!=="",_=re(async h=>{$&&(m({isBusy:!0}),m(await r(h).then(w=>({
done:w}),w=>({error:X(w)}))))});return c`
    <${Rt} title=${e} onClose=${s}>
      <form onSubmit=${_}>
        <fieldset disabled=${p} hidden=${!!l}>
          ${a}
          <label><span>Type <code>${n}</code> to confirm</span>
            <input autocomplete="off" autocapitalize="off" spellcheck=${!1} value=${i} onInput=${B(u)} />
          </label>
        </fieldset>
        ${f&&c`<${M} tone="bad">${f}<//>`}
        ${l&&c`<${M} tone="good">${l}<//>`}
        <footer>
          <button type="button" ref=${d} onClick=${Pt}>${l||p?"Close":"Cancel"}</button>
          ${!l&&c`<button class="danger" disabled=${!$}>${p?"Working\u2026":t}</button>`}
        </footer>
      </form>
    <//>`}var Vn=({what:e,advice:t})=>`In the way: ${e}. What to do: ${t}.`;function Fn({namespace:{name:e,regions:t,home:n},own:o,onClose:r}){let[s,a]=v(t.find(h=>h!==(n?.home??o))??o),[i,u]=v(!1),p=h=>k("ui/api/switchover",{method:"POST",body:{namespace:e,to:s,redeliver:i,...h}}),l=C(()=>p({dryRun:!0}),[s,i]),f=async()=>{let{outcome:h,obstacle:w,pauseMs:g=0,redelivered:S=0}=await p({dryRun:!1});if(w)throw new Error(`${e} stays where it is. ${Vn(w)}`);if(h==="there")return`${e} was at home in ${s} alread\
y.`;let y=S?` ${T(S,"message")} will be delivered again.`:"";return`${e} is at home in ${s} now. Nobody was served for ${G(g)}.${y}`},{outcome:m,steps:d=[],obstacle:$,obstacles:_=$?[$]:[]}=l.data??{};return c`
    <${de} title="Switch over ${e}" verb="Switch over" name=${e} isReady=${m==="would"} run=${f} onClose=${r}>
      <label>New home
        <select value=${s} onChange=${B(a)}>${t.map(h=>c`<option value=${h}>${h}</option>`)}</select>
      </label>
      <label class="check"><input type="checkbox" checked=${i} onChange=${()=>u(!i)} />
        Leave although messages are not acknowledged; they come again (--redeliver)</label>
      <section class="plan" aria-label="Dry run">
        <header><h3>Dry run: nothing is changed yet</h3><button type="button" onClick=${l.reload}>Look again</button></header>
        <${R} of=${l} />
        ${m==="there"&&c`<p>It is at home in ${s} already.</p>`}
        <ol>${d.map(h=>c`<li>${h}</li>`)}</ol>
        ${_.map(h=>c`<${M} tone="warn">${Vn(h)}<//>`)}
      </section>
    <//>`}var Qo=[{title:"To region",kind:"strong",cell:e=>e.name},{title:"State",kind:"wide",cell:e=>c`${E(De(e),e.state)}${e.advice&&c`<p class="dim">${e.advice}</p>`}`},{title:"Lacks",kind:"number extra",cell:It},{title:"Bytes",kind:"number extra",cell:e=>x(e.lag.bytes)}],Zo=[{title:"Topic",kind:"wide",cell:e=>c`${ke(e.name)}${e.trouble&&c`<p class="dim">${e.trouble}</p>`}`},{title:"To region",cell:e=>e.region},{title:"Messages",kind:"number",cell:e=>b(e.messages)},{title:"Oldest",kind:"number extra",cell:e=>G(
e.ageMs)}];function es({home:e}){return e?.phase==="leaving"?E("warn",`moving from ${e.home} to ${e.to}`):e?.home??c`<span class="dim">every region</span>`}function zn({caller:e,scope:t,query:n}){let o=n.get("search")??"",r=C(()=>Re(t),[t],te),s=C(async()=>o?Re(t,o):null,[t,o],te),[a,i]=v(null),u=c`<${U} title="Regions" about="How far others are behind ${e.region}. What ${e.region} lacks of them, their own consoles show." />`;if(!r.data)return c`${u}<${R} of=${r} />`;let{links:p,onlyHere:l,alone:f}=r.
data,{namespaces:m,hasMore:d}=s.data??r.data,$=p.flatMap(g=>g.laggingTopics.map(S=>({...S,region:g.name}))),_=[{title:"Namespace",kind:"wide",cell:g=>g.name},{title:"Regions",kind:"extra",cell:g=>g.regions.join(", ")},{title:"Served by",cell:es},{title:"Moved",kind:"extra",cell:({home:g})=>g?.changedMs&&`${ne(g.changedMs)}${g.by?` by ${g.by}`:""}`}],h=g=>c`<button aria-label="Switch over ${g.name}" onClick=${()=>i(g)}>Switch over…</button>`;e.isOperator&&_.push({title:"Actions",kind:"actions",
cell:h});let w=l.messages?`${T(l.messages,"replicated message")} would be lost`:"nothing that is replicated would be lost";return c`
    ${u}<${R} of=${r} />
    ${p.length>0&&c`<${M} tone=${l.messages&&p.some(g=>!g.isWell)?"warn":"idle"}>
      If ${e.region} were gone now, ${w}.${f>0&&` Not counted: ${T(f,"namespace")} without replication.`}<//>`}
    <${W} title="Links">
      <${it} own=${e.region} links=${p} />
      <${L} columns=${Qo} rows=${p} empty=${c`No other region is known: see <code>meridian admin clusters create</code>.`} />
    <//>
    <${W} title="Replicated namespaces" tools=${c`<${ye} label="Search namespaces" value=${o} />`}>
      <${L} columns=${_} rows=${m} id=${g=>g.name} empty="None." />
      ${d&&c`<footer><span class="dim">These are the first ${m.length}: search for others.</span></footer>`}
    <//>
    ${$.length>0&&c`<${W} title="Topics that are furthest behind">
      <${L} columns=${Zo} rows=${$.sort((g,S)=>S.messages-g.messages)} />
    <//>`}
    ${a&&c`<${Fn} namespace=${a} own=${e.region} onClose=${()=>i(null)} />`}`}var qn=["rateIn","rateOut","backlog","stored","producers","consumers"],Gn=e=>e.value?e.used/e.value:1,At=({used:e,value:t,unit:n})=>nt(e,t,n.startsWith("bytes")?`${x(e)} of ${x(t)}${n.slice(5)}`:`${b(e)} of ${b(t)} ${n}`);async function Dt(e){let{answers:t,gaps:n}=await ae(e,"tenants"),o=[...we([...t.values()].map(r=>r.tenants))].map(([r,s])=>{let a=s.map(u=>u.throttling),i=a.flatMap(u=>u.throttles);return{name:r,topicCount:s[0].topicCount,total:s.map(u=>u.total).reduce(ve),isSuspended:a[0].suspended,
quotas:Mn(a).sort((u,p)=>Gn(p)-Gn(u)),biting:[...new Set(i.filter(u=>u.active).map(u=>u.limit))]}});return{gaps:n,rows:o.sort((r,s)=>s.biting.length-r.biting.length||Qe(r,s))}}function Bt({isSuspended:e,biting:t,quotas:n}){return e?E("bad","suspended"):t.length?E("warn",`${t.join(", ")} bites`):n.some(o=>o.near)?E("warn","near a quota"):E("good","not limited")}var ts=[{title:"Tenant",kind:"wide",cell:e=>c`<a class="name" href=${N("tenant",{name:e.name})}>${e.name}</a>`},{title:"State",cell:Bt},{
title:"Fullest quota",kind:"extra",cell:({quotas:e})=>e.length?At(e[0]):c`<span class="dim">none is set</span>`},{title:"Topics",kind:"number extra",cell:e=>b(e.topicCount)},{title:"In/s",kind:"number",cell:e=>I(e.total.rateIn)},{title:"Out/s",kind:"number extra",cell:e=>I(e.total.rateOut)},{title:"Backlog",kind:"number extra",cell:e=>b(e.total.backlog)},{title:"Stored",kind:"number extra",cell:e=>x(e.total.stored)}];function Kn({scope:e,query:t}){let n=t.get("search")??"",o=C(()=>Dt(e),[e],Q),r=o.
data?.rows.filter(a=>a.name.toLowerCase().includes(n.trim().toLowerCase())),s=()=>[["tenant","topics","bites",...qn],...(r??[]).map(a=>[a.name,a.topicCount,a.biting.join(" "),...qn.map(i=>a.total[i])])];return c`
    <${U} title="Tenants" about=${o.data&&`${T(o.data.rows.length,"tenant")}; rates, backlogs and sizes are those of loaded topics`}>
      <${ye} label="Search tenants" value=${n} /><${Se} name="tenants" rows=${s} />
    <//>
    <${R} of=${o} />
    ${r&&c`<section class="panel">
      <${L} columns=${ts} rows=${r} id=${a=>a.name} empty="No tenant matches." />
    </section>`}`}var ns=[{title:"Quota",cell:e=>e.limit},{title:"Use",kind:"wide",cell:At}],os=[{title:"Limit",kind:"wide",cell:e=>c`<strong>${e.limit}</strong> of ${e.owner}: ${e.value}<p class="dim">${e.remedy}</p>`},{title:"State",cell:e=>e.active?E("warn","bites"):E("idle","over")},{title:"Node",kind:"number extra",cell:e=>e.node},{title:"Began",kind:"extra",cell:e=>ne(e.since)},{title:"Times",kind:"number extra",cell:e=>b(e.times)},{title:"Longest wait",kind:"number extra",cell:e=>G(e.longestWaitMs)}],lt=(e,t,n="")=>({
title:e,kind:`number ${n}`,cell:o=>c`<span class="dim extra">${b(o[`msg${t}`])} · </span>${x(o[`bytes${t}`])}`}),ss=[{title:"Namespace",kind:"wide",cell:e=>c`${e.namespace} ${e.deleted&&c`<span class="tag">deleted</span>`}`},lt("Published","In"),lt("Delivered","Out","extra"),lt("From other regions","ReplicatedIn","extra"),lt("To other regions","ReplicatedOut","extra"),{title:"Stored",kind:"number",cell:e=>x(e.storedBytes)}];function rs({name:e}){let n=C(()=>k(`admin/v2/tenants/${encodeURIComponent(
e)}/usage`).catch(o=>{if(o instanceof ee&&o.status===404)return null;throw o}),[e],Q);return n.data?c`<${W} title="Messages and bytes so far">
    <${L} columns=${ss} rows=${n.data.namespaces} empty="Nothing is counted yet." />
  <//>`:n.error&&c`<${R} of=${n} />`}async function as(e){if(!/^[^/]*[^/.][^/]*$/.test(e))throw new Error(`\u201C${e}\u201D is no name of a tenant.`);let t=`admin/v2/tenants/${encodeURIComponent(e)}`,[n,{answers:o},{rows:r,gaps:s}]=await Promise.all([k(t),be(`${t}/throttling`),Dt(e)]),a=[...o].flatMap(([i,u])=>u.throttles.map(p=>({...p,node:i})));return{record:n,throttles:a,gaps:s,row:r.at(0)}}function is(e){return Array.isArray(e)?e.join(", ")||"none":typeof e=="object"&&e?Object.entries(e).map(
t=>t.join(" ")).join(", "):String(e)}function Yn({query:e}){let t=e.get("name")??"",n=C(()=>as(t),[t],Q),{record:o,throttles:r,row:s}=n.data??{};return c`
    <${U} title=${t} about=${s&&Bt(s)}>
      <a class="button" href=${N("topics",{search:`${t}/`})}>Its topics</a>
    <//>
    <${R} of=${n} />
    ${s&&c`
      <div class="tiles">
        <${A} label="In" value="${I(s.total.rateIn)}/s" about="${x(s.total.throughputIn)}/s" />
        <${A} label="Out" value="${I(s.total.rateOut)}/s" about="${x(s.total.throughputOut)}/s" />
        <${A} label="Topics" value=${b(s.topicCount)} about="${b(s.total.loaded)} loaded" />
        <${A} label="Producers" value=${b(s.total.producers)} />
        <${A} label="Consumers" value=${b(s.total.consumers)} about="backlog ${b(s.total.backlog)}" />
        <${A} label="Stored" value=${x(s.total.stored)} about="in loaded topics" />
      </div>
      <${W} title="Who bites"><${L} columns=${os} rows=${r} empty="No limit has made anybody wait in the last five minutes." /><//>
      <${rs} name=${t} />
      <div class="columns">
        <${W} title="Quotas"><${L} columns=${ns} rows=${s.quotas} empty="None is set." /><//>
        <${W} title="Record"><dl>${Object.entries(o).map(([a,i])=>c`<dt>${a}</dt><dd>${is(i)}</dd>`)}</dl><//>
      </div>`}`}var ls=100,cs=1e5,us=new Set(["null","boolean","int","long","float","double","bytes","string"]),ds=new TextDecoder("utf-8",{fatal:!0,ignoreBOM:!0}),ct=e=>Array.from(e,t=>t.toString(16).padStart(2,"0")).join(""),ps=e=>Number.isSafeInteger(Number(e))?Number(e):String(e),jt=e=>[6,7,8,9].map(t=>Number(e.toPrecision(t))).find(t=>Math.fround(t)===e)??e;function ms(e,t){let n=BigInt.asIntN(e.length*8,BigInt(`0x0${ct(e)}`)),o=String(n<0?-n:n).padStart(t+1,"0");return`${n<0?"-":""}${t?`${o.slice(0,-t)}.${o.
slice(-t)}`:o}`}function fs({logicalType:e,scale:t=0},n){return n instanceof Uint8Array?e==="decimal"&&n.length<=64&&t<=200?ms(n,t):`0x${ct(n)}`:typeof n!="number"?n:e==="date"?V(n*864e5).split("T")[0]:e==="timestamp-millis"?V(n):e==="timestamp-micros"&&n>=0?V(Math.floor(n/1e3)).replace("Z",`${String(n%1e3).padStart(3,"0")}Z`):Number.isFinite(n)?n:String(n)}function Ut(e,t,n){if(Array.isArray(e))return e.forEach(r=>Ut(r,t,n));if(typeof e!="object"||!e)return;if(e.name){let r=e.namespace??t,s=e.name.
includes(".")||!r?e.name:`${r}.${e.name}`;t=s.slice(0,Math.max(0,s.lastIndexOf("."))),n.set(s,{type:e,space:t})}let o=(e.fields??[]).map(r=>r.type);Ut([e.type,e.items,e.values,...o],t,n)}var Ht=class{at=0;values=0;constructor(t,n){this.bytes=t,this.named=n,this.spaces=new Map([...n.values()].map(({type:o,space:r})=>[o,r]))}take(t){if(!(t>=0&&this.at+t<=this.bytes.length))throw new Error("it ends too early");return this.bytes.slice(this.at,this.at+=t)}long(){for(let[t,n]=[0n,0n];n<70n;n+=7n){let[
o]=this.take(1);if(t|=BigInt(o&127)<<n,o<128)return t>>1n^-(t&1n)}throw new Error("a number has no end")}choose(t){let n=Number(this.long());if(!(n in t))throw new Error(`there is no choice ${n}`);return t[n]}blocks(t){let n=[];for(let o=this.long();o!==0n;o=this.long()){o<0&&this.long();for(let r=Math.abs(Number(o));r>0;r--)n.push(t())}return n}read(t,n,o){if(o>ls||++this.values>cs)throw new Error("it has more values than are shown");if(Array.isArray(t))return this.read(this.choose(t),n,o+1);if(typeof t!=
"string")return fs(t,this.plain(t,this.spaces.get(t)??n,o+1));if(us.has(t))return this.read({type:t},n,o);let r=this.named.get(`${n}.${t}`)??this.named.get(t);if(!r)throw new Error(`the schema has no type ${t}`);return this.read(r.type,n,o)}plain(t,n,o){let r=s=>this.read(s,n,o);switch(t.type){case"null":return null;case"boolean":return this.take(1)[0]!==0;case"int":case"long":return ps(this.long());case"float":return jt(new DataView(this.take(4).buffer).getFloat32(0,!0));case"double":return new DataView(
this.take(8).buffer).getFloat64(0,!0);case"bytes":return this.take(Number(this.long()));case"string":return ds.decode(this.take(Number(this.long())));case"fixed":return this.take(t.size);case"enum":return this.choose(t.symbols);case"array":return this.blocks(()=>r(t.items));case"map":return Object.fromEntries(this.blocks(()=>[r("string"),r(t.values)]));case"record":case"error":return Object.fromEntries(t.fields.map(s=>[s.name,r(s.type)]));default:return r(t.type)}}},Jn=e=>JSON.parse(e.replace(/("(?:[^"\\]|\\[^])*"?)|\/\/[^\n\r]*|\/\*[^]*?(?:\*\/|$)|^\ufeff|\0/g,
(t,n)=>n??" "));function Xn(e,t){let n=new Map;Ut(e,"",n);let o=new Ht(t,n),r=o.read(e,"",0);if(o.at<t.length)throw new Error("bytes are left over");return r}var Qn=864e5,hs=new TextDecoder("utf-8",{fatal:!0}),Te=(e,t=0)=>Number(e.getBigInt64(t)),Wt=e=>V(Te(e)),Zn={BOOLEAN:[1,e=>e.getInt8(0)!==0],INT8:[1,e=>e.getInt8(0)],INT16:[2,e=>e.getInt16(0)],INT32:[4,e=>e.getInt32(0)],INT64:[8,e=>e.getBigInt64(0)],FLOAT:[4,e=>jt(e.getFloat32(0))],DOUBLE:[8,e=>e.getFloat64(0)],DATE:[8,Wt],TIME:[8,Wt],TIMESTAMP:[8,Wt],INSTANT:[12,e=>V(Te(e)*1e3+e.getInt32(8)/1e6)],LOCAL_DATE:[8,e=>V(Te(e)*Qn).split("T")[0]],LOCAL_TIME:[8,e=>V(Te(e)/1e6).slice(11,-1)],LOCAL_DATE_TIME:[
16,e=>V(Te(e)*Qn+Te(e,8)/1e6).slice(0,-1)]},$s=e=>Uint8Array.from(atob(e),t=>t.charCodeAt(0));function ut(e,t){try{let n=new TextDecoder("utf-8",{fatal:!0}).decode(e,{stream:t});if(!/[^\P{Cc}\t\r\n]/u.test(n))return n}catch{}return`0x${ct(e)}`}function _s({data:e,properties:t={}},n){let o=(s,a)=>{let i=JSON.parse(e)[s],u=typeof i=="string"?i:JSON.stringify(i);return eo({type:t[`${s}.schema.type`]??"NONE",data:u},a)};if(t["kv.encoding.type"]==="SEPARATED")return o("value",n);let r=4+Math.max(0,new DataView(
n.buffer).getInt32(0));return`${o("key",n.slice(4,r))} \u2192 ${o("value",n.slice(r+4))}`}function eo(e,t){if(e.type==="NONE"||e.type==="BYTES")return ut(t);if(e.type==="JSON")return hs.decode(t);if(e.type==="STRING")return new TextDecoder(e.properties?.__charset,{fatal:!0}).decode(t);if(e.type==="AVRO")return JSON.stringify(Xn(Jn(e.data),t));if(e.type==="KEY_VALUE")return _s(e,t);if(!Object.hasOwn(Zn,e.type))throw new Error("the console does not read this type");let[n,o]=Zn[e.type];if(t.length!==
n)throw new Error(`it has ${t.length} bytes instead of ${n}`);return String(o(new DataView(t.buffer)))}function to(e,t){if(e.payload===null)return{text:"",note:"The value is null."};let n=$s(e.payload);if(n.length<e.size)return{text:ut(n,!0),note:`The first ${x(n.length)} of ${x(e.size)}, as they are.`};try{return{text:t?eo(t,n):ut(n)}}catch(o){return{text:ut(n),note:`Not read as ${t?.type}: ${o.message}.`}}}function no(e){try{return/^\s*[[{]/.test(e)&&!/[\d.]{16}/.test(e)?JSON.stringify(JSON.parse(
e),null,2):e}catch{return e}}var oo=50,gs=2e3,pt=async e=>(await k(`admin/v2/schemas/${j(e).replace(/^[^/]*\//,"")}/schemas`)).getSchemaResponses,Be=(e,t,n)=>k(`${q}/messages/${j(e)}${t?`/${Tt(t)}`:""}?${n}`);function bs({key:e,property:t,text:n,from:o=-1/0,until:r=1/0},{entry:s,message:a,text:i}){let[u,...p]=t.split("="),l=new Map(Object.entries(a?.properties??{}));return s.publishTime>=o&&s.publishTime<=r&&(!e||a?.key===e)&&(!t||(p.length?l.get(u.trim())===p.join("=").trim():l.has(u)))&&(!n||i.toLowerCase().includes(n.toLowerCase()))}
function ws(e,t){if(e.sealed)return[{id:e.id,entry:e,text:"",note:`It cannot be shown: ${e.sealed}.`}];let n=e.schemaVersion===null?t.at(-1):t.find(o=>o.version===e.schemaVersion);return e.messages.map(o=>({id:o.index===null?e.id:`${e.id}:${o.index}`,entry:e,message:o,schema:n,...to(o,n)}))}function so(e,t){let[[n,o],[r,s]]=[e,t].map(a=>a.split(":").map(Number));return n<r||n===r&&o<s}var dt=class{found=[];looked=0;hasMore=!0;#e="";#t;constructor(t,n){this.topic=t,this.filter=n}async#n(){let t=async(u,p)=>{
if(u===void 0)return"";let{ledgerId:l,entryId:f}=await k(`admin/v2/${j(this.topic)}/messageid/${Math.max(0,u)}`);return`${Math.max(0,l)}:${f+p}`},{from:n,until:o}=this.filter,r=[pt(this.topic),t(n,-1),t(o&&o+1,0)],[s,a,i]=await Promise.all(r);return{schemas:s,after:a||"0:-1",before:i}}async more(){let{schemas:t,after:n,before:o}=this.#t??=await this.#n(),{source:r}=this.filter,[s,a]=[this.found.length+oo,this.looked+gs];for(let i=oo;this.hasMore&&this.found.length<s&&this.looked<a;i=200){let u=this.#e||
o,p={newest:u&&`before=${u}`,oldest:`after=${this.#e||n}`}[r],l=p===void 0?r.slice(3):null,{entries:f,hasMore:m}=await Be(this.topic,l,`limit=${i}&${p??`skip=${this.looked}`}`);for(let $ of f){let _=ws($,t).filter(h=>bs(this.filter,h));this.found.push(...r==="newest"?_.reverse():_)}this.looked+=f.length,this.#e=f.at(-1)?.id??this.#e;let d=r==="newest"?!so(n,this.#e):o&&!so(this.#e,o);this.hasMore=m&&f.length>0&&!d}}};var vs=["REAL_TOPIC","REAL_SUBSCRIPTION","ORIGIN_MESSAGE_ID","ORIGIN_MESSAGE_IDY_TIME","RECONSUMETIMES","DELAY_TIME"],ks=500,ys=524288;function Ue(e){let t=e?.properties.REAL_TOPIC;return t===void 0?void 0:Z(t.includes("/")?t:`public/default/${t}`)?.full??t}function Ss(e,t){if(e.sealed)return"encrypted, chunked or damaged";if(e.messages.some(n=>J(Ue(n)??t)!==J(t)))return"from another topic";if(e.messages.some(n=>n.hasBinaryKey||n.payload===null))return"with an ordering key, a binary key or a nul\
l value"}var xs=({payload:e,key:t,properties:n,eventTime:o})=>({payloadBase64:e,key:t,properties:Object.fromEntries(Object.entries(n).filter(([r])=>!vs.includes(r))),eventTime:o&&V(o)});async function Ts(e,t,n){for(let o=0;o<n.length;){let r=[];for(let i=0;o<n.length&&r.length<ks&&(i+=JSON.stringify(n[o]).length,!(i>ys&&r.length));o++)r.push(xs(n[o]));let a=(await k(`topics/${j(e)}`,{method:"POST",body:{schemaVersion:t,messages:r}})).messagePublishResults.find(i=>i.errorCode);if(a)throw new Error(
`${e} did not take a message: ${a.errorMsg}`)}}function Ms(e,t,n){let o=t.find(r=>r.version===e.schemaVersion);if(!(!o||o.type==="NONE"))return n.findLast(r=>r.type===o.type&&r.data===o.data)?.version??null}async function ro({topic:e,subscription:t,backlog:n,target:o},r,s){if(/^\.\.?$/.test(t))throw new Error("A browser cannot acknowledge on this subscription: use another.");let[a,i]=await Promise.all([pt(e),pt(o)]),u=`topics/${j(e)}/subscription/${encodeURIComponent(t)}/ack`;for(let[p,l]=[0,0];p<
n&&s();){let{entries:f}=await Be(e,t,`whole&skip=${l}&limit=${Math.min(100,n-p)}`);if(!f.length)break;p+=f.length;let m=[];for(let d of f){let $=Ms(d,a,i),_=Ss(d,o)??($===null?"with a schema that the topic does not have":"");_||$===null?(r.left.set(_,(r.left.get(_)??0)+Math.max(1,d.messages.length)),l++):m.length&&m[m.length-1].version===$?m[m.length-1].entries.push(d):m.push({version:$,entries:[d]})}for(let d of m){let $=d.entries.flatMap(_=>_.messages);await Ts(o,d.version,$),await k(u,{method:"\
POST",body:{messageIds:d.entries.map(_=>_.id)}}),r.moved+=$.length}}}var mt="redrive";async function Os(e){for(let t of e){let n=Ue((await Be(t,null,"limit=1")).entries[0]?.messages[0]);if(n)return J(n)}return""}function Es({topic:e,parts:t,stats:n,onClose:o}){let r=Object.keys(n.subscriptions).filter(h=>n.subscriptions[h].isDurable),[s,a]=v(r.includes(mt)?mt:r[0]??mt),i=C(()=>Os(t),[e]),[u,p]=v(void 0),[l,f]=v(0),m=H(!0);z(()=>()=>{m.current=!1},[]);let d=Z((u??i.data??"").trim()),$=async()=>{if(!d||J(d.full)===J(e))throw new Error("Name another topic than this \
one.");if(!d.full.startsWith("persistent://"))throw new Error("That topic stores nothing: name a persistent one.");let h={moved:0,left:new Map},w=()=>(f(h.moved),m.current);try{let{partitions:S}=await k(`admin/v2/${j(d.full)}/partitions`);S||await k(`admin/v2/${j(d.full)}/stats`),await k(Le(e,s),{method:"PUT",body:"earliest"}).catch(y=>{if(!(y instanceof ee&&y.status===409))throw y});for(let y of t){let{msgBacklog:ie,consumers:P}=(await k(`admin/v2/${j(y)}/stats`)).subscriptions[s];if(P.length)throw new Error(
`Subscription ${s} has consumers: stop them, or choose another.`);await ro({topic:y,subscription:s,backlog:ie,target:d.full},h,w)}}catch(S){throw new Error(`${X(S)} (${b(h.moved)} were sent back; the others are still here.)`,{cause:S})}let g=[...h.left].map(([S,y])=>` Left here: ${b(y)} ${S}.`);return`${T(h.moved,"message")} went back to ${d.full}.${g.join("")}`},_=h=>c`<option value=${h}>
    ${h} (${r.includes(h)?`${b(n.subscriptions[h].msgBacklog)} waiting`:"new: all that is stored"})</option>`;return c`
    <${de} title="Redrive dead letters" verb="Redrive" name=${d?.full.replace(/^persistent:\/\//,"")??"\u2026"}
      isReady=${!!d} run=${$} onClose=${o}>
      <p>Each message is published again and then acknowledged here. <strong>Every subscription</strong> of its topic gets it again.
        Messages that came from another topic stay. Closing this stops it.</p>
      <label>The backlog of
        <select value=${s} onChange=${B(a)}>${[...new Set([...r,mt])].map(_)}</select>
      </label>
      <label>Back to<input value=${u??i.data??""} placeholder="tenant/namespace/topic" onInput=${B(p)} /></label>
      ${i.error&&c`<${M} tone="bad">${i.error}<//>`}
      ${l>0&&c`<p role="status">${b(l)} sent back so far.</p>`}
    <//>`}function ft(e){let[t,n]=v(!1);return c`<button onClick=${()=>n(!0)}>Redrive…</button>${t&&c`<${Es} ...${e} onClose=${()=>{n(!1),e.reload()}} />`}`}var Vt=(e,t,n,o)=>k(`${Le(e,t)}/${n}`,{method:"POST",body:o});function Cs({topic:e,isWhole:t,name:n,onClose:o}){let[r,s]=v(t?"some":"all");return c`
    <${de} title="Skip messages" verb="Skip" name=${n} run=${async i=>{let u=Number(i.get("entries"));return await Vt(e,n,r==="all"?"skip_all":`skip/${u}`),r==="all"?"The backlog was skipped.":`Skipped up to ${T(u,"entry","entries")}.`}} onClose=${o}>
      <p>They count as acknowledged, and consumers of this subscription never get them. An entry is one message, or one batch.</p>
      <label>What
        <select value=${r} onChange=${B(s)}>
          <option value="some" disabled=${!t}>The oldest entries${!t&&" (choose a partition first)"}</option>
          <option value="all">The whole backlog</option>
        </select>
      </label>
      ${r==="some"&&c`<label>Entries<input name="entries" type="number" min="1" max="1000000000" defaultValue="1" required /></label>`}
    <//>`}function Ft({topic:e,isWhole:t,name:n,id:o,onClose:r}){let[s,a]=v(o?"id":"time");return c`
    <${de} title="Seek" verb="Seek" name=${n} run=${async u=>{if(s==="id"){let[p,l,f]=String(u.get("id")).split(":");await Vt(e,n,"resetcursor",{ledgerId:p,entryId:l,batchIndex:f})}else await Vt(e,n,`resetcursor/${s==="time"?Date.parse(String(u.get("time"))):0}`);return"The subscription was moved. Its consumers connect again and go on from there."}} onClose=${r}>
      <p>What lies before the new place is skipped. What lies behind it is delivered, also if it was acknowledged.</p>
      <label>To
        <select value=${s} onChange=${B(a)}>
          <option value="time">A time</option>
          <option value="earliest">The oldest stored message</option>
          <option value="id" disabled=${!t}>A message${!t&&" (choose a partition first)"}</option>
        </select>
      </label>
      ${s==="time"&&c`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
      ${s==="id"&&c`<label>Ledger:entry, or ledger:entry:index in a batch
        <input name="id" pattern="[0-9]+:[0-9]+(:[0-9]+)?" defaultValue=${o} required /></label>`}
    <//>`}function Ns({topic:e,name:t,onClose:n}){return c`
    <${de} title="Delete the subscription" verb="Delete" name=${t} run=${()=>k(Le(e,t),{method:"DELETE"}).then(()=>"The subscription was deleted.")} onClose=${n}>
      <p>Its place and its backlog are lost. This is refused while consumers are connected.</p>
    <//>`}function Ls(e){return e.blockedSubscriptionOnUnackedMsgs?E("warn","too many unacked"):e.consumers.length?E("good",T(e.consumers.length,"consumer")):E(e.msgBacklog?"warn":"idle","no consumer")}function ao({topic:e,parts:t,stats:n,reload:o}){let[r,s]=v(null),a=()=>{s(null),o()},u=[{title:"Subscription",kind:"wide",cell:l=>c`<bdi>${l.name}</bdi> ${l.isReplicated&&c`<span class="tag">replicated</span>`}`},{title:"Type",kind:"extra",cell:l=>l.type==="None"?"":l.type},{title:"State",kind:"ex\
tra",cell:Ls},{title:"Backlog",kind:"number strong",cell:l=>b(l.msgBacklog)},{title:"Unacked",kind:"number extra",cell:l=>b(l.unackedMessages)},{title:"Delayed",kind:"number extra",cell:l=>b(l.msgDelayed)},{title:"Out/s",kind:"number extra",cell:l=>I(l.msgRateOut)},{title:"Last ack",kind:"extra",cell:l=>ne(l.lastAckedTimestamp)},{title:"Actions",kind:"actions",cell:({name:l,isDurable:f})=>f&&e.startsWith("persistent:")&&c`
      <a class="button" aria-label="Peek ${l}" href=${N("topic",{name:e,tab:"messages",source:`of:${l}`})}>Peek</a>
      ${Object.entries({Skip:Cs,Seek:Ft,Delete:Ns}).map(([m,d])=>c`
        <button aria-label="${m} ${l}" onClick=${()=>s({Action:d,name:l})}>${m}</button>`)}`}],p=Object.entries(n.subscriptions).map(([l,f])=>({...f,name:l}));return c`
    <${L} columns=${u} rows=${p} id=${l=>l.name} empty="Nobody has subscribed." />
    ${r&&c`<${r.Action} topic=${e} isWhole=${t[0]===e} name=${r.name} onClose=${a} />`}`}var io=["source","key","property","text","from","until"],Is=300;function Rs(e,t){let[n,o,r,s,a,i]=io.map(d=>t.get(d)??""),[u,p]=v({}),[l,f]=v(0),m=async d=>{p({scan:d,isBusy:!0});let $=await d.more().then(()=>{},X);p(_=>_.scan===d?{scan:d,error:$}:_)};return z(()=>{let d={from:Date.parse(a)||void 0,until:Date.parse(i)+999||void 0};m(new dt(e,{source:/^(oldest$|of:.)/.test(n)?n:"newest",key:o,property:r,text:s,...d}))},[e,n,o,r,s,a,i,l]),{...u,more:m,again:()=>f(l+1)}}function Ps({query:e,subscriptions:t,
again:n}){let o=re(a=>{let i=io.map(u=>[u,String(a.get(u)).trim()]);i.every(([u,p])=>p===(e.get(u)??""))?n():ue(Object.fromEntries(i))}),r=(a,i,u)=>c`<label>${i}<input name=${a} defaultValue=${e.get(a)??""} ...${u} /></label>`,s=[["","Newest first"],["oldest","Oldest first"],...t.map(a=>[`of:${a}`,`Backlog of ${a}`])];return c`
    <form class="filters" onSubmit=${o}>
      <label>Read
        <select name="source">
          ${s.map(([a,i])=>c`<option value=${a} defaultSelected=${a===e.get("source")}>${i}</option>`)}
        </select>
      </label>
      ${r("key","Key")}${r("property","Property",{placeholder:"name=value"})}${r("text","Value contains")}
      ${r("from","From",{type:"datetime-local",step:1})}${r("until","Until",{type:"datetime-local",step:1})}
      <button class="primary">Show</button>
    </form>`}function As({found:{id:e,entry:t,message:n,schema:o,text:r,note:s},subscriptions:a,onSeek:i,onClose:u}){let p=[["Published",`${st(t.publishTime)} by ${t.producer}`],["Event time",n?.eventTime&&st(n.eventTime)],["Key",n?.key],["Size",n&&x(n.size)],["Schema",o&&`${o.type}, version ${o.version}`]].filter(([,m])=>m),l=m=>c`<dl>${m.map(([d,$])=>c`<dt>${d}</dt><dd>${$}</dd>`)}</dl>`,f=Object.entries(n?.properties??{});return c`
    <${Rt} title="Message ${e}" onClose=${u}>
      ${l(p)}
      ${f.length>0&&c`<h3>Properties</h3>${l(f)}`}
      ${s&&c`<${M} tone="idle">${s}<//>`}
      ${r&&c`<pre tabindex="0" aria-label="Value">${no(r)}</pre>`}
      <footer>
        ${a.length>0&&c`
          <form class="tools" onSubmit=${re(m=>i(String(m.get("name"))))}>
            <select name="name" aria-label="Subscription">${a.map(m=>c`<option value=${m}>${m}</option>`)}</select>
            <button>Seek to here…</button>
          </form>`}
        <button onClick=${Pt}>Close</button>
      </footer>
    <//>`}var Ds=e=>[["id","published","producer","key","properties","value"],...e.map(({id:t,entry:n,message:o,text:r})=>[t,V(n.publishTime),n.producer,o?.key,JSON.stringify(o?.properties),r])];function lo(e){let{parts:[t],stats:n,query:o}=e,{scan:r,isBusy:s,error:a,more:i,again:u}=Rs(t,o),[p,l]=v(null),f=Object.keys(n.subscriptions).filter(h=>n.subscriptions[h].isDurable),m=r?.found??[],d=[{title:"Message",cell:h=>c`<button class="link" aria-label="Message ${h.id}" onClick=${()=>l({found:h})}>${h.
id}</button>`},{title:"Published",kind:"extra",cell:h=>st(h.entry.publishTime)},{title:"Key",kind:"name extra",cell:h=>h.message?.key},{title:"Value",kind:"value",cell:h=>h.text.slice(0,Is)||c`<span class="dim">${h.note}</span>`},{title:"Size",kind:"number extra",cell:h=>h.message&&x(h.message.size)}],$=()=>l(null),_=`${T(m.length,"message")} in ${T(r?.looked??0,"entry","entries")}`;return c`
    <${Ps} key=${String(o)} query=${o} subscriptions=${f} again=${u} />
    ${a&&c`<${M} tone="bad">${a}<//>`}
    <${L} key="table ${o}" columns=${d} rows=${m} empty=${s?"Reading\u2026":a?"":"No message was found."} />
    <footer>
      <span class="dim" role="status">${s?"Reading\u2026":`${_}${r?.hasMore?"; there are more":""}.`}</span>
      ${m.some(h=>Ue(h.message))&&c`<${ft} ...${e} />`}
      <${Se} name="messages" rows=${()=>Ds(m)} />
      <button disabled=${s||!r?.hasMore} onClick=${()=>r&&i(r)}>Read further</button>
    </footer>
    ${p&&(p.seek?c`<${Ft} topic=${t} isWhole=${!0} name=${p.seek} id=${p.found.id} onClose=${$} />`:c`<${As} found=${p.found} subscriptions=${f} onClose=${$}
          onSeek=${h=>l({...p,seek:h})} />`)}`}var Bs=20,co=[{title:"Address",kind:"extra",cell:e=>e.address.replace(/^\//,"")},{title:"Client",kind:"extra name",cell:e=>e.clientVersion},{title:"Connected",kind:"extra",cell:e=>ne(Date.parse(e.connectedSince))}],Us=[{title:"Producer",kind:"wide",cell:e=>e.producerName},{title:"In/s",kind:"number",cell:e=>I(e.msgRateIn)},{title:"Bytes/s",kind:"number",cell:e=>x(e.msgThroughputIn)},{title:"Access",kind:"extra",cell:e=>e.accessMode},...co],Hs=[{title:"Consumer",kind:"wide",cell:e=>c`${e.consumerName} ${e.
blockedConsumerOnUnackedMsgs&&E("warn","too many unacked")}`},{title:"Subscription",kind:"name",cell:e=>e.subscription},{title:"Out/s",kind:"number",cell:e=>I(e.msgRateOut)},{title:"Unacked",kind:"number",cell:e=>b(e.unackedMessages)},{title:"Permits",kind:"number extra",cell:e=>b(e.availablePermits)},{title:"Last ack",kind:"extra",cell:e=>ne(e.lastAckedTimestamp)},...co],zt=(e,t)=>t.exec(e.metadata??"")?.[1]??"",js=[{title:"Ledger",cell:e=>e.ledgerId},{title:"State",cell:e=>zt(e,/state=(\w+)/).
toLowerCase()},{title:"Copies",kind:"wide",cell:e=>e.underReplicated?E("warn","a node with a copy is down"):zt(e,/writeQuorumSize=(\d+)/)},{title:"Nodes",cell:e=>[...new Set(e.metadata?.match(/\[.*?\]/g)?.join().match(/\d+/g))].join(", ")},{title:"Begun",kind:"extra",cell:e=>e.metadata&&ne(Number(zt(e,/ctime=(\d+)/)))},{title:"Entries",kind:"number",cell:e=>b(e.entries)},{title:"Size",kind:"number",cell:e=>x(e.size)}],uo=e=>Object.entries(e.subscriptions).flatMap(([t,n])=>n.consumers.map(o=>({...o,
subscription:t}))),Ws=({stats:e})=>c`<${L} columns=${Us} rows=${e.publishers} empty="No producer is connected." />`,Vs=({stats:e})=>c`<${L} columns=${Hs} rows=${uo(e)} empty="No consumer is connected." />`;function Fs({parts:[e]}){let t=C(()=>k(`admin/v2/${j(e)}/internalStats?metadata=true`),[e]),n=(o,r)=>r||o.entries>0?o:{...o,entries:t.data.currentLedgerEntries,size:t.data.currentLedgerSize};return c`<${R} of=${t} />
    ${t.data&&c`<${L} columns=${js} rows=${t.data.ledgers.toReversed().map(n)} empty="Nothing was stored yet." />`}`}var zs=[{tab:"",title:"Subscriptions",Tab:ao,count:e=>Object.keys(e.subscriptions).length},{tab:"producers",title:"Producers",Tab:Ws,count:e=>e.publishers.length},{tab:"consumers",title:"Consumers",Tab:Vs,count:e=>uo(e).length},{tab:"messages",title:"Messages",Tab:lo},{tab:"ledgers",title:"Ledgers",Tab:Fs}];async function qs(e){let t=J(e),n=k(`admin/v2/${j(t)}/partitions`),{partitions:o}=await(t===
e?n:n.catch(()=>({partitions:0}))),r=Array.from({length:o},(i,u)=>`${t}-partition-${u}`),s=o>0&&t===e;return{stats:await k(`admin/v2/${j(e)}/${s?"partitioned-stats?perPartition=false":"stats"}`),all:r,parts:s?r:[e]}}function Gs({stats:e}){let t=Object.values(e.subscriptions).reduce((o,r)=>o+r.msgBacklog,0),n=e.oldestBacklogMessageAgeSeconds;return c`
    <div class="tiles">
      <${A} label="In" value="${I(e.msgRateIn)}/s" about="${x(e.msgThroughputIn)}/s" />
      <${A} label="Out" value="${I(e.msgRateOut)}/s" about="${x(e.msgThroughputOut)}/s" />
      <${A} label="Backlog" value=${b(t)} about=${n>0&&`the oldest for ${G(n*1e3)}`} />
      <${A} label="Stored" value=${x(e.storageSize??0)} />
      ${Object.entries(e.replication).map(([o,r])=>c`
        <${A} label="Waits for ${o}" value=${b(r.replicationBacklog??0)} about=${r.connected?"connected":E("bad","not connected")} />`)}
    </div>`}function po({caller:e,query:t}){let n=Z(t.get("name")??""),o=n?.full??t.get("name")??"",{star:r}=Et(e),[s,a]=v(te),i=C(()=>qs(o),[o],s),u=i.data?.parts.length??0;z(()=>a(Math.max(te,u*Bs)),[u]);let p=zs.filter(w=>w.count||n?.domain==="persistent"),l=p.find(w=>w.tab===t.get("tab"))??p[0],{stats:f,all:m=[],parts:d=[]}=i.data??{},$={topic:o,parts:d,stats:f,query:t,reload:i.reload},_=B(w=>location.hash=N("topic",{name:w,tab:l.tab})),h=n&&`${n.tenant}/${n.namespace}`;return c`
    <${U} title=${c`<bdi>${n?.local??o}</bdi>`}
      about=${h&&c`${n?.domain} topic in <a href=${N("namespace",{name:h})}>${h}</a>`}>
      ${n&&r(m.length?J(o):o)}
      ${m.length>0&&c`
        <select aria-label="Partition" value=${o} onChange=${_}>
          <option value=${J(o)}>All ${T(m.length,"partition")}</option>
          ${m.map((w,g)=>c`<option value=${w}>Partition ${g}</option>`)}
        </select>`}
      ${f&&/-DLQ$|dead/i.test(J(n?.local??""))&&c`<${ft} ...${$} />`}
    <//>
    <${R} of=${i} />
    ${f&&c`
      ${f.publishingHeld&&c`<${M} tone="warn">${f.publishingHeld}<//>`}
      <${Gs} stats=${f} />
      <section class="panel">
        <${tt} label="Topic sections" view="topic" name=${o} shown=${l.tab}
          tabs=${p.map(w=>({...w,badge:w.count&&b(w.count(f))}))} />
        ${!l.count&&d.length>1&&c`<${M} tone="idle">This is partition 0; choose another above.<//>`}
        <${l.Tab} ...${$} />
      </section>`}`}var Ks=3e4,qt=["auto","light","dark"],Ys=[{view:"overview",title:"Overview",depth:2,Page:Wn},{view:"topics",title:"Topics",depth:2,Page:An},{view:"topic",under:"topics",title:"Topic",depth:2,Page:po},{view:"namespace",under:"topics",title:"Namespace",depth:2,Page:Dn},{view:"regions",title:"Regions",depth:1,Page:zn},{view:"tenants",title:"Tenants",depth:1,Page:Kn},{view:"tenant",under:"tenants",title:"Tenant",depth:1,Page:Yn},{view:"nodes",title:"Nodes",depth:0,Page:Bn}];function ht(e,t,n=Ne){se(
()=>(n.addEventListener(e,t),()=>n.removeEventListener(e,t)),[])}function Js(){let[e,t]=v(!1);ht("silent",()=>t(!0)),ht("answers",()=>t(!1));let n=C(()=>k("ui/api/build"),[e],e?1e3:Ks).data,o=H(n);return o.current??=n,e?c`<${M} tone="bad">
      The server does not answer. This page goes on by itself when it is back; if it stays away, open the console of another node.
    <//>`:n&&n!==o.current&&c`<${M} tone="warn">
    The server has another version now. <button onClick=${()=>location.reload()}>Reload the page</button>
  <//>`}function Xs(){let[e,t]=v(document.documentElement.dataset.theme||"auto");return c`<button class="quiet" onClick=${()=>{let o=qt[(qt.indexOf(e)+1)%qt.length];ge.set("theme",document.documentElement.dataset.theme=o),t(o)}}>Theme: ${e}</button>`}function Qs(e){let t=e.target.closest("input, select, textarea, dialog");if(e.key!=="/"||t||e.ctrlKey||e.metaKey)return;e.preventDefault();let n=document.querySelector("input[type=search]");n?n.focus():location.hash=N("topics")}function mo(e,t){let n=e.
isOperator?[""]:[...e.tenants,...e.namespaces];return{scopes:n,scope:n.includes(t)?t:n.at(0)}}function Zs({caller:e,logOut:t}){let{view:n,query:o}=Cn(),[r,s]=v(Y.get("scope")),{scopes:a,scope:i}=mo(e,r),u=i===""?0:i?.split("/").length??2,p=Ys.filter(_=>_.depth>=u&&(i!==void 0||_.view.startsWith("topic"))),l=p.find(_=>_.view===n)??p[0],f=H(null),m=o.get("name");ht("keydown",Qs,document),z(()=>{document.title=`${m??l.title} \xB7 ${e.region} \xB7 Meridian`,f.current?.focus({preventScroll:!0}),scrollTo(
0,0)},[l,m]);let d=B(_=>{Y.set("scope",_),s(_)}),$=_=>c`<a href=${N(_.view)} aria-current=${_.view===(l.under??l.view)?"page":void 0}>${_.title}</a>`;return c`
    <header class="top">
      <a class="brand" href=${N("overview")}><img src="icon.svg" alt="" />Meridian <span class="tag">${e.region}</span></a>
      <nav aria-label="Views">${p.filter(_=>!_.under).map($)}</nav>
      <div class="tools">
        ${a.length>1&&c`
          <select aria-label="Tenant or namespace" value=${i} onChange=${d}>
            ${a.map(_=>c`<option value=${_}>${_}</option>`)}
          </select>`}
        <${Xs} />
        ${e.role!==null&&c`<button class="quiet" onClick=${t}>Log out <bdi class="extra">${e.role}</bdi></button>`}
      </div>
    </header>
    <main ref=${f} tabindex="-1"><${l.Page} key="${i} ${m}" caller=${e} scope=${i} query=${o} /></main>`}async function er(){let[e]=await Promise.all([k(`${q}/caller`),Xe()]),{scope:t}=mo(e,Y.get("scope"));return t!==void 0&&ae(t,"").catch(()=>{}),e}function tr({logOut:e}){let t=C(er,[]);return t.data?c`<${Zs} caller=${t.data} logOut=${e} />`:c`<main><${R} of=${t} /></main>`}function nr(){let[e,t]=v(null);return ht("expired",({detail:o})=>{let r=Y.get("token")&&`Your login has ended: ${o}. Enter\
 a new token to go on where you were.`;t(s=>s??r)}),c`
    <div class="banner"><${Js} /></div>
    ${e===null?c`<${tr} logOut=${()=>{Y.set("token",""),t("")}} />`:c`<${Nn} why=${e} onDone=${()=>t(null)} />`}`}document.documentElement.dataset.theme=ge.get("theme");ln(c`<${nr} />`,document.body);
