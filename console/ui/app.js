// Generated from console/src by `npm run bundle`. Holds preact 11.3.0 (MIT) and htm 3.1.1 (Apache-2.0): see LICENSES.txt.
var E,mn,Uo,me,Tt,Ge,fn,ze,hn,Ot,Mt,jo,Re=Symbol.for("pv"),Xe={},Ye=[],Ho=/^m(i|n|o|s|text|space)$/,$n=Array.isArray,Et=Ye.slice,ve=Object.assign;function we(e){e&&e.parentNode&&e.remove()}function gn(e,t,n){var o,s,r,a={},i=arguments.length;for(r in t)r=="key"?o=t[r]:r=="ref"&&typeof e!="function"?s=t[r]:a[r]=t[r];return i>2&&(a.children=i>3?Et.call(arguments,2):n),Ne(e,a,o,s,null)}function Ne(e,t,n,o,s){var r={type:e,props:t,key:n,ref:o,__k:null,__:null,__b:0,__e:null,__c:null,constructor:Re,__v:s||++mn,__i:-1,__u:0};return!s&&E.vnode&&E.vnode(r),r}function Ke(e){return e.children}function We(e,t){this.props=e,this.context=t,this.__g=0}function ye(e,t){if(t!=null){for(var n;t<e.__k.length;t++)if((n=e.__k[t])&&n.__e)return n.__e;if(typeof e.type!="function"||e.props.__P)return null}return e.__&&ye(e.__,e.__i+1)}function pn(e){(8&e.__g||(e.__g|=8,me.push(e),Ge++))&&Tt==E.debounceRendering||((Tt=E.debounceRendering)||queueMicrotask)(_n)}function _n(){try{for(var e,t,n,o,s,r,a,i=1;me.length;)if(E.__k&&E.__k(),me.length>i&&me.sort(fn),e=me.shift(),
i=me.length,e&&8&e.__g&&(s=e.__P)&&(o=(t=e.__v).__e,r=[],a=[],(n=ve({constructor:Re},t)).__v=t.__v+1,E.vnode&&E.vnode(n),Ct(s,n,t,e.__n,s.namespaceURI,32&t.__u?[o]:null,r,o||ye(t),32&t.__u,a),n.__v=t.__v,n.__.__k[n.__i]=n,vn(r,n,a),t.__=t.__e=null,n.__e!=o))for(;(n=n.__)&&n.__c&&!n.props.__P;)n.__e=null,n.__k.some(function(u){return u&&(n.__e=u.__e)})}finally{(Ge=me.length)&&(Tt||queueMicrotask)(_n)}}function bn(e,t,n,o,s,r,a,i,u,d,c){var f,m,p,h,g,$,v,_=o.__k||Ye;for($n(t)||(t=[t]),u=Vo(n,t,_,u,
$=t.length),f=0;f<$;f++)(p=n.__k[f])!=null&&(m=~p.__i&&_[p.__i]||Xe,p.__i=f,v=Ct(e,p,m,s,r,a,i,u,d,c),h=p.__e,(m.ref!=p.ref||8&m.__u)&&(m.ref&&Nt(m.ref,null,p,m),p.ref&&c.push(p.ref,p.__c||h,p)),g=g||h,!(4&p.__u)||p.__v&&u&&u==m.__e&&typeof p.type=="function"?typeof p.type=="function"&&v!==void 0?u=v:h&&(u=h.nextSibling):u=kn(p,u,e,!m.__v),m.__&&(m.__=m.__e=null),p.__u&=-21);return n.__e=g,u}function Vo(e,t,n,o,s){var r,a,i,u,d,c,f,m,p,h=n.length,g=h,$=0,v=0,_=e.__k=Array(s);for(r=0;r<s;r++)(a=t[r])!=
null&&typeof a!="boolean"&&typeof a!="function"?(typeof a!="object"||a.constructor===String?a=_[r]=Ne(null,a):$n(a)?a=_[r]=Ne(Ke,{children:a}):a.constructor===Re&&a.__b?a=_[r]=Ne(a.type,a.props,a.key,a.ref,a.__v):_[r]=a,u=r+$,a.__=e,a.__b=e.__b+1,i=null,~(d=a.__i=Fo(a,n,u,g))&&(g--,(i=n[d])&&(i.__u|=2)),i&&i.__v?(a.__u|=16,d==u-1?$--:d==u+1?$++:d!=u&&(d>u?$--:$++,v=1)):(~d||(s>h?$--:s<h&&$++),typeof a.type!="function"&&(a.__u|=4))):_[r]=null;if(v){for(c=[],f=[],r=0;r<s;r++)if((a=_[r])&&16&a.__u){
for($=0,m=c.length;$<m;)c[p=$+m>>1]<a.__i?$=p+1:m=p;c[$]=a.__i,f[r]=$+1}for($=c.length;r--;)f[r]&&(f[r]==$?$--:_[r].__u|=4)}if(g)for(r=0;r<h;r++)!(i=n[r])||2&i.__u||(i.__e==o&&(o=ye(i)),Rt(i,i));return o}function kn(e,t,n,o){var s,r,a,i,u;if(typeof e.type=="function"){if(e.props.__P)return t;if(s=e.__k)for(r=0;r<s.length;r++)(a=s[r])&&(a.__=e,t=kn(a,t,n,!1));return t}for(t&&!t.parentNode&&(t=ye(e))&&!t.parentNode&&(t=null),i=e.__e,u=t;u&&u.nodeType==8;)u=u.nextSibling;for(i!=u&&(!o&&n.moveBefore&&
i.parentNode?n.moveBefore(i,t):n.insertBefore(i,t||null)),t=i;(t=t&&t.nextSibling)&&t.nodeType==8&&!t.data.startsWith("$s"););return t}function Fo(e,t,n,o){var s,r=e.key,a=e.type,i=t[n],u=i&&!(2&i.__u);if(i===null&&r==null||u&&r==i.key&&a==i.type)return n;if(o>(u?1:0)){for(s=n-1;s>=0;s--)if((i=t[s])&&!(2&i.__u)&&r==i.key&&a==i.type)return s;for(s=n+1;s<t.length;s++)if((i=t[s])&&!(2&i.__u)&&r==i.key&&a==i.type)return s}return-1}function dn(e,t,n){n==null&&(n=""),t[0]=="-"?e.setProperty(t,n):e[t]=n}function Fe(e,t,n,o,s){var r,a;if(t=="style")if(typeof n=="string")e.style.cssText=n;else{if(typeof o=="string"&&(e.style.cssText=o=""),
o)for(t in o)n&&t in n||dn(e.style,t);if(n)for(t in n)o&&n[t]===o[t]||dn(e.style,t,n[t])}else if(t[0]=="o"&&t[1]=="n")typeof n!="function"&&(n=null),(e.__e||(e.__e={}))[t]=n,n&&typeof o=="function"||(a=Mt[t]||(Mt[t]=zo(t)),(e.__a||(e.__a={}))[t]=Ot,r=t!=(t=t.replace(hn,"$1")),(t=t.slice(2))[0]<"a"&&(t=t.toLowerCase()),n?e.addEventListener(t,a,r):e.removeEventListener(t,a,r));else{if(s=="http://www.w3.org/2000/svg")t=t.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(t!="width"&&t!="heigh\
t"&&t!="href"&&t!="list"&&t!="form"&&t!="tabIndex"&&t!="download"&&t!="rowSpan"&&t!="colSpan"&&t!="role"&&t!="popover"&&t in e)try{return void(e[t]=n??"")}catch{}if(typeof n=="function")return;n==null||n===!1&&t[4]!="-"?e.removeAttribute(t):e.setAttribute(t,t=="popover"&&n==1?"":n)}}function zo(e){return function(t){var n=this.__e;if(n){if(n=n[e],t[ze]==null)t[ze]=Ot++;else if(t[ze]<this.__a[e])return;return n(E.event?E.event(t):t)}}}function Ct(e,t,n,o,s,r,a,i,u,d){var c,f,m,p,h,g,$,v,_,y,S,pe,
be,D,te,ln,de,ke,ie=t.type;if(t.constructor!==Re)return null;128&n.__u&&(u=32&n.__u,c=n.__c.__z)&&(t.__u|=u,f=r=[],c.nodeType==8?i=qe(c,r):r.push(c),i=r[0]||i),(c=E.__b)&&c(t);e:if(typeof ie=="function"){m=a.length;try{if(v=t.props,_=(c=ie.prototype)&&c.render,y=(c=ie.contextType)&&o[c.__c],S=c?y?y.props.value:c.__:o,(p=n.__c)?(t.__c=p,2&p.__g&&(p.__g|=1)):(_?t.__c=p=new ie(v,S):(t.__c=p=new We(v,S),p.constructor=ie,p.render=qo),y&&y.sub(p),p.state||(p.state={}),p.__n=o,p.__g|=8,p.__h=[],p.__k=[]),
_&&(p.__s||(p.__s=p.state),ie.getDerivedStateFromProps&&(p.__s==p.state&&(p.__s=ve({},p.__s)),ve(p.__s,ie.getDerivedStateFromProps(v,p.__s)))),h=p.props,g=p.state,p.__v=t,n.__c){if(v!==h&&_&&!ie.getDerivedStateFromProps&&p.componentWillReceiveProps&&p.componentWillReceiveProps(v,S),t.__v==n.__v&&!(8&p.__g)||!(4&p.__g)&&p.shouldComponentUpdate&&p.shouldComponentUpdate(v,p.__s,S)===!1){t.__v!=n.__v&&(p.props=v,p.state=p.__s,p.__g&=-9),t.__e=n.__e,t.__k=n.__k,t.__k.some(function(K){K&&(K.__=t)}),Ye.
push.apply(p.__h,p.__k),p.__k=[],p.__h.length&&a.push(p),i=ye(n);break e}p.componentWillUpdate&&p.componentWillUpdate(v,p.__s,S),_&&p.componentDidUpdate&&p.__h.push(function(){p.componentDidUpdate(h,g,$)})}else _&&!ie.getDerivedStateFromProps&&p.componentWillMount&&p.componentWillMount(),_&&p.componentDidMount&&p.__h.push(p.componentDidMount);p.context=S,p.props=v,p.__P=e,p.__g&=-5,pe=E.__r,be=_?1:25;do p.__g&=-9,pe&&pe(t),c=p.render(p.props,p.state=p.__s,p.context);while(8&p.__g&&--be);_&&(Ye.push.
apply(p.__h,p.__k),p.__k=[]),p.state=p.__s,p.getChildContext&&(o=ve({},o,p.getChildContext())),_&&n.__c&&p.getSnapshotBeforeUpdate&&($=p.getSnapshotBeforeUpdate(h,g)),D=c&&c.type===Ke&&c.key==null?c.props.children:c,v.__P&&(c=i,s=(e=v.__P).namespaceURI,u=r=null,n.props&&n.props.__P!=e&&(n.__k.some(function(K){K&&Rt(K,K)}),n.__k=null),i=n.__k&&ye(n,0)),i=bn(e,D,t,n,o,s,r,a,i,u,d),v.__P&&(t.__e=null,i=c),t.__u&=-161,f&&f.some(we),p.__h.length&&a.push(p),1&p.__g&&(p.__g&=-4)}catch(K){if(a.length=m,
t.__v=null,u||r)if(K&&K.then){if(t.__u|=128|u,r){for(~(de=r.indexOf(i||void 0))||(de=r.length);(ke=r[de-1])&&ke.nodeType==8;)de--;for(;de<r.length;de++)if(ke=r[de])if(r[de]=null,te){if(ke==ln)break}else{if(ke.nodeType!=8)break;ke.data.startsWith("$s")&&(ln=qe(te=ke))}}if(!te){for(;i&&i.nodeType==8&&i.nextSibling;)i=i.nextSibling;te=i}(c=qe(te=t.__c.__z||(t.__c.__z=te)))?(t.__e=te,i=c):t.__e=i,i=i&&i.nextSibling}else r&&r.some(we);else t.__e=n.__e;t.__k||(t.__k=n.__k||[]),t.__k.some(function(un){
un&&(un.__=t)}),K&&K.then||wn(t),(c=n.__c)&&c.__v!=t&&((t.__c=c).__v=t),E.__e(K,t,n)}}else i=t.__e=Wo(n.__e,t,n,o,s,r,a,u,d,e);return(c=E.diffed)&&c(t),i}function qe(e,t){if(e&&e.nodeType==8&&e.data.startsWith("$s"))for(var n=1;e=e.nextSibling;){if(e.nodeType==8){if(e.data.startsWith("$s"))n++;else if(e.data.startsWith("/$s")&&!--n)return e}t&&t.push(e)}}function wn(e){e&&(e.__c&&(e.__c.__g|=4),e.__k&&e.__k.some(wn))}function vn(e,t,n){for(var o=0;o<n.length;)Nt(n[o++],n[o++],n[o++]);E.__c&&E.__c(
t,e),e.some(function(s){try{e=s.__h,s.__h=[],e.some(function(r){r.call(s)})}catch(r){E.__e(r,s.__v)}})}function Wo(e,t,n,o,s,r,a,i,u,d){var c,f,m,p,h,g,$,v,_=n.props||Xe,y=t.props,S=t.type;if(S=="svg"?s="http://www.w3.org/2000/svg":S=="math"?s="http://www.w3.org/1998/Math/MathML":s||(s="http://www.w3.org/1999/xhtml"),r){for(c=0;c<r.length;c++)if((h=r[c])&&(S?h.localName==S:h.nodeType==3)){e=h,r[c]=null;break}}if(!e){if(v=d.ownerDocument||document,!S)return v.createTextNode(y);e=v.createElementNS(
s,S,y.is?y:d),i&&(E.__m&&E.__m(t,r),i=!1),r=null}if(S){if(d=S=="template"&&e.content||e,r=S=="textarea"&&y.defaultValue!=null?null:r&&Et.call(d.childNodes),!i&&r)for(_={},c=0;c<e.attributes.length;c++)_[(h=e.attributes[c]).name]=h.value;for(c in _)h=_[c],c=="dangerouslySetInnerHTML"?m=h:c=="children"||c in y||c=="value"&&"defaultValue"in y||c=="checked"&&"defaultChecked"in y||Fe(e,c,null,h,s);for(c in y)h=y[c],c=="children"?p=h:c=="dangerouslySetInnerHTML"?f=h:c=="value"?g=h:c=="checked"?$=h:i&&
typeof h!="function"||_[c]===h||Fe(e,c,h,_[c],s);f?(i||m&&(f.__html==m.__html||f.__html==e.innerHTML)||(e.innerHTML=f.__html),t.__k=[]):(m&&(e.textContent=""),(S=="foreignObject"||s=="http://www.w3.org/1998/Math/MathML"&&Ho.test(S))&&(s="http://www.w3.org/1999/xhtml"),bn(d,p,t,n,o,s,r,a,r?r[0]:n.__k&&ye(n,0),i,u),r&&r.some(we)),i&&S!="textarea"||(c="value",S=="progress"&&g==null?e.removeAttribute(c):g==null||g===e[c]&&(S!="progress"||g)||Fe(e,c,g,_[c],s),c="checked",$!=null&&$!=e[c]&&Fe(e,c,$,_[c],
s))}else _===y||i&&e.data==y||(e.data=y);return e}function Nt(e,t,n,o){try{typeof e=="function"?t?t.__x=e(t)||1:o&&(o=o.__c||o.__e)&&(t=o.__x)&&(o.__x=null,typeof t=="function"?t():e(null)):e.current=t}catch(s){E.__e(s,n)}}function Rt(e,t,n){var o,s,r,a;if(E.unmount&&E.unmount(e),!(o=e.ref)||o.current&&o.current!=e.__e||Nt(o,null,t,e),o=e.__c){if(o.componentWillUnmount)try{o.componentWillUnmount()}catch(i){E.__e(i,t)}o.__P=o.__n=null}if(o=e.__k)for(a=0;a<o.length;a++)o[a]&&Rt(o[a],t,typeof e.type!=
"function"||n&&!e.props.__P);n||((o=e.__c)&&(o=o.__z)&&(s=qe(o,r=[]))&&(o==e.__e&&r.some(we),we(s),we(o)),we(e.__e)),e.__e=e.__c=e.__=null}function qo(e,t,n){return this.constructor(e,n)}function yn(e,t){var n,o,s,r;E.__&&E.__(e,t),t.nodeType==9&&(t=t.documentElement),o=(n=e&&32&e.__u)?null:t.__k,t.__k=Ne(Ke,{children:[e]}),s=[],r=[],Ct(t,t.__k,o||Xe,Xe,t.namespaceURI,o?null:t.firstChild?Et.call(t.childNodes):null,s,o?o.__e:t.firstChild,n,r),vn(s,t.__k,r),t.__k.props.children=null}E={__e:function(e,t,n,o){for(var s,r,a;t=t.__;)if((s=t.__c)&&(t=s.__v)&&!(1&s.__g)){s.__g|=4;try{if((a=(r=s.constructor)&&r.getDerivedStateFromError)&&s.setState(r.getDerivedStateFromError(e)),s.componentDidCatch&&(s.componentDidCatch(e,o||{}),a=1),a&&8&s.__g)return void(s.__g|=2)}catch(i){e=i}}throw Ge=0,e}},mn=0,Uo=function(e){return e!=null&&e.constructor===Re},We.prototype.setState=function(e,t){var n=this.__s;n&&n!=this.state||(n=this.__s=ve({},this.state)),typeof e=="function"&&(e=e(ve({},
n),this.props)),e&&(ve(n,e),this.__v&&(t&&this.__k.push(t),pn(this)))},We.prototype.forceUpdate=function(e){this.__v&&(this.__g|=4,e&&this.__h.push(e),pn(this))},We.prototype.render=Ke,me=[],Ge=0,fn=function(e,t){return e.__v.__b-t.__v.__b},ze=Symbol(),hn=/(PointerCapture)$|Capture$/i,Ot=0,Mt={},jo=0;var Nn,G,Sn,Lt=Object.is,Qe=0,Rn=[],Je=[],B=E,xn=B.__r,Tn=B.diffed,Mn=B.__c,On=B.unmount;function Ze(e){var t=Nn++;B.__h&&B.__h(G,t,Qe||e),Qe=0;var n=G.__H||(G.__H={__:[],__h:[]});return n.__[t]||(n.__[t]={})}function w(e){return Qe=1,Go(Pn,e)}function Go(e,t,n){var o,s=Ze(2);return s.t=e,s.__c||(s.__=[n?n(t):Pn(void 0,t),function(r){var a=(s.__N||s.__)[0],i=s.t(a,r);Lt(a,i)||(s.__N=[i,s.__[1]],s.__c.setState({}))}],s.__c=G,G.__f||(G.__f=!0,G.shouldComponentUpdate=(o=G.shouldComponentUpdate,function(r,a,i){
var u=this.__H;if(!u)return!0;var d=!1,c=this.props!=r;if(u.__.some(function(m){m.__N&&(d=!0,Lt(m.__[0],m.__N[0])||(c=!0))}),o){var f=o.call(this,r,a,i);return d?f||c:f}return!d||c}))),s.__}function X(e,t){var n=Ze(3);!B.__s&&At(n.__H,t)&&(n.__P=!0,n.__=e,n.u=t,G.__H.__h.push(n))}function ce(e,t){var n=Ze(4);!B.__s&&At(n.__H,t)&&(n.__P=!1,n.__=e,n.u=t,G.__h.push(n))}function V(e){return Qe=5,Xo(function(){return{current:e}},[])}function Xo(e,t){var n=Ze(7);return At(n.__H,t)&&(n.__=e(),n.__H=t),n.__}function Ln(e){for(var t,n=[],o=function(){try{Le(t)}catch(s){e?B.__e(s,{__:(t=t.__P)&&t.__v}):(t.__c=function(){throw s},n.push(t))}};t=Je.shift();)o();Je=n}function Yo(){var e;do for(Ln(1);e=Rn.shift();){var t=e.__H;if(e.__P&&t)try{t.__h.some(Le),t.__h.some(Pt),t.__h=[]}catch(n){t.__h=[],B.__e(n,e.__v)}}while(Je.length)}B.__k=Ln,B.__r=function(e){xn&&xn(e);var t=e.__c,n=t.__H;n&&(G==t?t.__h=[]:(n.__h.some(Le),n.__h.some(Pt)),n.__h=[],n.__.some(function(o){o.__N&&(o.__=o.__N),o.u=o.__N=void 0})),
G=t,Nn=0},B.diffed=function(e){Tn&&Tn(e);var t=e.__c;t&&t.__H&&(t.__H.__h.length&&Cn(Rn.push(t)),t.__H.__.some(function(n){n.u&&(n.__H=n.u)})),G=null},B.__c=function(e,t){t.some(function(n){try{n.__h.some(Le),n.__h=n.__h.filter(function(o){return!o.__||Pt(o)})}catch(o){n.__h=[function(){throw o}]}}),Mn&&Mn(e,t)},B.unmount=function(e){On&&On(e);var t,n,o=e.__c;o&&o.__H&&(o.__H.__.some(function(s){try{if(s.__P&&s.__c){if(n===void 0){for(n=e.__;n&&(!n.__c||!n.__c.__P);)n=n.__;n=n&&n.__c}s.__P=n,Cn(
Je.push(s))}else Le(s)}catch(r){t=r}}),o.__H=void 0,t&&B.__e(t,o.__v))};var En=typeof requestAnimationFrame=="function";function Ko(e){var t=function(){clearTimeout(n),En&&cancelAnimationFrame(o),setTimeout(e)},n=setTimeout(t,35),o=En&&requestAnimationFrame(t)}function Cn(e){e!=1&&Sn==B.requestAnimationFrame||((Sn=B.requestAnimationFrame)||Ko)(Yo)}function Le(e){var t=e.__c;typeof t=="function"&&(e.__c=void 0,t())}function Pt(e){e.__c=e.__()}function At(e,t){return!e||e.length!=t.length||t.some(
function(n,o){return!Lt(n,e[o])})}function Pn(e,t){return typeof t=="function"?t(e):t}function An(e){let t=new Map;return{get(n){try{return t.get(n)??window[e].getItem(`meridian.${n}`)??""}catch{return""}},set(n,o){try{window[e].setItem(`meridian.${n}`,o)}catch{t.set(n,o)}}}}var Q=An("sessionStorage"),Se=An("localStorage");var z="admin/v2/meridian/console",Qo=2e4,Jo=6e4,Zo=5e3,es=1500,Ae=new EventTarget,ae=class extends Error{constructor(t,n){super(n),this.status=t}},ne=e=>e instanceof Error?e.message:String(e);async function In(e,{method:t="GET",body:n,timeMs:o}){let s=Q.get("token");try{let r=await fetch(`../${e}`,{method:t,headers:{"Content-Type":"application/json",...s&&{Authorization:`Bearer ${s}`}},body:n===void 0?void 0:JSON.stringify(n),redirect:"manual",cache:"no-store",signal:AbortSignal.timeout(o??(t===
"GET"?Qo:Jo))});return{status:r.status,isRedirect:r.type==="opaqueredirect",text:await r.text()}}catch{let r=t==="GET"?"":" The outcome is unknown: check before you retry.";throw e.startsWith("ui/api/nodes/")||Ae.dispatchEvent(new Event("offline")),new ae(0,`No response from the server.${r}`)}}function Dn(e){try{return JSON.parse(e)}catch{return null}}async function k(e,t={}){let{status:n,isRedirect:o,text:s}=await In(e,t);if(o){let{here:i,nodes:u}=await et(),d=u.find(c=>c.isUp&&c.id!==i);if(d&&
!e.startsWith("ui/"))return k(`ui/api/nodes/${d.id}/${e}`,t);throw new ae(503,"The request was redirected: try again, or reload the page.")}let r=Dn(s),a=n>=502&&!r?.reason;if(Ae.dispatchEvent(new Event(a?"offline":"online")),n<300)return r;throw n===401&&await ts(),e.startsWith("ui/api/nodes/")&&r?.reason?.startsWith("no such path")?new ae(n,"The node runs an older version: upgrade it."):new ae(a?0:n,r?.reason??`The server responded with HTTP ${n}.`)}async function ts(){let{status:e,text:t}=await In(
`${z}/nodes`,{});e===401&&Ae.dispatchEvent(new CustomEvent("expired",{detail:Dn(t)?.reason??""}))}var Pe;function et(){let[e,t]=[performance.now(),Q.get("token")];return(!Pe||e-Pe.at>es||Pe.token!==t)&&(Pe={at:e,token:t,nodes:k(`${z}/nodes`)}),Pe.nodes}async function fe(e){let{here:t,nodes:n}=await et(),o=[],s=u=>k(`ui/api/nodes/${u}/${e}`,{timeMs:Zo}).catch(d=>{o.push({node:u,reason:ne(d)})}),r=n.filter(u=>u.isUp&&u.id!==t).map(u=>u.id),a=await Promise.all([k(e),...r.map(s)]),i=new Map([t,...r].
map((u,d)=>[u,a[d]]));return o.forEach(u=>i.delete(u.node)),{answers:i,gaps:o}}var Un=function(e,t,n,o){var s;t[0]=0;for(var r=1;r<t.length;r++){var a=t[r++],i=t[r]?(t[0]|=a?1:2,n[t[r++]]):t[++r];a===3?o[0]=i:a===4?o[1]=Object.assign(o[1]||{},i):a===5?(o[1]=o[1]||{})[t[++r]]=i:a===6?o[1][t[++r]]+=i+"":a?(s=e.apply(i,Un(e,i,n,["",null])),o.push(s),i[0]?t[0]|=2:(t[r-2]=0,t[r]=s)):o.push(i)}return o},Bn=new Map;function jn(e){var t=Bn.get(this);return t||(t=new Map,Bn.set(this,t)),(t=Un(this,t.get(e)||(t.set(e,t=(function(n){for(var o,s,r=1,a="",i="",u=[0],d=function(m){r===1&&
(m||(a=a.replace(/^\s*\n\s*|\s*\n\s*$/g,"")))?u.push(0,m,a):r===3&&(m||a)?(u.push(3,m,a),r=2):r===2&&a==="..."&&m?u.push(4,m,0):r===2&&a&&!m?u.push(5,0,!0,a):r>=5&&((a||!m&&r===5)&&(u.push(r,0,a,s),r=6),m&&(u.push(r,m,0,s),r=6)),a=""},c=0;c<n.length;c++){c&&(r===1&&d(),d(c));for(var f=0;f<n[c].length;f++)o=n[c][f],r===1?o==="<"?(d(),u=[u],r=3):a+=o:r===4?a==="--"&&o===">"?(r=1,a=""):a=o+a[0]:i?o===i?i="":a+=o:o==='"'||o==="'"?i=o:o===">"?(d(),r=1):r&&(o==="="?(r=5,s=a,a=""):o==="/"&&(r<5||n[c][f+
1]===">")?(d(),r===3&&(u=u[0]),r=u,(u=u[0]).push(2,0,r),r=0):o===" "||o==="	"||o===`
`||o==="\r"?(d(),r=2):a+=o),r===3&&a==="!--"&&(r=4,u=u[0])}return d(),u})(e)),t),arguments,[])).length>1?t:t[0]}var l=jn.bind(gn),U=e=>t=>e(t.currentTarget.value),le=e=>t=>{t.preventDefault(),e(new FormData(t.currentTarget))};var J=2e3,F=5e3;function T(e,t,n){let o=JSON.stringify(t),[s,r]=w({key:o}),[a,i]=w(0),u=V(e);return u.current=e,ce(()=>{let[d,c]=[!1,0],f=()=>{document.hidden?document.addEventListener("visibilitychange",f,{once:!0}):d||m()},m=async()=>{let p=n;try{let h=await u.current();d||r({key:o,data:h})}catch(h){d||r(g=>({key:o,data:g.key===o?g.data:void 0,error:ne(h)})),p??=F}p&&!d&&(c=setTimeout(f,p))};return m(),()=>{d=!0,clearTimeout(c)}},[o,a,n]),{...s.key===o&&s,reload:()=>i(d=>d+1)}}function Y(e){let[,t="persistent",n,o,s]=/^(?:(persistent|non-persistent):\/\/)?([^/]+)\/([^/]+)\/([^/]+)$/.exec(e)??[];return s?{domain:t,tenant:n,namespace:o,local:s,full:`${t}://${n}/${o}/${s}`}:null}function j(e){let t=Y(e);if(!t)throw new Error(`\u201C${e}\u201D is not a topic name: use tenant/namespace/topic.`);let n=[t.domain,t.tenant,t.namespace,t.local];if(n.some(o=>o==="."||o===".."))throw new Error(`A browser cannot address \u201C${e}\u201D: use meridian admin topics.`);return n.map(encodeURIComponent).
join("/")}var It=e=>encodeURIComponent(encodeURIComponent(e).replaceAll(".","%2E")),Ie=(e,t)=>`admin/v2/${j(e)}/subscription/${It(t)}`,Z=e=>e.replace(/(?<=[^/])-partition-(0|[1-9]\d*)$/,""),oe=e=>e&&`/${e.split("/").map(encodeURIComponent).join("/")}`;function tt(e){let t=[""];for(let n of e)t[0].length>6e3&&t.unshift(""),t[0]+=`${new URLSearchParams(n)}&`;return t}var nt=(e,t)=>+(e.name>t.name)-+(e.name<t.name);var Vn=["producers","consumers","subscriptions"];function Fn({distinct:e,...t}){if(!e)return t;let{topics:n,...o}=e;return{...t,...o,loaded:n}}function zn(e,t){let n={...e,slowest:(t.slowest?.[0]??0)>(e.slowest?.[0]??0)?t.slowest:e.slowest};for(let o of Object.keys(e).filter(s=>s!=="slowest"))n[o]+=t[o];return n}function Wn(e){let t=e.map(Fn),n=t.reduce(zn);for(let o of Vn)n[o]=Math.max(...t.map(s=>s[o]));return n}function Te(e){let t=e.map(Fn).reduce(zn);for(let n of[...Vn,"loaded"])t[n]=Math.max(0,Math.ceil(t[n]-1e-6));return t}function xe(e){
let t=new Map;for(let[n,o]of e.flatMap(Object.entries))t.set(n,[...t.get(n)??[],o]);return t}function qn(e){let t=new Map;for(let n of e.flatMap(o=>o.quotas)){let o=`${n.limit} ${n.unit}`;n.used>=(t.get(o)?.used??0)&&t.set(o,n)}return[...t.values()]}var Hn=(e,t)=>({messages:e.messages+t.messages,bytes:e.bytes+t.bytes,ageMs:Math.max(e.ageMs,t.ageMs)});function Gn(e){let t=xe(e.map(o=>o.flows));return{links:[...xe(e.map(o=>o.survey.regions))].map(([o,s])=>({...s.toSorted((r,a)=>Number(r.isWell)-Number(
a.isWell)||a.lag.messages-r.lag.messages)[0],name:o,lag:s.map(r=>r.lag).reduce(Hn),laggingTopics:s.flatMap(r=>r.laggingTopics),rateFrom:(t.get(o)??[]).reduce((r,a)=>r+a[0],0),rateTo:(t.get(o)??[]).reduce((r,a)=>r+a[1],0)})),unreplicated:e.map(o=>o.survey.onlyHere.lag).reduce(Hn)}}var ns=3,se=(e,t)=>fe(`${z}/figures${oe(e)}?${t}`),Yn=e=>new Map([...xe([...e].map(t=>t.topics))].map(([t,n])=>[t,Wn(n)]));async function Dt(e,t){let n=tt(t.map(s=>({topic:s}))),o=await Promise.all(n.map(s=>se(e,s)));return{sums:Yn(o.flatMap(s=>[...s.answers.values()])),gaps:o[0].gaps}}var Xn=new Map;async function he(e){let t=Xn.get(e);if(t&&performance.now()<t.until)return t;let n=(await k(`${z}/topics${oe(e)}?count`)).counts??{},o=Object.values(n).reduce((r,a)=>r+a,0),s={until:performance.now()+
o*ns,total:o,byNamespace:n};return Xn.set(e,s),s}async function Kn(e,t,n,o){let s=Yn(t.values());return[...t.size>1&&s.size?(await Dt(e,[...s.keys()])).sums:s].map(([i,u])=>({name:i,sum:u})).sort((i,u)=>u.sum[n]-i.sum[n]||nt(i,u)).slice(0,o)}async function De(e,t=""){let n=await fe(`${z}/lags${oe(e)}?${new URLSearchParams({search:t})}`),o=[...n.answers.values()],{namespaces:s,hasMore:r,survey:a}=o[0];return{...Gn(o),namespaces:s,hasMore:r,localNamespaces:a.onlyHere.unreplicatedNamespaces,gaps:n.
gaps}}async function ot(){let[e,{answers:t,gaps:n}]=await Promise.all([k("admin/v2/cluster/status"),fe("ui/api/health")]),o=e.nodes.map(r=>({...r,health:t.get(r.id)}));return{rows:o,ledgers:r=>o.reduce((a,i)=>a+(i.health?.ledgers[r]??0),0),gaps:n}}function C(e,t={}){let n=String(new URLSearchParams(Object.entries(t).flatMap(([o,s])=>s?[[o,s]]:[])));return`#/${e}${n&&`?${n}`}`}function Bt(){let[e,...t]=location.hash.replace(/^#\/?/,"").split("?");return{view:e||"overview",query:new URLSearchParams(t.join("?"))}}function re(e){let{view:t,query:n}=Bt();location.replace(C(t,{...Object.fromEntries(n),...e}))}function Qn(){let[e,t]=w(Bt);return X(()=>{let n=()=>t(Bt());return addEventListener("hashchange",n),n(),()=>removeEventListener("hashcha\
nge",n)},[]),e}function st(e,t){let[n,o]=String(Number(Number(e).toFixed(t))).split(".");return n.replace(/\B(?=(\d{3})+$)/g,",")+(o?`.${o}`:"")}var b=e=>st(e,0),M=(e,t,n=`${t}s`)=>`${b(e)} ${e===1?t:n}`;function P(e){if(!(e>=1e5))return st(e,e<100?1:0);let t=Number(e.toPrecision(3)),n=Math.min(4,Math.floor(Math.log10(t)/3));return st(t/1e3**n,2)+" KMBT"[n]}function x(e){let t=Math.min(5,Math.floor(Math.log2(Math.max(1,e))/10));return`${st(e/1024**t,t?1:0)} ${["B","KiB","MiB","GiB","TiB","PiB"][t]}`}function H(e){
return e<1e3?`${Math.max(0,Math.round(e))} ms`:e<12e4?`${Math.floor(e/1e3)} s`:e<72e5?`${Math.floor(e/6e4)} min`:e<1728e5?`${Math.floor(e/36e5)} h`:`${Math.floor(e/864e5)} days`}var ee=e=>e?Date.now()-e<1e3?"now":`${H(Date.now()-e)} ago`:"never",q=e=>Math.abs(e)<=864e13?new Date(e).toISOString():String(e),rt=e=>q(e-(new Date(e).getTimezoneOffset()||0)*6e4).replace("T"," ").replace("Z","");var os=250,I=({title:e,about:t,children:n})=>l`
  <div class="heading">
    <div><h1>${e}</h1>${t&&l`<p class="dim">${t}</p>`}</div>
    <div class="tools">${n}</div>
  </div>`,W=({title:e,tools:t,children:n})=>l`
  <section class="panel" aria-label=${e}>
    <header><h2>${e}</h2><div class="tools">${t}</div></header>
    ${n}
  </section>`,at=({label:e,view:t,name:n,tabs:o,shown:s})=>l`
  <nav class="tabs" aria-label=${e}>
    ${o.map(({tab:r,title:a,badge:i})=>l`
      <a href=${C(t,{name:n,tab:r})} aria-current=${r===s?"page":void 0}>
        ${a} ${i&&l`<span class="tag">${i}</span>`}</a>`)}
  </nav>`,A=({label:e,value:t,about:n})=>l`
  <div class="tile"><span class="dim">${e}</span><strong>${t}</strong><span class="dim">${n}</span></div>`,R=(e,t)=>l`<span class="state ${e}">${t}</span>`,O=({tone:e,children:t})=>l`<div class="notice ${e}" role=${e==="bad"?"alert":"status"}>${t}</div>`,L=({of:{data:e,error:t}})=>l`
  ${t&&l`<${O} tone="bad">${t}${e&&" The data shown may be out of date."}<//>`}
  ${!e&&!t&&l`<p class="empty" role="status">Loading…</p>`}
  ${e?.gaps?.map(n=>l`<${O} tone="warn">Node ${n.node} is missing from these numbers. ${n.reason}<//>`)}`;function it(e,t,n){let o=t>0?Math.min(1,e/t):0,s=o>=.95?"bad":o>=.8?"warn":"";return l`<span class="gauge ${s}"><span class="bar"><i style=${{width:`${o*100}%`}}></i></span>${n}</span>`}function ue(e,t=!1){let{domain:n,tenant:o,namespace:s,local:r}=Y(e)??{local:e},a=`${o}/${s}`;return l`
    ${n==="non-persistent"&&l`<span class="dim">non-persistent://</span>`}
    ${!t&&l`<a class="dim" href=${C("namespace",{name:a})}>${a}/</a>`}
    <a class="name" href=${C("topic",{name:e})}><bdi>${r}</bdi></a>`}var ct=e=>l`<a class="name" href=${C("namespace",{name:e})}>${e}</a>`;function lt(e,t,n){return n?R("warn","Blocked: too many unacked"):e?R("good",M(e,"consumer")):R(t?"warn":"idle","No consumers")}function ut(e){return e?.phase==="leaving"?R("warn",`Switching from ${e.home} to ${e.to}`):e?.home??l`<span class="dim">None (active-active)</span>`}var pt=({total:e,topicCount:t})=>l`
  <div class="tiles">
    <${A} label="Rate in" value="${P(e.rateIn)}/s" about="${x(e.throughputIn)}/s" />
    <${A} label="Rate out" value="${P(e.rateOut)}/s" about="${x(e.throughputOut)}/s" />
    <${A} label="Backlog" value=${b(e.backlog)} about=${M(e.subscriptions,"subscription")} />
    <${A} label="Topics" value=${b(t)} about="${b(e.loaded)} loaded" />
    <${A} label="Producers" value=${b(e.producers)} />
    <${A} label="Consumers" value=${b(e.consumers)} />
    <${A} label="Storage" value=${x(e.stored)} about="in loaded topics" />
  </div>`;function $e({label:e,value:t}){let[n,o]=w(t),[s,r]=[V(0),V(t)];X(()=>{t!==r.current&&o(r.current=t)},[t]),X(()=>()=>clearTimeout(s.current),[]);let a=U(i=>{o(i),clearTimeout(s.current),s.current=setTimeout(()=>re({search:r.current=i,after:"",page:""}),os)});return l`<input type="search" aria-label=${e} aria-keyshortcuts="/" placeholder="${e}  ( / )"
    spellcheck=${!1} maxlength="1000" value=${n} onInput=${a} />`}var Ut=1e3,ss=15e3,rs=5,Oe=({topic:e,name:t})=>`${e}\0${t}`;function as({topic:e,name:t}){let{tenant:n,namespace:o,local:s,domain:r}=Y(e)??{};return[n,o,s,t,r].join("\0")}function Jn(e){let t=new Map;for(let n of e){let o=as(n),s=t.get(o);t.set(o,{...n,...s&&{loaded:n.loaded+s.loaded,backlog:n.backlog+s.backlog,unacked:n.unacked+s.unacked,rateOut:n.rateOut+s.rateOut,consumers:Math.max(n.consumers,s.consumers),isBlocked:n.isBlocked||s.isBlocked}})}return[...t].sort(([n,o],[s,r])=>r.backlog-o.backlog||
(n<s?-1:1)).map(([,n])=>n)}var Zn=(e,t)=>fe(`${z}/subscriptions${oe(e)}?${t}`);async function mt(e,t,n=""){let{answers:o,gaps:s}=await Zn(e,String(new URLSearchParams({search:n,limit:`${t}`}))),r=[...o.values()],a=r.some(c=>c.hasMore),i=Jn(r.flatMap(c=>c.subscriptions)),u=a&&r.length>1?i.filter(c=>c.loaded<c.partitions):[];if(u.length){let c=tt(u.map(({topic:h,name:g})=>({topic:h,subscription:g}))),f=await Promise.all(c.map(h=>Zn(e,`${h}limit=${Ut}`))),m=f.flatMap(h=>[...h.answers.values()].flatMap(
g=>g.subscriptions)),p=new Set(m.map(Oe));i=Jn([...i.filter(h=>!p.has(Oe(h))),...m]),s.push(...f.flatMap(h=>h.gaps))}return{gaps:[...new Map(s.map(c=>[c.node,c])).values()],rows:i.slice(0,t),hasMore:a||i.length>t}}var dt=class{#e=new Map;async refresh(t){let n=new Map(t.filter(r=>r.backlog).map(r=>[r.topic,r.partitions])),o=r=>this.#e.get(r)?.at??0,s=[...n.keys()].filter(r=>Date.now()-o(r)>ss);for(let r of s.sort((a,i)=>o(a)-o(i)).slice(0,rs)){let a="getEarliestTimeInBacklog=true&perPartition=fa\
lse&excludePublishers=true&excludeConsumers=true",i=async()=>k(`admin/v2/${j(r)}/${n.get(r)?"partitioned-":""}stats?${a}`),{subscriptions:u}=await i().catch(()=>({subscriptions:{}}));this.#e.set(r,{at:Date.now(),subscriptions:u})}}ageMs({topic:t,name:n,backlog:o}){let s=this.#e.get(t),r=s?.subscriptions[n]?.earliestMsgPublishTimeInBacklog??0;return s&&o&&r>0?Math.max(0,s.at-r):null}};function is(e){if(typeof e=="number")return String(e);let t=String(e??"");return`"${(/^(\s*[=+\-@＝＋－＠]|[\t\r\n])/.test(t)?`'${t}`:t).replaceAll('"','""')}"`}var cs=e=>`\uFEFF${e.map(t=>`${t.map(is).join(",")}\r
`).join("")}`;function eo(e,t){let n=URL.createObjectURL(new Blob([cs(t)],{type:"text/csv"}));Object.assign(document.createElement("a"),{href:n,download:`${e}.csv`}).click(),setTimeout(()=>URL.revokeObjectURL(n),6e4)}var Be=50;function N({columns:e,rows:t,id:n,empty:o}){let[s,r]=w(0);if(!t.length)return l`<p class="empty">${o}</p>`;let a=Math.ceil(t.length/Be)-1,i=Math.min(s,a),u=t.slice(i*Be,(i+1)*Be);return l`
    <div class="scroll">
      <table>
        <thead><tr>${e.map(({title:d,kind:c})=>l`<th scope="col" class=${c}>${d}</th>`)}</tr></thead>
        <tbody>
          ${u.map(d=>l`<tr key=${n?.(d)}>${e.map(({cell:c,kind:f})=>l`<td class=${f}>${c(d)}</td>`)}</tr>`)}
        </tbody>
      </table>
    </div>
    ${a>0&&l`
      <footer>
        <span class="dim">${b(i*Be+1)}–${b(i*Be+u.length)} of ${b(t.length)}</span>
        <button disabled=${i===0} onClick=${()=>r(i-1)}>Previous</button>
        <button disabled=${i===a} onClick=${()=>r(i+1)}>Next</button>
      </footer>`}`}var ge=({name:e,rows:t})=>l`<button type="button" onClick=${()=>eo(e,t())}>Export CSV</button>`;var Ht=50,jt=Ut/Ht,ls=1e3,to=["backlog","consumers","unacked","rateOut"],no=e=>lt(e.consumers,e.backlog,e.isBlocked),us=(e,t)=>[{title:"Subscription",kind:"half",cell:n=>l`<bdi class="strong">${n.name}</bdi>
      <div class="phone"><p>${ue(n.topic,t)}</p>${no(n)}</div>`},{title:"Topic",kind:"half extra",cell:n=>ue(n.topic,t)},{title:"State",kind:"extra",cell:no},{title:"Backlog",kind:"number",cell:n=>l`<span class=${n.backlog?"strong":"dim"}>${b(n.backlog)}</span>`},{title:"Backlog age",kind:"number",cell:n=>{let o=e.ageMs(n);return o===null?l`<span class="dim">–</span>`:H(o)}},{title:"Unacked",kind:"number extra",cell:n=>b(n.unacked)},{title:"Out/s",kind:"number extra",cell:n=>P(n.rateOut)}];function ft({
scope:e,query:t,isTab:n=!1}){let o=t.get("search")??"",s=Math.min(jt,Math.max(1,Math.trunc(Number(t.get("page")))||1)),r=T(()=>mt(e,s*Ht,o),[e,o,s],F),a=(s-1)*Ht,i=r.data?.rows.slice(a),[u]=w(()=>new dt);T(()=>u.refresh(i??[]),[!!i],ls);let c=l`<${$e} label="Search subscriptions" value=${o} /><${ge} name="subscriptions" rows=${()=>[["topic","subscription",...to,"backlogAgeMs"],...(i??[]).map(g=>[g.topic,g.name,...to.map($=>g[$]),u.ageMs(g)])]} />`,f=o?l`No subscription or topic matches “<bdi>${o}</bdi>”.`:
"No loaded topic has a subscription.",m=r.data?.hasMore,p=i?.length?`Rows ${b(a+1)}\u2013${b(a+i.length)}. `:"",h=l`
    ${i&&l`<${N} columns=${us(u,n)} rows=${i} id=${Oe} empty=${s>1?"No more subscriptions.":f} />`}
    <footer>
      <span class="dim">${p}${m&&s===jt?"Search to see the others.":"Backlogs count entries, summed over partitions."}</span>
      <button disabled=${s===1} onClick=${()=>re({page:s>2?`${s-1}`:""})}>Previous</button>
      <button disabled=${!m||s===jt} onClick=${()=>re({page:`${s+1}`})}>Next</button>
    </footer>`;return n?l`<header><div class="tools">${c}</div></header><${L} of=${r} />${h}`:l`
    <${I} title="Subscriptions" about="Of all loaded topics, largest backlog first">${c}<//>
    <${L} of=${r} />
    <section class="panel" hidden=${!i&&s===1}>${h}</section>`}var ps=e=>e.replace(/[\s"']/g,"").replace(/^(authorization:)?(bearer|token:)/i,"");function oo({prompt:e,onDone:t}){let[n,o]=w(""),s=V(null);ce(()=>s.current?.focus(),[]);let r=le(async a=>{let i=ps(String(a.get("token")));if(!/^[!-~]{1,32768}$/.test(i))return o("This is not a token: paste the whole token and nothing else.");Q.set("token",i),await k(`${z}/nodes`).then(t,u=>{Q.set("token",""),o(`The token was not accepted: ${ne(u)}`)})});return l`
    <main class="login">
      <form class="panel" onSubmit=${r}>
        <h1 class="brand"><img src="icon.svg" alt="" />Meridian</h1>
        ${(n||e)&&l`<${O} tone=${n?"bad":"warn"}>${n||e}<//>`}
        <label>Token<input ref=${s} name="token" type="password" autocomplete="off" required /></label>
        <button class="primary">Log in</button>
        <p class="dim">You get the permissions of the token's role. An administrator creates tokens with <code>meridian token create</code>.</p>
        ${!isSecureContext&&l`<${O} tone="warn">This connection is not encrypted: the token is sent in plaintext.<//>`}
      </form>
    </main>`}var so=50,ro=new Map([["","All, by name"],["favourites","Favourites"],["backlog","Largest backlog"],["rateIn","Highest rate in"],["rateOut","Highest rate out"],["stored","Largest storage"]]),ao=["backlog","rateIn","rateOut","producers","consumers","subscriptions","stored"];function Vt(e){let t=`favourites.${e.role??""}`,n=()=>Se.get(t).split(`
`).filter(Y),[o,s]=w(n),r=i=>{let u=n().filter(d=>d!==i);Se.set(t,(o.includes(i)?u:[...u,i].sort()).join(`
`)),s(n())};return{names:o,star:i=>l`<button class="star" aria-label="Favourite ${i}" aria-pressed=${o.includes(i)}
    onClick=${()=>r(i)}>${o.includes(i)?"\u2605":"\u2606"}</button>`}}var Ee=e=>t=>t.sum?e(t.sum):l`<span class="dim" title="Not loaded">–</span>`,ds=(e,t)=>[{title:"Topic",kind:"wide",cell:n=>l`${e(n.name)}${ue(n.name,t)}
      ${n.partitions?l` <span class="tag">${M(n.partitions,"partition")}</span>`:null}
      ${n.sum?.held?l` ${R("warn","Publishing blocked")}`:null}`},{title:"Backlog",kind:"number",cell:Ee(n=>l`<span class=${n.backlog?"strong":"dim"}>${b(n.backlog)}</span>`)},{title:"Slowest subscription",kind:"extra name",cell:n=>n.sum?.slowest?.[1]},{title:"In/s",kind:"number",cell:Ee(n=>P(n.rateIn))},{title:"Out/s",kind:"number extra",cell:Ee(n=>P(n.rateOut))},{title:"Producers",kind:"number extra",cell:Ee(n=>b(n.producers))},{title:"Consumers",kind:"number extra",cell:Ee(n=>b(n.consumers))},
{title:"Storage",kind:"number extra",cell:Ee(n=>x(n.stored))}];async function ms(e,t){let{sums:n,...o}=await Dt(e,t.map(s=>s.name));return{...o,rows:t.map(s=>({...s,sum:n.get(s.name)}))}}async function fs(e,t,n){let{answers:o,gaps:s}=await se(e,String(new URLSearchParams({rank:t,search:n,limit:`${so}`})));return{gaps:s,rows:await Kn(e,o,t,so)}}function hs(){let e=le(t=>location.hash=C("topic",{name:String(t.get("name")).trim()}));return l`
    <${I} title="Topics" />
    <${O} tone="idle">Your role has no permissions on a tenant or namespace. Enter the name of a topic that it may access.<//>
    <form class="tools" onSubmit=${e}>
      <input name="name" aria-label="Topic" placeholder="tenant/namespace/topic" required /><button class="primary">Open</button>
    </form>`}function Ft({caller:e,scope:t,query:n,isTab:o}){let[s,r]=[n.get("search")??"",n.get("after")??""],a=ro.has(n.get("order")??"")?n.get("order")??"":"",i=Vt(e),u=V(new Map).current,d=`${z}/topics${oe(t)}?${new URLSearchParams({search:s,after:r})}`,c=T(async()=>a?null:k(d),[d,a]),f=i.names.filter(D=>D.includes(t&&`//${t}/`)&&D.toLowerCase().includes(s.trim().toLowerCase())),m=a==="favourites"?f.map(D=>({name:D})):c.data?.topics,h=T(async()=>m?ms(t,m):a?fs(t,a,s):void 0,[t,a,s,m],J),g=h.
data?.rows,$=T(async()=>o?null:he(t),[t,c.data?.topics.length],F),v=()=>{let D=c.data.topics.at(-1).name;u.set(D,r),re({after:D})},_=()=>[["topic",...ao],...(g??[]).map(D=>[D.name,...ao.map(te=>D.sum?.[te])])],y=a==="favourites"?"No favourites: click the star beside a topic.":a?"This value is zero for all loaded topics.":"No topics yet.",S=l`
    <${$e} label="Search topics" value=${s} />
    <select aria-label="Show" value=${a} onChange=${U(D=>re({order:D,after:""}))}>
      ${[...ro].map(([D,te])=>l`<option value=${D}>${te}</option>`)}
    </select>
    <${ge} name="topics" rows=${_} />`,pe=l`<${L} of=${{...h,error:c.error??h.error}} />`,be=l`
    ${g&&l`<${N} columns=${ds(i.star,o)} rows=${g} id=${D=>D.name}
      empty=${s?l`No topic matches “<bdi>${s}</bdi>”.`:y} />`}
    <footer>
      <span class="dim">Backlogs count entries. Rates are one-minute averages. A dash means that the topic is not loaded.</span>
      ${!a&&l`
        <button disabled=${!r} onClick=${()=>re({after:u.get(r)??""})}>${!r||u.has(r)?"Previous":"First"}</button>
        <button disabled=${!c.data?.hasMore} onClick=${v}>Next</button>`}
    </footer>`;return o?l`<header><div class="tools">${S}</div></header>${pe}${be}`:l`
    <${I} title="Topics" about=${$.data?M($.data.total,"topic"):"\xA0"}>${S}<//>
    ${pe}
    <section class="panel" hidden=${!g&&!r}>${be}</section>`}var io=e=>e.scope===void 0?l`<${hs} />`:l`<${Ft} ...${e} />`;var $s=({caller:e,namespace:t,query:n})=>l`<${Ft} caller=${e} scope=${t} query=${n} isTab />`,gs=({namespace:e,query:t})=>l`<${ft} scope=${e} query=${t} isTab />`;async function _s(e){let[{answers:t,gaps:n},o]=await Promise.all([se(e,""),he(e)]);return{gaps:n,topicCount:o.total,total:Te([...t.values()].map(s=>s.total))}}var bs=e=>Promise.all([k(`admin/v2/namespaces${oe(e)}/replication`),k(`admin/v2/meridian/geo/homes${oe(e)}`)]),ks=({regions:e,primary:t})=>l`
  <section class="panel facts" aria-label="Replication">
    <p><span class="dim">Regions</span> ${e.join(", ")}${e.length<2&&" (not replicated)"}</p>
    ${(e.length>1||t.home)&&l`<p><span class="dim">Primary region</span> ${ut(t)}</p>`}
    ${t.changed_ms&&l`<p><span class="dim">Last changed</span> ${ee(t.changed_ms)}${t.by&&` by ${t.by}`}</p>`}
    ${e.length>1&&l`<a href=${C("regions")}>Replication status</a>`}
  </section>`;function ws({namespace:e,isAdmin:t}){let n=T(()=>_s(e),[e],J),o=T(async()=>t?bs(e):null,[e],F),[s,r]=o.data??[];return n.data?l`
    <${L} of=${{data:{},error:n.error??o.error}} />
    <${pt} ...${n.data} />
    ${s&&l`<${ks} regions=${s} primary=${r} />`}`:null}var vs=[{tab:"",title:"Topics",Tab:$s},{tab:"subscriptions",title:"Subscriptions",Tab:gs}];function co({caller:e,query:t}){let n=t.get("name")??"";if(!/^[^/]*[^/.][^/]*\/[^/]*[^/.][^/]*$/.test(n))return l`<${O} tone="bad">“${n}” is not a namespace name: use tenant/namespace.<//>`;let[o]=n.split("/"),s=e.isOperator||e.tenants.includes(o),r=vs.filter(u=>s||!u.adminOnly),a=r.find(u=>u.tab===t.get("tab"))??r[0],i=s?l`<a href=${C("tenant",{name:o})}>${o}</a>`:
o;return l`
    <${I} title=${n} about=${l`Namespace of tenant ${i}`}>
    <//>
    <${ws} namespace=${n} isAdmin=${s} />
    <section class="panel">
      <${at} label="Namespace sections" view="namespace" name=${n} tabs=${r} shown=${a.tab} />
      <${a.Tab} caller=${e} namespace=${n} query=${t} />
    </section>`}var zt=(e,t)=>e?.limit?it(e.usage,e.limit,`${t(e.usage)} of ${t(e.limit)}`):"",ys=[{title:"Node",cell:e=>l`<strong>${e.id}</strong> <span class="dim extra">${e.httpUrl.replace(/^\w+:\/\//,"")}</span> ${e.zone&&l`<span class="tag">${e.zone}</span>`}`},{title:"State",cell:e=>e.up?e.draining?R("warn","Draining"):R("good","Up"):R("bad","Down")},{title:"Raft role",kind:"extra",cell:e=>e.metadata==="none"?"":e.metadata},{title:"Disk",cell:e=>zt(e.health?.disk,x)},{title:"Memory",kind:"extra",cell:e=>zt(
e.health?.memory,x)},{title:"CPU cores",kind:"extra",cell:e=>zt(e.health?.cpu,P)},{title:"Bundles",kind:"number extra",cell:e=>b(e.bundles)},{title:"Topics",kind:"number extra",cell:e=>e.health&&b(e.health.topics)},{title:"Connections",kind:"number extra",cell:e=>e.health&&b(e.health.connections)},{title:"Version",kind:"extra",cell:e=>e.health?.version}],Ss=[["underReplicated","warn","Under-replicated ledgers"],["entriesBelowAckQuorum","bad","Entries with fewer replicas than the ack quorum"],["w\
ithoutCopies","bad","Ledgers with entries that have no replica"],["inLimbo","warn","Ledgers in limbo (a node may be missing entries)"],["failedRepairs","warn","Failed repairs since the nodes started"],["repaired","good","Ledgers repaired since the nodes started"]];function lo(){let e=T(ot,[],F),{rows:t,ledgers:n}=e.data??{},o=[{title:"Metric",kind:"wide",cell:([,,s])=>s},{title:"Count",kind:"number",cell:([s,r])=>n?.(s)?R(r,b(n(s))):"0"}];return l`
    <${I} title="Nodes" about=${t&&`${t.filter(s=>s.up).length} of ${M(t.length,"node")} up`} />
    <${L} of=${e} />
    ${t&&l`
      <${W} title="Nodes and disks"><${N} columns=${ys} rows=${t} /><//>
      <${W} title="Ledgers">
        <${N} columns=${o} rows=${Ss} />
        <footer><span class="dim">A topic's Ledgers tab lists its ledgers and the nodes that store them.</span></footer>
      <//>`}`}var Wt={rateIn:"messagesIn",rateOut:"messagesOut",throughputIn:"bytesIn",throughputOut:"bytesOut"},uo=Object.keys(Wt);function xs(e,t){let n=uo.map(o=>{let s=t?e.total[Wt[o]]-t.total[Wt[o]]:-1,r=t?(e.takenAt-t.takenAt)/1e3:0;return[o,s>=0&&r>0?s/r:e.total[o]]});return Object.fromEntries(n)}var qt=class{samples=[];#e=new Map;add(t,n){let o={at:t,backlog:0,rateIn:0,rateOut:0,throughputIn:0,throughputOut:0};for(let[s,r]of n){let a=this.#e.get(s),i=a?.reading.takenAt===r.takenAt?a.rates:xs(r,a?.reading);
this.#e.set(s,{reading:r,rates:i}),uo.forEach(u=>o[u]+=i[u]),o.backlog+=r.total.backlog}return this.samples=[...this.samples.filter(s=>t-s.at<=3e5),o],o}},Ue=new Map;function ht(e){let t=Ue.get(e)??new qt;Ue.delete(e),Ue.set(e,t);for(let n of[...Ue.keys()].slice(0,-20))Ue.delete(n);return t}var Ts=3e4,po=(e,t)=>[[e,"in"],[t,"out"]];function Ms(e,t){let n=t**Math.floor(Math.log(Math.max(1,e))/Math.log(t)),o=n*10**Math.floor(Math.log10(Math.max(1,e/n)));return([1,2,5].find(s=>s*o>=e)??10)*o}function Gt({title:e,samples:t,lines:n,format:o}){let[s,r]=[t[0],t[t.length-1]],a=Math.max(Ts,r.at-s.at),i=Ms(1.05*Math.max(...t.flatMap(c=>n.map(([f])=>c[f]))),o===x?1024:1e3),u=c=>100-100*(r.at-c.at)/a,d=n.map(([c],f)=>{let m=h=>100-100*h[c]/i,p=t.map(h=>`${u(h)},${m(h)}`).join(" ");return l`<g class="line-${f}">
      <polyline class="before" points="0,${m(s)} ${u(s)},${m(s)}" />
      <polygon points="${u(s)},100 ${p} 100,100" /><polyline points=${p} />
      <polyline class="now" points="100,${m(r)} 100,${m(r)}" />
    </g>`});return l`
    <section class="panel chart" aria-label=${e}>
      <h2>${e}</h2>
      <div class="legend">
        ${n.map(([c,f],m)=>l`<span class="line-${m}"><strong>${o(r[c])}</strong> ${f}</span>`)}
      </div>
      <div class="plot">
        <span class="dim">${o(i)}</span>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true"><path d="M0,0H100M0,50H100M0,100H100" />${d}</svg>
      </div>
      <div class="axis dim"><span>${H(a)} ago</span>${u(s)>50&&l`<span>collecting samples…</span>`}<span>now</span></div>
    </section>`}var $t=({samples:e})=>l`
  <div class="columns three">
    <${Gt} title="Messages per second" samples=${e} format=${P} lines=${po("rateIn","rateOut")} />
    <${Gt} title="Bytes per second" samples=${e} format=${x} lines=${po("throughputIn","throughputOut")} />
    <${Gt} title="Backlog" samples=${e} format=${P} lines=${[["backlog","entries"]]} />
  </div>`;var Os=92,je=e=>e.isWell?e.connection.isUp?"good":"idle":"bad",Xt=({lag:e})=>e.messages?`${M(e.messages,"message")}, ${H(e.ageMs)}`:"None";function Es({connection:e,isWell:t}){return e.isUp?t?"Connected":"Stalled":t?"Idle":"Disconnected"}var Cs=({connection:e,rateTo:t,rateFrom:n})=>e.isUp?`\u2192 ${P(t)}/s  \u2190 ${P(n)}/s`:"No connection";function gt({own:e,links:t}){let n=r=>100*(r+.5)/t.length,o=(r,a)=>({left:`${r}%`,top:`${a}%`}),s=t.map((r,a)=>l`
      <div class="label" style=${o(t.length>1?56:50,n(a))}>
        <strong>${r.lag.messages?Xt(r):"No backlog"}</strong>
        <span class="dim">${Cs(r)}</span>
      </div>
      <div class="place ${je(r)}" style=${o(86,n(a))}>
        <strong>${r.name}</strong><span class="state ${je(r)}">${Es(r)}</span>
      </div>`);return l`
    <div class="map" role="group" aria-label="Map of regions">
      <div style=${{height:`${Math.max(1,t.length)*Os}px`}}>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          ${t.map((r,a)=>l`<path class=${je(r)} d="M14,50 H20 C32,50 28,${n(a)} 42,${n(a)} H86" />`)}
        </svg>
        <div class="place own" style=${o(t.length?14:50,50)}><strong>${e}</strong><span class="dim">This region</span></div>
        ${s}
      </div>
    </div>`}var Ns=8,Rs=.9,Ls=[{title:"Topic",kind:"wide",cell:e=>ue(e.topic)},{title:"Subscription",kind:"name",cell:e=>e.name},{title:"Consumers",kind:"number extra",cell:e=>b(e.consumers)},{title:"Backlog",kind:"number",cell:e=>b(e.backlog)}];async function Ps(e){let[{answers:t,gaps:n},o,s]=await Promise.all([se(e,""),mt(e,Ns),he(e)]),[r,a]=[[...t.values()],ht(e)];return a.add(Date.now(),t),{gaps:n.length?n:o.gaps,samples:a.samples,topicCount:s.total,total:Te(r.map(i=>i.total)),throttled:[...new Set(r.flatMap(
i=>i.throttled))],slowest:o.rows.filter(i=>i.backlog)}}function As({total:e,throttled:t},n,o){let s=[];for(let{id:u,up:d,health:c}of o?.rows??[]){let f=c?.disk?c.disk.usage/c.disk.limit:0;d||s.push(["bad",`Node ${u} is down.`,"nodes"]),f>=Rs&&s.push(["warn",`The disk of node ${u} is ${b(f*100)} % full.`,"nodes"])}let[r,a]=[o?.ledgers("withoutCopies"),o?.ledgers("underReplicated")];r&&s.push(["bad",`${M(r,"ledger")} with entries that have no replica.`,"nodes"]),a&&s.push(["warn",`${M(a,"under-rep\
licated ledger")}.`,"nodes"]);for(let u of n?.links??[])u.isWell||s.push(["bad",`Region ${u.name}: ${u.state}.`,"regions"]);e.held&&s.push(["warn",`Publishing is blocked on ${M(e.held,"topic or partition","topics or partitions")}.`,"topics"]);let i=`${t.slice(0,5).join(", ")}${t.length>5?", \u2026":""}`;return i&&s.push(["warn",`${M(t.length,"tenant is","tenants are")} throttled: ${i}.`,"tenants"]),s}function mo({caller:e,scope:t}){let n=T(()=>Ps(t),[t],J),o=T(async()=>t.includes("/")?null:De(t),
[t],F),s=T(async()=>t?null:ot(),[t],F);if(!n.data)return l`<${I} title="Overview" /><${L} of=${n} />`;let{samples:r,total:a,topicCount:i,slowest:u,gaps:d}=n.data,c=As(n.data,o.data,s.data),f=[n,o,s].every(p=>p.data!==void 0&&!p.error)&&!d.length,m=s.data?.rows.filter(p=>p.up).length;return l`
    <${I} title="Overview" about="${t&&`${t} in `}${t?"region":"Region"} ${e.region}, Meridian ${e.version}">
      ${f&&!c.length&&R("good","Healthy")}
    <//>
    <${L} of=${{...n,error:n.error??o.error??s.error}} />
    ${c.map(([p,h,g])=>l`<${O} tone=${p}>${h} <a href=${C(g)}>See ${g}</a><//>`)}
    <div class="tiles">
      <${A} label="Topics" value=${b(i)} about="${b(a.loaded)} loaded" />
      <${A} label="Producers" value=${b(a.producers)} />
      <${A} label="Consumers" value=${b(a.consumers)} about=${M(a.subscriptions,"subscription")} />
      <${A} label="Storage" value=${x(a.stored)} about="in loaded topics" />
      ${s.data&&l`<${A} label="Nodes up" value="${m} of ${s.data.rows.length}" />`}
      ${o.data?.links.length?l`<${A} label="Replication backlog" value=${b(o.data.unreplicated.messages)} about="RPO ${H(o.data.unreplicated.ageMs)}" />`:null}
    </div>
    <${$t} samples=${r} />
    <div class="columns">
      <${W} title="Largest backlogs" tools=${l`<a href=${C("subscriptions")}>All subscriptions</a>`}>
        <${N} columns=${Ls} rows=${u} id=${Oe} empty="No subscription has a backlog." />
      <//>
      ${o.data?.links.length?l`
        <${W} title="Regions" tools=${l`<a href=${C("regions")}>Details</a>`}>
          <${gt} own=${e.region} links=${o.data.links} />
        <//>`:null}
    </div>`}function Yt({title:e,onClose:t,children:n}){let o=V(null);return ce(()=>o.current?.showModal(),[]),l`<dialog ref=${o} aria-label=${e} onClose=${t}><h2>${e}</h2>${n}</dialog>`}var Kt=e=>e.currentTarget.closest("dialog")?.close();function _e({title:e,verb:t,name:n,isReady:o=!0,run:s,onClose:r,children:a}){let[i,u]=w(""),[{isBusy:d,done:c,error:f},m]=w({}),p=V(null);ce(()=>{c&&p.current?.focus()},[c]);let h=o&&!d&&!c&&i.trim()===n.trim()&&i!=="",g=le(async $=>{h&&(m({isBusy:!0}),m(await s($).then(v=>({
done:v}),v=>({error:ne(v)}))))});return l`
    <${Yt} title=${e} onClose=${r}>
      <form onSubmit=${g}>
        <fieldset disabled=${d} hidden=${!!c}>
          ${a}
          <label><span>Type <code>${n}</code> to confirm</span>
            <input autocomplete="off" autocapitalize="off" spellcheck=${!1} value=${i} onInput=${U(u)} />
          </label>
        </fieldset>
        ${f&&l`<${O} tone="bad">${f}<//>`}
        ${c&&l`<${O} tone="good">${c}<//>`}
        <footer>
          <button type="button" ref=${p} onClick=${Kt}>${c||d?"Close":"Cancel"}</button>
          ${!c&&l`<button class="danger" disabled=${!h}>${d?"Working\u2026":t}</button>`}
        </footer>
      </form>
    <//>`}var fo=({what:e,advice:t})=>`Blocked: ${e}. Remedy: ${t}.`;function ho({namespace:{name:e,regions:t,home:n},own:o,onClose:s}){let[r,a]=w(t.find($=>$!==(n?.home??o))??o),[i,u]=w(!1),d=$=>k("ui/api/switchover",{method:"POST",body:{namespace:e,to:r,redeliver:i,...$}}),c=T(()=>d({dryRun:!0}),[r,i]),f=async()=>{let{outcome:$,obstacle:v,pauseMs:_=0,redelivered:y=0}=await d({dryRun:!1});if(v)throw new Error(`${e} was not switched over. ${fo(v)}`);if($==="there")return`${r} was already the primary regio\
n of ${e}.`;let S=y?` ${M(y,"message")} will be redelivered.`:"";return`${r} is now the primary region of ${e}. It was unavailable for ${H(_)}.${S}`},{outcome:m,steps:p=[],obstacle:h,obstacles:g=h?[h]:[]}=c.data??{};return l`
    <${_e} title="Switch over ${e}" verb="Switch over" name=${e} isReady=${m==="would"} run=${f} onClose=${s}>
      <label>New primary region
        <select value=${r} onChange=${U(a)}>${t.map($=>l`<option value=${$}>${$}</option>`)}</select>
      </label>
      <label class="check"><input type="checkbox" checked=${i} onChange=${()=>u(!i)} />
        Do not wait for unacknowledged messages; they are redelivered (--redeliver)</label>
      <section class="plan" aria-label="Dry run">
        <header><h3>Dry run: nothing is changed yet</h3><button type="button" onClick=${c.reload}>Refresh</button></header>
        <${L} of=${c} />
        ${m==="there"&&l`<p>${r} is already the primary region.</p>`}
        <ol>${p.map($=>l`<li>${$}</li>`)}</ol>
        ${g.map($=>l`<${O} tone="warn">${fo($)}<//>`)}
      </section>
    <//>`}var Is=[{title:"To region",kind:"strong",cell:e=>e.name},{title:"State",kind:"wide",cell:e=>l`${R(je(e),e.state)}${e.advice&&l`<p class="dim">${e.advice}</p>`}`},{title:"Replication backlog",kind:"number extra",cell:Xt},{title:"Bytes",kind:"number extra",cell:e=>x(e.lag.bytes)}],Ds=[{title:"Topic",kind:"wide",cell:e=>l`${ue(e.name)}${e.trouble&&l`<p class="dim">${e.trouble}</p>`}`},{title:"To region",cell:e=>e.region},{title:"Messages",kind:"number",cell:e=>b(e.messages)},{title:"Age",kind:"numb\
er extra",cell:e=>H(e.ageMs)}];function $o({caller:e,scope:t,query:n}){let o=n.get("search")??"",s=T(()=>De(t),[t],J),r=T(async()=>o?De(t,o):null,[t,o],J),[a,i]=w(null),u=l`<${I} title="Regions" about="Replication from ${e.region} to other regions. For the opposite direction, open that region's console." />`;if(!s.data)return l`${u}<${L} of=${s} />`;let{links:d,unreplicated:c,localNamespaces:f}=s.data,{namespaces:m,hasMore:p}=r.data??s.data,h=d.flatMap(_=>_.laggingTopics.map(y=>({...y,region:_.name}))),
g=[{title:"Namespace",kind:"wide",cell:_=>ct(_.name)},{title:"Regions",kind:"extra",cell:_=>_.regions.join(", ")},{title:"Primary region",cell:_=>ut(_.home)},{title:"Last changed",kind:"extra",cell:({home:_})=>_?.changed_ms&&`${ee(_.changed_ms)}${_.by?` by ${_.by}`:""}`}],$=_=>l`<button aria-label="Switch over ${_.name}" onClick=${()=>i(_)}>Switch over…</button>`;e.isOperator&&g.push({title:"Actions",kind:"actions",cell:$});let v=c.messages?`${M(c.messages,"message")} would be lost`:"no messag\
es would be lost";return l`
    ${u}<${L} of=${s} />
    ${d.length>0&&l`<${O} tone=${c.messages&&d.some(_=>!_.isWell)?"warn":"idle"}>
      <strong>RPO ${H(c.ageMs)}.</strong> If ${e.region} failed now, ${v}.${f>0&&` This excludes ${M(f,"namespace")} without replication.`}<//>`}
    <${W} title="Links">
      <${gt} own=${e.region} links=${d} />
      <${N} columns=${Is} rows=${d} empty=${l`No other region is registered: see <code>meridian admin clusters create</code>.`} />
    <//>
    <${W} title="Replicated namespaces" tools=${l`<${$e} label="Search namespaces" value=${o} />`}>
      <${N} columns=${g} rows=${m} id=${_=>_.name} empty=${o?"No namespace matches.":"No namespace is replicated."} />
      ${p&&l`<footer><span class="dim">Showing the first ${m.length}. Search to see the others.</span></footer>`}
    <//>
    ${h.length>0&&l`<${W} title="Largest replication backlogs">
      <${N} columns=${Ds} rows=${h.sort((_,y)=>y.messages-_.messages)} />
    <//>`}
    ${a&&l`<${ho} namespace=${a} own=${e.region} onClose=${()=>i(null)} />`}`}var go=["rateIn","rateOut","backlog","stored","producers","consumers"],_o=e=>e.value?e.used/e.value:1,Qt=({used:e,value:t,unit:n})=>it(e,t,n.startsWith("bytes")?`${x(e)} of ${x(t)}${n.slice(5)}`:`${b(e)} of ${b(t)} ${n}`);async function Jt(e){let[{answers:t,gaps:n},{byNamespace:o}]=await Promise.all([se(e,"tenants"),he(e)]),s=new Map;for(let[a,i]of Object.entries(o)){let[u]=a.split("/");s.set(u,(s.get(u)??0)+i)}let r=[...xe([...t.values()].map(a=>a.tenants))].map(([a,i])=>{let u=i.map(c=>c.throttling),
d=u.flatMap(c=>c.throttles).filter(c=>c.active);return{name:a,topicCount:s.get(a)??0,total:Te(i.map(c=>c.total)),isSuspended:u[0].suspended,quotas:qn(u).sort((c,f)=>_o(f)-_o(c)),throttles:d,throttledBy:[...new Set(d.map(c=>c.limit))]}});return{gaps:n,byNamespace:o,rows:r.sort((a,i)=>i.throttledBy.length-a.throttledBy.length||nt(a,i))}}function Zt({isSuspended:e,throttledBy:t,quotas:n}){return e?R("bad","Suspended"):t.length?R("warn",`Throttled: ${t.join(", ")}`):n.some(o=>o.near)?R("warn","Near \
quota"):R("good","OK")}function Bs({quotas:e,throttles:t}){let n=e.find(o=>!t.length||t.some(({limit:s})=>s===o.limit&&o.near));return n?Qt(n):t.length?`${t[0].value} (${t[0].owner})`:l`<span class="dim">No quota</span>`}var Us=[{title:"Tenant",kind:"wide",cell:e=>l`<a class="name" href=${C("tenant",{name:e.name})}>${e.name}</a>`},{title:"State",cell:Zt},{title:"Closest limit",kind:"extra",cell:Bs},{title:"Topics",kind:"number extra",cell:e=>b(e.topicCount)},{title:"In/s",kind:"number",cell:e=>P(
e.total.rateIn)},{title:"Out/s",kind:"number extra",cell:e=>P(e.total.rateOut)},{title:"Backlog",kind:"number extra",cell:e=>b(e.total.backlog)},{title:"Storage",kind:"number extra",cell:e=>x(e.total.stored)}];function bo({scope:e,query:t}){let n=t.get("search")??"",o=T(()=>Jt(e),[e],F),s=o.data?.rows.filter(a=>a.name.toLowerCase().includes(n.trim().toLowerCase())),r=()=>[["tenant","topics","bites",...go],...(s??[]).map(a=>[a.name,a.topicCount,a.throttledBy.join(" "),...go.map(i=>a.total[i])])];
return l`
    <${I} title="Tenants" about=${o.data&&`${M(o.data.rows.length,"tenant")}. Rates, backlogs and storage cover loaded topics.`}>
      <${$e} label="Search tenants" value=${n} /><${ge} name="tenants" rows=${r} />
    <//>
    <${L} of=${o} />
    ${s&&l`<section class="panel">
      <${N} columns=${Us} rows=${s} id=${a=>a.name} empty="No tenant matches." />
    </section>`}`}var js=[{title:"Namespace",kind:"wide",cell:e=>ct(e.name)},{title:"Topics",kind:"number",cell:e=>b(e.topics)}],Hs=[{title:"Quota",cell:e=>e.limit},{title:"Usage",kind:"wide",cell:Qt}],Vs=[{title:"Limit",kind:"wide",cell:e=>l`<strong>${e.limit}</strong> of ${e.owner}: ${e.value}<p class="dim">${e.remedy}</p>`},{title:"State",cell:e=>e.active?R("warn","Throttled"):R("idle","Ended")},{title:"Node",kind:"number extra",cell:e=>e.node},{title:"Since",kind:"extra",cell:e=>ee(e.since)},{title:"Events",kind:"\
number extra",cell:e=>b(e.times)},{title:"Longest wait",kind:"number extra",cell:e=>H(e.longestWaitMs)}],_t=(e,t,n="")=>({title:e,kind:`number ${n}`,cell:o=>l`<span class="dim extra">${b(o[`msg${t}`])} · </span>${x(o[`bytes${t}`])}`}),Fs=[{title:"Namespace",kind:"wide",cell:e=>l`${e.namespace} ${e.deleted&&l`<span class="tag">deleted</span>`}`},_t("Published","In"),_t("Delivered","Out","extra"),_t("From other regions","ReplicatedIn","extra"),_t("To other regions","ReplicatedOut","extra"),{title:"\
Storage",kind:"number",cell:e=>x(e.storedBytes)}];function zs({name:e}){let n=T(()=>k(`admin/v2/tenants/${encodeURIComponent(e)}/usage`).catch(o=>{if(o instanceof ae&&o.status===404)return null;throw o}),[e],F);return n.data?l`<${W} title="Total usage">
    <${N} columns=${Fs} rows=${n.data.namespaces} empty="No usage recorded yet." />
  <//>`:n.error&&l`<${L} of=${n} />`}async function Ws(e){if(!/^[^/]*[^/.][^/]*$/.test(e))throw new Error(`\u201C${e}\u201D is not a tenant name.`);let t=`admin/v2/tenants/${encodeURIComponent(e)}`,[n,o,{answers:s},{rows:r,gaps:a,byNamespace:i}]=await Promise.all([k(t),k(`admin/v2/namespaces/${encodeURIComponent(e)}`),fe(`${t}/throttling`),Jt(e)]),u=[...s].flatMap(([c,f])=>f.throttles.map(m=>({...m,node:c}))),d=o.map(c=>({name:c,topics:i[c]??0}));return{record:n,namespaces:d,throttles:u,gaps:a,row:r.
at(0)}}function qs(e){return Array.isArray(e)?e.join(", ")||"none":typeof e=="object"&&e?Object.entries(e).map(t=>t.join(" ")).join(", "):String(e)}function ko({query:e}){let t=e.get("name")??"",n=T(()=>Ws(t),[t],F),{record:o,namespaces:s,throttles:r,row:a}=n.data??{};return l`
    <${I} title=${t} about=${a&&Zt(a)}>
      <a class="button" href=${C("topics",{search:`${t}/`})}>View topics</a>
    <//>
    <${L} of=${n} />
    ${a&&l`
      <${pt} total=${a.total} topicCount=${a.topicCount} />
      <${W} title="Namespaces"><${N} columns=${js} rows=${s} empty="No namespaces yet." /><//>
      <${W} title="Throttling"><${N} columns=${Vs} rows=${r} empty="Not throttled in the last five minutes." /><//>
      <${zs} name=${t} />
      <div class="columns">
        <${W} title="Quotas"><${N} columns=${Hs} rows=${a.quotas} empty="No tenant quotas are set." /><//>
        <${W} title="Configuration"><dl>${Object.entries(o).map(([i,u])=>l`<dt>${i}</dt><dd>${qs(u)}</dd>`)}</dl><//>
      </div>`}`}var Gs=100,Xs=1e5,Ys=new Set(["null","boolean","int","long","float","double","bytes","string"]),Ks=new TextDecoder("utf-8",{fatal:!0,ignoreBOM:!0}),bt=e=>Array.from(e,t=>t.toString(16).padStart(2,"0")).join(""),Qs=e=>Number.isSafeInteger(Number(e))?Number(e):String(e),nn=e=>[6,7,8,9].map(t=>Number(e.toPrecision(t))).find(t=>Math.fround(t)===e)??e;function Js(e,t){let n=BigInt.asIntN(e.length*8,BigInt(`0x0${bt(e)}`)),o=String(n<0?-n:n).padStart(t+1,"0");return`${n<0?"-":""}${t?`${o.slice(0,-t)}.${o.
slice(-t)}`:o}`}function Zs({logicalType:e,scale:t=0},n){return n instanceof Uint8Array?e==="decimal"&&n.length<=64&&t<=200?Js(n,t):`0x${bt(n)}`:typeof n!="number"?n:e==="date"?q(n*864e5).split("T")[0]:e==="timestamp-millis"?q(n):e==="timestamp-micros"&&n>=0?q(Math.floor(n/1e3)).replace("Z",`${String(n%1e3).padStart(3,"0")}Z`):Number.isFinite(n)?n:String(n)}function en(e,t,n){if(Array.isArray(e))return e.forEach(s=>en(s,t,n));if(typeof e!="object"||!e)return;if(e.name){let s=e.namespace??t,r=e.name.
includes(".")||!s?e.name:`${s}.${e.name}`;t=r.slice(0,Math.max(0,r.lastIndexOf("."))),n.set(r,{type:e,space:t})}let o=(e.fields??[]).map(s=>s.type);en([e.type,e.items,e.values,...o],t,n)}var tn=class{at=0;values=0;constructor(t,n){this.bytes=t,this.named=n,this.spaces=new Map([...n.values()].map(({type:o,space:s})=>[o,s]))}take(t){if(!(t>=0&&this.at+t<=this.bytes.length))throw new Error("it ends too early");return this.bytes.slice(this.at,this.at+=t)}long(){for(let[t,n]=[0n,0n];n<70n;n+=7n){let[
o]=this.take(1);if(t|=BigInt(o&127)<<n,o<128)return t>>1n^-(t&1n)}throw new Error("a number has no end")}choose(t){let n=Number(this.long());if(!(n in t))throw new Error(`there is no choice ${n}`);return t[n]}blocks(t){let n=[];for(let o=this.long();o!==0n;o=this.long()){o<0&&this.long();for(let s=Math.abs(Number(o));s>0;s--)n.push(t())}return n}read(t,n,o){if(o>Gs||++this.values>Xs)throw new Error("it has more values than are shown");if(Array.isArray(t))return this.read(this.choose(t),n,o+1);if(typeof t!=
"string")return Zs(t,this.plain(t,this.spaces.get(t)??n,o+1));if(Ys.has(t))return this.read({type:t},n,o);let s=this.named.get(`${n}.${t}`)??this.named.get(t);if(!s)throw new Error(`the schema has no type ${t}`);return this.read(s.type,n,o)}plain(t,n,o){let s=r=>this.read(r,n,o);switch(t.type){case"null":return null;case"boolean":return this.take(1)[0]!==0;case"int":case"long":return Qs(this.long());case"float":return nn(new DataView(this.take(4).buffer).getFloat32(0,!0));case"double":return new DataView(
this.take(8).buffer).getFloat64(0,!0);case"bytes":return this.take(Number(this.long()));case"string":return Ks.decode(this.take(Number(this.long())));case"fixed":return this.take(t.size);case"enum":return this.choose(t.symbols);case"array":return this.blocks(()=>s(t.items));case"map":return Object.fromEntries(this.blocks(()=>[s("string"),s(t.values)]));case"record":case"error":return Object.fromEntries(t.fields.map(r=>[r.name,s(r.type)]));default:return s(t.type)}}},wo=e=>JSON.parse(e.replace(/("(?:[^"\\]|\\[^])*"?)|\/\/[^\n\r]*|\/\*[^]*?(?:\*\/|$)|^\ufeff|\0/g,
(t,n)=>n??" "));function vo(e,t){let n=new Map;en(e,"",n);let o=new tn(t,n),s=o.read(e,"",0);if(o.at<t.length)throw new Error("bytes are left over");return s}var yo=864e5,er=new TextDecoder("utf-8",{fatal:!0}),Ce=(e,t=0)=>Number(e.getBigInt64(t)),on=e=>q(Ce(e)),So={BOOLEAN:[1,e=>e.getInt8(0)!==0],INT8:[1,e=>e.getInt8(0)],INT16:[2,e=>e.getInt16(0)],INT32:[4,e=>e.getInt32(0)],INT64:[8,e=>e.getBigInt64(0)],FLOAT:[4,e=>nn(e.getFloat32(0))],DOUBLE:[8,e=>e.getFloat64(0)],DATE:[8,on],TIME:[8,on],TIMESTAMP:[8,on],INSTANT:[12,e=>q(Ce(e)*1e3+e.getInt32(8)/1e6)],LOCAL_DATE:[8,e=>q(Ce(e)*yo).split("T")[0]],LOCAL_TIME:[8,e=>q(Ce(e)/1e6).slice(11,-1)],LOCAL_DATE_TIME:[
16,e=>q(Ce(e)*yo+Ce(e,8)/1e6).slice(0,-1)]},tr=e=>Uint8Array.from(atob(e),t=>t.charCodeAt(0));function kt(e,t){try{let n=new TextDecoder("utf-8",{fatal:!0}).decode(e,{stream:t});if(!/[^\P{Cc}\t\r\n]/u.test(n))return n}catch{}return`0x${bt(e)}`}function nr({data:e,properties:t={}},n){let o=(r,a)=>{let i=JSON.parse(e)[r],u=typeof i=="string"?i:JSON.stringify(i);return xo({type:t[`${r}.schema.type`]??"NONE",data:u},a)};if(t["kv.encoding.type"]==="SEPARATED")return o("value",n);let s=4+Math.max(0,new DataView(
n.buffer).getInt32(0));return`${o("key",n.slice(4,s))} \u2192 ${o("value",n.slice(s+4))}`}function xo(e,t){if(e.type==="NONE"||e.type==="BYTES")return kt(t);if(e.type==="JSON")return er.decode(t);if(e.type==="STRING")return new TextDecoder(e.properties?.__charset,{fatal:!0}).decode(t);if(e.type==="AVRO")return JSON.stringify(vo(wo(e.data),t));if(e.type==="KEY_VALUE")return nr(e,t);if(!Object.hasOwn(So,e.type))throw new Error("the console does not read this type");let[n,o]=So[e.type];if(t.length!==
n)throw new Error(`it has ${t.length} bytes instead of ${n}`);return String(o(new DataView(t.buffer)))}function To(e,t){if(e.payload===null)return{text:"",note:"The value is null."};let n=tr(e.payload);if(n.length<e.size)return{text:kt(n,!0),note:`The first ${x(n.length)} of ${x(e.size)}, as they are.`};try{return{text:t?xo(t,n):kt(n)}}catch(o){return{text:kt(n),note:`Not read as ${t?.type}: ${o.message}.`}}}function Mo(e){try{return/^\s*[[{]/.test(e)&&!/[\d.]{16}/.test(e)?JSON.stringify(JSON.parse(
e),null,2):e}catch{return e}}var Oo=50,or=2e3,vt=async e=>(await k(`admin/v2/schemas/${j(e).replace(/^[^/]*\//,"")}/schemas`)).getSchemaResponses,He=(e,t,n)=>k(`${z}/messages/${j(e)}${t?`/${It(t)}`:""}?${n}`);function sr({key:e,property:t,text:n,from:o=-1/0,until:s=1/0},{entry:r,message:a,text:i}){let[u,...d]=t.split("="),c=new Map(Object.entries(a?.properties??{}));return r.publishTime>=o&&r.publishTime<=s&&(!e||a?.key===e)&&(!t||(d.length?c.get(u.trim())===d.join("=").trim():c.has(u)))&&(!n||i.toLowerCase().includes(n.toLowerCase()))}
function rr(e,t){if(e.sealed)return[{id:e.id,entry:e,text:"",note:`It cannot be shown: ${e.sealed}.`}];let n=e.schemaVersion===null?t.at(-1):t.find(o=>o.version===e.schemaVersion);return e.messages.map(o=>({id:o.index===null?e.id:`${e.id}:${o.index}`,entry:e,message:o,schema:n,...To(o,n)}))}function Eo(e,t){let[[n,o],[s,r]]=[e,t].map(a=>a.split(":").map(Number));return n<s||n===s&&o<r}var wt=class{found=[];looked=0;hasMore=!0;#e="";#t;constructor(t,n){this.topic=t,this.filter=n}async#n(){let t=async(u,d)=>{
if(u===void 0)return"";let{ledgerId:c,entryId:f}=await k(`admin/v2/${j(this.topic)}/messageid/${Math.max(0,u)}`);return`${Math.max(0,c)}:${f+d}`},{from:n,until:o}=this.filter,s=[vt(this.topic),t(n,-1),t(o&&o+1,0)],[r,a,i]=await Promise.all(s);return{schemas:r,after:a||"0:-1",before:i}}async more(){let{schemas:t,after:n,before:o}=this.#t??=await this.#n(),{source:s}=this.filter,[r,a]=[this.found.length+Oo,this.looked+or];for(let i=Oo;this.hasMore&&this.found.length<r&&this.looked<a;i=200){let u=this.#e||
o,d={newest:u&&`before=${u}`,oldest:`after=${this.#e||n}`}[s],c=d===void 0?s.slice(3):null,{entries:f,hasMore:m}=await He(this.topic,c,`limit=${i}&${d??`skip=${this.looked}`}`);for(let h of f){let g=rr(h,t).filter($=>sr(this.filter,$));this.found.push(...s==="newest"?g.reverse():g)}this.looked+=f.length,this.#e=f.at(-1)?.id??this.#e;let p=s==="newest"?!Eo(n,this.#e):o&&!Eo(this.#e,o);this.hasMore=m&&f.length>0&&!p}}};var ar=["REAL_TOPIC","REAL_SUBSCRIPTION","ORIGIN_MESSAGE_ID","ORIGIN_MESSAGE_IDY_TIME","RECONSUMETIMES","DELAY_TIME"],ir=500,cr=524288;function Ve(e){let t=e?.properties.REAL_TOPIC;return t===void 0?void 0:Y(t.includes("/")?t:`public/default/${t}`)?.full??t}function lr(e,t){if(e.sealed)return"encrypted, chunked or damaged";if(e.messages.some(n=>Z(Ve(n)??t)!==Z(t)))return"from another topic";if(e.messages.some(n=>n.hasBinaryKey||n.payload===null))return"with an ordering key, a binary key or a nul\
l value"}var ur=({payload:e,key:t,properties:n,eventTime:o})=>({payloadBase64:e,key:t,properties:Object.fromEntries(Object.entries(n).filter(([s])=>!ar.includes(s))),eventTime:o&&q(o)});async function pr(e,t,n){for(let o=0;o<n.length;){let s=[];for(let i=0;o<n.length&&s.length<ir&&(i+=JSON.stringify(n[o]).length,!(i>cr&&s.length));o++)s.push(ur(n[o]));let a=(await k(`topics/${j(e)}`,{method:"POST",body:{schemaVersion:t,messages:s}})).messagePublishResults.find(i=>i.errorCode);if(a)throw new Error(
`${e} did not take a message: ${a.errorMsg}`)}}function dr(e,t,n){let o=t.find(s=>s.version===e.schemaVersion);if(!(!o||o.type==="NONE"))return n.findLast(s=>s.type===o.type&&s.data===o.data)?.version??null}async function Co({topic:e,subscription:t,backlog:n,target:o},s,r){if(/^\.\.?$/.test(t))throw new Error("A browser cannot acknowledge on this subscription: use another.");let[a,i]=await Promise.all([vt(e),vt(o)]),u=`topics/${j(e)}/subscription/${encodeURIComponent(t)}/ack`;for(let[d,c]=[0,0];d<
n&&r();){let{entries:f}=await He(e,t,`whole&skip=${c}&limit=${Math.min(100,n-d)}`);if(!f.length)break;d+=f.length;let m=[];for(let p of f){let h=dr(p,a,i),g=lr(p,o)??(h===null?"with a schema that the topic does not have":"");g||h===null?(s.left.set(g,(s.left.get(g)??0)+Math.max(1,p.messages.length)),c++):m.length&&m[m.length-1].version===h?m[m.length-1].entries.push(p):m.push({version:h,entries:[p]})}for(let p of m){let h=p.entries.flatMap(g=>g.messages);await pr(o,p.version,h),await k(u,{method:"\
POST",body:{messageIds:p.entries.map(g=>g.id)}}),s.moved+=h.length}}}var yt="redrive";async function mr(e){for(let t of e){let n=Ve((await He(t,null,"limit=1")).entries[0]?.messages[0]);if(n)return Z(n)}return""}function fr({topic:e,parts:t,stats:n,onClose:o}){let s=Object.keys(n.subscriptions).filter($=>n.subscriptions[$].isDurable),[r,a]=w(s.includes(yt)?yt:s[0]??yt),i=T(()=>mr(t),[e]),[u,d]=w(void 0),[c,f]=w(0),m=V(!0);X(()=>()=>{m.current=!1},[]);let p=Y((u??i.data??"").trim()),h=async()=>{if(!p||Z(p.full)===Z(e))throw new Error("Name another topic than this \
one.");if(!p.full.startsWith("persistent://"))throw new Error("That topic stores nothing: name a persistent one.");let $={moved:0,left:new Map},v=()=>(f($.moved),m.current);try{let{partitions:y}=await k(`admin/v2/${j(p.full)}/partitions`);y||await k(`admin/v2/${j(p.full)}/stats`),await k(Ie(e,r),{method:"PUT",body:"earliest"}).catch(S=>{if(!(S instanceof ae&&S.status===409))throw S});for(let S of t){let{msgBacklog:pe,consumers:be}=(await k(`admin/v2/${j(S)}/stats`)).subscriptions[r];if(be.length)
throw new Error(`Subscription ${r} has consumers: stop them, or choose another.`);await Co({topic:S,subscription:r,backlog:pe,target:p.full},$,v)}}catch(y){throw new Error(`${ne(y)} (${b($.moved)} were sent back; the others are still here.)`,{cause:y})}let _=[...$.left].map(([y,S])=>` Left here: ${b(S)} ${y}.`);return`${M($.moved,"message")} went back to ${p.full}.${_.join("")}`},g=$=>l`<option value=${$}>
    ${$} (${s.includes($)?`${b(n.subscriptions[$].msgBacklog)} waiting`:"new: all that is stored"})</option>`;return l`
    <${_e} title="Redrive dead letters" verb="Redrive" name=${p?.full.replace(/^persistent:\/\//,"")??"\u2026"}
      isReady=${!!p} run=${h} onClose=${o}>
      <p>Each message is published again and then acknowledged here. <strong>Every subscription</strong> of its topic gets it again.
        Messages that came from another topic stay. Closing this stops it.</p>
      <label>The backlog of
        <select value=${r} onChange=${U(a)}>${[...new Set([...s,yt])].map(g)}</select>
      </label>
      <label>Back to<input value=${u??i.data??""} placeholder="tenant/namespace/topic" onInput=${U(d)} /></label>
      ${i.error&&l`<${O} tone="bad">${i.error}<//>`}
      ${c>0&&l`<p role="status">${b(c)} sent back so far.</p>`}
    <//>`}function St(e){let[t,n]=w(!1);return l`<button onClick=${()=>n(!0)}>Redrive…</button>${t&&l`<${fr} ...${e} onClose=${()=>{n(!1),e.reload()}} />`}`}var sn=(e,t,n,o)=>k(`${Ie(e,t)}/${n}`,{method:"POST",body:o});function hr({topic:e,isWhole:t,name:n,onClose:o}){let[s,r]=w(t?"some":"all");return l`
    <${_e} title="Skip messages" verb="Skip" name=${n} run=${async i=>{let u=Number(i.get("entries"));return await sn(e,n,s==="all"?"skip_all":`skip/${u}`),s==="all"?"The backlog was skipped.":`Skipped up to ${M(u,"entry","entries")}.`}} onClose=${o}>
      <p>Skipped messages count as acknowledged and are never delivered to this subscription. An entry is one message, or one batch.</p>
      <label>Messages to skip
        <select value=${s} onChange=${U(r)}>
          <option value="some" disabled=${!t}>The oldest entries${!t&&" (choose a partition first)"}</option>
          <option value="all">The whole backlog</option>
        </select>
      </label>
      ${s==="some"&&l`<label>Entries<input name="entries" type="number" min="1" max="1000000000" defaultValue="1" required /></label>`}
    <//>`}function rn({topic:e,isWhole:t,name:n,id:o,onClose:s}){let[r,a]=w(o?"id":"time");return l`
    <${_e} title="Seek" verb="Seek" name=${n} run=${async u=>{if(r==="id"){let[d,c,f]=String(u.get("id")).split(":");await sn(e,n,"resetcursor",{ledgerId:d,entryId:c,batchIndex:f})}else await sn(e,n,`resetcursor/${r==="time"?Date.parse(String(u.get("time"))):0}`);return"The subscription was moved. Its consumers reconnect and continue from the new position."}} onClose=${s}>
      <p>Messages before the new position are skipped. Messages after it are delivered, even if they were acknowledged.</p>
      <label>To
        <select value=${r} onChange=${U(a)}>
          <option value="time">A time</option>
          <option value="earliest">The oldest stored message</option>
          <option value="id" disabled=${!t}>A message${!t&&" (choose a partition first)"}</option>
        </select>
      </label>
      ${r==="time"&&l`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
      ${r==="id"&&l`<label>Ledger:entry, or ledger:entry:index in a batch
        <input name="id" pattern="[0-9]+:[0-9]+(:[0-9]+)?" defaultValue=${o} required /></label>`}
    <//>`}function $r({topic:e,name:t,onClose:n}){return l`
    <${_e} title="Delete the subscription" verb="Delete" name=${t} run=${()=>k(Ie(e,t),{method:"DELETE"}).then(()=>"The subscription was deleted.")} onClose=${n}>
      <p>Its cursor and backlog are lost. Deletion fails while consumers are connected.</p>
    <//>`}var No=e=>lt(e.consumers.length,e.msgBacklog,e.blockedSubscriptionOnUnackedMsgs);function gr(e){let{"jms.selector":t,"jms.filtering":n}=e.subscriptionProperties??{};return l`<bdi>${e.name}</bdi> ${e.isReplicated&&l`<span class="tag">replicated</span>`}
    ${t&&n!=="false"&&l`<p class="dim">Filter: <code>${t}</code></p>`}
    <div class="phone">${No(e)}</div>`}function Ro({topic:e,parts:t,stats:n,reload:o}){let[s,r]=w(null),a=()=>{r(null),o()},u=[{title:"Subscription",kind:"wide",cell:gr},{title:"Type",kind:"extra",cell:c=>c.type==="None"?"":c.type},{title:"State",kind:"extra",cell:No},{title:"Backlog",kind:"number strong",cell:c=>b(c.msgBacklog)},{title:"Unacked",kind:"number extra",cell:c=>b(c.unackedMessages)},{title:"Delayed",kind:"number extra",cell:c=>b(c.msgDelayed)},{title:"Out/s",kind:"number extra",cell:c=>P(
c.msgRateOut)},{title:"Last ack",kind:"extra",cell:c=>ee(c.lastAckedTimestamp)},{title:"Actions",kind:"actions",cell:({name:c,isDurable:f})=>f&&e.startsWith("persistent:")&&l`
      <a class="button" aria-label="Peek ${c}" href=${C("topic",{name:e,tab:"messages",source:`of:${c}`})}>Peek</a>
      ${Object.entries({Skip:hr,Seek:rn,Delete:$r}).map(([m,p])=>l`
        <button aria-label="${m} ${c}" onClick=${()=>r({Action:p,name:c})}>${m}</button>`)}`}],d=Object.entries(n.subscriptions).map(([c,f])=>({...f,name:c}));return l`
    <${N} columns=${u} rows=${d} id=${c=>c.name} empty="No subscriptions." />
    ${s&&l`<${s.Action} topic=${e} isWhole=${t[0]===e} name=${s.name} onClose=${a} />`}`}var Lo=["source","key","property","text","from","until"],_r=300;function br(e,t){let[n,o,s,r,a,i]=Lo.map(p=>t.get(p)??""),[u,d]=w({}),[c,f]=w(0),m=async p=>{d({scan:p,isBusy:!0});let h=await p.more().then(()=>{},ne);d(g=>g.scan===p?{scan:p,error:h}:g)};return X(()=>{let p={from:Date.parse(a)||void 0,until:Date.parse(i)+999||void 0};m(new wt(e,{source:/^(oldest$|of:.)/.test(n)?n:"newest",key:o,property:s,text:r,...p}))},[e,n,o,s,r,a,i,c]),{...u,more:m,again:()=>f(c+1)}}function kr({query:e,subscriptions:t,
again:n}){let o=le(a=>{let i=Lo.map(u=>[u,String(a.get(u)).trim()]);i.every(([u,d])=>d===(e.get(u)??""))?n():re(Object.fromEntries(i))}),s=(a,i,u)=>l`<label>${i}<input name=${a} defaultValue=${e.get(a)??""} ...${u} /></label>`,r=[["","Newest first"],["oldest","Oldest first"],...t.map(a=>[`of:${a}`,`Backlog of ${a}`])];return l`
    <form class="filters" onSubmit=${o}>
      <label>Read
        <select name="source">
          ${r.map(([a,i])=>l`<option value=${a} defaultSelected=${a===e.get("source")}>${i}</option>`)}
        </select>
      </label>
      ${s("key","Key")}${s("property","Property",{placeholder:"name=value"})}${s("text","Value contains")}
      ${s("from","From",{type:"datetime-local",step:1})}${s("until","Until",{type:"datetime-local",step:1})}
      <button class="primary">Show</button>
    </form>`}function wr({found:{id:e,entry:t,message:n,schema:o,text:s,note:r},subscriptions:a,onSeek:i,onClose:u}){let d=[["Published",`${rt(t.publishTime)} by ${t.producer}`],["Event time",n?.eventTime&&rt(n.eventTime)],["Key",n?.key],["Size",n&&x(n.size)],["Schema",o&&`${o.type}, version ${o.version}`]].filter(([,m])=>m),c=m=>l`<dl>${m.map(([p,h])=>l`<dt>${p}</dt><dd>${h}</dd>`)}</dl>`,f=Object.entries(n?.properties??{});return l`
    <${Yt} title="Message ${e}" onClose=${u}>
      ${c(d)}
      ${f.length>0&&l`<h3>Properties</h3>${c(f)}`}
      ${r&&l`<${O} tone="idle">${r}<//>`}
      ${s&&l`<pre tabindex="0" aria-label="Value">${Mo(s)}</pre>`}
      <footer>
        ${a.length>0&&l`
          <form class="tools" onSubmit=${le(m=>i(String(m.get("name"))))}>
            <select name="name" aria-label="Subscription">${a.map(m=>l`<option value=${m}>${m}</option>`)}</select>
            <button>Seek to here…</button>
          </form>`}
        <button onClick=${Kt}>Close</button>
      </footer>
    <//>`}var vr=e=>[["id","published","producer","key","properties","value"],...e.map(({id:t,entry:n,message:o,text:s})=>[t,q(n.publishTime),n.producer,o?.key,JSON.stringify(o?.properties),s])];function Po(e){let{parts:[t],stats:n,query:o}=e,{scan:s,isBusy:r,error:a,more:i,again:u}=br(t,o),[d,c]=w(null),f=Object.keys(n.subscriptions).filter($=>n.subscriptions[$].isDurable),m=s?.found??[],p=[{title:"Message",cell:$=>l`<button class="link" aria-label="Message ${$.id}" onClick=${()=>c({found:$})}>${$.
id}</button>`},{title:"Published",kind:"extra",cell:$=>rt($.entry.publishTime)},{title:"Key",kind:"name extra",cell:$=>$.message?.key},{title:"Value",kind:"value",cell:$=>$.text.slice(0,_r)||l`<span class="dim">${$.note}</span>`},{title:"Size",kind:"number extra",cell:$=>$.message&&x($.message.size)}],h=()=>c(null),g=`${M(m.length,"message")} in ${M(s?.looked??0,"entry","entries")}`;return l`
    <${kr} key=${String(o)} query=${o} subscriptions=${f} again=${u} />
    ${a&&l`<${O} tone="bad">${a}<//>`}
    <${N} key="table ${o}" columns=${p} rows=${m} empty=${r?"Reading\u2026":a?"":"No message was found."} />
    <footer>
      <span class="dim" role="status">${r?"Reading\u2026":`${g}${s?.hasMore?"; there are more":""}.`}</span>
      ${m.some($=>Ve($.message))&&l`<${St} ...${e} />`}
      <${ge} name="messages" rows=${()=>vr(m)} />
      <button disabled=${r||!s?.hasMore} onClick=${()=>s&&i(s)}>Read further</button>
    </footer>
    ${d&&(d.seek?l`<${rn} topic=${t} isWhole=${!0} name=${d.seek} id=${d.found.id} onClose=${h} />`:l`<${wr} found=${d.found} subscriptions=${f} onClose=${h}
          onSeek=${$=>c({...d,seek:$})} />`)}`}var yr=20,Ao=[{title:"Address",kind:"extra",cell:e=>e.address.replace(/^\//,"")},{title:"Client",kind:"extra name",cell:e=>e.clientVersion},{title:"Connected",kind:"extra",cell:e=>ee(Date.parse(e.connectedSince))}],Sr=[{title:"Producer",kind:"wide",cell:e=>e.producerName},{title:"In/s",kind:"number",cell:e=>P(e.msgRateIn)},{title:"Bytes/s",kind:"number",cell:e=>x(e.msgThroughputIn)},{title:"Access",kind:"extra",cell:e=>e.accessMode},...Ao],xr=[{title:"Consumer",kind:"wide",cell:e=>l`${e.consumerName} ${e.
blockedConsumerOnUnackedMsgs&&R("warn","Blocked: too many unacked")}`},{title:"Subscription",kind:"name",cell:e=>e.subscription},{title:"Out/s",kind:"number",cell:e=>P(e.msgRateOut)},{title:"Unacked",kind:"number",cell:e=>b(e.unackedMessages)},{title:"Permits",kind:"number extra",cell:e=>b(e.availablePermits)},{title:"Last ack",kind:"extra",cell:e=>ee(e.lastAckedTimestamp)},...Ao],an=(e,t)=>t.exec(e.metadata??"")?.[1]??"",Tr=[{title:"Ledger",cell:e=>e.ledgerId},{title:"State",cell:e=>an(e,/state=(\w+)/).
toLowerCase()},{title:"Replicas",kind:"wide",cell:e=>e.underReplicated?R("warn","Under-replicated"):an(e,/writeQuorumSize=(\d+)/)},{title:"Nodes",cell:e=>[...new Set(e.metadata?.match(/\[.*?\]/g)?.join().match(/\d+/g))].join(", ")},{title:"Created",kind:"extra",cell:e=>e.metadata&&ee(Number(an(e,/ctime=(\d+)/)))},{title:"Entries",kind:"number",cell:e=>b(e.entries)},{title:"Size",kind:"number",cell:e=>x(e.size)}],Io=e=>Object.entries(e.subscriptions).flatMap(([t,n])=>n.consumers.map(o=>({...o,subscription:t}))),
Mr=({stats:e})=>l`<${N} columns=${Sr} rows=${e.publishers} empty="No producers are connected." />`,Or=({stats:e})=>l`<${N} columns=${xr} rows=${Io(e)} empty="No consumers are connected." />`;function Er({parts:[e]}){let t=T(()=>k(`admin/v2/${j(e)}/internalStats?metadata=true`),[e]),n=(o,s)=>s||o.entries>0?o:{...o,entries:t.data.currentLedgerEntries,size:t.data.currentLedgerSize};return l`<${L} of=${t} />
    ${t.data&&l`<${N} columns=${Tr} rows=${t.data.ledgers.toReversed().map(n)} empty="No ledgers yet." />`}`}var Cr=[{tab:"",title:"Subscriptions",Tab:Ro,count:e=>Object.keys(e.subscriptions).length},{tab:"producers",title:"Producers",Tab:Mr,count:e=>e.publishers.length},{tab:"consumers",title:"Consumers",Tab:Or,count:e=>Io(e).length},{tab:"messages",title:"Messages",Tab:Po},{tab:"ledgers",title:"Ledgers",Tab:Er}],Nr=e=>({takenAt:performance.now(),total:{rateIn:e.msgRateIn,rateOut:e.msgRateOut,throughputIn:e.
msgThroughputIn,throughputOut:e.msgThroughputOut,messagesIn:e.msgInCounter,messagesOut:e.msgOutCounter,bytesIn:e.bytesInCounter,bytesOut:e.bytesOutCounter,backlog:Object.values(e.subscriptions).reduce((t,n)=>t+n.msgBacklog,0)}});async function Rr(e){let t=Z(e),n=k(`admin/v2/${j(t)}/partitions`),{partitions:o}=await(t===e?n:n.catch(()=>({partitions:0}))),s=Array.from({length:o},(u,d)=>`${t}-partition-${d}`),r=o>0&&t===e,a=await k(`admin/v2/${j(e)}/${r?"partitioned-stats?perPartition=false":"stats"}`),
i=ht(e);return i.add(Date.now(),new Map([[0,Nr(a)]])),{stats:a,samples:i.samples,all:s,parts:r?s:[e]}}function Lr({stats:e,sample:t}){let n=e.oldestBacklogMessageAgeSeconds;return l`
    <div class="tiles">
      <${A} label="Rate in" value="${P(t.rateIn)}/s" about="${x(t.throughputIn)}/s" />
      <${A} label="Rate out" value="${P(t.rateOut)}/s" about="${x(t.throughputOut)}/s" />
      <${A} label="Backlog" value=${b(t.backlog)} about=${n>0&&`oldest ${H(n*1e3)} ago`} />
      <${A} label="Storage" value=${x(e.storageSize??0)} />
      ${Object.entries(e.replication).map(([o,s])=>l`
        <${A} label="Replication backlog to ${o}" value=${b(s.replicationBacklog??0)} about=${s.connected?"Connected":R("bad","Disconnected")} />`)}
    </div>`}function Do({caller:e,query:t}){let n=Y(t.get("name")??""),o=n?.full??t.get("name")??"",{star:s}=Vt(e),[r,a]=w(J),i=T(()=>Rr(o),[o],r),u=i.data?.parts.length??0;X(()=>a(Math.max(J,u*yr)),[u]);let d=Cr.filter(_=>_.count||n?.domain==="persistent"),c=d.find(_=>_.tab===t.get("tab"))??d[0],{stats:f,samples:m=[],all:p=[],parts:h=[]}=i.data??{},g={topic:o,parts:h,stats:f,query:t,reload:i.reload},$=U(_=>location.hash=C("topic",{name:_,tab:c.tab})),v=n&&`${n.tenant}/${n.namespace}`;return l`
    <${I} title=${l`<bdi>${n?.local??o}</bdi>`}
      about=${v&&l`${n?.domain} topic in <a href=${C("namespace",{name:v})}>${v}</a>`}>
      ${n&&s(p.length?Z(o):o)}
      ${p.length>0&&l`
        <select aria-label="Partition" value=${o} onChange=${$}>
          <option value=${Z(o)}>All ${M(p.length,"partition")}</option>
          ${p.map((_,y)=>l`<option value=${_}>Partition ${y}</option>`)}
        </select>`}
      ${f&&/-DLQ$|dead/i.test(Z(n?.local??""))&&l`<${St} ...${g} />`}
    <//>
    <${L} of=${i} />
    ${f&&l`
      ${f.publishingHeld&&l`<${O} tone="warn">${f.publishingHeld}<//>`}
      <${Lr} stats=${f} sample=${m.at(-1)} />
      <section class="panel">
        <${at} label="Topic sections" view="topic" name=${o} shown=${c.tab}
          tabs=${d.map(_=>({..._,badge:_.count&&b(_.count(f))}))} />
        ${!c.count&&h.length>1&&l`<${O} tone="idle">This is partition 0; choose another above.<//>`}
        <${c.Tab} ...${g} />
      </section>
      ${c.count&&l`<${$t} samples=${m} />`}`}`}var Pr=3e4,cn=["auto","light","dark"],Ar=[{view:"overview",title:"Overview",depth:2,Page:mo},{view:"topics",title:"Topics",depth:2,Page:io},{view:"topic",under:"topics",title:"Topic",depth:2,Page:Do},{view:"namespace",under:"topics",title:"Namespace",depth:2,Page:co},{view:"subscriptions",title:"Subscriptions",depth:2,Page:ft},{view:"regions",title:"Regions",depth:1,Page:$o},{view:"tenants",title:"Tenants",depth:1,Page:bo},{view:"tenant",under:"tenants",title:"Tenant",depth:1,Page:ko},{view:"nod\
es",title:"Nodes",depth:0,Page:lo}];function xt(e,t,n=Ae){ce(()=>(n.addEventListener(e,t),()=>n.removeEventListener(e,t)),[])}function Ir(){let[e,t]=w(!1);xt("offline",()=>t(!0)),xt("online",()=>t(!1));let n=T(()=>k("ui/api/build"),[e],e?1e3:Pr).data,o=V(n);return o.current??=n,e?l`<${O} tone="bad">
      The server is not responding. This page reconnects automatically; if the node stays down, open another node's console.
    <//>`:n&&n!==o.current&&l`<${O} tone="warn">
    The server version has changed. <button onClick=${()=>location.reload()}>Reload the page</button>
  <//>`}function Dr(){let[e,t]=w(document.documentElement.dataset.theme||"auto");return l`<button class="quiet" onClick=${()=>{let o=cn[(cn.indexOf(e)+1)%cn.length];Se.set("theme",document.documentElement.dataset.theme=o),t(o)}}>Theme: ${e}</button>`}function Br(e){let t=e.target.closest("input, select, textarea, dialog");if(e.key!=="/"||t||e.ctrlKey||e.metaKey)return;e.preventDefault();let n=document.querySelector("input[type=search]");n?n.focus():location.hash=C("topics")}function Bo(e,t){let n=e.
isOperator?[""]:[...e.tenants,...e.namespaces];return{scopes:n,scope:n.includes(t)?t:n.at(0)}}function Ur({caller:e,logOut:t}){let{view:n,query:o}=Qn(),[s,r]=w(Q.get("scope")),{scopes:a,scope:i}=Bo(e,s),u=i===""?0:i?.split("/").length??2,d=Ar.filter(g=>g.depth>=u&&(i!==void 0||g.view.startsWith("topic"))),c=d.find(g=>g.view===n)??d[0],f=V(null),m=o.get("name");xt("keydown",Br,document),X(()=>{document.title=`${m??c.title} \xB7 ${e.region} \xB7 Meridian`,f.current?.focus({preventScroll:!0}),scrollTo(
0,0)},[c,m]);let p=U(g=>{Q.set("scope",g),r(g)}),h=g=>l`<a href=${C(g.view)} aria-current=${g.view===(c.under??c.view)?"page":void 0}>${g.title}</a>`;return l`
    <header class="top">
      <a class="brand" href=${C("overview")}><img src="icon.svg" alt="" />Meridian <span class="tag">${e.region}</span></a>
      <nav aria-label="Views">${d.filter(g=>!g.under).map(h)}</nav>
      <div class="tools">
        ${a.length>1&&l`
          <select aria-label="Tenant or namespace" value=${i} onChange=${p}>
            ${a.map(g=>l`<option value=${g}>${g}</option>`)}
          </select>`}
        <${Dr} />
        ${e.role!==null&&l`<button class="quiet" onClick=${t}>Log out <bdi class="extra">${e.role}</bdi></button>`}
      </div>
    </header>
    <main ref=${f} tabindex="-1"><${c.Page} key="${i} ${m}" caller=${e} scope=${i} query=${o} /></main>`}async function jr(){let[e]=await Promise.all([k(`${z}/caller`),et()]),{scope:t}=Bo(e,Q.get("scope"));return t!==void 0&&se(t,"").catch(()=>{}),e}function Hr({logOut:e}){let t=T(jr,[]);return t.data?l`<${Ur} caller=${t.data} logOut=${e} />`:l`<main><${L} of=${t} /></main>`}function Vr(){let[e,t]=w(null);return xt("expired",({detail:o})=>{let s=Q.get("token")&&`Your session has ended: ${o}. Ent\
er a new token to continue.`;t(r=>r??s)}),l`
    <div class="banner"><${Ir} /></div>
    ${e===null?l`<${Hr} logOut=${()=>{Q.set("token",""),t("")}} />`:l`<${oo} prompt=${e} onDone=${()=>t(null)} />`}`}document.documentElement.dataset.theme=Se.get("theme");yn(l`<${Vr} />`,document.body);
