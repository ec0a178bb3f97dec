// Generated from console/src by `npm run bundle`. Holds preact 11.3.0 (MIT) and htm 3.1.1 (Apache-2.0): see LICENSES.txt.
var Y,hr,wl,Fe,Lo,_n,gr,gn,br,Io,Ro,Sl,Dt=Symbol.for("pv"),wn={},Sn=[],kl=/^m(i|n|o|s|text|space)$/,yr=Array.isArray,Do=Sn.slice,Ye=Object.assign;function Je(e){e&&e.parentNode&&e.remove()}function _r(e,t,n){var o,s,r,a={},c=arguments.length;for(r in t)r=="key"?o=t[r]:r=="ref"&&typeof e!="function"?s=t[r]:a[r]=t[r];return c>2&&(a.children=c>3?Do.call(arguments,2):n),It(e,a,o,s,null)}function It(e,t,n,o,s){var r={type:e,props:t,key:n,ref:o,__k:null,__:null,__b:0,__e:null,__c:null,constructor:Dt,__v:s||++hr,__i:-1,__u:0};return!s&&Y.vnode&&Y.vnode(r),r}function kn(e){return e.children}function bn(e,t){this.props=e,this.context=t,this.__g=0}function Ze(e,t){if(t!=null){for(var n;t<e.__k.length;t++)if((n=e.__k[t])&&n.__e)return n.__e;if(typeof e.type!="function"||e.props.__P)return null}return e.__&&Ze(e.__,e.__i+1)}function fr(e){(8&e.__g||(e.__g|=8,Fe.push(e),_n++))&&Lo==Y.debounceRendering||((Lo=Y.debounceRendering)||queueMicrotask)(wr)}function wr(){try{for(var e,t,n,o,s,r,a,c=1;Fe.length;)if(Y.__k&&Y.__k(),Fe.length>c&&Fe.sort(gr),e=Fe.shift(),
c=Fe.length,e&&8&e.__g&&(s=e.__P)&&(o=(t=e.__v).__e,r=[],a=[],(n=Ye({constructor:Dt},t)).__v=t.__v+1,Y.vnode&&Y.vnode(n),Bo(s,n,t,e.__n,s.namespaceURI,32&t.__u?[o]:null,r,o||Ze(t),32&t.__u,a),n.__v=t.__v,n.__.__k[n.__i]=n,xr(r,n,a),t.__=t.__e=null,n.__e!=o))for(;(n=n.__)&&n.__c&&!n.props.__P;)n.__e=null,n.__k.some(function(l){return l&&(n.__e=l.__e)})}finally{(_n=Fe.length)&&(Lo||queueMicrotask)(wr)}}function Sr(e,t,n,o,s,r,a,c,l,d,u){var p,f,m,h,g,$,S,y=o.__k||Sn;for(yr(t)||(t=[t]),l=vl(n,t,y,l,
$=t.length),p=0;p<$;p++)(m=n.__k[p])!=null&&(f=~m.__i&&y[m.__i]||wn,m.__i=p,S=Bo(e,m,f,s,r,a,c,l,d,u),h=m.__e,(f.ref!=m.ref||8&f.__u)&&(f.ref&&Uo(f.ref,null,m,f),m.ref&&u.push(m.ref,m.__c||h,m)),g=g||h,!(4&m.__u)||m.__v&&l&&l==f.__e&&typeof m.type=="function"?typeof m.type=="function"&&S!==void 0?l=S:h&&(l=h.nextSibling):l=kr(m,l,e,!f.__v),f.__&&(f.__=f.__e=null),m.__u&=-21);return n.__e=g,l}function vl(e,t,n,o,s){var r,a,c,l,d,u,p,f,m,h=n.length,g=h,$=0,S=0,y=e.__k=Array(s);for(r=0;r<s;r++)(a=t[r])!=
null&&typeof a!="boolean"&&typeof a!="function"?(typeof a!="object"||a.constructor===String?a=y[r]=It(null,a):yr(a)?a=y[r]=It(kn,{children:a}):a.constructor===Dt&&a.__b?a=y[r]=It(a.type,a.props,a.key,a.ref,a.__v):y[r]=a,l=r+$,a.__=e,a.__b=e.__b+1,c=null,~(d=a.__i=xl(a,n,l,g))&&(g--,(c=n[d])&&(c.__u|=2)),c&&c.__v?(a.__u|=16,d==l-1?$--:d==l+1?$++:d!=l&&(d>l?$--:$++,S=1)):(~d||(s>h?$--:s<h&&$++),typeof a.type!="function"&&(a.__u|=4))):y[r]=null;if(S){for(u=[],p=[],r=0;r<s;r++)if((a=y[r])&&16&a.__u){
for($=0,f=u.length;$<f;)u[m=$+f>>1]<a.__i?$=m+1:f=m;u[$]=a.__i,p[r]=$+1}for($=u.length;r--;)p[r]&&(p[r]==$?$--:y[r].__u|=4)}if(g)for(r=0;r<h;r++)!(c=n[r])||2&c.__u||(c.__e==o&&(o=Ze(c)),qo(c,c));return o}function kr(e,t,n,o){var s,r,a,c,l;if(typeof e.type=="function"){if(e.props.__P)return t;if(s=e.__k)for(r=0;r<s.length;r++)(a=s[r])&&(a.__=e,t=kr(a,t,n,!1));return t}for(t&&!t.parentNode&&(t=Ze(e))&&!t.parentNode&&(t=null),c=e.__e,l=t;l&&l.nodeType==8;)l=l.nextSibling;for(c!=l&&(!o&&n.moveBefore&&
c.parentNode?n.moveBefore(c,t):n.insertBefore(c,t||null)),t=c;(t=t&&t.nextSibling)&&t.nodeType==8&&!t.data.startsWith("$s"););return t}function xl(e,t,n,o){var s,r=e.key,a=e.type,c=t[n],l=c&&!(2&c.__u);if(c===null&&r==null||l&&r==c.key&&a==c.type)return n;if(o>(l?1:0)){for(s=n-1;s>=0;s--)if((c=t[s])&&!(2&c.__u)&&r==c.key&&a==c.type)return s;for(s=n+1;s<t.length;s++)if((c=t[s])&&!(2&c.__u)&&r==c.key&&a==c.type)return s}return-1}function $r(e,t,n){n==null&&(n=""),t[0]=="-"?e.setProperty(t,n):e[t]=n}function hn(e,t,n,o,s){var r,a;if(t=="style")if(typeof n=="string")e.style.cssText=n;else{if(typeof o=="string"&&(e.style.cssText=o=""),
o)for(t in o)n&&t in n||$r(e.style,t);if(n)for(t in n)o&&n[t]===o[t]||$r(e.style,t,n[t])}else if(t[0]=="o"&&t[1]=="n")typeof n!="function"&&(n=null),(e.__e||(e.__e={}))[t]=n,n&&typeof o=="function"||(a=Ro[t]||(Ro[t]=Tl(t)),(e.__a||(e.__a={}))[t]=Io,r=t!=(t=t.replace(br,"$1")),(t=t.slice(2))[0]<"a"&&(t=t.toLowerCase()),n?e.addEventListener(t,a,r):e.removeEventListener(t,a,r));else{if(s=="http://www.w3.org/2000/svg")t=t.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(t!="width"&&t!="heigh\
t"&&t!="href"&&t!="list"&&t!="form"&&t!="tabIndex"&&t!="download"&&t!="rowSpan"&&t!="colSpan"&&t!="role"&&t!="popover"&&t in e)try{return void(e[t]=n??"")}catch{}if(typeof n=="function")return;n==null||n===!1&&t[4]!="-"?e.removeAttribute(t):e.setAttribute(t,t=="popover"&&n==1?"":n)}}function Tl(e){return function(t){var n=this.__e;if(n){if(n=n[e],t[gn]==null)t[gn]=Io++;else if(t[gn]<this.__a[e])return;return n(Y.event?Y.event(t):t)}}}function Bo(e,t,n,o,s,r,a,c,l,d){var u,p,f,m,h,g,$,S,y,O,M,z,ae,
se,ye,dt,qe,Xe,Re=t.type;if(t.constructor!==Dt)return null;128&n.__u&&(l=32&n.__u,u=n.__c.__z)&&(t.__u|=l,p=r=[],u.nodeType==8?c=yn(u,r):r.push(u),c=r[0]||c),(u=Y.__b)&&u(t);e:if(typeof Re=="function"){f=a.length;try{if(S=t.props,y=(u=Re.prototype)&&u.render,O=(u=Re.contextType)&&o[u.__c],M=u?O?O.props.value:u.__:o,(m=n.__c)?(t.__c=m,2&m.__g&&(m.__g|=1)):(y?t.__c=m=new Re(S,M):(t.__c=m=new bn(S,M),m.constructor=Re,m.render=Ol),O&&O.sub(m),m.state||(m.state={}),m.__n=o,m.__g|=8,m.__h=[],m.__k=[]),
y&&(m.__s||(m.__s=m.state),Re.getDerivedStateFromProps&&(m.__s==m.state&&(m.__s=Ye({},m.__s)),Ye(m.__s,Re.getDerivedStateFromProps(S,m.__s)))),h=m.props,g=m.state,m.__v=t,n.__c){if(S!==h&&y&&!Re.getDerivedStateFromProps&&m.componentWillReceiveProps&&m.componentWillReceiveProps(S,M),t.__v==n.__v&&!(8&m.__g)||!(4&m.__g)&&m.shouldComponentUpdate&&m.shouldComponentUpdate(S,m.__s,M)===!1){t.__v!=n.__v&&(m.props=S,m.state=m.__s,m.__g&=-9),t.__e=n.__e,t.__k=n.__k,t.__k.some(function(we){we&&(we.__=t)}),
Sn.push.apply(m.__h,m.__k),m.__k=[],m.__h.length&&a.push(m),c=Ze(n);break e}m.componentWillUpdate&&m.componentWillUpdate(S,m.__s,M),y&&m.componentDidUpdate&&m.__h.push(function(){m.componentDidUpdate(h,g,$)})}else y&&!Re.getDerivedStateFromProps&&m.componentWillMount&&m.componentWillMount(),y&&m.componentDidMount&&m.__h.push(m.componentDidMount);m.context=M,m.props=S,m.__P=e,m.__g&=-5,z=Y.__r,ae=y?1:25;do m.__g&=-9,z&&z(t),u=m.render(m.props,m.state=m.__s,m.context);while(8&m.__g&&--ae);y&&(Sn.push.
apply(m.__h,m.__k),m.__k=[]),m.state=m.__s,m.getChildContext&&(o=Ye({},o,m.getChildContext())),y&&n.__c&&m.getSnapshotBeforeUpdate&&($=m.getSnapshotBeforeUpdate(h,g)),se=u&&u.type===kn&&u.key==null?u.props.children:u,S.__P&&(u=c,s=(e=S.__P).namespaceURI,l=r=null,n.props&&n.props.__P!=e&&(n.__k.some(function(we){we&&qo(we,we)}),n.__k=null),c=n.__k&&Ze(n,0)),c=Sr(e,se,t,n,o,s,r,a,c,l,d),S.__P&&(t.__e=null,c=u),t.__u&=-161,p&&p.some(Je),m.__h.length&&a.push(m),1&m.__g&&(m.__g&=-4)}catch(we){if(a.length=
f,t.__v=null,l||r)if(we&&we.then){if(t.__u|=128|l,r){for(~(qe=r.indexOf(c||void 0))||(qe=r.length);(Xe=r[qe-1])&&Xe.nodeType==8;)qe--;for(;qe<r.length;qe++)if(Xe=r[qe])if(r[qe]=null,ye){if(Xe==dt)break}else{if(Xe.nodeType!=8)break;Xe.data.startsWith("$s")&&(dt=yn(ye=Xe))}}if(!ye){for(;c&&c.nodeType==8&&c.nextSibling;)c=c.nextSibling;ye=c}(u=yn(ye=t.__c.__z||(t.__c.__z=ye)))?(t.__e=ye,c=u):t.__e=c,c=c&&c.nextSibling}else r&&r.some(Je);else t.__e=n.__e;t.__k||(t.__k=n.__k||[]),t.__k.some(function(mr){
mr&&(mr.__=t)}),we&&we.then||vr(t),(u=n.__c)&&u.__v!=t&&((t.__c=u).__v=t),Y.__e(we,t,n)}}else c=t.__e=El(n.__e,t,n,o,s,r,a,l,d,e);return(u=Y.diffed)&&u(t),c}function yn(e,t){if(e&&e.nodeType==8&&e.data.startsWith("$s"))for(var n=1;e=e.nextSibling;){if(e.nodeType==8){if(e.data.startsWith("$s"))n++;else if(e.data.startsWith("/$s")&&!--n)return e}t&&t.push(e)}}function vr(e){e&&(e.__c&&(e.__c.__g|=4),e.__k&&e.__k.some(vr))}function xr(e,t,n){for(var o=0;o<n.length;)Uo(n[o++],n[o++],n[o++]);Y.__c&&Y.
__c(t,e),e.some(function(s){try{e=s.__h,s.__h=[],e.some(function(r){r.call(s)})}catch(r){Y.__e(r,s.__v)}})}function El(e,t,n,o,s,r,a,c,l,d){var u,p,f,m,h,g,$,S,y=n.props||wn,O=t.props,M=t.type;if(M=="svg"?s="http://www.w3.org/2000/svg":M=="math"?s="http://www.w3.org/1998/Math/MathML":s||(s="http://www.w3.org/1999/xhtml"),r){for(u=0;u<r.length;u++)if((h=r[u])&&(M?h.localName==M:h.nodeType==3)){e=h,r[u]=null;break}}if(!e){if(S=d.ownerDocument||document,!M)return S.createTextNode(O);e=S.createElementNS(
s,M,O.is?O:d),c&&(Y.__m&&Y.__m(t,r),c=!1),r=null}if(M){if(d=M=="template"&&e.content||e,r=M=="textarea"&&O.defaultValue!=null?null:r&&Do.call(d.childNodes),!c&&r)for(y={},u=0;u<e.attributes.length;u++)y[(h=e.attributes[u]).name]=h.value;for(u in y)h=y[u],u=="dangerouslySetInnerHTML"?f=h:u=="children"||u in O||u=="value"&&"defaultValue"in O||u=="checked"&&"defaultChecked"in O||hn(e,u,null,h,s);for(u in O)h=O[u],u=="children"?m=h:u=="dangerouslySetInnerHTML"?p=h:u=="value"?g=h:u=="checked"?$=h:c&&
typeof h!="function"||y[u]===h||hn(e,u,h,y[u],s);p?(c||f&&(p.__html==f.__html||p.__html==e.innerHTML)||(e.innerHTML=p.__html),t.__k=[]):(f&&(e.textContent=""),(M=="foreignObject"||s=="http://www.w3.org/1998/Math/MathML"&&kl.test(M))&&(s="http://www.w3.org/1999/xhtml"),Sr(d,m,t,n,o,s,r,a,r?r[0]:n.__k&&Ze(n,0),c,l),r&&r.some(Je)),c&&M!="textarea"||(u="value",M=="progress"&&g==null?e.removeAttribute(u):g==null||g===e[u]&&(M!="progress"||g)||hn(e,u,g,y[u],s),u="checked",$!=null&&$!=e[u]&&hn(e,u,$,y[u],
s))}else y===O||c&&e.data==O||(e.data=O);return e}function Uo(e,t,n,o){try{typeof e=="function"?t?t.__x=e(t)||1:o&&(o=o.__c||o.__e)&&(t=o.__x)&&(o.__x=null,typeof t=="function"?t():e(null)):e.current=t}catch(s){Y.__e(s,n)}}function qo(e,t,n){var o,s,r,a;if(Y.unmount&&Y.unmount(e),!(o=e.ref)||o.current&&o.current!=e.__e||Uo(o,null,t,e),o=e.__c){if(o.componentWillUnmount)try{o.componentWillUnmount()}catch(c){Y.__e(c,t)}o.__P=o.__n=null}if(o=e.__k)for(a=0;a<o.length;a++)o[a]&&qo(o[a],t,typeof e.type!=
"function"||n&&!e.props.__P);n||((o=e.__c)&&(o=o.__z)&&(s=yn(o,r=[]))&&(o==e.__e&&r.some(Je),Je(s),Je(o)),Je(e.__e)),e.__e=e.__c=e.__=null}function Ol(e,t,n){return this.constructor(e,n)}function Tr(e,t){var n,o,s,r;Y.__&&Y.__(e,t),t.nodeType==9&&(t=t.documentElement),o=(n=e&&32&e.__u)?null:t.__k,t.__k=It(kn,{children:[e]}),s=[],r=[],Bo(t,t.__k,o||wn,wn,t.namespaceURI,o?null:t.firstChild?Do.call(t.childNodes):null,s,o?o.__e:t.firstChild,n,r),xr(s,t.__k,r),t.__k.props.children=null}Y={__e:function(e,t,n,o){for(var s,r,a;t=t.__;)if((s=t.__c)&&(t=s.__v)&&!(1&s.__g)){s.__g|=4;try{if((a=(r=s.constructor)&&r.getDerivedStateFromError)&&s.setState(r.getDerivedStateFromError(e)),s.componentDidCatch&&(s.componentDidCatch(e,o||{}),a=1),a&&8&s.__g)return void(s.__g|=2)}catch(c){e=c}}throw _n=0,e}},hr=0,wl=function(e){return e!=null&&e.constructor===Dt},bn.prototype.setState=function(e,t){var n=this.__s;n&&n!=this.state||(n=this.__s=Ye({},this.state)),typeof e=="function"&&(e=e(Ye({},
n),this.props)),e&&(Ye(n,e),this.__v&&(t&&this.__k.push(t),fr(this)))},bn.prototype.forceUpdate=function(e){this.__v&&(this.__g|=4,e&&this.__h.push(e),fr(this))},bn.prototype.render=kn,Fe=[],_n=0,gr=function(e,t){return e.__v.__b-t.__v.__b},gn=Symbol(),br=/(PointerCapture)$|Capture$/i,Io=0,Ro={},Sl=0;var Lr,_e,Er,Fo=Object.is,vn=0,Rr=[],xn=[],pe=Y,Or=pe.__r,Cr=pe.diffed,Mr=pe.__c,Nr=pe.unmount;function Tn(e){var t=Lr++;pe.__h&&pe.__h(_e,t,vn||e),vn=0;var n=_e.__H||(_e.__H={__:[],__h:[]});return n.__[t]||(n.__[t]={})}function T(e){return vn=1,Cl(Dr,e)}function Cl(e,t,n){var o,s=Tn(2);return s.t=e,s.__c||(s.__=[n?n(t):Dr(void 0,t),function(r){var a=(s.__N||s.__)[0],c=s.t(a,r);Fo(a,c)||(s.__N=[c,s.__[1]],s.__c.setState({}))}],s.__c=_e,_e.__f||(_e.__f=!0,_e.shouldComponentUpdate=(o=_e.shouldComponentUpdate,
function(r,a,c){var l=this.__H;if(!l)return!0;var d=!1,u=this.props!=r;if(l.__.some(function(f){f.__N&&(d=!0,Fo(f.__[0],f.__N[0])||(u=!0))}),o){var p=o.call(this,r,a,c);return d?p||u:p}return!d||u}))),s.__}function ue(e,t){var n=Tn(3);!pe.__s&&Wo(n.__H,t)&&(n.__P=!0,n.__=e,n.u=t,_e.__H.__h.push(n))}function Se(e,t){var n=Tn(4);!pe.__s&&Wo(n.__H,t)&&(n.__P=!1,n.__=e,n.u=t,_e.__h.push(n))}function oe(e){return vn=5,Vo(function(){return{current:e}},[])}function Vo(e,t){var n=Tn(7);return Wo(n.__H,t)&&(n.__=e(),n.__H=t),n.__}function Ir(e){for(var t,n=[],o=function(){try{Bt(t)}catch(s){e?pe.__e(s,{__:(t=t.__P)&&t.__v}):(t.__c=function(){throw s},n.push(t))}};t=xn.shift();)o();xn=n}function Ml(){var e;do for(Ir(1);e=Rr.shift();){var t=e.__H;if(e.__P&&t)try{t.__h.some(Bt),t.__h.some(jo),t.__h=[]}catch(n){t.__h=[],pe.__e(n,e.__v)}}while(xn.length)}pe.__k=Ir,pe.__r=function(e){Or&&Or(e);var t=e.__c,n=t.__H;n&&(_e==t?t.__h=[]:(n.__h.some(Bt),n.__h.some(jo)),n.__h=[],n.__.some(function(o){o.__N&&(o.__=o.__N),o.u=o.__N=void 0})),
_e=t,Lr=0},pe.diffed=function(e){Cr&&Cr(e);var t=e.__c;t&&t.__H&&(t.__H.__h.length&&Ar(Rr.push(t)),t.__H.__.some(function(n){n.u&&(n.__H=n.u)})),_e=null},pe.__c=function(e,t){t.some(function(n){try{n.__h.some(Bt),n.__h=n.__h.filter(function(o){return!o.__||jo(o)})}catch(o){n.__h=[function(){throw o}]}}),Mr&&Mr(e,t)},pe.unmount=function(e){Nr&&Nr(e);var t,n,o=e.__c;o&&o.__H&&(o.__H.__.some(function(s){try{if(s.__P&&s.__c){if(n===void 0){for(n=e.__;n&&(!n.__c||!n.__c.__P);)n=n.__;n=n&&n.__c}s.__P=
n,Ar(xn.push(s))}else Bt(s)}catch(r){t=r}}),o.__H=void 0,t&&pe.__e(t,o.__v))};var Pr=typeof requestAnimationFrame=="function";function Nl(e){var t=function(){clearTimeout(n),Pr&&cancelAnimationFrame(o),setTimeout(e)},n=setTimeout(t,35),o=Pr&&requestAnimationFrame(t)}function Ar(e){e!=1&&Er==pe.requestAnimationFrame||((Er=pe.requestAnimationFrame)||Nl)(Ml)}function Bt(e){var t=e.__c;typeof t=="function"&&(e.__c=void 0,t())}function jo(e){e.__c=e.__()}function Wo(e,t){return!e||e.length!=t.length||
t.some(function(n,o){return!Fo(n,e[o])})}function Dr(e,t){return typeof t=="function"?t(e):t}function Br(e){let t=new Map;return{get(n){try{return t.get(n)??window[e].getItem(`meridian.${n}`)??""}catch{return""}},set(n,o){try{window[e].setItem(`meridian.${n}`,o)}catch{t.set(n,o)}}}}var te=Br("sessionStorage"),pt=Br("localStorage");var Go=e=>btoa(e).replaceAll("+","-").replaceAll("/","_").replaceAll("=","");function Pl(e){try{let{exp:t,iat:n}=JSON.parse(atob(e.split(".")[1].replaceAll("-","+").replaceAll("_","/")));return(t-n)*1e3||1/0}catch{return 1/0}}function je({token:e="",user:t="",password:n="",refreshToken:o}){let s=Array.from(new TextEncoder().encode(`${t}:${n}`),r=>String.fromCharCode(r));te.set("basic",t&&btoa(s.join(""))),te.set("token",/^mrdn_.+_\w{48}$/.test(n)?n:e),te.set("refreshToken",o??""),te.set("renewAt",
o?String(Date.now()+.75*Pl(e)):"")}var En=()=>je({});function mt(){let[e,t]=[te.get("basic"),te.get("token")];return e?`Basic ${e}`:t&&`Bearer ${t}`}var Ut=()=>!!te.get("basic");function Ur(e){let t=te.get("token");return t&&e.searchParams.set("token",t),t||!Ut()?new WebSocket(e):new WebSocket(e,["meridian",`meridian.authorization.${Go(mt())}`])}var qt=`bigint${crypto.getRandomValues(new BigUint64Array(1))[0]}:`;function ft(e){let t=JSON.parse(e),n=e.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[-\d][\d.eE+-]*/g,o=>/^-?\d+$/.test(o)&&!Number.isSafeInteger(Number(o))?`"${qt}${o}"`:o);return n===e?t:JSON.parse(n,(o,s)=>typeof s=="string"&&s.startsWith(qt)?BigInt(s.slice(qt.length)):s)}var On=e=>JSON.stringify(e,(t,n)=>typeof n=="bigint"?`${qt}${n}`:n).replace(new RegExp(`"${qt}(-?\\d+)"`,"g"),"$1");var ce="admin/v2/meridian/console",Ie="ui/api/openid",Al=5e3,Ll=2e4,Rl=6e4,Il=5e3,Dl=1500,jt=new EventTarget;function Bl(e,t){return e===404&&/^no such path/.test(t)?"unknownPath":/SchemaValidationEnforced/.test(t)?"schemaRequired":"other"}var W=class extends Error{constructor(t,n){super(n),this.status=t,this.kind=Bl(t,n)}},re=e=>e instanceof Error?e.message:String(e),qr;async function Ul(){let e=te.get("refreshToken"),t={grant_type:"refresh_token",refresh_token:e},n=await b(`${Ie}/token`,{method:"\
POST",body:t}).catch(o=>o);qr=void 0,te.get("refreshToken")===e&&(n?.token?je({token:n.token,refreshToken:n.refreshToken??e}):te.set("renewAt",n?.status===400?"":String(Date.now()+Al)))}async function Fr(e,{method:t="GET",body:n,timeMs:o,signal:s}){Date.now()>=Number(te.get("renewAt")||1/0)&&!e.startsWith(Ie)&&await(qr??=Ul());let a=AbortSignal.timeout(o??(t==="GET"?Ll:Rl)),c=mt();try{let l=await fetch(`../${e}`,{method:t,headers:{"Content-Type":"application/json",...c&&{Authorization:c}},body:n===
void 0?void 0:On(n),redirect:"manual",cache:"no-store",signal:s?AbortSignal.any([s,a]):a});return{status:l.status,isRedirect:l.type==="opaqueredirect",text:await l.text()}}catch{s?.throwIfAborted();let l=t==="GET"?"":" The outcome is unknown: check before you retry.";throw e.startsWith("ui/api/nodes/")||jt.dispatchEvent(new Event("offline")),new W(0,`No response from the server.${l}`)}}function jr(e,t){try{return t?ft(e):JSON.parse(e)}catch{return null}}async function b(e,t={}){let{status:n,isRedirect:o,
text:s}=await Fr(e,t);if(o&&e.startsWith(Ie))throw new W(503,"The login was redirected: reload the page.");if(o){let{here:c,nodes:l}=await $t(),d=l.find(u=>u.isUp&&u.id!==c);if(d&&!e.startsWith("ui/"))return b(`ui/api/nodes/${d.id}/${e}`,t);throw new W(503,"The request was redirected: try again, or reload the page.")}let r=jr(s,t.isExact),a=n>=502&&!r?.reason;if(jt.dispatchEvent(new Event(a?"offline":"online")),n<300)return t.isText?s:r;throw n===401&&!e.startsWith(Ie)&&await ql(),e.startsWith("\
ui/api/nodes/")&&r?.reason?.startsWith("no such path")?new W(n,"The node runs an older version: upgrade it."):new W(a?0:n,r?.reason??r?.message??`The server responded with HTTP ${n}.`)}async function ql(){let{status:e,text:t}=await Fr(`${ce}/nodes`,{});e===401&&jt.dispatchEvent(new CustomEvent("expired",{detail:jr(t)?.reason??""}))}var Ft;function $t(){let[e,t]=[performance.now(),mt()];return(!Ft||e-Ft.at>Dl||Ft.login!==t)&&(Ft={at:e,login:t,nodes:b(`${ce}/nodes`)}),Ft.nodes}async function ke(e){
let{here:t,nodes:n}=await $t(),o=[],s=l=>b(`ui/api/nodes/${l}/${e}`,{timeMs:Il}).catch(d=>{o.push({node:l,reason:re(d)})}),r=n.filter(l=>l.isUp&&l.id!==t).map(l=>l.id),a=await Promise.all([b(e),...r.map(s)]),c=new Map([t,...r].map((l,d)=>[l,a[d]]));return o.forEach(l=>c.delete(l.node)),{byNode:c,gaps:o}}var Wr=function(e,t,n,o){var s;t[0]=0;for(var r=1;r<t.length;r++){var a=t[r++],c=t[r]?(t[0]|=a?1:2,n[t[r++]]):t[++r];a===3?o[0]=c:a===4?o[1]=Object.assign(o[1]||{},c):a===5?(o[1]=o[1]||{})[t[++r]]=c:a===6?o[1][t[++r]]+=c+"":a?(s=e.apply(c,Wr(e,c,n,["",null])),o.push(s),c[0]?t[0]|=2:(t[r-2]=0,t[r]=s)):o.push(c)}return o},Vr=new Map;function Gr(e){var t=Vr.get(this);return t||(t=new Map,Vr.set(this,t)),(t=Wr(this,t.get(e)||(t.set(e,t=(function(n){for(var o,s,r=1,a="",c="",l=[0],d=function(f){r===1&&
(f||(a=a.replace(/^\s*\n\s*|\s*\n\s*$/g,"")))?l.push(0,f,a):r===3&&(f||a)?(l.push(3,f,a),r=2):r===2&&a==="..."&&f?l.push(4,f,0):r===2&&a&&!f?l.push(5,0,!0,a):r>=5&&((a||!f&&r===5)&&(l.push(r,0,a,s),r=6),f&&(l.push(r,f,0,s),r=6)),a=""},u=0;u<n.length;u++){u&&(r===1&&d(),d(u));for(var p=0;p<n[u].length;p++)o=n[u][p],r===1?o==="<"?(d(),l=[l],r=3):a+=o:r===4?a==="--"&&o===">"?(r=1,a=""):a=o+a[0]:c?o===c?c="":a+=o:o==='"'||o==="'"?c=o:o===">"?(d(),r=1):r&&(o==="="?(r=5,s=a,a=""):o==="/"&&(r<5||n[u][p+
1]===">")?(d(),r===3&&(l=l[0]),r=l,(l=l[0]).push(2,0,r),r=0):o===" "||o==="	"||o===`
`||o==="\r"?(d(),r=2):a+=o),r===3&&a==="!--"&&(r=4,l=l[0])}return d(),l})(e)),t),arguments,[])).length>1?t:t[0]}var i=Gr.bind(_r),B=e=>t=>e(t.currentTarget.value),fe=e=>t=>{t.preventDefault(),e(new FormData(t.currentTarget))};var le=2e3,L=5e3;function w(e,t,n){let o=JSON.stringify(t),[s,r]=T({key:o}),[a,c]=T(0),l=oe(e);return l.current=e,Se(()=>{let[d,u]=[!1,0],p=()=>{document.hidden?document.addEventListener("visibilitychange",p,{once:!0}):d||f()},f=async()=>{let m=n;try{let h=await l.current();d||r({key:o,data:h})}catch(h){d||r(g=>({key:o,data:g.key===o?g.data:void 0,error:re(h)})),m??=L}m&&!d&&(u=setTimeout(p,m))};return f(),()=>{d=!0,clearTimeout(u)}},[o,a,n]),{...s.key===o&&s,reload:()=>c(d=>d+1)}}var Qr=e=>Go(String.fromCharCode(...e)),Hr=()=>Qr(crypto.getRandomValues(new Uint8Array(32))),Ho=()=>new URL(".",location.href).href;async function zr(){if(!isSecureContext)throw new Error("open the console over HTTPS");let{url:e,clientId:t,scope:n}=await b(`${Ie}/authorization`),[o,s,r]=[Hr(),Hr(),new URL(e)],a=new Uint8Array(await crypto.subtle.digest("SHA-256",new TextEncoder().encode(s))),c={response_type:"code",client_id:t,redirect_uri:Ho(),scope:n,state:o,code_challenge:Qr(a),code_challenge_method:"\
S256"};for(let[l,d]of Object.entries(c))r.searchParams.set(l,d);te.set("signOn",JSON.stringify({state:o,verifier:s,hash:location.hash})),location.assign(r)}var Cn=()=>new URLSearchParams(location.search).has("state");async function Kr(){let e=new URLSearchParams(location.search),{state:t,verifier:n,hash:o=""}=JSON.parse(te.get("signOn")||"{}");if(te.set("signOn",""),history.replaceState(null,"",Ho()+o),e.get("state")!==t)throw new Error("this tab did not start the login, or its storage is disabl\
ed");let s=e.get("code");if(!s)throw new Error(e.get("error_description")??e.get("error")??"there is no code");let r={grant_type:"authorization_code",code:s,code_verifier:n,redirect_uri:Ho()};je(await b(`${Ie}/token`,{method:"POST",body:r})),te.set("usesSignOn","true")}function V(e){let[,t="persistent",n,o,s]=/^(?:(persistent|non-persistent):\/\/)?([^/]+)\/([^/]+)\/([^/]+)$/.exec(e)??[];return s?{domain:t,tenant:n,namespace:o,local:s,full:`${t}://${n}/${o}/${s}`}:null}function D(e){let t=V(e);if(!t)throw new Error(`\u201C${e}\u201D is not a topic name: use tenant/namespace/topic.`);let n=[t.domain,t.tenant,t.namespace,t.local];if(n.some(o=>o==="."||o===".."))throw new Error(`A browser cannot address \u201C${e}\u201D: use meridian admin topics.`);return n.map(encodeURIComponent).
join("/")}var Xr=e=>e.replace("persistent://","").split("/").map(t=>`"${t.replaceAll('"','""')}"`).join("."),Qo=e=>encodeURIComponent(encodeURIComponent(e).replaceAll(".","%2E")),Vt=(e,t)=>`admin/v2/${D(e)}/subscription/${Qo(t)}`,Z=e=>e.replace(/(?<=[^/])-partition-(0|[1-9]\d*)$/,""),Jr=e=>/^[\w./:=@,-]+$/.test(e)?e:`'${e.replaceAll("'","'\\''")}'`,F=e=>e&&`/${e.split("/").map(encodeURIComponent).join("/")}`;function Mn(e){let t=[""];for(let n of e)t[0].length>6e3&&t.unshift(""),t[0]+=`${new URLSearchParams(
n)}&`;return t}var ht=(e,t)=>e.isOperator||e.tenants.includes(t),Me=(e,t)=>+(e.name>t.name)-+(e.name<t.name);var Zr=["producers","consumers","subscriptions"];function ea({distinct:e,...t}){if(!e)return t;let{topics:n,...o}=e;return{...t,...o,loaded:n}}function ta(e,t){let n={...e,slowest:(t.slowest?.[0]??0)>(e.slowest?.[0]??0)?t.slowest:e.slowest};for(let o of Object.keys(e).filter(s=>s!=="slowest"))n[o]+=t[o];return n}function na(e){let t=e.map(ea),n=t.reduce(ta);for(let o of Zr)n[o]=Math.max(...t.map(s=>s[o]));return n}function bt(e){let t=e.map(ea).reduce(ta);for(let n of[...Zr,"loaded"])t[n]=Math.max(0,Math.ceil(t[n]-1e-6));return t}function gt(e){
let t=new Map;for(let[n,o]of e.flatMap(Object.entries))t.set(n,[...t.get(n)??[],o]);return t}function oa(e){let t=new Map;for(let n of e.flatMap(o=>o.quotas)){let o=`${n.limit} ${n.unit}`;n.used>=(t.get(o)?.used??0)&&t.set(o,n)}return[...t.values()]}var Yr=(e,t)=>({messages:e.messages+t.messages,bytes:e.bytes+t.bytes,ageMs:Math.max(e.ageMs,t.ageMs)});function sa(e){let t=gt(e.map(o=>o.flows));return{links:[...gt(e.map(o=>o.survey.regions))].map(([o,s])=>({...s.toSorted((r,a)=>Number(r.isWell)-Number(
a.isWell)||a.lag.messages-r.lag.messages)[0],name:o,lag:s.map(r=>r.lag).reduce(Yr),laggingTopics:s.flatMap(r=>r.laggingTopics),rateFrom:(t.get(o)??[]).reduce((r,a)=>r+a[0],0),rateTo:(t.get(o)??[]).reduce((r,a)=>r+a[1],0)})),unreplicated:e.map(o=>o.survey.onlyHere.lag).reduce(Yr)}}var Fl=3,Ee=(e,t)=>ke(`${ce}/figures${F(e)}?${t}`),aa=e=>new Map([...gt([...e].map(t=>t.topics))].map(([t,n])=>[t,na(n)]));async function Wt(e,t){let n=Mn(t.map(s=>({topic:s}))),o=await Promise.all(n.map(s=>Ee(e,s)));return{sums:aa(o.flatMap(s=>[...s.byNode.values()])),gaps:o[0].gaps}}var ra=new Map;async function Ve(e){let t=ra.get(e);if(t&&performance.now()<t.until)return t;let n=(await b(`${ce}/topics${F(e)}?count`)).counts??{},o=Object.values(n).reduce((r,a)=>r+a,0),s={until:performance.now()+
o*Fl,total:o,byNamespace:n};return ra.set(e,s),s}async function ia(e,t,n,o){let s=aa(t.values());return[...t.size>1&&s.size?(await Wt(e,[...s.keys()])).sums:s].map(([c,l])=>({name:c,sum:l})).sort((c,l)=>l.sum[n]-c.sum[n]||Me(c,l)).slice(0,o)}async function Gt(e,t=""){let n=await ke(`${ce}/lags${F(e)}?${new URLSearchParams({search:t})}`),o=[...n.byNode.values()],{namespaces:s,hasMore:r,survey:a}=o[0];return{...sa(o),namespaces:s,hasMore:r,localNamespaces:a.onlyHere.unreplicatedNamespaces,gaps:n.gaps}}
async function Nn(){let[e,{byNode:t,gaps:n}]=await Promise.all([b("admin/v2/cluster/status"),ke("ui/api/health")]),o=e.nodes.map(r=>({...r,health:t.get(r.id)}));return{rows:o,ledgers:r=>o.reduce((a,c)=>a+(c.health?.ledgers[r]??0),0),gaps:n}}function N(e,t={}){let n=String(new URLSearchParams(Object.entries(t).flatMap(([o,s])=>s?[[o,s]]:[])));return`#/${e}${n&&`?${n}`}`}function Pn(){let[e,...t]=location.hash.replace(/^#\/?/,"").split("?");return{view:e||"overview",query:new URLSearchParams(t.join("?"))}}function U(e){let{view:t,query:n}=Pn();location.replace(N(t,{...Object.fromEntries(n),...e}))}function Ht(e){let{view:t,query:n}=Pn();return N(t,{name:n.get("name")??"",tab:n.get("tab")??"",...e})}function ca(){let[e,t]=T(Pn);return ue(
()=>{let n=()=>t(Pn());return addEventListener("hashchange",n),n(),()=>removeEventListener("hashchange",n)},[]),e}function An(e,t){let[n,o]=String(Number(Number(e).toFixed(t))).split(".");return n.replace(/\B(?=(\d{3})+$)/g,",")+(o?`.${o}`:"")}var _=e=>An(e,0),C=(e,t,n=`${t}s`)=>`${_(e)} ${e===1?t:n}`;function G(e){if(!(e>=1e5))return An(e,e<100?1:0);let t=Number(e.toPrecision(3)),n=Math.min(4,Math.floor(Math.log10(t)/3));return An(t/1e3**n,2)+" KMBT"[n]}function A(e){let t=Math.min(5,Math.floor(Math.log2(Math.max(1,e))/10));return`${An(e/1024**t,t?1:0)} ${["B","KiB","MiB","GiB","TiB","PiB"][t]}`}function H(e){
return e<1e3?`${Math.max(0,Math.round(e))} ms`:e<12e4?`${Math.floor(e/1e3)} s`:e<72e5?`${Math.floor(e/6e4)} min`:e<1728e5?`${Math.floor(e/36e5)} h`:`${Math.floor(e/864e5)} days`}var J=e=>e?Date.now()-e<1e3?"now":`${H(Date.now()-e)} ago`:"never",$e=e=>Math.abs(e)<=864e13?new Date(e).toISOString():String(e),ie=e=>$e(e-(new Date(e).getTimezoneOffset()||0)*6e4).replace("T"," ").replace("Z","");var jl=250,X=({title:e,about:t,children:n})=>i`
  <div class="heading">
    <div><h1>${e}</h1>${t&&i`<p class="dim">${t}</p>`}</div>
    <div class="tools">${n}</div>
  </div>`,Q=({title:e,tools:t,children:n})=>i`
  <section class="panel" aria-label=${e}>
    <header><h2>${e}</h2><div class="tools">${t}</div></header>
    ${n}
  </section>`,Ne=({label:e,view:t,name:n,tabs:o,shown:s})=>i`
  <nav class="tabs" aria-label=${e}>
    ${o.map(({tab:r,title:a,badge:c})=>i`
      <a href=${N(t,{name:n,tab:r})} aria-current=${r===s?"page":void 0}>
        ${a} ${c&&i`<span class="tag">${c}</span>`}</a>`)}
  </nav>`,K=({label:e,value:t,about:n})=>i`
  <div class="tile"><span class="dim">${e}</span><strong>${t}</strong><span class="dim">${n}</span></div>`,x=(e,t)=>i`<span class="state ${e}">${t}</span>`,v=({tone:e,children:t})=>i`<div class="notice ${e}" role=${e==="bad"?"alert":"status"}>${t}</div>`,k=({of:{data:e,error:t}})=>i`
  ${t&&i`<${v} tone="bad">${t}${e&&" The data shown may be out of date."}<//>`}
  ${!e&&!t&&i`<p class="empty" role="status">Loading…</p>`}
  ${e?.gaps?.map(n=>i`<${v} tone="warn">Node ${n.node} is missing from these numbers. ${n.reason}<//>`)}`;function _t(e,t,n){let o=t>0?Math.min(1,e/t):0,s=o>=.95?"bad":o>=.8?"warn":"";return i`<span class="gauge ${s}"><span class="bar"><i style=${{width:`${o*100}%`}}></i></span>${n}</span>`}function me(e,t=!1){let{domain:n,tenant:o,namespace:s,local:r}=V(e)??{local:e},a=`${o}/${s}`;return i`
    ${n==="non-persistent"&&i`<span class="dim">non-persistent://</span>`}
    ${!t&&i`<a class="dim" href=${N("namespace",{name:a})}>${a}/</a>`}
    <a class="name" href=${N("topic",{name:e})}><bdi>${r}</bdi></a>`}var Qt=e=>i`<a class="name" href=${N("namespace",{name:e})}>${e}</a>`;function Ln(e,t,n){return n?x("warn","Blocked: too many unacked"):e?x("good",C(e,"consumer")):x(t?"warn":"idle","No consumers")}function zt(e){return e?.phase==="leaving"?x("warn",`Switching from ${e.home} to ${e.to}`):e?.home??i`<span class="dim">None (active-active)</span>`}var Rn=({total:e,topicCount:t})=>i`
  <div class="tiles">
    <${K} label="Rate in" value="${G(e.rateIn)}/s" about="${A(e.throughputIn)}/s" />
    <${K} label="Rate out" value="${G(e.rateOut)}/s" about="${A(e.throughputOut)}/s" />
    <${K} label="Backlog" value=${_(e.backlog)} about=${C(e.subscriptions,"group")} />
    <${K} label="Topics" value=${_(t)} about="${_(e.loaded)} loaded" />
    <${K} label="Producers" value=${_(e.producers)} />
    <${K} label="Consumers" value=${_(e.consumers)} />
    <${K} label="Storage" value=${A(e.stored)} about="in loaded topics" />
  </div>`;function ve({label:e,value:t}){let[n,o]=T(t),[s,r]=[oe(0),oe(t)];ue(()=>{t!==r.current&&o(r.current=t)},[t]),ue(()=>()=>clearTimeout(s.current),[]);let a=B(c=>{o(c),clearTimeout(s.current),s.current=setTimeout(()=>U({search:r.current=c,after:"",page:""}),jl)});return i`<input type="search" aria-label=${e} aria-keyshortcuts="/" placeholder="${e}  ( / )"
    spellcheck=${!1} maxlength="1000" value=${n} onInput=${a} />`}var Kt=1e3,Vl=1e3,Wl=300,Gl=5e3,et={subscription:"Subscription",kafka:"Kafka group",share:"Share group",queue:"AMQP queue",mqtt:"MQTT session"},We=({topic:e,name:t,kind:n})=>`${e}\0${t}\0${n}`;function Hl({topic:e,name:t,kind:n}){let{tenant:o,namespace:s,local:r,domain:a}=V(e)??{};return[o,s,r,t,a,n].join("\0")}var Ql=(e,t)=>e===null||t===null?e??t:Math.max(e,t);function zo(e){let t=new Map;for(let n of e){let o={...n,kind:n.kind??"subscription",lagSeconds:n.lagSeconds??null},s=Hl(o),r=t.get(s);
t.set(s,{...o,...r&&{loaded:o.loaded+r.loaded,backlog:o.backlog+r.backlog,lagSeconds:Ql(o.lagSeconds,r.lagSeconds),unacked:o.unacked+r.unacked,rateOut:o.rateOut+r.rateOut,consumers:Math.max(o.consumers,r.consumers),isBlocked:o.isBlocked||r.isBlocked}})}return[...t].sort(([n,o],[s,r])=>r.backlog-o.backlog||(n<s?-1:1)).map(([,n])=>n)}var la=(e,t)=>ke(`${ce}/subscriptions${F(e)}?${t}`);async function wt(e,t,n=""){let{byNode:o,gaps:s}=await la(e,String(new URLSearchParams({search:n,limit:`${t}`}))),
r=[...o.values()],a=r.some(u=>u.hasMore),c=zo(r.flatMap(u=>u.subscriptions)),l=a&&r.length>1?c.filter(u=>u.loaded<u.partitions):[];if(l.length){let u=Mn(l.map(({topic:h,name:g})=>({topic:h,subscription:g}))),p=await Promise.all(u.map(h=>la(e,`${h}limit=${Kt}`))),f=zo(p.flatMap(h=>[...h.byNode.values()].flatMap(g=>g.subscriptions))),m=new Set(f.map(We));c=zo([...c.filter(h=>!m.has(We(h))),...f]),s.push(...p.flatMap(h=>h.gaps))}return{gaps:[...new Map(s.map(u=>[u.node,u])).values()],rows:c.slice(0,
t),hasMore:a||c.length>t}}function In({kind:e,backlog:t,lagSeconds:n,consumers:o,isBlocked:s}){return t?s||!o&&t>=Vl?!0:(n??0)>=Wl&&(o>0||e!=="mqtt"):!1}function ua({kind:e,name:t,topic:n,backlog:o,lagSeconds:s,consumers:r,isBlocked:a}){let c=a?"is blocked by unacknowledged messages and ":r?"":"has no consumers and ",l=`${C(o??0,"message")}${s&&s>=1?` (${H(s*1e3)})`:""}`;return`${et[e]} \u201C${t}\u201D ${c}is ${l} behind on ${n.replace("persistent://","")}.`}function St({kind:e,name:t,topic:n},o){
let{tenant:s="",namespace:r}=V(n)??{},a=`${s}/${r}`;return e==="kafka"||e==="share"?N("kafka",{name:a,group:t}):e==="subscription"||!ht(o,s)?N("topic",{name:n}):N(e==="queue"?"amqp":"mqtt",{name:a,item:t})}async function zl(e,t){let n=[];for(let o="";typeof o=="string";o=n.at(-1).next)n.push(await b(`${e}&after=${encodeURIComponent(o)}`,{signal:t}));return{groups:n.flatMap(o=>o.groups),errors:n.flatMap(o=>o.errors)}}async function da(e){let{domain:t,tenant:n,namespace:o,local:s=""}=V(Z(e))??{};if(t!==
"persistent")return{groups:null,errors:[]};let r=`admin/v2/meridian/groups${F(`${n}/${o}`)}?topic=${encodeURIComponent(s)}`;return zl(r,AbortSignal.timeout(Gl)).catch(a=>({groups:null,errors:a instanceof W&&[401,403,404].includes(a.status)?[]:[re(a)]}))}function pa(e,t,n){let o=new Map(n?.filter(l=>l.kind==="subscription").map(l=>[l.name,l])),s=Object.entries(t.subscriptions).filter(([l])=>!n||o.has(l)),r=s.map(([l,d])=>{let u=Z(e)===e?o.get(l):void 0;return{topic:e,name:l,kind:"subscription",backlog:u?.
lag??d.msgBacklog??0,lagSeconds:u?.lagSeconds??null,consumers:u?.consumers??d.consumers.length,unacked:d.unackedMessages??0,rateOut:d.msgRateOut,isBlocked:d.blockedSubscriptionOnUnackedMsgs}}),a=(n??[]).filter(l=>l.kind!=="subscription").map(({lag:l,...d})=>({...d,backlog:l,isBlocked:!1}));return{rows:[...r,...a].sort(Me),stats:{...t,subscriptions:Object.fromEntries(s)}}}var Kl=8,Xl=500,kt=({runtime:e})=>e==="SOURCE"?"source":e==="SINK"?"sink":"function";function Dn(e,t,...n){let o=n.find(s=>s==="."||s==="..");if(o)throw new Error(`A browser cannot address \u201C${o}\u201D: use meridian admin ${e}s.`);return[`admin/v3/${e}s${F(t)}`,...n.map(encodeURIComponent)].join("/")}var nt=(e,...t)=>Dn("function",e,...t);async function Bn(e){let t=r=>b(`${Dn(r,e)}?details=true`),n=await Promise.allSettled([t("source"),t("sink")]),o=n.flatMap(r=>r.status==="rejected"?[r.reason]:
[]),s=o.find(r=>o.length>1||!(r instanceof W&&r.status===403));if(s)throw s;return n.flatMap(r=>r.status==="fulfilled"?r.value:[])}var ma=e=>b(`${nt(e)}?details=true`);function tt(e){let t=V(e);return t?`${t.tenant}/${t.namespace}`:""}function fa({inputs:e,patterns:t,subscription:n},o){let s=new Set([...e.map(Z),...t.map(tt)]),r=o.filter(({name:a,topic:c})=>a===n&&(s.has(c)||s.has(tt(c))));return r.length?r.reduce((a,c)=>a+c.backlog,0):null}async function $a(e){let t=new Set(e.flatMap(r=>[...r.inputs,
r.output??"",r.deadLetterTopic??""])),o=[...new Set([...t,...e.flatMap(r=>r.patterns)].map(tt).filter(Boolean))].slice(0,Kl).map(r=>{let a=[...t].filter(c=>tt(c)===r).slice(0,Xl);return Promise.all([wt(r,Kt),Wt(r,a)])}),s=(await Promise.allSettled(o)).flatMap(r=>r.status==="fulfilled"?[r.value]:[]);return{subscriptions:s.flatMap(([{rows:r}])=>r.filter(a=>a.kind==="subscription")),topics:new Map(s.flatMap(([,{sums:r}])=>[...r])),gaps:s.at(0)?.[0].gaps}}var P={autocomplete:"off",autocapitalize:"off",spellcheck:!1};function ot({title:e,onClose:t,children:n}){let o=oe(null);return Se(()=>o.current?.showModal(),[]),i`<dialog ref=${o} aria-label=${e} onClose=${t}><h2>${e}</h2>${n}</dialog>`}var st=e=>e.currentTarget.closest("dialog")?.close();function q({title:e,verb:t,isReady:n=!0,isDangerous:o,repeats:s,run:r,onClose:a,children:c}){let[{isBusy:l,result:d,error:u},p]=T({}),f=oe(null),m=!!d&&!s;Se(()=>{m&&f.current?.focus()},[m]);let h=n&&!l&&!m,g=fe(
async $=>{if(h){p({isBusy:!0});try{let S=await r($);S?p({result:S}):f.current?.click()}catch(S){p({error:re(S)})}}});return i`
    <${ot} title=${e} onClose=${a}>
      <form onSubmit=${g}>
        <fieldset disabled=${l} hidden=${m}>${c}</fieldset>
        ${u&&i`<${v} tone="bad">${u}<//>`}
        ${d&&i`<${v} tone="good">${d}<//>`}
        <footer>
          <button type="button" ref=${f} onClick=${st}>${d||l?"Close":"Cancel"}</button>
          ${!m&&i`<button class=${o?"danger":"primary"} disabled=${!h}>${l?"Working\u2026":t}</button>`}
        </footer>
      </form>
    <//>`}function j({name:e,isReady:t=!0,children:n,...o}){let[s,r]=T("");return i`
    <${q} ...${o} isDangerous isReady=${t&&s!==""&&s.trim()===e.trim()}>
      ${n}
      <label><span>Type <code>${e}</code> to confirm</span>
        <input ...${P} value=${s} onInput=${B(r)} />
      </label>
    <//>`}function R(e){let[t,n]=T(null),o=()=>{n(null),e?.()};return{dialog:t&&i`<${t.Component} ...${t.props} onClose=${o} />`,open:(s,r)=>n({Component:s,props:r})}}var I=({label:e,hint:t,children:n})=>i`<div class="field"><label>${e}${n}</label>${t&&i`<small class="dim">${t}</small>`}</div>`;var Ko=50,ha=8,[Jl,Yl,ga,Xo]=[124,176,28,96];function ba(e){let t=a=>[...a.inputs,a.output,a.deadLetterTopic].filter(Boolean),n=e.flatMap(a=>t(a).map(c=>({topic:c,one:a}))),o=Map.groupBy(n,a=>a.topic),s=new Set(e),r=[];for(let a of s){let c=new Set([a]);for(let l of c){s.delete(l);for(let d of t(l))o.get(d)?.forEach(u=>c.add(u.one)),o.delete(d)}r.push([...c])}return r}function ya(e){let t=Map.groupBy(e.toSorted(Me),a=>a.pipeline??""),o=[...[...t.keys()].filter(Boolean).sort().map(a=>ba(t.get(a)??
[]).flat()),...ba(t.get("")??[])],s=[],r=0;for(let a of o)for(let c=0;c<a.length;c+=Ko){let l=a.slice(c,c+Ko);l.length>r&&(s.push([]),r=Ko),s.at(-1)?.push({pipeline:a[0].pipeline??"",functions:l,total:a.length}),r-=l.length}return s}var Un=(e,t,n=+(e==="function"))=>({kind:e,name:t,column:n,x:0,y:0,width:0});function Zl(e){let t=new Map,n=(o,s)=>t.get(o+s)??t.set(o+s,Un(o,s)).get(o+s);return e.flatMap(({name:o,inputs:s,patterns:r,output:a,deadLetterTopic:c})=>{let l=Un("function",o),d=[...s.map(
u=>n("topic",u)),...r.map(u=>n("pattern",u))];if(d.length>ha){let u=d.splice(ha-1);d.push(Un("more",`${u.length} more inputs`))}return[...d.map(u=>({from:u,to:l})),...a?[{from:l,to:n("topic",a)}]:[],...c?[{from:l,to:n("topic",c),isDeadLetter:!0}]:[]]})}function eu(e,t){let n=Map.groupBy(t,l=>l.from),o=l=>(n.get(l)??[]).map(d=>d.to),s=e.filter(l=>!t.some(d=>d.to===l)),[r,a]=[new Set,[]],c=l=>{r.has(l)||(r.add(l),o(l).forEach(c),a.unshift(l))};[...s,...e].forEach(c),a.forEach((l,d)=>{for(let u of o(
l))a.includes(u,d)&&(u.column=Math.max(u.column,l.column+1))});for(let l of s)l.column=Math.min(...o(l).map(d=>d.column))-1}function tu({from:e,to:t,isDeadLetter:n}){let o=t.column<e.column,[s,r]=o?[t,e]:[e,t],a=Array.from({length:r.column-s.column-1},(c,l)=>Un("bend","",s.column+1+l));return{points:[s,...a,r],isBackward:o,isDeadLetter:n}}function _a(e){let t=Zl(e),n=[...new Set(t.flatMap(u=>[u.from,u.to]))];eu(n,t);let o=t.map(tu),s=o.flatMap(({points:u})=>u.slice(1).map((p,f)=>({from:u[f],to:p}))),
r=Map.groupBy(s,u=>u.to),a=u=>r.get(u)?.reduce((p,f)=>Math.min(p,f.from.y),1/0),c=Map.groupBy(new Set([...n,...s.map(u=>u.to)]),u=>u.column),[l,d]=[0,0];for(let[u,p]of[...c].sort(([f],[m])=>f-m)){let f=u%2?Yl:Jl,m=-Xo/2;for(let h of p.sort((g,$)=>(a(g)??d)-(a($)??d)))m=Math.max(m+Xo,a(h)??0),Object.assign(h,{x:l,y:m,width:f});d=Math.max(d,m+Xo/2),l+=f+ga}return{boxes:n,routes:o,width:l-ga,height:d}}var Xt=(e,t)=>i`<a class="name" href=${N(kt(t),{name:`${e}/${t.name}`})}><bdi>${t.name}</bdi></a>`,qn={function:"Function",source:"Source",sink:"Sink"},Fn=({lagMessages:e=null,lagBytes:t=null})=>e!==null?_(e):t!==null?A(t):"\u2013";function Jo({running:e,stopped:t,parallelism:n,error:o}){return t>=n?["idle","Stopped"]:[e+t>=n?"good":o?"bad":"warn",`${e}/${n} running`]}var wa=({x:e,y:t,width:n})=>({left:`${e}px`,top:`${t}px`,width:`${n}px`});function nu({box:e,namespace:t,traffic:n,row:o}){let[s,
r]=Jo(o),a=Fn(o.type?o:{lagMessages:fa(o,n?.subscriptions??[])});return i`
    <div class="box function ${s}" style=${wa(e)} role="group" aria-label="${qn[kt(o)]} ${o.name}" title="${o.name} (${o.type??o.runtime})">
      ${Xt(t,o)}
      ${x(s,r)}
      <span class="dim">${G(o.rate)}/s · lag ${a}</span>
      ${o.failed>0&&x("warn",C(o.failed,"error"))}
      ${o.type&&!o.failed&&i`<span class="dim">${o.type} ${kt(o)}</span>`}
    </div>`}function ou({box:e,namespace:t,traffic:n}){let{kind:o,name:s}=e,r=i`<bdi>${V(s)?.local??s}</bdi>`,a=n?.topics.get(s);return i`
    <div class="box" style=${wa(e)} title=${s}>
      ${tt(s)!==t&&i`<span class="dim">${tt(s)}</span>`}
      ${o==="topic"?i`<a href=${N("topic",{name:s})}>${r}</a>`:r}
      <span class="dim">${o==="pattern"?"pattern":a&&`${G(a.rateIn)}/s`}</span>
    </div>`}function su({points:e,isBackward:t,isDeadLetter:n}){let o=e.map(l=>({...l,y:l.y+(t?10:0)})),s=o.slice(1).map((l,d)=>{let u=o[d],p=u.x+u.width;return`H${p} C${l.x-8},${u.y} ${p},${l.y} ${l.x-6},${l.y} H${l.x}`}),[r,a]=[o[0],o[o.length-1]],c=`M${r.x+r.width},${r.y}`;return i`
    <path class=${n?"dashed":void 0} d="${c} ${s.join(" ")}" />
    <path class="head" d=${t?`${c} l6,-3 v6 z`:`M${a.x},${a.y} l-6,-3 v6 z`} />`}function Sa({functions:e,...t}){let{boxes:n,routes:o,width:s,height:r}=_a(e),a=c=>c.kind==="function"?i`<${nu} ...${t} box=${c} row=${e.find(l=>l.name===c.name)} />`:i`<${ou} ...${t} box=${c} />`;return i`
    <div class="graph">
      <div style=${{width:`${s}px`,height:`${r}px`}}>
        <svg width=${s} height=${r} aria-hidden="true">${o.map(su)}</svg>
        ${n.sort((c,l)=>c.x-l.x||c.y-l.y).map(a)}
      </div>
    </div>`}function ru(e){if(typeof e=="number"||typeof e=="bigint")return String(e);let t=String(e??"");return`"${(/^(\s*[=+\-@＝＋－＠]|[\t\r\n])/.test(t)?`'${t}`:t).replaceAll('"','""')}"`}var au=e=>`\uFEFF${e.map(t=>`${t.map(ru).join(",")}\r
`).join("")}`;function ka(e,t){let n=URL.createObjectURL(new Blob([au(t)],{type:"text/csv"}));Object.assign(document.createElement("a"),{href:n,download:`${e}.csv`}).click(),setTimeout(()=>URL.revokeObjectURL(n),6e4)}var Jt=50;function E({columns:e,rows:t,id:n,empty:o}){let[s,r]=T(0);if(!t.length)return i`<p class="empty">${o}</p>`;let a=Math.ceil(t.length/Jt)-1,c=Math.min(s,a),l=t.slice(c*Jt,(c+1)*Jt);return i`
    <div class="scroll">
      <table>
        <thead><tr>${e.map(({title:d,kind:u})=>i`<th scope="col" class=${u}>${d}</th>`)}</tr></thead>
        <tbody>
          ${l.map(d=>i`<tr key=${n?.(d)}>${e.map(({cell:u,kind:p})=>i`<td class=${p}>${u(d)}</td>`)}</tr>`)}
        </tbody>
      </table>
    </div>
    ${a>0&&i`
      <footer>
        <span class="dim">${_(c*Jt+1)}–${_(c*Jt+l.length)} of ${_(t.length)}</span>
        <button disabled=${c===0} onClick=${()=>r(c-1)}>Previous</button>
        <button disabled=${c===a} onClick=${()=>r(c+1)}>Next</button>
      </footer>`}`}var xe=({name:e,rows:t})=>i`<button type="button" onClick=${()=>ka(e,t())}>Export CSV</button>`;var va=e=>N("namespace",{name:e,tab:"functions"}),xa=e=>e.numUserExceptions+e.numSystemExceptions,Zo=[{title:"Instance",cell:e=>e.instanceId},{title:"State",kind:"wide",cell:({status:{running:e,error:t}})=>e?x("good","Running"):i`${x(t?"warn":"idle","Not running")}<p class="output">${t}</p>`},{title:"Worker",kind:"name extra",cell:e=>e.status.workerId}],iu=[...Zo,{title:"Processed",kind:"number",cell:e=>_(e.status.numSuccessfullyProcessed)},{title:"Errors",kind:"number",cell:e=>_(xa(e.status))},
{title:"Restarts",kind:"number extra",cell:e=>_(e.status.numRestarts)},{title:"Mean latency",kind:"number extra",cell:e=>`${Number(e.status.averageLatency).toFixed(2)} ms`},{title:"Last message",kind:"number extra",cell:e=>J(e.status.lastInvocationTime)}],cu=({instances:e})=>i`<${E} columns=${iu} rows=${e} empty="No instances." />`;function jn({lines:e,levelTitle:t,empty:n}){return i`<${E} columns=${[{title:"Time",kind:"extra",cell:s=>ie(s.time)},{title:"Instance",kind:"extra",cell:s=>s.instanceId},
{title:t,cell:s=>s.level},{title:"Message",kind:"wide",cell:s=>i`<p class="output">${s.text}</p>`}]} rows=${e.toSorted((s,r)=>s.time-r.time).reverse()} empty=${n} />`}function lu({instances:e}){let t=e.flatMap(({instanceId:n,status:o})=>{let s=(r,a)=>(a??[]).map(c=>({instanceId:n,level:r,time:c.timestampMs,text:c.exceptionString}));return[...s("function",o.latestUserExceptions),...s("system",o.latestSystemExceptions)]});return i`<${jn} lines=${t} levelTitle="Source" empty="No recent errors." />`}
function uu({namespace:e,name:t}){let n=w(()=>b(nt(e,t,"logs")),[],L);return i`<${k} of=${n} />${n.data&&i`<${jn} lines=${n.data} levelTitle="Level" empty="Nothing is logged yet." />`}`}async function du(e,t,n){if(!n)return{};let o=nt(e,t,"state",n);try{let{numberValue:s=null,stringValue:r=null,byteValue:a}=await b(o,{isExact:!0});return s!==null?{type:"Counter",value:String(s)}:r===null?{type:"Bytes, in Base64",value:a}:{type:"Text",value:r}}catch(s){if(s instanceof W&&s.status===404)return{};throw s}}
function pu({namespace:e,name:t,query:n}){let o=n.get("key")??"",s=w(()=>du(e,t,o),[o]),r=fe(l=>l.get("key")===o?s.reload():U({key:String(l.get("key"))})),{type:a,value:c}=s.data??{};return i`
    <form key=${o} class="filters" onSubmit=${r}>
      <label>Key<input name="key" ...${P} defaultValue=${o} required /></label>
      <button class="primary">Look up</button>
    </form>
    <${k} of=${s} />
    ${a&&i`<div class="details"><h3>${a}</h3><pre>${c}</pre></div>`}
    ${s.data&&!a&&i`<p class="empty" role="status">${o?"The state has no such key.":"Enter a key to see its value."}</p>`}`}function Vn({path:e}){let t=w(()=>b(e),[e],L),n=Object.entries(t.data??{}).filter(([,o])=>o!==null);return i`
    <${k} of=${t} />
    <dl>${n.map(([o,s])=>i`<dt>${o}</dt><dd>${typeof s=="string"?s:JSON.stringify(s)}</dd>`)}</dl>`}var Yo=[{tab:"",title:"Instances",Tab:cu},{tab:"errors",title:"Errors",Tab:lu},{tab:"logs",title:"Logs",Tab:uu},{tab:"state",title:"State",Tab:pu},{tab:"settings",title:"Settings",Tab:Vn}],mu=[{verb:"Start",effect:"Stopped instances continue with their backlog."},{verb:"Stop",effect:"All instances stop. New messages wait in the function's subscription."},{verb:"Restart",effect:"All instances resta\
rt, and keep their stored state."}];function es({path:e,name:t,verb:n,effect:o,onClose:s}){return i`<${q} title="${n} ${t}" verb=${n} run=${async()=>{await b(`${e}/${n.toLowerCase()}`,{method:"POST"})}} onClose=${s}><p>${o}</p><//>`}function fu({namespace:e,name:t,onClose:n}){return i`
    <${j} title="Delete the function" verb="Delete" name=${t} run=${()=>b(nt(e,t),{method:"DELETE"}).then(()=>location.replace(va(e)))} onClose=${n}>
      <p>Its code and state are deleted in every region. Its input and output topics stay.</p>
    <//>`}function $u({instances:e}){let t=n=>_(e.reduce((o,s)=>o+n(s.status),0));return i`
    <div class="tiles">
      <${K} label="Running" value="${t(n=>Number(n.running))} of ${e.length}" />
      <${K} label="Received" value=${t(n=>n.numReceived)} />
      <${K} label="Processed" value=${t(n=>n.numSuccessfullyProcessed)} />
      <${K} label="Errors" value=${t(xa)} />
    </div>`}var ts=e=>e?.owner&&i`, owned by <bdi>${e.owner}</bdi>`,ns=e=>e?.ownerError&&i`<${v} tone="bad">${e.ownerError}<//>`;function hu({namespace:e,name:t,query:n}){let o=w(()=>b(nt(e,t,"status")),[],le),{dialog:s,open:r}=R(o.reload),a=nt(e,t),c=o.data?.instances,l=Yo.find(d=>d.tab===n.get("tab"))??Yo[0];return i`
    <${X} title=${t} about=${i`Function in <a href=${va(e)}>${e}</a>${ts(o.data)}`}>
      ${mu.map(d=>i`<button disabled=${!c} onClick=${()=>r(es,{path:a,name:t,...d})}>${d.verb}…</button>`)}
      <button disabled=${!c} onClick=${()=>r(fu,{namespace:e,name:t})}>Delete…</button>
    <//>
    <${k} of=${o} />
    ${ns(o.data)}
    ${c&&i`
      <${$u} instances=${c} />
      <section class="panel">
        <${Ne} label="Function sections" view="function" name="${e}/${t}" tabs=${Yo} shown=${l.tab} />
        <${l.Tab} path=${a} namespace=${e} name=${t} instances=${c} query=${n} />
      </section>`}
    ${s}`}function Wn({kind:e,Page:t,query:n}){let o=(n.get("name")??"").split("/");return o.length!==3||o.some(s=>/^\.{0,2}$/.test(s))?i`<${v} tone="bad">“${o.join("/")}” is not a ${e} name: use tenant/namespace/${e}.<//>`:i`<${t} kind=${e} namespace="${o[0]}/${o[1]}" name=${o[2]} query=${n} />`}var Ta=({query:e})=>i`<${Wn} kind="function" Page=${hu} query=${e} />`;async function gu(e){try{let[t,n]=await Promise.all([ma(e),Bn(e).catch(()=>[])]);return{rows:[...t,...n.filter(o=>o.pipeline)]}}catch(t){if(t instanceof W&&t.status===501)return{};throw t}}function bu({name:e,pipeline:t,inputs:n,patterns:o,output:s},r){let a=[...n,...o,s].map(c=>c?.split("/").at(-1));return[e,t,...a].some(c=>c?.toLowerCase().includes(r.trim().toLowerCase()))}function os(e,t){let{error:n,lastError:o,running:s,stopped:r,parallelism:a}=t,c=n&&s+r<a;return!c&&!o?null:i`
    <${v} tone=${c?"bad":"warn"}>
      <p class="clamped">${Xt(e,t)}${c?` is not running: ${n}`:`, latest error: ${o}`}</p>
    <//>`}function yu({namespace:e,graphs:t}){let n=t.flatMap(r=>r.functions),o=w(()=>$a(n),n.map(r=>r.name),le).data,s=t.map(({pipeline:r,functions:a,total:c},l)=>i`
    ${r!==t[l-1]?.pipeline&&i`<h2 class="pipeline">${r?i`Pipeline <bdi>${r}</bdi>`:"Without a pipeline"}</h2>`}
    ${a.length<c&&i`<${v} tone="idle">This page shows ${a.length} of the graph's ${C(c,"function")}.<//>`}
    <${Sa} namespace=${e} functions=${a} traffic=${o} />
    ${a.map(d=>os(e,d))}`);return i`<${k} of=${{data:o??{}}} />${s}`}function Ea({namespace:e,query:t}){let n=w(()=>gu(e),[e],L),o=t.get("search")??"";if(!n.data)return i`<${k} of=${n} />`;if(!n.data.rows)return i`<p class="empty">Functions need a worker, and none is connected.
      ${" "}Install <code>meridian-worker</code> beside <code>meridian</code>, and start the server with <code>--worker</code>.</p>`;let s=n.data.rows.filter(l=>bu(l,o)),r=ya(s),a=Math.max(1,Math.min(parseInt(t.get("page")??"")||1,r.length)),c=o?"No function matches.":i`No functions yet. Deploy one with <code>meridian admin functions create</code>.`;return i`
    <header>
      <div class="tools"><${ve} label="Search functions" value=${o} /></div>
      <span class="dim">${C(s.length,s.some(l=>l.type)?"step":"function")}. Dashed arrows lead to dead-letter topics.</span>
    </header>
    <${k} of=${n} />
    ${s.length?i`<${yu} namespace=${e} graphs=${r[a-1]} />`:i`<p class="empty">${c}</p>`}
    ${r.length>1&&i`
      <footer>
        <span class="dim">Page ${a} of ${r.length}</span>
        <button disabled=${a===1} onClick=${()=>U({page:`${a-1}`})}>Previous</button>
        <button disabled=${a===r.length} onClick=${()=>U({page:`${a+1}`})}>Next</button>
      </footer>`}`}function _u({output:e,inputs:t,patterns:n}){let o=[...(e?[e]:t).map(s=>me(s,!0)),...n];return i`${o[0]}${o.length>1&&` and ${_(o.length-1)} more`}`}function Oa({namespace:e}){let t=w(()=>Bn(e),[e],le),n=t.data?.toSorted(Me),o=[{title:"Connector",kind:"wide",cell:r=>Xt(e,r)},{title:"Type",kind:"extra",cell:r=>`${r.type} ${kt(r)}`},{title:"Topic",kind:"name extra",cell:_u},{title:"State",cell:r=>x(...Jo(r))},{title:"Messages/s",kind:"number extra",cell:r=>G(r.rate)},{title:"Lag",kind:"number",cell:Fn},
{title:"Errors",kind:"number",cell:r=>_(r.failed)}],s=i`No connectors yet. Deploy one with <code>meridian admin sources create</code> or <code>sinks create</code>.`;return i`
    <${k} of=${t} />
    ${n&&i`<${E} columns=${o} rows=${n} empty=${s} />`}
    ${n?.map(r=>os(e,r))}`}var Ca=({status:e})=>e.numWritten??e.numWrittenToSink,wu=[...Zo,{title:"Activity",kind:"name extra",cell:e=>e.status.activity},{title:"Written",kind:"number",cell:e=>_(Ca(e))},{title:"Lag",kind:"number",cell:e=>Fn(e.status)},{title:"Restarts",kind:"number extra",cell:e=>_(e.status.numRestarts)},{title:"Last message",kind:"number extra",cell:e=>J(e.status.lastReceivedTime)}],Su=({instances:e})=>i`<${E} columns=${wu} rows=${e} empty="No instances." />`;function ku({kind:e,
instances:t}){let n=t.flatMap(({instanceId:o,status:s})=>[qn[e],"System"].flatMap(r=>(s[`latest${r}Exceptions`]??[]).map(c=>({instanceId:o,level:r,time:c.timestampMs,text:c.exceptionString}))));return i`<${jn} lines=${n} levelTitle="Origin" empty="No recent errors." />`}var Ma=({path:e})=>i`<${Vn} path="${e}/positions" />`,vu=[{tab:"",title:"Instances",Tab:Su},{tab:"errors",title:"Errors",Tab:ku},{tab:"positions",title:"Positions",Tab:Ma},{tab:"settings",title:"Settings",Tab:Vn}],xu=[{verb:"Star\
t",effect:"Stopped instances continue from their positions."},{verb:"Stop",effect:"All instances stop. Unread data accumulates, and a webhook refuses requests."},{verb:"Restart",effect:"All instances reconnect, and continue from their positions."}];function Tu({kind:e,path:t,name:n,list:o,onClose:s}){return i`
    <${j} title="Delete the ${e}" verb="Delete" name=${n} run=${()=>b(t,{method:"DELETE"}).then(()=>location.replace(o))} onClose=${s}>
      <p>Its settings and positions are deleted in every region. Its topics stay.</p>
    <//>`}function Eu({instances:e,guarantee:t}){let n=o=>_(e.reduce((s,r)=>s+o(r),0));return i`
    <div class="tiles">
      <${K} label="Running" value="${n(o=>Number(o.status.running))} of ${e.length}" />
      <${K} label="Written" value=${n(Ca)} />
      <${K} label="Dead letters" value=${n(o=>o.status.numDeadLetters)} />
      <${K} label="Guarantee" value=${t==="EFFECTIVELY_ONCE"?"Exactly once":"At least once"} />
    </div>`}function Na({kind:e,namespace:t,name:n,query:o}){let[s,r]=[Dn(e,t,n),N("namespace",{name:t,tab:"connectors"})],a=w(()=>b(`${s}/status`),[s],le),{dialog:c,open:l}=R(a.reload),d=vu.filter(p=>e==="source"||p.Tab!==Ma),u=d.find(p=>p.tab===o.get("tab"))??d[0];return i`
    <${X} title=${n} about=${i`${qn[e]} in <a href=${r}>${t}</a>${ts(a.data)}`}>
      ${xu.map(p=>i`<button disabled=${!a.data} onClick=${()=>l(es,{path:s,name:n,...p})}>${p.verb}…</button>`)}
      <button disabled=${!a.data} onClick=${()=>l(Tu,{kind:e,path:s,name:n,list:r})}>Delete…</button>
    <//>
    <${k} of=${a} />
    ${ns(a.data)}
    ${a.data&&i`
      <${Eu} ...${a.data} />
      <section class="panel">
        <${Ne} label="Connector sections" view=${e} name="${t}/${n}" tabs=${d} shown=${u.tab} />
        <${u.Tab} kind=${e} path=${s} instances=${a.data.instances} />
      </section>`}
    ${c}`}var Pa=({query:e})=>i`<${Wn} kind="source" Page=${Na} query=${e} />`,Aa=({query:e})=>i`<${Wn} kind="sink" Page=${Na} query=${e} />`;var Gn=()=>i`<span class="dim" title="Not measured">–</span>`,Hn=e=>Ln(e.consumers,e.backlog??0,e.isBlocked);function Ou({backlog:e,lagSeconds:t}){return e===0?i`<span class="dim">0 s</span>`:t===null?Gn():t<1?"< 1 s":H(t*1e3)}var ss=[{title:"Consumers",kind:"extra",cell:Hn},{title:"Lag",kind:"number",cell:e=>e.backlog===null?Gn():i`<span class=${In(e)?"strong behind":e.backlog?"strong":"dim"}>${_(e.backlog)}</span>`},{title:"Lag time",kind:"number",cell:Ou},{title:"Unacked",kind:"number extra",
cell:e=>e.kind==="kafka"?Gn():_(e.unacked)},{title:"Out/s",kind:"number extra",cell:e=>e.kind==="kafka"||e.kind==="mqtt"?Gn():G(e.rateOut)}],Qn=(e,t=!1)=>[{title:"Group",kind:"half",cell:n=>i`<a class="name" href=${St(n,e)}><bdi>${n.name}</bdi></a>
      <div class="phone"><p><span class="dim">${et[n.kind]} on</span> ${me(n.topic,t)}</p>${Hn(n)}</div>`},{title:"Kind",kind:"extra",cell:n=>et[n.kind]},{title:"Topic",kind:"half extra",cell:n=>me(n.topic,t)},...ss];var as=50,rs=Kt/as,La=["backlog","consumers","unacked","rateOut"],Cu=({lagSeconds:e})=>e===null?null:Math.round(e*1e3);function Yt({caller:e,scope:t,query:n,isTab:o=!1}){let s=n.get("search")??"",r=Math.min(rs,Math.max(1,Math.trunc(Number(n.get("page")))||1)),a=w(()=>wt(t,r*as,s),[t,s,r],L),c=(r-1)*as,l=a.data?.rows.slice(c),u=i`<${ve} label="Search groups" value=${s} /><${xe} name="groups" rows=${()=>[["topic","subscription",...La,"backlogAgeMs","kind"],...(l??[]).map(g=>[g.topic,g.name,...La.map(
$=>g[$]),Cu(g),g.kind])]} />`,p=s?i`No group or topic matches “<bdi>${s}</bdi>”.`:"No loaded topic has a group.",f=a.data?.hasMore,m=l?.length?`Rows ${_(c+1)}\u2013${_(c+l.length)}. `:"",h=i`
    ${l&&i`<${E} columns=${Qn(e,o)} rows=${l} id=${We} empty=${r>1?"No more groups.":p} />`}
    <footer>
      <span class="dim">${m}${f&&r===rs?"Search to see the others.":"Lag is summed over partitions. Lag time is the age of the oldest waiting message."}</span>
      <button disabled=${r===1} onClick=${()=>U({page:r>2?`${r-1}`:""})}>Previous</button>
      <button disabled=${!f||r===rs} onClick=${()=>U({page:`${r+1}`})}>Next</button>
    </footer>`;return o?i`<header><div class="tools">${u}</div></header><${k} of=${a} />${h}`:i`
    <${X} title="Groups" about="Subscriptions, Kafka groups, queues and MQTT sessions, largest lag first">${u}<//>
    <${k} of=${a} />
    <section class="panel" hidden=${!l&&r===1}>${h}</section>`}var Mu=e=>e.replace(/[\s"']/g,"").replace(/^(authorization:)?(bearer|token:)/i,""),Ra=()=>b(`${ce}/nodes`).catch(e=>{throw En(),e});function Ia({prompt:e,onDone:t}){let[n,o]=T(""),[s,r]=T(Ut),a=oe(null);Se(()=>a.current?.querySelector("input")?.focus(),[s]);let c=w(()=>b(Ie),[]).data?.isEnabled,[l,d]=T(Cn),u=g=>{d(!1),o(`Single sign-on failed: ${re(g)}`)};if(Se(()=>{l&&Kr().then(Ra).then(t,u)},[]),l)return i`<main><p class="empty" role="status">Logging in…</p></main>`;let p=fe(async g=>{if(s){
let $=String(g.get("user")).trim();if(!$)return o("Enter a user name.");je({user:$,password:String(g.get("password"))})}else{let $=Mu(String(g.get("token")));if(!/^[!-~]{1,32768}$/.test($))return o("This is not a token: paste the whole token and nothing else.");je({token:$})}await Ra().then(t,$=>{o(`The ${s?"login":"token"} was not accepted: ${re($)}`)})}),f=()=>{r(!s),o("")},m=s?i`
      <label key="user">User name<input name="user" ...${P} autocomplete="username" required /></label>
      <label key="password">Password<input name="password" type="password" autocomplete="current-password" required /></label>`:i`<label key="token">Token<input name="token" type="password" autocomplete="off" required /></label>`,h=s?"Enter a user of the server's password file, or the role and secret of a tenant's user.":i`Enter the secret of a tenant's user, or a token from <code>meridian token create</code>. You get the permissions of its role.`;return i`
    <main class="login">
      <form ref=${a} class="panel" onSubmit=${p}>
        <h1 class="brand"><img src="icon.svg" alt="" />Meridian</h1>
        ${(n||e)&&i`<${v} tone=${n?"bad":"warn"}>${n||e}<//>`}
        ${c&&i`<button type="button" class="primary" onClick=${()=>zr().catch(u)}>Use single sign-on</button>`}
        ${m}
        <button class=${c?"":"primary"}>Log in</button>
        <button type="button" class="link" onClick=${f}>${s?"Use a token":"Use a user name and password"}</button>
        <p class="dim">${h}</p>
        ${!isSecureContext&&i`<${v} tone="warn">This connection is not encrypted: the ${s?"password":"token"} is sent in plaintext.<//>`}
      </form>
    </main>`}var Zt=1e4,Nu=36e5,is=["rateIn","rateOut","throughputIn","throughputOut","backlog"];function Pu(e,t,n){let o=e.map(({intervalMs:a,points:c})=>({intervalMs:a,age:c.at(-1)?.until??1/0})),s=Math.max(0,...o.filter(({intervalMs:a,age:c})=>c<2*a).map(({age:a})=>a)),r=[];for(let a=s+Zt/2;a<Nu;a+=Zt){let c=e.flatMap(({points:u})=>u.find(({from:p,until:f})=>f<=a&&a<p)??[]),l=c.reduce((u,p)=>u+(p.loaded??1),0);if(!l)continue;let d=is.map((u,p)=>c.reduce((f,m)=>f+m.values[p],0));r.unshift({age:a,values:d,isPartial:c.
length<t&&l<(n??1/0)})}return r}function Da(e){let t=[];return e.forEach((n,o)=>{let s=e[o-1];(s?.isPartial!==n.isPartial||s.age-n.age>Zt)&&t.push([]),t[t.length-1].push(n)}),t}async function Ba({scope:e="",topic:t,partitions:n}){let o=`${ce}/history${t?`/${D(t)}`:F(e)}`,[{nodes:s},{byNode:r}]=await Promise.all([$t(),ke(o)]);return Pu([...r.values()],s.length,n)}var Ua=[3e5,9e5,36e5],qa=(e,t)=>[[e,"in"],[t,"out"]];function Au(e,t){let n=t**Math.floor(Math.log(Math.max(1,e))/Math.log(t)),o=n*10**Math.floor(Math.log10(Math.max(1,e/n)));return([1,2,5].find(s=>s*o>=e)??10)*o}var cs=(e,t)=>e.values[is.indexOf(t)];function ls({title:e,steps:t,live:n,status:o,lines:s,format:r}){let[a,c]=T(void 0),l=Ua.find(y=>y>=(t[0]?.age??0))??Ua[0],d=Math.max(0,...t.flatMap(y=>s.map(([O])=>cs(y,O)))),u=Au(1.05*d,r===A?1024:1e3),p=y=>(100-100*y/l).toFixed(2),f=s.map(([y],O)=>{
let M=ae=>`${p(ae.age)},${(100-100*cs(ae,y)/u).toFixed(2)}`,z=Da(t).map(ae=>{let[se,ye]=[ae[0],ae[ae.length-1]],dt=(ae.length>1?ae:[se,se]).map(M).join(" ");return se.isPartial?i`<polyline class="partial" points=${dt} />`:i`<polygon points="${p(se.age)},100 ${dt} ${p(ye.age)},100" /><polyline class=${ae.length>1?"":"single"} points=${dt} />`});return i`<g class="line-${O}">${z}</g>`}),m=a!==void 0,h=m?t.find(({age:y})=>Math.abs(y-a)<=Zt/2):t.at(-1),g=y=>n&&!m?r(n[y]):h?r(cs(h,y)):"\u2013",$=({currentTarget:y,
clientX:O})=>{let{right:M,width:z}=y.getBoundingClientRect();c((M-O)/z*l)},S=m?`${ie(Date.now()-a).slice(11,19)}${h?h.isPartial?", some nodes only":"":", not measured"}`:o??(t.some(y=>y.isPartial)&&"dotted: some nodes only");return i`
    <section class="panel chart" aria-label=${e}>
      <h2>${e}</h2>
      <div class="legend">
        ${s.map(([y,O],M)=>i`<span class="line-${M}"><strong>${g(y)}</strong> ${O}</span>`)}
      </div>
      <div class="plot" onPointerMove=${$} onPointerLeave=${()=>c(void 0)}>
        <span class="dim">${r(u)}</span>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          <path d="M0,0H100M0,50H100M0,100H100${m?`M${p(a)},0V100`:""}" />${f}
        </svg>
      </div>
      <div class="axis dim"><span>${H(l)} ago</span><span>${S}</span><span>now</span></div>
    </section>`}function Ge({live:e,...t}){let{data:n,error:o}=w(()=>Ba(t),[t],L),s=o?"history unavailable":n?.length===0?"no samples yet":void 0,r={steps:o?[]:n??[],live:e,status:s};return i`
    <div class="columns three" title=${o}>
      <${ls} title="Messages per second" ...${r} format=${G} lines=${qa("rateIn","rateOut")} />
      <${ls} title="Bytes per second" ...${r} format=${A} lines=${qa("throughputIn","throughputOut")} />
      <${ls} title="Subscription and queue backlog" ...${r} format=${G} lines=${[["backlog","entries"]]} />
    </div>`}var Lu=2e3,Fa={topic:["read","write","create","delete","alter","describe","describe-configs","alter-configs","all"],group:["read","describe","delete","all"],"transactional-id":["write","describe","all"],namespace:["create","describe","alter","all"],queue:["read","write","alter","all"],exchange:["read","write","alter","all"]};function Va({resource:e,name:t,pattern:n,exchange:o}){return n==="except"?`routing keys of ${o} except /${t}/`:n==="regex"?`${e} /${t}/`:t?`${e} ${t}${n==="prefixed"?"*":""}`:
e}var Wa=e=>`${e.effect} ${e.role} ${e.operation} on ${Va(e)}`;async function Ru(e,t){let n=[],o=new URLSearchParams(t?{amqp:"true",role:t}:{amqp:"true"});for(;;){let s=await b(`${e}?${o}`);if(n.push(...s.acls),!s.next||n.length>=Lu)return{...s,acls:n};o.set("after",s.next)}}var ja=e=>e.map(t=>i`<option value=${t}>${t}</option>`);function Iu({path:e,onClose:t}){let[n,o]=T("topic"),s=async a=>{let[c,l,d]=["role","name","effect"].map(f=>String(a.get(f)??"").trim()),u=/.\*$/.test(l)?{name:l.slice(0,
-1),pattern:"prefixed"}:{name:l},p=a.getAll("operation").map(f=>({role:c,resource:n,...u,operation:f,effect:d}));if(!p.length)throw new Error("Select at least one operation.");await b(e,{method:"POST",body:{create:p}})},r=a=>i`<label class="check" key=${a}><input type="checkbox" name="operation" value=${a} />${a}</label>`;return i`
    <${q} title="Add ACLs" verb="Add" run=${s} onClose=${t}>
      <${I} label="Role"><input name="role" required ...${P} /><//>
      <div class="pair">
        <${I} label="Effect"><select name="effect">${ja(["allow","deny"])}</select><//>
        <${I} label="Resource"><select value=${n} onChange=${B(o)}>${ja(Object.keys(Fa))}</select><//>
      </div>
      ${n!=="namespace"&&i`<${I} label="Name or prefix" hint="A name such as orders, a prefix such as orders-*, or * for all."><input name="name" required ...${P} /><//>`}
      <div class="checks" role="group" aria-label="Operations">${Fa[n].map(r)}</div>
    <//>`}function Du({path:e,acl:t,onClose:n}){return i`
    <${q} title="Delete the ACL" verb="Delete" isDangerous run=${async()=>{await b(e,{method:"POST",body:{delete:[t]}})}} onClose=${n}>
      <p><code>${Wa(t)}</code></p>
      <p>${t.effect==="deny"?"The role regains what its grants and other ACLs allow.":"Clients that rely on it lose access."}</p>
    <//>`}function Ga({namespace:e}){let t=`admin/v2/meridian/acls${F(e)}`,[n,o]=T(""),s=w(()=>Ru(t,n.trim()),[t,n.trim()]),{dialog:r,open:a}=R(s.reload),{acls:c,next:l,isEnforced:d}=s.data??{},u=[{title:"Role",cell:p=>i`<bdi>${p.role}</bdi>`},{title:"Rule",cell:p=>x(p.effect==="deny"?"bad":"good",`${p.effect} ${p.operation}`)},{title:"Resource",cell:p=>i`<bdi>${Va(p)}</bdi>`},{title:"Actions",kind:"actions",cell:p=>i`<button aria-label="Delete: ${Wa(p)}" onClick=${()=>a(Du,{path:t,acl:p})}>Delete</button>`}];
return i`
    <header>
      <span class="dim">ACLs add to the grants in the Permissions tab. A denial overrides both.</span>
      <div class="tools">
        <input class="filter" aria-label="Filter" placeholder="Exact role" ...${P} value=${n} onInput=${B(o)} />
        <button class="primary" disabled=${d===!1} onClick=${()=>a(Iu,{path:t})}>Add ACLs…</button>
      </div>
    </header>
    <${k} of=${s} />
    ${d===!1&&i`<${v} tone="warn">Authorization is off, so this server enforces no ACLs.<//>`}
    ${l&&i`<${v} tone="warn">Only the first ${_(c.length)} ACLs are shown. Filter by role, or use <code>meridian acl list</code>.<//>`}
    ${c&&i`<div class="grants"><${E} columns=${u} rows=${c} empty="No ACLs." /></div>`}
    ${r}`}async function de({protocol:e,namespace:t},n,o={},s="GET",r=void 0){let a=n.find(l=>l==="."||l==="..");if(a)throw new Error(`A browser cannot address \u201C${a}\u201D: use meridian admin ${e}.`);let c=n.map(l=>`/${encodeURIComponent(l)}`).join("");return b(`admin/v2/meridian/${e}${F(t)}${c}?${new URLSearchParams(o)}`,{method:s,body:r})}function Ha(e){let n=e.split(`
`).filter(o=>o.trim()).map(o=>{let[,s,r]=/^\s*([^=\s][^=]*?)\s*=(.*)$/s.exec(o)??[];if(!s)throw new Error(`\u201C${o.trim()}\u201D is not an argument: write name=value.`);let a=/^(true|false|-?(0|[1-9]\d*)(\.\d+)?|"[^"\\]*")$/.test(r.trim());return[s,a?ft(r.trim()):r.trim()]});return Object.fromEntries(n)}var Bu="50",vt=e=>i`<a class="name" href=${Ht({item:e})}><bdi>${e}</bdi></a>`,ee=(e,t,n="third name")=>({title:e,kind:n,cell:o=>i`<bdi>${o[t]}</bdi>`}),be=(e,t,n="")=>({title:e,kind:`number ${n}`,cell:o=>o[t]===null?"\u2013":_(o[t])}),en=(e,t)=>Object.keys(t).filter(n=>e[n]).map(n=>t[n]).join(", ");function zn({service:e,query:t,sections:n,Item:o}){let s=w(()=>de(e,[]),[e],L).data,r=n.find(c=>c.section===t.get("section"))??n[0],a=t.get("item");return i`
    <nav class="tabs" aria-label="${e.protocol.toUpperCase()} sections">
      ${n.map(({section:c,title:l,total:d})=>i`
        <a href=${Ht({section:c})} aria-current=${c===r.section?"page":void 0}>
          ${l} ${d&&s&&i`<span class="tag">${_(s[d]??0)}</span>`}</a>`)}
    </nav>
    ${a?i`<${o} service=${e} name=${a} />`:i`<${r.View} service=${e} query=${t} />`}`}var xt=({label:e,name:t,value:n="",children:o})=>i`
  <header>
    <form key=${n} class="tools" onSubmit=${fe(s=>U({[t]:String(s.get("text")),after:""}))}>
      <input name="text" aria-label=${e} placeholder=${e} ...${P} defaultValue=${n} />
      <button>Show</button>
    </form>
    <div class="tools">${o}</div>
  </header>`;function Oe({service:e,query:t},n,o={}){let s=t.get("after")??"";return{...w(async()=>{let a={items:[],next:s,truncated:!1};for(;!a.items.length&&a.next!==null;)a=await de(e,[n],{...o,after:a.next,limit:Bu});return a},[e,n,o,s],L),after:s}}function Ce({page:e,columns:t,empty:n}){let o=e.data?.next??"",s=i`
    <footer>
      <button disabled=${!e.after} onClick=${()=>U({after:""})}>First</button>
      <button disabled=${!o} onClick=${()=>U({after:o})}>Next</button>
    </footer>`;return i`
    <${k} of=${e} />
    ${e.data?.truncated&&i`<${v} tone="warn">There are more than these.<//>`}
    ${e.data&&i`<${E} columns=${t} rows=${e.data.items} empty=${n} />`}
    ${(e.after||o)&&s}`}var Kn=({name:e,facts:t,explanation:n,children:o})=>i`
  <header><h2><bdi>${e}</bdi></h2><div class="tools">${o}</div></header>
  <div class="facts">
    ${Object.entries(t).map(([s,r])=>r&&i`<p><span class="dim">${s}</span> <bdi>${r}</bdi></p>`)}
  </div>
  ${n.length>0&&i`<${v} tone="idle">${n.map(s=>i`<p>${s}</p>`)}<//>`}`;var Uu=["classic","quorum","stream"],qu=["direct","topic","fanout","headers","x-consistent-hash"],us=(e,t,n)=>i`<${I} label=${e}><select name=${t}>${n.map(o=>i`<option>${o}</option>`)}</select><//>`,ds=e=>i`
  <${I} label="Arguments" hint="One name=value per line, such as ${e}. Quote a number to send it as text.">
    <textarea name="arguments" rows="2" ...${P} />
  <//>`,ps=e=>Ha(String(e.get("arguments")));function Xn(e,t="name"){let n=String(e.get(t)).trim();if(!n)throw new Error("A name cannot be empty.");return n}function Qa({service:e,onClose:t}){return i`
    <${q} title="Declare queue" verb="Declare" run=${async o=>{let s=o.get("type"),r={arguments:{...s!=="classic"&&{"x-queue-type":s},...ps(o)}};await de(e,["queues",Xn(o)],{},"PUT",r)}} onClose=${t}>
      <div class="pair">
        <${I} label="Name"><input name="name" required autofocus ...${P} /><//>
        ${us("Type","type",Uu)}
      </div>
      ${ds("x-message-ttl=60000")}
      <p class="dim">The queue is durable. A client that declares it again must pass the same arguments.</p>
    <//>`}function za({service:e,onClose:t}){return i`
    <${q} title="Declare exchange" verb="Declare" run=${async o=>{let s={type:o.get("type"),arguments:ps(o)};await de(e,["exchanges",Xn(o)],{},"PUT",s)}} onClose=${t}>
      <div class="pair">
        <${I} label="Name"><input name="name" required autofocus ...${P} /><//>
        ${us("Type","type",qu)}
      </div>
      ${ds("alternate-exchange=unrouted")}
    <//>`}function ms({service:e,queue:t,onClose:n}){let o=w(()=>Promise.all(["exchanges","queues"].map(a=>de(e,[a]))),[e]),s=a=>o.data?.[a].items.map(c=>i`<option value=${c.name} />`),r=async a=>{let c={source:Xn(a,"source"),destination:t??Xn(a,"destination"),destinationType:a.get("destinationType")??"queue",routingKey:a.get("routingKey"),arguments:ps(a)};await de(e,["bindings"],{},"POST",c)};return i`
    <${q} title=${t?`Bind ${t}`:"Add binding"} verb="Bind" run=${r} onClose=${n}>
      <div class="pair">
        <${I} label="From exchange"><input name="source" list="exchanges" required autofocus ...${P} /><//>
        <${I} label="Routing key"><input name="routingKey" ...${P} /><//>
      </div>
      ${!t&&i`<div class="pair">
        ${us("To a","destinationType",["queue","exchange"])}
        <${I} label="Destination"><input name="destination" list="queues" required ...${P} /><//>
      </div>`}
      ${ds("x-match=all")}
      <datalist id="exchanges">${s(0)}</datalist><datalist id="queues">${s(1)}</datalist>
    <//>`}var Ka={durable:"durable",exclusive:"exclusive",autoDelete:"auto-delete",internal:"internal",delayed:"delayed"},Xa={title:"Features",kind:"extra",cell:e=>en(e,Ka)},Ja=e=>e.type==="stream",tn=e=>Object.entries(e).map(([t,n])=>`${t}=${JSON.stringify(n)}`).join(", "),Fu=(e,t)=>({title:"Remove the binding",verb:"Unbind",isDangerous:!0,run:async()=>{await de(e,["unbind"],{},"POST",t)},children:i`<p>Messages that only this binding routes from <bdi>${t.source}</bdi> no longer reach <bdi>${t.destination}</bdi>.</p>`}),
Ya=(e,t)=>[ee("Exchange","source"),{title:"Routing key",kind:"third name",cell:n=>i`<bdi>${n.routingKey}</bdi> <bdi class="dim">${tn(n.arguments)}</bdi>`},{title:"Destination",kind:"third name",cell:({destination:n,destinationType:o})=>o==="queue"?vt(n):i`<span class="dim">exchange</span> <bdi>${n}</bdi>`},{title:"Action",kind:"number",cell:n=>i`<button onClick=${()=>t(q,Fu(e,n))}>Unbind</button>`}];function ju(e){let t=Oe(e,"queues"),{dialog:n,open:o}=R(t.reload),s=[{title:"Queue",kind:"wide",cell:r=>vt(
r.name)},ee("Type","type","extra"),ee("Policy","policy","name extra"),Xa,{title:"State",cell:r=>Ln(r.consumers,Ja(r)?0:r.messagesReady,!1)},be("Ready","messagesReady"),be("Unacked","messagesUnacknowledged","extra")];return i`
    <${xt} label="Queue name" name="item">
      <button class="primary" onClick=${()=>o(Qa,e)}>Declare queue…</button>
    <//>
    <${Ce} page=${t} columns=${s} empty="No queues." />
    ${n}`}var Vu=[ee("Consumer","name"),ee("Selector","selector","third name extra"),ee("Connection","connection","extra"),be("Prefetch","prefetch"),be("Unacked","unacknowledged")];function Wu({service:e,name:t}){let n=["queues",t],o=w(()=>de(e,n),[e,t],L),{dialog:s,open:r}=R(o.reload),a=o.data;if(!a)return i`<${k} of=${o} />`;let c={title:"Purge the queue",verb:"Purge",name:t,run:async()=>`Purged ${C((await de(e,[...n,"messages"],{},"DELETE")).messages,"message")}.`,children:i`<p>Its ready messages are lost. Consumers keep their unacknowledged ones.</p>`},
l={title:"Delete the queue",verb:"Delete",name:t,run:()=>de(e,n,{},"DELETE").then(()=>U({item:""})),children:i`<p>Its messages and bindings are lost, and its consumers are cancelled.</p>`},d={Type:a.type,[Ja(a)?"Retained":"Ready"]:_(a.messagesReady),Unacked:_(a.messagesUnacknowledged),Topic:me(`persistent://${e.namespace}/${a.topic}`,!0),Features:en(a,Ka),Arguments:tn(a.arguments),Policy:a.policy&&`${a.policy}: ${tn(a.policyDefinition)}`,"In effect":a.policy&&tn(a.effectiveArguments??{}),Selector:a.
selector};return i`
    <${Kn} name=${t} facts=${d} explanation=${a.explanation}>
      <button onClick=${()=>r(j,c)}>Purge queue</button>
      <button onClick=${()=>r(j,l)}>Delete queue</button>
    <//>
    <${k} of=${o} />
    ${a.consumers>0&&i`<${E} columns=${Vu} rows=${a.consumerDetails} />`}
    <header><h2>Bindings</h2><button onClick=${()=>r(ms,{service:e,queue:t})}>Add binding…</button></header>
    <${E} columns=${Ya(e,r).filter(u=>u.title!=="Destination")} rows=${a.bindings} empty="No named exchange routes to it." />
    ${s}`}var Gu=[ee("Exchange","name"),ee("Alternate exchange","alternateExchange","third name extra"),ee("Type","type",""),ee("Policy","policy","name extra"),Xa,be("Bindings","bindings")];function Hu(e){let t=Oe(e,"exchanges"),{dialog:n,open:o}=R(t.reload),s=a=>({title:"Delete the exchange",verb:"Delete",name:a,run:async()=>{await de(e.service,["exchanges",a],{},"DELETE")},children:i`<p>Its bindings are lost, and publishing to it fails.</p>`}),r={title:"Action",kind:"number",cell:({name:a})=>!a.
startsWith("amq.")&&i`<button aria-label="Delete ${a}" onClick=${()=>o(j,s(a))}>Delete</button>`};return i`
    <header class="end"><button class="primary" onClick=${()=>o(za,e)}>Declare exchange…</button></header>
    <${Ce} page=${t} columns=${[...Gu,r]} empty="No exchanges." />
    ${n}`}function Qu(e){let t=Oe(e,"bindings"),{dialog:n,open:o}=R(t.reload);return i`
    <header class="end"><button class="primary" onClick=${()=>o(ms,e)}>Add binding…</button></header>
    <${Ce} page=${t} columns=${Ya(e.service,o)} empty="No bindings." />
    ${n}`}var zu=[ee("Policy","name","name"),ee("Pattern","pattern","name"),ee("Applies to","apply-to","extra"),ee("Priority","priority","number extra"),{title:"Definition",kind:"third name",cell:e=>i`<bdi>${tn(e.definition)}</bdi>`}],Ku=e=>i`<${Ce} page=${Oe(e,"policies")} columns=${zu} empty="No policies. Add one with meridian admin amqp set-policy." />`;function Xu(e){let t=Oe(e,"connections"),{dialog:n,open:o}=R(t.reload),s=({id:a,peer:c})=>({title:"Close the connection",verb:"Disconnect",isDangerous:!0,
run:async()=>{await de(e.service,["connections",a],{},"DELETE")},children:i`<p>The unacknowledged messages of ${c} are requeued, and its exclusive queues are deleted.</p>`}),r=[ee("Id","id","extra"),ee("Address","peer",""),ee("Name","name"),ee("Role","role","third name extra"),{title:"Protocol",kind:"extra",cell:a=>`${a.protocol}${a.tls?", TLS":""}`},{title:"Action",cell:a=>i`<button onClick=${()=>o(q,s(a))}>Disconnect</button>`}];return i`<${Ce} page=${t} columns=${r} empty="No AMQP client is connected." />${n}`}
var Ju=[{section:"",title:"Queues",total:"queues",View:ju},{section:"exchanges",title:"Exchanges",total:"exchanges",View:Hu},{section:"bindings",title:"Bindings",total:"bindings",View:Qu},{section:"policies",title:"Policies",total:"policies",View:Ku},{section:"connections",title:"Connections",total:"connections",View:Xu}],Jn=({namespace:e,query:t})=>i`<${zn} service=${{protocol:"amqp",namespace:e}} query=${t} sections=${Ju} Item=${Wu} />`;function Za(e,t,n,o,s){let{data:r,error:a}=w(t,n),[c,l]=T(o),d=s&&c===o&&r?.includes(c)===!1,u=d?void 0:r?.includes(c)?c:r?.at(0),p=i`
    <${I} label=${e}>
      <select value=${u??""} onChange=${B(l)}>
        ${d&&i`<option value="" disabled>Select…</option>`}
        ${r?.map(m=>i`<option value=${m}>${m}</option>`)}
      </select>
    <//>`,f=d?`${e} \u201C${o}\u201D does not exist. Create it first, or select another.`:void 0;return{value:u,field:p,error:a??f,isEmpty:!d&&r?.length===0}}var ei=({caller:e,scope:t})=>Za("Tenant",async()=>e.isOperator?b("admin/v2/tenants"):e.tenants,[],t?.split("/")[0]||"public",!!t);function Yn(e){let t=String(e.get("name")).trim();if(/^\.{0,2}$|\//.test(t))throw new Error("A name cannot be empty, \u201C.\u201D or \u201C..\u201D, or contain a slash.");return t}var ti=e=>e&&i`<${v} tone="bad">${e}<//>`,
Yu=10080;async function Zu(e){let t=`admin/v2/namespaces${F(e)}/retention`,[n,o]=await Promise.all([b(t),b(`${t}?applied=true`)]),{retentionTimeInMinutes:s,retentionSizeInMB:r}=o??{};return!n&&r&&(s<0||s>Yu)?void 0:{"meridian.kafka":"true"}}function ed(e){let t=ei(e),n=async()=>(t.value?await b(`admin/v2/namespaces${F(t.value)}`):[]).map(d=>d.split("/")[1]),[o,s]=e.scope?.split("/")??[],r=!!s&&t.value===o,a=Za("Namespace",n,[t.value],s??"default",r),c=async l=>{let d=`${l.has("persistent")?"":"n\
on-"}persistent://${t.value}/${a.value}/${Yn(l)}`,u=Number(l.get("partitions")),f=l.has("persistent")&&l.has("retains")?await Zu(`${t.value}/${a.value}`):void 0;await b(`admin/v2/${D(d)}${u?"/partitions":""}`,{method:"PUT",body:u?{partitions:u,properties:f}:f}),location.hash=N("topic",{name:d})};return i`
    <${q} title="Create topic" verb="Create" isReady=${!!a.value} run=${c} onClose=${e.onClose}>
      <div class="pair">${t.field}${a.field}</div>
      ${ti(t.error??a.error)}
      ${t.value&&a.isEmpty&&i`<${v} tone="warn">This tenant has no namespace. Create one first.<//>`}
      <${I} label="Topic name"><input name="name" required autofocus ...${P} /><//>
      <${I} label="Partitions" hint="0 creates a non-partitioned topic. A partitioned topic can grow later, but not shrink.">
        <input name="partitions" type="number" min="0" max="1000000" defaultValue="0" required />
      <//>
      <div>
        <label class="check"><input type="checkbox" name="persistent" defaultChecked />Persistent</label>
        <small class="dim">A non-persistent topic stores no messages, and is deleted after a minute without clients.</small>
      </div>
      <div>
        <label class="check"><input type="checkbox" name="retains" defaultChecked />Keep messages after they are read, as Kafka does</label>
        <small class="dim">For 7 days, unless the namespace has a retention. Keys from this console, the CLI and HTTP are then placed with Kafka's hash.</small>
      </div>
    <//>`}function td(e){let t=ei(e),o=w(async()=>t.value?(await b(`admin/v2/tenants${F(t.value)}`)).allowedClusters:[],[t.value]),s=async a=>{let[c,l]=[`${t.value}/${Yn(a)}`,a.getAll("region")];if(o.data?.length&&!l.length)throw new Error("Select at least one region.");await b(`admin/v2/namespaces${F(c)}`,{method:"PUT",body:{replication_clusters:l}}),location.hash=N("namespace",{name:c})},r=a=>i`
    <label class="check" key=${a}><input type="checkbox" name="region" value=${a} defaultChecked=${a===e.caller.region} />${a}</label>`;return i`
    <${q} title="Create namespace" verb="Create" isReady=${!!(t.value&&o.data)} run=${s} onClose=${e.onClose}>
      ${t.field}
      ${ti(t.error??o.error)}
      <${I} label="Namespace name" hint="Letters, digits and - = : . _"><input name="name" required autofocus ...${P} /><//>
      <div role="group" aria-label="Regions">
        Regions
        <div class="checks">${o.data?.map(r)}</div>
        <small class="dim">Messages are replicated between the selected regions.</small>
      </div>
    <//>`}var ni=(e,t,n)=>function({caller:s,scope:r}){let{dialog:a,open:c}=R();return(s.isOperator||s.tenants.includes(r?.split("/")[0]??""))&&i`<button class=${n} onClick=${()=>c(t,{caller:s,scope:r})}>${e}</button>${a}`},Zn=ni("Create topic\u2026",ed,"primary"),eo=ni("Create namespace\u2026",td);var oi=e=>`admin/v2/kafka${F(e)}/groups`,Tt=e=>e===null?i`<span class="dim">–</span>`:_(e),si=e=>[...new Set(e.partitions.map(t=>t.topic))];function ri(e){return e.state==="Empty"?x(e.lag?"warn":"idle","No members"):e.state==="Stable"?x("good","Stable"):x("warn","Rebalancing")}async function nd(e){let t=[];for(let n="";n!==null;){let o=await b(`${oi(e)}?after=${encodeURIComponent(n)}`);t.push(...o.groups),n=o.next}return t.sort((n,o)=>(o.lag??0)-(n.lag??0))}function od({namespace:e,search:t}){
let n=w(()=>nd(e),[e],L),o=n.data?.filter(a=>a.name.toLowerCase().includes(t.toLowerCase()));return i`
    <header><div class="tools"><${ve} label="Search groups" value=${t} /></div></header>
    <${k} of=${n} />
    ${o&&i`<${E} columns=${[{title:"Group",kind:"half",cell:({name:a})=>i`<a class="name" href=${Ht({group:a})}><bdi>${a}</bdi></a>`},{title:"Topics",kind:"half name extra",cell:a=>si(a).join(", ")},{title:"Type",kind:"extra",cell:a=>a.type},{title:"State",cell:ri},{title:"Members",kind:"number extra",cell:a=>_(a.memberCount)},{title:"Lag",kind:"number",cell:a=>Tt(a.lag)}]} rows=${o} id=${a=>a.name} empty=${t?"No group matches.":"No Kafka consumer has used a group in this namespace."} />`}`}function sd({
path:e,group:t,onClose:n}){let[o,s]=T("toTime"),r=async a=>{let c=o==="toTime"?Date.parse(String(a.get("time"))):!0,l={topic:a.get("topic")||null,[o]:c};return`Reset ${C((await b(`${e}/offsets`,{method:"POST",body:l})).length,"partition")}.`};return i`
    <${j} title="Reset offsets" verb="Reset" name=${t.name} run=${r} onClose=${n}>
      <p>The group skips the records before the new offsets, and reads those after them again.</p>
      <label>Topic
        <select name="topic"><option value="">All topics</option>${si(t).map(a=>i`<option>${a}</option>`)}</select>
      </label>
      <label>New position
        <select value=${o} onChange=${B(s)}>
          <option value="toTime">A time</option>
          <option value="toEarliest">The oldest stored record</option>
          <option value="toLatest">The end</option>
        </select>
      </label>
      ${o==="toTime"&&i`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
    <//>`}function rd({path:e,group:t,onClose:n}){let o=()=>b(e,{method:"DELETE"}).then(()=>U({group:""}));return i`
    <${j} title="Delete the group" verb="Delete" name=${t.name} run=${o} onClose=${n}>
      <p>Its offsets are lost. A consumer that uses the name again starts as a new group.</p>
    <//>`}var ad=[{title:"Member",kind:"half name",cell:e=>i`<bdi>${e.memberId}</bdi>`},{title:"Assignment",kind:"half name",cell:e=>Object.entries(e.assignment).map(([t,n])=>i`<div>${t}: ${n.join(", ")}</div>`)},{title:"Client",kind:"extra",cell:e=>i`<bdi>${e.clientId}</bdi>`},{title:"Host",kind:"extra",cell:e=>e.clientHost}],id=e=>[{title:"Topic",kind:"half",cell:t=>me(`persistent://${e}/${t.topic}`,!0)},{title:"Member",kind:"half name extra",cell:t=>i`<bdi>${t.memberId}</bdi>`},{title:"Partit\
ion",kind:"number",cell:t=>t.partition},{title:"Last commit",kind:"number extra",cell:t=>t.committedAt?J(t.committedAt):Tt(null)},{title:"Offset",kind:"number extra",cell:t=>Tt(t.offset)},{title:"End",kind:"number extra",cell:t=>Tt(t.endOffset)},{title:"Lag",kind:"number",cell:t=>t.error?x("bad","Unavailable"):Tt(t.lag)}];function cd({namespace:e,name:t}){let n=`${oi(e)}/${encodeURIComponent(t)}`,o=w(()=>b(n),[n],L),{dialog:s,open:r}=R(o.reload),a=o.data;if(!a)return i`<${k} of=${o} />`;let c=a.
partitions.find(d=>d.error)?.error,l=a.memberCount?{disabled:!0,title:"Stop the group's consumers first"}:{};return i`
    <header>
      <h2><bdi>${t}</bdi></h2>
      <span>${ri(a)} <span class="dim">· ${a.type} group · lag</span> ${Tt(a.lag)}</span>
      <div class="tools">
        ${a.type!=="share"&&i`<button ...${l} onClick=${()=>r(sd,{path:n,group:a})}>Reset offsets</button>`}
        <button ...${l} onClick=${()=>r(rd,{path:n,group:a})}>Delete group</button>
      </div>
    </header>
    <${k} of=${o} />
    ${c&&i`<${v} tone="warn">A partition is unavailable: ${c}<//>`}
    <${E} columns=${id(e)} rows=${a.partitions} empty="The group has no offsets." />
    <header><h2>${C(a.memberCount,"member")}</h2></header>
    <${E} columns=${ad} rows=${a.members} empty="No consumer is in the group." />
    ${s}`}function to({namespace:e,query:t}){let n=t.get("group");return n?i`<${cd} namespace=${e} name=${n} />`:i`<${od} namespace=${e} search=${t.get("search")??""} />`}var fs={starting:{tone:"warn",label:"Starts when a majority confirms it"},on:{tone:"good",label:"On"},pausing:{tone:"warn",label:"Pauses when a majority confirms it"},paused:{tone:"idle",label:"Paused"}};function ai({timeout_ms:e,max_loss_s:t,voters:n}){let o=t===void 0?"no loss limit":`largest loss ${t} s`;return`Time-out ${e/1e3} s, ${o}, voters ${n.join(", ")}`}function ii({standby:e,blockers:[t],warnings:n,isBarred:o,rehearsal:s}){if(t){let c=`${e} may not be elected`;return o?{tone:"bad",label:`${c}\
, and receipts do not wait for it`,reason:t.what}:{tone:t.severity==="notice"?"idle":"warn",label:c,reason:t.what}}let r=`${e} may be elected${s?.result==="passed"?", as a rehearsal has confirmed":""}`,a=n.find(({severity:c})=>c!=="notice");return a?{tone:"warn",label:r,reason:a.what}:{tone:"good",label:r}}function $s({region:e,lastHeardMs:t}){let n=t?`was last heard from ${J(t).replace("now","just now")}`:"is unreachable, and its last contact is unknown";return`Region ${e} ${n}. Messages and ac\
knowledgements that it had not replicated are missing until it is back, and are lost if it never returns. Only ${e} knows how many there are.`}var ci=({from:e,to:t,at_ms:n,silent_ms:o,votes:s})=>`${t} was elected ${J(n)} by ${s.join(", ")}, after ${e} was silent for ${H(o)}`;var hs=5,ld={notice:"Notice",outage:"Outage",loss:"Data loss",blocked:"Blocked"},nn=e=>e.split("`").map((t,n)=>n%2?i`<code>${t}</code>`:t),gs=({what:e,advice:t})=>`Blocked: ${e}. Remedy: ${t}.`,li=(e,t,n)=>i`
  <label>New primary region
    <select value=${t} onChange=${B(n)}>${e.map(o=>i`<option value=${o}>${o}</option>`)}</select>
  </label>`;function ud({name:e,to:t}){let o=w(()=>b("ui/api/readiness",{method:"POST",body:{namespace:e,to:t}}),[e,t]),{ready:s,obstacles:r=[]}=o.data??{};return i`
    <section class="plan" aria-label="Region ${t}">
      <header><h3>${t} ${o.data&&(s?x("good","Ready"):x("warn","Not ready"))}</h3></header>
      <${k} of=${o} />
      ${s&&i`<p>A switchover to ${t} would lose nothing, and every client could go on.</p>`}
      ${r.map(({severity:a,what:c,remedy:l})=>i`
        <${v} tone=${a==="notice"?"idle":"warn"}>
          <p><strong>${ld[a]}:</strong> ${nn(c)}.</p><p><strong>Remedy:</strong> ${nn(l)}.</p>
        <//>`)}
    </section>`}function dd({namespace:{name:e,regions:t,home:n},own:o,onClose:s}){let[r,a]=T(0),c=t.filter(l=>l!==(n?.home??o));return i`
    <${ot} title="Readiness of ${e}" onClose=${s}>
      <p>${n?.protected?`It is protected, and its primary region is ${n.home}.`:nn("It is not protected: `meridian geo protect` makes the standbys mirror all of its state.")}</p>
      ${c.map(l=>i`<${ud} key="${r} ${l}" name=${e} to=${l} />`)}
      <footer><button onClick=${()=>a(r+1)}>Check again</button><button onClick=${st}>Close</button></footer>
    <//>`}var pd=[{title:"Topic",kind:"wide",cell:e=>i`<bdi>${e.topic.split("/").at(-1)}</bdi>`},{title:"Last entry",kind:"extra",cell:e=>e.upTo??"none"},{title:"Received",cell:e=>e.storedMs&&J(e.storedMs)}];function md(e){let t=e.topics.toSorted((n,o)=>(o.storedMs??0)-(n.storedMs??0));return i`
    <${v} tone="warn"><strong>Expected loss.</strong> ${$s(e)}<//>
    ${t.length>0&&i`<${E} columns=${pd} rows=${t.slice(0,hs)} />`}
    ${t.length>hs&&i`<p class="dim">The ${hs} most recent of ${C(t.length,"topic")}.</p>`}`}var ui=({obstacle:e,obstacles:t=[]}={outcome:"would"})=>e?[e]:t,di=(e=[])=>e.map(t=>i`<p><strong>Warning:</strong> ${nn(t)}</p>`),pi=({dry:e,to:t})=>i`
  <section class="plan" aria-label="Dry run">
    <header><h3>Dry run: nothing is changed yet</h3><button type="button" onClick=${e.reload}>Refresh</button></header>
    <${k} of=${e} />
    ${e.data?.outcome==="there"&&i`<p>${t} is already the primary region.</p>`}
    <ol>${e.data?.steps?.map(n=>i`<li>${n}</li>`)}</ol>
    ${ui(e.data).map(n=>i`<${v} tone="warn">${nn(gs(n))}<//>`)}
    ${e.data?.missing?.map(md)}
    ${di(e.data?.warnings)}
  </section>`;function fd({namespace:{name:e,regions:t,home:n},own:o,onClose:s}){let[r,a]=T(o),[c,l]=T(void 0),d=$=>b("ui/api/failover",{method:"POST",body:{namespace:e,to:r,...$}}),u=w(()=>d({dryRun:!0}),[r]),p=u.data?.outcome==="would",f=p&&ui(u.data).length>0,m=f&&c===u.data,h=async()=>{let{outcome:$,obstacle:S,missing:y=[],warnings:O}=await d({dryRun:!1,acceptLoss:m});if(S)throw new Error(`${e} was not failed over. ${gs(S)}`);return $==="there"?`${r} was already the primary region of ${e}.`:
i`<p>${r} is now the primary region of ${e}.</p>${y.map(M=>i`<p>${$s(M)}</p>`)}${di(O)}`},g=t.filter($=>$!==n?.home||$===r);return i`
    <${j} title="Fail over ${e}" verb="Fail over" name=${e} isReady=${p&&(!f||m)} run=${h} onClose=${s}>
      <p>Fail over only if the primary region is lost. While it responds, a switchover moves the namespace without loss.</p>
      ${li(g,r,a)}
      <${pi} dry=${u} to=${r} />
      ${f&&i`<label class="check"><input type="checkbox" checked=${m} onChange=${()=>l(m?void 0:u.data)} />
        Fail over anyway, and accept the loss (--accept-loss)</label>`}
    <//>`}function $d({namespace:{name:e,regions:t,home:n},own:o,onClose:s}){let[r,a]=T(t.find(f=>f!==(n?.home??o))??o),[c,l]=T(!1),d=f=>b("ui/api/switchover",{method:"POST",body:{namespace:e,to:r,redeliver:c,...f}}),u=w(()=>d({dryRun:!0}),[r,c]),p=async()=>{let{outcome:f,obstacle:m,pauseMs:h=0,redelivered:g=0}=await d({dryRun:!1});if(m)throw new Error(`${e} was not switched over. ${gs(m)}`);if(f==="there")return`${r} was already the primary region of ${e}.`;let $=g?` ${C(g,"message")} will be r\
edelivered.`:"";return`${r} is now the primary region of ${e}. It was unavailable for ${H(h)}.${$}`};return i`
    <${j} title="Switch over ${e}" verb="Switch over" name=${e} isReady=${u.data?.outcome==="would"} run=${p} onClose=${s}>
      ${li(t,r,a)}
      <label class="check"><input type="checkbox" checked=${c} onChange=${()=>l(!c)} />
        Do not wait for unacknowledged messages; they are redelivered (--redeliver)</label>
      <${pi} dry=${u} to=${r} />
    <//>`}function no({caller:e,namespace:t}){let{dialog:n,open:o}=R();if(!e.isOperator)return null;let s=(r,a)=>i`<button aria-label="${r} ${t.name}" onClick=${()=>o(a,{namespace:t,own:e.region})}>${r}…</button>`;return i`
    ${s("Check readiness",dd)}
    ${s("Switch over",$d)}
    ${t.home?.home!==e.region&&s("Fail over",fd)}
    <div class="dialogs">${n}</div>`}var mi=e=>e.connected?x("good","Connected"):x("idle","Offline"),fi=e=>e&&`Shared: ${_(e.connected)} of ${C(e.members,"member")} connected`;function hd(e){let t=[{title:"Client id",kind:"third",cell:n=>vt(n.clientId)},ee("Role","role","third name extra"),{title:"State",cell:mi},be("Subscriptions","subscriptionCount","extra"),be("Queued","queuedMessages"),be("In flight","inFlight","extra"),be("Dropped","dropped","extra")];return i`
    <${xt} label="Client id" name="item" />
    <${Ce} page=${Oe(e,"sessions")} columns=${t} empty="No MQTT client has a session." />`}var gd=[ee("Subscription","filter"),{title:"Options",kind:"third extra",cell:e=>fi(e.group)??en(e,{noLocal:"no local",retainAsPublished:"retain as published"})},be("QoS","qos")];function bd({service:e,name:t}){let n=w(()=>de(e,["sessions",t]),[e,t],L),{dialog:o,open:s}=R(n.reload),r=n.data;if(!r)return i`<${k} of=${n} />`;let a={title:"Delete the session",verb:"Delete",name:t,run:()=>de(e,["sessions",t],{},
"DELETE").then(()=>U({item:""})),children:i`<p>The client is disconnected. Its subscriptions and queued messages are lost.</p>`},c=r.expirySeconds===null?"never":`after ${H(r.expirySeconds*1e3)} offline`,l={State:mi(r),Role:r.role,Address:r.peer,Version:r.version,Expires:r.persistent?c:"with its connection",Queued:_(r.queuedMessages),"In flight":_(r.inFlight),Will:r.will?.topic};return i`
    <${Kn} name=${t} facts=${l} explanation=${r.explanation}>
      <button onClick=${()=>s(j,a)}>Delete session</button>
    <//>
    <${k} of=${n} />
    <${E} columns=${gd} rows=${r.subscriptions} empty="No subscriptions." />
    ${o}`}function yd({topic:e,...t}){let n=[{title:"Client id",kind:"third",cell:o=>o.clientId?vt(o.clientId):fi(o.group)},ee("Filter","filter"),be("QoS","qos")];return i`<${Ce} page=${Oe(t,"match",{topic:e})} columns=${n} empty="No subscription matches." />`}function _d(e){let t=e.query.get("topic")??"";return i`
    <${xt} label="Topic name" name="topic" value=${t} />
    ${t?i`<${yd} ...${e} topic=${t} />`:i`<p class="empty">Enter a topic name to see its subscribers.</p>`}`}async function wd(e,t){let n=0;for(let o="";o!==null;){let s=await de(e,["retained"],{filter:t,after:o},"DELETE");n+=s.deleted,o=s.next}return`Deleted ${C(n,"retained message")}.`}var Sd=[ee("Topic","topic"),{title:"Payload",kind:"third name",cell:e=>i`<bdi>${e.payload??`Base64: ${e.payloadBase64}`}</bdi>`},be("QoS","qos","extra"),{title:"Size",kind:"number extra",cell:e=>A(e.bytes)}];function kd(e){
let t=e.query.get("filter")||"#",n=Oe(e,"retained",{filter:t}),{dialog:o,open:s}=R(n.reload),r={title:"Delete retained messages",verb:"Delete",name:t,run:()=>wd(e.service,t),children:i`<p>Every retained message that matches the filter is deleted, also on other pages.</p>`};return i`
    <${xt} label="Topic filter" name="filter" value=${t}>
      <button disabled=${!n.data?.items.length} onClick=${()=>s(j,r)}>Delete matching</button>
    <//>
    <${Ce} page=${n} columns=${Sd} empty="No retained message matches." />
    ${o}`}function vd(e){let t=[ee("Role","role"),ee("Filter","filter"),{title:"Actions",cell:o=>o.actions.join(", ")}];return i`<${Ce} page=${Oe(e,"permissions")} columns=${t} empty=${"No role has a permission by topic filter. Grant one with meridian admin mqtt grant-permission."} />`}var xd=[ee("Shard","index",""),ee("Node","node",""),{title:"State",kind:"third",cell:e=>e.error?x("bad",e.error):x("good","Running")},be("Connections","connections")];function Td({service:e}){let t=w(()=>de(e,[]),
[e],L),n=t.data?.explanation?"One shard serves all clients. Add more with meridian admin mqtt set-shards.":"The service starts with its first client.";return i`
    <${k} of=${t} />
    ${t.data&&i`<${E} columns=${xd} rows=${t.data.shards??[]} empty=${n} />`}`}var Ed=[{section:"",title:"Sessions",total:"sessions",View:hd},{section:"subscriptions",title:"Subscribers",View:_d},{section:"retained",title:"Retained",total:"retainedMessages",View:kd},{section:"permissions",title:"Filter permissions",View:vd},{section:"shards",title:"Shards",View:Td}],oo=({namespace:e,query:t})=>i`<${zn} service=${{protocol:"mqtt",namespace:e}} query=${t} sections=${Ed} Item=${bd} />`;function hi(e,t){if(/^\.{0,2}$/.test(t))throw new Error(`The console cannot address the role \u201C${t}\u201D.`);return`${e}/permissions/${encodeURIComponent(t)}`}async function Od(e){let{namespace_auth:t,destination_auth:n}=(await b(e)).auth_policies,o=(s,r)=>Object.entries(s).map(([a,c])=>({role:a,actions:c,topic:r}));return[...o(t),...Object.keys(n).flatMap(s=>o(n[s],s))]}function $i({base:e,name:t,grant:n,existing:o,isTopic:s,onClose:r}){let a=async l=>{let d=n?.role??String(l.get("role")).trim(),
u=l.getAll("action");if(!u.length)throw new Error("Select at least one permission.");let p=n?[]:o.find(f=>f.role===d)?.actions??[];await b(hi(e,d),{method:"POST",body:[...new Set([...p,...u])]})},c=l=>i`
    <label class="check"><input type="checkbox" name="action" value=${l} defaultChecked=${n?.actions.includes(l)} />${l}</label>`;return i`
    <${q} title="Permissions on ${t}" verb=${n?"Save":"Grant"} run=${a} onClose=${r}>
      <${I} label="Role" hint="The subject of the client's token, or the common name of its certificate.">
        <input name="role" defaultValue=${n?.role} readonly=${!!n} required ...${P} />
      <//>
      <div class="checks">${[...new Set(["produce","consume",...s?[]:["functions","sources","sinks","packages"],...n?.actions??[]])].map(c)}</div>
    <//>`}function Cd({base:e,name:t,grant:{role:n,actions:o},onClose:s}){return i`
    <${j} title="Revoke permissions" verb="Revoke" name=${n} run=${async()=>{await b(hi(e,n),{method:"DELETE"})}} onClose=${s}>
      <p>The role loses ${o.join(", ")} on <bdi>${t}</bdi>. Its producers and consumers are disconnected unless another grant covers them.</p>
    <//>`}function gi({namespace:e,topic:t}){let n=`admin/v2/namespaces${F(e)}`,o=w(()=>Od(n),[e]),{dialog:s,open:r}=R(o.reload),a=o.data?.filter(p=>!t||[void 0,t,Z(t)].includes(p.topic)),c={base:t?`admin/v2/${D(t)}`:n,name:t?V(t)?.local:e,isTopic:!!t,existing:a?.filter(p=>p.topic===t)},l=p=>{if(p.topic===t)return i`<span class="tag own">this ${t?"topic":"namespace"}</span>`;let f=N(p.topic?"topic":"namespace",{name:p.topic??e,tab:"permissions"});return i`<a href=${f}>${p.topic?i`topic <bdi>${V(
p.topic)?.local}</bdi>`:"namespace"}</a>`},d=(p,f,m)=>i`<button aria-label="${f} ${p.role}" onClick=${()=>r(m,{...c,grant:p})}>${f}</button>`;return i`
    <${k} of=${o} />
    ${a&&i`
      <div class="grants"><${E} columns=${[{title:"Role",cell:p=>i`<bdi>${p.role}</bdi>`},{title:"Permissions",cell:p=>p.actions.join(", ")},{title:"Granted on",cell:l},{title:"Actions",kind:"actions",cell:p=>p.topic===t&&i`${d(p,"Revoke",Cd)}${d(p,"Edit",$i)}`}]} rows=${a} empty="No permissions are granted." /></div>
      <footer>
        <span class="dim">Super users and the tenant's admins need no grant. Grants apply only if authorization is enabled.</span>
        <button class="primary" onClick=${()=>r($i,c)}>Grant…</button>
      </footer>`}
    ${s}`}var bi=({namespace:e})=>i`<${gi} namespace=${e} />`;function yi({topic:e}){let t=V(e);return i`<${gi} namespace="${t?.tenant}/${t?.namespace}" topic=${e} />`}var he={example:"a duration such as 15 min, 12 h or 7 d",units:[["d",864e5,/^d(ays?)?$/],["h",36e5,/^h(ours?)?$/],["min",6e4,/^m(in(ute)?s?)?$/],["s",1e3,/^s(ec(ond)?s?)?$/],["ms",1,/^ms$/]]},ge={example:"a size such as 512 KiB, 100 MiB or 10 GiB",units:[["TiB",2**40,/^t(i?b)?$/],["GiB",2**30,/^g(i?b)?$/],["MiB",2**20,/^m(i?b)?$/],["KiB",2**10,/^k(i?b)?$/],["B",1,/^(b|bytes?)$/]]},ne={example:"a whole number",units:[["",1,/^$/]]};function De(e,{units:t}){if(typeof e=="bigint")return`${e.toLocaleString(
"en-US")} ${t.at(-1)?.[0]}`.trim();let[n,o]=e&&t.find(([,s])=>e>=s&&e*2%s===0)||["",1];return`${String(e/o).replace(/\B(?=(\d{3})+$)/g,",")} ${n}`.trim()}function Pe(e,t,n=1){let o=e.trim().toLowerCase();if(o==="0")return 0;if(t===he&&/\d\s*M(?![a-zA-Z])/.test(e))throw new Error(`\u201C${e}\u201D is ambiguous: write min for minutes, or months as days, such as 30 d.`);let s=0,r=o.replace(/((?:[1-9]\d{0,2}(?:,\d{3})+|\d+)(?:\.\d+)?)\s*([a-z]*)\s*/gy,(a,c,l)=>{let d=t.units.find(([,,u])=>u.test(l))?.[1]??
NaN;return s+=s&&t!==he?NaN:Number(c.replaceAll(",",""))*d,""});if(!o||r||Number.isNaN(s)||t===ne&&s%1)throw new Error(`\u201C${e}\u201D is not ${t.example}.`);if(s=Math.round(s),!Number.isSafeInteger(s))throw new Error(`\u201C${e}\u201D is too large.`);if(s%n)throw new Error(`\u201C${e}\u201D is not a multiple of ${De(n,t)}.`);return s/n}var[_s,_i,Md]=[1e3,6e4,2**20],[so,ki,wi,bs]=[["unlimited",-1],["unlimited",0],["unlimited",-1,0],["never",0]],on=(e,t)=>({label:e,key:t,choices:[[!0,"enabled"],[!1,"disabled"]]}),vi=(e,t)=>[{label:"Messages",key:e,scale:ne,off:wi},{label:"Bytes",key:t,scale:ge,off:wi}],ys=(e,t,n,o=n)=>({title:e,about:t,namespace:[n,o],topic:[n,n],isPerRegion:!0,fields:[...vi("dispatchThrottlingRateInMsg","dispatchThrottlingRateInByte"),{label:"Period",key:"ratePeriodInSecond",scale:he,step:_s}]}),Si=(e,t,n)=>({title:e,
about:"Applies to the slowest subscription. It must be below the retention limit.",namespace:["backlogQuota","backlog_quota_map"],topic:["backlogQuota","backLogQuotaMap"],quota:t,deletesData:!0,fields:[n,{label:"When exceeded",key:"policy",choices:[["producer_request_hold","block producers"],["producer_exception","reject producers"],["consumer_backlog_eviction","drop the oldest messages"]]}],toBody:o=>({policy:o.policy,[String(n.key)]:o[String(n.key)]})}),sn=(e,t,n,o)=>({title:e,about:t,namespace:n,
topic:o,fields:[{label:"Maximum",scale:ne,off:ki}]}),Nd=["BACKWARD","FORWARD","FULL"].flatMap(e=>[e,`${e}_TRANSITIVE`]),ws={Storage:[{title:"Retention",about:"Keeps acknowledged messages up to both limits. Set both to 0 to keep none.",namespace:["retention","retention_policies"],topic:["retention","retentionPolicies"],deletesData:!0,fields:[{label:"Time",key:"retentionTimeInMinutes",scale:he,step:_i,off:so},{label:"Size",key:"retentionSizeInMB",scale:ge,step:Md,off:so}]},{title:"Message TTL",about:"\
Unacknowledged messages expire after this time.",namespace:["messageTTL","message_ttl_in_seconds"],topic:["messageTTL","messageTTLInSeconds"],deletesData:!0,fields:[{label:"Expire after",scale:he,step:_s,off:bs}]},Si("Backlog size quota","destination_storage",{label:"Size",key:"limitSize",scale:ge,off:so}),Si("Backlog age quota","message_age",{label:"Age",key:"limitTime",scale:he,step:_s,off:so}),{title:"Deduplication",about:"A message that its producer resends is stored once.",namespace:["dedup\
lication","deduplicationEnabled"],topic:["deduplicationEnabled","deduplicationEnabled"],fields:[on("State")]},{title:"Storage class",about:"The object store costs less than the disks, and a publish takes several hundred milliseconds.",namespace:["storageClass","storageClass"],topic:["storageClass","storageClass"],fields:[{label:"Class",choices:["disk","object"].map(e=>[e,e])}]},{title:"Write caching",about:"Messages are acknowledged before their fsync. A power loss can lose the newest ones.",namespace:[
"writeCaching","writeCaching"],fields:[on("State")]},{title:"Compaction threshold",about:"A topic is compacted when it has grown by this size.",namespace:["compactionThreshold","compaction_threshold"],topic:["compactionThreshold","compactionThreshold"],fields:[{label:"Size",scale:ge,off:bs}]},{title:"Subscription expiry",about:"A subscription without consumers is deleted, with its backlog, after this time.",namespace:["subscriptionExpirationTime","subscription_expiration_time_minutes"],topic:["s\
ubscriptionExpirationTime","subscriptionExpirationTimeInMinutes"],deletesData:!0,fields:[{label:"Expire after",scale:he,step:_i,off:bs}]}],Rates:[{title:"Publish rate",about:"Per second, for each topic or partition.",namespace:["publishRate","publishMaxMessageRate"],topic:["publishRate","publishRate"],isPerRegion:!0,fields:vi("publishThrottlingRateInMsg","publishThrottlingRateInByte")},ys("Dispatch rate","Delivery from each topic or partition to all consumers.","dispatchRate","topicDispatchRate"),
ys("Subscription dispatch rate","Delivery to each subscription.","subscriptionDispatchRate"),ys("Replication rate","Replication to each other region.","replicatorDispatchRate")],Limits:[sn("Topics","Per namespace.",["maxTopicsPerNamespace","max_topics_per_namespace"]),sn("Producers","Per topic or partition.",["maxProducersPerTopic","max_producers_per_topic"],["maxProducers","maxProducerPerTopic"]),sn("Consumers","Per topic or partition.",["maxConsumersPerTopic","max_consumers_per_topic"],["maxCo\
nsumers","maxConsumerPerTopic"]),sn("Subscriptions","Per topic.",["maxSubscriptionsPerTopic","max_subscriptions_per_topic"],["maxSubscriptionsPerTopic","maxSubscriptionsPerTopic"]),sn("Unacknowledged messages","Per consumer of a shared subscription. Delivery pauses at this limit.",["maxUnackedMessagesPerConsumer","max_unacked_messages_per_consumer"],["maxUnackedMessagesOnConsumer","maxUnackedMessagesOnConsumer"]),{title:"Message size",about:"Larger messages are rejected. The region's limit alway\
s applies.",topic:["maxMessageSize","maxMessageSize"],fields:[{label:"Maximum",scale:ge,off:ki}]}],"Schemas and automatic creation":[{title:"Schema compatibility",about:"The check that a new schema version must pass.",namespace:["schemaCompatibilityStrategy","schema_compatibility_strategy"],topic:["schemaCompatibilityStrategy","schemaCompatibilityStrategy"],method:"PUT",unset:"UNDEFINED",fields:[{label:"Strategy",choices:[...Nd,"ALWAYS_COMPATIBLE","ALWAYS_INCOMPATIBLE"].map(e=>[e,e])}]},{title:"\
Schema enforcement",about:"A topic that has a schema rejects producers without one.",namespace:["schemaValidationEnforced","schema_validation_enforced"],topic:["schemaValidationEnforced","schemaValidationEnforced"],unset:!1,fields:[on("State")]},{title:"Automatic topic creation",about:"The first producer or consumer creates its topic.",namespace:["autoTopicCreation","autoTopicCreationOverride"],fields:[on("State","allowAutoTopicCreation"),{label:"Partitions",key:"defaultNumPartitions",scale:ne,off:[
"none",0]}],toBody:({allowAutoTopicCreation:e,defaultNumPartitions:t})=>({allowAutoTopicCreation:e,...t?{topicType:"partitioned",defaultNumPartitions:t}:{topicType:"non-partitioned"}})},{title:"Automatic subscription creation",about:"The first consumer creates its subscription.",namespace:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],topic:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],fields:[on("State","allowAutoSubscriptionCreation")]}]};function ro({key:e,choices:t,
scale:n=ne,step:o=1,off:s},r){let a=e?r?.[e]:r;return t?t.find(([c])=>c===a)?.[1]??String(a):s&&(!(a>=0)||s.includes(a))?s[0]:De(typeof a=="bigint"?a*BigInt(o):a*o,n)}function Pd({label:e,choices:t,scale:n=ne,step:o,off:s},r){if(t)return t.find(([,a])=>a===r)?.[0];if(s&&[s[0],"-1"].includes(r.trim().toLowerCase()))return s[1];try{return Pe(r,n,o)}catch(a){throw new Error(`${e}: ${a.message}`,{cause:a})}}function xi({fields:e,toBody:t=r=>r},n,o,s){let r=e.map((a,c)=>{let d=n[c].trim()!==ro(a,o)?void 0:
a.key?s?.[a.key]:s;return[a.key,d??Pd(a,n[c])]});return t(e[0].key?{...s,...Object.fromEntries(r)}:r[0][1])}var Ti=Object.values(ws).flat(),Ad={TOPIC:"topic",NAMESPACE:"namespace",BROKER:"region"},rn=e=>b(e,{isExact:!0}),Ei=(e,t,{quota:n})=>`${e}/${t}${n?`?backlogQuotaType=${n}`:""}`;async function Ld(e,t,n){let o=`admin/v2/namespaces${F(e)}`,s=await rn(o),r=Ti.map(async a=>{if(!a.namespace)return[];let{quota:c,isPerRegion:l,unset:d,namespace:[u,p]}=a,f=c||l?s[p]?.[c??t]:s[p],m=f!=null&&f!==d;if(!m&&!n.has(a)){let $=await rn(`${o}/${c?"backlogQuotaMap":u}?applied=true`);n.set(a,c?$[c]:$)}let h=a.method??
(u==="compactionThreshold"?"PUT":"POST"),g=m?f:n.get(a);return[{policy:a,path:Ei(o,u,a),method:h,value:g,source:m?"namespace":"region"}]});return(await Promise.all(r)).flat()}async function Rd(e){let[t,n]=[`admin/v2/${D(e)}`,V(e)],[o,s,r]=await Promise.all([rn(`${t}/policies?applied=true`),rn(`${t}/backlogQuotaMap`),rn(`admin/v2/namespaces${F(`${n?.tenant}/${n?.namespace}`)}/backlogQuotaMap`)]);return Ti.flatMap(a=>{if(!a.topic)return[];let{quota:c,method:l="POST",topic:[d,u]}=a,{value:p,source:f}=o[u],
m={policy:a,path:Ei(t,d,a),method:l,value:p,source:Ad[f]};return c?[{...m,value:p[c],source:s[c]?"topic":r[c]?"namespace":"region"}]:[m]})}function Id(e,t){let{label:n,choices:o,scale:s,off:r}=e,a=ro(e,t);return i`
    <${I} label=${n} hint=${s&&`Enter ${s.example}${r?`, or \u201C${r[0]}\u201D`:""}.`}>
      ${o?i`<select name="field">${o.map(([,c])=>i`<option defaultSelected=${c===a}>${c}</option>`)}</select>`:i`<input name="field" defaultValue=${a} required ...${P} />`}
    <//>`}var Oi=({deletesData:e})=>e&&i`<${v} tone="warn">The change applies immediately. A lower limit can delete stored messages.<//>`;function Dd({row:{policy:e,path:t,method:n,value:o},name:s,load:r,onClose:a}){let c=async l=>{let d=(await r()).find(u=>u.policy===e)?.value;await b(t,{method:n,body:xi(e,l.getAll("field").map(String),o,d)})};return i`
    <${q} title="${e.title} of ${s}" verb="Save" run=${c} onClose=${a}>
      <p>${e.about}</p>
      ${e.fields.map(l=>Id(l,o))}
      ${Oi(e)}
    <//>`}function Bd({row:{policy:e,path:t,source:n},name:o,onClose:s}){return i`
    <${q} title="Reset policy" verb="Reset" isDangerous run=${async()=>{await b(t,{method:"DELETE"})}} onClose=${s}>
      <p>This removes <strong>${e.title}</strong> from <bdi>${o}</bdi>, which then inherits the value of
        ${n==="topic"?" its namespace or region":" the region"}.</p>
      ${Oi(e)}
    <//>`}var Ud=({policy:{fields:e},value:t})=>e.map(n=>i`<div>${e.length>1&&i`<span class="dim">${n.label}: </span>`}${ro(n,t)}</div>`);function Ci({level:e,name:t,load:n}){let o=w(n,[t]),{dialog:s,open:r}=R(o.reload),a=(d,u,p)=>i`<button aria-label="${u} ${d.policy.title}" onClick=${()=>r(p,{row:d,name:t,load:n})}>${u}</button>`,c=d=>[{title:d,cell:({policy:u})=>i`<strong>${u.title}</strong><p class="dim extra">${u.about}</p>`},{title:"Value",cell:Ud},{title:"Source",cell:({source:u})=>u===e?
i`<span class="tag own">this ${e}</span>`:i`<span class="dim">${u==="region"?"region default":u}</span>`},{title:"Actions",kind:"actions",cell:u=>i`${u.source===e&&a(u,"Reset",Bd)}${a(u,"Edit",Dd)}`}],l=([d,u])=>i`<${E} columns=${c(d)} rows=${o.data?.filter(p=>u.includes(p.policy))} />`;return i`
    <${k} of=${o} />
    ${o.data&&i`<div class="policies">${Object.entries(ws).map(l)}</div>`}
    ${s}`}function Mi({caller:e,namespace:t}){let n=oe(new Map).current;return i`<${Ci} level="namespace" name=${t} load=${()=>Ld(t,e.region,n)} />`}var Ni=({topic:e})=>i`<${Ci} level="topic" name=${V(Z(e))?.local} load=${()=>Rd(e)} />`;var Pi=50,Ai=new Map([["","All, by name"],["favourites","Favourites"],["backlog","Largest backlog"],["rateIn","Highest rate in"],["rateOut","Highest rate out"],["stored","Largest storage"]]),Li=["backlog","rateIn","rateOut","producers","consumers","subscriptions","stored"];function Ss(e){let t=`favourites.${e.role??""}`,n=()=>pt.get(t).split(`
`).filter(V),[o,s]=T(n),r=c=>{let l=n().filter(d=>d!==c);pt.set(t,(o.includes(c)?l:[...l,c].sort()).join(`
`)),s(n())};return{names:o,star:c=>i`<button class="star" aria-label="Favourite ${c}" aria-pressed=${o.includes(c)}
    onClick=${()=>r(c)}>${o.includes(c)?"\u2605":"\u2606"}</button>`}}var Et=e=>t=>t.sum?e(t.sum):i`<span class="dim" title="Not loaded">–</span>`,qd=(e,t)=>[{title:"Topic",kind:"wide",cell:n=>i`${e(n.name)}${me(n.name,t)}
      ${n.partitions?i` <span class="tag">${C(n.partitions,"partition")}</span>`:null}
      ${n.sum?.held?i` ${x("warn","Publishing blocked")}`:null}`},{title:"Backlog",kind:"number",cell:Et(n=>i`<span class=${n.backlog?"strong":"dim"}>${_(n.backlog)}</span>`)},{title:"Slowest group",kind:"extra name",cell:n=>n.sum?.slowest?.[1]},{title:"In/s",kind:"number",cell:Et(n=>G(n.rateIn))},{title:"Out/s",kind:"number extra",cell:Et(n=>G(n.rateOut))},{title:"Producers",kind:"number extra",cell:Et(n=>_(n.producers))},{title:"Consumers",kind:"number extra",cell:Et(n=>_(n.consumers))},{title:"\
Storage",kind:"number extra",cell:Et(n=>A(n.stored))}];async function Fd(e,t){let{sums:n,...o}=await Wt(e,t.map(s=>s.name));return{...o,rows:t.map(s=>({...s,sum:n.get(s.name)}))}}async function jd(e,t,n){let{byNode:o,gaps:s}=await Ee(e,String(new URLSearchParams({rank:t,search:n,limit:`${Pi}`})));return{gaps:s,rows:await ia(e,o,t,Pi)}}function Vd(){let e=fe(t=>location.hash=N("topic",{name:String(t.get("name")).trim()}));return i`
    <${X} title="Topics" />
    <${v} tone="idle">Your role has no permissions on a tenant or namespace. Enter the name of a topic that it may access.<//>
    <form class="tools" onSubmit=${e}>
      <input name="name" aria-label="Topic" placeholder="tenant/namespace/topic" required /><button class="primary">Open</button>
    </form>`}function ks({caller:e,scope:t,query:n,isTab:o}){let[s,r]=[n.get("search")??"",n.get("after")??""],a=Ai.has(n.get("order")??"")?n.get("order")??"":"",c=Ss(e),l=oe(new Map).current,d=`${ce}/topics${F(t)}?${new URLSearchParams({search:s,after:r})}`,u=w(async()=>a?null:b(d),[d,a]),p=c.names.filter(se=>se.includes(t&&`//${t}/`)&&se.toLowerCase().includes(s.trim().toLowerCase())),f=a==="favourites"?p.map(se=>({name:se})):u.data?.topics,h=w(async()=>f?Fd(t,f):a?jd(t,a,s):void 0,[t,a,s,f],le),
g=h.data?.rows,$=w(async()=>o?null:Ve(t),[t,u.data?.topics.length],L),S=()=>{let se=u.data.topics.at(-1).name;l.set(se,r),U({after:se})},y=()=>[["topic",...Li],...(g??[]).map(se=>[se.name,...Li.map(ye=>se.sum?.[ye])])],O=a==="favourites"?"No favourites: click the star beside a topic.":a?"This value is zero for all loaded topics.":"No topics yet.",M=i`
    <${ve} label="Search topics" value=${s} />
    <select aria-label="Show" value=${a} onChange=${B(se=>U({order:se,after:""}))}>
      ${[...Ai].map(([se,ye])=>i`<option value=${se}>${ye}</option>`)}
    </select>
    <${xe} name="topics" rows=${y} />`,z=i`<${k} of=${{...h,error:u.error??h.error}} />`,ae=i`
    ${g&&i`<${E} columns=${qd(c.star,o)} rows=${g} id=${se=>se.name}
      empty=${s?i`No topic matches “<bdi>${s}</bdi>”.`:O} />`}
    <footer>
      <span class="dim">A backlog is the total lag of the topic's groups. Rates are one-minute averages. A dash means that the topic is not loaded.</span>
      ${!a&&i`
        <button disabled=${!r} onClick=${()=>U({after:l.get(r)??""})}>${!r||l.has(r)?"Previous":"First"}</button>
        <button disabled=${!u.data?.hasMore} onClick=${S}>Next</button>`}
    </footer>`;return o?i`<header><div class="tools">${M}</div></header>${z}${ae}`:i`
    <${X} title="Topics" about=${$.data?C($.data.total,"topic"):"\xA0"}>
      ${M}
      <${eo} caller=${e} scope=${t} />
      <${Zn} caller=${e} scope=${t} />
    <//>
    ${z}
    <section class="panel" hidden=${!g&&!r}>${ae}</section>`}var Ri=e=>e.scope===void 0?i`<${Vd} />`:i`<${ks} ...${e} />`;var Wd=({caller:e,namespace:t,query:n})=>i`<${ks} caller=${e} scope=${t} query=${n} isTab />`,Gd=({caller:e,namespace:t,query:n})=>i`<${Yt} caller=${e} scope=${t} query=${n} isTab />`;async function Hd(e){let[{byNode:t,gaps:n},o]=await Promise.all([Ee(e,""),Ve(e)]);return{gaps:n,topicCount:o.total,total:bt([...t.values()].map(s=>s.total))}}var Qd=e=>Promise.all([b(`admin/v2/namespaces${F(e)}/replication`),b(`admin/v2/meridian/geo/homes${F(e)}`)]),zd=({caller:e,name:t,regions:n,primary:o})=>i`
  <section class="panel facts" aria-label="Replication">
    <p><span class="dim">Regions</span> ${n.join(", ")}${n.length<2&&" (not replicated)"}</p>
    ${(n.length>1||o.home)&&i`<p><span class="dim">Primary region</span> ${zt(o)}</p>`}
    ${o.changed_ms&&i`<p><span class="dim">Last changed</span> ${J(o.changed_ms)}${o.by&&` by ${o.by}`}</p>`}
    ${n.length>1&&i`<a href=${N("regions")}>Replication status</a>`}
    ${n.length>1&&i`<div class="tools"><${no} caller=${e} namespace=${{name:t,regions:n,home:o}} /></div>`}
  </section>`;function Kd({caller:e,namespace:t,isAdmin:n}){let o=w(()=>Hd(t),[t],le),s=w(async()=>n?Qd(t):null,[t],L),[r,a]=s.data??[];return o.data?i`
    <${k} of=${{data:{},error:o.error??s.error}} />
    <${Rn} ...${o.data} />
    ${r&&i`<${zd} caller=${e} name=${t} regions=${r} primary=${a} />`}`:null}var Xd=[{tab:"",title:"Topics",Tab:Wd},{tab:"subscriptions",title:"Groups",Tab:Gd},{tab:"groups",title:"Kafka",Tab:to},{tab:"mqtt",title:"MQTT",Tab:oo,adminOnly:!0},{tab:"amqp",title:"AMQP",Tab:Jn,adminOnly:!0},{tab:"functions",title:"Functions",Tab:Ea},{tab:"connectors",title:"Connectors",Tab:Oa},{tab:"policies",title:"Policies",Tab:Mi,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:bi,adminOnly:!0},{tab:"acls",
title:"ACLs",Tab:Ga,adminOnly:!0}];function Ii({caller:e,query:t}){let n=t.get("name")??"";if(!/^[^/]*[^/.][^/]*\/[^/]*[^/.][^/]*$/.test(n))return i`<${v} tone="bad">“${n}” is not a namespace name: use tenant/namespace.<//>`;let[o]=n.split("/"),s=ht(e,o),r=Xd.filter(l=>s||!l.adminOnly),a=r.find(l=>l.tab===t.get("tab"))??r[0],c=s?i`<a href=${N("tenant",{name:o})}>${o}</a>`:o;return i`
    <${X} title=${n} about=${i`Namespace of tenant ${c}`}>
      <${Zn} caller=${e} scope=${n} />
    <//>
    <${Kd} caller=${e} namespace=${n} isAdmin=${s} />
    <section class="panel">
      <${Ne} label="Namespace sections" view="namespace" name=${n} tabs=${r} shown=${a.tab} />
      <${a.Tab} caller=${e} namespace=${n} query=${t} />
    </section>
    ${!a.tab&&i`<${Ge} scope=${n} />`}`}var ao=(e,t)=>e?.limit?_t(e.usage,e.limit,`${t(e.usage)} of ${t(e.limit)}`):"",Jd=({shards:e})=>e?.length?` on ${e.filter(t=>t.bundles).length} of ${e.length} shards`:"";function Yd(e){return e.up?e.leaving?x("warn","Leaving the region"):e.draining?x("warn","Draining"):e.awaitsStop?x("warn","Waiting to stop"):e.notReady?i`${x("warn","Not ready")} <span class="dim extra">because ${e.notReady}</span>`:x("good","Up"):x("bad",e.replacedBy?`Replaced by ${e.replacedBy}`:"Down")}var Zd=[{title:"Node",cell:e=>i`<strong>${e.
id}</strong> <span class="dim extra">${e.httpUrl.replace(/^\w+:\/\//,"")}</span> ${e.zone&&i`<span class="tag">${e.zone}</span>`} ${e.role&&e.role!=="all"&&i`<span class="tag">${e.role}</span>`}`},{title:"State",cell:Yd},{title:"Raft role",kind:"extra",cell:e=>e.metadata==="none"?"":e.metadata},{title:"Disk",cell:e=>ao(e.health?.disk,A)},{title:"Memory",kind:"extra",cell:e=>ao(e.health?.memory,A)},{title:"CPU cores",kind:"extra",cell:e=>ao(e.health?.cpu,G)},{title:"Bundles",kind:"number extra",cell:e=>_(
e.bundles)+Jd(e)},{title:"Topics",kind:"number extra",cell:e=>e.health&&_(e.health.topics)},{title:"Connections",kind:"number extra",cell:e=>e.health&&_(e.health.connections)},{title:"Version",kind:"extra",cell:e=>e.health?.version}],ep=[{title:"Node",cell:e=>i`<strong>${e.node}</strong>`},{title:"Directory",kind:"wide",cell:e=>e.path},{title:"ID",kind:"extra",cell:e=>e.id},{title:"State",cell:e=>({online:x("good","Online"),full:x("warn","Full"),failed:x("bad","Failed")})[e.state]},{title:"Space",
cell:e=>ao({usage:e.sizeBytes-e.freeBytes,limit:e.sizeBytes},A)},{title:"Ledgers",kind:"number extra",cell:e=>_(e.ledgers)}],tp=[["underReplicated","warn","Under-replicated ledgers"],["entriesBelowAckQuorum","bad","Entries with fewer replicas than the ack quorum"],["withoutCopies","bad","Ledgers with entries that have no replica"],["inLimbo","warn","Ledgers in limbo (a node may be missing entries)"],["failedRepairs","warn","Failed repairs since the nodes started"],["repaired","good","Ledgers rep\
aired since the nodes started"]];function Di(){let e=w(Nn,[],L),{rows:t,ledgers:n}=e.data??{},o=(t??[]).flatMap(r=>(r.health?.disks??[]).map(a=>({...a,node:r.id}))),s=[{title:"Metric",kind:"wide",cell:([,,r])=>r},{title:"Count",kind:"number",cell:([r,a])=>n?.(r)?x(a,_(n(r))):"0"}];return i`
    <${X} title="Nodes" about=${t&&`${t.filter(r=>r.up).length} of ${C(t.length,"node")} up`} />
    <${k} of=${e} />
    ${t&&i`
      <${Q} title="Nodes and disks"><${E} columns=${Zd} rows=${t} /><//>
      ${o.some(r=>r.id)&&i`<${Q} title="Log directories"><${E} columns=${ep} rows=${o} /><//>`}
      <${Q} title="Ledgers">
        <${E} columns=${s} rows=${tp} />
        <footer><span class="dim">A topic's Ledgers tab lists its ledgers and the nodes that store them.</span></footer>
      <//>`}`}var io=5;async function co(){let[{byNode:e},t]=await Promise.all([ke("admin/v2/meridian/damaged-topics"),b("admin/v2/meridian/recorded-losses")]);return{damaged:[...e.values()].flatMap(n=>n.topics),recorded:t.topics}}var Ui=(e,t="")=>i`<code>meridian admin topics recover ${Jr(e)}${t}</code>`,Bi=(e,t)=>e.length>io&&i`<p>${C(e.length-io,"further topic")} ${t}: see <code>meridian doctor</code>.</p>`,np=({topic:e,firstLoss:t})=>i`
  <p>${me(e)} is damaged, and lacks ${t.description}. Restore the data, or give it up with ${Ui(e)}</p>`,op=({topic:e,ranges:t,recordedMs:n})=>i`
  <p>${me(e)} has given up ${C(t,"range")} of lost data, the last ${J(n)}. To list them, run ${Ui(e," --dry-run")}</p>`;function lo({damaged:e,recorded:t}){let n=t.toSorted((o,s)=>s.recordedMs-o.recordedMs);return i`
    ${e.length>0&&i`<${v} tone="bad">${e.slice(0,io).map(np)}${Bi(e,"with damage")}<//>`}
    ${n.length>0&&i`<${v} tone="warn">${n.slice(0,io).map(op)}${Bi(n,"with losses")}<//>`}`}var sp=92,an=e=>e.isWell?e.connection.isUp?"good":"idle":"bad",vs=({lag:e})=>e.messages?`${C(e.messages,"message")}, ${H(e.ageMs)}`:"None";function rp({connection:e,isWell:t}){return e.isUp?t?"Connected":"Stalled":t?"Idle":"Disconnected"}var ap=({connection:e,rateTo:t,rateFrom:n})=>e.isUp?`\u2192 ${G(t)}/s  \u2190 ${G(n)}/s`:"No connection";function uo({own:e,links:t}){let n=r=>100*(r+.5)/t.length,o=(r,a)=>({left:`${r}%`,top:`${a}%`}),s=t.map((r,a)=>i`
      <div class="label" style=${o(t.length>1?56:50,n(a))}>
        <strong>${r.lag.messages?vs(r):"No backlog"}</strong>
        <span class="dim">${ap(r)}</span>
      </div>
      <div class="place ${an(r)}" style=${o(86,n(a))}>
        <strong>${r.name}</strong><span class="state ${an(r)}">${rp(r)}</span>
      </div>`);return i`
    <div class="map" role="group" aria-label="Map of regions">
      <div style=${{height:`${Math.max(1,t.length)*sp}px`}}>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          ${t.map((r,a)=>i`<path class=${an(r)} d="M14,50 H20 C32,50 28,${n(a)} 42,${n(a)} H86" />`)}
        </svg>
        <div class="place own" style=${o(t.length?14:50,50)}><strong>${e}</strong><span class="dim">This region</span></div>
        ${s}
      </div>
    </div>`}var[ip,cp,qi]=[100,8,3],lp=.9,up=7*864e5;async function dp(e){let[{byNode:t,gaps:n},o,s]=await Promise.all([Ee(e,""),wt(e,ip),Ve(e)]),r=[...t.values()];return{gaps:n.length?n:o.gaps,topicCount:s.total,total:bt(r.map(a=>a.total)),throttled:[...new Set(r.flatMap(a=>a.throttled))],groups:o.rows,behind:o.rows.filter(In)}}function pp({total:e,throttled:t},n,o){let s=[];for(let{id:l,up:d,health:u}of o?.rows??[]){let p=u?.disk?u.disk.usage/u.disk.limit:0;d||s.push(["bad",`Node ${l} is down.`,"nodes"]),
p>=lp&&s.push(["warn",`The disk of node ${l} is ${_(p*100)} % full.`,"nodes"]);for(let f of u?.disks??[])f.state==="failed"&&s.push(["bad",`The disk at ${f.path} of node ${l} has failed.`,"nodes"]),f.state==="full"&&f.id&&s.push(["warn",`The disk at ${f.path} of node ${l} is full.`,"nodes"])}let[r,a]=[o?.ledgers("withoutCopies"),o?.ledgers("underReplicated")];r&&s.push(["bad",`${C(r,"ledger")} with entries that have no replica.`,"nodes"]),a&&s.push(["warn",`${C(a,"under-replicated ledger")}.`,"n\
odes"]);for(let l of n?.links??[])l.isWell||s.push(["bad",`Region ${l.name}: ${l.state}.`,"regions"]);e.held&&s.push(["warn",`Publishing is blocked on ${C(e.held,"topic or partition","topics or partitions")}.`,"topics"]);let c=`${t.slice(0,5).join(", ")}${t.length>5?", \u2026":""}`;return c&&s.push(["warn",`${C(t.length,"tenant is","tenants are")} throttled: ${c}.`,"tenants"]),s}var mp=({caller:e,rows:t})=>i`
  <${v} tone="warn">
    ${t.slice(0,qi).map(n=>i`<p>${ua(n)} <a href=${St(n,e)}>See the group</a></p>`)}
    ${t.length>qi&&i`<p>More groups are behind. <a href=${N("groups")}>See all groups</a></p>`}
  <//>`;function Fi({caller:e,scope:t}){let n=w(()=>dp(t),[t],le),o=w(async()=>t.includes("/")?null:Gt(t),[t],L),s=w(async()=>t?null:Nn(),[t],L),r=w(async()=>t?null:co(),[t],L);if(!n.data)return i`<${X} title="Overview" /><${k} of=${n} />`;let{total:a,topicCount:c,groups:l,behind:d,gaps:u}=n.data,p=pp(n.data,o.data,s.data),f=r.data?.damaged??[],m=r.data?.recorded.filter($=>Date.now()-$.recordedMs<up)??[],h=[n,o,s,r].every($=>$.data!==void 0&&!$.error)&&!u.length,g=s.data?.rows.filter($=>$.up).length;
return i`
    <${X} title="Overview" about="${t&&`${t} in `}${t?"region":"Region"} ${e.region}, Meridian ${e.version}">
      ${d.length>0?x("warn","Consumers are behind"):h&&!p.length&&!f.length&&x("good","Healthy")}
    <//>
    <${k} of=${{...n,error:n.error??o.error??s.error??r.error}} />
    <${lo} damaged=${f} recorded=${m} />
    ${p.map(([$,S,y])=>i`<${v} tone=${$}>${S} <a href=${N(y)}>See ${y}</a><//>`)}
    ${d.length>0&&i`<${mp} caller=${e} rows=${d} />`}
    <div class="tiles">
      <${K} label="Topics" value=${_(c)} about="${_(a.loaded)} loaded" />
      <${K} label="Producers" value=${_(a.producers)} />
      <${K} label="Consumers" value=${_(a.consumers)} about=${C(a.subscriptions,"group")} />
      <${K} label="Storage" value=${A(a.stored)} about="in loaded topics" />
      ${s.data&&i`<${K} label="Nodes up" value="${g} of ${s.data.rows.length}" />`}
      ${o.data?.links.length?i`<${K} label="Replication backlog" value=${_(o.data.unreplicated.messages)} about="RPO ${H(o.data.unreplicated.ageMs)}" />`:null}
    </div>
    <${Ge} scope=${t} />
    <${Q} title="Groups by lag" tools=${i`<a href=${N("groups")}>All groups</a>`}>
      <${E} columns=${Qn(e)} rows=${l.slice(0,cp)} id=${We} empty="No loaded topic has a group." />
    <//>
    ${o.data?.links.length?i`
      <${Q} title="Regions" tools=${i`<a href=${N("regions")}>Details</a>`}>
        <${uo} own=${e.region} links=${o.data.links} />
      <//>`:null}`}var xs=e=>e.split("/")[0];async function fp(e,t,n){let o=n?[]:e.namespaces,s=e.isOperator?await b("admin/v2/tenants"):[...new Set([...e.tenants,...o.map(xs)])],r=[xs(t),"public"].find(l=>s.includes(l))??s.at(0),a=r&&ht(e,r)?await b(`admin/v2/namespaces${F(r)}`):o.filter(l=>xs(l)===r),c=[t,`${r}/default`].find(l=>a.includes(l))??a.at(0);return{tenants:s,tenant:r,namespaces:a,closest:c}}var Ts=(e,t,n,o,s=!0)=>function({caller:a,scope:c,query:l}){let d=l.get("name")??"",u=/^[^/]*[^/.][^/]*\/[^/]*[^/.][^/]*$/.
test(d)?d:"",p=te.get("namespace"),f=d||(!c||`${p}/`.startsWith(`${c}/`)?p:c),m=w(()=>fp(a,f,s),[e,d]),{tenants:h=[],tenant:g,namespaces:$=[],closest:S}=m.data??{};ue(()=>{u?te.set("namespace",u):S&&U({name:S})},[u,S]);let y=B(O=>location.hash=N(e,{name:O}));return i`
      <${X} title=${t} about=${u&&i`${n} in <a href=${N("namespace",{name:d})}>${u}</a>`}>
        ${h.length>1&&i`<select aria-label="Tenant" value=${g} onChange=${y}>${h.map(O=>i`<option value=${O}>${O}</option>`)}</select>`}
        ${$.length>0&&i`<select aria-label="Namespace" value=${u} onChange=${y}>${$.map(O=>i`<option value=${O}>${O}</option>`)}</select>`}
      <//>
      ${(!u||m.error)&&i`<${k} of=${m} />`}
      ${!u&&m.data&&!S&&i`<p class="empty">This tenant has no namespace.</p>`}
      ${u&&i`<section class="panel"><${o} caller=${a} namespace=${u} query=${l} /></section>`}`},ji=Ts("kafka","Kafka","Consumer groups and share groups",to,!1),Vi=Ts("mqtt","MQTT","Sessions and retained messages",oo),Wi=Ts("amqp","AMQP","Queues, exchanges and bindings",Jn);function $p({connection:e}){let t=e.gateways?.map(({node:n,isUp:o})=>`node ${n}${o?"":" (not connected)"}`);return t&&i`<p class="dim">Gateways: ${t.join(", ")}</p>`}var hp=[{title:"To region",kind:"strong",cell:e=>e.name},{title:"State",kind:"wide",cell:e=>i`${x(an(e),e.state)}${e.advice&&i`<p class="dim">${e.advice}</p>`}${$p(e)}`},{title:"Replication backlog",kind:"number extra",cell:vs},{title:"Bytes",kind:"number extra",cell:e=>A(e.lag.bytes)}],gp=[{title:"Topic",kind:"wide",cell:e=>i`${me(
e.name)}${e.trouble&&i`<p class="dim">${e.trouble}</p>`}`},{title:"To region",cell:e=>e.region},{title:"Messages",kind:"number",cell:e=>_(e.messages)},{title:"Age",kind:"number extra",cell:e=>H(e.ageMs)}];function Gi({home:e,obstacles:t={}}){let n=Object.entries(t).map(([o,s])=>{let r=s.every(({severity:c})=>c==="notice"),a=s.map(({what:c,remedy:l})=>i`<p class="dim">${c}: ${l}</p>`);return i`<div>${r?x("good",`${o}: no known obstacle`):x("warn",`${o}: not ready`)}${a}</div>`});return i`${n}<p class="dim">${e?.
protected?"Protected":"Not protected"}</p>`}var bp=[{title:"Namespace",cell:e=>Qt(e.name)},{title:"State",kind:"third",cell:({auto:e,isFenced:t})=>i`
      ${x(fs[e.state].tone,fs[e.state].label)}<p class="dim">${ai(e)}</p>
      ${t&&i`${x("bad","This node is fenced")}<p class="dim">It has no lease from a majority of the voters, so it does not serve this namespace.</p>`}`},{title:"Standby regions",kind:"third",cell:e=>e.verdicts?.map(ii).map(({tone:t,label:n,reason:o})=>i`<div>${x(t,n)}${o&&i`<p class="dim">${o}</p>`}</div>`)},{title:"Last election",kind:"third",cell:({auto:{last_election:e}})=>e?i`${ci(e)}<p class="dim">${ie(e.at_ms)}</p>`:i`<span class="dim">None</span>`}];function Hi({caller:e,scope:t,query:n}){
let o=n.get("search")??"",s=w(()=>Gt(t),[t],le),r=w(async()=>o?Gt(t,o):null,[t,o],le),a=i`<${X} title="Regions" about="Replication from ${e.region} to other regions. For the opposite direction, open that region's console." />`;if(!s.data)return i`${a}<${k} of=${s} />`;let{links:c,unreplicated:l,localNamespaces:d}=s.data,{namespaces:u,hasMore:p}=r.data??s.data,f=c.flatMap(y=>y.laggingTopics.map(O=>({...O,region:y.name}))),m=u.flatMap(y=>y.home?.auto_failover?{...y,auto:y.home.auto_failover}:[]),h=[
{title:"Namespace",kind:"half",cell:y=>i`${Qt(y.name)}
        <div class="phone"><p><span class="dim">Primary:</span> ${zt(y.home)}</p>${Gi(y)}</div>`},{title:"Regions",kind:"extra",cell:y=>y.regions.join(", ")},{title:"Primary region",kind:"extra",cell:y=>zt(y.home)},{title:"Standby regions",kind:"half extra",cell:Gi},{title:"Last changed",kind:"extra",cell:({home:y})=>y?.changed_ms&&`${J(y.changed_ms)}${y.by?` by ${y.by}`:""}`}],g=y=>i`<${no} caller=${e} namespace=${y} />`;e.isOperator&&h.push({title:"Actions",kind:"actions",cell:g});let $=c.filter(
({name:y,connection:O})=>!O.isUp&&O.isNeeded&&u.some(M=>M.home?.home===y)),S=l.messages?`${C(l.messages,"message")} would be lost`:"no messages would be lost";return i`
    ${a}<${k} of=${s} />
    ${$.map(({name:y})=>i`<${v} tone="bad">There is no connection to the primary region ${y}. If it is lost, a super user can fail its namespaces over below.<//>`)}
    ${c.length>0&&i`<${v} tone=${l.messages&&c.some(y=>!y.isWell)?"warn":"idle"}>
      <strong>RPO ${H(l.ageMs)}.</strong> If ${e.region} failed now, ${S}.${d>0&&` This excludes ${C(d,"namespace")} without replication.`}<//>`}
    <${Q} title="Links">
      <${uo} own=${e.region} links=${c} />
      <${E} columns=${hp} rows=${c} empty=${i`No other region is registered: connect one with <code>meridian geo connect</code>.`} />
    <//>
    <${Q} title="Replicated namespaces" tools=${i`<${ve} label="Search namespaces" value=${o} />`}>
      <${E} columns=${h} rows=${u} id=${y=>y.name} empty=${o?"No namespace matches.":"No namespace is replicated."} />
      ${p&&i`<footer><span class="dim">Showing the first ${u.length}. Search to see the others.</span></footer>`}
    <//>
    ${m.length>0&&i`<${Q} title="Automatic failover">
      <${E} columns=${bp} rows=${m} id=${y=>y.name} />
    <//>`}
    ${f.length>0&&i`<${Q} title="Largest replication backlogs">
      <${E} columns=${gp} rows=${f.sort((y,O)=>O.messages-y.messages)} />
    <//>`}`}var yp=1e3,Qi=500,_p=31e4,zi=e=>e&&typeof e=="object"?On(e):e;function wp(e){if(e===null)return i`<span class="dim">NULL</span>`;let t=String(zi(e));return t.length>Qi?`${t.slice(0,Qi)}\u2026`:t}function Sp({columns:e,rows:t,truncated:n,elapsedMs:o,warnings:s}){let r=e.map(({name:l,type:d},u)=>({title:l,kind:/^(smallint|integer|bigint|real|double|numeric)/.test(d)?"number":void 0,cell:p=>wp(p[u])})),a=()=>[e.map(l=>l.name),...t.map(l=>l.map(zi))],c=i`<span class="dim">${C(t.length,"row")} in ${_(
o)} ms</span><${xe} name="query" rows=${a} />`;return i`
    <${Q} title="Result" tools=${c}>
      ${s?.map(l=>i`<${v} tone="warn">${l}<//>`)}
      ${n&&i`<${v} tone="warn">These are the first ${_(t.length)} rows. Use <code>meridian sql</code> for more.<//>`}
      <${E} columns=${r} rows=${t} empty="No rows." />
    <//>`}function kp(e){e.key==="Enter"&&(e.ctrlKey||e.metaKey)&&e.currentTarget.requestSubmit()}function Ki({scope:e,query:t}){let[{isBusy:n,result:o,error:s},r]=T({}),a=oe(new AbortController),c=()=>a.current.abort();ue(()=>c,[]);let l=fe(async u=>{if(n)return;let[p,f]=[String(u.get("statement")),String(u.get("namespace")).trim()];U({statement:p,namespace:f}),r({isBusy:!0});let{signal:m}=a.current=new AbortController,h={query:p,namespace:f,maxRows:yp};try{r({result:await b("admin/v2/sql",{method:"\
POST",body:h,timeMs:_p,isExact:!0,signal:m})})}catch(g){r(m.aborted?{}:{error:re(g)})}}),d=t.get("namespace")??(e?.includes("/")?e:`${e||"public"}/default`);return i`
    <${X} title="SQL" about="Read-only queries over the topics that you may consume. Ctrl+Enter runs the statement." />
    <section class="panel">
      <form class="filters" onSubmit=${l} onKeyDown=${kp}>
        <textarea name="statement" aria-label="Statement" rows="6" required ...${P} defaultValue=${t.get("statement")??"show tables"}></textarea>
        <label>Default namespace<input name="namespace" required ...${P} defaultValue=${d} /></label>
        <button class="primary" disabled=${n}>${n?"Running\u2026":"Run"}</button>
        ${n&&i`<button type="button" onClick=${c}>Cancel</button>`}
      </form>
    </section>
    ${s&&i`<${v} tone="bad"><p class="output">${s}</p><//>`}
    ${o&&i`<${Sp} ...${o} />`}`}var vp=20,Zi=15e3,Xi="time node result role original claimed peer operation object request code reason repeated".split(" "),Ji=e=>i`<bdi>${e.original??e.role??e.claimed??"\u2013"}</bdi>`,Yi=e=>ie(Date.parse(e.time)).slice(0,19),xp=[{title:"Time",kind:"extra",cell:Yi},{title:"Operation",kind:"wide",cell:e=>i`
      <strong>${e.operation??"Login"}</strong> <bdi>${e.object}</bdi>
      <p class="dim"><bdi>${e.reason??e.request}</bdi></p>
      <p class="phone dim">${Yi(e)} ${Ji(e)}</p>`},{title:"Caller",kind:"extra",cell:e=>i`${Ji(e)}<p class="dim">${e.peer}</p>`},{title:"Result",cell:({result:e,repeated:t})=>x(e==="allowed"?"good":"bad",t?`${e} \xD7${_(t)}`:e)}];function ec({path:e}){let[{kind:t,cursors:n},o]=T({kind:"",cursors:[""]}),s=`${e}/audit?limit=${vp}&kind=${t}&before=${n[0]}`,r=w(()=>b(s),[s],n[0]?void 0:Zi),{events:a=[],hasMore:c,gaps:l}=r.data??{},d=i`
    <select aria-label="Kind of event" value=${t} onChange=${B(u=>o({kind:u,cursors:[""]}))}>
      <option value="">All events</option><option value="changes">Changes</option><option value="refusals">Refusals</option>
    </select>
    <${xe} name="audit" rows=${()=>[Xi,...a.map(u=>Xi.map(p=>u[p]))]} />`;return i`
    <${Q} title="Audit log" tools=${d}>
      <${k} of=${{data:r.data&&{},error:r.error}} />
      ${l?.map(u=>i`<${v} tone="warn">The events of node ${u.node} are missing: ${u.reason}.<//>`)}
      ${r.data&&i`<${E} columns=${xp} rows=${a} empty="No events." />`}
      <footer>
        <span class="dim">Newest first</span>
        <button disabled=${!n[0]} onClick=${()=>o({kind:t,cursors:n.slice(1)})}>Newer</button>
        <button disabled=${!c} onClick=${()=>o({kind:t,cursors:[a[a.length-1].id,...n]})}>Older</button>
      </footer>
    <//>`}var Tp=[{title:"Series",kind:"wide",cell:e=>i`<strong>${e[1]}</strong><p class="dim"><bdi>${e[2]}</bdi></p>`},{title:"Value",kind:"number",cell:e=>G(Number(e[3]))}];function tc({path:e}){let[t,n]=T(""),s=w(async()=>{let c=String(await b(`${e}/metrics`,{isText:!0}));return{gaps:[...c.matchAll(/^# Node (\d+) is missing: (.*)$/gm)].map(([,u,p])=>({node:Number(u),reason:`Reason: ${p}.`})),series:[...c.matchAll(/^(\w+)\{(.*)\} (\S+)$/gm)]}},[e],Zi),r=s.data?.series.filter(([c])=>c.includes(
t.trim())),a=i`<input class="filter" aria-label="Filter" placeholder="Name or label contains" ...${P} value=${t} onInput=${B(n)} />`;return i`
    <${Q} title="Metrics" tools=${a}>
      <${k} of=${s} />
      ${r&&i`<${E} columns=${Tp} rows=${r} empty="No series match." />`}
      <footer><span class="dim">Prometheus can scrape <code>/${e}/metrics</code> with an admin's credentials.</span></footer>
    <//>`}var po=[{key:"publishMessages",title:"Publish messages",scale:ne},{key:"publishBytes",title:"Publish bytes",scale:ge},{key:"dispatchMessages",title:"Dispatch messages",scale:ne},{key:"dispatchBytes",title:"Dispatch bytes",scale:ge}],Es=(e,{key:t,scale:n})=>t in e?De(e[t],n):"";function nc({path:e,role:t,rates:n={},onClose:o}){let s=async a=>{let c=u=>String(a.get(u)).trim(),l=po.filter(u=>c(u.key)!==Es(n,u));if(!t&&!l.length)throw new Error("Enter at least one rate.");let d=l.map(({key:u,scale:p})=>[
u,c(u)?Pe(c(u),p):null]);await b(e,{method:"POST",body:{[t??c("role")]:Object.fromEntries(d)}})},r=a=>i`<${I} label=${a.title}><input name=${a.key} defaultValue=${Es(n,a)} ...${P} /><//>`;return i`
    <${q} title="Quota of a role" verb="Save" run=${s} onClose=${o}>
      <${I} label="Role" hint="* sets the default for each role.">
        <input name="role" defaultValue=${t} readonly=${!!t} required ...${P} />
      <//>
      <div class="pair">${po.slice(0,2).map(r)}</div>
      <div class="pair">${po.slice(2).map(r)}</div>
      <p class="dim">Per second, such as 500 or 2 MiB. Clear a field to remove its limit.</p>
    <//>`}function oc({tenant:e,quotas:t={},reload:n}){let o=`admin/v2/tenants/${encodeURIComponent(e)}/roleQuotas`,{dialog:s,open:r}=R(n),a=[{title:"Role",kind:"half",cell:([c])=>i`<bdi class="strong">${c==="*"?"* (default)":c}</bdi>`},{title:"Limits",kind:"half",cell:([,c])=>po.filter(({key:l})=>l in c).map(l=>i`<p>${l.title}: ${Es(c,l)}/s</p>`)},{title:"Actions",kind:"actions",cell:([c,l])=>i`<button aria-label="Edit the quota of ${c}" onClick=${()=>r(nc,{path:o,role:c,rates:l})}>Edit</button>`}];
return i`
    <${Q} title="Limits per role" tools=${i`<button onClick=${()=>r(nc,{path:o})}>Limit a role…</button>`}>
      <${E} columns=${a} rows=${Object.entries(t)} empty="No role has a quota of its own." />
      ${s}
    <//>`}var mo=(e,t,n)=>[{label:`${e}, messages/s`,key:t,half:`${n}ThrottlingRateInMsg`,scale:ne},{label:`${e}, bytes/s`,key:t,half:`${n}ThrottlingRateInByte`,scale:ge}],Os=[...mo("Publish","publishRate","publish"),...mo("Dispatch","dispatchRate","dispatch"),{label:"Topics and partitions",key:"maxTopics",scale:ne,allowsZero:!0},{label:"Storage",key:"maxStoredBytes",scale:ge},{label:"Connections",key:"maxConnections",scale:ne,allowsZero:!0},{label:"Memory per node",key:"maxMemoryBytes",scale:ge}],fo=[{label:"\
Producers",key:"maxProducers",scale:ne,allowsZero:!0},{label:"Consumers",key:"maxConsumers",scale:ne,allowsZero:!0},...mo("Each producer","producerPublishRate","publish"),...mo("Replication","replicationRate","dispatch"),{label:"Burst allowance",key:"publishBurstSeconds",scale:he,step:1e3},{label:"Message size",key:"maxMessageSize",scale:ge},{label:"Subscriptions per topic",key:"maxSubscriptionsPerTopic",scale:ne},{label:"Unacked per subscription",key:"maxUnackedMessagesPerSubscription",scale:ne},
{label:"Lookups/s",key:"lookupRate",scale:ne},{label:"Connects/s",key:"connectionRate",scale:ne},{label:"Admin requests/s",key:"adminRate",scale:ne},{label:"Share weight",key:"shareWeight",scale:ne},{label:"Users",key:"maxUsers",scale:ne},{label:"ACLs",key:"maxAcls",scale:ne},{label:"Function CPU, millicores",key:"maxFunctionCpuMillis",scale:ne},{label:"Function memory",key:"maxFunctionMemoryBytes",scale:ge},{label:"SQL memory",key:"maxSqlMemoryBytes",scale:ge},{label:"SQL time",key:"maxSqlSecon\
ds",scale:he,step:1e3},{label:"SQL queries at once",key:"maxSqlQueries",scale:ne}];function $o(e,{key:t,half:n,scale:o,step:s}){let r=n?e[t]?.[n]:e[t];return r>=(n?1:0)?De(s?Number(r)*s:r,o):""}function Ep(e,{label:t,scale:n,step:o,allowsZero:s}){if(!e)return null;try{let r=Pe(e,n,o);if(!r&&!s)throw new Error("0 is too small. Clear the field to remove the quota.");return r}catch(r){throw new Error(`${t}: ${r.message}`,{cause:r})}}function sc(e,t,n){let o={...e};for(let s of[...Os,...fo]){let r=n(
s.label).trim();if(r===$o(t,s))continue;let a=Ep(r,s);o[s.key]=s.half?{...o[s.key],[s.half]:a??-1}:a}return o}var Cs=e=>`admin/v2/tenants${F(e)}`,Ms=e=>b(Cs(e),{isExact:!0});async function rc(e,t){await b(Cs(e),{method:"POST",body:{...t(await Ms(e)),roleQuotas:void 0}})}var ac=()=>b("admin/v2/clusters"),ic=({roles:e,regions:t,chosen:n})=>i`
  <${I} label="Admin roles" hint="One per line. They manage the tenant's namespaces, users and permissions. The user NAME has the role TENANT.NAME.">
    <textarea name="roles" rows="2" defaultValue=${e.join(`
`)} ...${P} />
  <//>
  <div role="group" aria-label="Regions">
    Regions
    <div class="checks">
      ${t.map(o=>i`<label class="check" key=${o}><input type="checkbox" name="region" value=${o} defaultChecked=${n.includes(o)} />${o}</label>`)}
    </div>
    <small class="dim">The regions that its namespaces may use.</small>
  </div>`;function cc(e){let t=e.getAll("region");if(!t.length)throw new Error("Select at least one region.");return{adminRoles:String(e.get("roles")).split(`
`).map(o=>o.trim()).filter(Boolean),allowedClusters:t}}function lc({caller:e,onClose:t}){let n=w(ac,[]),o=async s=>{let[r,a]=[Yn(s),cc(s)];if(await b(Cs(r),{method:"PUT",body:a}),s.has("namespace")){let c=a.allowedClusters.includes(e.region)?e.region:a.allowedClusters[0],l=`admin/v2/namespaces${F(r)}/default`;await b(l,{method:"PUT",body:{replication_clusters:[c]}}).catch(d=>{throw new Error(`The tenant was created, but its namespace was not: ${re(d)}`)})}location.hash=N("tenant",{name:r})};return i`
    <${q} title="Create tenant" verb="Create" isReady=${!!n.data} run=${o} onClose=${t}>
      <${I} label="Tenant name" hint="Letters, digits and - = : . _"><input name="name" required autofocus ...${P} /><//>
      <${k} of=${n} />
      ${n.data&&i`<${ic} roles=${[]} regions=${n.data} chosen=${n.data} />`}
      <label class="check"><input type="checkbox" name="namespace" defaultChecked />Create the namespace “default”</label>
    <//>`}function uc({name:e,onClose:t}){let n=w(()=>Promise.all([Ms(e),ac()]),[e]),[o,s=[]]=n.data??[];return i`
    <${q} title="Admins and regions of ${e}" verb="Save" isReady=${!!o} run=${a=>rc(e,c=>({...c,...cc(a)}))} onClose=${t}>
      <${k} of=${n} />
      ${o&&i`<${ic} roles=${o.adminRoles} regions=${[...new Set([...s,...o.allowedClusters])]} chosen=${o.allowedClusters} />`}
    <//>`}function dc({name:e,onClose:t}){let n=w(()=>Ms(e),[e]),o=n.data??{},s=a=>rc(e,c=>sc(c,o,l=>String(a.get(l)))),r=a=>i`<${I} label=${a.label}><input name=${a.label} defaultValue=${$o(o,a)} placeholder="Not set" ...${P} /><//>`;return i`
    <${q} title="Quotas of ${e}" verb="Save" isReady=${!!n.data} run=${s} onClose=${t}>
      <${k} of=${n} />
      ${n.data&&i`
        <p class="dim">Enter values such as 5000 or 10 GiB. Clear a field to remove its quota.</p>
        <div class="pair">${Os.map(r)}</div>
        <details open=${fo.some(a=>$o(o,a))}>
          <summary>More quotas</summary>
          <div class="pair">${fo.map(r)}</div>
        </details>`}
    <//>`}var pc=["rateIn","rateOut","backlog","stored","producers","consumers"],mc=e=>e.value?e.used/e.value:1,Ns=({used:e,value:t,unit:n})=>_t(e,t,n.startsWith("bytes")?`${A(e)} of ${A(t)}${n.slice(5)}`:`${_(e)} of ${_(t)} ${n}`);async function Ps(e){let[{byNode:t,gaps:n},{byNamespace:o}]=await Promise.all([Ee(e,"tenants"),Ve(e)]),s=new Map;for(let[a,c]of Object.entries(o)){let[l]=a.split("/");s.set(l,(s.get(l)??0)+c)}let r=[...gt([...t.values()].map(a=>a.tenants))].map(([a,c])=>{let l=c.map(u=>u.throttling),
d=l.flatMap(u=>u.throttles).filter(u=>u.active);return{name:a,topicCount:s.get(a)??0,total:bt(c.map(u=>u.total)),isSuspended:l[0].suspended,quotas:oa(l).sort((u,p)=>mc(p)-mc(u)),throttles:d,throttledBy:[...new Set(d.map(u=>u.limit))]}});return{gaps:n,byNamespace:o,rows:r.sort((a,c)=>c.throttledBy.length-a.throttledBy.length||Me(a,c))}}function As({isSuspended:e,throttledBy:t,quotas:n}){return e?x("bad","Suspended"):t.length?x("warn",`Throttled: ${t.join(", ")}`):n.some(o=>o.near)?x("warn","Near \
quota"):x("good","OK")}function Op({quotas:e,throttles:t}){let n=e.find(o=>!t.length||t.some(({limit:s})=>s===o.limit&&o.near));return n?Ns(n):t.length?`${t[0].value} (${t[0].owner})`:i`<span class="dim">No quota</span>`}var Cp=[{title:"Tenant",kind:"wide",cell:e=>i`<a class="name" href=${N("tenant",{name:e.name})}>${e.name}</a>`},{title:"State",cell:As},{title:"Closest limit",kind:"extra",cell:Op},{title:"Topics",kind:"number extra",cell:e=>_(e.topicCount)},{title:"In/s",kind:"number",cell:e=>G(
e.total.rateIn)},{title:"Out/s",kind:"number extra",cell:e=>G(e.total.rateOut)},{title:"Backlog",kind:"number extra",cell:e=>_(e.total.backlog)},{title:"Storage",kind:"number extra",cell:e=>A(e.total.stored)}];function fc({caller:e,scope:t,query:n}){let{dialog:o,open:s}=R(),r=n.get("search")??"",a=w(()=>Ps(t),[t],L),c=a.data?.rows.filter(d=>d.name.toLowerCase().includes(r.trim().toLowerCase())),l=()=>[["tenant","topics","bites",...pc],...(c??[]).map(d=>[d.name,d.topicCount,d.throttledBy.join(" "),
...pc.map(u=>d.total[u])])];return i`
    <${X} title="Tenants" about=${a.data&&`${C(a.data.rows.length,"tenant")}. Rates, backlogs and storage cover loaded topics.`}>
      <${ve} label="Search tenants" value=${r} /><${xe} name="tenants" rows=${l} />
      ${e.isOperator&&i`<button class="primary" onClick=${()=>s(lc,{caller:e})}>Create tenant…</button>`}
    <//>
    ${o}
    <${k} of=${a} />
    ${c&&i`<section class="panel">
      <${E} columns=${Cp} rows=${c} id=${d=>d.name} empty="No tenant matches." />
    </section>`}`}var $c=20,Mp=2**32-1,Rs;function bc(){let[[e,...t],n]=T([]);return Se(()=>{Rs=o=>setTimeout(()=>n(s=>[...s,o]))},[]),e&&i`<${Np} key=${e.secret} ...${e} onClose=${()=>n(t)} />`}function Np({role:e,secret:t,onClose:n}){let[o,s]=T(""),r=oe(null);return i`
    <${ot} title="New secret" onClose=${n}>
      <${v} tone="warn">Copy the secret now: it is shown only once.<//>
      <dl>
        <dt>Role</dt><dd><code>${e}</code></dd>
        <dt>Secret</dt><dd><code ref=${r}>${t}</code></dd>
      </dl>
      <p class="dim">Clients use it as a token or a password. Grant the role access in the Permissions tab of a namespace or topic.</p>
      <footer>
        <p class="dim" role="status">${o}</p>
        <button class="primary" onClick=${async()=>{try{await navigator.clipboard.writeText(t),s("Copied.")}catch{r.current&&getSelection()?.selectAllChildren(r.current),s(document.execCommand("copy")?"Copied.":"The browser refused. Copy the selected text yourself.")}}}>Copy secret</button>
        <button onClick=${st}>Close</button>
      </footer>
    <//>`}function Ls(e,t){let n=String(e.get(t)).trim();if(!n)return;let o=Pe(n,he,1e3);if(o>Mp)throw new Error(`\u201C${n}\u201D is too large.`);return o}var yc=e=>i`
  <${I} label="Expires in" hint="A duration such as 12 h or 90 d. If empty, the new secret never expires.">
    <input name="expiry" ...${P} defaultValue=${e} />
  <//>`;function Pp({path:e,tenant:t,onClose:n}){return i`
    <${q} title="Create a user" verb="Create" run=${async s=>{let r=String(s.get("name")).trim();if(!/^[\w-]{1,64}$/.test(r))throw new Error("A name has 1 to 64 ASCII letters, digits, \u201C-\u201D and \u201C_\u201D.");let a={expiresInSeconds:Ls(s,"expiry")};Rs(await b(`${e}/${r}`,{method:"PUT",body:a}))}} onClose=${n}>
      <${I} label="Name" hint="The user's role is ${t}.NAME."><input name="name" ...${P} required /><//>
      ${yc("")}
    <//>`}function Ap({path:e,user:t,isCaller:n,onClose:o}){let s=async l=>{let d={overlapSeconds:Ls(l,"overlap"),expiresInSeconds:Ls(l,"expiry")};Rs(await b(`${e}/rotate`,{method:"POST",body:d}))},[{createdAt:r,expiresAt:a}]=t.secrets,c=Math.round(((a??0)-r)/1e3)*1e3;return i`
    <${q} title="Rotate the secret of ${t.role}" verb="Rotate" run=${s} onClose=${o}>
      ${n&&i`<${v} tone="warn">You are logged in as this user. After the overlap, log in with the new secret.<//>`}
      <${I} label="Overlap" hint="How long the earlier secrets stay valid. For a leaked secret, enter 0: their clients are disconnected.">
        <input name="overlap" ...${P} defaultValue="1 d" required />
      <//>
      ${yc(c>0?De(c,he):"")}
    <//>`}function Lp({path:e,user:t,isCaller:n,onClose:o}){let s=()=>b(e,{method:"DELETE"}).then(()=>`The user ${t.role} was deleted.`);return i`
    <${j} title="Delete the user ${t.role}" verb="Delete" name=${t.name} run=${s} onClose=${o}>
      ${n&&i`<${v} tone="warn">You are logged in as this user, so your session ends.<//>`}
      <p>Its secrets stop working and its clients are disconnected. The grants of its role remain, and apply to a later user of this name.</p>
    <//>`}function hc({expiresAt:e,isValid:t}){let n=e?ie(e).slice(0,16):"";return t?x("good",n?`Expires ${n}`:"Never expires"):x("bad",`Expired ${n}`)}var gc=({lastUsedAt:e})=>J(e??0),Rp=[{title:"Role",kind:"half",cell:({role:e,secrets:t})=>i`
      <bdi class="strong">${e}</bdi>
      ${t.map(n=>i`<p class="phone dim">${hc(n)}<br />Last used: ${gc(n)}</p>`)}`},{title:"Created by",kind:"half extra",cell:e=>i`<bdi>${e.createdBy||"\u2013"}</bdi>`},{title:"Secrets, newest first",kind:"extra",cell:e=>e.secrets.map(t=>i`<p>${hc(t)}</p>`)},{title:"Last used",kind:"extra",cell:e=>e.secrets.map(t=>i`<p>${gc(t)}</p>`)}];function _c({tenant:e,callerRole:t,after:n}){let o=`admin/v2/meridian/users/${encodeURIComponent(e)}`,r=w(()=>b(`${o}?limit=${$c}&after=${encodeURIComponent(n)}`).
catch(S=>{if(S instanceof W&&S.kind==="unknownPath")return null;throw S}),[o,n],L),{dialog:a,open:c}=R(r.reload),l=oe(new Map).current,d=oe(r.data);if((r.data!==void 0||r.error)&&(d.current=r.data),!d.current&&!r.error&&!a)return null;let{users:u,hasMore:p,total:f}=d.current??{},m=()=>{r.data&&(l.set(u.at(-1).name,n),U({after:u.at(-1).name}))},h=S=>{let y={path:`${o}/${encodeURIComponent(S.name)}`,user:S,isCaller:S.role===t};return Object.entries({Rotate:Ap,Delete:Lp}).map(([O,M])=>i`<button aria-label="${O} ${S.
role}" onClick=${()=>c(M,y)}>${O}</button>`)},g=[...Rp,{title:"Actions",kind:"actions",cell:h}],$=n?"No more users.":"No users yet. Create one to give an application its own credentials.";return i`
    <${Q} title="Users" tools=${i`<button onClick=${()=>c(Pp,{path:o,tenant:e})}>Create user…</button>`}>
      ${r.error&&i`<${k} of=${r} />`}
      ${u&&i`<${E} columns=${g} rows=${u} id=${S=>S.name} empty=${$} />`}
      ${(n||p||f>$c)&&i`
        <footer>
          <span class="dim">${u&&C(f,"user")}</span>
          <button disabled=${!n} onClick=${()=>U({after:l.get(n)??""})}>${!n||l.has(n)?"Previous":"First"}</button>
          <button disabled=${!p} onClick=${m}>Next</button>
        </footer>`}
      ${a}
    <//>`}var Ip=[{title:"Namespace",kind:"wide",cell:e=>Qt(e.name)},{title:"Topics",kind:"number",cell:e=>_(e.topics)}],Dp=[{title:"Quota",cell:e=>e.limit},{title:"Usage",kind:"wide",cell:Ns}],Bp=[{title:"Limit",kind:"wide",cell:e=>i`<strong>${e.limit}</strong> of ${e.owner}: ${e.value}<p class="dim">${e.remedy}</p>`},{title:"State",cell:e=>e.active?x("warn","Throttled"):x("idle","Ended")},{title:"Node",kind:"number extra",cell:e=>e.node},{title:"Since",kind:"extra",cell:e=>J(e.since)},{title:"Events",kind:"\
number extra",cell:e=>_(e.times)},{title:"Longest wait",kind:"number extra",cell:e=>H(e.longestWaitMs)}],Up=[{title:"Node",cell:e=>i`${e.node} ${e.restricted&&x("bad","Restricted")}`},{title:"Used",kind:"half",cell:({usedBytes:e,limitBytes:t})=>t?_t(e,t,`${A(e)} of ${A(t)}`):A(e)},{title:"By kind",kind:"half extra",cell:e=>Object.entries(e.kinds).flatMap(([t,n])=>n?[`${t} ${A(n)}`]:[]).join(", ")}],cn=(e,t,n="")=>({title:e,kind:`number ${n}`,cell:o=>i`<span class="dim extra">${_(o[`msg${t}`]??0)} · </span>${A(
o[`bytes${t}`]??0)}`}),wc=[{title:"Namespace",kind:"wide",cell:e=>i`${e.namespace} ${e.deleted&&i`<span class="tag">deleted</span>`}`},cn("Published","In"),cn("Consumed","Out","extra"),cn("Delivered","Delivered","extra"),cn("From other regions","ReplicatedIn","extra"),cn("To other regions","ReplicatedOut","extra"),{title:"Storage",kind:"number",cell:e=>A(e.storedBytes)},{title:"Offloaded",kind:"number extra",cell:e=>A(e.offloadedBytes??0)},{title:"Tables",kind:"number extra",cell:e=>A(e.tableBytes??
0)},{title:"CPU time",kind:"number extra",cell:e=>H((e.cpuMicros??0)/1e3)}],qp=[{title:"Namespace",kind:"wide",cell:e=>e.deleted?wc[0].cell(e):i`<a href=${N("namespace",{name:e.namespace,tab:"functions"})}>${e.namespace}</a>`},{title:"Invocations",kind:"number",cell:e=>_(e.functionInvocations??0)},{title:"CPU time",kind:"number",cell:e=>H(e.functionCpuMs??0)},{title:"Memory, MiB-seconds",kind:"number extra",cell:e=>_(e.functionMemoryMibSeconds??0)}];function Fp({record:e,usage:t}){let[n,o]=[e.maxFunctionCpuMillis??
-1,e.maxFunctionMemoryBytes??-1],s=t.filter(a=>a.functionInvocations||a.functionMemoryMibSeconds);if(!s.length&&n<0&&o<0)return null;let r=`CPU quota: ${n<0?"none":C(n,"millicore")} \xB7 Memory quota: ${o<0?"none":A(o)}`;return i`<${Q} title="Functions" tools=${i`<span class="dim">${r}</span>`}>
    <${E} columns=${qp} rows=${s} empty="No usage recorded yet." />
  <//>`}function jp({name:e,record:t}){let o=w(()=>b(`admin/v2/tenants/${encodeURIComponent(e)}/usage`).catch(s=>{if(s instanceof W&&s.status===404)return null;throw s}),[e],L);return o.data?i`<${Q} title="Total usage">
    <${E} columns=${wc} rows=${o.data.namespaces} empty="No usage recorded yet." />
  <//>
  <${Fp} record=${t} usage=${o.data.namespaces} />`:o.error&&i`<${k} of=${o} />`}async function Vp(e){if(!/^[^/]*[^/.][^/]*$/.test(e))throw new Error(`\u201C${e}\u201D is not a tenant name.`);let t=`admin/v2/tenants/${encodeURIComponent(e)}`,[n,o,{byNode:s},{rows:r,gaps:a,byNamespace:c}]=await Promise.all([b(t),b(`admin/v2/namespaces/${encodeURIComponent(e)}`),ke(`${t}/throttling`),Ps(e)]),l=[...s].flatMap(([m,h])=>h.throttles.map(g=>({...g,node:m}))),d=o.map(m=>({name:m,topics:c[m]??0})),u=[...s].
flatMap(([m,h])=>h.memory?[{...h.memory,node:m}]:[]),{roleQuotas:p,...f}=n;return{record:f,roleQuotas:p,memory:u,namespaces:d,throttles:l,gaps:a,row:r.at(0)}}function Wp(e){return Array.isArray(e)?e.join(", ")||"none":typeof e=="object"&&e?Object.entries(e).map(t=>t.join(" ")).join(", "):String(e)}var Is=[{tab:"",title:"Summary"},{tab:"metrics",title:"Metrics",Tab:tc},{tab:"audit",title:"Audit log",Tab:ec}];function Sc({caller:e,query:t}){let n=t.get("name")??"",{tab:o,Tab:s}=Is.find(g=>g.tab===
t.get("tab"))??Is[0],r=w(async()=>s?void 0:Vp(n),[n,o],L),{record:a,roleQuotas:c,memory:l,namespaces:d,throttles:u,row:p}=r.data??{},{dialog:f,open:m}=R(r.reload),h=(g,$)=>e.isOperator&&i`<button onClick=${()=>m($,{name:n})}>${g}</button>`;return i`
    <${X} title=${n} about=${p&&As(p)}>
      <a class="button" href=${N("topics",{search:`${n}/`})}>View topics</a>
      <${eo} caller=${e} scope=${n} />
    <//>
    ${f}
    <${Ne} label="Tenant sections" view="tenant" name=${n} tabs=${Is} shown=${o} />
    ${s?i`<${s} path="admin/v2/tenants/${encodeURIComponent(n)}" />`:i`<${k} of=${r} />`}
    ${p&&i`
      <${Rn} total=${p.total} topicCount=${p.topicCount} />
      <${Ge} scope=${n} />
      <${Q} title="Namespaces"><${E} columns=${Ip} rows=${d} empty="No namespaces yet." /><//>
      <div class="columns">
        <${Q} title="Quotas" tools=${h("Edit quotas\u2026",dc)}>
          <${E} columns=${Dp} rows=${p.quotas} empty="No messaging quotas are set." />
        <//>
        <${Q} title="Configuration" tools=${h("Edit admins and regions\u2026",uc)}>
          <dl>${Object.entries(a).map(([g,$])=>i`<dt>${g}</dt><dd>${Wp($)}</dd>`)}</dl>
        <//>
      </div>
      <${_c} tenant=${n} callerRole=${e.role} after=${t.get("after")??""} />
      <${oc} tenant=${n} quotas=${c} reload=${r.reload} />
      <${Q} title="Throttling"><${E} columns=${Bp} rows=${u} empty="Not throttled in the last five minutes." /><//>
      <${jp} name=${n} record=${a} />
      <${Q} title="Memory"><${E} columns=${Up} rows=${l} empty="No node reports it." /><//>`}`}var Ds={rateIn:"messagesIn",rateOut:"messagesOut",throughputIn:"bytesIn",throughputOut:"bytesOut"},Gp=Object.keys(Ds);function Hp(e,t){let n=Gp.map(o=>{let s=t?e.total[Ds[o]]-t.total[Ds[o]]:-1,r=t?(e.takenAt-t.takenAt)/1e3:0;return[o,s>=0&&r>0?s/r:e.total[o]]});return Object.fromEntries(n)}var ho;function kc(e,t){let n=ho?.topic===e&&t.takenAt-ho.reading.takenAt<6e4?ho.reading:void 0;return ho={topic:e,reading:t},{...Hp(t,n),backlog:t.total.backlog}}var Qp=50;function zp({path:e,row:t,onClose:n}){let o=()=>b(`${e}/${t.messageId}`,{method:"DELETE"}).then(()=>"The message was cancelled.");return i`
    <${j} title="Cancel the delayed message" verb="Cancel delivery" name=${t.messageId} run=${o} onClose=${n}>
      <p>Shared and Key_Shared subscriptions never receive it. This cannot be undone.</p>
    <//>`}function Kp({path:e,row:t,onClose:n}){let o=async r=>{let a=Date.parse(String(r.get("time")));return await b(`${e}/${t.messageId}`,{method:"PUT",body:{deliverAt:a}}),`The message is due at ${ie(a)}.`},s=ie(t.deliverAt).replace(" ","T").replace(/\.\d+$/,"");return i`
    <${q} title="Reschedule message ${t.messageId}" verb="Reschedule" run=${o} onClose=${n}>
      <p>With a time in the past, the message is delivered now.</p>
      <label>Due time, in this browser's zone<input name="time" type="datetime-local" step="1" defaultValue=${s} required /></label>
    <//>`}function vc({topic:e,query:t,isAdmin:n}){let[o,s]=[`admin/v2/${D(e)}/delayedMessages`,t.get("after")??""],r=w(()=>b(`${o}?limit=${Qp}&after=${encodeURIComponent(s)}`),[o,s],L),{dialog:a,open:c}=R(r.reload),d=[{title:"Message ID",kind:"wide",cell:f=>f.messageId},{title:"Due at",kind:"extra",cell:f=>ie(f.deliverAt)},{title:"Due in",kind:"number",cell:f=>H(f.deliverAt-Date.now())},...n?[{title:"Actions",kind:"actions",cell:f=>Object.entries({Reschedule:Kp,Cancel:zp}).map(([m,h])=>i`
      <button aria-label="${m} ${f.messageId}" onClick=${()=>c(h,{path:o,row:f})}>${m}</button>`)}]:[]],{messages:u,next:p}=r.data??{};return i`
    <${k} of=${r} />
    ${u&&i`<${E} columns=${d} rows=${u} id=${f=>f.messageId} empty="No delayed messages." />`}
    ${(s||p)&&i`
      <footer>
        <button disabled=${!s} onClick=${()=>U({after:""})}>First page</button>
        <button disabled=${!p} onClick=${()=>U({after:p})}>Next page</button>
      </footer>`}
    ${a}`}var Xp={running:"good",starting:"warn",standby:"idle"};async function Jp(e){try{return{table:await b(e)}}catch(t){if(t instanceof W&&t.status===404)return{};throw t}}var xc=e=>N("sql",{statement:`select * from ${Xr(e)} limit 100`});function Yp({path:e,onClose:t}){return i`
    <${q} title="Enable the table" verb="Enable" run=${async o=>{await b(e,{method:"PUT",body:{mode:o.get("mode")}})}} onClose=${t}>
      <${I} label="Rows" hint="The table starts with the oldest message that the topic retains.">
        <select name="mode">
          <option value="append">One for each message</option>
          <option value="latest">The latest value of each key</option>
        </select>
      <//>
    <//>`}function Zp({path:e,name:t,onClose:n}){return i`
    <${j} title="Disable the table" verb="Disable" name=${t} run=${async s=>{await b(`${e}?purge=${s.has("purge")}`,{method:"DELETE"})}} onClose=${n}>
      <p>The table leaves the catalog, and SQL sees only the messages that the topic retains.</p>
      <div class="checks"><label><input type="checkbox" name="purge" /> Also delete its files</label></div>
    <//>`}function em({topic:e,table:t}){let n={State:x(Xp[t.state]??"bad",t.state),Table:t.table,Location:t.location,Mode:t.settings.mode,Rows:_(t.rows??0),"Undecodable messages":t.errorRows?i`<a href=${xc(`${e}__errors`)}>${_(t.errorRows)}</a>`:"0",Size:`${A(t.bytes??0)} in ${C(t.files??0,"file")}`,Backlog:typeof t.backlog=="number"?_(t.backlog):"\u2013","Last commit":J(t.lastCommitMs)};return i`
    ${t.error&&i`<${v} tone=${t.state==="standby"?"idle":"bad"}>${t.error}<//>`}
    ${t.warnings?.map(o=>i`<${v} tone="warn">${o}<//>`)}
    <dl>${Object.entries(n).map(([o,s])=>i`<dt>${o}</dt><dd>${s}</dd>`)}</dl>`}function Tc({topic:e,isAdmin:t}){let n=Z(e),[o,s]=[`admin/v2/${D(n)}/table`,V(n)?.local],r=w(()=>Jp(o),[o],le),{dialog:a,open:c}=R(r.reload);if(!r.data)return i`<${k} of=${r} />`;let{table:l}=r.data;return i`
    <header>
      <a href=${xc(n)}>Query with SQL</a>
      ${t&&i`<button onClick=${()=>c(l?Zp:Yp,{path:o,name:s})}>${l?"Disable":"Enable"}…</button>`}
    </header>
    <${k} of=${r} />
    ${l?i`<${em} topic=${n} table=${l} />`:i`<p class="empty">This topic has no Iceberg table. SQL reads the messages that it retains.</p>`}
    ${a}`}var tm=100,nm=1e5,om=2<<20,sm=new Set(["null","boolean","int","long","float","double","bytes","string"]),rm=new TextDecoder("utf-8",{fatal:!0,ignoreBOM:!0}),He=e=>Array.from(e,t=>t.toString(16).padStart(2,"0")).join(""),Qe=e=>Number.isSafeInteger(Number(e))?Number(e):String(e),un=e=>[6,7,8,9].map(t=>Number(e.toPrecision(t))).find(t=>Math.fround(t)===e)??e;function am(e,t){let n=BigInt.asIntN(e.length*8,BigInt(`0x0${He(e)}`)),o=String(n<0?-n:n).padStart(t+1,"0");return`${n<0?"-":""}${t?`${o.slice(
0,-t)}.${o.slice(-t)}`:o}`}function im({logicalType:e,scale:t=0},n){return n instanceof Uint8Array?e==="decimal"&&n.length<=64&&t<=200?am(n,t):`0x${He(n)}`:typeof n!="number"?n:e==="date"?$e(n*864e5).split("T")[0]:e==="timestamp-millis"?$e(n):e==="timestamp-micros"&&n>=0?$e(Math.floor(n/1e3)).replace("Z",`${String(n%1e3).padStart(3,"0")}Z`):Number.isFinite(n)?n:String(n)}function ln(e,t,n){if(Array.isArray(e))return e.forEach(s=>ln(s,t,n));if(typeof e!="object"||!e)return;if(e.name){let s=e.namespace??
t,r=e.name.includes(".")||!s?e.name:`${s}.${e.name}`;t=r.slice(0,Math.max(0,r.lastIndexOf("."))),n.set(r,{type:e,space:t})}let o=(e.fields??[]).map(s=>s.type);ln([e.type,e.items,e.values,...o],t,n)}var rt=class{#e=0;#t=0;spend(t,n){if(this.#t+=typeof n=="string"?n.length:0,t>tm||++this.#e>nm||this.#t>om)throw new Error("it has more values than are shown")}},Bs=class{at=0;budget=new rt;constructor(t,{named:n,spaces:o}){this.bytes=t,this.named=n,this.spaces=o}take(t){if(!(t>=0&&this.at+t<=this.bytes.
length))throw new Error("it ends too early");return this.bytes.slice(this.at,this.at+=t)}long(){for(let[t,n]=[0n,0n];n<70n;n+=7n){let[o]=this.take(1);if(t|=BigInt(o&127)<<n,o<128)return t>>1n^-(t&1n)}throw new Error("a number has no end")}choose(t){let n=Number(this.long());if(!(n in t))throw new Error(`there is no choice ${n}`);return t[n]}blocks(t){let n=[];for(let o=this.long();o!==0n;o=this.long()){o<0&&this.long();for(let s=Math.abs(Number(o));s>0;s--)n.push(t())}return n}read(t,n,o,s){if(this.
budget.spend(o,s),Array.isArray(t))return this.read(this.choose(t),n,o+1);if(typeof t!="string")return im(t,this.plain(t,this.spaces.get(t)??n,o+1));if(sm.has(t))return this.read({type:t},n,o);let r=this.named.get(`${n}.${t}`)??this.named.get(t);if(!r)throw new Error(`the schema has no type ${t}`);return this.read(r.type,n,o)}plain(t,n,o){let s=r=>this.read(r,n,o);switch(t.type){case"null":return null;case"boolean":return this.take(1)[0]!==0;case"int":case"long":return Qe(this.long());case"float":
return un(new DataView(this.take(4).buffer).getFloat32(0,!0));case"double":return new DataView(this.take(8).buffer).getFloat64(0,!0);case"bytes":return this.take(Number(this.long()));case"string":return rm.decode(this.take(Number(this.long())));case"fixed":return this.take(t.size);case"enum":{let r=this.choose(t.symbols);return this.budget.spend(o,r),r}case"array":return this.blocks(()=>s(t.items));case"map":return Object.fromEntries(this.blocks(()=>[s("string"),s(t.values)]));case"record":case"\
error":return Object.fromEntries(t.fields.map(r=>[r.name,this.read(r.type,n,o,r.name)]));default:return s(t.type)}}},at=e=>JSON.parse(e.replace(/("(?:[^"\\]|\\[^])*"?)|\/\/[^\n\r]*|\/\*[^]*?(?:\*\/|$)|^\ufeff|\0/g,(t,n)=>n??" ")),Ec=new WeakMap;function cm(e){let t=Ec.get(Object(e));if(!t){let n=new Map;ln(e,"",n),t={named:n,spaces:new Map([...n.values()].map(({type:o,space:s})=>[o,s]))},Ec.set(Object(e),t)}return t}function go(e,t){let n=new Bs(t,cm(e)),o=n.read(e,"",0);if(n.at<t.length)throw new Error(
"bytes are left over");return o}var Nc=new TextDecoder("utf-8",{fatal:!0,ignoreBOM:!0}),[Ae,dn,pn,bo]=[0,1,2,5],[Us,Pc,yo,Ac,_o,wo,ct,lt,So,Lc,Fs]=[1,2,3,4,5,8,9,11,12,13,14],lm=3n,Oc=1024,Ot=e=>new DataView(e.buffer,e.byteOffset,e.length),Cc=e=>Number.isFinite(e)?e:String(e),ko=e=>Qe(e>>1n^-(e&1n)),um={[Us]:[dn,e=>Cc(Ot(e).getFloat64(0,!0))],[Pc]:[bo,e=>Cc(un(Ot(e).getFloat32(0,!0)))],[yo]:[Ae,e=>Qe(BigInt.asIntN(64,e))],[Ac]:[Ae,Qe],[_o]:[Ae,e=>Number(BigInt.asIntN(32,e))],6:[dn,e=>Qe(Ot(e).getBigUint64(0,!0))],7:[bo,e=>Ot(e).
getUint32(0,!0)],[wo]:[Ae,e=>e!==0n],[ct]:[pn,e=>Nc.decode(e)],[So]:[pn,e=>`0x${He(e)}`],[Lc]:[Ae,e=>Number(BigInt.asUintN(32,e))],[Fs]:[Ae,e=>Number(BigInt.asIntN(32,e))],15:[bo,e=>Ot(e).getInt32(0,!0)],16:[dn,e=>Qe(Ot(e).getBigInt64(0,!0))],17:[Ae,ko],18:[Ae,ko]},Ct=class{at=0;constructor(t){this.bytes=t}get hasMore(){return this.at<this.bytes.length}take(t){if(this.at+t>this.bytes.length)throw new Error("it ends too early");return this.bytes.subarray(this.at,this.at+=t)}varint(){for(let[t,n]=[
0n,0n];n<70n;n+=7n){let[o]=this.take(1);if(t|=BigInt(o&127)<<n,o<128)return BigInt.asUintN(64,t)}throw new Error("a number has no end")}value(t){if(t===Ae)return this.varint();if(t===pn)return this.take(Number(this.varint()));if(t===dn||t===bo)return this.take(t===dn?8:4);throw new Error(`wire type ${t} is not supported`)}*fields(){for(;this.hasMore;){let t=Number(this.varint());if(t<8)throw new Error("a field has the number 0");yield{number:Math.floor(t/8),wireType:t%8,raw:this.value(t%8)}}}};function it(e=new Uint8Array){
let t=[...new Ct(e).fields()],n=o=>t.filter(s=>s.number===o).map(s=>s.raw);return{all:n,one:o=>n(o).at(-1),text:o=>Nc.decode(n(o).at(-1))}}var Be=(e,t,n)=>({name:`.google.protobuf.${e}`,fields:new Map(t.map(([o,s,r,a],c)=>[c+1,{name:o,type:s,typeName:r,isRepeated:a}])),nested:[],show:n}),Mc=[Be("Timestamp",[["seconds",yo],["nanos",_o]],({seconds:e=0,nanos:t=0})=>$e(e*1e3).replace(".000Z",`.${String(t).padStart(9,"0").replace(/(000){1,2}$/,"")}Z`)),Be("Duration",[["seconds",yo],["nanos",_o]],({seconds:e=0,
nanos:t=0})=>`${Number(e)+t/1e9}s`),Be("Any",[["type_url",ct],["value",So]]),Be("FieldMask",[["paths",ct,"",!0]]),Be("Struct",[["fields",lt,"Struct.Entry",!0]],({fields:e={}})=>e),{...Be("Struct.Entry",[["key",ct],["value",lt,"Value"]]),isMap:!0},Be("ListValue",[["values",lt,"Value",!0]],({values:e=[]})=>e),Be("Value",[["none",Fs],["number",Us],["text",ct],["flag",wo],["struct",lt,"Struct"],["list",lt,"ListValue"]],({number:e,text:t,flag:n,struct:o,list:s})=>e??t??n??o??s??null),...Object.entries(
{Double:Us,Float:Pc,Int64:yo,UInt64:Ac,Int32:_o,UInt32:Lc,Bool:wo,String:ct,Bytes:So}).map(([e,t])=>Be(`${e}Value`,[["value",t]],({value:n=qs(t)})=>n))],qs=e=>({[wo]:!1,[ct]:"",[So]:"0x",[lt]:{}})[e??0]??0,Mt=class e{#e=new Map(Mc.map(t=>[t.name,t]));#t=new WeakMap;#o=[];constructor(t){let n=new rt;for(let o of t.map(it))this.#o=this.#n(o.text(2)&&`.${o.text(2)}`,o.all(4),o.all(5),n,0)}static ofSet=t=>new e(it(t).all(1));#n(t,n,o,s,r){for(let a of o.map(it)){s.spend(r,t);let l=a.all(2).map(it).reverse().
map(d=>[Number(BigInt.asIntN(32,d.one(2)??0n)),d.text(1)]);this.#e.set(`${t}.${a.text(1)}`,new Map(l))}return n.map(it).map(a=>{let[c,l]=[`${t}.${a.text(1)}`,new Map];if(s.spend(r,c),c.length>Oc)throw new Error(`a name in the schema exceeds ${Oc} characters`);for(let p of a.all(2).map(it)){let[f,m]=[Number(p.one(5)??0),p.one(4)===lm];l.set(Number(p.one(3)),{name:p.text(1),type:f,typeName:p.text(6),isRepeated:m})}let d=this.#n(c,a.all(3),a.all(4),s,r+1),u={name:c,fields:l,nested:d,isMap:it(a.one(
7)).one(7)===1n};return Mc.some(p=>p.name===c)||this.#e.set(c,u),u})}#s(t,n){let{typeName:o}=n;if(o&&!this.#t.has(n)){let s=t.name.split(".").map((a,c,l)=>l.slice(0,l.length-c).join(".")),r=o.startsWith(".")?[o]:s.map(a=>`${a}.${o}`);this.#t.set(n,r.map(a=>this.#e.get(a)).find(Boolean))}return this.#t.get(n)}read(t,n){let o=this.#e.get(`.${t}`);if(!o||o instanceof Map)throw new Error(`the schema has no message ${t}`);return this.#r(o,n,new rt,0)}readIndexed(t){let n=new Ct(t),o=Number(ko(n.varint()));
if(o<0)throw new Error("its message indexes are invalid");let s={nested:this.#o};for(let r=o||1;r>0;r--){let a=o&&Number(ko(n.varint()));if(s=s.nested[a],!s)throw new Error(`the schema has no message with the index ${a}`)}return{name:s.name.slice(1),value:this.#r(s,t.subarray(n.at),new rt,0)}}#r(t,n,o,s){let r=Object.create(null);for(let{number:a,wireType:c,raw:l}of new Ct(n).fields()){let d=t.fields.get(a);if(o.spend(s,d?.name),!d){(r[`#${a}`]??=[]).push(c===Ae?Qe(l):`0x${He(l)}`);continue}let u=this.#s(
t,d),p=d.type||(u instanceof Map?Fs:lt),[f,m]=um[p]??[pn],h=c===f?[l]:[];if(!h.length&&!(d.isRepeated&&c===pn))throw new Error(`field ${d.name} has wire type ${c} instead of ${f}`);if(!h.length)for(let $=new Ct(l);$.hasMore;)h.push($.value(f));let g=u&&!(u instanceof Map)?u:{name:"",fields:new Map,nested:[]};for(let $ of h){let S=m?m($):this.#r(g,$,o,s+1);if(u instanceof Map&&o.spend(s,S=u.get(S)??S),g.isMap){let[y,O]=[1,2].map(ae=>g.fields.get(ae)),M=O&&this.#s(g,O),z=M instanceof Map?M.get(0):
qs(O?.type);o.spend(s,z),(r[d.name]??=Object.create(null))[S.key??qs(y?.type)]="value"in S?S.value:z}else d.isRepeated?(r[d.name]??=[]).push(S):r[d.name]=S}}return t.show?t.show(r):r}};var Rc=864e5,dm=new TextDecoder("utf-8",{fatal:!0}),Nt=(e,t=0)=>Number(e.getBigInt64(t)),js=e=>$e(Nt(e)),Vs={BOOLEAN:[1,e=>e.getInt8(0)!==0],INT8:[1,e=>e.getInt8(0)],INT16:[2,e=>e.getInt16(0)],INT32:[4,e=>e.getInt32(0)],INT64:[8,e=>e.getBigInt64(0)],FLOAT:[4,e=>un(e.getFloat32(0))],DOUBLE:[8,e=>e.getFloat64(0)],DATE:[8,js],TIME:[8,js],TIMESTAMP:[8,js],INSTANT:[12,e=>$e(Nt(e)*1e3+e.getInt32(8)/1e6)],LOCAL_DATE:[8,e=>$e(Nt(e)*Rc).split("T")[0]],LOCAL_TIME:[8,e=>$e(Nt(e)/1e6).slice(11,-1)],LOCAL_DATE_TIME:[
16,e=>$e(Nt(e)*Rc+Nt(e,8)/1e6).slice(0,-1)]},Dc=Object.keys(Vs),Le=e=>Uint8Array.from(atob(e),t=>t.charCodeAt(0));function Ue(e,t){try{let n=new TextDecoder("utf-8",{fatal:!0}).decode(e,{stream:t});if(!/[^\P{Cc}\t\r\n]/u.test(n))return n}catch{}return`0x${He(e)}`}function pm({data:e,properties:t={}},n){let o=(r,a)=>{let c=JSON.parse(e)[r],l=typeof c=="string"?c:JSON.stringify(c);return Bc({type:t[`${r}.schema.type`]??"NONE",data:l},a)};if(t["kv.encoding.type"]==="SEPARATED")return o("value",n);let s=4+
Math.max(0,new DataView(n.buffer).getInt32(0));return`${o("key",n.slice(4,s))} \u2192 ${o("value",n.slice(s+4))}`}var Ic=new WeakMap;function mm(e){let t=Ic.get(e);if(!t){let n=at(e.data),o=e.type!=="AVRO"&&Mt.ofSet(Le(n.fileDescriptorSet));t=s=>o?o.read(n.rootMessageTypeName,s):go(n,s),Ic.set(e,t)}return t}function Bc(e,t){if(e.type==="NONE"||e.type==="BYTES")return Ue(t);if(e.type==="JSON")return dm.decode(t);if(e.type==="STRING")return new TextDecoder(e.properties?.__charset,{fatal:!0}).decode(
t);if(e.type==="AVRO"||e.type==="PROTOBUF_NATIVE")return JSON.stringify(mm(e)(t));if(e.type==="KEY_VALUE")return pm(e,t);if(!Object.hasOwn(Vs,e.type))throw new Error("the console does not support this type");let[n,o]=Vs[e.type];if(t.length!==n)throw new Error(`it has ${t.length} bytes instead of ${n}`);return String(o(new DataView(t.buffer)))}function ze(e,t){if(e.payload===null)return{text:"",note:"The value is null."};let n=Le(e.payload);if(n.length<e.size)return{text:Ue(n,!0),note:`Showing th\
e first ${A(n.length)} of ${A(e.size)}, undecoded.`};try{return{text:t?Bc(t,n):Ue(n)}}catch(o){return{text:Ue(n),note:`Cannot decode as ${t?.type}: ${o.message}.`}}}function Pt(e){try{return/^\s*[[{]/.test(e)&&!/[\d.]{16}/.test(e)?JSON.stringify(JSON.parse(e),null,2):e}catch{return e}}var Uc=e=>new TextDecoder({fffe:"utf-16le",feff:"utf-16be"}[He(e.slice(0,2))]).decode(e);var Fc=5,Ws=100,fm=1e4,qc=100,$m=new TextDecoder("utf-8",{fatal:!0}),vo=e=>e.length>=Fc&&e[0]===0?Math.max(0,new DataView(e.buffer).getInt32(1)):0;function jc({key:e,isKeyBase64:t}){return t!==!1&&/^[A-Za-z\d+/]*={0,2}$/.test(e??"")&&(e??"").length%4===0?Le(e??""):new TextEncoder().encode(e??"")}var Vc=e=>vo(Le(e?.slice(0,8)??"")),Gs=e=>Vc(e.payload)>0||vo(jc(e))>0;function hm(e){let t=$m.decode(e);return JSON.parse(t),{text:t.replace(/"[^"\\]*(?:\\.[^"\\]*)*"/g,n=>JSON.stringify(JSON.parse(n)))}}
var Ke=class{#e=new Map;#t={start:0,lookups:0};#o;constructor(t){this.#o=`schema-registry/namespaces/${D(t).split("/").slice(1,3).join("/")}`}async#n(t){let n=`${this.#o}/schemas/ids/${t}`,{schemaType:o="AVRO",schema:s,references:r=[]}=await b(`${n}?format=serialized`);if(o==="JSON")return{type:"JSON Schema",read:hm};if(o==="AVRO"){let u=at(r.length?(await b(`${n}?format=resolved`)).schema:s),p=f=>u==="bytes"?Ue(f):JSON.stringify(go(u,f));return{type:"Avro",read:f=>({text:p(f)})}}let[a,c]=[[Le(s)],
new Set];for(let{subject:u,version:p}of r){let f=`subjects/${encodeURIComponent(u)}/versions/${p}`;if(c.has(f))continue;if(c.add(f).size>qc)throw new Error(`it has over ${qc} references`);let m=await b(`${this.#o}/${f}?format=serialized&deleted=true`);a.unshift(Le(m.schema)),r.push(...m.references??[])}let l=new Mt(a);return{type:"Protobuf",read:u=>{let{name:p,value:f}=l.readIndexed(u);return{name:p,text:JSON.stringify(f)}}}}async#s(t){let[n,o]=[this.#e.get(t),performance.now()];if(n)return n;if(o-
this.#t.start>fm&&(this.#t={start:o,lookups:0}),++this.#t.lookups>Ws)return`over ${Ws} other ids have just been looked up`;let s=await this.#n(t).catch(r=>{if(r instanceof W&&(!r.status||r.status===429||r.status>=500))throw r;return re(r)});return this.#e.set(t,s),this.#e.size>Ws&&this.#e.delete([...this.#e.keys()][0]),s}async#r(t){let n=vo(t),o=await this.#s(n);if(typeof o=="string")return{text:Ue(t),note:`Cannot read schema ${n} from the registry: ${o}.`,hasSchema:!1};try{let{text:s,name:r}=o.
read(t.subarray(Fc));return{text:s,format:`${o.type}${r?` ${r}`:""}, id ${n}`,hasSchema:!0}}catch(s){let r=`Cannot decode as ${o.type} with schema ${n}: ${re(s)}.`;return{text:Ue(t),note:r,hasSchema:!0}}}async value(t,n){if(!Vc(t.payload))return;let o=Le(t.payload??"");if(o.length<t.size)return ze(t);let{hasSchema:s,...r}=await this.#r(o);return s||!n||n.properties?.["registry.id"]?r:void 0}async key(t){if(t.key===null)return;let n=jc(t),o=vo(n)?await this.#r(n):{text:Ue(n),format:void 0};return t.
isKeyBase64===void 0&&!t.key.startsWith("\0")&&!o.format?{text:t.key}:o}};var gm=50,bm=2e3,ym=2e4,_m=1e4,wm=100,[Sm,km]=[50,2e3],[vm,xm]=[10,200],Tm=6,To=e=>`admin/v2/schemas/${D(e).replace(/^[^/]*\//,"")}`,Te=async e=>(await b(`${To(e)}/schemas`)).getSchemaResponses,ut=(e,t,n)=>b(`${ce}/messages/${D(e)}${t?`/${Qo(t)}`:""}?${n}`),Qs=({producer:e})=>/^(mqtt|amqp)-[\da-f]+\b/.exec(e??"")?.[1];function Em(e,t){let[n,o]=[e.split("/"),t.split("/")];return(n.at(-1)==="#"&&!!n.pop()?o.length>=n.length:o.length===n.length)&&n.every((a,c)=>a==="+"||a===o[c])}var Om=(e,t)=>t.message?.
key===e||t.key?.text===e||!!t.key?.format&&t.key?.text===JSON.stringify(e)||Qs(t)==="mqtt"&&Em(e,t.key?.text??""),zs=(e,t)=>[e.text,e.key?.text??e.message?.key].some(n=>n?.toLowerCase().includes(t.toLowerCase()));function Cm({key:e,property:t,text:n},o){let[s,...r]=t.split("="),a=new Map(Object.entries(o.message?.properties??{}));return(!e||Om(e,o))&&(!t||(r.length?a.get(s.trim())===r.join("=").trim():a.has(s)))&&(!n||zs(o,n))}async function Ks({schemaVersion:e,sealed:t},n,o,s){if(!n||t)return{text:"",
note:`The value cannot be shown: ${t}.`};let r=e===null?o.at(-1):o.find(c=>c.version===e),a=e===null?await s.value(n,r):void 0;return{key:await s.key(n),...a??{schema:r,...ze(n,r)}}}function Wc(e){return e.sealed?[{entry:e,offset:e.offset,time:e.publishTime}]:e.messages.map(t=>{let n=e.isKafka&&t.eventTime||e.publishTime;return{entry:e,message:t,offset:e.offset+(t.index??0),time:n}})}function At(e,t){let[[n,o],[s,r]]=[e,t].map(a=>a.split(":").map(Number));return n<s||n===s&&o<r}var Hs=class{buffer=[];hasMore=!0;fetched=0;isCompacted=!1;offsets;#e="";#t;constructor(t,n){
this.topic=t,this.filter=n}async#o(){let{from:t,until:n,offset:o,source:s}=this.filter,r=async(d,u,p)=>{if(u===void 0)return[];let f=`${ce}/position/${D(this.topic)}?${d}=${Math.max(0,u)}`,{ledger:m,entry:h}=await b(f);return[`${m}:${h+p}`]},[a,c,l]=await Promise.all([r("time",t,-1),r("time",n&&n+1,1),r("offset",o,s==="newest"?1:-1)]);return(s==="newest"?c:a).push(...l),[a.reduce((d,u)=>At(d,u)?u:d,"0:-1"),c.reduce((d,u)=>d&&At(d,u)?d:u,"")]}#n(t){let{from:n=-1/0,until:o=1/0,offset:s,source:r}=this.
filter;return(s===void 0||(r==="newest"?t.offset<=s:t.offset>=s))&&t.time>=n&&t.time<=o}async fetch(t){let[n,o]=this.#t??=await this.#o(),[s,{source:r}]=[this.#e||o,this.filter],a={newest:s&&`before=${s}`,oldest:`after=${this.#e||n}`}[r],c=a===void 0?r.slice(3):null,l=await ut(this.topic,c,`limit=${t}&${a??`skip=${this.fetched}`}`),{entries:d,covered:u=d.length,lastId:p,hasMore:f}=l,m=d.flatMap(g=>r==="newest"?Wc(g).reverse():Wc(g));this.buffer=m.filter(g=>this.#n(g)).reverse(),this.fetched+=u,this.
isCompacted=!!l.isCompacted,this.#e=p??d.at(-1)?.id??this.#e;let h=r==="newest"?!At(n,this.#e):o&&!At(this.#e,o);this.hasMore=f&&u>0&&!h}},Gc=(e,t)=>[Math.min(e?.[0]??t,t),Math.max(e?.[1]??t,t)],xo=class{rows=[];scanned=0;undecoded=0;times;#e=!1;#t;#o;constructor(t,n){this.filter=n,this.cursors=t.map(o=>new Hs(o,n)),this.#o=new Ke(t[0])}get hasMore(){return this.cursors.some(t=>t.hasMore||t.buffer.length>0)}stop(){this.#e=!0}async#n(){let{length:t}=this.cursors,n=this.cursors.filter(r=>r.hasMore&&
!r.buffer.length),o=async()=>{for(let r;!this.#e&&(r=n.pop());){let a=Math.ceil((r.fetched?km:Sm)/t);try{await r.fetch(Math.min(xm,Math.max(vm,a)))}catch(c){if(t===1||!(c instanceof W&&c.status===404))throw c;r.hasMore=!1}}},s=await Promise.allSettled(Array.from({length:Math.min(Tm,n.length)},o));for(let r of s)if(r.status==="rejected")throw r.reason}#s({buffer:t}){let n=t.at(-1);return n?n.offset===this.filter.offset?-1/0:this.filter.source==="newest"?-n.time:n.time:1/0}async#r(t,n){let{entry:o,
message:s,offset:r,time:a}=t.buffer[t.buffer.length-1],c=await Ks(o,s,n,this.#o);t.buffer.pop();let l=typeof s?.index=="number"?`${o.id}:${s.index}`:o.id,d=this.cursors.length>1?this.cursors.indexOf(t):void 0,{producer:u,isKafka:p}=o,f={id:l,partition:d,offset:r,publishTime:a,producer:u,isKafka:p,message:s,...c};Cm(this.filter,f)&&this.rows.push(f),this.scanned++,c.note&&s?.payload!==null&&this.undecoded++,[this.times,t.offsets]=[Gc(this.times,a),Gc(t.offsets,r)]}async more(t){this.#e=!1;let{cursors:n}=this,
o=this.#t??=await Te(n[0].topic),s=()=>n.reduce((l,d)=>l+d.fetched,0),r=this.rows.length+gm,a=s()+Math.min(ym,bm*n.length),c=performance.now();for(let l=c;this.hasMore&&!this.#e&&this.rows.length<r;){if(n.some(d=>d.hasMore&&!d.buffer.length)){if(s()>=a)return;await this.#n()}else{let d=n.reduce((u,p)=>this.#s(p)<this.#s(u)?p:u);await this.#r(d,o)}if(performance.now()-c>_m)return;performance.now()-l>wm&&(t?.(),await new Promise(d=>setTimeout(d)),l=performance.now())}}};var Mm=["REAL_TOPIC","REAL_SUBSCRIPTION","ORIGIN_MESSAGE_ID","ORIGIN_MESSAGE_IDY_TIME","RECONSUMETIMES","DELAY_TIME"],Nm=500,Pm=524288;function mn(e){let t=e?.properties.REAL_TOPIC;return t===void 0?void 0:V(t.includes("/")?t:`public/default/${t}`)?.full??t}function Am(e,t){if(e.sealed)return"encrypted, chunked or damaged";if(e.messages.some(n=>Z(mn(n)??t)!==Z(t)))return"from another topic";if(e.messages.some(n=>n.hasBinaryKey||n.payload===null))return"with an ordering key, a binary key or a nul\
l value"}var Lm=({payload:e,key:t,properties:n,eventTime:o})=>({payloadBase64:e,key:t,properties:Object.fromEntries(Object.entries(n).filter(([s])=>!Mm.includes(s))),eventTime:o&&$e(o)});async function Rm(e,t,n){for(let o=0;o<n.length;){let s=[];for(let c=0;o<n.length&&s.length<Nm&&(c+=JSON.stringify(n[o]).length,!(c>Pm&&s.length));o++)s.push(Lm(n[o]));let a=(await b(`topics/${D(e)}`,{method:"POST",body:{schemaVersion:t,messages:s}})).messagePublishResults.find(c=>c.errorCode);if(a)throw new Error(
`${e} did not take a message: ${a.errorMsg}`)}}function Im(e,t,n){let o=t.find(s=>s.version===e.schemaVersion);if(!(!o||o.type==="NONE"))return n.findLast(s=>s.type===o.type&&s.data===o.data)?.version??null}async function Hc({topic:e,subscription:t,backlog:n,target:o},s,r){if(/^\.\.?$/.test(t))throw new Error("A browser cannot acknowledge on this subscription: use another.");let[a,c]=await Promise.all([Te(e),Te(o)]),l=`topics/${D(e)}/subscription/${encodeURIComponent(t)}/ack`;for(let[d,u]=[0,0];d<
n&&r();){let{entries:p,covered:f=p.length}=await ut(e,t,`whole&skip=${u}&limit=${Math.min(100,n-d)}`);if(!f)break;d+=f,u+=f-p.length;let m=[];for(let h of p){let g=Im(h,a,c),$=Am(h,o)??(g===null?"with a schema that the topic does not have":"");$||g===null?(s.left.set($,(s.left.get($)??0)+Math.max(1,h.messages.length)),u++):m.length&&m[m.length-1].version===g?m[m.length-1].entries.push(h):m.push({version:g,entries:[h]})}for(let h of m){let g=h.entries.flatMap($=>$.messages);await Rm(o,h.version,g),
await b(l,{method:"POST",body:{messageIds:h.entries.map($=>$.id)}}),s.moved+=g.length}}}var Dm=100,Bm=500,zc=new TextEncoder,Um=new Map([["date",86400000000000n],["timestamp-millis",1000000n],["timestamp-micros",1000n]]);function Kc(e){let t=new Map;ln(e,"",t);let n=new Map([...t.values()].map(({type:o,space:s})=>[o,s]));return function o(s,r){return typeof s=="string"?t.get(`${r}.${s}`)??t.get(s)??{type:{type:s},space:r}:typeof s.type=="object"?o(s.type,r):{type:s,space:n.get(s)??r}}}function fn(e){let t=[],n=BigInt(e)<<1n^BigInt(e)>>63n;for(;n>0x7fn;n>>=7n)t.push(Number(n&0x7fn)|
128);return[...t,Number(n)]}var Xs=e=>[fn(e.length),e],Qc=e=>e.length?[fn(e.length),e,0]:0,Js=e=>typeof e=="object"&&e!==null&&!Array.isArray(e),Ys=e=>typeof e=="bigint"||Number.isSafeInteger(e);function qm({logicalType:e},t){if(Ys(t)||typeof t=="string"&&/^-?\d+$/.test(t))return BigInt(t);let n=Um.get(e),o=typeof t=="string"&&/^\d{4}-\d\d-\d\d/.test(t)?Date.parse(t):NaN;if(!n||Number.isNaN(o))return;let s=/\.\d{3}(\d{1,3})/.exec(t)?.[1].padEnd(3,"0")??0;return(BigInt(o)*1000000n+BigInt(s)*1000n)/
n}function Fm({logicalType:e,scale:t=0,size:n},o){let s=/^0x((?:[\da-f]{2})*)$/i.exec(o)?.[1]??(o===""?"":void 0),[,r,a=""]=/^(-?\d+)(?:\.(\d+))?$/.exec(o)??[];if(e==="decimal"&&r&&a.length<=t){let c=BigInt(r+a.padEnd(t,"0")),l=n??1;for(;BigInt.asIntN(l*8,c)!==c;)l++;s=BigInt.asUintN(l*8,c).toString(16).padStart(l*2,"0")}return s===void 0?void 0:Uint8Array.from(s.match(/../g)??[],c=>parseInt(c,16))}function Xc(e,t){switch(e.type){case"null":return t===null?[]:void 0;case"boolean":return typeof t==
"boolean"?Number(t):void 0;case"int":case"long":{let n=qm(e,t);return n!==void 0&&BigInt.asIntN(e.type==="int"?32:64,n)===n?fn(n):void 0}case"float":case"double":return typeof t=="number"||typeof t=="bigint"?new Uint8Array((e.type==="float"?Float32Array:Float64Array).of(Number(t)).buffer):void 0;case"string":return typeof t=="string"?Xs(zc.encode(t)):void 0;case"enum":return e.symbols.includes(t)?fn(e.symbols.indexOf(t)):void 0;case"bytes":case"fixed":{let n=Fm(e,t);return e.type==="bytes"?n&&Xs(
n):n?.length===e.size?n:void 0}}}function jm(e,t){return e.logicalType||e.type==="bytes"||e.type==="fixed"?t!==null:e.type==="long"?Ys(t)||Number.isInteger(t):!(e.type==="int"&&typeof t=="string")&&Xc(e,t)!==void 0}function Vm(e,t){return e.type==="enum"?`one of ${e.symbols.join(", ")}`:e.type==="long"&&Number.isInteger(t)?"a long, without a decimal point or an exponent":!e.logicalType&&(e.type==="bytes"||e.type==="fixed")?`${e.size??"any"} bytes in hexadecimal, such as "0x01ff"`:e.logicalType??
e.type}function Wm(e,t){let n=typeof t=="string"&&!/^0x/.test(t)&&!e.some(s=>s.symbols),o=({type:s,logicalType:r})=>Ys(t)?s==="int"||s==="long":n&&s==="string"&&!r;return[...e.keys()].sort((s,r)=>Number(o(e[r]))-Number(o(e[s])))}function Gm(e,t){let[n,...o]=Js(t)?Object.keys(t):[],s=e.findIndex(({type:r,space:a})=>r.name?[r.name,`${a}.${r.name}`].includes(n):r.type===n);return s<0||o.length?[]:[[s,t[n]]]}function Jc(e,t,{checkOnly:n}={}){let o=Kc(e);function s(a,c,l,d,u){let{type:p,space:f}=o(a,
c),m=$=>new Error(d.length?`${d.join(".")}: ${$}`:$);if(d.length>Dm)throw new Error("it is nested too deeply");let h=($,S,y)=>s($,f,S,[...d,String(y)]);if(Array.isArray(p)){let $,S=p.map(M=>o(M,f)),O=(u?[...p.keys()]:Wm(S.map(M=>M.type),l)).map(M=>[M,l]);for(let[M,z]of n?O:[...O,...Gm(S,l)])try{return[fn(M),s(p[M],f,z,d,u)]}catch(ae){(p[M]!=="null"||!$)&&($=ae)}throw $}if(p.type==="array"&&Array.isArray(l))return Qc(l.map(($,S)=>h(p.items,$,S)));if(p.type==="map"&&Js(l))return Qc(Object.keys(l).
map($=>[Xs(zc.encode($)),h(p.values,l[$],$)]));if(p.fields&&Js(l)){let $=p.fields,S=Object.keys(l).find(y=>!$.some(O=>O.name===y));if(S!==void 0)throw m(`unknown field \u201C${S}\u201D`);return $.map(y=>{if(Object.hasOwn(l,y.name))return h(y.type,l[y.name],y.name);if(!("default"in y)&&![y.type].flat().includes("null"))throw m(`missing field \u201C${y.name}\u201D`);return s(y.type,f,y.default??null,[...d,y.name],!0)})}let g=n?jm(p,l)?[]:void 0:Xc(p,l);if(g===void 0)throw m(l===void 0?"missing val\
ue":`expected ${Vm(p,l)}`);return g}let r=a=>typeof a=="number"?[a]:Array.isArray(a)?a.flatMap(r):[...a];return Uint8Array.from(r(s(e,"",t,[])))}function Yc(e){let t=Kc(e),n=Bm;function o(s,r,a){let{type:c,space:l}=t(s,r);if(--n<0||a.includes(c))return null;if(Array.isArray(c))return o(c.find(u=>u!=="null")??"null",l,a);if(c.type==="array")return[o(c.items,l,a)].filter(u=>u!==null);if(c.fields){let u=p=>[p.name,p.default??o(p.type,l,[...a,c])];return Object.fromEntries(c.fields.map(u))}if(c.type===
"fixed")return`0x${"00".repeat(Math.min(c.size,64))}`;let d={null:null,boolean:!1,string:"",bytes:"0x00",map:{},enum:c.symbols?.[0]};return Object.hasOwn(d,c.type)?d[c.type]:0}return o(e,"",[])}var Zs=e=>btoa(Array.from(e,t=>String.fromCharCode(t)).join("")),Eo=e=>t=>{let n=e*8;if(!/^-?\d+$/.test(t)||BigInt.asIntN(n,BigInt(t))!==BigInt(t))throw new Error(`expected a ${n}-bit integer`);return new Uint8Array(BigInt64Array.of(BigInt(t)).buffer,0,e).reverse()},Zc=e=>t=>{if(!t||Number.isNaN(Number(t)))throw new Error("expected a number");return new Uint8Array(e.of(Number(t)).buffer).reverse()},el={BOOLEAN:e=>{if(e!=="true"&&e!=="false")throw new Error("expected true or false");return Uint8Array.
of(+(e==="true"))},INT8:Eo(1),INT16:Eo(2),INT32:Eo(4),INT64:Eo(8),FLOAT:Zc(Float32Array),DOUBLE:Zc(Float64Array)},er=({type:e,properties:t})=>e==="STRING"?/^utf-?8$/i.test(t?.__charset??"utf-8"):["JSON","AVRO",...Object.keys(el)].includes(e);function tl({type:e,data:t}){try{return e==="AVRO"||e==="JSON"?JSON.stringify(Yc(at(t)),null,2):""}catch{return""}}function Hm(e){try{return ft(e)}catch(t){throw new Error(`The value is not valid JSON: ${t.message}`,{cause:t})}}function nl(e,t,n){if(t==="bas\
e64")return{payloadBase64:e.replace(/\s/g,"")};let o=t==="schema"?n?.type:void 0,s=t==="json"||o==="JSON"||o==="AVRO"?Hm(e):void 0;if(!n||!o||o==="STRING"||o==="JSON"&&!n.data)return{payload:e};try{let r=el[o]?.(e.trim())??Jc(at(n.data),s,{checkOnly:o==="JSON"});return o==="JSON"?{payload:e}:{payloadBase64:Zs(r)}}catch(r){throw new Error(`The value does not match the schema: ${r.message}.`,{cause:r})}}var Oo=new EventTarget,Qm=["STRING","JSON"];function zm(e){if(!e)return[["text","Text"],["json","JSON"],["base64","Binary (Base64)"]];let t=`${e.type} schema, version ${e.version}`,n=["base64",`Already encoded (Base64) for the ${t}`];return er(e)?[["schema",t],n]:[n]}function Km(e){let n=e.split(/\r?\n/).filter(o=>o.trim()).map(o=>{let[s,...r]=o.split("=");if(!s.trim()||!r.length)throw new Error(`The property \u201C${o}\u201D is not written as name=value.`);return[s.trim(),r.join("=").trim()]});
return Object.fromEntries(n)}async function Xm(e,t,n){let o=t&&Qm.includes(t.type),s=Zs(new TextEncoder().encode(t?.data)),a={valueSchema:o?{type:t.type,schema:s,properties:t.properties}:void 0,schemaVersion:t?.version,messages:[n]},c=await b(`topics/${D(e)}`,{method:"POST",body:a}).catch(p=>{throw p instanceof W&&t&&!o&&p.kind==="schemaRequired"?new Error(`This topic enforces its schema, and the HTTP API cannot declare one of type ${t.type}. Use a Pulsar client. The server said: ${p.message}`):
p}),[{errorCode:l,errorMsg:d,messageId:u}]=c.messagePublishResults;if(l)throw new Error(d);return u}function Jm({topic:e,onClose:t}){let n=w(()=>Te(e),[e]),o=n.data?.at(-1),s=o&&!["NONE","BYTES"].includes(o.type)?o:void 0,r=zm(s),[a,c]=T(""),[l]=r.find(([h])=>h===a)??r[0],[d,u]=T(void 0),p=d??(s&&l==="schema"?tl(s):""),f=e.startsWith("persistent:"),m=async h=>{let[g,$,S]=["key","properties","delay"].map(M=>String(h.get(M)??"")),y=await Xm(e,s,{...nl(p,l,s),key:g||void 0,properties:Km($),deliverAfterMs:S.
trim()&&Pe(S,he)||void 0});if(Oo.dispatchEvent(new Event("published")),!f)return"Published. A non-persistent topic assigns no message ID.";let O=Number(y.split(":")[2]);return i`Published as <code>${y}</code>${O>=0&&` to partition ${O}`}.`};return i`
    <${q} title="Publish to ${V(e)?.local}" verb="Publish" repeats isReady=${!!n.data} run=${m} onClose=${t}>
      ${n.error&&i`<${k} of=${n} />`}
      <${I} label="Format">
        <select value=${l} onChange=${B(c)}>${r.map(([h,g])=>i`<option value=${h}>${g}</option>`)}</select>
      <//>
      ${s&&!er(s)&&i`<${v} tone="idle">The console cannot encode values of this ${s.type} schema. Paste an encoded value, or use a Pulsar client.<//>`}
      <${I} label="Value" hint=${l==="schema"&&s?.type==="AVRO"&&"Enter JSON. It is checked against the schema and encoded as Avro."}>
        <textarea rows="6" autofocus ...${P} value=${p} onInput=${B(u)} />
      <//>
      <div class="pair">
        <${I} label="Key" hint="Optional. It selects the partition."><input name="key" ...${P} /><//>
        ${f&&i`<${I} label="Delay" hint="Optional. Only shared subscriptions wait."><input name="delay" placeholder="30 s" ...${P} /><//>`}
      </div>
      <${I} label="Properties"><textarea name="properties" rows="2" placeholder="name=value, one per line" ...${P} /><//>
    <//>`}function ol({topic:e,reload:t}){let{dialog:n,open:o}=R(t);return i`<button class="primary" onClick=${()=>o(Jm,{topic:e})}>Publish…</button>${n}`}var Co="redrive";async function Ym(e){for(let t of e){let n=mn((await ut(t,null,"limit=1")).entries[0]?.messages[0]);if(n)return Z(n)}return""}function Zm({topic:e,parts:t,stats:n,onClose:o}){let s=Object.keys(n.subscriptions).filter($=>n.subscriptions[$].isDurable),[r,a]=T(s.includes(Co)?Co:s[0]??Co),c=w(()=>Ym(t),[e]),[l,d]=T(void 0),[u,p]=T(0),f=oe(!0);ue(()=>()=>{f.current=!1},[]);let m=V((l??c.data??"").trim()),h=async()=>{if(!m||Z(m.full)===Z(e))throw new Error("The target must be a differ\
ent topic.");if(!m.full.startsWith("persistent://"))throw new Error("The target must be a persistent topic.");let $={moved:0,left:new Map},S=()=>(p($.moved),f.current);try{let{partitions:O}=await b(`admin/v2/${D(m.full)}/partitions`);O||await b(`admin/v2/${D(m.full)}/stats`),await b(Vt(e,r),{method:"PUT",body:"earliest"}).catch(M=>{if(!(M instanceof W&&M.status===409))throw M});for(let M of t){let{msgBacklog:z,consumers:ae}=(await b(`admin/v2/${D(M)}/stats`)).subscriptions[r];if(ae.length)throw new Error(
`Subscription ${r} has consumers: stop them, or choose another.`);await Hc({topic:M,subscription:r,backlog:z,target:m.full},$,S)}}catch(O){throw new Error(`${re(O)} (${_($.moved)} redriven; the rest remain in the backlog.)`,{cause:O})}let y=[...$.left].map(([O,M])=>` Skipped: ${_(M)} ${O}.`);return`Redrove ${C($.moved,"message")} to ${m.full}.${y.join("")}`},g=$=>i`<option value=${$}>
    ${$} (${s.includes($)?`${_(n.subscriptions[$].msgBacklog)} in backlog`:"new, starts at the oldest message"})</option>`;return i`
    <${j} title="Redrive dead letters" verb="Redrive" name=${m?.full.replace(/^persistent:\/\//,"")??"\u2026"}
      isReady=${!!m} run=${h} onClose=${o}>
      <p>Each message is published again and then acknowledged here. <strong>Every subscription</strong> of the target receives it again.
        Messages from another topic are skipped. Closing this dialog stops the redrive.</p>
      <label>Subscription
        <select value=${r} onChange=${B(a)}>${[...new Set([...s,Co])].map(g)}</select>
      </label>
      <label>Target topic<input value=${l??c.data??""} placeholder="tenant/namespace/topic" onInput=${B(d)} /></label>
      ${c.error&&i`<${v} tone="bad">${c.error}<//>`}
      ${u>0&&i`<p role="status">${_(u)} redriven so far.</p>`}
    <//>`}function Mo(e){let[t,n]=T(!1);return i`<button onClick=${()=>n(!0)}>Redrive…</button>${t&&i`<${Zm} ...${e} onClose=${()=>{n(!1),e.reload()}} />`}`}var tr=(e,t,n,o)=>b(`${Vt(e,t)}/${n}`,{method:"POST",body:o});function ef({topic:e,isWhole:t,name:n,onClose:o}){let[s,r]=T(t?"some":"all");return i`
    <${j} title="Skip messages" verb="Skip" name=${n} run=${async c=>{let l=Number(c.get("entries"));return await tr(e,n,s==="all"?"skip_all":`skip/${l}`),s==="all"?"The backlog was skipped.":`Skipped up to ${C(l,"entry","entries")}.`}} onClose=${o}>
      <p>Skipped messages count as acknowledged and are never delivered to this subscription. An entry is one message, or one batch.</p>
      <label>Messages to skip
        <select value=${s} onChange=${B(r)}>
          <option value="some" disabled=${!t}>The oldest entries${!t&&" (choose a partition first)"}</option>
          <option value="all">The whole backlog</option>
        </select>
      </label>
      ${s==="some"&&i`<label>Entries<input name="entries" type="number" min="1" max="1000000000" defaultValue="1" required /></label>`}
    <//>`}function nr({topic:e,isWhole:t,name:n,id:o,onClose:s}){let[r,a]=T(o?"id":"time");return i`
    <${j} title="Seek" verb="Seek" name=${n} run=${async l=>{if(r==="id"){let[d,u,p]=String(l.get("id")).split(":");await tr(e,n,"resetcursor",{ledgerId:d,entryId:u,batchIndex:p})}else await tr(e,n,`resetcursor/${r==="time"?Date.parse(String(l.get("time"))):0}`);return"The subscription was moved. Its consumers reconnect and continue from the new position."}} onClose=${s}>
      <p>Messages before the new position are skipped. Messages after it are delivered, even if they were acknowledged.</p>
      <label>To
        <select value=${r} onChange=${B(a)}>
          <option value="time">A time</option>
          <option value="earliest">The oldest stored message</option>
          <option value="id" disabled=${!t}>A message${!t&&" (choose a partition first)"}</option>
        </select>
      </label>
      ${r==="time"&&i`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
      ${r==="id"&&i`<label>Ledger:entry, or ledger:entry:index in a batch
        <input name="id" pattern="[0-9]+:[0-9]+(:[0-9]+)?" defaultValue=${o} required /></label>`}
    <//>`}function tf({topic:e,name:t,onClose:n}){return i`
    <${j} title="Delete the subscription" verb="Delete" name=${t} run=${()=>b(Vt(e,t),{method:"DELETE"}).then(()=>"The subscription was deleted.")} onClose=${n}>
      <p>Its cursor and backlog are lost. Deletion fails while consumers are connected.</p>
    <//>`}function nf(e){let{subscriptionProperties:t,isReplicated:n,msgDelayed:o}=e.own??{},{"jms.selector":s,"jms.filtering":r}=t??{};return i`<bdi>${e.name}</bdi> ${n&&i`<span class="tag">replicated</span>`}
    ${o?i` <span class="tag">${_(o)} delayed</span>`:null}
    ${s&&r!=="false"&&i`<p class="dim">Filter: <code>${s}</code></p>`}
    <div class="phone"><p class="dim">${et[e.kind]}</p>${Hn(e)}</div>`}var of=({kind:e,own:t})=>i`${et[e]} <span class="dim">${t?.type!=="None"&&t?.type}</span>`;function sl({caller:e,topic:t,parts:n,stats:o,groups:s,groupErrors:r,reload:a}){let[c,l]=T(null),d=()=>{l(null),a()},u=g=>{let $=St(g,e);return $!==N("topic",{name:g.topic})&&i`<a class="button" aria-label="Manage ${g.name}" href=${$}>Manage</a>`},p=({name:g,own:$})=>$?.isDurable&&t.startsWith("persistent:")&&i`
      <a class="button" aria-label="Peek ${g}" href=${N("topic",{name:t,tab:"messages",source:`of:${g}`})}>Peek</a>
      ${Object.entries({Skip:ef,Seek:nr,Delete:tf}).map(([S,y])=>i`
        <button aria-label="${S} ${g}" onClick=${()=>l({Action:y,name:g})}>${S}</button>`)}`,f=[{title:"Group",kind:"wide",cell:nf},{title:"Kind",kind:"extra",cell:of},...ss,{title:"Last ack",kind:"extra",cell:({own:g})=>g&&J(g.lastAckedTimestamp)},{title:"Actions",kind:"actions",cell:g=>g.own?p(g):u(g)}],m=s.map(g=>g.kind==="subscription"?{...g,own:o.subscriptions[g.name]}:g),h=Z(t)!==t&&s.some(g=>g.kind!=="subscription");return i`
    ${r.length>0&&i`<${v} tone="warn">Some groups may be missing: ${r[0]}<//>`}
    ${h&&i`<${v} tone="idle">Subscriptions are shown for this partition, and other groups for the whole topic.<//>`}
    <div class="groups"><${E} columns=${f} rows=${m} id=${We} empty="No group reads this topic." /></div>
    ${c&&i`<${c.Action} topic=${t} isWhole=${n[0]===t} name=${c.name} onClose=${d} />`}`}var rl=["source","key","property","text","from","until","offset"],or=300,sr=12;function al(e){let[t,...n]=new Set(e.map(Qs));return n.length||!t?"Key":t==="mqtt"?"Topic name":"Routing key"}var rr=e=>e.key?.text??e.message?.key;function sf(e,t){let[n,o,s,r,a,c,l]=rl.map(g=>t.get(g)??""),[d,u]=T({}),[p,f]=T(0),m=async g=>{u({scan:g,isBusy:!0});let $=()=>u(y=>({...y})),S=await g.more($).then(()=>{},re);u(y=>y.scan===g?{scan:g,error:S}:y)};ue(()=>{let g={from:Date.parse(a)||void 0,until:Date.parse(c)+
999||void 0},$=new xo(e,{source:/^(oldest$|of:.)/.test(n)?n:"newest",key:o,property:s,text:r,offset:/^\d{1,15}$/.test(l)?Number(l):void 0,...g});return m($),()=>$.stop()},[e[0],e.length,n,o,s,r,a,c,l,p]);let h=()=>f(g=>g+1);return ue(()=>(Oo.addEventListener("published",h),()=>Oo.removeEventListener("published",h)),[]),{...d,more:m,restart:h}}function rf({query:e,subscriptions:t,restart:n}){let o=fe(a=>{let c=rl.map(l=>{let d=String(a.get(l));return[l,l==="property"?d.trim():d]});c.every(([l,d])=>d===
(e.get(l)??""))?n():U(Object.fromEntries(c))}),s=(a,c,l)=>i`<label>${c}<input name=${a} defaultValue=${e.get(a)??""} ...${l} /></label>`,r=[["","Newest first"],["oldest","Oldest first"],...t.map(a=>[`of:${a}`,`Backlog of ${a}`])];return i`
    <form class="filters search" onSubmit=${o}>
      <label>Source
        <select name="source">
          ${r.map(([a,c])=>i`<option value=${a} defaultSelected=${a===e.get("source")}>${c}</option>`)}
        </select>
      </label>
      ${s("offset","Start at offset",{type:"number",min:0,max:1e15-1})}
      ${s("from","From",{type:"datetime-local",step:1})}${s("until","Until",{type:"datetime-local",step:1})}
      ${s("key","Key",{placeholder:"Key, topic name or routing key"})}
      ${s("property","Property",{placeholder:"name=value"})}${s("text","Key or value contains")}
      <button class="primary">Search</button>
    </form>`}function ar({row:e}){let{partition:t,offset:n,publishTime:o,producer:s,isKafka:r,message:a,schema:c,format:l,key:d,text:u,note:p}=e,f=[["Partition",t?.toString()],["Offset",n?.toString()],[r?"Timestamp":"Published",ie(o)],["Producer",s],["Event time",!r&&a?.eventTime&&ie(a.eventTime)],[al([e]),rr(e)],["Key schema",d?.format??d?.note],["Size",a&&A(a.size)],["Schema",l??(c&&`${c.type}, version ${c.version}`)]].filter(([,g])=>g),m=g=>i`<dl>${g.map(([$,S])=>i`<dt>${$}</dt><dd>${S}</dd>`)}</dl>`,
h=Object.entries(a?.properties??{});return i`
    ${m(f)}
    ${h.length>0&&i`<h3>Properties</h3>${m(h)}`}
    ${p&&i`<${v} tone="idle">${p}<//>`}
    ${u&&i`<pre tabindex="0" aria-label="Value">${Pt(u)}</pre>`}`}function af({row:e,subscriptions:t,onSeek:n,onClose:o}){return i`
    <${ot} title="Message ${e.id}" onClose=${o}>
      <${ar} row=${e} />
      <footer>
        ${t.length>0&&i`
          <form class="tools" onSubmit=${fe(s=>n(String(s.get("name"))))}>
            <select name="name" aria-label="Subscription">${t.map(s=>i`<option value=${s}>${s}</option>`)}</select>
            <button>Seek to here…</button>
          </form>`}
        <button onClick=${st}>Close</button>
      </footer>
    <//>`}function ir({rows:e}){let t=o=>{let{id:s,partition:r,offset:a,publishTime:c,producer:l,message:d,text:u}=o;return[s,$e(c),l,rr(o),JSON.stringify(d?.properties),u,r,a]},n=["id","published","producer","key","properties","value","partition","offset"];return i`<${xe} name="messages" rows=${()=>[n,...e.map(t)]} />`}function cr({rows:e,parts:t,subscriptions:n,empty:o}){let{dialog:s,open:r}=R(),a=Number(/-partition-(\d+)$/.exec(t[0])?.[1]??0),c=u=>u.partition??(u.isKafka?a:void 0),l=u=>{let p=f=>r(
nr,{topic:t[u.partition??0],isWhole:!0,name:f,id:u.id});r(af,{row:{...u,partition:c(u)},subscriptions:n,onSeek:p})},d=[{title:"Message ID",cell:u=>i`<button class="link" aria-label="Message ${u.id}" onClick=${()=>l(u)}>${u.id}</button>`},...t.length>1||e.some(u=>u.isKafka)?[{title:"Partition",kind:"number extra",cell:c}]:[],...e.some(u=>u.offset!==void 0)?[{title:"Offset",kind:"number",cell:u=>u.offset}]:[],{title:"Published",kind:"extra",cell:u=>ie(u.publishTime)},{title:al(e),kind:"name extra",
cell:u=>rr(u)?.slice(0,or)},{title:"Value",kind:"value",cell:u=>u.note?i`<span class="dim" title=${u.note}>${u.text.slice(0,or)||u.note}</span>`:u.text.slice(0,or)},{title:"Size",kind:"number extra",cell:u=>u.message&&A(u.message.size)}];return i`<${E} columns=${d} rows=${e} empty=${o} />${s}`}function cf({scan:{cursors:e,times:t,undecoded:n,filter:o}}){let s=e.flatMap(({offsets:c},l)=>c?`${c.join("\u2013")}${e.length>1?` of partition ${l}`:""}`:[]),r=s.length>sr?` and ${C(s.length-sr,"more part\
ition")}`:"",a=[t&&`Scanned from ${ie(t[0])} to ${ie(t[1])}, offsets ${s.slice(0,sr).join(", ")}${r}.`,o.text&&n>0&&`${C(n,"value")} could not be decoded for the search.`,e.some(c=>c.isCompacted)&&"Compacted messages are not scanned: use Key lookup to read them."].filter(Boolean);return a.length>0&&i`<p class="coverage dim">${a.join(" ")}</p>`}function il(e){let{parts:t,stats:n,query:o}=e,{scan:s,isBusy:r,error:a,more:c,restart:l}=sf(t,o),d=Object.keys(n.subscriptions).filter(h=>n.subscriptions[h].
isDurable),u=s?.rows??[],p=C(s?.scanned??0,"message"),f=`${_(u.length)} found in ${p}${t.length>1?` of ${_(t.length)} partitions`:""}`,m=s?.hasMore?`No match in ${p}. Load more to continue the search.`:"No messages found.";return i`
    <${rf} key=${String(o)} query=${o} subscriptions=${d} restart=${l} />
    ${a&&i`<${v} tone="bad">${a}<//>`}
    <${cr} key="table ${o}" rows=${u} parts=${t} subscriptions=${d}
      empty=${r||!s?"Loading\u2026":a?"":m} />
    ${s&&i`<${cf} scan=${s} />`}
    <footer>
      <span class="dim" role="status">${r||!s?`Scanning: ${f}\u2026`:`${f}${s.hasMore?"; there are more":""}.`}</span>
      ${u.some(h=>mn(h.message))&&i`<${Mo} ...${e} />`}
      <${ir} rows=${u} />
      <button disabled=${!r} onClick=${()=>s?.stop()}>Stop</button>
      <button disabled=${r||!s?.hasMore} onClick=${()=>s&&c(s)}>Load more</button>
    </footer>`}async function lf(e,t){if(!t)return{};let[n,o]=await Promise.all([b(`${ce}/key/${D(e)}?key=${encodeURIComponent(t)}`),Te(e)]);if(!n.message)return{isDeleted:n.isDeleted};let s=await Ks(n,{...n.message,key:null},o,new Ke(e));return{row:{...n,...s}}}function cl({topic:e,query:t}){let n=t.get("key")??"",o=w(()=>lf(e,n),[e,n]),s=fe(l=>{let d=String(l.get("key"));d===n?o.reload():U({key:d})}),{row:r,isDeleted:a}=o.data??{},c=a?"This key was deleted.":"The topic has no value for this key.";return i`
    <form key=${n} class="filters" onSubmit=${s}>
      <label>Key<input name="key" ...${P} defaultValue=${n} required /></label>
      <button class="primary">Look up</button>
    </form>
    <${k} of=${o} />
    ${r&&i`<div class="details"><h3>Message ${r.id}</h3><${ar} row=${r} /></div>`}
    ${o.data&&!r&&i`<p class="empty" role="status">${n?c:"Enter a key to see its latest value."}</p>`}`}var lr=["AVRO","JSON","PROTOBUF","PROTOBUF_NATIVE","KEY_VALUE"],uf='{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}';function df({topic:e,versions:t,onClose:n}){let o=t.at(-1),[s,r]=T(o?.type??"AVRO"),[a,c]=T(Pt(o?.data??"")),l=lr.includes(s),d=async f=>{let m=f.currentTarget.files?.[0];m&&c(Uc(new Uint8Array(await m.arrayBuffer())))},u=async()=>{let f=o&&a===Pt(o.data)?o.data:a,m={type:s,schema:l?f:s===o?.type?o.data:"",properties:s===o?.type?o.properties:{}},{version:h}=(await b(
`${To(e)}/schema`,{method:"POST",body:m})).version;return t.some(g=>g.version===h)?`This schema is already registered as version ${h}.`:`Registered version ${h}.`},p=new Set([...lr,"STRING",...Dc,s]);return i`
    <${q} title="Upload schema" verb="Upload" run=${u} onClose=${n}>
      <${I} label="Type">
        <select value=${s} onChange=${B(r)}>${[...p].map(f=>i`<option value=${f}>${f}</option>`)}</select>
      <//>
      ${l&&i`
        <${I} label="Definition" hint="AVRO and JSON both take an Avro definition. It must pass the topic's compatibility check.">
          <textarea rows="14" required placeholder=${uf} ...${P} value=${a} onInput=${B(c)} />
        <//>
        <${I} label="Load from a file"><input type="file" accept=".avsc,.json" onChange=${d} /><//>`}
    <//>`}function pf({topic:e,versions:t,onClose:n}){let o=async()=>{await b(`${To(e)}/schema`,{method:"DELETE"})};return i`
    <${j} title="Delete schema" verb="Delete" name=${V(Z(e))?.local} run=${o} onClose=${n}>
      <p>This deletes ${C(t.length,"version")}. The topic then accepts any schema, including one that its consumers cannot read.</p>
    <//>`}function ll({topic:e}){let t=w(()=>Te(e),[e],L),[n,o]=T(""),{dialog:s,open:r}=R(()=>(o(""),t.reload())),a=t.data??[],c=a.find(u=>String(u.version)===n)??a.at(-1),l=c&&[["Type",c.type],["Registered",ie(c.timestamp??0)],...Object.entries(c.properties??{})],d=u=>i`<option value=${u.version}>Version ${u.version}${u===a.at(-1)?" (latest)":""}</option>`;return i`
    <${k} of=${t} />
    ${t.data&&i`
      <header>
        <div>${c&&i`<select aria-label="Version" value=${c.version} onChange=${B(o)}>${a.toReversed().map(d)}</select>`}</div>
        <div class="tools">
          ${c&&i`<button onClick=${()=>r(pf,{topic:e,versions:a})}>Delete schema…</button>`}
          <button onClick=${()=>r(df,{topic:e,versions:a})}>Upload schema…</button>
        </div>
      </header>
      ${l?i`<dl>${l.map(([u,p])=>i`<dt>${u}</dt><dd>${p}</dd>`)}</dl>`:i`<p class="empty">This topic has no schema.</p>`}
      ${c&&lr.includes(c.type)&&i`<pre tabindex="0" aria-label="Schema definition">${Pt(c.data)}</pre>`}`}
    ${s}`}var Lt="Values whose schema version could not be determined are shown undecoded. The Messages tab decodes stored messages.",mf=87380;function ff(e){let t=[0n],n=0n;for(let s of Le(e))t[t.length-1]|=BigInt(s&127)<<n,n=s<128?0n:n+7n,s<128&&t.push(0n);let o=s=>{let r=t.findIndex((a,c)=>c%2===0&&a===BigInt(s<<3));return r<0?-1:Number(BigInt.asIntN(64,t[r+1]))};return{position:`${o(1)}:${o(2)}`,partition:o(3),index:o(4)}}function ul(e){let{position:t,partition:n,index:o}=ff(e.messageId),r={id:o<0?t:`${t}\
:${o}`,partition:n<0?void 0:n,publishTime:Date.parse(e.publishTime),text:""},a=e.error??(e.encryptionContext?"it is encrypted":e.chunk&&"it is a chunk of a large message");if(a)return{position:t,row:{...r,note:`The value cannot be shown: ${a}.`}};let c=e.payload??"",l=c.length/4*3-c.slice(-2).replace(/[^=]/g,"").length,d={key:e.key??null,properties:e.properties,eventTime:Date.parse(e.eventTime)||null,size:l};return{position:t,row:{...r,message:d},value:{size:l,key:d.key,payload:c.slice(0,mf)}}}function Rt({
row:e,value:t},n){if(!t)return e;let s=(n??[]).map(r=>({schema:r,...ze(t,r)})).filter(r=>!r.note);return!n||s.some(({text:r})=>r!==s[0].text)?{...e,...ze(t),note:Lt}:s.length>1?{...e,text:s[0].text}:{...e,...s[0]??ze(t,n.at(-1))}}var $f=1e3,hf=3e3,$n=class{#e=new Map;#t=0;#o=0;#n=0;get ms(){return performance.now()-this.#o<hf?this.#n:0}record(t,n){let[o,s]=[this.#e.get(t),performance.now()];if(this.#n=this.ms,this.#o=s,o&&At(n,o.position)){this.#n=Math.max(this.#n,s-o.at);return}o&&(this.#n=n===o.position?s-o.at:0),this.#e.delete(t),s>=this.#t&&!t.startsWith("non-persistent:")&&this.#s(t)}async#s(t){this.#t=1/0;let n=await b(`admin/v2/${D(t)}/lastMessageId`).catch(()=>null);n&&this.#e.set(t,{position:`${n.ledgerId}:${n.entryId}`,
at:performance.now()}),this.#t=performance.now()+$f}};var ur=500,gf=1e4,bf=2e3,yf=16<<20,dl=1e3,_f=5e3,wf=500,[Sf,kf]=[6,200],vf=({type:e})=>e==="AVRO"||e==="KEY_VALUE",No=class{rows=[];received=0;isConnected=!1;isDeleted=!1;lag=new $n;warning="";error="";filter=()=>!0;#e=[];#t=0;#o;#n="";#s;#r=[];#c=!1;#a;#f=0;#l=!1;#i={start:0,messages:0,bytes:0};constructor(t){this.topic=t,this.#o=new Ke(t)}async connect(){try{await this.#d(),await this.#$()}catch(o){return this.#h(o),this.#m()}if(this.#l)return;let t=new URL(`../ws/v2/reader/${D(this.topic)}?me\
ssageId=latest&receiverQueueSize=100`,location.href);t.protocol=t.protocol.replace("http","ws");let n=this.#a=Ur(t);n.onopen=()=>[this.isConnected,this.error]=[!0,""],n.onmessage=({data:o})=>this.#w(o),n.onclose=({reason:o})=>this.#S(o)}stop(){this.#l=!0,clearTimeout(this.#f),this.#p()}async#$(){let{partitions:t}=await b(`admin/v2/${D(this.topic)}/partitions`);(this.isDeleted||t!==(this.#s??t))&&(this.warning="The topic was recreated or repartitioned, so the tail has restarted. Messages may be m\
issing."),[this.#s,this.isDeleted]=[t,!1]}#h(t){let n=t instanceof W&&t.status===404;this.error=n?"The topic no longer exists. The tail restarts if it is created again.":re(t),n&&([this.isDeleted,this.warning]=[!0,""])}#u({partition:t}){return this.#s?`${this.topic}-partition-${t}`:this.topic}async#d(){this.#t=performance.now(),this.#e=await Te(this.topic)}#p(){this.#a&&(this.#a.onopen=this.#a.onmessage=this.#a.onclose=null),this.#a?.close(),[this.isConnected,this.lag]=[!1,new $n]}#m(){this.#l||
(this.#f=setTimeout(()=>this.connect(),this.error?3*dl:dl))}#g(t){this.received++,this.filter(t)&&this.rows.push(t)>ur&&this.rows.shift()}async#y(){for(this.#c=!0;this.#r.length&&!this.#l;){let t=this.#r.splice(0),n=await this.#d().then(()=>this.#e,()=>{}),o=[];this.#n="";for(let a of t)o.push(await this.#b(a,n));let s=n?t.filter((a,c)=>o[c].note===Lt):[],r=await this.#_(s);t.forEach((a,c)=>{let l=n?.find(({version:d})=>d===r.get(a));this.#g(l?{...Rt(a,[l]),key:o[c].key}:o[c])}),await new Promise(
a=>setTimeout(a,wf))}this.#c=!1}async#b(t,n){let{row:o,value:s}=t;if(!s||!Gs(s))return Rt(t,n);if(this.#n)return{...Rt(t,[]),note:this.#n};try{let[r,a]=[await this.#o.key(s),await this.#o.value(s,n?.at(-1))];return{...a?{...o,...a}:Rt(t,n),key:r}}catch(r){return this.#n=`Cannot reach the schema registry: ${re(r)}`,this.#b(t,n)}}async#_(t){let n=new Map,o=async r=>{let a=t.filter(({row:m})=>this.#u(m)===r),[c,l]=a[a.length-1].position.split(":").map(Number),[d,u]=a[0].position.split(":").map(Number),
p=Math.min(kf,c===d?l+1-u:1/0),{entries:f}=await ut(r,null,`limit=${p}&before=${c}:${l+1}`);for(let m of a)n.set(m,f.find(({id:h})=>h===m.position)?.schemaVersion)},s=[...new Set(t.map(({row:r})=>this.#u(r)))];return await Promise.allSettled(s.slice(0,Sf).map(o)),n}#w(t){let[n,o]=[JSON.parse(t),performance.now()],s=ul(n);if(this.#c||this.#e.some(vf)||s.value&&Gs(s.value)?(this.#r.push(s),this.#c||this.#y()):(this.#g(Rt(s,this.#e)),o-this.#t>_f&&this.#d().catch(()=>{})),this.lag.record(this.#u(s.
row),s.position),o-this.#i.start>1e3&&(this.#i={start:o,messages:0,bytes:0}),this.#i.bytes+=t.length,++this.#i.messages<bf&&this.#i.bytes<yf&&this.lag.ms<gf)return this.#a?.send(JSON.stringify({messageId:n.messageId}));this.warning="Messages arrived faster than the console can show them, so some were skipped.",this.#p(),this.#m()}async#S(t){let n=this.isConnected;if(this.#p(),n)this.warning=`The connection was interrupted${t&&` (${t})`}, so messages may be missing.`;else try{await this.#$(),await b(
`topics/${D(this.topic)}?from=latest&max=1&wait=1`),this.error="The WebSocket connection failed. If there is a proxy, it must forward WebSocket requests for /ws/."}catch(o){this.#h(o)}this.#m()}};var xf=250,Tf=2e3;function pl({isDeleted:e,isConnected:t,lag:n}){return e?["bad","Stopped"]:t?n.ms<Tf?["good","Live"]:["warn",`At least ${Math.floor(n.ms/1e3)} s behind`]:["warn","Connecting\u2026"]}function ml({topic:e,parts:t}){let n=Vo(()=>new No(e),[e]),[,o]=T(""),[s,r]=T(""),[a,c]=T(null);ue(()=>{n.connect();let f=setInterval(()=>o(String([n.received,pl(n),n.warning,n.error])),xf);return()=>(clearInterval(f),n.stop())},[n]),n.filter=f=>zs(f,s);let l=(a??n).rows.filter(n.filter).reverse(),d=()=>c(
a?null:{rows:[...n.rows],received:n.received}),u=()=>{Object.assign(n,{rows:[],received:0,warning:""}),c(a&&{rows:[],received:0}),o("")},p=a?x("idle",`Paused, ${_(n.received-a.received)} new`):x(...pl(n));return i`
    <header>
      <span role="status">${p}</span>
      <div class="tools">
        <input class="filter" aria-label="Filter" placeholder="Key or value contains" ...${P} value=${s} onInput=${B(r)} />
        <button onClick=${d}>${a?"Resume":"Pause"}</button>
        <button onClick=${u}>Clear</button>
      </div>
    </header>
    ${n.error&&i`<${v} tone="bad">${n.error}<//>`}
    ${n.warning&&i`<${v} tone="warn">${n.warning}<//>`}
    ${l.some(f=>f.note===Lt)&&i`<${v} tone="warn">${Lt}<//>`}
    <${cr} rows=${l} parts=${t} subscriptions=${[]} empty=${n.error?"":"Waiting for new messages\u2026"} />
    <footer>
      <span class="dim">${C(n.received,"message")} received. The newest ${ur} are kept.</span>
      <${ir} rows=${l} />
    </footer>`}var Ef=20,fl=[{title:"Address",kind:"extra",cell:e=>e.address.replace(/^\//,"")},{title:"Client",kind:"extra name",cell:e=>e.clientVersion},{title:"Connected",kind:"extra",cell:e=>J(Date.parse(e.connectedSince))}],Of=[{title:"Producer",kind:"wide",cell:e=>e.producerName},{title:"In/s",kind:"number",cell:e=>G(e.msgRateIn)},{title:"Bytes/s",kind:"number",cell:e=>A(e.msgThroughputIn)},{title:"Access",kind:"extra",cell:e=>e.accessMode},...fl],Cf=[{title:"Consumer",kind:"wide",cell:e=>i`${e.consumerName} ${e.
blockedConsumerOnUnackedMsgs&&x("warn","Blocked: too many unacked")}`},{title:"Subscription",kind:"name",cell:e=>e.subscription},{title:"Out/s",kind:"number",cell:e=>G(e.msgRateOut)},{title:"Unacked",kind:"number",cell:e=>_(e.unackedMessages)},{title:"Permits",kind:"number extra",cell:e=>_(e.availablePermits)},{title:"Last ack",kind:"extra",cell:e=>J(e.lastAckedTimestamp)},...fl],Po=(e,t)=>t.exec(e.metadata??"")?.[1]??"";function Mf(e){return e.bookkeeperDeleted||Po(e,/storageClass=(\w+)/)?"Obje\
ct store":e.offloaded?"Disks and object store":"Disks"}var Nf=[{title:"Ledger",cell:e=>e.ledgerId},{title:"State",cell:e=>Po(e,/state=(\w+)/).toLowerCase()},{title:"Replicas",kind:"wide",cell:e=>e.underReplicated?x("warn","Under-replicated"):Po(e,/writeQuorumSize=(\d+)/)},{title:"Nodes",cell:e=>[...new Set(e.metadata?.match(/\[.*?\]/g)?.join().match(/\d+/g))].join(", ")},{title:"Created",kind:"extra",cell:e=>e.metadata&&J(Number(Po(e,/ctime=(\d+)/)))},{title:"Stored in",cell:Mf},{title:"Entries",
kind:"number",cell:e=>_(e.entries)},{title:"Size",kind:"number",cell:e=>A(e.size)}],$l=e=>Object.entries(e.subscriptions).flatMap(([t,n])=>n.consumers.map(o=>({...o,subscription:t}))),Pf=({stats:e})=>i`<${E} columns=${Of} rows=${e.publishers} empty="No producers are connected." />`,Af=({stats:e})=>i`<${E} columns=${Cf} rows=${$l(e)} empty="No subscription has a consumer. For Kafka, AMQP and MQTT consumers, open their group." />`;function hl({parts:[e]}){let t=w(()=>b(`admin/v2/${D(e)}/internalSt\
ats?metadata=true`),[e]),n=(o,s)=>s||o.entries>0?o:{...o,entries:t.data.currentLedgerEntries,size:t.data.currentLedgerSize};return i`<${k} of=${t} />
    ${t.data&&i`<${E} columns=${Nf} rows=${t.data.ledgers.toReversed().map(n)} empty="No ledgers yet." />`}`}var Lf=[{tab:"",title:"Groups",Tab:sl,count:(e,t)=>t.length},{tab:"producers",title:"Producers",Tab:Pf,count:e=>e.publishers.length},{tab:"consumers",title:"Consumers",Tab:Af,count:e=>$l(e).length},{tab:"messages",title:"Messages",Tab:il,persistentOnly:!0},{tab:"key",title:"Key lookup",Tab:cl,persistentOnly:!0},{tab:"delayed",title:"Delayed",Tab:vc,persistentOnly:!0},{tab:"tail",title:"Li\
ve tail",Tab:ml},{tab:"schema",title:"Schema",Tab:ll},{tab:"table",title:"Table",Tab:Tc,persistentOnly:!0},{tab:"policies",title:"Policies",Tab:Ni,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:yi,adminOnly:!0},{tab:"ledgers",title:"Ledgers",Tab:hl,persistentOnly:!0}],Rf=e=>({takenAt:performance.now(),total:{rateIn:e.msgRateIn,rateOut:e.msgRateOut,throughputIn:e.msgThroughputIn,throughputOut:e.msgThroughputOut,messagesIn:e.msgInCounter,messagesOut:e.msgOutCounter,bytesIn:e.bytesInCounter,
bytesOut:e.bytesOutCounter,backlog:Object.values(e.subscriptions).reduce((t,n)=>t+(n.isDurable?n.msgBacklog:0),0)}});async function If(e){let t=Z(e),n=b(`admin/v2/${D(t)}/partitions`),{partitions:o}=await(t===e?n:n.catch(()=>({partitions:0}))),s=Array.from({length:o},(u,p)=>`${t}-partition-${p}`),r=o>0&&t===e,[a,c]=await Promise.all([b(`admin/v2/${D(e)}/${r?"partitioned-stats?perPartition=false":"stats"}`),da(e)]),{stats:l,rows:d}=pa(e,a,c.groups);return{stats:l,groups:d,groupErrors:c.errors,sample:kc(
e,Rf(a)),all:s,parts:r?s:[e]}}function Df(e){return e.lastOffloadFailureTimeStamp>e.lastOffloadSuccessTimeStamp?x("warn","Offloading fails"):e.storageClass==="object"?"Storage class object":e.offloadedStorageSize>0&&`${A(e.offloadedStorageSize)} offloaded`}function Bf({stats:e,groups:t,sample:n}){let o=t.reduce((r,a)=>r+(a.backlog??0),0),s=t.reduce((r,a)=>Math.max(r,a.lagSeconds??0),0);return i`
    <div class="tiles">
      <${K} label="Rate in" value="${G(n.rateIn)}/s" about="${A(n.throughputIn)}/s" />
      <${K} label="Rate out" value="${G(n.rateOut)}/s" about="${A(n.throughputOut)}/s" />
      <${K} label="Backlog" value=${_(o)} about=${s>0&&`oldest ${H(s*1e3)} ago`} />
      <${K} label="Storage" value=${A(e.storageSize??0)} about=${Df(e)} />
      ${Object.entries(e.replication).map(([r,a])=>i`
        <${K} label="Replication backlog to ${r}" value=${_(a.replicationBacklog??0)} about=${a.connected?"Connected":x("bad","Disconnected")} />`)}
    </div>`}function Uf({topic:e}){let{data:t}=w(co,[],L),n=o=>o.topic===e||Z(o.topic)===e;return t&&i`<${lo} damaged=${t.damaged.filter(n)} recorded=${t.recorded.filter(n)} />`}function gl({caller:e,query:t}){let n=V(t.get("name")??""),o=n?.full??t.get("name")??"",{star:s}=Ss(e),[r,a]=T(le),c=w(()=>If(o),[o],r),l=c.data?.parts.length??0;ue(()=>a(Math.max(le,l*Ef)),[l]);let d=e.isOperator||e.tenants.includes(n?.tenant??""),u=Lf.filter(z=>(d||!z.adminOnly)&&(n?.domain==="persistent"||!z.persistentOnly)),
p=u.find(z=>z.tab===t.get("tab"))??u[0],{stats:f,groups:m=[],groupErrors:h,sample:g,all:$=[],parts:S=[]}=c.data??{},y={caller:e,topic:o,parts:S,stats:f,groups:m,groupErrors:h,query:t,isAdmin:d,reload:c.reload},O=B(z=>location.hash=N("topic",{name:z,tab:p.tab})),M=n&&`${n.tenant}/${n.namespace}`;return i`
    <${X} title=${i`<bdi>${n?.local??o}</bdi>`}
      about=${M&&i`${n?.domain} topic in <a href=${N("namespace",{name:M})}>${M}</a>`}>
      ${n&&s($.length?Z(o):o)}
      ${$.length>0&&i`
        <select aria-label="Partition" value=${o} onChange=${O}>
          <option value=${Z(o)}>All ${C($.length,"partition")}</option>
          ${$.map((z,ae)=>i`<option value=${z}>Partition ${ae}</option>`)}
        </select>`}
      ${f&&/-DLQ$|dead/i.test(Z(n?.local??""))&&i`<${Mo} ...${y} />`}
      ${f&&i`<${ol} ...${y} />`}
    <//>
    ${e.isOperator&&i`<${Uf} topic=${o} />`}
    <${k} of=${c} />
    ${f&&i`
      ${f.publishingHeld&&i`<${v} tone="warn">${f.publishingHeld}<//>`}
      <${Bf} stats=${f} groups=${m} sample=${g} />
      <section class="panel">
        <${Ne} label="Topic sections" view="topic" name=${o} shown=${p.tab}
          tabs=${u.map(z=>({...z,badge:z.count&&_(z.count(f,m))}))} />
        ${p.Tab===hl&&S.length>1&&i`<${v} tone="idle">This is partition 0; choose another above.<//>`}
        <${p.Tab} ...${y} />
      </section>
      ${p.count&&i`<${Ge} topic=${o} partitions=${S.length} live=${g} />`}`}`}var bl="admin/v3/transactions",dr=3;async function qf(){return Object.values(await b(`${bl}/slowTransactions/0?positions=false`)).sort((t,n)=>t.openTimestamp-n.openTimestamp)}function Ff({row:e,onClose:t}){let n=`${bl}/abortTransaction/${e.txnId.slice(1,-1).replace(",","/")}`,o=()=>b(n,{method:"POST"}).then(()=>"The transaction was aborted.");return i`
    <${j} title="Abort the transaction" verb="Abort" name=${e.txnId} run=${o} onClose=${t}>
      <p>Its messages are never delivered, the messages that it acknowledged are redelivered, and its client's commit fails.</p>
    <//>`}function jf(e){let t=Object.keys({...e.producedPartitions,...e.ackedPartitions});return i`${t.slice(0,dr).map(n=>i`<div>${me(n)}</div>`)}
    ${t.length>dr&&i`<span class="dim">and ${_(t.length-dr)} more</span>`}`}function yl(){let e=w(qf,[],L),{dialog:t,open:n}=R(e.reload),o=e.data,s=[{title:"Transaction",cell:r=>r.txnId},{title:"State",kind:"extra",cell:r=>x(r.status==="OPEN"?"good":"warn",r.status)},{title:"Role",kind:"name extra",cell:r=>i`<bdi>${r.owner}</bdi>`},{title:"Topics",kind:"wide extra",cell:jf},{title:"Open for",kind:"number",cell:r=>H(Date.now()-r.openTimestamp)},{title:"Times out in",kind:"number extra",cell:r=>r.
status==="OPEN"&&H(r.openTimestamp+r.timeoutAt-Date.now())},{title:"Actions",kind:"actions",cell:r=>r.status==="OPEN"&&i`<button aria-label="Abort ${r.txnId}" onClick=${()=>n(Ff,{row:r})}>Abort</button>`}];return i`
    <${X} title="Transactions" about="Consumers of a topic wait at the first message of its oldest open transaction." />
    <${k} of=${e} />
    ${o&&i`
      <${Q} title=${C(o.length,"open transaction")}>
        <${E} columns=${s} rows=${o} id=${r=>r.txnId} empty="No transactions are open." />
      <//>`}
    ${t}`}var Vf=3e4,pr=["auto","light","dark"],Wf=[{view:"overview",title:"Overview",depth:2,Page:Fi},{view:"topics",title:"Topics",depth:2,Page:Ri},{view:"topic",under:"topics",title:"Topic",depth:2,Page:gl},{view:"namespace",under:"topics",title:"Namespace",depth:2,Page:Ii},{view:"function",under:"topics",title:"Function",depth:2,Page:Ta},{view:"source",under:"topics",title:"Source",depth:2,Page:Pa},{view:"sink",under:"topics",title:"Sink",depth:2,Page:Aa},{view:"groups",title:"Groups",depth:2,Page:Yt},
{view:"subscriptions",under:"groups",title:"Groups",depth:2,Page:Yt},{view:"kafka",title:"Kafka",depth:2,Page:ji},{view:"mqtt",title:"MQTT",depth:2,adminOnly:!0,Page:Vi},{view:"amqp",title:"AMQP",depth:2,adminOnly:!0,Page:Wi},{view:"sql",title:"SQL",depth:2,Page:Ki},{view:"transactions",title:"Transactions",depth:0,Page:yl},{view:"regions",title:"Regions",depth:1,Page:Hi},{view:"tenants",title:"Tenants",depth:1,Page:fc},{view:"tenant",under:"tenants",title:"Tenant",depth:1,Page:Sc},{view:"nodes",
title:"Nodes",depth:0,Page:Di}];function Ao(e,t,n=jt){Se(()=>(n.addEventListener(e,t),()=>n.removeEventListener(e,t)),[])}function Gf(){let[e,t]=T(!1);Ao("offline",()=>t(!0)),Ao("online",()=>t(!1));let n=w(()=>b("ui/api/build"),[e],e?1e3:Vf).data,o=oe(n);return o.current??=n,e?i`<${v} tone="bad">
      The server is not responding. This page reconnects automatically; if the node stays down, open another node's console.
    <//>`:n&&n!==o.current&&i`<${v} tone="warn">
    The server version has changed. <button onClick=${()=>location.reload()}>Reload the page</button>
  <//>`}function Hf(){let[e,t]=T(document.documentElement.dataset.theme||"auto");return i`<button class="quiet" onClick=${()=>{let o=pr[(pr.indexOf(e)+1)%pr.length];pt.set("theme",document.documentElement.dataset.theme=o),t(o)}}>Theme: ${e}</button>`}function Qf(e){let t=e.target.closest("input, select, textarea, dialog");if(e.key!=="/"||t||e.ctrlKey||e.metaKey)return;e.preventDefault();let n=document.querySelector("input[type=search]");n?n.focus():location.hash=N("topics")}function _l(e,t){let n=e.
isOperator?[""]:[...e.tenants,...e.namespaces];return{scopes:n,scope:n.includes(t)?t:n.at(0)}}function zf({caller:e,logOut:t}){let{view:n,query:o}=ca(),[s,r]=T(te.get("scope")),{scopes:a,scope:c}=_l(e,s),l=c===""?0:c?.split("/").length??2,d=e.isOperator||e.tenants.length>0,u=Wf.filter($=>$.depth>=l&&(d||!$.adminOnly)&&(c!==void 0||/^(topic|sql)/.test($.view))),p=u.find($=>$.view===n)??u[0],f=oe(null),m=o.get("name");Ao("keydown",Qf,document),ue(()=>{document.title=`${m??p.title} \xB7 ${e.region}\
 \xB7 Meridian`,f.current?.focus({preventScroll:!0}),scrollTo(0,0)},[p,m]);let h=B($=>{te.set("scope",$),r($)}),g=$=>i`<a href=${N($.view)} aria-current=${$.view===(p.under??p.view)?"page":void 0}>${$.title}</a>`;return i`
    <header class="top">
      <a class="brand" href=${N("overview")}><img src="icon.svg" alt="" />Meridian <span class="tag">${e.region}</span></a>
      <nav aria-label="Views">${u.filter($=>!$.under).map(g)}</nav>
      <div class="tools">
        ${a.length>1&&i`
          <select aria-label="Tenant or namespace" value=${c} onChange=${h}>
            ${a.map($=>i`<option value=${$}>${$}</option>`)}
          </select>`}
        <${Hf} />
        ${e.role!==null&&i`<button class="quiet" onClick=${t}>Log out <bdi class="extra">${e.role}</bdi></button>`}
      </div>
    </header>
    <main ref=${f} tabindex="-1"><${p.Page} key="${c} ${m}" caller=${e} scope=${c} query=${o} /></main>`}async function Kf(){let[e]=await Promise.all([b(`${ce}/caller`),$t()]),{scope:t}=_l(e,te.get("scope"));return t!==void 0&&Ee(t,"").catch(()=>{}),e}function Xf({logOut:e}){let t=w(Kf,[]);return t.data?i`<${zf} caller=${t.data} logOut=${e} />`:i`<main><${k} of=${t} /></main>`}function Jf(){let[e,t]=T(Cn()?"":null);return Ao("expired",({detail:o})=>{let s=Ut()||te.get("usesSignOn")?"Log in again":
"Enter a new token",r=mt()&&`Your session has ended: ${o}. ${s} to continue.`;t(a=>a??r)}),i`
    <div class="banner"><${Gf} /></div>
    ${e===null?i`<${Xf} logOut=${()=>{En(),t("")}} />`:i`<${Ia} prompt=${e} onDone=${()=>t(null)} />`}
    <${bc} />`}document.documentElement.dataset.theme=pt.get("theme");Tr(i`<${Jf} />`,document.body);
