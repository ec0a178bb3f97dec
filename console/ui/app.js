// Generated from console/src by `npm run bundle`. Holds preact 11.3.0 (MIT) and htm 3.1.1 (Apache-2.0): see LICENSES.txt.
var K,Ds,Tc,Be,fo,fn,Bs,dn,Us,ho,$o,Ec,Pt=Symbol.for("pv"),$n={},hn=[],Oc=/^m(i|n|o|s|text|space)$/,Fs=Array.isArray,go=hn.slice,Xe=Object.assign;function Ke(e){e&&e.parentNode&&e.remove()}function qs(e,t,n){var o,s,r,i={},c=arguments.length;for(r in t)r=="key"?o=t[r]:r=="ref"&&typeof e!="function"?s=t[r]:i[r]=t[r];return c>2&&(i.children=c>3?go.call(arguments,2):n),Nt(e,i,o,s,null)}function Nt(e,t,n,o,s){var r={type:e,props:t,key:n,ref:o,__k:null,__:null,__b:0,__e:null,__c:null,constructor:Pt,__v:s||++Ds,__i:-1,__u:0};return!s&&K.vnode&&K.vnode(r),r}function gn(e){return e.children}function pn(e,t){this.props=e,this.context=t,this.__g=0}function Je(e,t){if(t!=null){for(var n;t<e.__k.length;t++)if((n=e.__k[t])&&n.__e)return n.__e;if(typeof e.type!="function"||e.props.__P)return null}return e.__&&Je(e.__,e.__i+1)}function Is(e){(8&e.__g||(e.__g|=8,Be.push(e),fn++))&&fo==K.debounceRendering||((fo=K.debounceRendering)||queueMicrotask)(js)}function js(){try{for(var e,t,n,o,s,r,i,c=1;Be.length;)if(K.__k&&K.__k(),Be.length>c&&Be.sort(Bs),e=Be.shift(),
c=Be.length,e&&8&e.__g&&(s=e.__P)&&(o=(t=e.__v).__e,r=[],i=[],(n=Xe({constructor:Pt},t)).__v=t.__v+1,K.vnode&&K.vnode(n),bo(s,n,t,e.__n,s.namespaceURI,32&t.__u?[o]:null,r,o||Je(t),32&t.__u,i),n.__v=t.__v,n.__.__k[n.__i]=n,zs(r,n,i),t.__=t.__e=null,n.__e!=o))for(;(n=n.__)&&n.__c&&!n.props.__P;)n.__e=null,n.__k.some(function(l){return l&&(n.__e=l.__e)})}finally{(fn=Be.length)&&(fo||queueMicrotask)(js)}}function Vs(e,t,n,o,s,r,i,c,l,d,u){var p,f,m,$,g,b,k,w=o.__k||hn;for(Fs(t)||(t=[t]),l=Cc(n,t,w,l,
b=t.length),p=0;p<b;p++)(m=n.__k[p])!=null&&(f=~m.__i&&w[m.__i]||$n,m.__i=p,k=bo(e,m,f,s,r,i,c,l,d,u),$=m.__e,(f.ref!=m.ref||8&f.__u)&&(f.ref&&yo(f.ref,null,m,f),m.ref&&u.push(m.ref,m.__c||$,m)),g=g||$,!(4&m.__u)||m.__v&&l&&l==f.__e&&typeof m.type=="function"?typeof m.type=="function"&&k!==void 0?l=k:$&&(l=$.nextSibling):l=Ws(m,l,e,!f.__v),f.__&&(f.__=f.__e=null),m.__u&=-21);return n.__e=g,l}function Cc(e,t,n,o,s){var r,i,c,l,d,u,p,f,m,$=n.length,g=$,b=0,k=0,w=e.__k=Array(s);for(r=0;r<s;r++)(i=t[r])!=
null&&typeof i!="boolean"&&typeof i!="function"?(typeof i!="object"||i.constructor===String?i=w[r]=Nt(null,i):Fs(i)?i=w[r]=Nt(gn,{children:i}):i.constructor===Pt&&i.__b?i=w[r]=Nt(i.type,i.props,i.key,i.ref,i.__v):w[r]=i,l=r+b,i.__=e,i.__b=e.__b+1,c=null,~(d=i.__i=Mc(i,n,l,g))&&(g--,(c=n[d])&&(c.__u|=2)),c&&c.__v?(i.__u|=16,d==l-1?b--:d==l+1?b++:d!=l&&(d>l?b--:b++,k=1)):(~d||(s>$?b--:s<$&&b++),typeof i.type!="function"&&(i.__u|=4))):w[r]=null;if(k){for(u=[],p=[],r=0;r<s;r++)if((i=w[r])&&16&i.__u){
for(b=0,f=u.length;b<f;)u[m=b+f>>1]<i.__i?b=m+1:f=m;u[b]=i.__i,p[r]=b+1}for(b=u.length;r--;)p[r]&&(p[r]==b?b--:w[r].__u|=4)}if(g)for(r=0;r<$;r++)!(c=n[r])||2&c.__u||(c.__e==o&&(o=Je(c)),_o(c,c));return o}function Ws(e,t,n,o){var s,r,i,c,l;if(typeof e.type=="function"){if(e.props.__P)return t;if(s=e.__k)for(r=0;r<s.length;r++)(i=s[r])&&(i.__=e,t=Ws(i,t,n,!1));return t}for(t&&!t.parentNode&&(t=Je(e))&&!t.parentNode&&(t=null),c=e.__e,l=t;l&&l.nodeType==8;)l=l.nextSibling;for(c!=l&&(!o&&n.moveBefore&&
c.parentNode?n.moveBefore(c,t):n.insertBefore(c,t||null)),t=c;(t=t&&t.nextSibling)&&t.nodeType==8&&!t.data.startsWith("$s"););return t}function Mc(e,t,n,o){var s,r=e.key,i=e.type,c=t[n],l=c&&!(2&c.__u);if(c===null&&r==null||l&&r==c.key&&i==c.type)return n;if(o>(l?1:0)){for(s=n-1;s>=0;s--)if((c=t[s])&&!(2&c.__u)&&r==c.key&&i==c.type)return s;for(s=n+1;s<t.length;s++)if((c=t[s])&&!(2&c.__u)&&r==c.key&&i==c.type)return s}return-1}function Rs(e,t,n){n==null&&(n=""),t[0]=="-"?e.setProperty(t,n):e[t]=n}function un(e,t,n,o,s){var r,i;if(t=="style")if(typeof n=="string")e.style.cssText=n;else{if(typeof o=="string"&&(e.style.cssText=o=""),
o)for(t in o)n&&t in n||Rs(e.style,t);if(n)for(t in n)o&&n[t]===o[t]||Rs(e.style,t,n[t])}else if(t[0]=="o"&&t[1]=="n")typeof n!="function"&&(n=null),(e.__e||(e.__e={}))[t]=n,n&&typeof o=="function"||(i=$o[t]||($o[t]=Nc(t)),(e.__a||(e.__a={}))[t]=ho,r=t!=(t=t.replace(Us,"$1")),(t=t.slice(2))[0]<"a"&&(t=t.toLowerCase()),n?e.addEventListener(t,i,r):e.removeEventListener(t,i,r));else{if(s=="http://www.w3.org/2000/svg")t=t.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(t!="width"&&t!="heigh\
t"&&t!="href"&&t!="list"&&t!="form"&&t!="tabIndex"&&t!="download"&&t!="rowSpan"&&t!="colSpan"&&t!="role"&&t!="popover"&&t in e)try{return void(e[t]=n??"")}catch{}if(typeof n=="function")return;n==null||n===!1&&t[4]!="-"?e.removeAttribute(t):e.setAttribute(t,t=="popover"&&n==1?"":n)}}function Nc(e){return function(t){var n=this.__e;if(n){if(n=n[e],t[dn]==null)t[dn]=ho++;else if(t[dn]<this.__a[e])return;return n(K.event?K.event(t):t)}}}function bo(e,t,n,o,s,r,i,c,l,d){var u,p,f,m,$,g,b,k,w,_,C,ue,
se,Z,$e,at,De,Qe,Pe=t.type;if(t.constructor!==Pt)return null;128&n.__u&&(l=32&n.__u,u=n.__c.__z)&&(t.__u|=l,p=r=[],u.nodeType==8?c=mn(u,r):r.push(u),c=r[0]||c),(u=K.__b)&&u(t);e:if(typeof Pe=="function"){f=i.length;try{if(k=t.props,w=(u=Pe.prototype)&&u.render,_=(u=Pe.contextType)&&o[u.__c],C=u?_?_.props.value:u.__:o,(m=n.__c)?(t.__c=m,2&m.__g&&(m.__g|=1)):(w?t.__c=m=new Pe(k,C):(t.__c=m=new pn(k,C),m.constructor=Pe,m.render=Ac),_&&_.sub(m),m.state||(m.state={}),m.__n=o,m.__g|=8,m.__h=[],m.__k=[]),
w&&(m.__s||(m.__s=m.state),Pe.getDerivedStateFromProps&&(m.__s==m.state&&(m.__s=Xe({},m.__s)),Xe(m.__s,Pe.getDerivedStateFromProps(k,m.__s)))),$=m.props,g=m.state,m.__v=t,n.__c){if(k!==$&&w&&!Pe.getDerivedStateFromProps&&m.componentWillReceiveProps&&m.componentWillReceiveProps(k,C),t.__v==n.__v&&!(8&m.__g)||!(4&m.__g)&&m.shouldComponentUpdate&&m.shouldComponentUpdate(k,m.__s,C)===!1){t.__v!=n.__v&&(m.props=k,m.state=m.__s,m.__g&=-9),t.__e=n.__e,t.__k=n.__k,t.__k.some(function(ye){ye&&(ye.__=t)}),
hn.push.apply(m.__h,m.__k),m.__k=[],m.__h.length&&i.push(m),c=Je(n);break e}m.componentWillUpdate&&m.componentWillUpdate(k,m.__s,C),w&&m.componentDidUpdate&&m.__h.push(function(){m.componentDidUpdate($,g,b)})}else w&&!Pe.getDerivedStateFromProps&&m.componentWillMount&&m.componentWillMount(),w&&m.componentDidMount&&m.__h.push(m.componentDidMount);m.context=C,m.props=k,m.__P=e,m.__g&=-5,ue=K.__r,se=w?1:25;do m.__g&=-9,ue&&ue(t),u=m.render(m.props,m.state=m.__s,m.context);while(8&m.__g&&--se);w&&(hn.
push.apply(m.__h,m.__k),m.__k=[]),m.state=m.__s,m.getChildContext&&(o=Xe({},o,m.getChildContext())),w&&n.__c&&m.getSnapshotBeforeUpdate&&(b=m.getSnapshotBeforeUpdate($,g)),Z=u&&u.type===gn&&u.key==null?u.props.children:u,k.__P&&(u=c,s=(e=k.__P).namespaceURI,l=r=null,n.props&&n.props.__P!=e&&(n.__k.some(function(ye){ye&&_o(ye,ye)}),n.__k=null),c=n.__k&&Je(n,0)),c=Vs(e,Z,t,n,o,s,r,i,c,l,d),k.__P&&(t.__e=null,c=u),t.__u&=-161,p&&p.some(Ke),m.__h.length&&i.push(m),1&m.__g&&(m.__g&=-4)}catch(ye){if(i.
length=f,t.__v=null,l||r)if(ye&&ye.then){if(t.__u|=128|l,r){for(~(De=r.indexOf(c||void 0))||(De=r.length);(Qe=r[De-1])&&Qe.nodeType==8;)De--;for(;De<r.length;De++)if(Qe=r[De])if(r[De]=null,$e){if(Qe==at)break}else{if(Qe.nodeType!=8)break;Qe.data.startsWith("$s")&&(at=mn($e=Qe))}}if(!$e){for(;c&&c.nodeType==8&&c.nextSibling;)c=c.nextSibling;$e=c}(u=mn($e=t.__c.__z||(t.__c.__z=$e)))?(t.__e=$e,c=u):t.__e=c,c=c&&c.nextSibling}else r&&r.some(Ke);else t.__e=n.__e;t.__k||(t.__k=n.__k||[]),t.__k.some(function(Ls){
Ls&&(Ls.__=t)}),ye&&ye.then||Hs(t),(u=n.__c)&&u.__v!=t&&((t.__c=u).__v=t),K.__e(ye,t,n)}}else c=t.__e=Pc(n.__e,t,n,o,s,r,i,l,d,e);return(u=K.diffed)&&u(t),c}function mn(e,t){if(e&&e.nodeType==8&&e.data.startsWith("$s"))for(var n=1;e=e.nextSibling;){if(e.nodeType==8){if(e.data.startsWith("$s"))n++;else if(e.data.startsWith("/$s")&&!--n)return e}t&&t.push(e)}}function Hs(e){e&&(e.__c&&(e.__c.__g|=4),e.__k&&e.__k.some(Hs))}function zs(e,t,n){for(var o=0;o<n.length;)yo(n[o++],n[o++],n[o++]);K.__c&&K.
__c(t,e),e.some(function(s){try{e=s.__h,s.__h=[],e.some(function(r){r.call(s)})}catch(r){K.__e(r,s.__v)}})}function Pc(e,t,n,o,s,r,i,c,l,d){var u,p,f,m,$,g,b,k,w=n.props||$n,_=t.props,C=t.type;if(C=="svg"?s="http://www.w3.org/2000/svg":C=="math"?s="http://www.w3.org/1998/Math/MathML":s||(s="http://www.w3.org/1999/xhtml"),r){for(u=0;u<r.length;u++)if(($=r[u])&&(C?$.localName==C:$.nodeType==3)){e=$,r[u]=null;break}}if(!e){if(k=d.ownerDocument||document,!C)return k.createTextNode(_);e=k.createElementNS(
s,C,_.is?_:d),c&&(K.__m&&K.__m(t,r),c=!1),r=null}if(C){if(d=C=="template"&&e.content||e,r=C=="textarea"&&_.defaultValue!=null?null:r&&go.call(d.childNodes),!c&&r)for(w={},u=0;u<e.attributes.length;u++)w[($=e.attributes[u]).name]=$.value;for(u in w)$=w[u],u=="dangerouslySetInnerHTML"?f=$:u=="children"||u in _||u=="value"&&"defaultValue"in _||u=="checked"&&"defaultChecked"in _||un(e,u,null,$,s);for(u in _)$=_[u],u=="children"?m=$:u=="dangerouslySetInnerHTML"?p=$:u=="value"?g=$:u=="checked"?b=$:c&&
typeof $!="function"||w[u]===$||un(e,u,$,w[u],s);p?(c||f&&(p.__html==f.__html||p.__html==e.innerHTML)||(e.innerHTML=p.__html),t.__k=[]):(f&&(e.textContent=""),(C=="foreignObject"||s=="http://www.w3.org/1998/Math/MathML"&&Oc.test(C))&&(s="http://www.w3.org/1999/xhtml"),Vs(d,m,t,n,o,s,r,i,r?r[0]:n.__k&&Je(n,0),c,l),r&&r.some(Ke)),c&&C!="textarea"||(u="value",C=="progress"&&g==null?e.removeAttribute(u):g==null||g===e[u]&&(C!="progress"||g)||un(e,u,g,w[u],s),u="checked",b!=null&&b!=e[u]&&un(e,u,b,w[u],
s))}else w===_||c&&e.data==_||(e.data=_);return e}function yo(e,t,n,o){try{typeof e=="function"?t?t.__x=e(t)||1:o&&(o=o.__c||o.__e)&&(t=o.__x)&&(o.__x=null,typeof t=="function"?t():e(null)):e.current=t}catch(s){K.__e(s,n)}}function _o(e,t,n){var o,s,r,i;if(K.unmount&&K.unmount(e),!(o=e.ref)||o.current&&o.current!=e.__e||yo(o,null,t,e),o=e.__c){if(o.componentWillUnmount)try{o.componentWillUnmount()}catch(c){K.__e(c,t)}o.__P=o.__n=null}if(o=e.__k)for(i=0;i<o.length;i++)o[i]&&_o(o[i],t,typeof e.type!=
"function"||n&&!e.props.__P);n||((o=e.__c)&&(o=o.__z)&&(s=mn(o,r=[]))&&(o==e.__e&&r.some(Ke),Ke(s),Ke(o)),Ke(e.__e)),e.__e=e.__c=e.__=null}function Ac(e,t,n){return this.constructor(e,n)}function Gs(e,t){var n,o,s,r;K.__&&K.__(e,t),t.nodeType==9&&(t=t.documentElement),o=(n=e&&32&e.__u)?null:t.__k,t.__k=Nt(gn,{children:[e]}),s=[],r=[],bo(t,t.__k,o||$n,$n,t.namespaceURI,o?null:t.firstChild?go.call(t.childNodes):null,s,o?o.__e:t.firstChild,n,r),zs(s,t.__k,r),t.__k.props.children=null}K={__e:function(e,t,n,o){for(var s,r,i;t=t.__;)if((s=t.__c)&&(t=s.__v)&&!(1&s.__g)){s.__g|=4;try{if((i=(r=s.constructor)&&r.getDerivedStateFromError)&&s.setState(r.getDerivedStateFromError(e)),s.componentDidCatch&&(s.componentDidCatch(e,o||{}),i=1),i&&8&s.__g)return void(s.__g|=2)}catch(c){e=c}}throw fn=0,e}},Ds=0,Tc=function(e){return e!=null&&e.constructor===Pt},pn.prototype.setState=function(e,t){var n=this.__s;n&&n!=this.state||(n=this.__s=Xe({},this.state)),typeof e=="function"&&(e=e(Xe({},
n),this.props)),e&&(Xe(n,e),this.__v&&(t&&this.__k.push(t),Is(this)))},pn.prototype.forceUpdate=function(e){this.__v&&(this.__g|=4,e&&this.__h.push(e),Is(this))},pn.prototype.render=gn,Be=[],fn=0,Bs=function(e,t){return e.__v.__b-t.__v.__b},dn=Symbol(),Us=/(PointerCapture)$|Capture$/i,ho=0,$o={},Ec=0;var tr,he,Qs,wo=Object.is,bn=0,nr=[],yn=[],ce=K,Ks=ce.__r,Xs=ce.diffed,Js=ce.__c,Ys=ce.unmount;function _n(e){var t=tr++;ce.__h&&ce.__h(he,t,bn||e),bn=0;var n=he.__H||(he.__H={__:[],__h:[]});return n.__[t]||(n.__[t]={})}function x(e){return bn=1,Lc(sr,e)}function Lc(e,t,n){var o,s=_n(2);return s.t=e,s.__c||(s.__=[n?n(t):sr(void 0,t),function(r){var i=(s.__N||s.__)[0],c=s.t(i,r);wo(i,c)||(s.__N=[c,s.__[1]],s.__c.setState({}))}],s.__c=he,he.__f||(he.__f=!0,he.shouldComponentUpdate=(o=he.shouldComponentUpdate,
function(r,i,c){var l=this.__H;if(!l)return!0;var d=!1,u=this.props!=r;if(l.__.some(function(f){f.__N&&(d=!0,wo(f.__[0],f.__N[0])||(u=!0))}),o){var p=o.call(this,r,i,c);return d?p||u:p}return!d||u}))),s.__}function le(e,t){var n=_n(3);!ce.__s&&vo(n.__H,t)&&(n.__P=!0,n.__=e,n.u=t,he.__H.__h.push(n))}function _e(e,t){var n=_n(4);!ce.__s&&vo(n.__H,t)&&(n.__P=!1,n.__=e,n.u=t,he.__h.push(n))}function Y(e){return bn=5,ko(function(){return{current:e}},[])}function ko(e,t){var n=_n(7);return vo(n.__H,t)&&(n.__=e(),n.__H=t),n.__}function or(e){for(var t,n=[],o=function(){try{At(t)}catch(s){e?ce.__e(s,{__:(t=t.__P)&&t.__v}):(t.__c=function(){throw s},n.push(t))}};t=yn.shift();)o();yn=n}function Ic(){var e;do for(or(1);e=nr.shift();){var t=e.__H;if(e.__P&&t)try{t.__h.some(At),t.__h.some(So),t.__h=[]}catch(n){t.__h=[],ce.__e(n,e.__v)}}while(yn.length)}ce.__k=or,ce.__r=function(e){Ks&&Ks(e);var t=e.__c,n=t.__H;n&&(he==t?t.__h=[]:(n.__h.some(At),n.__h.some(So)),n.__h=[],n.__.some(function(o){o.__N&&(o.__=o.__N),o.u=o.__N=void 0})),
he=t,tr=0},ce.diffed=function(e){Xs&&Xs(e);var t=e.__c;t&&t.__H&&(t.__H.__h.length&&er(nr.push(t)),t.__H.__.some(function(n){n.u&&(n.__H=n.u)})),he=null},ce.__c=function(e,t){t.some(function(n){try{n.__h.some(At),n.__h=n.__h.filter(function(o){return!o.__||So(o)})}catch(o){n.__h=[function(){throw o}]}}),Js&&Js(e,t)},ce.unmount=function(e){Ys&&Ys(e);var t,n,o=e.__c;o&&o.__H&&(o.__H.__.some(function(s){try{if(s.__P&&s.__c){if(n===void 0){for(n=e.__;n&&(!n.__c||!n.__c.__P);)n=n.__;n=n&&n.__c}s.__P=
n,er(yn.push(s))}else At(s)}catch(r){t=r}}),o.__H=void 0,t&&ce.__e(t,o.__v))};var Zs=typeof requestAnimationFrame=="function";function Rc(e){var t=function(){clearTimeout(n),Zs&&cancelAnimationFrame(o),setTimeout(e)},n=setTimeout(t,35),o=Zs&&requestAnimationFrame(t)}function er(e){e!=1&&Qs==ce.requestAnimationFrame||((Qs=ce.requestAnimationFrame)||Rc)(Ic)}function At(e){var t=e.__c;typeof t=="function"&&(e.__c=void 0,t())}function So(e){e.__c=e.__()}function vo(e,t){return!e||e.length!=t.length||
t.some(function(n,o){return!wo(n,e[o])})}function sr(e,t){return typeof t=="function"?t(e):t}function rr(e){let t=new Map;return{get(n){try{return t.get(n)??window[e].getItem(`meridian.${n}`)??""}catch{return""}},set(n,o){try{window[e].setItem(`meridian.${n}`,o)}catch{t.set(n,o)}}}}var ee=rr("sessionStorage"),ct=rr("localStorage");var xo=e=>btoa(e).replaceAll("+","-").replaceAll("/","_").replaceAll("=","");function Dc(e){try{let{exp:t,iat:n}=JSON.parse(atob(e.split(".")[1].replaceAll("-","+").replaceAll("_","/")));return(t-n)*1e3||1/0}catch{return 1/0}}function Ue({token:e="",user:t="",password:n="",refreshToken:o}){let s=Array.from(new TextEncoder().encode(`${t}:${n}`),r=>String.fromCharCode(r));ee.set("basic",t&&btoa(s.join(""))),ee.set("token",/^mrdn_.+_\w{48}$/.test(n)?n:e),ee.set("refreshToken",o??""),ee.set("renewAt",
o?String(Date.now()+.75*Dc(e)):"")}var wn=()=>Ue({});function lt(){let[e,t]=[ee.get("basic"),ee.get("token")];return e?`Basic ${e}`:t&&`Bearer ${t}`}var Lt=()=>!!ee.get("basic");function ir(e){let t=ee.get("token");return t&&e.searchParams.set("token",t),t||!Lt()?new WebSocket(e):new WebSocket(e,["meridian",`meridian.authorization.${xo(lt())}`])}var It=`bigint${crypto.getRandomValues(new BigUint64Array(1))[0]}:`;function Sn(e){let t=JSON.parse(e),n=e.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[-\d][\d.eE+-]*/g,o=>/^-?\d+$/.test(o)&&!Number.isSafeInteger(Number(o))?`"${It}${o}"`:o);return n===e?t:JSON.parse(n,(o,s)=>typeof s=="string"&&s.startsWith(It)?BigInt(s.slice(It.length)):s)}var kn=e=>JSON.stringify(e,(t,n)=>typeof n=="bigint"?`${It}${n}`:n).replace(new RegExp(`"${It}(-?\\d+)"`,"g"),"$1");var re="admin/v2/meridian/console",Ae="ui/api/openid",Bc=5e3,Uc=2e4,Fc=6e4,qc=5e3,jc=1500,Dt=new EventTarget,z=class extends Error{constructor(t,n){super(n),this.status=t}},ae=e=>e instanceof Error?e.message:String(e),ar;async function Vc(){let e=ee.get("refreshToken"),t={grant_type:"refresh_token",refresh_token:e},n=await h(`${Ae}/token`,{method:"POST",body:t}).catch(o=>o);ar=void 0,ee.get("refreshToken")===e&&(n?.token?Ue({token:n.token,refreshToken:n.refreshToken??e}):ee.set("renewAt",n?.status===
400?"":String(Date.now()+Bc)))}async function cr(e,{method:t="GET",body:n,timeMs:o,signal:s}){Date.now()>=Number(ee.get("renewAt")||1/0)&&!e.startsWith(Ae)&&await(ar??=Vc());let i=AbortSignal.timeout(o??(t==="GET"?Uc:Fc)),c=lt();try{let l=await fetch(`../${e}`,{method:t,headers:{"Content-Type":"application/json",...c&&{Authorization:c}},body:n===void 0?void 0:kn(n),redirect:"manual",cache:"no-store",signal:s?AbortSignal.any([s,i]):i});return{status:l.status,isRedirect:l.type==="opaqueredirect",text:await l.
text()}}catch{s?.throwIfAborted();let l=t==="GET"?"":" The outcome is unknown: check before you retry.";throw e.startsWith("ui/api/nodes/")||Dt.dispatchEvent(new Event("offline")),new z(0,`No response from the server.${l}`)}}function lr(e,t){try{return t?Sn(e):JSON.parse(e)}catch{return null}}async function h(e,t={}){let{status:n,isRedirect:o,text:s}=await cr(e,t);if(o&&e.startsWith(Ae))throw new z(503,"The login was redirected: reload the page.");if(o){let{here:c,nodes:l}=await ut(),d=l.find(u=>u.
isUp&&u.id!==c);if(d&&!e.startsWith("ui/"))return h(`ui/api/nodes/${d.id}/${e}`,t);throw new z(503,"The request was redirected: try again, or reload the page.")}let r=lr(s,t.isExact),i=n>=502&&!r?.reason;if(Dt.dispatchEvent(new Event(i?"offline":"online")),n<300)return t.isText?s:r;throw n===401&&!e.startsWith(Ae)&&await Wc(),e.startsWith("ui/api/nodes/")&&r?.reason?.startsWith("no such path")?new z(n,"The node runs an older version: upgrade it."):new z(i?0:n,r?.reason??r?.message??`The server r\
esponded with HTTP ${n}.`)}async function Wc(){let{status:e,text:t}=await cr(`${re}/nodes`,{});e===401&&Dt.dispatchEvent(new CustomEvent("expired",{detail:lr(t)?.reason??""}))}var Rt;function ut(){let[e,t]=[performance.now(),lt()];return(!Rt||e-Rt.at>jc||Rt.login!==t)&&(Rt={at:e,login:t,nodes:h(`${re}/nodes`)}),Rt.nodes}async function Ee(e){let{here:t,nodes:n}=await ut(),o=[],s=l=>h(`ui/api/nodes/${l}/${e}`,{timeMs:qc}).catch(d=>{o.push({node:l,reason:ae(d)})}),r=n.filter(l=>l.isUp&&l.id!==t).map(
l=>l.id),i=await Promise.all([h(e),...r.map(s)]),c=new Map([t,...r].map((l,d)=>[l,i[d]]));return o.forEach(l=>c.delete(l.node)),{byNode:c,gaps:o}}var dr=function(e,t,n,o){var s;t[0]=0;for(var r=1;r<t.length;r++){var i=t[r++],c=t[r]?(t[0]|=i?1:2,n[t[r++]]):t[++r];i===3?o[0]=c:i===4?o[1]=Object.assign(o[1]||{},c):i===5?(o[1]=o[1]||{})[t[++r]]=c:i===6?o[1][t[++r]]+=c+"":i?(s=e.apply(c,dr(e,c,n,["",null])),o.push(s),c[0]?t[0]|=2:(t[r-2]=0,t[r]=s)):o.push(c)}return o},ur=new Map;function pr(e){var t=ur.get(this);return t||(t=new Map,ur.set(this,t)),(t=dr(this,t.get(e)||(t.set(e,t=(function(n){for(var o,s,r=1,i="",c="",l=[0],d=function(f){r===1&&
(f||(i=i.replace(/^\s*\n\s*|\s*\n\s*$/g,"")))?l.push(0,f,i):r===3&&(f||i)?(l.push(3,f,i),r=2):r===2&&i==="..."&&f?l.push(4,f,0):r===2&&i&&!f?l.push(5,0,!0,i):r>=5&&((i||!f&&r===5)&&(l.push(r,0,i,s),r=6),f&&(l.push(r,f,0,s),r=6)),i=""},u=0;u<n.length;u++){u&&(r===1&&d(),d(u));for(var p=0;p<n[u].length;p++)o=n[u][p],r===1?o==="<"?(d(),l=[l],r=3):i+=o:r===4?i==="--"&&o===">"?(r=1,i=""):i=o+i[0]:c?o===c?c="":i+=o:o==='"'||o==="'"?c=o:o===">"?(d(),r=1):r&&(o==="="?(r=5,s=i,i=""):o==="/"&&(r<5||n[u][p+
1]===">")?(d(),r===3&&(l=l[0]),r=l,(l=l[0]).push(2,0,r),r=0):o===" "||o==="	"||o===`
`||o==="\r"?(d(),r=2):i+=o),r===3&&i==="!--"&&(r=4,l=l[0])}return d(),l})(e)),t),arguments,[])).length>1?t:t[0]}var a=pr.bind(qs),R=e=>t=>e(t.currentTarget.value),de=e=>t=>{t.preventDefault(),e(new FormData(t.currentTarget))};var ie=2e3,A=5e3;function S(e,t,n){let o=JSON.stringify(t),[s,r]=x({key:o}),[i,c]=x(0),l=Y(e);return l.current=e,_e(()=>{let[d,u]=[!1,0],p=()=>{document.hidden?document.addEventListener("visibilitychange",p,{once:!0}):d||f()},f=async()=>{let m=n;try{let $=await l.current();d||r({key:o,data:$})}catch($){d||r(g=>({key:o,data:g.key===o?g.data:void 0,error:ae($)})),m??=A}m&&!d&&(u=setTimeout(p,m))};return f(),()=>{d=!0,clearTimeout(u)}},[o,i,n]),{...s.key===o&&s,reload:()=>c(d=>d+1)}}var fr=e=>xo(String.fromCharCode(...e)),mr=()=>fr(crypto.getRandomValues(new Uint8Array(32))),To=()=>new URL(".",location.href).href;async function $r(){if(!isSecureContext)throw new Error("open the console over HTTPS");let{url:e,clientId:t,scope:n}=await h(`${Ae}/authorization`),[o,s,r]=[mr(),mr(),new URL(e)],i=new Uint8Array(await crypto.subtle.digest("SHA-256",new TextEncoder().encode(s))),c={response_type:"code",client_id:t,redirect_uri:To(),scope:n,state:o,code_challenge:fr(i),code_challenge_method:"\
S256"};for(let[l,d]of Object.entries(c))r.searchParams.set(l,d);ee.set("signOn",JSON.stringify({state:o,verifier:s,hash:location.hash})),location.assign(r)}var vn=()=>new URLSearchParams(location.search).has("state");async function hr(){let e=new URLSearchParams(location.search),{state:t,verifier:n,hash:o=""}=JSON.parse(ee.get("signOn")||"{}");if(ee.set("signOn",""),history.replaceState(null,"",To()+o),e.get("state")!==t)throw new Error("this tab did not start the login, or its storage is disabl\
ed");let s=e.get("code");if(!s)throw new Error(e.get("error_description")??e.get("error")??"there is no code");let r={grant_type:"authorization_code",code:s,code_verifier:n,redirect_uri:To()};Ue(await h(`${Ae}/token`,{method:"POST",body:r})),ee.set("usesSignOn","true")}function V(e){let[,t="persistent",n,o,s]=/^(?:(persistent|non-persistent):\/\/)?([^/]+)\/([^/]+)\/([^/]+)$/.exec(e)??[];return s?{domain:t,tenant:n,namespace:o,local:s,full:`${t}://${n}/${o}/${s}`}:null}function L(e){let t=V(e);if(!t)throw new Error(`\u201C${e}\u201D is not a topic name: use tenant/namespace/topic.`);let n=[t.domain,t.tenant,t.namespace,t.local];if(n.some(o=>o==="."||o===".."))throw new Error(`A browser cannot address \u201C${e}\u201D: use meridian admin topics.`);return n.map(encodeURIComponent).
join("/")}var gr=e=>e.replace("persistent://","").split("/").map(t=>`"${t.replaceAll('"','""')}"`).join("."),Eo=e=>encodeURIComponent(encodeURIComponent(e).replaceAll(".","%2E")),Bt=(e,t)=>`admin/v2/${L(e)}/subscription/${Eo(t)}`,ne=e=>e.replace(/(?<=[^/])-partition-(0|[1-9]\d*)$/,""),W=e=>e&&`/${e.split("/").map(encodeURIComponent).join("/")}`;function xn(e){let t=[""];for(let n of e)t[0].length>6e3&&t.unshift(""),t[0]+=`${new URLSearchParams(n)}&`;return t}var Fe=(e,t)=>+(e.name>t.name)-+(e.name<
t.name);var yr=["producers","consumers","subscriptions"];function _r({distinct:e,...t}){if(!e)return t;let{topics:n,...o}=e;return{...t,...o,loaded:n}}function wr(e,t){let n={...e,slowest:(t.slowest?.[0]??0)>(e.slowest?.[0]??0)?t.slowest:e.slowest};for(let o of Object.keys(e).filter(s=>s!=="slowest"))n[o]+=t[o];return n}function Sr(e){let t=e.map(_r),n=t.reduce(wr);for(let o of yr)n[o]=Math.max(...t.map(s=>s[o]));return n}function pt(e){let t=e.map(_r).reduce(wr);for(let n of[...yr,"loaded"])t[n]=Math.max(0,Math.ceil(t[n]-1e-6));return t}function dt(e){
let t=new Map;for(let[n,o]of e.flatMap(Object.entries))t.set(n,[...t.get(n)??[],o]);return t}function kr(e){let t=new Map;for(let n of e.flatMap(o=>o.quotas)){let o=`${n.limit} ${n.unit}`;n.used>=(t.get(o)?.used??0)&&t.set(o,n)}return[...t.values()]}var br=(e,t)=>({messages:e.messages+t.messages,bytes:e.bytes+t.bytes,ageMs:Math.max(e.ageMs,t.ageMs)});function vr(e){let t=dt(e.map(o=>o.flows));return{links:[...dt(e.map(o=>o.survey.regions))].map(([o,s])=>({...s.toSorted((r,i)=>Number(r.isWell)-Number(
i.isWell)||i.lag.messages-r.lag.messages)[0],name:o,lag:s.map(r=>r.lag).reduce(br),laggingTopics:s.flatMap(r=>r.laggingTopics),rateFrom:(t.get(o)??[]).reduce((r,i)=>r+i[0],0),rateTo:(t.get(o)??[]).reduce((r,i)=>r+i[1],0)})),unreplicated:e.map(o=>o.survey.onlyHere.lag).reduce(br)}}var Hc=3,ve=(e,t)=>Ee(`${re}/figures${W(e)}?${t}`),Tr=e=>new Map([...dt([...e].map(t=>t.topics))].map(([t,n])=>[t,Sr(n)]));async function Ut(e,t){let n=xn(t.map(s=>({topic:s}))),o=await Promise.all(n.map(s=>ve(e,s)));return{sums:Tr(o.flatMap(s=>[...s.byNode.values()])),gaps:o[0].gaps}}var xr=new Map;async function qe(e){let t=xr.get(e);if(t&&performance.now()<t.until)return t;let n=(await h(`${re}/topics${W(e)}?count`)).counts??{},o=Object.values(n).reduce((r,i)=>r+i,0),s={until:performance.now()+
o*Hc,total:o,byNamespace:n};return xr.set(e,s),s}async function Er(e,t,n,o){let s=Tr(t.values());return[...t.size>1&&s.size?(await Ut(e,[...s.keys()])).sums:s].map(([c,l])=>({name:c,sum:l})).sort((c,l)=>l.sum[n]-c.sum[n]||Fe(c,l)).slice(0,o)}async function Ft(e,t=""){let n=await Ee(`${re}/lags${W(e)}?${new URLSearchParams({search:t})}`),o=[...n.byNode.values()],{namespaces:s,hasMore:r,survey:i}=o[0];return{...vr(o),namespaces:s,hasMore:r,localNamespaces:i.onlyHere.unreplicatedNamespaces,gaps:n.gaps}}
async function Tn(){let[e,{byNode:t,gaps:n}]=await Promise.all([h("admin/v2/cluster/status"),Ee("ui/api/health")]),o=e.nodes.map(r=>({...r,health:t.get(r.id)}));return{rows:o,ledgers:r=>o.reduce((i,c)=>i+(c.health?.ledgers[r]??0),0),gaps:n}}function P(e,t={}){let n=String(new URLSearchParams(Object.entries(t).flatMap(([o,s])=>s?[[o,s]]:[])));return`#/${e}${n&&`?${n}`}`}function Oo(){let[e,...t]=location.hash.replace(/^#\/?/,"").split("?");return{view:e||"overview",query:new URLSearchParams(t.join("?"))}}function D(e){let{view:t,query:n}=Oo();location.replace(P(t,{...Object.fromEntries(n),...e}))}function Or(){let[e,t]=x(Oo);return le(()=>{let n=()=>t(Oo());return addEventListener("hashchange",n),n(),()=>removeEventListener("hashcha\
nge",n)},[]),e}function En(e,t){let[n,o]=String(Number(Number(e).toFixed(t))).split(".");return n.replace(/\B(?=(\d{3})+$)/g,",")+(o?`.${o}`:"")}var y=e=>En(e,0),M=(e,t,n=`${t}s`)=>`${y(e)} ${e===1?t:n}`;function U(e){if(!(e>=1e5))return En(e,e<100?1:0);let t=Number(e.toPrecision(3)),n=Math.min(4,Math.floor(Math.log10(t)/3));return En(t/1e3**n,2)+" KMBT"[n]}function N(e){let t=Math.min(5,Math.floor(Math.log2(Math.max(1,e))/10));return`${En(e/1024**t,t?1:0)} ${["B","KiB","MiB","GiB","TiB","PiB"][t]}`}function G(e){
return e<1e3?`${Math.max(0,Math.round(e))} ms`:e<12e4?`${Math.floor(e/1e3)} s`:e<72e5?`${Math.floor(e/6e4)} min`:e<1728e5?`${Math.floor(e/36e5)} h`:`${Math.floor(e/864e5)} days`}var te=e=>e?Date.now()-e<1e3?"now":`${G(Date.now()-e)} ago`:"never",pe=e=>Math.abs(e)<=864e13?new Date(e).toISOString():String(e),oe=e=>pe(e-(new Date(e).getTimezoneOffset()||0)*6e4).replace("T"," ").replace("Z","");var zc=250,X=({title:e,about:t,children:n})=>a`
  <div class="heading">
    <div><h1>${e}</h1>${t&&a`<p class="dim">${t}</p>`}</div>
    <div class="tools">${n}</div>
  </div>`,j=({title:e,tools:t,children:n})=>a`
  <section class="panel" aria-label=${e}>
    <header><h2>${e}</h2><div class="tools">${t}</div></header>
    ${n}
  </section>`,Oe=({label:e,view:t,name:n,tabs:o,shown:s})=>a`
  <nav class="tabs" aria-label=${e}>
    ${o.map(({tab:r,title:i,badge:c})=>a`
      <a href=${P(t,{name:n,tab:r})} aria-current=${r===s?"page":void 0}>
        ${i} ${c&&a`<span class="tag">${c}</span>`}</a>`)}
  </nav>`,H=({label:e,value:t,about:n})=>a`
  <div class="tile"><span class="dim">${e}</span><strong>${t}</strong><span class="dim">${n}</span></div>`,T=(e,t)=>a`<span class="state ${e}">${t}</span>`,O=({tone:e,children:t})=>a`<div class="notice ${e}" role=${e==="bad"?"alert":"status"}>${t}</div>`,v=({of:{data:e,error:t}})=>a`
  ${t&&a`<${O} tone="bad">${t}${e&&" The data shown may be out of date."}<//>`}
  ${!e&&!t&&a`<p class="empty" role="status">Loading…</p>`}
  ${e?.gaps?.map(n=>a`<${O} tone="warn">Node ${n.node} is missing from these numbers. ${n.reason}<//>`)}`;function ft(e,t,n){let o=t>0?Math.min(1,e/t):0,s=o>=.95?"bad":o>=.8?"warn":"";return a`<span class="gauge ${s}"><span class="bar"><i style=${{width:`${o*100}%`}}></i></span>${n}</span>`}function me(e,t=!1){let{domain:n,tenant:o,namespace:s,local:r}=V(e)??{local:e},i=`${o}/${s}`;return a`
    ${n==="non-persistent"&&a`<span class="dim">non-persistent://</span>`}
    ${!t&&a`<a class="dim" href=${P("namespace",{name:i})}>${i}/</a>`}
    <a class="name" href=${P("topic",{name:e})}><bdi>${r}</bdi></a>`}var qt=e=>a`<a class="name" href=${P("namespace",{name:e})}>${e}</a>`;function $t(e,t,n){return n?T("warn","Blocked: too many unacked"):e?T("good",M(e,"consumer")):T(t?"warn":"idle","No consumers")}function On(e){return e?.phase==="leaving"?T("warn",`Switching from ${e.home} to ${e.to}`):e?.home??a`<span class="dim">None (active-active)</span>`}var Cn=({total:e,topicCount:t})=>a`
  <div class="tiles">
    <${H} label="Rate in" value="${U(e.rateIn)}/s" about="${N(e.throughputIn)}/s" />
    <${H} label="Rate out" value="${U(e.rateOut)}/s" about="${N(e.throughputOut)}/s" />
    <${H} label="Backlog" value=${y(e.backlog)} about=${M(e.subscriptions,"subscription")} />
    <${H} label="Topics" value=${y(t)} about="${y(e.loaded)} loaded" />
    <${H} label="Producers" value=${y(e.producers)} />
    <${H} label="Consumers" value=${y(e.consumers)} />
    <${H} label="Storage" value=${N(e.stored)} about="in loaded topics" />
  </div>`;function we({label:e,value:t}){let[n,o]=x(t),[s,r]=[Y(0),Y(t)];le(()=>{t!==r.current&&o(r.current=t)},[t]),le(()=>()=>clearTimeout(s.current),[]);let i=R(c=>{o(c),clearTimeout(s.current),s.current=setTimeout(()=>D({search:r.current=c,after:"",page:""}),zc)});return a`<input type="search" aria-label=${e} aria-keyshortcuts="/" placeholder="${e}  ( / )"
    spellcheck=${!1} maxlength="1000" value=${n} onInput=${i} />`}var jt=1e3,Gc=15e3,Qc=5,ht=({topic:e,name:t})=>`${e}\0${t}`;function Kc({topic:e,name:t}){let{tenant:n,namespace:o,local:s,domain:r}=V(e)??{};return[n,o,s,t,r].join("\0")}function Cr(e){let t=new Map;for(let n of e){let o=Kc(n),s=t.get(o);t.set(o,{...n,...s&&{loaded:n.loaded+s.loaded,backlog:n.backlog+s.backlog,unacked:n.unacked+s.unacked,rateOut:n.rateOut+s.rateOut,consumers:Math.max(n.consumers,s.consumers),isBlocked:n.isBlocked||s.isBlocked}})}return[...t].sort(([n,o],[s,r])=>r.backlog-o.backlog||
(n<s?-1:1)).map(([,n])=>n)}var Mr=(e,t)=>Ee(`${re}/subscriptions${W(e)}?${t}`);async function gt(e,t,n=""){let{byNode:o,gaps:s}=await Mr(e,String(new URLSearchParams({search:n,limit:`${t}`}))),r=[...o.values()],i=r.some(u=>u.hasMore),c=Cr(r.flatMap(u=>u.subscriptions)),l=i&&r.length>1?c.filter(u=>u.loaded<u.partitions):[];if(l.length){let u=xn(l.map(({topic:$,name:g})=>({topic:$,subscription:g}))),p=await Promise.all(u.map($=>Mr(e,`${$}limit=${jt}`))),f=p.flatMap($=>[...$.byNode.values()].flatMap(
g=>g.subscriptions)),m=new Set(f.map(ht));c=Cr([...c.filter($=>!m.has(ht($))),...f]),s.push(...p.flatMap($=>$.gaps))}return{gaps:[...new Map(s.map(u=>[u.node,u])).values()],rows:c.slice(0,t),hasMore:i||c.length>t}}var Mn=class{#e=new Map;async refresh(t){let n=new Map(t.filter(r=>r.backlog).map(r=>[r.topic,r.partitions])),o=r=>this.#e.get(r)?.at??0,s=[...n.keys()].filter(r=>Date.now()-o(r)>Gc);for(let r of s.sort((i,c)=>o(i)-o(c)).slice(0,Qc)){let i="getEarliestTimeInBacklog=true&perPartition=fa\
lse&excludePublishers=true&excludeConsumers=true",c=async()=>h(`admin/v2/${L(r)}/${n.get(r)?"partitioned-":""}stats?${i}`),{subscriptions:l}=await c().catch(()=>({subscriptions:{}}));this.#e.set(r,{at:Date.now(),subscriptions:l})}}ageMs({topic:t,name:n,backlog:o}){let s=this.#e.get(t),r=s?.subscriptions[n]?.earliestMsgPublishTimeInBacklog??0;return s&&o&&r>0?Math.max(0,s.at-r):null}};function Xc(e){if(typeof e=="number"||typeof e=="bigint")return String(e);let t=String(e??"");return`"${(/^(\s*[=+\-@＝＋－＠]|[\t\r\n])/.test(t)?`'${t}`:t).replaceAll('"','""')}"`}var Jc=e=>`\uFEFF${e.map(t=>`${t.map(Xc).join(",")}\r
`).join("")}`;function Nr(e,t){let n=URL.createObjectURL(new Blob([Jc(t)],{type:"text/csv"}));Object.assign(document.createElement("a"),{href:n,download:`${e}.csv`}).click(),setTimeout(()=>URL.revokeObjectURL(n),6e4)}var Vt=50;function E({columns:e,rows:t,id:n,empty:o}){let[s,r]=x(0);if(!t.length)return a`<p class="empty">${o}</p>`;let i=Math.ceil(t.length/Vt)-1,c=Math.min(s,i),l=t.slice(c*Vt,(c+1)*Vt);return a`
    <div class="scroll">
      <table>
        <thead><tr>${e.map(({title:d,kind:u})=>a`<th scope="col" class=${u}>${d}</th>`)}</tr></thead>
        <tbody>
          ${l.map(d=>a`<tr key=${n?.(d)}>${e.map(({cell:u,kind:p})=>a`<td class=${p}>${u(d)}</td>`)}</tr>`)}
        </tbody>
      </table>
    </div>
    ${i>0&&a`
      <footer>
        <span class="dim">${y(c*Vt+1)}–${y(c*Vt+l.length)} of ${y(t.length)}</span>
        <button disabled=${c===0} onClick=${()=>r(c-1)}>Previous</button>
        <button disabled=${c===i} onClick=${()=>r(c+1)}>Next</button>
      </footer>`}`}var Se=({name:e,rows:t})=>a`<button type="button" onClick=${()=>Nr(e,t())}>Export CSV</button>`;var Mo=50,Co=jt/Mo,Yc=1e3,Pr=["backlog","consumers","unacked","rateOut"],Ar=e=>$t(e.consumers,e.backlog,e.isBlocked),Zc=(e,t)=>[{title:"Subscription",kind:"half",cell:n=>a`<bdi class="strong">${n.name}</bdi>
      <div class="phone"><p>${me(n.topic,t)}</p>${Ar(n)}</div>`},{title:"Topic",kind:"half extra",cell:n=>me(n.topic,t)},{title:"State",kind:"extra",cell:Ar},{title:"Backlog",kind:"number",cell:n=>a`<span class=${n.backlog?"strong":"dim"}>${y(n.backlog)}</span>`},{title:"Backlog age",kind:"number",cell:n=>{let o=e.ageMs(n);return o===null?a`<span class="dim">–</span>`:G(o)}},{title:"Unacked",kind:"number extra",cell:n=>y(n.unacked)},{title:"Out/s",kind:"number extra",cell:n=>U(n.rateOut)}];function Nn({
scope:e,query:t,isTab:n=!1}){let o=t.get("search")??"",s=Math.min(Co,Math.max(1,Math.trunc(Number(t.get("page")))||1)),r=S(()=>gt(e,s*Mo,o),[e,o,s],A),i=(s-1)*Mo,c=r.data?.rows.slice(i),[l]=x(()=>new Mn);S(()=>l.refresh(c??[]),[!!c],Yc);let u=a`<${we} label="Search subscriptions" value=${o} /><${Se} name="subscriptions" rows=${()=>[["topic","subscription",...Pr,"backlogAgeMs"],...(c??[]).map(g=>[g.topic,g.name,...Pr.map(b=>g[b]),l.ageMs(g)])]} />`,p=o?a`No subscription or topic matches “<bdi>${o}</bdi>”.`:
"No loaded topic has a subscription.",f=r.data?.hasMore,m=c?.length?`Rows ${y(i+1)}\u2013${y(i+c.length)}. `:"",$=a`
    ${c&&a`<${E} columns=${Zc(l,n)} rows=${c} id=${ht} empty=${s>1?"No more subscriptions.":p} />`}
    <footer>
      <span class="dim">${m}${f&&s===Co?"Search to see the others.":"Backlogs count entries, summed over partitions."}</span>
      <button disabled=${s===1} onClick=${()=>D({page:s>2?`${s-1}`:""})}>Previous</button>
      <button disabled=${!f||s===Co} onClick=${()=>D({page:`${s+1}`})}>Next</button>
    </footer>`;return n?a`<header><div class="tools">${u}</div></header><${v} of=${r} />${$}`:a`
    <${X} title="Subscriptions" about="All subscriptions of loaded topics, largest backlog first">${u}<//>
    <${v} of=${r} />
    <section class="panel" hidden=${!c&&s===1}>${$}</section>`}var el=8,tl=500,bt=({runtime:e})=>e==="SOURCE"?"source":e==="SINK"?"sink":"function";function Pn(e,t,...n){let o=n.find(s=>s==="."||s==="..");if(o)throw new Error(`A browser cannot address \u201C${o}\u201D: use meridian admin ${e}s.`);return[`admin/v3/${e}s${W(t)}`,...n.map(encodeURIComponent)].join("/")}var Ze=(e,...t)=>Pn("function",e,...t);async function An(e){let t=r=>h(`${Pn(r,e)}?details=true`),n=await Promise.allSettled([t("source"),t("sink")]),o=n.flatMap(r=>r.status==="rejected"?[r.reason]:
[]),s=o.find(r=>o.length>1||!(r instanceof z&&r.status===403));if(s)throw s;return n.flatMap(r=>r.status==="fulfilled"?r.value:[])}var Lr=e=>h(`${Ze(e)}?details=true`);function Ye(e){let t=V(e);return t?`${t.tenant}/${t.namespace}`:""}function Ir({inputs:e,patterns:t,subscription:n},o){let s=new Set([...e.map(ne),...t.map(Ye)]),r=o.filter(({name:i,topic:c})=>i===n&&(s.has(c)||s.has(Ye(c))));return r.length?r.reduce((i,c)=>i+c.backlog,0):null}async function Rr(e){let t=new Set(e.flatMap(r=>[...r.
inputs,r.output??"",r.deadLetterTopic??""])),o=[...new Set([...t,...e.flatMap(r=>r.patterns)].map(Ye).filter(Boolean))].slice(0,el).map(r=>{let i=[...t].filter(c=>Ye(c)===r).slice(0,tl);return Promise.all([gt(r,jt),Ut(r,i)])}),s=(await Promise.allSettled(o)).flatMap(r=>r.status==="fulfilled"?[r.value]:[]);return{subscriptions:s.flatMap(([{rows:r}])=>r),topics:new Map(s.flatMap(([,{sums:r}])=>[...r])),gaps:s.at(0)?.[0].gaps}}var I={autocomplete:"off",autocapitalize:"off",spellcheck:!1};function Wt({title:e,onClose:t,children:n}){let o=Y(null);return _e(()=>o.current?.showModal(),[]),a`<dialog ref=${o} aria-label=${e} onClose=${t}><h2>${e}</h2>${n}</dialog>`}var Ht=e=>e.currentTarget.closest("dialog")?.close();function Q({title:e,verb:t,isReady:n=!0,isDangerous:o,repeats:s,run:r,onClose:i,children:c}){let[{isBusy:l,result:d,error:u},p]=x({}),f=Y(null),m=!!d&&!s;_e(()=>{m&&f.current?.focus()},[m]);let $=n&&!l&&!m,g=de(
async b=>{if($){p({isBusy:!0});try{let k=await r(b);k?p({result:k}):f.current?.click()}catch(k){p({error:ae(k)})}}});return a`
    <${Wt} title=${e} onClose=${i}>
      <form onSubmit=${g}>
        <fieldset disabled=${l} hidden=${m}>${c}</fieldset>
        ${u&&a`<${O} tone="bad">${u}<//>`}
        ${d&&a`<${O} tone="good">${d}<//>`}
        <footer>
          <button type="button" ref=${f} onClick=${Ht}>${d||l?"Close":"Cancel"}</button>
          ${!m&&a`<button class=${o?"danger":"primary"} disabled=${!$}>${l?"Working\u2026":t}</button>`}
        </footer>
      </form>
    <//>`}function F({name:e,isReady:t=!0,children:n,...o}){let[s,r]=x("");return a`
    <${Q} ...${o} isDangerous isReady=${t&&s!==""&&s.trim()===e.trim()}>
      ${n}
      <label><span>Type <code>${e}</code> to confirm</span>
        <input ...${I} value=${s} onInput=${R(r)} />
      </label>
    <//>`}function B(e){let[t,n]=x(null),o=()=>{n(null),e?.()};return{dialog:t&&a`<${t.Component} ...${t.props} onClose=${o} />`,open:(s,r)=>n({Component:s,props:r})}}var q=({label:e,hint:t,children:n})=>a`<div class="field"><label>${e}${n}</label>${t&&a`<small class="dim">${t}</small>`}</div>`;var No=50,Dr=8,[nl,ol,Br,Po]=[124,176,28,96];function zt(e,t){let n=new Map;for(let o of e){let s=t(o);n.has(s)||n.set(s,[]),n.get(s).push(o)}return n}function Ur(e){let t=i=>[...i.inputs,i.output,i.deadLetterTopic].filter(Boolean),n=e.flatMap(i=>t(i).map(c=>({topic:c,one:i}))),o=zt(n,i=>i.topic),s=new Set(e),r=[];for(let i of s){let c=new Set([i]);for(let l of c){s.delete(l);for(let d of t(l))o.get(d)?.forEach(u=>c.add(u.one)),o.delete(d)}r.push([...c])}return r}function Fr(e){let t=zt(e.toSorted(
Fe),i=>i.pipeline??""),o=[...[...t.keys()].filter(Boolean).sort().map(i=>Ur(t.get(i)??[]).flat()),...Ur(t.get("")??[])],s=[],r=0;for(let i of o)for(let c=0;c<i.length;c+=No){let l=i.slice(c,c+No);l.length>r&&(s.push([]),r=No),s.at(-1)?.push({pipeline:i[0].pipeline??"",functions:l,total:i.length}),r-=l.length}return s}var Ln=(e,t,n=+(e==="function"))=>({kind:e,name:t,column:n,x:0,y:0,width:0});function sl(e){let t=new Map,n=(o,s)=>t.get(o+s)??t.set(o+s,Ln(o,s)).get(o+s);return e.flatMap(({name:o,
inputs:s,patterns:r,output:i,deadLetterTopic:c})=>{let l=Ln("function",o),d=[...s.map(u=>n("topic",u)),...r.map(u=>n("pattern",u))];if(d.length>Dr){let u=d.splice(Dr-1);d.push(Ln("more",`${u.length} more inputs`))}return[...d.map(u=>({from:u,to:l})),...i?[{from:l,to:n("topic",i)}]:[],...c?[{from:l,to:n("topic",c),isDeadLetter:!0}]:[]]})}function rl(e,t){let n=zt(t,l=>l.from),o=l=>(n.get(l)??[]).map(d=>d.to),s=e.filter(l=>!t.some(d=>d.to===l)),[r,i]=[new Set,[]],c=l=>{r.has(l)||(r.add(l),o(l).forEach(
c),i.unshift(l))};[...s,...e].forEach(c),i.forEach((l,d)=>{for(let u of o(l))i.includes(u,d)&&(u.column=Math.max(u.column,l.column+1))});for(let l of s)l.column=Math.min(...o(l).map(d=>d.column))-1}function il({from:e,to:t,isDeadLetter:n}){let o=t.column<e.column,[s,r]=o?[t,e]:[e,t],i=Array.from({length:r.column-s.column-1},(c,l)=>Ln("bend","",s.column+1+l));return{points:[s,...i,r],isBackward:o,isDeadLetter:n}}function qr(e){let t=sl(e),n=[...new Set(t.flatMap(u=>[u.from,u.to]))];rl(n,t);let o=t.
map(il),s=o.flatMap(({points:u})=>u.slice(1).map((p,f)=>({from:u[f],to:p}))),r=zt(s,u=>u.to),i=u=>r.get(u)?.reduce((p,f)=>Math.min(p,f.from.y),1/0),c=zt(new Set([...n,...s.map(u=>u.to)]),u=>u.column),[l,d]=[0,0];for(let[u,p]of[...c].sort(([f],[m])=>f-m)){let f=u%2?ol:nl,m=-Po/2;for(let $ of p.sort((g,b)=>(i(g)??d)-(i(b)??d)))m=Math.max(m+Po,i($)??0),Object.assign($,{x:l,y:m,width:f});d=Math.max(d,m+Po/2),l+=f+Br}return{boxes:n,routes:o,width:l-Br,height:d}}var Gt=(e,t)=>a`<a class="name" href=${P(bt(t),{name:`${e}/${t.name}`})}><bdi>${t.name}</bdi></a>`,In={function:"Function",source:"Source",sink:"Sink"},Rn=({lagMessages:e=null,lagBytes:t=null})=>e!==null?y(e):t!==null?N(t):"\u2013";function Ao({running:e,stopped:t,parallelism:n,error:o}){return t>=n?["idle","Stopped"]:[e+t>=n?"good":o?"bad":"warn",`${e}/${n} running`]}var jr=({x:e,y:t,width:n})=>({left:`${e}px`,top:`${t}px`,width:`${n}px`});function al({box:e,namespace:t,traffic:n,row:o}){let[s,
r]=Ao(o),i=Rn(o.type?o:{lagMessages:Ir(o,n?.subscriptions??[])});return a`
    <div class="box function ${s}" style=${jr(e)} role="group" aria-label="${In[bt(o)]} ${o.name}" title="${o.name} (${o.type??o.runtime})">
      ${Gt(t,o)}
      ${T(s,r)}
      <span class="dim">${U(o.rate)}/s · lag ${i}</span>
      ${o.failed>0&&T("warn",M(o.failed,"error"))}
      ${o.type&&!o.failed&&a`<span class="dim">${o.type} ${bt(o)}</span>`}
    </div>`}function cl({box:e,namespace:t,traffic:n}){let{kind:o,name:s}=e,r=a`<bdi>${V(s)?.local??s}</bdi>`,i=n?.topics.get(s);return a`
    <div class="box" style=${jr(e)} title=${s}>
      ${Ye(s)!==t&&a`<span class="dim">${Ye(s)}</span>`}
      ${o==="topic"?a`<a href=${P("topic",{name:s})}>${r}</a>`:r}
      <span class="dim">${o==="pattern"?"pattern":i&&`${U(i.rateIn)}/s`}</span>
    </div>`}function ll({points:e,isBackward:t,isDeadLetter:n}){let o=e.map(l=>({...l,y:l.y+(t?10:0)})),s=o.slice(1).map((l,d)=>{let u=o[d],p=u.x+u.width;return`H${p} C${l.x-8},${u.y} ${p},${l.y} ${l.x-6},${l.y} H${l.x}`}),[r,i]=[o[0],o[o.length-1]],c=`M${r.x+r.width},${r.y}`;return a`
    <path class=${n?"dashed":void 0} d="${c} ${s.join(" ")}" />
    <path class="head" d=${t?`${c} l6,-3 v6 z`:`M${i.x},${i.y} l-6,-3 v6 z`} />`}function Vr({functions:e,...t}){let{boxes:n,routes:o,width:s,height:r}=qr(e),i=c=>c.kind==="function"?a`<${al} ...${t} box=${c} row=${e.find(l=>l.name===c.name)} />`:a`<${cl} ...${t} box=${c} />`;return a`
    <div class="graph">
      <div style=${{width:`${s}px`,height:`${r}px`}}>
        <svg width=${s} height=${r} aria-hidden="true">${o.map(ll)}</svg>
        ${n.sort((c,l)=>c.x-l.x||c.y-l.y).map(i)}
      </div>
    </div>`}var Wr=e=>P("namespace",{name:e,tab:"functions"}),Hr=e=>e.numUserExceptions+e.numSystemExceptions,Io=[{title:"Instance",cell:e=>e.instanceId},{title:"State",kind:"wide",cell:({status:{running:e,error:t}})=>e?T("good","Running"):a`${T(t?"warn":"idle","Not running")}<p class="output">${t}</p>`},{title:"Worker",kind:"name extra",cell:e=>e.status.workerId}],ul=[...Io,{title:"Processed",kind:"number",cell:e=>y(e.status.numSuccessfullyProcessed)},{title:"Errors",kind:"number",cell:e=>y(Hr(e.status))},
{title:"Restarts",kind:"number extra",cell:e=>y(e.status.numRestarts)},{title:"Mean latency",kind:"number extra",cell:e=>`${Number(e.status.averageLatency).toFixed(2)} ms`},{title:"Last message",kind:"number extra",cell:e=>te(e.status.lastInvocationTime)}],dl=({instances:e})=>a`<${E} columns=${ul} rows=${e} empty="No instances." />`;function Dn({lines:e,levelTitle:t,empty:n}){return a`<${E} columns=${[{title:"Time",kind:"extra",cell:s=>oe(s.time)},{title:"Instance",kind:"extra",cell:s=>s.instanceId},
{title:t,cell:s=>s.level},{title:"Message",kind:"wide",cell:s=>a`<p class="output">${s.text}</p>`}]} rows=${e.toSorted((s,r)=>s.time-r.time).reverse()} empty=${n} />`}function pl({instances:e}){let t=e.flatMap(({instanceId:n,status:o})=>{let s=(r,i)=>(i??[]).map(c=>({instanceId:n,level:r,time:c.timestampMs,text:c.exceptionString}));return[...s("function",o.latestUserExceptions),...s("system",o.latestSystemExceptions)]});return a`<${Dn} lines=${t} levelTitle="Source" empty="No recent errors." />`}
function ml({namespace:e,name:t}){let n=S(()=>h(Ze(e,t,"logs")),[],A);return a`<${v} of=${n} />${n.data&&a`<${Dn} lines=${n.data} levelTitle="Level" empty="Nothing is logged yet." />`}`}async function fl(e,t,n){if(!n)return{};let o=Ze(e,t,"state",n);try{let{numberValue:s=null,stringValue:r=null,byteValue:i}=await h(o,{isExact:!0});return s!==null?{type:"Counter",value:String(s)}:r===null?{type:"Bytes, in Base64",value:i}:{type:"Text",value:r}}catch(s){if(s instanceof z&&s.status===404)return{};throw s}}
function $l({namespace:e,name:t,query:n}){let o=n.get("key")??"",s=S(()=>fl(e,t,o),[o]),r=de(l=>l.get("key")===o?s.reload():D({key:String(l.get("key"))})),{type:i,value:c}=s.data??{};return a`
    <form key=${o} class="filters" onSubmit=${r}>
      <label>Key<input name="key" ...${I} defaultValue=${o} required /></label>
      <button class="primary">Look up</button>
    </form>
    <${v} of=${s} />
    ${i&&a`<div class="details"><h3>${i}</h3><pre>${c}</pre></div>`}
    ${s.data&&!i&&a`<p class="empty" role="status">${o?"The state has no such key.":"Enter a key to see its value."}</p>`}`}function Bn({path:e}){let t=S(()=>h(e),[e],A),n=Object.entries(t.data??{}).filter(([,o])=>o!==null);return a`
    <${v} of=${t} />
    <dl>${n.map(([o,s])=>a`<dt>${o}</dt><dd>${typeof s=="string"?s:JSON.stringify(s)}</dd>`)}</dl>`}var Lo=[{tab:"",title:"Instances",Tab:dl},{tab:"errors",title:"Errors",Tab:pl},{tab:"logs",title:"Logs",Tab:ml},{tab:"state",title:"State",Tab:$l},{tab:"settings",title:"Settings",Tab:Bn}],hl=[{verb:"Start",effect:"Stopped instances continue with their backlog."},{verb:"Stop",effect:"All instances stop. New messages wait in the function's subscription."},{verb:"Restart",effect:"All instances resta\
rt, and keep their stored state."}];function Ro({path:e,name:t,verb:n,effect:o,onClose:s}){return a`<${Q} title="${n} ${t}" verb=${n} run=${async()=>{await h(`${e}/${n.toLowerCase()}`,{method:"POST"})}} onClose=${s}><p>${o}</p><//>`}function gl({namespace:e,name:t,onClose:n}){return a`
    <${F} title="Delete the function" verb="Delete" name=${t} run=${()=>h(Ze(e,t),{method:"DELETE"}).then(()=>location.replace(Wr(e)))} onClose=${n}>
      <p>Its code and state are deleted in every region. Its input and output topics stay.</p>
    <//>`}function bl({instances:e}){let t=n=>y(e.reduce((o,s)=>o+n(s.status),0));return a`
    <div class="tiles">
      <${H} label="Running" value="${t(n=>Number(n.running))} of ${e.length}" />
      <${H} label="Received" value=${t(n=>n.numReceived)} />
      <${H} label="Processed" value=${t(n=>n.numSuccessfullyProcessed)} />
      <${H} label="Errors" value=${t(Hr)} />
    </div>`}var Do=e=>e?.owner&&a`, owned by <bdi>${e.owner}</bdi>`,Bo=e=>e?.ownerError&&a`<${O} tone="bad">${e.ownerError}<//>`;function yl({namespace:e,name:t,query:n}){let o=S(()=>h(Ze(e,t,"status")),[],ie),{dialog:s,open:r}=B(o.reload),i=Ze(e,t),c=o.data?.instances,l=Lo.find(d=>d.tab===n.get("tab"))??Lo[0];return a`
    <${X} title=${t} about=${a`Function in <a href=${Wr(e)}>${e}</a>${Do(o.data)}`}>
      ${hl.map(d=>a`<button disabled=${!c} onClick=${()=>r(Ro,{path:i,name:t,...d})}>${d.verb}…</button>`)}
      <button disabled=${!c} onClick=${()=>r(gl,{namespace:e,name:t})}>Delete…</button>
    <//>
    <${v} of=${o} />
    ${Bo(o.data)}
    ${c&&a`
      <${bl} instances=${c} />
      <section class="panel">
        <${Oe} label="Function sections" view="function" name="${e}/${t}" tabs=${Lo} shown=${l.tab} />
        <${l.Tab} path=${i} namespace=${e} name=${t} instances=${c} query=${n} />
      </section>`}
    ${s}`}function Un({kind:e,Page:t,query:n}){let o=(n.get("name")??"").split("/");return o.length!==3||o.some(s=>/^\.{0,2}$/.test(s))?a`<${O} tone="bad">“${o.join("/")}” is not a ${e} name: use tenant/namespace/${e}.<//>`:a`<${t} kind=${e} namespace="${o[0]}/${o[1]}" name=${o[2]} query=${n} />`}var zr=({query:e})=>a`<${Un} kind="function" Page=${yl} query=${e} />`;async function _l(e){try{let[t,n]=await Promise.all([Lr(e),An(e).catch(()=>[])]);return{rows:[...t,...n.filter(o=>o.pipeline)]}}catch(t){if(t instanceof z&&t.status===501)return{};throw t}}function wl({name:e,pipeline:t,inputs:n,patterns:o,output:s},r){let i=[...n,...o,s].map(c=>c?.split("/").at(-1));return[e,t,...i].some(c=>c?.toLowerCase().includes(r.trim().toLowerCase()))}function Uo(e,t){let{error:n,lastError:o,running:s,stopped:r,parallelism:i}=t,c=n&&s+r<i;return!c&&!o?null:a`
    <${O} tone=${c?"bad":"warn"}>
      <p class="clamped">${Gt(e,t)}${c?` is not running: ${n}`:`, latest error: ${o}`}</p>
    <//>`}function Sl({namespace:e,graphs:t}){let n=t.flatMap(r=>r.functions),o=S(()=>Rr(n),n.map(r=>r.name),ie).data,s=t.map(({pipeline:r,functions:i,total:c},l)=>a`
    ${r!==t[l-1]?.pipeline&&a`<h2 class="pipeline">${r?a`Pipeline <bdi>${r}</bdi>`:"Without a pipeline"}</h2>`}
    ${i.length<c&&a`<${O} tone="idle">This page shows ${i.length} of the graph's ${M(c,"function")}.<//>`}
    <${Vr} namespace=${e} functions=${i} traffic=${o} />
    ${i.map(d=>Uo(e,d))}`);return a`<${v} of=${{data:o??{}}} />${s}`}function Gr({namespace:e,query:t}){let n=S(()=>_l(e),[e],A),o=t.get("search")??"";if(!n.data)return a`<${v} of=${n} />`;if(!n.data.rows)return a`<p class="empty">Functions need a worker, and none is connected.
      ${" "}Install <code>meridian-worker</code> beside <code>meridian</code>, and start the server with <code>--worker</code>.</p>`;let s=n.data.rows.filter(l=>wl(l,o)),r=Fr(s),i=Math.max(1,Math.min(parseInt(t.get("page")??"")||1,r.length)),c=o?"No function matches.":a`No functions yet. Deploy one with <code>meridian admin functions create</code>.`;return a`
    <header>
      <div class="tools"><${we} label="Search functions" value=${o} /></div>
      <span class="dim">${M(s.length,s.some(l=>l.type)?"step":"function")}. Dashed arrows lead to dead-letter topics.</span>
    </header>
    <${v} of=${n} />
    ${s.length?a`<${Sl} namespace=${e} graphs=${r[i-1]} />`:a`<p class="empty">${c}</p>`}
    ${r.length>1&&a`
      <footer>
        <span class="dim">Page ${i} of ${r.length}</span>
        <button disabled=${i===1} onClick=${()=>D({page:`${i-1}`})}>Previous</button>
        <button disabled=${i===r.length} onClick=${()=>D({page:`${i+1}`})}>Next</button>
      </footer>`}`}function kl({output:e,inputs:t,patterns:n}){let o=[...(e?[e]:t).map(s=>me(s,!0)),...n];return a`${o[0]}${o.length>1&&` and ${y(o.length-1)} more`}`}function Qr({namespace:e}){let t=S(()=>An(e),[e],ie),n=t.data?.toSorted(Fe),o=[{title:"Connector",kind:"wide",cell:r=>Gt(e,r)},{title:"Type",kind:"extra",cell:r=>`${r.type} ${bt(r)}`},{title:"Topic",kind:"name extra",cell:kl},{title:"State",cell:r=>T(...Ao(r))},{title:"Messages/s",kind:"number extra",cell:r=>U(r.rate)},{title:"Lag",kind:"number",cell:Rn},
{title:"Errors",kind:"number",cell:r=>y(r.failed)}],s=a`No connectors yet. Deploy one with <code>meridian admin sources create</code> or <code>sinks create</code>.`;return a`
    <${v} of=${t} />
    ${n&&a`<${E} columns=${o} rows=${n} empty=${s} />`}
    ${n?.map(r=>Uo(e,r))}`}var Kr=({status:e})=>e.numWritten??e.numWrittenToSink,vl=[...Io,{title:"Activity",kind:"name extra",cell:e=>e.status.activity},{title:"Written",kind:"number",cell:e=>y(Kr(e))},{title:"Lag",kind:"number",cell:e=>Rn(e.status)},{title:"Restarts",kind:"number extra",cell:e=>y(e.status.numRestarts)},{title:"Last message",kind:"number extra",cell:e=>te(e.status.lastReceivedTime)}],xl=({instances:e})=>a`<${E} columns=${vl} rows=${e} empty="No instances." />`;function Tl({kind:e,
instances:t}){let n=t.flatMap(({instanceId:o,status:s})=>[In[e],"System"].flatMap(r=>(s[`latest${r}Exceptions`]??[]).map(c=>({instanceId:o,level:r,time:c.timestampMs,text:c.exceptionString}))));return a`<${Dn} lines=${n} levelTitle="Origin" empty="No recent errors." />`}var Xr=({path:e})=>a`<${Bn} path="${e}/positions" />`,El=[{tab:"",title:"Instances",Tab:xl},{tab:"errors",title:"Errors",Tab:Tl},{tab:"positions",title:"Positions",Tab:Xr},{tab:"settings",title:"Settings",Tab:Bn}],Ol=[{verb:"Star\
t",effect:"Stopped instances continue from their positions."},{verb:"Stop",effect:"All instances stop. Unread data accumulates, and a webhook refuses requests."},{verb:"Restart",effect:"All instances reconnect, and continue from their positions."}];function Cl({kind:e,path:t,name:n,list:o,onClose:s}){return a`
    <${F} title="Delete the ${e}" verb="Delete" name=${n} run=${()=>h(t,{method:"DELETE"}).then(()=>location.replace(o))} onClose=${s}>
      <p>Its settings and positions are deleted in every region. Its topics stay.</p>
    <//>`}function Ml({instances:e,guarantee:t}){let n=o=>y(e.reduce((s,r)=>s+o(r),0));return a`
    <div class="tiles">
      <${H} label="Running" value="${n(o=>Number(o.status.running))} of ${e.length}" />
      <${H} label="Written" value=${n(Kr)} />
      <${H} label="Dead letters" value=${n(o=>o.status.numDeadLetters)} />
      <${H} label="Guarantee" value=${t==="EFFECTIVELY_ONCE"?"Exactly once":"At least once"} />
    </div>`}function Jr({kind:e,namespace:t,name:n,query:o}){let[s,r]=[Pn(e,t,n),P("namespace",{name:t,tab:"connectors"})],i=S(()=>h(`${s}/status`),[s],ie),{dialog:c,open:l}=B(i.reload),d=El.filter(p=>e==="source"||p.Tab!==Xr),u=d.find(p=>p.tab===o.get("tab"))??d[0];return a`
    <${X} title=${n} about=${a`${In[e]} in <a href=${r}>${t}</a>${Do(i.data)}`}>
      ${Ol.map(p=>a`<button disabled=${!i.data} onClick=${()=>l(Ro,{path:s,name:n,...p})}>${p.verb}…</button>`)}
      <button disabled=${!i.data} onClick=${()=>l(Cl,{kind:e,path:s,name:n,list:r})}>Delete…</button>
    <//>
    <${v} of=${i} />
    ${Bo(i.data)}
    ${i.data&&a`
      <${Ml} ...${i.data} />
      <section class="panel">
        <${Oe} label="Connector sections" view=${e} name="${t}/${n}" tabs=${d} shown=${u.tab} />
        <${u.Tab} kind=${e} path=${s} instances=${i.data.instances} />
      </section>`}
    ${c}`}var Yr=({query:e})=>a`<${Un} kind="source" Page=${Jr} query=${e} />`,Zr=({query:e})=>a`<${Un} kind="sink" Page=${Jr} query=${e} />`;var Nl=e=>e.replace(/[\s"']/g,"").replace(/^(authorization:)?(bearer|token:)/i,""),ei=()=>h(`${re}/nodes`).catch(e=>{throw wn(),e});function ti({prompt:e,onDone:t}){let[n,o]=x(""),[s,r]=x(Lt),i=Y(null);_e(()=>i.current?.querySelector("input")?.focus(),[s]);let c=S(()=>h(Ae),[]).data?.isEnabled,[l,d]=x(vn),u=g=>{d(!1),o(`Single sign-on failed: ${ae(g)}`)};if(_e(()=>{l&&hr().then(ei).then(t,u)},[]),l)return a`<main><p class="empty" role="status">Logging in…</p></main>`;let p=de(async g=>{if(s){let b=String(
g.get("user")).trim();if(!b)return o("Enter a user name.");Ue({user:b,password:String(g.get("password"))})}else{let b=Nl(String(g.get("token")));if(!/^[!-~]{1,32768}$/.test(b))return o("This is not a token: paste the whole token and nothing else.");Ue({token:b})}await ei().then(t,b=>{o(`The ${s?"login":"token"} was not accepted: ${ae(b)}`)})}),f=()=>{r(!s),o("")},m=s?a`
      <label key="user">User name<input name="user" ...${I} autocomplete="username" required /></label>
      <label key="password">Password<input name="password" type="password" autocomplete="current-password" required /></label>`:a`<label key="token">Token<input name="token" type="password" autocomplete="off" required /></label>`,$=s?"Enter a user of the server's password file, or the role and secret of a tenant's user.":a`Enter the secret of a tenant's user, or a token from <code>meridian token create</code>. You get the permissions of its role.`;return a`
    <main class="login">
      <form ref=${i} class="panel" onSubmit=${p}>
        <h1 class="brand"><img src="icon.svg" alt="" />Meridian</h1>
        ${(n||e)&&a`<${O} tone=${n?"bad":"warn"}>${n||e}<//>`}
        ${c&&a`<button type="button" class="primary" onClick=${()=>$r().catch(u)}>Use single sign-on</button>`}
        ${m}
        <button class=${c?"":"primary"}>Log in</button>
        <button type="button" class="link" onClick=${f}>${s?"Use a token":"Use a user name and password"}</button>
        <p class="dim">${$}</p>
        ${!isSecureContext&&a`<${O} tone="warn">This connection is not encrypted: the ${s?"password":"token"} is sent in plaintext.<//>`}
      </form>
    </main>`}var Qt=1e4,Pl=36e5,Fo=["rateIn","rateOut","throughputIn","throughputOut","backlog"];function Al(e,t,n){let o=e.map(({intervalMs:i,points:c})=>({intervalMs:i,age:c.at(-1)?.until??1/0})),s=Math.max(0,...o.filter(({intervalMs:i,age:c})=>c<2*i).map(({age:i})=>i)),r=[];for(let i=s+Qt/2;i<Pl;i+=Qt){let c=e.flatMap(({points:u})=>u.find(({from:p,until:f})=>f<=i&&i<p)??[]),l=c.reduce((u,p)=>u+(p.loaded??1),0);if(!l)continue;let d=Fo.map((u,p)=>c.reduce((f,m)=>f+m.values[p],0));r.unshift({age:i,values:d,isPartial:c.
length<t&&l<(n??1/0)})}return r}function ni(e){let t=[];return e.forEach((n,o)=>{let s=e[o-1];(s?.isPartial!==n.isPartial||s.age-n.age>Qt)&&t.push([]),t[t.length-1].push(n)}),t}async function oi({scope:e="",topic:t,partitions:n}){let o=`${re}/history${t?`/${L(t)}`:W(e)}`,[{nodes:s},{byNode:r}]=await Promise.all([ut(),Ee(o)]);return Al([...r.values()],s.length,n)}var si=[3e5,9e5,36e5],ri=(e,t)=>[[e,"in"],[t,"out"]];function Ll(e,t){let n=t**Math.floor(Math.log(Math.max(1,e))/Math.log(t)),o=n*10**Math.floor(Math.log10(Math.max(1,e/n)));return([1,2,5].find(s=>s*o>=e)??10)*o}var qo=(e,t)=>e.values[Fo.indexOf(t)];function jo({title:e,steps:t,live:n,status:o,lines:s,format:r}){let[i,c]=x(void 0),l=si.find(w=>w>=(t[0]?.age??0))??si[0],d=Math.max(0,...t.flatMap(w=>s.map(([_])=>qo(w,_)))),u=Ll(1.05*d,r===N?1024:1e3),p=w=>(100-100*w/l).toFixed(2),f=s.map(([w],_)=>{
let C=se=>`${p(se.age)},${(100-100*qo(se,w)/u).toFixed(2)}`,ue=ni(t).map(se=>{let[Z,$e]=[se[0],se[se.length-1]],at=(se.length>1?se:[Z,Z]).map(C).join(" ");return Z.isPartial?a`<polyline class="partial" points=${at} />`:a`<polygon points="${p(Z.age)},100 ${at} ${p($e.age)},100" /><polyline class=${se.length>1?"":"single"} points=${at} />`});return a`<g class="line-${_}">${ue}</g>`}),m=i!==void 0,$=m?t.find(({age:w})=>Math.abs(w-i)<=Qt/2):t.at(-1),g=w=>n&&!m?r(n[w]):$?r(qo($,w)):"\u2013",b=({currentTarget:w,
clientX:_})=>{let{right:C,width:ue}=w.getBoundingClientRect();c((C-_)/ue*l)},k=m?`${oe(Date.now()-i).slice(11,19)}${$?$.isPartial?", some nodes only":"":", not measured"}`:o??(t.some(w=>w.isPartial)&&"dotted: some nodes only");return a`
    <section class="panel chart" aria-label=${e}>
      <h2>${e}</h2>
      <div class="legend">
        ${s.map(([w,_],C)=>a`<span class="line-${C}"><strong>${g(w)}</strong> ${_}</span>`)}
      </div>
      <div class="plot" onPointerMove=${b} onPointerLeave=${()=>c(void 0)}>
        <span class="dim">${r(u)}</span>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          <path d="M0,0H100M0,50H100M0,100H100${m?`M${p(i)},0V100`:""}" />${f}
        </svg>
      </div>
      <div class="axis dim"><span>${G(l)} ago</span><span>${k}</span><span>now</span></div>
    </section>`}function je({live:e,...t}){let{data:n,error:o}=S(()=>oi(t),[t],A),s=o?"history unavailable":n?.length===0?"no samples yet":void 0,r={steps:o?[]:n??[],live:e,status:s};return a`
    <div class="columns three" title=${o}>
      <${jo} title="Messages per second" ...${r} format=${U} lines=${ri("rateIn","rateOut")} />
      <${jo} title="Bytes per second" ...${r} format=${N} lines=${ri("throughputIn","throughputOut")} />
      <${jo} title="Subscription and queue backlog" ...${r} format=${U} lines=${[["backlog","entries"]]} />
    </div>`}var Il=2e3,ii={topic:["read","write","create","delete","alter","describe","describe-configs","alter-configs","all"],group:["read","describe","delete","all"],"transactional-id":["write","describe","all"],namespace:["create","describe","alter","all"]},ci=({resource:e,name:t,pattern:n})=>t?`${e} ${t}${n==="prefixed"?"*":""}`:e,li=e=>`${e.effect} ${e.role} ${e.operation} on ${ci(e)}`;async function Rl(e,t){let n=[],o=new URLSearchParams(t?{role:t}:{});for(;;){let s=await h(`${e}?${o}`);if(n.push(...s.
acls),!s.next||n.length>=Il)return{...s,acls:n};o.set("after",s.next)}}var ai=e=>e.map(t=>a`<option value=${t}>${t}</option>`);function Dl({path:e,onClose:t}){let[n,o]=x("topic"),s=async i=>{let[c,l,d]=["role","name","effect"].map(f=>String(i.get(f)??"").trim()),u=/.\*$/.test(l)?{name:l.slice(0,-1),pattern:"prefixed"}:{name:l},p=i.getAll("operation").map(f=>({role:c,resource:n,...u,operation:f,effect:d}));if(!p.length)throw new Error("Select at least one operation.");await h(e,{method:"POST",body:{
create:p}})},r=i=>a`<label class="check" key=${i}><input type="checkbox" name="operation" value=${i} />${i}</label>`;return a`
    <${Q} title="Add ACLs" verb="Add" run=${s} onClose=${t}>
      <${q} label="Role"><input name="role" required ...${I} /><//>
      <div class="pair">
        <${q} label="Effect"><select name="effect">${ai(["allow","deny"])}</select><//>
        <${q} label="Resource"><select value=${n} onChange=${R(o)}>${ai(Object.keys(ii))}</select><//>
      </div>
      ${n!=="namespace"&&a`<${q} label="Name or prefix" hint="A name such as orders, a prefix such as orders-*, or * for all."><input name="name" required ...${I} /><//>`}
      <div class="checks" role="group" aria-label="Operations">${ii[n].map(r)}</div>
    <//>`}function Bl({path:e,acl:t,onClose:n}){return a`
    <${Q} title="Delete the ACL" verb="Delete" isDangerous run=${async()=>{await h(e,{method:"POST",body:{delete:[t]}})}} onClose=${n}>
      <p><code>${li(t)}</code></p>
      <p>${t.effect==="deny"?"The role regains what its grants and other ACLs allow.":"Clients that rely on it lose access."}</p>
    <//>`}function ui({namespace:e}){let t=`admin/v2/meridian/acls${W(e)}`,[n,o]=x(""),s=S(()=>Rl(t,n.trim()),[t,n.trim()]),{dialog:r,open:i}=B(s.reload),{acls:c,next:l,isEnforced:d}=s.data??{},u=[{title:"Role",cell:p=>a`<bdi>${p.role}</bdi>`},{title:"Rule",cell:p=>T(p.effect==="deny"?"bad":"good",`${p.effect} ${p.operation}`)},{title:"Resource",cell:p=>a`<bdi>${ci(p)}</bdi>`},{title:"Actions",kind:"actions",cell:p=>a`<button aria-label="Delete: ${li(p)}" onClick=${()=>i(Bl,{path:t,acl:p})}>Delete</button>`}];
return a`
    <header>
      <span class="dim">ACLs add to the grants in the Permissions tab. A denial overrides both.</span>
      <div class="tools">
        <input class="filter" aria-label="Filter" placeholder="Exact role" ...${I} value=${n} onInput=${R(o)} />
        <button class="primary" disabled=${d===!1} onClick=${()=>i(Dl,{path:t})}>Add ACLs…</button>
      </div>
    </header>
    <${v} of=${s} />
    ${d===!1&&a`<${O} tone="warn">Authorization is off, so this server enforces no ACLs.<//>`}
    ${l&&a`<${O} tone="warn">Only the first ${y(c.length)} ACLs are shown. Filter by role, or use <code>meridian acl list</code>.<//>`}
    ${c&&a`<div class="grants"><${E} columns=${u} rows=${c} empty="No ACLs." /></div>`}
    ${r}`}async function ge({protocol:e,namespace:t},n,o={},s="GET"){let r=n.find(c=>c==="."||c==="..");if(r)throw new Error(`A browser cannot address \u201C${r}\u201D: use meridian admin ${e}.`);let i=n.map(c=>`/${encodeURIComponent(c)}`).join("");return h(`admin/v2/meridian/${e}${W(t)}${i}?${new URLSearchParams(o)}`,{method:s})}var Ul="50",di=(e,t)=>P("namespace",{name:e.namespace,tab:e.protocol,...t}),yt=(e,t)=>a`<a class="name" href=${di(e,{item:t})}><bdi>${t}</bdi></a>`,J=(e,t,n="third name")=>({title:e,kind:n,cell:o=>a`<bdi>${o[t]}</bdi>`}),fe=(e,t,n="")=>({title:e,kind:`number ${n}`,cell:o=>o[t]===null?"\u2013":y(o[t])}),Kt=(e,t)=>Object.keys(t).filter(n=>e[n]).map(n=>t[n]).join(", ");function Fn({service:e,query:t,sections:n,Item:o}){let s=S(()=>ge(e,[]),[e],A).data,r=n.find(c=>c.section===t.get("section"))??n[0],
i=t.get("item");return a`
    <nav class="tabs" aria-label="${e.protocol.toUpperCase()} sections">
      ${n.map(({section:c,title:l,total:d})=>a`
        <a href=${di(e,{section:c})} aria-current=${c===r.section?"page":void 0}>
          ${l} ${d&&s&&a`<span class="tag">${y(s[d]??0)}</span>`}</a>`)}
    </nav>
    ${i?a`<${o} service=${e} name=${i} />`:a`<${r.View} service=${e} query=${t} />`}`}var _t=({label:e,name:t,value:n="",children:o})=>a`
  <header>
    <form key=${n} class="tools" onSubmit=${de(s=>D({[t]:String(s.get("text")),after:""}))}>
      <input name="text" aria-label=${e} placeholder=${e} ...${I} defaultValue=${n} />
      <button>Show</button>
    </form>
    <div class="tools">${o}</div>
  </header>`;function xe({service:e,query:t},n,o={}){let s=t.get("after")??"";return{...S(async()=>{let i={items:[],next:s,truncated:!1};for(;!i.items.length&&i.next!==null;)i=await ge(e,[n],{...o,after:i.next,limit:Ul});return i},[e,n,o,s],A),after:s}}function Te({page:e,columns:t,empty:n}){let o=e.data?.next??"",s=a`
    <footer>
      <button disabled=${!e.after} onClick=${()=>D({after:""})}>First</button>
      <button disabled=${!o} onClick=${()=>D({after:o})}>Next</button>
    </footer>`;return a`
    <${v} of=${e} />
    ${e.data?.truncated&&a`<${O} tone="warn">There are more than these.<//>`}
    ${e.data&&a`<${E} columns=${t} rows=${e.data.items} empty=${n} />`}
    ${(e.after||o)&&s}`}var qn=({name:e,facts:t,explanation:n,children:o})=>a`
  <header><h2><bdi>${e}</bdi></h2><div class="tools">${o}</div></header>
  <div class="facts">
    ${Object.entries(t).map(([s,r])=>r&&a`<p><span class="dim">${s}</span> <bdi>${r}</bdi></p>`)}
  </div>
  ${n.length>0&&a`<${O} tone="idle">${n.map(s=>a`<p>${s}</p>`)}<//>`}`;var pi={durable:"durable",exclusive:"exclusive",autoDelete:"auto-delete",internal:"internal",delayed:"delayed"},mi={title:"Features",kind:"extra",cell:e=>Kt(e,pi)},fi=e=>e.type==="stream",Xt=e=>Object.entries(e).map(([t,n])=>`${t}=${JSON.stringify(n)}`).join(", "),$i=e=>[J("Exchange","source"),{title:"Routing key",kind:"third name",cell:t=>a`<bdi>${t.routingKey}</bdi> <bdi class="dim">${Xt(t.arguments)}</bdi>`},{title:"Destination",kind:"third name",cell:({destination:t,destinationType:n})=>n===
"queue"?yt(e,t):a`<span class="dim">exchange</span> <bdi>${t}</bdi>`}];function Fl(e){let t=[{title:"Queue",kind:"wide",cell:n=>yt(e.service,n.name)},J("Type","type","extra"),J("Policy","policy","name extra"),mi,{title:"State",cell:n=>$t(n.consumers,fi(n)?0:n.messagesReady,!1)},fe("Ready","messagesReady"),fe("Unacked","messagesUnacknowledged","extra")];return a`
    <${_t} label="Queue name" name="item" />
    <${Te} page=${xe(e,"queues")} columns=${t} empty="No AMQP client has declared a queue." />`}var ql=[J("Consumer","name"),J("Selector","selector","third name extra"),J("Connection","connection","extra"),fe("Prefetch","prefetch"),fe("Unacked","unacknowledged")];function jl({service:e,name:t}){let n=["queues",t],o=S(()=>ge(e,n),[e,t],A),{dialog:s,open:r}=B(o.reload),i=o.data;if(!i)return a`<${v} of=${o} />`;let c={title:"Purge the queue",verb:"Purge",name:t,run:async()=>`Purged ${M((await ge(e,
[...n,"messages"],{},"DELETE")).messages,"message")}.`,children:a`<p>Its ready messages are lost. Consumers keep their unacknowledged ones.</p>`},l={title:"Delete the queue",verb:"Delete",name:t,run:()=>ge(e,n,{},"DELETE").then(()=>D({item:""})),children:a`<p>Its messages and bindings are lost, and its consumers are cancelled.</p>`},d={Type:i.type,[fi(i)?"Retained":"Ready"]:y(i.messagesReady),Unacked:y(i.messagesUnacknowledged),Topic:me(`persistent://${e.namespace}/${i.topic}`,!0),Features:Kt(i,
pi),Arguments:Xt(i.arguments),Policy:i.policy&&`${i.policy}: ${Xt(i.policyDefinition)}`,"In effect":i.policy&&Xt(i.effectiveArguments??{}),Selector:i.selector};return a`
    <${qn} name=${t} facts=${d} explanation=${i.explanation}>
      <button onClick=${()=>r(F,c)}>Purge queue</button>
      <button onClick=${()=>r(F,l)}>Delete queue</button>
    <//>
    <${v} of=${o} />
    ${i.consumers>0&&a`<${E} columns=${ql} rows=${i.consumerDetails} />`}
    <header><h2>Bindings</h2></header>
    <${E} columns=${$i(e).slice(0,2)} rows=${i.bindings} empty="No named exchange routes to it." />
    ${s}`}var Vl=[J("Exchange","name"),J("Alternate exchange","alternateExchange","third name extra"),J("Type","type",""),J("Policy","policy","name extra"),mi,fe("Bindings","bindings")],Wl=e=>a`<${Te} page=${xe(e,"exchanges")} columns=${Vl} empty="No exchanges." />`,Hl=e=>a`<${Te} page=${xe(e,"bindings")} columns=${$i(e.service)} empty="No bindings." />`,zl=[J("Policy","name","name"),J("Pattern","pattern","name"),J("Applies to","apply-to","extra"),J("Priority","priority","number extra"),{title:"\
Definition",kind:"third name",cell:e=>a`<bdi>${Xt(e.definition)}</bdi>`}],Gl=e=>a`<${Te} page=${xe(e,"policies")} columns=${zl} empty="No policies. Add one with meridian admin amqp set-policy." />`;function Ql(e){let t=xe(e,"connections"),{dialog:n,open:o}=B(t.reload),s=({id:i,peer:c})=>({title:"Close the connection",verb:"Disconnect",isDangerous:!0,run:async()=>{await ge(e.service,["connections",i],{},"DELETE")},children:a`<p>The unacknowledged messages of ${c} are requeued, and its exclusive queues are deleted.</p>`}),
r=[J("Id","id","extra"),J("Address","peer",""),J("Name","name"),J("Role","role","third name extra"),{title:"Protocol",kind:"extra",cell:i=>`${i.protocol}${i.tls?", TLS":""}`},{title:"Action",cell:i=>a`<button onClick=${()=>o(Q,s(i))}>Disconnect</button>`}];return a`<${Te} page=${t} columns=${r} empty="No AMQP client is connected." />${n}`}var Kl=[{section:"",title:"Queues",total:"queues",View:Fl},{section:"exchanges",title:"Exchanges",total:"exchanges",View:Wl},{section:"bindings",title:"Binding\
s",total:"bindings",View:Hl},{section:"policies",title:"Policies",total:"policies",View:Gl},{section:"connections",title:"Connections",total:"connections",View:Ql}],hi=({namespace:e,query:t})=>a`<${Fn} service=${{protocol:"amqp",namespace:e}} query=${t} sections=${Kl} Item=${jl} />`;function gi(e,t,n,o,s){let{data:r,error:i}=S(t,n),[c,l]=x(o),d=s&&c===o&&r?.includes(c)===!1,u=d?void 0:r?.includes(c)?c:r?.at(0),p=a`
    <${q} label=${e}>
      <select value=${u??""} onChange=${R(l)}>
        ${d&&a`<option value="" disabled>Select…</option>`}
        ${r?.map(m=>a`<option value=${m}>${m}</option>`)}
      </select>
    <//>`,f=d?`${e} \u201C${o}\u201D does not exist. Create it first, or select another.`:void 0;return{value:u,field:p,error:i??f,isEmpty:!d&&r?.length===0}}var bi=({caller:e,scope:t})=>gi("Tenant",async()=>e.isOperator?h("admin/v2/tenants"):e.tenants,[],t?.split("/")[0]||"public",!!t);function yi(e){let t=String(e.get("name")).trim();if(/^\.{0,2}$|\//.test(t))throw new Error("A name cannot be empty, \u201C.\u201D or \u201C..\u201D, or contain a slash.");return t}var _i=e=>e&&a`<${O} tone="bad">${e}<//>`;
function Xl(e){let t=bi(e),n=async()=>(t.value?await h(`admin/v2/namespaces${W(t.value)}`):[]).map(d=>d.split("/")[1]),[o,s]=e.scope?.split("/")??[],r=!!s&&t.value===o,i=gi("Namespace",n,[t.value],s??"default",r),c=async l=>{let d=`${l.has("persistent")?"":"non-"}persistent://${t.value}/${i.value}/${yi(l)}`,u=Number(l.get("partitions"));await h(`admin/v2/${L(d)}${u?"/partitions":""}`,{method:"PUT",body:u||void 0}),location.hash=P("topic",{name:d})};return a`
    <${Q} title="Create topic" verb="Create" isReady=${!!i.value} run=${c} onClose=${e.onClose}>
      <div class="pair">${t.field}${i.field}</div>
      ${_i(t.error??i.error)}
      ${t.value&&i.isEmpty&&a`<${O} tone="warn">This tenant has no namespace. Create one first.<//>`}
      <${q} label="Topic name"><input name="name" required autofocus ...${I} /><//>
      <${q} label="Partitions" hint="0 creates a non-partitioned topic. A partitioned topic can grow later, but not shrink.">
        <input name="partitions" type="number" min="0" max="1000000" defaultValue="0" required />
      <//>
      <div>
        <label class="check"><input type="checkbox" name="persistent" defaultChecked />Persistent</label>
        <small class="dim">A non-persistent topic stores no messages, and is deleted after a minute without clients.</small>
      </div>
    <//>`}function Jl(e){let t=bi(e),o=S(async()=>t.value?(await h(`admin/v2/tenants${W(t.value)}`)).allowedClusters:[],[t.value]),s=async i=>{let[c,l]=[`${t.value}/${yi(i)}`,i.getAll("region")];if(o.data?.length&&!l.length)throw new Error("Select at least one region.");await h(`admin/v2/namespaces${W(c)}`,{method:"PUT",body:{replication_clusters:l}}),location.hash=P("namespace",{name:c})},r=i=>a`
    <label class="check" key=${i}><input type="checkbox" name="region" value=${i} defaultChecked=${i===e.caller.region} />${i}</label>`;return a`
    <${Q} title="Create namespace" verb="Create" isReady=${!!(t.value&&o.data)} run=${s} onClose=${e.onClose}>
      ${t.field}
      ${_i(t.error??o.error)}
      <${q} label="Namespace name" hint="Letters, digits and - = : . _"><input name="name" required autofocus ...${I} /><//>
      <div role="group" aria-label="Regions">
        Regions
        <div class="checks">${o.data?.map(r)}</div>
        <small class="dim">Messages are replicated between the selected regions.</small>
      </div>
    <//>`}var wi=(e,t,n)=>function({caller:s,scope:r}){let{dialog:i,open:c}=B();return(s.isOperator||s.tenants.includes(r?.split("/")[0]??""))&&a`<button class=${n} onClick=${()=>c(t,{caller:s,scope:r})}>${e}</button>${i}`},jn=wi("Create topic\u2026",Xl,"primary"),Vn=wi("Create namespace\u2026",Jl);var Si=e=>`admin/v2/kafka${W(e)}/groups`,wt=e=>e===null?a`<span class="dim">–</span>`:y(e),ki=e=>[...new Set(e.partitions.map(t=>t.topic))];function vi(e){return e.state==="Empty"?T(e.lag?"warn":"idle","No members"):e.state==="Stable"?T("good","Stable"):T("warn","Rebalancing")}async function Yl(e){let t=[];for(let n="";n!==null;){let o=await h(`${Si(e)}?after=${encodeURIComponent(n)}`);t.push(...o.groups),n=o.next}return t.sort((n,o)=>(o.lag??0)-(n.lag??0))}function Zl({namespace:e,search:t}){
let n=S(()=>Yl(e),[e],A),o=n.data?.filter(i=>i.name.toLowerCase().includes(t.toLowerCase()));return a`
    <header><div class="tools"><${we} label="Search groups" value=${t} /></div></header>
    <${v} of=${n} />
    ${o&&a`<${E} columns=${[{title:"Group",kind:"half",cell:({name:i})=>a`<a class="name" href=${P("namespace",{name:e,tab:"groups",group:i})}><bdi>${i}</bdi></a>`},{title:"Topics",kind:"half name extra",cell:i=>ki(i).join(", ")},{title:"Type",kind:"extra",cell:i=>i.type},{title:"State",cell:vi},{title:"Members",kind:"number extra",cell:i=>y(i.memberCount)},{title:"Lag",kind:"number",cell:i=>wt(i.lag)}]} rows=${o} id=${i=>i.name} empty=${t?"No group matches.":"No Kafka consumer has used a group \
in this namespace."} />`}`}function eu({path:e,group:t,onClose:n}){let[o,s]=x("toTime"),r=async i=>{let c=o==="toTime"?Date.parse(String(i.get("time"))):!0,l={topic:i.get("topic")||null,[o]:c};return`Reset ${M((await h(`${e}/offsets`,{method:"POST",body:l})).length,"partition")}.`};return a`
    <${F} title="Reset offsets" verb="Reset" name=${t.name} run=${r} onClose=${n}>
      <p>The group skips the records before the new offsets, and reads those after them again.</p>
      <label>Topic
        <select name="topic"><option value="">All topics</option>${ki(t).map(i=>a`<option>${i}</option>`)}</select>
      </label>
      <label>New position
        <select value=${o} onChange=${R(s)}>
          <option value="toTime">A time</option>
          <option value="toEarliest">The oldest stored record</option>
          <option value="toLatest">The end</option>
        </select>
      </label>
      ${o==="toTime"&&a`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
    <//>`}function tu({path:e,group:t,onClose:n}){let o=()=>h(e,{method:"DELETE"}).then(()=>D({group:""}));return a`
    <${F} title="Delete the group" verb="Delete" name=${t.name} run=${o} onClose=${n}>
      <p>Its offsets are lost. A consumer that uses the name again starts as a new group.</p>
    <//>`}var nu=[{title:"Member",kind:"half name",cell:e=>a`<bdi>${e.memberId}</bdi>`},{title:"Assignment",kind:"half name",cell:e=>Object.entries(e.assignment).map(([t,n])=>a`<div>${t}: ${n.join(", ")}</div>`)},{title:"Client",kind:"extra",cell:e=>a`<bdi>${e.clientId}</bdi>`},{title:"Host",kind:"extra",cell:e=>e.clientHost}],ou=e=>[{title:"Topic",kind:"half",cell:t=>me(`persistent://${e}/${t.topic}`,!0)},{title:"Member",kind:"half name extra",cell:t=>a`<bdi>${t.memberId}</bdi>`},{title:"Partit\
ion",kind:"number",cell:t=>t.partition},{title:"Last commit",kind:"number extra",cell:t=>t.committedAt?te(t.committedAt):wt(null)},{title:"Offset",kind:"number extra",cell:t=>wt(t.offset)},{title:"End",kind:"number extra",cell:t=>wt(t.endOffset)},{title:"Lag",kind:"number",cell:t=>t.error?T("bad","Unavailable"):wt(t.lag)}];function su({namespace:e,name:t}){let n=`${Si(e)}/${encodeURIComponent(t)}`,o=S(()=>h(n),[n],A),{dialog:s,open:r}=B(o.reload),i=o.data;if(!i)return a`<${v} of=${o} />`;let c=i.
partitions.find(d=>d.error)?.error,l=i.memberCount?{disabled:!0,title:"Stop the group's consumers first"}:{};return a`
    <header>
      <h2><bdi>${t}</bdi></h2>
      <span>${vi(i)} <span class="dim">· ${i.type} group · lag</span> ${wt(i.lag)}</span>
      <div class="tools">
        ${i.type!=="share"&&a`<button ...${l} onClick=${()=>r(eu,{path:n,group:i})}>Reset offsets</button>`}
        <button ...${l} onClick=${()=>r(tu,{path:n,group:i})}>Delete group</button>
      </div>
    </header>
    <${v} of=${o} />
    ${c&&a`<${O} tone="warn">A partition is unavailable: ${c}<//>`}
    <${E} columns=${ou(e)} rows=${i.partitions} empty="The group has no offsets." />
    <header><h2>${M(i.memberCount,"member")}</h2></header>
    <${E} columns=${nu} rows=${i.members} empty="No consumer is in the group." />
    ${s}`}function xi({namespace:e,query:t}){let n=t.get("group");return n?a`<${su} namespace=${e} name=${n} />`:a`<${Zl} namespace=${e} search=${t.get("search")??""} />`}var Ti=e=>e.connected?T("good","Connected"):T("idle","Offline"),Ei=e=>e&&`Shared: ${y(e.connected)} of ${M(e.members,"member")} connected`;function ru(e){let t=[{title:"Client id",kind:"third",cell:n=>yt(e.service,n.clientId)},J("Role","role","third name extra"),{title:"State",cell:Ti},fe("Subscriptions","subscriptionCount","extra"),fe("Queued","queuedMessages"),fe("In flight","inFlight","extra"),fe("Dropped","dropped","extra")];return a`
    <${_t} label="Client id" name="item" />
    <${Te} page=${xe(e,"sessions")} columns=${t} empty="No MQTT client has a session." />`}var iu=[J("Subscription","filter"),{title:"Options",kind:"third extra",cell:e=>Ei(e.group)??Kt(e,{noLocal:"no local",retainAsPublished:"retain as published"})},fe("QoS","qos")];function au({service:e,name:t}){let n=S(()=>ge(e,["sessions",t]),[e,t],A),{dialog:o,open:s}=B(n.reload),r=n.data;if(!r)return a`<${v} of=${n} />`;let i={title:"Delete the session",verb:"Delete",name:t,run:()=>ge(e,["sessions",t],{},
"DELETE").then(()=>D({item:""})),children:a`<p>The client is disconnected. Its subscriptions and queued messages are lost.</p>`},c=r.expirySeconds===null?"never":`after ${G(r.expirySeconds*1e3)} offline`,l={State:Ti(r),Role:r.role,Address:r.peer,Version:r.version,Expires:r.persistent?c:"with its connection",Queued:y(r.queuedMessages),"In flight":y(r.inFlight),Will:r.will?.topic};return a`
    <${qn} name=${t} facts=${l} explanation=${r.explanation}>
      <button onClick=${()=>s(F,i)}>Delete session</button>
    <//>
    <${v} of=${n} />
    <${E} columns=${iu} rows=${r.subscriptions} empty="No subscriptions." />
    ${o}`}function cu({topic:e,...t}){let n=[{title:"Client id",kind:"third",cell:o=>o.clientId?yt(t.service,o.clientId):Ei(o.group)},J("Filter","filter"),fe("QoS","qos")];return a`<${Te} page=${xe(t,"match",{topic:e})} columns=${n} empty="No subscription matches." />`}function lu(e){let t=e.query.get("topic")??"";return a`
    <${_t} label="Topic name" name="topic" value=${t} />
    ${t?a`<${cu} ...${e} topic=${t} />`:a`<p class="empty">Enter a topic name to see its subscribers.</p>`}`}async function uu(e,t){let n=0;for(let o="";o!==null;){let s=await ge(e,["retained"],{filter:t,after:o},"DELETE");n+=s.deleted,o=s.next}return`Deleted ${M(n,"retained message")}.`}var du=[J("Topic","topic"),{title:"Payload",kind:"third name",cell:e=>a`<bdi>${e.payload??`Base64: ${e.payloadBase64}`}</bdi>`},fe("QoS","qos","extra"),{title:"Size",kind:"number extra",cell:e=>N(e.bytes)}];function pu(e){
let t=e.query.get("filter")||"#",n=xe(e,"retained",{filter:t}),{dialog:o,open:s}=B(n.reload),r={title:"Delete retained messages",verb:"Delete",name:t,run:()=>uu(e.service,t),children:a`<p>Every retained message that matches the filter is deleted, also on other pages.</p>`};return a`
    <${_t} label="Topic filter" name="filter" value=${t}>
      <button disabled=${!n.data?.items.length} onClick=${()=>s(F,r)}>Delete matching</button>
    <//>
    <${Te} page=${n} columns=${du} empty="No retained message matches." />
    ${o}`}function mu(e){let t=[J("Role","role"),J("Filter","filter"),{title:"Actions",cell:o=>o.actions.join(", ")}];return a`<${Te} page=${xe(e,"permissions")} columns=${t} empty=${"No role has a permission by topic filter. Grant one with meridian admin mqtt grant-permission."} />`}var fu=[J("Shard","index",""),J("Node","node",""),{title:"State",kind:"third",cell:e=>e.error?T("bad",e.error):T("good","Running")},fe("Connections","connections")];function $u({service:e}){let t=S(()=>ge(e,[]),[e],
A),n=t.data?.explanation?"One shard serves all clients. Add more with meridian admin mqtt set-shards.":"The service starts with its first client.";return a`
    <${v} of=${t} />
    ${t.data&&a`<${E} columns=${fu} rows=${t.data.shards??[]} empty=${n} />`}`}var hu=[{section:"",title:"Sessions",total:"sessions",View:ru},{section:"subscriptions",title:"Subscribers",View:lu},{section:"retained",title:"Retained",total:"retainedMessages",View:pu},{section:"permissions",title:"Filter permissions",View:mu},{section:"shards",title:"Shards",View:$u}],Oi=({namespace:e,query:t})=>a`<${Fn} service=${{protocol:"mqtt",namespace:e}} query=${t} sections=${hu} Item=${au} />`;function Mi(e,t){if(/^\.{0,2}$/.test(t))throw new Error(`The console cannot address the role \u201C${t}\u201D.`);return`${e}/permissions/${encodeURIComponent(t)}`}async function gu(e){let{namespace_auth:t,destination_auth:n}=(await h(e)).auth_policies,o=(s,r)=>Object.entries(s).map(([i,c])=>({role:i,actions:c,topic:r}));return[...o(t),...Object.keys(n).flatMap(s=>o(n[s],s))]}function Ci({base:e,name:t,grant:n,existing:o,isTopic:s,onClose:r}){let i=async l=>{let d=n?.role??String(l.get("role")).trim(),
u=l.getAll("action");if(!u.length)throw new Error("Select at least one permission.");let p=n?[]:o.find(f=>f.role===d)?.actions??[];await h(Mi(e,d),{method:"POST",body:[...new Set([...p,...u])]})},c=l=>a`
    <label class="check"><input type="checkbox" name="action" value=${l} defaultChecked=${n?.actions.includes(l)} />${l}</label>`;return a`
    <${Q} title="Permissions on ${t}" verb=${n?"Save":"Grant"} run=${i} onClose=${r}>
      <${q} label="Role" hint="The subject of the client's token, or the common name of its certificate.">
        <input name="role" defaultValue=${n?.role} readonly=${!!n} required ...${I} />
      <//>
      <div class="checks">${[...new Set(["produce","consume",...s?[]:["functions","sources","sinks","packages"],...n?.actions??[]])].map(c)}</div>
    <//>`}function bu({base:e,name:t,grant:{role:n,actions:o},onClose:s}){return a`
    <${F} title="Revoke permissions" verb="Revoke" name=${n} run=${async()=>{await h(Mi(e,n),{method:"DELETE"})}} onClose=${s}>
      <p>The role loses ${o.join(", ")} on <bdi>${t}</bdi>. Its producers and consumers are disconnected unless another grant covers them.</p>
    <//>`}function Ni({namespace:e,topic:t}){let n=`admin/v2/namespaces${W(e)}`,o=S(()=>gu(n),[e]),{dialog:s,open:r}=B(o.reload),i=o.data?.filter(p=>!t||[void 0,t,ne(t)].includes(p.topic)),c={base:t?`admin/v2/${L(t)}`:n,name:t?V(t)?.local:e,isTopic:!!t,existing:i?.filter(p=>p.topic===t)},l=p=>{if(p.topic===t)return a`<span class="tag own">this ${t?"topic":"namespace"}</span>`;let f=P(p.topic?"topic":"namespace",{name:p.topic??e,tab:"permissions"});return a`<a href=${f}>${p.topic?a`topic <bdi>${V(
p.topic)?.local}</bdi>`:"namespace"}</a>`},d=(p,f,m)=>a`<button aria-label="${f} ${p.role}" onClick=${()=>r(m,{...c,grant:p})}>${f}</button>`;return a`
    <${v} of=${o} />
    ${i&&a`
      <div class="grants"><${E} columns=${[{title:"Role",cell:p=>a`<bdi>${p.role}</bdi>`},{title:"Permissions",cell:p=>p.actions.join(", ")},{title:"Granted on",cell:l},{title:"Actions",kind:"actions",cell:p=>p.topic===t&&a`${d(p,"Revoke",bu)}${d(p,"Edit",Ci)}`}]} rows=${i} empty="No permissions are granted." /></div>
      <footer>
        <span class="dim">Super users and the tenant's admins need no grant. Grants apply only if authorization is enabled.</span>
        <button class="primary" onClick=${()=>r(Ci,c)}>Grant…</button>
      </footer>`}
    ${s}`}var Pi=({namespace:e})=>a`<${Ni} namespace=${e} />`;function Ai({topic:e}){let t=V(e);return a`<${Ni} namespace="${t?.tenant}/${t?.namespace}" topic=${e} />`}var be={example:"a duration such as 15 min, 12 h or 7 d",units:[["d",864e5,/^d(ays?)?$/],["h",36e5,/^h(ours?)?$/],["min",6e4,/^m(in(ute)?s?)?$/],["s",1e3,/^s(ec(ond)?s?)?$/],["ms",1,/^ms$/]]},Le={example:"a size such as 512 KiB, 100 MiB or 10 GiB",units:[["TiB",2**40,/^t(i?b)?$/],["GiB",2**30,/^g(i?b)?$/],["MiB",2**20,/^m(i?b)?$/],["KiB",2**10,/^k(i?b)?$/],["B",1,/^(b|bytes?)$/]]},Ce={example:"a whole number",units:[["",1,/^$/]]};function et(e,{units:t}){if(typeof e=="bigint")return`${e.toLocaleString(
"en-US")} ${t.at(-1)?.[0]}`.trim();let[n,o]=e&&t.find(([,s])=>e>=s&&e*2%s===0)||["",1];return`${String(e/o).replace(/\B(?=(\d{3})+$)/g,",")} ${n}`.trim()}function Ve(e,t,n=1){let o=e.trim().toLowerCase();if(o==="0")return 0;if(t===be&&/\d\s*M(?![a-zA-Z])/.test(e))throw new Error(`\u201C${e}\u201D is ambiguous: write min for minutes, or months as days, such as 30 d.`);let s=0,r=o.replace(/((?:[1-9]\d{0,2}(?:,\d{3})+|\d+)(?:\.\d+)?)\s*([a-z]*)\s*/gy,(i,c,l)=>{let d=t.units.find(([,,u])=>u.test(l))?.[1]??
NaN;return s+=s&&t!==be?NaN:Number(c.replaceAll(",",""))*d,""});if(!o||r||Number.isNaN(s)||t===Ce&&s%1)throw new Error(`\u201C${e}\u201D is not ${t.example}.`);if(s=Math.round(s),!Number.isSafeInteger(s))throw new Error(`\u201C${e}\u201D is too large.`);if(s%n)throw new Error(`\u201C${e}\u201D is not a multiple of ${et(n,t)}.`);return s/n}var[Ho,Li,yu]=[1e3,6e4,2**20],[Wn,Di,Ii,Vo]=[["unlimited",-1],["unlimited",0],["unlimited",-1,0],["never",0]],Jt=(e,t)=>({label:e,key:t,choices:[[!0,"enabled"],[!1,"disabled"]]}),Bi=(e,t)=>[{label:"Messages",key:e,scale:Ce,off:Ii},{label:"Bytes",key:t,scale:Le,off:Ii}],Wo=(e,t,n,o=n)=>({title:e,about:t,namespace:[n,o],topic:[n,n],isPerRegion:!0,fields:[...Bi("dispatchThrottlingRateInMsg","dispatchThrottlingRateInByte"),{label:"Period",key:"ratePeriodInSecond",scale:be,step:Ho}]}),Ri=(e,t,n)=>({title:e,
about:"Applies to the slowest subscription. It must be below the retention limit.",namespace:["backlogQuota","backlog_quota_map"],topic:["backlogQuota","backLogQuotaMap"],quota:t,deletesData:!0,fields:[n,{label:"When exceeded",key:"policy",choices:[["producer_request_hold","block producers"],["producer_exception","reject producers"],["consumer_backlog_eviction","drop the oldest messages"]]}],toBody:o=>({policy:o.policy,[String(n.key)]:o[String(n.key)]})}),Yt=(e,t,n,o)=>({title:e,about:t,namespace:n,
topic:o,fields:[{label:"Maximum",scale:Ce,off:Di}]}),_u=["BACKWARD","FORWARD","FULL"].flatMap(e=>[e,`${e}_TRANSITIVE`]),zo={Storage:[{title:"Retention",about:"Keeps acknowledged messages up to both limits. Set both to 0 to keep none.",namespace:["retention","retention_policies"],topic:["retention","retentionPolicies"],deletesData:!0,fields:[{label:"Time",key:"retentionTimeInMinutes",scale:be,step:Li,off:Wn},{label:"Size",key:"retentionSizeInMB",scale:Le,step:yu,off:Wn}]},{title:"Message TTL",about:"\
Unacknowledged messages expire after this time.",namespace:["messageTTL","message_ttl_in_seconds"],topic:["messageTTL","messageTTLInSeconds"],deletesData:!0,fields:[{label:"Expire after",scale:be,step:Ho,off:Vo}]},Ri("Backlog size quota","destination_storage",{label:"Size",key:"limitSize",scale:Le,off:Wn}),Ri("Backlog age quota","message_age",{label:"Age",key:"limitTime",scale:be,step:Ho,off:Wn}),{title:"Deduplication",about:"A message that its producer resends is stored once.",namespace:["dedup\
lication","deduplicationEnabled"],topic:["deduplicationEnabled","deduplicationEnabled"],fields:[Jt("State")]},{title:"Storage class",about:"The object store costs less than the disks, and a publish takes several hundred milliseconds.",namespace:["storageClass","storageClass"],topic:["storageClass","storageClass"],fields:[{label:"Class",choices:["disk","object"].map(e=>[e,e])}]},{title:"Write caching",about:"Messages are acknowledged before their fsync. A power loss can lose the newest ones.",namespace:[
"writeCaching","writeCaching"],fields:[Jt("State")]},{title:"Compaction threshold",about:"A topic is compacted when it has grown by this size.",namespace:["compactionThreshold","compaction_threshold"],topic:["compactionThreshold","compactionThreshold"],fields:[{label:"Size",scale:Le,off:Vo}]},{title:"Subscription expiry",about:"A subscription without consumers is deleted, with its backlog, after this time.",namespace:["subscriptionExpirationTime","subscription_expiration_time_minutes"],topic:["s\
ubscriptionExpirationTime","subscriptionExpirationTimeInMinutes"],deletesData:!0,fields:[{label:"Expire after",scale:be,step:Li,off:Vo}]}],Rates:[{title:"Publish rate",about:"Per second, for each topic or partition.",namespace:["publishRate","publishMaxMessageRate"],topic:["publishRate","publishRate"],isPerRegion:!0,fields:Bi("publishThrottlingRateInMsg","publishThrottlingRateInByte")},Wo("Dispatch rate","Delivery from each topic or partition to all consumers.","dispatchRate","topicDispatchRate"),
Wo("Subscription dispatch rate","Delivery to each subscription.","subscriptionDispatchRate"),Wo("Replication rate","Replication to each other region.","replicatorDispatchRate")],Limits:[Yt("Topics","Per namespace.",["maxTopicsPerNamespace","max_topics_per_namespace"]),Yt("Producers","Per topic or partition.",["maxProducersPerTopic","max_producers_per_topic"],["maxProducers","maxProducerPerTopic"]),Yt("Consumers","Per topic or partition.",["maxConsumersPerTopic","max_consumers_per_topic"],["maxCo\
nsumers","maxConsumerPerTopic"]),Yt("Subscriptions","Per topic.",["maxSubscriptionsPerTopic","max_subscriptions_per_topic"],["maxSubscriptionsPerTopic","maxSubscriptionsPerTopic"]),Yt("Unacknowledged messages","Per consumer of a shared subscription. Delivery pauses at this limit.",["maxUnackedMessagesPerConsumer","max_unacked_messages_per_consumer"],["maxUnackedMessagesOnConsumer","maxUnackedMessagesOnConsumer"]),{title:"Message size",about:"Larger messages are rejected. The region's limit alway\
s applies.",topic:["maxMessageSize","maxMessageSize"],fields:[{label:"Maximum",scale:Le,off:Di}]}],"Schemas and automatic creation":[{title:"Schema compatibility",about:"The check that a new schema version must pass.",namespace:["schemaCompatibilityStrategy","schema_compatibility_strategy"],topic:["schemaCompatibilityStrategy","schemaCompatibilityStrategy"],method:"PUT",unset:"UNDEFINED",fields:[{label:"Strategy",choices:[..._u,"ALWAYS_COMPATIBLE","ALWAYS_INCOMPATIBLE"].map(e=>[e,e])}]},{title:"\
Schema enforcement",about:"A topic that has a schema rejects producers without one.",namespace:["schemaValidationEnforced","schema_validation_enforced"],topic:["schemaValidationEnforced","schemaValidationEnforced"],unset:!1,fields:[Jt("State")]},{title:"Automatic topic creation",about:"The first producer or consumer creates its topic.",namespace:["autoTopicCreation","autoTopicCreationOverride"],fields:[Jt("State","allowAutoTopicCreation"),{label:"Partitions",key:"defaultNumPartitions",scale:Ce,off:[
"none",0]}],toBody:({allowAutoTopicCreation:e,defaultNumPartitions:t})=>({allowAutoTopicCreation:e,...t?{topicType:"partitioned",defaultNumPartitions:t}:{topicType:"non-partitioned"}})},{title:"Automatic subscription creation",about:"The first consumer creates its subscription.",namespace:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],topic:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],fields:[Jt("State","allowAutoSubscriptionCreation")]}]};function Hn({key:e,choices:t,
scale:n=Ce,step:o=1,off:s},r){let i=e?r?.[e]:r;return t?t.find(([c])=>c===i)?.[1]??String(i):s&&(!(i>=0)||s.includes(i))?s[0]:et(typeof i=="bigint"?i*BigInt(o):i*o,n)}function wu({label:e,choices:t,scale:n=Ce,step:o,off:s},r){if(t)return t.find(([,i])=>i===r)?.[0];if(s&&[s[0],"-1"].includes(r.trim().toLowerCase()))return s[1];try{return Ve(r,n,o)}catch(i){throw new Error(`${e}: ${i.message}`,{cause:i})}}function Ui({fields:e,toBody:t=r=>r},n,o,s){let r=e.map((i,c)=>{let d=n[c].trim()!==Hn(i,o)?void 0:
i.key?s?.[i.key]:s;return[i.key,d??wu(i,n[c])]});return t(e[0].key?{...s,...Object.fromEntries(r)}:r[0][1])}var Fi=Object.values(zo).flat(),Su={TOPIC:"topic",NAMESPACE:"namespace",BROKER:"region"},Zt=e=>h(e,{isExact:!0}),qi=(e,t,{quota:n})=>`${e}/${t}${n?`?backlogQuotaType=${n}`:""}`;async function ku(e,t,n){let o=`admin/v2/namespaces${W(e)}`,s=await Zt(o),r=Fi.map(async i=>{if(!i.namespace)return[];let{quota:c,isPerRegion:l,unset:d,namespace:[u,p]}=i,f=c||l?s[p]?.[c??t]:s[p],m=f!=null&&f!==d;if(!m&&!n.has(i)){let b=await Zt(`${o}/${c?"backlogQuotaMap":u}?applied=true`);n.set(i,c?b[c]:b)}let $=i.method??
(u==="compactionThreshold"?"PUT":"POST"),g=m?f:n.get(i);return[{policy:i,path:qi(o,u,i),method:$,value:g,source:m?"namespace":"region"}]});return(await Promise.all(r)).flat()}async function vu(e){let[t,n]=[`admin/v2/${L(e)}`,V(e)],[o,s,r]=await Promise.all([Zt(`${t}/policies?applied=true`),Zt(`${t}/backlogQuotaMap`),Zt(`admin/v2/namespaces${W(`${n?.tenant}/${n?.namespace}`)}/backlogQuotaMap`)]);return Fi.flatMap(i=>{if(!i.topic)return[];let{quota:c,method:l="POST",topic:[d,u]}=i,{value:p,source:f}=o[u],
m={policy:i,path:qi(t,d,i),method:l,value:p,source:Su[f]};return c?[{...m,value:p[c],source:s[c]?"topic":r[c]?"namespace":"region"}]:[m]})}function xu(e,t){let{label:n,choices:o,scale:s,off:r}=e,i=Hn(e,t);return a`
    <${q} label=${n} hint=${s&&`Enter ${s.example}${r?`, or \u201C${r[0]}\u201D`:""}.`}>
      ${o?a`<select name="field">${o.map(([,c])=>a`<option defaultSelected=${c===i}>${c}</option>`)}</select>`:a`<input name="field" defaultValue=${i} required ...${I} />`}
    <//>`}var ji=({deletesData:e})=>e&&a`<${O} tone="warn">The change applies immediately. A lower limit can delete stored messages.<//>`;function Tu({row:{policy:e,path:t,method:n,value:o},name:s,load:r,onClose:i}){let c=async l=>{let d=(await r()).find(u=>u.policy===e)?.value;await h(t,{method:n,body:Ui(e,l.getAll("field").map(String),o,d)})};return a`
    <${Q} title="${e.title} of ${s}" verb="Save" run=${c} onClose=${i}>
      <p>${e.about}</p>
      ${e.fields.map(l=>xu(l,o))}
      ${ji(e)}
    <//>`}function Eu({row:{policy:e,path:t,source:n},name:o,onClose:s}){return a`
    <${Q} title="Reset policy" verb="Reset" isDangerous run=${async()=>{await h(t,{method:"DELETE"})}} onClose=${s}>
      <p>This removes <strong>${e.title}</strong> from <bdi>${o}</bdi>, which then inherits the value of
        ${n==="topic"?" its namespace or region":" the region"}.</p>
      ${ji(e)}
    <//>`}var Ou=({policy:{fields:e},value:t})=>e.map(n=>a`<div>${e.length>1&&a`<span class="dim">${n.label}: </span>`}${Hn(n,t)}</div>`);function Vi({level:e,name:t,load:n}){let o=S(n,[t]),{dialog:s,open:r}=B(o.reload),i=(d,u,p)=>a`<button aria-label="${u} ${d.policy.title}" onClick=${()=>r(p,{row:d,name:t,load:n})}>${u}</button>`,c=d=>[{title:d,cell:({policy:u})=>a`<strong>${u.title}</strong><p class="dim extra">${u.about}</p>`},{title:"Value",cell:Ou},{title:"Source",cell:({source:u})=>u===e?
a`<span class="tag own">this ${e}</span>`:a`<span class="dim">${u==="region"?"region default":u}</span>`},{title:"Actions",kind:"actions",cell:u=>a`${u.source===e&&i(u,"Reset",Eu)}${i(u,"Edit",Tu)}`}],l=([d,u])=>a`<${E} columns=${c(d)} rows=${o.data?.filter(p=>u.includes(p.policy))} />`;return a`
    <${v} of=${o} />
    ${o.data&&a`<div class="policies">${Object.entries(zo).map(l)}</div>`}
    ${s}`}function Wi({caller:e,namespace:t}){let n=Y(new Map).current;return a`<${Vi} level="namespace" name=${t} load=${()=>ku(t,e.region,n)} />`}var Hi=({topic:e})=>a`<${Vi} level="topic" name=${V(ne(e))?.local} load=${()=>vu(e)} />`;var zi=50,Gi=new Map([["","All, by name"],["favourites","Favourites"],["backlog","Largest backlog"],["rateIn","Highest rate in"],["rateOut","Highest rate out"],["stored","Largest storage"]]),Qi=["backlog","rateIn","rateOut","producers","consumers","subscriptions","stored"];function Go(e){let t=`favourites.${e.role??""}`,n=()=>ct.get(t).split(`
`).filter(V),[o,s]=x(n),r=c=>{let l=n().filter(d=>d!==c);ct.set(t,(o.includes(c)?l:[...l,c].sort()).join(`
`)),s(n())};return{names:o,star:c=>a`<button class="star" aria-label="Favourite ${c}" aria-pressed=${o.includes(c)}
    onClick=${()=>r(c)}>${o.includes(c)?"\u2605":"\u2606"}</button>`}}var St=e=>t=>t.sum?e(t.sum):a`<span class="dim" title="Not loaded">–</span>`,Cu=(e,t)=>[{title:"Topic",kind:"wide",cell:n=>a`${e(n.name)}${me(n.name,t)}
      ${n.partitions?a` <span class="tag">${M(n.partitions,"partition")}</span>`:null}
      ${n.sum?.held?a` ${T("warn","Publishing blocked")}`:null}`},{title:"Backlog",kind:"number",cell:St(n=>a`<span class=${n.backlog?"strong":"dim"}>${y(n.backlog)}</span>`)},{title:"Slowest subscription",kind:"extra name",cell:n=>n.sum?.slowest?.[1]},{title:"In/s",kind:"number",cell:St(n=>U(n.rateIn))},{title:"Out/s",kind:"number extra",cell:St(n=>U(n.rateOut))},{title:"Producers",kind:"number extra",cell:St(n=>y(n.producers))},{title:"Consumers",kind:"number extra",cell:St(n=>y(n.consumers))},
{title:"Storage",kind:"number extra",cell:St(n=>N(n.stored))}];async function Mu(e,t){let{sums:n,...o}=await Ut(e,t.map(s=>s.name));return{...o,rows:t.map(s=>({...s,sum:n.get(s.name)}))}}async function Nu(e,t,n){let{byNode:o,gaps:s}=await ve(e,String(new URLSearchParams({rank:t,search:n,limit:`${zi}`})));return{gaps:s,rows:await Er(e,o,t,zi)}}function Pu(){let e=de(t=>location.hash=P("topic",{name:String(t.get("name")).trim()}));return a`
    <${X} title="Topics" />
    <${O} tone="idle">Your role has no permissions on a tenant or namespace. Enter the name of a topic that it may access.<//>
    <form class="tools" onSubmit=${e}>
      <input name="name" aria-label="Topic" placeholder="tenant/namespace/topic" required /><button class="primary">Open</button>
    </form>`}function Qo({caller:e,scope:t,query:n,isTab:o}){let[s,r]=[n.get("search")??"",n.get("after")??""],i=Gi.has(n.get("order")??"")?n.get("order")??"":"",c=Go(e),l=Y(new Map).current,d=`${re}/topics${W(t)}?${new URLSearchParams({search:s,after:r})}`,u=S(async()=>i?null:h(d),[d,i]),p=c.names.filter(Z=>Z.includes(t&&`//${t}/`)&&Z.toLowerCase().includes(s.trim().toLowerCase())),f=i==="favourites"?p.map(Z=>({name:Z})):u.data?.topics,$=S(async()=>f?Mu(t,f):i?Nu(t,i,s):void 0,[t,i,s,f],ie),g=$.
data?.rows,b=S(async()=>o?null:qe(t),[t,u.data?.topics.length],A),k=()=>{let Z=u.data.topics.at(-1).name;l.set(Z,r),D({after:Z})},w=()=>[["topic",...Qi],...(g??[]).map(Z=>[Z.name,...Qi.map($e=>Z.sum?.[$e])])],_=i==="favourites"?"No favourites: click the star beside a topic.":i?"This value is zero for all loaded topics.":"No topics yet.",C=a`
    <${we} label="Search topics" value=${s} />
    <select aria-label="Show" value=${i} onChange=${R(Z=>D({order:Z,after:""}))}>
      ${[...Gi].map(([Z,$e])=>a`<option value=${Z}>${$e}</option>`)}
    </select>
    <${Se} name="topics" rows=${w} />`,ue=a`<${v} of=${{...$,error:u.error??$.error}} />`,se=a`
    ${g&&a`<${E} columns=${Cu(c.star,o)} rows=${g} id=${Z=>Z.name}
      empty=${s?a`No topic matches “<bdi>${s}</bdi>”.`:_} />`}
    <footer>
      <span class="dim">Backlogs count entries. Rates are one-minute averages. A dash means that the topic is not loaded.</span>
      ${!i&&a`
        <button disabled=${!r} onClick=${()=>D({after:l.get(r)??""})}>${!r||l.has(r)?"Previous":"First"}</button>
        <button disabled=${!u.data?.hasMore} onClick=${k}>Next</button>`}
    </footer>`;return o?a`<header><div class="tools">${C}</div></header>${ue}${se}`:a`
    <${X} title="Topics" about=${b.data?M(b.data.total,"topic"):"\xA0"}>
      ${C}
      <${Vn} caller=${e} scope=${t} />
      <${jn} caller=${e} scope=${t} />
    <//>
    ${ue}
    <section class="panel" hidden=${!g&&!r}>${se}</section>`}var Ki=e=>e.scope===void 0?a`<${Pu} />`:a`<${Qo} ...${e} />`;var Au=({caller:e,namespace:t,query:n})=>a`<${Qo} caller=${e} scope=${t} query=${n} isTab />`,Lu=({namespace:e,query:t})=>a`<${Nn} scope=${e} query=${t} isTab />`;async function Iu(e){let[{byNode:t,gaps:n},o]=await Promise.all([ve(e,""),qe(e)]);return{gaps:n,topicCount:o.total,total:pt([...t.values()].map(s=>s.total))}}var Ru=e=>Promise.all([h(`admin/v2/namespaces${W(e)}/replication`),h(`admin/v2/meridian/geo/homes${W(e)}`)]),Du=({regions:e,primary:t})=>a`
  <section class="panel facts" aria-label="Replication">
    <p><span class="dim">Regions</span> ${e.join(", ")}${e.length<2&&" (not replicated)"}</p>
    ${(e.length>1||t.home)&&a`<p><span class="dim">Primary region</span> ${On(t)}</p>`}
    ${t.changed_ms&&a`<p><span class="dim">Last changed</span> ${te(t.changed_ms)}${t.by&&` by ${t.by}`}</p>`}
    ${e.length>1&&a`<a href=${P("regions")}>Replication status</a>`}
  </section>`;function Bu({namespace:e,isAdmin:t}){let n=S(()=>Iu(e),[e],ie),o=S(async()=>t?Ru(e):null,[e],A),[s,r]=o.data??[];return n.data?a`
    <${v} of=${{data:{},error:n.error??o.error}} />
    <${Cn} ...${n.data} />
    ${s&&a`<${Du} regions=${s} primary=${r} />`}`:null}var Uu=[{tab:"",title:"Topics",Tab:Au},{tab:"subscriptions",title:"Subscriptions",Tab:Lu},{tab:"groups",title:"Kafka groups",Tab:xi},{tab:"mqtt",title:"MQTT",Tab:Oi,adminOnly:!0},{tab:"amqp",title:"AMQP",Tab:hi,adminOnly:!0},{tab:"functions",title:"Functions",Tab:Gr},{tab:"connectors",title:"Connectors",Tab:Qr},{tab:"policies",title:"Policies",Tab:Wi,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:Pi,adminOnly:!0},{tab:"acls",title:"\
ACLs",Tab:ui,adminOnly:!0}];function Xi({caller:e,query:t}){let n=t.get("name")??"";if(!/^[^/]*[^/.][^/]*\/[^/]*[^/.][^/]*$/.test(n))return a`<${O} tone="bad">“${n}” is not a namespace name: use tenant/namespace.<//>`;let[o]=n.split("/"),s=e.isOperator||e.tenants.includes(o),r=Uu.filter(l=>s||!l.adminOnly),i=r.find(l=>l.tab===t.get("tab"))??r[0],c=s?a`<a href=${P("tenant",{name:o})}>${o}</a>`:o;return a`
    <${X} title=${n} about=${a`Namespace of tenant ${c}`}>
      <${jn} caller=${e} scope=${n} />
    <//>
    <${Bu} namespace=${n} isAdmin=${s} />
    <section class="panel">
      <${Oe} label="Namespace sections" view="namespace" name=${n} tabs=${r} shown=${i.tab} />
      <${i.Tab} caller=${e} namespace=${n} query=${t} />
    </section>
    ${!i.tab&&a`<${je} scope=${n} />`}`}var zn=(e,t)=>e?.limit?ft(e.usage,e.limit,`${t(e.usage)} of ${t(e.limit)}`):"",Fu=({shards:e})=>e?.length?` on ${e.filter(t=>t.bundles).length} of ${e.length} shards`:"",qu=[{title:"Node",cell:e=>a`<strong>${e.id}</strong> <span class="dim extra">${e.httpUrl.replace(/^\w+:\/\//,"")}</span> ${e.zone&&a`<span class="tag">${e.zone}</span>`} ${e.role&&e.role!=="all"&&a`<span class="tag">${e.role}</span>`}`},{title:"State",cell:e=>e.up?e.draining?T("warn","Draining"):T("good","Up"):T("bad","Down")},{
title:"Raft role",kind:"extra",cell:e=>e.metadata==="none"?"":e.metadata},{title:"Disk",cell:e=>zn(e.health?.disk,N)},{title:"Memory",kind:"extra",cell:e=>zn(e.health?.memory,N)},{title:"CPU cores",kind:"extra",cell:e=>zn(e.health?.cpu,U)},{title:"Bundles",kind:"number extra",cell:e=>y(e.bundles)+Fu(e)},{title:"Topics",kind:"number extra",cell:e=>e.health&&y(e.health.topics)},{title:"Connections",kind:"number extra",cell:e=>e.health&&y(e.health.connections)},{title:"Version",kind:"extra",cell:e=>e.
health?.version}],ju=[{title:"Node",cell:e=>a`<strong>${e.node}</strong>`},{title:"Directory",kind:"wide",cell:e=>e.path},{title:"ID",kind:"extra",cell:e=>e.id},{title:"State",cell:e=>({online:T("good","Online"),full:T("warn","Full"),failed:T("bad","Failed")})[e.state]},{title:"Space",cell:e=>zn({usage:e.sizeBytes-e.freeBytes,limit:e.sizeBytes},N)},{title:"Ledgers",kind:"number extra",cell:e=>y(e.ledgers)}],Vu=[["underReplicated","warn","Under-replicated ledgers"],["entriesBelowAckQuorum","bad",
"Entries with fewer replicas than the ack quorum"],["withoutCopies","bad","Ledgers with entries that have no replica"],["inLimbo","warn","Ledgers in limbo (a node may be missing entries)"],["failedRepairs","warn","Failed repairs since the nodes started"],["repaired","good","Ledgers repaired since the nodes started"]];function Ji(){let e=S(Tn,[],A),{rows:t,ledgers:n}=e.data??{},o=(t??[]).flatMap(r=>(r.health?.disks??[]).map(i=>({...i,node:r.id}))),s=[{title:"Metric",kind:"wide",cell:([,,r])=>r},{
title:"Count",kind:"number",cell:([r,i])=>n?.(r)?T(i,y(n(r))):"0"}];return a`
    <${X} title="Nodes" about=${t&&`${t.filter(r=>r.up).length} of ${M(t.length,"node")} up`} />
    <${v} of=${e} />
    ${t&&a`
      <${j} title="Nodes and disks"><${E} columns=${qu} rows=${t} /><//>
      ${o.some(r=>r.id)&&a`<${j} title="Log directories"><${E} columns=${ju} rows=${o} /><//>`}
      <${j} title="Ledgers">
        <${E} columns=${s} rows=${Vu} />
        <footer><span class="dim">A topic's Ledgers tab lists its ledgers and the nodes that store them.</span></footer>
      <//>`}`}var Wu=92,en=e=>e.isWell?e.connection.isUp?"good":"idle":"bad",Ko=({lag:e})=>e.messages?`${M(e.messages,"message")}, ${G(e.ageMs)}`:"None";function Hu({connection:e,isWell:t}){return e.isUp?t?"Connected":"Stalled":t?"Idle":"Disconnected"}var zu=({connection:e,rateTo:t,rateFrom:n})=>e.isUp?`\u2192 ${U(t)}/s  \u2190 ${U(n)}/s`:"No connection";function Gn({own:e,links:t}){let n=r=>100*(r+.5)/t.length,o=(r,i)=>({left:`${r}%`,top:`${i}%`}),s=t.map((r,i)=>a`
      <div class="label" style=${o(t.length>1?56:50,n(i))}>
        <strong>${r.lag.messages?Ko(r):"No backlog"}</strong>
        <span class="dim">${zu(r)}</span>
      </div>
      <div class="place ${en(r)}" style=${o(86,n(i))}>
        <strong>${r.name}</strong><span class="state ${en(r)}">${Hu(r)}</span>
      </div>`);return a`
    <div class="map" role="group" aria-label="Map of regions">
      <div style=${{height:`${Math.max(1,t.length)*Wu}px`}}>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          ${t.map((r,i)=>a`<path class=${en(r)} d="M14,50 H20 C32,50 28,${n(i)} 42,${n(i)} H86" />`)}
        </svg>
        <div class="place own" style=${o(t.length?14:50,50)}><strong>${e}</strong><span class="dim">This region</span></div>
        ${s}
      </div>
    </div>`}var Gu=8,Qu=.9,Ku=[{title:"Topic",kind:"wide",cell:e=>me(e.topic)},{title:"Subscription",kind:"name",cell:e=>e.name},{title:"Consumers",kind:"number extra",cell:e=>y(e.consumers)},{title:"Backlog",kind:"number",cell:e=>y(e.backlog)}];async function Xu(e){let[{byNode:t,gaps:n},o,s]=await Promise.all([ve(e,""),gt(e,Gu),qe(e)]),r=[...t.values()];return{gaps:n.length?n:o.gaps,topicCount:s.total,total:pt(r.map(i=>i.total)),throttled:[...new Set(r.flatMap(i=>i.throttled))],slowest:o.rows.filter(i=>i.backlog)}}
function Ju({total:e,throttled:t},n,o){let s=[];for(let{id:l,up:d,health:u}of o?.rows??[]){let p=u?.disk?u.disk.usage/u.disk.limit:0;d||s.push(["bad",`Node ${l} is down.`,"nodes"]),p>=Qu&&s.push(["warn",`The disk of node ${l} is ${y(p*100)} % full.`,"nodes"]);for(let f of u?.disks??[])f.state==="failed"&&s.push(["bad",`The disk at ${f.path} of node ${l} has failed.`,"nodes"]),f.state==="full"&&f.id&&s.push(["warn",`The disk at ${f.path} of node ${l} is full.`,"nodes"])}let[r,i]=[o?.ledgers("with\
outCopies"),o?.ledgers("underReplicated")];r&&s.push(["bad",`${M(r,"ledger")} with entries that have no replica.`,"nodes"]),i&&s.push(["warn",`${M(i,"under-replicated ledger")}.`,"nodes"]);for(let l of n?.links??[])l.isWell||s.push(["bad",`Region ${l.name}: ${l.state}.`,"regions"]);e.held&&s.push(["warn",`Publishing is blocked on ${M(e.held,"topic or partition","topics or partitions")}.`,"topics"]);let c=`${t.slice(0,5).join(", ")}${t.length>5?", \u2026":""}`;return c&&s.push(["warn",`${M(t.length,
"tenant is","tenants are")} throttled: ${c}.`,"tenants"]),s}function Yi({caller:e,scope:t}){let n=S(()=>Xu(t),[t],ie),o=S(async()=>t.includes("/")?null:Ft(t),[t],A),s=S(async()=>t?null:Tn(),[t],A);if(!n.data)return a`<${X} title="Overview" /><${v} of=${n} />`;let{total:r,topicCount:i,slowest:c,gaps:l}=n.data,d=Ju(n.data,o.data,s.data),u=[n,o,s].every(f=>f.data!==void 0&&!f.error)&&!l.length,p=s.data?.rows.filter(f=>f.up).length;return a`
    <${X} title="Overview" about="${t&&`${t} in `}${t?"region":"Region"} ${e.region}, Meridian ${e.version}">
      ${u&&!d.length&&T("good","Healthy")}
    <//>
    <${v} of=${{...n,error:n.error??o.error??s.error}} />
    ${d.map(([f,m,$])=>a`<${O} tone=${f}>${m} <a href=${P($)}>See ${$}</a><//>`)}
    <div class="tiles">
      <${H} label="Topics" value=${y(i)} about="${y(r.loaded)} loaded" />
      <${H} label="Producers" value=${y(r.producers)} />
      <${H} label="Consumers" value=${y(r.consumers)} about=${M(r.subscriptions,"subscription")} />
      <${H} label="Storage" value=${N(r.stored)} about="in loaded topics" />
      ${s.data&&a`<${H} label="Nodes up" value="${p} of ${s.data.rows.length}" />`}
      ${o.data?.links.length?a`<${H} label="Replication backlog" value=${y(o.data.unreplicated.messages)} about="RPO ${G(o.data.unreplicated.ageMs)}" />`:null}
    </div>
    <${je} scope=${t} />
    <div class="columns">
      <${j} title="Largest backlogs" tools=${a`<a href=${P("subscriptions")}>All subscriptions</a>`}>
        <${E} columns=${Ku} rows=${c} id=${ht} empty="No subscription has a backlog." />
      <//>
      ${o.data?.links.length?a`
        <${j} title="Regions" tools=${a`<a href=${P("regions")}>Details</a>`}>
          <${Gn} own=${e.region} links=${o.data.links} />
        <//>`:null}
    </div>`}var Xo={starting:{tone:"warn",label:"Starts when a majority confirms it"},on:{tone:"good",label:"On"},pausing:{tone:"warn",label:"Pauses when a majority confirms it"},paused:{tone:"idle",label:"Paused"}};function Zi({timeout_ms:e,max_loss_s:t,voters:n}){let o=t?`largest loss ${t} s`:"no loss limit";return`Time-out ${e/1e3} s, ${o}, voters ${n.join(", ")}`}function Yu({state:e,voters:t,standbys:n},o){let s=`${o} may not be elected`,r=n[o];return e==="paused"||e==="pausing"?{tone:"idle",label:s,reason:"\
the automatic failover is paused"}:r?.state==="barred"?{tone:"bad",label:`${s}, and receipts do not wait for it`,reason:r.reason}:e==="starting"?{tone:"warn",label:s,reason:"no majority of the voters has confirmed the primary region yet"}:t.includes(o)?r?.state==="eligible"?{tone:"good",label:`${o} may be elected`}:{tone:"warn",label:s,reason:r?.reason??"it has not caught up with this primary region yet"}:{tone:"warn",label:s,reason:"it is not a voter: run `meridian geo protect --auto-failover` \
again"}}var ea=({regions:e,home:t},n)=>e.filter(o=>o!==t?.home).map(o=>Yu(n,o)),ta=({from:e,to:t,at_ms:n,silent_ms:o,votes:s})=>`${t} was elected ${te(n)} by ${s.join(", ")}, after ${e} was silent for ${G(o)}`;var na=({what:e,advice:t})=>`Blocked: ${e}. Remedy: ${t}.`;function oa({namespace:{name:e,regions:t,home:n},own:o,onClose:s}){let[r,i]=x(t.find(b=>b!==(n?.home??o))??o),[c,l]=x(!1),d=b=>h("ui/api/switchover",{method:"POST",body:{namespace:e,to:r,redeliver:c,...b}}),u=S(()=>d({dryRun:!0}),[r,c]),p=async()=>{let{outcome:b,obstacle:k,pauseMs:w=0,redelivered:_=0}=await d({dryRun:!1});if(k)throw new Error(`${e} was not switched over. ${na(k)}`);if(b==="there")return`${r} was already the primary regio\
n of ${e}.`;let C=_?` ${M(_,"message")} will be redelivered.`:"";return`${r} is now the primary region of ${e}. It was unavailable for ${G(w)}.${C}`},{outcome:f,steps:m=[],obstacle:$,obstacles:g=$?[$]:[]}=u.data??{};return a`
    <${F} title="Switch over ${e}" verb="Switch over" name=${e} isReady=${f==="would"} run=${p} onClose=${s}>
      <label>New primary region
        <select value=${r} onChange=${R(i)}>${t.map(b=>a`<option value=${b}>${b}</option>`)}</select>
      </label>
      <label class="check"><input type="checkbox" checked=${c} onChange=${()=>l(!c)} />
        Do not wait for unacknowledged messages; they are redelivered (--redeliver)</label>
      <section class="plan" aria-label="Dry run">
        <header><h3>Dry run: nothing is changed yet</h3><button type="button" onClick=${u.reload}>Refresh</button></header>
        <${v} of=${u} />
        ${f==="there"&&a`<p>${r} is already the primary region.</p>`}
        <ol>${m.map(b=>a`<li>${b}</li>`)}</ol>
        ${g.map(b=>a`<${O} tone="warn">${na(b)}<//>`)}
      </section>
    <//>`}function Zu({connection:e}){let t=e.gateways?.map(({node:n,isUp:o})=>`node ${n}${o?"":" (not connected)"}`);return t&&a`<p class="dim">Gateways: ${t.join(", ")}</p>`}var ed=[{title:"To region",kind:"strong",cell:e=>e.name},{title:"State",kind:"wide",cell:e=>a`${T(en(e),e.state)}${e.advice&&a`<p class="dim">${e.advice}</p>`}${Zu(e)}`},{title:"Replication backlog",kind:"number extra",cell:Ko},{title:"Bytes",kind:"number extra",cell:e=>N(e.lag.bytes)}],td=[{title:"Topic",kind:"wide",cell:e=>a`${me(
e.name)}${e.trouble&&a`<p class="dim">${e.trouble}</p>`}`},{title:"To region",cell:e=>e.region},{title:"Messages",kind:"number",cell:e=>y(e.messages)},{title:"Age",kind:"number extra",cell:e=>G(e.ageMs)}];function nd({home:e,obstacles:t={}}){let n=Object.entries(t).map(([o,s])=>{let r=s.every(({severity:c})=>c==="notice"),i=s.map(({what:c,remedy:l})=>a`<p class="dim">${c}: ${l}</p>`);return a`<div>${r?T("good",`${o}: no known obstacle`):T("warn",`${o}: not ready`)}${i}</div>`});return a`${n}<p class="dim">${e?.
protected?"Protected":"Not protected"}</p>`}var od=[{title:"Namespace",cell:e=>qt(e.name)},{title:"State",kind:"third",cell:({auto:e,isFenced:t})=>a`
      ${T(Xo[e.state].tone,Xo[e.state].label)}<p class="dim">${Zi(e)}</p>
      ${t&&a`${T("bad","This node is fenced")}<p class="dim">It has no lease from a majority of the voters, so it does not serve this namespace.</p>`}`},{title:"Standby regions",kind:"third",cell:e=>ea(e,e.auto).map(({tone:t,label:n,reason:o})=>a`<div>${T(t,n)}${o&&a`<p class="dim">${o}</p>`}</div>`)},{title:"Last election",kind:"third",cell:({auto:{last_election:e}})=>e?a`${ta(e)}<p class="dim">${oe(e.at_ms)}</p>`:a`<span class="dim">None</span>`}];function sa({caller:e,scope:t,query:n}){let o=n.
get("search")??"",s=S(()=>Ft(t),[t],ie),r=S(async()=>o?Ft(t,o):null,[t,o],ie),[i,c]=x(null),l=a`<${X} title="Regions" about="Replication from ${e.region} to other regions. For the opposite direction, open that region's console." />`;if(!s.data)return a`${l}<${v} of=${s} />`;let{links:d,unreplicated:u,localNamespaces:p}=s.data,{namespaces:f,hasMore:m}=r.data??s.data,$=d.flatMap(_=>_.laggingTopics.map(C=>({...C,region:_.name}))),g=f.flatMap(_=>_.home?.auto_failover?{..._,auto:_.home.auto_failover}:
[]),b=[{title:"Namespace",kind:"wide",cell:_=>qt(_.name)},{title:"Regions",kind:"extra",cell:_=>_.regions.join(", ")},{title:"Primary region",cell:_=>On(_.home)},{title:"Standby regions",kind:"wide",cell:nd},{title:"Last changed",kind:"extra",cell:({home:_})=>_?.changed_ms&&`${te(_.changed_ms)}${_.by?` by ${_.by}`:""}`}],k=_=>a`<button aria-label="Switch over ${_.name}" onClick=${()=>c(_)}>Switch over…</button>`;e.isOperator&&b.push({title:"Actions",kind:"actions",cell:k});let w=u.messages?`${M(
u.messages,"message")} would be lost`:"no messages would be lost";return a`
    ${l}<${v} of=${s} />
    ${d.length>0&&a`<${O} tone=${u.messages&&d.some(_=>!_.isWell)?"warn":"idle"}>
      <strong>RPO ${G(u.ageMs)}.</strong> If ${e.region} failed now, ${w}.${p>0&&` This excludes ${M(p,"namespace")} without replication.`}<//>`}
    <${j} title="Links">
      <${Gn} own=${e.region} links=${d} />
      <${E} columns=${ed} rows=${d} empty=${a`No other region is registered: see <code>meridian admin clusters create</code>.`} />
    <//>
    <${j} title="Replicated namespaces" tools=${a`<${we} label="Search namespaces" value=${o} />`}>
      <${E} columns=${b} rows=${f} id=${_=>_.name} empty=${o?"No namespace matches.":"No namespace is replicated."} />
      ${m&&a`<footer><span class="dim">Showing the first ${f.length}. Search to see the others.</span></footer>`}
    <//>
    ${g.length>0&&a`<${j} title="Automatic failover">
      <${E} columns=${od} rows=${g} id=${_=>_.name} />
    <//>`}
    ${$.length>0&&a`<${j} title="Largest replication backlogs">
      <${E} columns=${td} rows=${$.sort((_,C)=>C.messages-_.messages)} />
    <//>`}
    ${i&&a`<${oa} namespace=${i} own=${e.region} onClose=${()=>c(null)} />`}`}var sd=1e3,ra=500,rd=31e4,ia=e=>e&&typeof e=="object"?kn(e):e;function id(e){if(e===null)return a`<span class="dim">NULL</span>`;let t=String(ia(e));return t.length>ra?`${t.slice(0,ra)}\u2026`:t}function ad({columns:e,rows:t,truncated:n,elapsedMs:o,warnings:s}){let r=e.map(({name:l,type:d},u)=>({title:l,kind:/^(smallint|integer|bigint|real|double|numeric)/.test(d)?"number":void 0,cell:p=>id(p[u])})),i=()=>[e.map(l=>l.name),...t.map(l=>l.map(ia))],c=a`<span class="dim">${M(t.length,"row")} in ${y(
o)} ms</span><${Se} name="query" rows=${i} />`;return a`
    <${j} title="Result" tools=${c}>
      ${s?.map(l=>a`<${O} tone="warn">${l}<//>`)}
      ${n&&a`<${O} tone="warn">These are the first ${y(t.length)} rows. Use <code>meridian sql</code> for more.<//>`}
      <${E} columns=${r} rows=${t} empty="No rows." />
    <//>`}function cd(e){e.key==="Enter"&&(e.ctrlKey||e.metaKey)&&e.currentTarget.requestSubmit()}function aa({scope:e,query:t}){let[{isBusy:n,result:o,error:s},r]=x({}),i=Y(new AbortController),c=()=>i.current.abort();le(()=>c,[]);let l=de(async u=>{if(n)return;let[p,f]=[String(u.get("statement")),String(u.get("namespace")).trim()];D({statement:p,namespace:f}),r({isBusy:!0});let{signal:m}=i.current=new AbortController,$={query:p,namespace:f,maxRows:sd};try{r({result:await h("admin/v2/sql",{method:"\
POST",body:$,timeMs:rd,isExact:!0,signal:m})})}catch(g){r(m.aborted?{}:{error:ae(g)})}}),d=t.get("namespace")??(e?.includes("/")?e:`${e||"public"}/default`);return a`
    <${X} title="SQL" about="Read-only queries over the topics that you may consume. Ctrl+Enter runs the statement." />
    <section class="panel">
      <form class="filters" onSubmit=${l} onKeyDown=${cd}>
        <textarea name="statement" aria-label="Statement" rows="6" required ...${I} defaultValue=${t.get("statement")??"show tables"}></textarea>
        <label>Default namespace<input name="namespace" required ...${I} defaultValue=${d} /></label>
        <button class="primary" disabled=${n}>${n?"Running\u2026":"Run"}</button>
        ${n&&a`<button type="button" onClick=${c}>Cancel</button>`}
      </form>
    </section>
    ${s&&a`<${O} tone="bad"><p class="output">${s}</p><//>`}
    ${o&&a`<${ad} ...${o} />`}`}var ld=20,da=15e3,ca="time node result role original claimed peer operation object request code reason repeated".split(" "),la=e=>a`<bdi>${e.original??e.role??e.claimed??"\u2013"}</bdi>`,ua=e=>oe(Date.parse(e.time)).slice(0,19),ud=[{title:"Time",kind:"extra",cell:ua},{title:"Operation",kind:"wide",cell:e=>a`
      <strong>${e.operation??"Login"}</strong> <bdi>${e.object}</bdi>
      <p class="dim"><bdi>${e.reason??e.request}</bdi></p>
      <p class="phone dim">${ua(e)} ${la(e)}</p>`},{title:"Caller",kind:"extra",cell:e=>a`${la(e)}<p class="dim">${e.peer}</p>`},{title:"Result",cell:({result:e,repeated:t})=>T(e==="allowed"?"good":"bad",t?`${e} \xD7${y(t)}`:e)}];function pa({path:e}){let[{kind:t,cursors:n},o]=x({kind:"",cursors:[""]}),s=`${e}/audit?limit=${ld}&kind=${t}&before=${n[0]}`,r=S(()=>h(s),[s],n[0]?void 0:da),{events:i=[],hasMore:c,gaps:l}=r.data??{},d=a`
    <select aria-label="Kind of event" value=${t} onChange=${R(u=>o({kind:u,cursors:[""]}))}>
      <option value="">All events</option><option value="changes">Changes</option><option value="refusals">Refusals</option>
    </select>
    <${Se} name="audit" rows=${()=>[ca,...i.map(u=>ca.map(p=>u[p]))]} />`;return a`
    <${j} title="Audit log" tools=${d}>
      <${v} of=${{data:r.data&&{},error:r.error}} />
      ${l?.map(u=>a`<${O} tone="warn">The events of node ${u.node} are missing: ${u.reason}.<//>`)}
      ${r.data&&a`<${E} columns=${ud} rows=${i} empty="No events." />`}
      <footer>
        <span class="dim">Newest first</span>
        <button disabled=${!n[0]} onClick=${()=>o({kind:t,cursors:n.slice(1)})}>Newer</button>
        <button disabled=${!c} onClick=${()=>o({kind:t,cursors:[i[i.length-1].id,...n]})}>Older</button>
      </footer>
    <//>`}var dd=[{title:"Series",kind:"wide",cell:e=>a`<strong>${e[1]}</strong><p class="dim"><bdi>${e[2]}</bdi></p>`},{title:"Value",kind:"number",cell:e=>U(Number(e[3]))}];function ma({path:e}){let[t,n]=x(""),s=S(async()=>{let c=String(await h(`${e}/metrics`,{isText:!0}));return{gaps:[...c.matchAll(/^# Node (\d+) is missing: (.*)$/gm)].map(([,u,p])=>({node:Number(u),reason:`Reason: ${p}.`})),series:[...c.matchAll(/^(\w+)\{(.*)\} (\S+)$/gm)]}},[e],da),r=s.data?.series.filter(([c])=>c.includes(
t.trim())),i=a`<input class="filter" aria-label="Filter" placeholder="Name or label contains" ...${I} value=${t} onInput=${R(n)} />`;return a`
    <${j} title="Metrics" tools=${i}>
      <${v} of=${s} />
      ${r&&a`<${E} columns=${dd} rows=${r} empty="No series match." />`}
      <footer><span class="dim">Prometheus can scrape <code>/${e}/metrics</code> with an admin's credentials.</span></footer>
    <//>`}var Qn=[{key:"publishMessages",title:"Publish messages",scale:Ce},{key:"publishBytes",title:"Publish bytes",scale:Le},{key:"dispatchMessages",title:"Dispatch messages",scale:Ce},{key:"dispatchBytes",title:"Dispatch bytes",scale:Le}],Jo=(e,{key:t,scale:n})=>t in e?et(e[t],n):"";function fa({path:e,role:t,rates:n={},onClose:o}){let s=async i=>{let c=u=>String(i.get(u)).trim(),l=Qn.filter(u=>c(u.key)!==Jo(n,u));if(!t&&!l.length)throw new Error("Enter at least one rate.");let d=l.map(({key:u,scale:p})=>[
u,c(u)?Ve(c(u),p):null]);await h(e,{method:"POST",body:{[t??c("role")]:Object.fromEntries(d)}})},r=i=>a`<${q} label=${i.title}><input name=${i.key} defaultValue=${Jo(n,i)} ...${I} /><//>`;return a`
    <${Q} title="Quota of a role" verb="Save" run=${s} onClose=${o}>
      <${q} label="Role" hint="* sets the default for each role.">
        <input name="role" defaultValue=${t} readonly=${!!t} required ...${I} />
      <//>
      <div class="pair">${Qn.slice(0,2).map(r)}</div>
      <div class="pair">${Qn.slice(2).map(r)}</div>
      <p class="dim">Per second, such as 500 or 2 MiB. Clear a field to remove its limit.</p>
    <//>`}function $a({tenant:e,quotas:t={},reload:n}){let o=`admin/v2/tenants/${encodeURIComponent(e)}/roleQuotas`,{dialog:s,open:r}=B(n),i=[{title:"Role",kind:"half",cell:([c])=>a`<bdi class="strong">${c==="*"?"* (default)":c}</bdi>`},{title:"Limits",kind:"half",cell:([,c])=>Qn.filter(({key:l})=>l in c).map(l=>a`<p>${l.title}: ${Jo(c,l)}/s</p>`)},{title:"Actions",kind:"actions",cell:([c,l])=>a`<button aria-label="Edit the quota of ${c}" onClick=${()=>r(fa,{path:o,role:c,rates:l})}>Edit</button>`}];
return a`
    <${j} title="Limits per role" tools=${a`<button onClick=${()=>r(fa,{path:o})}>Limit a role…</button>`}>
      <${E} columns=${i} rows=${Object.entries(t)} empty="No role has a quota of its own." />
      ${s}
    <//>`}var ha=["rateIn","rateOut","backlog","stored","producers","consumers"],ga=e=>e.value?e.used/e.value:1,Yo=({used:e,value:t,unit:n})=>ft(e,t,n.startsWith("bytes")?`${N(e)} of ${N(t)}${n.slice(5)}`:`${y(e)} of ${y(t)} ${n}`);async function Zo(e){let[{byNode:t,gaps:n},{byNamespace:o}]=await Promise.all([ve(e,"tenants"),qe(e)]),s=new Map;for(let[i,c]of Object.entries(o)){let[l]=i.split("/");s.set(l,(s.get(l)??0)+c)}let r=[...dt([...t.values()].map(i=>i.tenants))].map(([i,c])=>{let l=c.map(u=>u.throttling),
d=l.flatMap(u=>u.throttles).filter(u=>u.active);return{name:i,topicCount:s.get(i)??0,total:pt(c.map(u=>u.total)),isSuspended:l[0].suspended,quotas:kr(l).sort((u,p)=>ga(p)-ga(u)),throttles:d,throttledBy:[...new Set(d.map(u=>u.limit))]}});return{gaps:n,byNamespace:o,rows:r.sort((i,c)=>c.throttledBy.length-i.throttledBy.length||Fe(i,c))}}function es({isSuspended:e,throttledBy:t,quotas:n}){return e?T("bad","Suspended"):t.length?T("warn",`Throttled: ${t.join(", ")}`):n.some(o=>o.near)?T("warn","Near \
quota"):T("good","OK")}function pd({quotas:e,throttles:t}){let n=e.find(o=>!t.length||t.some(({limit:s})=>s===o.limit&&o.near));return n?Yo(n):t.length?`${t[0].value} (${t[0].owner})`:a`<span class="dim">No quota</span>`}var md=[{title:"Tenant",kind:"wide",cell:e=>a`<a class="name" href=${P("tenant",{name:e.name})}>${e.name}</a>`},{title:"State",cell:es},{title:"Closest limit",kind:"extra",cell:pd},{title:"Topics",kind:"number extra",cell:e=>y(e.topicCount)},{title:"In/s",kind:"number",cell:e=>U(
e.total.rateIn)},{title:"Out/s",kind:"number extra",cell:e=>U(e.total.rateOut)},{title:"Backlog",kind:"number extra",cell:e=>y(e.total.backlog)},{title:"Storage",kind:"number extra",cell:e=>N(e.total.stored)}];function ba({scope:e,query:t}){let n=t.get("search")??"",o=S(()=>Zo(e),[e],A),s=o.data?.rows.filter(i=>i.name.toLowerCase().includes(n.trim().toLowerCase())),r=()=>[["tenant","topics","bites",...ha],...(s??[]).map(i=>[i.name,i.topicCount,i.throttledBy.join(" "),...ha.map(c=>i.total[c])])];
return a`
    <${X} title="Tenants" about=${o.data&&`${M(o.data.rows.length,"tenant")}. Rates, backlogs and storage cover loaded topics.`}>
      <${we} label="Search tenants" value=${n} /><${Se} name="tenants" rows=${r} />
    <//>
    <${v} of=${o} />
    ${s&&a`<section class="panel">
      <${E} columns=${md} rows=${s} id=${i=>i.name} empty="No tenant matches." />
    </section>`}`}var ya=20,fd=2**32-1,ns;function Sa(){let[[e,...t],n]=x([]);return _e(()=>{ns=o=>setTimeout(()=>n(s=>[...s,o]))},[]),e&&a`<${$d} key=${e.secret} ...${e} onClose=${()=>n(t)} />`}function $d({role:e,secret:t,onClose:n}){let[o,s]=x(""),r=Y(null);return a`
    <${Wt} title="New secret" onClose=${n}>
      <${O} tone="warn">Copy the secret now: it is shown only once.<//>
      <dl>
        <dt>Role</dt><dd><code>${e}</code></dd>
        <dt>Secret</dt><dd><code ref=${r}>${t}</code></dd>
      </dl>
      <p class="dim">Clients use it as a token or a password. Grant the role access in the Permissions tab of a namespace or topic.</p>
      <footer>
        <p class="dim" role="status">${o}</p>
        <button class="primary" onClick=${async()=>{try{await navigator.clipboard.writeText(t),s("Copied.")}catch{r.current&&getSelection()?.selectAllChildren(r.current),s(document.execCommand("copy")?"Copied.":"The browser refused. Copy the selected text yourself.")}}}>Copy secret</button>
        <button onClick=${Ht}>Close</button>
      </footer>
    <//>`}function ts(e,t){let n=String(e.get(t)).trim();if(!n)return;let o=Ve(n,be,1e3);if(o>fd)throw new Error(`\u201C${n}\u201D is too large.`);return o}var ka=e=>a`
  <${q} label="Expires in" hint="A duration such as 12 h or 90 d. If empty, the new secret never expires.">
    <input name="expiry" ...${I} defaultValue=${e} />
  <//>`;function hd({path:e,tenant:t,onClose:n}){return a`
    <${Q} title="Create a user" verb="Create" run=${async s=>{let r=String(s.get("name")).trim();if(!/^[\w-]{1,64}$/.test(r))throw new Error("A name has 1 to 64 ASCII letters, digits, \u201C-\u201D and \u201C_\u201D.");let i={expiresInSeconds:ts(s,"expiry")};ns(await h(`${e}/${r}`,{method:"PUT",body:i}))}} onClose=${n}>
      <${q} label="Name" hint="The user's role is ${t}.NAME."><input name="name" ...${I} required /><//>
      ${ka("")}
    <//>`}function gd({path:e,user:t,isCaller:n,onClose:o}){let s=async l=>{let d={overlapSeconds:ts(l,"overlap"),expiresInSeconds:ts(l,"expiry")};ns(await h(`${e}/rotate`,{method:"POST",body:d}))},[{createdAt:r,expiresAt:i}]=t.secrets,c=Math.round(((i??0)-r)/1e3)*1e3;return a`
    <${Q} title="Rotate the secret of ${t.role}" verb="Rotate" run=${s} onClose=${o}>
      ${n&&a`<${O} tone="warn">You are logged in as this user. After the overlap, log in with the new secret.<//>`}
      <${q} label="Overlap" hint="How long the earlier secrets stay valid. For a leaked secret, enter 0: their clients are disconnected.">
        <input name="overlap" ...${I} defaultValue="1 d" required />
      <//>
      ${ka(c>0?et(c,be):"")}
    <//>`}function bd({path:e,user:t,isCaller:n,onClose:o}){let s=()=>h(e,{method:"DELETE"}).then(()=>`The user ${t.role} was deleted.`);return a`
    <${F} title="Delete the user ${t.role}" verb="Delete" name=${t.name} run=${s} onClose=${o}>
      ${n&&a`<${O} tone="warn">You are logged in as this user, so your session ends.<//>`}
      <p>Its secrets stop working and its clients are disconnected. The grants of its role remain, and apply to a later user of this name.</p>
    <//>`}function _a({expiresAt:e,isValid:t}){let n=e?oe(e).slice(0,16):"";return t?T("good",n?`Expires ${n}`:"Never expires"):T("bad",`Expired ${n}`)}var wa=({lastUsedAt:e})=>te(e??0),yd=[{title:"Role",kind:"half",cell:({role:e,secrets:t})=>a`
      <bdi class="strong">${e}</bdi>
      ${t.map(n=>a`<p class="phone dim">${_a(n)}<br />Last used: ${wa(n)}</p>`)}`},{title:"Created by",kind:"half extra",cell:e=>a`<bdi>${e.createdBy||"\u2013"}</bdi>`},{title:"Secrets, newest first",kind:"extra",cell:e=>e.secrets.map(t=>a`<p>${_a(t)}</p>`)},{title:"Last used",kind:"extra",cell:e=>e.secrets.map(t=>a`<p>${wa(t)}</p>`)}];function va({tenant:e,callerRole:t,after:n}){let o=`admin/v2/meridian/users/${encodeURIComponent(e)}`,r=S(()=>h(`${o}?limit=${ya}&after=${encodeURIComponent(n)}`).
catch(k=>{if(k instanceof z&&k.status===404&&k.message.startsWith("no such path"))return null;throw k}),[o,n],A),{dialog:i,open:c}=B(r.reload),l=Y(new Map).current,d=Y(r.data);if((r.data!==void 0||r.error)&&(d.current=r.data),!d.current&&!r.error&&!i)return null;let{users:u,hasMore:p,total:f}=d.current??{},m=()=>{r.data&&(l.set(u.at(-1).name,n),D({after:u.at(-1).name}))},$=k=>{let w={path:`${o}/${encodeURIComponent(k.name)}`,user:k,isCaller:k.role===t};return Object.entries({Rotate:gd,Delete:bd}).
map(([_,C])=>a`<button aria-label="${_} ${k.role}" onClick=${()=>c(C,w)}>${_}</button>`)},g=[...yd,{title:"Actions",kind:"actions",cell:$}],b=n?"No more users.":"No users yet. Create one to give an application its own credentials.";return a`
    <${j} title="Users" tools=${a`<button onClick=${()=>c(hd,{path:o,tenant:e})}>Create user…</button>`}>
      ${r.error&&a`<${v} of=${r} />`}
      ${u&&a`<${E} columns=${g} rows=${u} id=${k=>k.name} empty=${b} />`}
      ${(n||p||f>ya)&&a`
        <footer>
          <span class="dim">${u&&M(f,"user")}</span>
          <button disabled=${!n} onClick=${()=>D({after:l.get(n)??""})}>${!n||l.has(n)?"Previous":"First"}</button>
          <button disabled=${!p} onClick=${m}>Next</button>
        </footer>`}
      ${i}
    <//>`}var _d=[{title:"Namespace",kind:"wide",cell:e=>qt(e.name)},{title:"Topics",kind:"number",cell:e=>y(e.topics)}],wd=[{title:"Quota",cell:e=>e.limit},{title:"Usage",kind:"wide",cell:Yo}],Sd=[{title:"Limit",kind:"wide",cell:e=>a`<strong>${e.limit}</strong> of ${e.owner}: ${e.value}<p class="dim">${e.remedy}</p>`},{title:"State",cell:e=>e.active?T("warn","Throttled"):T("idle","Ended")},{title:"Node",kind:"number extra",cell:e=>e.node},{title:"Since",kind:"extra",cell:e=>te(e.since)},{title:"Events",kind:"\
number extra",cell:e=>y(e.times)},{title:"Longest wait",kind:"number extra",cell:e=>G(e.longestWaitMs)}],kd=[{title:"Node",cell:e=>a`${e.node} ${e.restricted&&T("bad","Restricted")}`},{title:"Used",kind:"half",cell:({usedBytes:e,limitBytes:t})=>t?ft(e,t,`${N(e)} of ${N(t)}`):N(e)},{title:"By kind",kind:"half extra",cell:e=>Object.entries(e.kinds).flatMap(([t,n])=>n?[`${t} ${N(n)}`]:[]).join(", ")}],tn=(e,t,n="")=>({title:e,kind:`number ${n}`,cell:o=>a`<span class="dim extra">${y(o[`msg${t}`]??0)} · </span>${N(
o[`bytes${t}`]??0)}`}),xa=[{title:"Namespace",kind:"wide",cell:e=>a`${e.namespace} ${e.deleted&&a`<span class="tag">deleted</span>`}`},tn("Published","In"),tn("Consumed","Out","extra"),tn("Delivered","Delivered","extra"),tn("From other regions","ReplicatedIn","extra"),tn("To other regions","ReplicatedOut","extra"),{title:"Storage",kind:"number",cell:e=>N(e.storedBytes)},{title:"Offloaded",kind:"number extra",cell:e=>N(e.offloadedBytes??0)},{title:"Tables",kind:"number extra",cell:e=>N(e.tableBytes??
0)},{title:"CPU time",kind:"number extra",cell:e=>G((e.cpuMicros??0)/1e3)}],vd=[{title:"Namespace",kind:"wide",cell:e=>e.deleted?xa[0].cell(e):a`<a href=${P("namespace",{name:e.namespace,tab:"functions"})}>${e.namespace}</a>`},{title:"Invocations",kind:"number",cell:e=>y(e.functionInvocations??0)},{title:"CPU time",kind:"number",cell:e=>G(e.functionCpuMs??0)},{title:"Memory, MiB-seconds",kind:"number extra",cell:e=>y(e.functionMemoryMibSeconds??0)}];function xd({record:e,usage:t}){let[n,o]=[e.maxFunctionCpuMillis??
-1,e.maxFunctionMemoryBytes??-1],s=t.filter(i=>i.functionInvocations||i.functionMemoryMibSeconds);if(!s.length&&n<0&&o<0)return null;let r=`CPU quota: ${n<0?"none":M(n,"millicore")} \xB7 Memory quota: ${o<0?"none":N(o)}`;return a`<${j} title="Functions" tools=${a`<span class="dim">${r}</span>`}>
    <${E} columns=${vd} rows=${s} empty="No usage recorded yet." />
  <//>`}function Td({name:e,record:t}){let o=S(()=>h(`admin/v2/tenants/${encodeURIComponent(e)}/usage`).catch(s=>{if(s instanceof z&&s.status===404)return null;throw s}),[e],A);return o.data?a`<${j} title="Total usage">
    <${E} columns=${xa} rows=${o.data.namespaces} empty="No usage recorded yet." />
  <//>
  <${xd} record=${t} usage=${o.data.namespaces} />`:o.error&&a`<${v} of=${o} />`}async function Ed(e){if(!/^[^/]*[^/.][^/]*$/.test(e))throw new Error(`\u201C${e}\u201D is not a tenant name.`);let t=`admin/v2/tenants/${encodeURIComponent(e)}`,[n,o,{byNode:s},{rows:r,gaps:i,byNamespace:c}]=await Promise.all([h(t),h(`admin/v2/namespaces/${encodeURIComponent(e)}`),Ee(`${t}/throttling`),Zo(e)]),l=[...s].flatMap(([m,$])=>$.throttles.map(g=>({...g,node:m}))),d=o.map(m=>({name:m,topics:c[m]??0})),u=[...s].
flatMap(([m,$])=>$.memory?[{...$.memory,node:m}]:[]),{roleQuotas:p,...f}=n;return{record:f,roleQuotas:p,memory:u,namespaces:d,throttles:l,gaps:i,row:r.at(0)}}function Od(e){return Array.isArray(e)?e.join(", ")||"none":typeof e=="object"&&e?Object.entries(e).map(t=>t.join(" ")).join(", "):String(e)}var os=[{tab:"",title:"Summary"},{tab:"metrics",title:"Metrics",Tab:ma},{tab:"audit",title:"Audit log",Tab:pa}];function Ta({caller:e,query:t}){let n=t.get("name")??"",{tab:o,Tab:s}=os.find(f=>f.tab===
t.get("tab"))??os[0],r=S(async()=>s?void 0:Ed(n),[n,o],A),{record:i,roleQuotas:c,memory:l,namespaces:d,throttles:u,row:p}=r.data??{};return a`
    <${X} title=${n} about=${p&&es(p)}>
      <a class="button" href=${P("topics",{search:`${n}/`})}>View topics</a>
      <${Vn} caller=${e} scope=${n} />
    <//>
    <${Oe} label="Tenant sections" view="tenant" name=${n} tabs=${os} shown=${o} />
    ${s?a`<${s} path="admin/v2/tenants/${encodeURIComponent(n)}" />`:a`<${v} of=${r} />`}
    ${p&&a`
      <${Cn} total=${p.total} topicCount=${p.topicCount} />
      <${je} scope=${n} />
      <${j} title="Namespaces"><${E} columns=${_d} rows=${d} empty="No namespaces yet." /><//>
      <${j} title="Throttling"><${E} columns=${Sd} rows=${u} empty="Not throttled in the last five minutes." /><//>
      <${Td} name=${n} record=${i} />
      <${j} title="Memory"><${E} columns=${kd} rows=${l} empty="No node reports it." /><//>
      <${va} tenant=${n} callerRole=${e.role} after=${t.get("after")??""} />
      <${$a} tenant=${n} quotas=${c} reload=${r.reload} />
      <div class="columns">
        <${j} title="Quotas"><${E} columns=${wd} rows=${p.quotas} empty="No messaging quotas are set." /><//>
        <${j} title="Configuration"><dl>${Object.entries(i).map(([f,m])=>a`<dt>${f}</dt><dd>${Od(m)}</dd>`)}</dl><//>
      </div>`}`}var ss={rateIn:"messagesIn",rateOut:"messagesOut",throughputIn:"bytesIn",throughputOut:"bytesOut"},Cd=Object.keys(ss);function Md(e,t){let n=Cd.map(o=>{let s=t?e.total[ss[o]]-t.total[ss[o]]:-1,r=t?(e.takenAt-t.takenAt)/1e3:0;return[o,s>=0&&r>0?s/r:e.total[o]]});return Object.fromEntries(n)}var Kn;function Ea(e,t){let n=Kn?.topic===e&&t.takenAt-Kn.reading.takenAt<6e4?Kn.reading:void 0;return Kn={topic:e,reading:t},{...Md(t,n),backlog:t.total.backlog}}var Nd=50;function Pd({path:e,row:t,onClose:n}){let o=()=>h(`${e}/${t.messageId}`,{method:"DELETE"}).then(()=>"The message was cancelled.");return a`
    <${F} title="Cancel the delayed message" verb="Cancel delivery" name=${t.messageId} run=${o} onClose=${n}>
      <p>Shared and Key_Shared subscriptions never receive it. This cannot be undone.</p>
    <//>`}function Ad({path:e,row:t,onClose:n}){let o=async r=>{let i=Date.parse(String(r.get("time")));return await h(`${e}/${t.messageId}`,{method:"PUT",body:{deliverAt:i}}),`The message is due at ${oe(i)}.`},s=oe(t.deliverAt).replace(" ","T").replace(/\.\d+$/,"");return a`
    <${Q} title="Reschedule message ${t.messageId}" verb="Reschedule" run=${o} onClose=${n}>
      <p>With a time in the past, the message is delivered now.</p>
      <label>Due time, in this browser's zone<input name="time" type="datetime-local" step="1" defaultValue=${s} required /></label>
    <//>`}function Oa({topic:e,query:t,isAdmin:n}){let[o,s]=[`admin/v2/${L(e)}/delayedMessages`,t.get("after")??""],r=S(()=>h(`${o}?limit=${Nd}&after=${encodeURIComponent(s)}`),[o,s],A),{dialog:i,open:c}=B(r.reload),d=[{title:"Message ID",kind:"wide",cell:f=>f.messageId},{title:"Due at",kind:"extra",cell:f=>oe(f.deliverAt)},{title:"Due in",kind:"number",cell:f=>G(f.deliverAt-Date.now())},...n?[{title:"Actions",kind:"actions",cell:f=>Object.entries({Reschedule:Ad,Cancel:Pd}).map(([m,$])=>a`
      <button aria-label="${m} ${f.messageId}" onClick=${()=>c($,{path:o,row:f})}>${m}</button>`)}]:[]],{messages:u,next:p}=r.data??{};return a`
    <${v} of=${r} />
    ${u&&a`<${E} columns=${d} rows=${u} id=${f=>f.messageId} empty="No delayed messages." />`}
    ${(s||p)&&a`
      <footer>
        <button disabled=${!s} onClick=${()=>D({after:""})}>First page</button>
        <button disabled=${!p} onClick=${()=>D({after:p})}>Next page</button>
      </footer>`}
    ${i}`}var Ld={running:"good",starting:"warn",standby:"idle"};async function Id(e){try{return{table:await h(e)}}catch(t){if(t instanceof z&&t.status===404)return{};throw t}}var Ca=e=>P("sql",{statement:`select * from ${gr(e)} limit 100`});function Rd({path:e,onClose:t}){return a`
    <${Q} title="Enable the table" verb="Enable" run=${async o=>{await h(e,{method:"PUT",body:{mode:o.get("mode")}})}} onClose=${t}>
      <${q} label="Rows" hint="The table starts with the oldest message that the topic retains.">
        <select name="mode">
          <option value="append">One for each message</option>
          <option value="latest">The latest value of each key</option>
        </select>
      <//>
    <//>`}function Dd({path:e,name:t,onClose:n}){return a`
    <${F} title="Disable the table" verb="Disable" name=${t} run=${async s=>{await h(`${e}?purge=${s.has("purge")}`,{method:"DELETE"})}} onClose=${n}>
      <p>The table leaves the catalog, and SQL sees only the messages that the topic retains.</p>
      <div class="checks"><label><input type="checkbox" name="purge" /> Also delete its files</label></div>
    <//>`}function Bd({topic:e,table:t}){let n={State:T(Ld[t.state]??"bad",t.state),Table:t.table,Location:t.location,Mode:t.settings.mode,Rows:y(t.rows??0),"Undecodable messages":t.errorRows?a`<a href=${Ca(`${e}__errors`)}>${y(t.errorRows)}</a>`:"0",Size:`${N(t.bytes??0)} in ${M(t.files??0,"file")}`,Backlog:typeof t.backlog=="number"?y(t.backlog):"\u2013","Last commit":te(t.lastCommitMs)};return a`
    ${t.error&&a`<${O} tone=${t.state==="standby"?"idle":"bad"}>${t.error}<//>`}
    ${t.warnings?.map(o=>a`<${O} tone="warn">${o}<//>`)}
    <dl>${Object.entries(n).map(([o,s])=>a`<dt>${o}</dt><dd>${s}</dd>`)}</dl>`}function Ma({topic:e,isAdmin:t}){let n=ne(e),[o,s]=[`admin/v2/${L(n)}/table`,V(n)?.local],r=S(()=>Id(o),[o],ie),{dialog:i,open:c}=B(r.reload);if(!r.data)return a`<${v} of=${r} />`;let{table:l}=r.data;return a`
    <header>
      <a href=${Ca(n)}>Query with SQL</a>
      ${t&&a`<button onClick=${()=>c(l?Dd:Rd,{path:o,name:s})}>${l?"Disable":"Enable"}…</button>`}
    </header>
    <${v} of=${r} />
    ${l?a`<${Bd} topic=${n} table=${l} />`:a`<p class="empty">This topic has no Iceberg table. SQL reads the messages that it retains.</p>`}
    ${i}`}var Ud=100,Fd=1e5,qd=2<<20,jd=new Set(["null","boolean","int","long","float","double","bytes","string"]),Vd=new TextDecoder("utf-8",{fatal:!0,ignoreBOM:!0}),We=e=>Array.from(e,t=>t.toString(16).padStart(2,"0")).join(""),He=e=>Number.isSafeInteger(Number(e))?Number(e):String(e),on=e=>[6,7,8,9].map(t=>Number(e.toPrecision(t))).find(t=>Math.fround(t)===e)??e;function Wd(e,t){let n=BigInt.asIntN(e.length*8,BigInt(`0x0${We(e)}`)),o=String(n<0?-n:n).padStart(t+1,"0");return`${n<0?"-":""}${t?`${o.slice(
0,-t)}.${o.slice(-t)}`:o}`}function Hd({logicalType:e,scale:t=0},n){return n instanceof Uint8Array?e==="decimal"&&n.length<=64&&t<=200?Wd(n,t):`0x${We(n)}`:typeof n!="number"?n:e==="date"?pe(n*864e5).split("T")[0]:e==="timestamp-millis"?pe(n):e==="timestamp-micros"&&n>=0?pe(Math.floor(n/1e3)).replace("Z",`${String(n%1e3).padStart(3,"0")}Z`):Number.isFinite(n)?n:String(n)}function nn(e,t,n){if(Array.isArray(e))return e.forEach(s=>nn(s,t,n));if(typeof e!="object"||!e)return;if(e.name){let s=e.namespace??
t,r=e.name.includes(".")||!s?e.name:`${s}.${e.name}`;t=r.slice(0,Math.max(0,r.lastIndexOf("."))),n.set(r,{type:e,space:t})}let o=(e.fields??[]).map(s=>s.type);nn([e.type,e.items,e.values,...o],t,n)}var tt=class{#e=0;#t=0;spend(t,n){if(this.#t+=typeof n=="string"?n.length:0,t>Ud||++this.#e>Fd||this.#t>qd)throw new Error("it has more values than are shown")}},rs=class{at=0;budget=new tt;constructor(t,{named:n,spaces:o}){this.bytes=t,this.named=n,this.spaces=o}take(t){if(!(t>=0&&this.at+t<=this.bytes.
length))throw new Error("it ends too early");return this.bytes.slice(this.at,this.at+=t)}long(){for(let[t,n]=[0n,0n];n<70n;n+=7n){let[o]=this.take(1);if(t|=BigInt(o&127)<<n,o<128)return t>>1n^-(t&1n)}throw new Error("a number has no end")}choose(t){let n=Number(this.long());if(!(n in t))throw new Error(`there is no choice ${n}`);return t[n]}blocks(t){let n=[];for(let o=this.long();o!==0n;o=this.long()){o<0&&this.long();for(let s=Math.abs(Number(o));s>0;s--)n.push(t())}return n}read(t,n,o,s){if(this.
budget.spend(o,s),Array.isArray(t))return this.read(this.choose(t),n,o+1);if(typeof t!="string")return Hd(t,this.plain(t,this.spaces.get(t)??n,o+1));if(jd.has(t))return this.read({type:t},n,o);let r=this.named.get(`${n}.${t}`)??this.named.get(t);if(!r)throw new Error(`the schema has no type ${t}`);return this.read(r.type,n,o)}plain(t,n,o){let s=r=>this.read(r,n,o);switch(t.type){case"null":return null;case"boolean":return this.take(1)[0]!==0;case"int":case"long":return He(this.long());case"float":
return on(new DataView(this.take(4).buffer).getFloat32(0,!0));case"double":return new DataView(this.take(8).buffer).getFloat64(0,!0);case"bytes":return this.take(Number(this.long()));case"string":return Vd.decode(this.take(Number(this.long())));case"fixed":return this.take(t.size);case"enum":{let r=this.choose(t.symbols);return this.budget.spend(o,r),r}case"array":return this.blocks(()=>s(t.items));case"map":return Object.fromEntries(this.blocks(()=>[s("string"),s(t.values)]));case"record":case"\
error":return Object.fromEntries(t.fields.map(r=>[r.name,this.read(r.type,n,o,r.name)]));default:return s(t.type)}}},nt=e=>JSON.parse(e.replace(/("(?:[^"\\]|\\[^])*"?)|\/\/[^\n\r]*|\/\*[^]*?(?:\*\/|$)|^\ufeff|\0/g,(t,n)=>n??" ")),Na=new WeakMap;function zd(e){let t=Na.get(Object(e));if(!t){let n=new Map;nn(e,"",n),t={named:n,spaces:new Map([...n.values()].map(({type:o,space:s})=>[o,s]))},Na.set(Object(e),t)}return t}function Xn(e,t){let n=new rs(t,zd(e)),o=n.read(e,"",0);if(n.at<t.length)throw new Error(
"bytes are left over");return o}var Ia=new TextDecoder("utf-8",{fatal:!0,ignoreBOM:!0}),[Me,sn,rn,Jn]=[0,1,2,5],[is,Ra,Yn,Da,Zn,eo,st,rt,to,Ba,cs]=[1,2,3,4,5,8,9,11,12,13,14],Gd=3n,Pa=1024,kt=e=>new DataView(e.buffer,e.byteOffset,e.length),Aa=e=>Number.isFinite(e)?e:String(e),no=e=>He(e>>1n^-(e&1n)),Qd={[is]:[sn,e=>Aa(kt(e).getFloat64(0,!0))],[Ra]:[Jn,e=>Aa(on(kt(e).getFloat32(0,!0)))],[Yn]:[Me,e=>He(BigInt.asIntN(64,e))],[Da]:[Me,He],[Zn]:[Me,e=>Number(BigInt.asIntN(32,e))],6:[sn,e=>He(kt(e).getBigUint64(0,!0))],7:[Jn,e=>kt(e).
getUint32(0,!0)],[eo]:[Me,e=>e!==0n],[st]:[rn,e=>Ia.decode(e)],[to]:[rn,e=>`0x${We(e)}`],[Ba]:[Me,e=>Number(BigInt.asUintN(32,e))],[cs]:[Me,e=>Number(BigInt.asIntN(32,e))],15:[Jn,e=>kt(e).getInt32(0,!0)],16:[sn,e=>He(kt(e).getBigInt64(0,!0))],17:[Me,no],18:[Me,no]},vt=class{at=0;constructor(t){this.bytes=t}get hasMore(){return this.at<this.bytes.length}take(t){if(this.at+t>this.bytes.length)throw new Error("it ends too early");return this.bytes.subarray(this.at,this.at+=t)}varint(){for(let[t,n]=[
0n,0n];n<70n;n+=7n){let[o]=this.take(1);if(t|=BigInt(o&127)<<n,o<128)return BigInt.asUintN(64,t)}throw new Error("a number has no end")}value(t){if(t===Me)return this.varint();if(t===rn)return this.take(Number(this.varint()));if(t===sn||t===Jn)return this.take(t===sn?8:4);throw new Error(`wire type ${t} is not supported`)}*fields(){for(;this.hasMore;){let t=Number(this.varint());if(t<8)throw new Error("a field has the number 0");yield{number:Math.floor(t/8),wireType:t%8,raw:this.value(t%8)}}}};function ot(e=new Uint8Array){
let t=[...new vt(e).fields()],n=o=>t.filter(s=>s.number===o).map(s=>s.raw);return{all:n,one:o=>n(o).at(-1),text:o=>Ia.decode(n(o).at(-1))}}var Ie=(e,t,n)=>({name:`.google.protobuf.${e}`,fields:new Map(t.map(([o,s,r,i],c)=>[c+1,{name:o,type:s,typeName:r,isRepeated:i}])),nested:[],show:n}),La=[Ie("Timestamp",[["seconds",Yn],["nanos",Zn]],({seconds:e=0,nanos:t=0})=>pe(e*1e3).replace(".000Z",`.${String(t).padStart(9,"0").replace(/(000){1,2}$/,"")}Z`)),Ie("Duration",[["seconds",Yn],["nanos",Zn]],({seconds:e=0,
nanos:t=0})=>`${Number(e)+t/1e9}s`),Ie("Any",[["type_url",st],["value",to]]),Ie("FieldMask",[["paths",st,"",!0]]),Ie("Struct",[["fields",rt,"Struct.Entry",!0]],({fields:e={}})=>e),{...Ie("Struct.Entry",[["key",st],["value",rt,"Value"]]),isMap:!0},Ie("ListValue",[["values",rt,"Value",!0]],({values:e=[]})=>e),Ie("Value",[["none",cs],["number",is],["text",st],["flag",eo],["struct",rt,"Struct"],["list",rt,"ListValue"]],({number:e,text:t,flag:n,struct:o,list:s})=>e??t??n??o??s??null),...Object.entries(
{Double:is,Float:Ra,Int64:Yn,UInt64:Da,Int32:Zn,UInt32:Ba,Bool:eo,String:st,Bytes:to}).map(([e,t])=>Ie(`${e}Value`,[["value",t]],({value:n=as(t)})=>n))],as=e=>({[eo]:!1,[st]:"",[to]:"0x",[rt]:{}})[e??0]??0,xt=class e{#e=new Map(La.map(t=>[t.name,t]));#t=new WeakMap;#o=[];constructor(t){let n=new tt;for(let o of t.map(ot))this.#o=this.#n(o.text(2)&&`.${o.text(2)}`,o.all(4),o.all(5),n,0)}static ofSet=t=>new e(ot(t).all(1));#n(t,n,o,s,r){for(let i of o.map(ot)){s.spend(r,t);let l=i.all(2).map(ot).reverse().
map(d=>[Number(BigInt.asIntN(32,d.one(2)??0n)),d.text(1)]);this.#e.set(`${t}.${i.text(1)}`,new Map(l))}return n.map(ot).map(i=>{let[c,l]=[`${t}.${i.text(1)}`,new Map];if(s.spend(r,c),c.length>Pa)throw new Error(`a name in the schema exceeds ${Pa} characters`);for(let p of i.all(2).map(ot)){let[f,m]=[Number(p.one(5)??0),p.one(4)===Gd];l.set(Number(p.one(3)),{name:p.text(1),type:f,typeName:p.text(6),isRepeated:m})}let d=this.#n(c,i.all(3),i.all(4),s,r+1),u={name:c,fields:l,nested:d,isMap:ot(i.one(
7)).one(7)===1n};return La.some(p=>p.name===c)||this.#e.set(c,u),u})}#s(t,n){let{typeName:o}=n;if(o&&!this.#t.has(n)){let s=t.name.split(".").map((i,c,l)=>l.slice(0,l.length-c).join(".")),r=o.startsWith(".")?[o]:s.map(i=>`${i}.${o}`);this.#t.set(n,r.map(i=>this.#e.get(i)).find(Boolean))}return this.#t.get(n)}read(t,n){let o=this.#e.get(`.${t}`);if(!o||o instanceof Map)throw new Error(`the schema has no message ${t}`);return this.#r(o,n,new tt,0)}readIndexed(t){let n=new vt(t),o=Number(no(n.varint()));
if(o<0)throw new Error("its message indexes are invalid");let s={nested:this.#o};for(let r=o||1;r>0;r--){let i=o&&Number(no(n.varint()));if(s=s.nested[i],!s)throw new Error(`the schema has no message with the index ${i}`)}return{name:s.name.slice(1),value:this.#r(s,t.subarray(n.at),new tt,0)}}#r(t,n,o,s){let r=Object.create(null);for(let{number:i,wireType:c,raw:l}of new vt(n).fields()){let d=t.fields.get(i);if(o.spend(s,d?.name),!d){(r[`#${i}`]??=[]).push(c===Me?He(l):`0x${We(l)}`);continue}let u=this.#s(
t,d),p=d.type||(u instanceof Map?cs:rt),[f,m]=Qd[p]??[rn],$=c===f?[l]:[];if(!$.length&&!(d.isRepeated&&c===rn))throw new Error(`field ${d.name} has wire type ${c} instead of ${f}`);if(!$.length)for(let b=new vt(l);b.hasMore;)$.push(b.value(f));let g=u&&!(u instanceof Map)?u:{name:"",fields:new Map,nested:[]};for(let b of $){let k=m?m(b):this.#r(g,b,o,s+1);if(u instanceof Map&&o.spend(s,k=u.get(k)??k),g.isMap){let[w,_]=[1,2].map(se=>g.fields.get(se)),C=_&&this.#s(g,_),ue=C instanceof Map?C.get(0):
as(_?.type);o.spend(s,ue),(r[d.name]??=Object.create(null))[k.key??as(w?.type)]="value"in k?k.value:ue}else d.isRepeated?(r[d.name]??=[]).push(k):r[d.name]=k}}return t.show?t.show(r):r}};var Ua=864e5,Kd=new TextDecoder("utf-8",{fatal:!0}),Tt=(e,t=0)=>Number(e.getBigInt64(t)),ls=e=>pe(Tt(e)),us={BOOLEAN:[1,e=>e.getInt8(0)!==0],INT8:[1,e=>e.getInt8(0)],INT16:[2,e=>e.getInt16(0)],INT32:[4,e=>e.getInt32(0)],INT64:[8,e=>e.getBigInt64(0)],FLOAT:[4,e=>on(e.getFloat32(0))],DOUBLE:[8,e=>e.getFloat64(0)],DATE:[8,ls],TIME:[8,ls],TIMESTAMP:[8,ls],INSTANT:[12,e=>pe(Tt(e)*1e3+e.getInt32(8)/1e6)],LOCAL_DATE:[8,e=>pe(Tt(e)*Ua).split("T")[0]],LOCAL_TIME:[8,e=>pe(Tt(e)/1e6).slice(11,-1)],LOCAL_DATE_TIME:[
16,e=>pe(Tt(e)*Ua+Tt(e,8)/1e6).slice(0,-1)]},qa=Object.keys(us),Ne=e=>Uint8Array.from(atob(e),t=>t.charCodeAt(0));function Re(e,t){try{let n=new TextDecoder("utf-8",{fatal:!0}).decode(e,{stream:t});if(!/[^\P{Cc}\t\r\n]/u.test(n))return n}catch{}return`0x${We(e)}`}function Xd({data:e,properties:t={}},n){let o=(r,i)=>{let c=JSON.parse(e)[r],l=typeof c=="string"?c:JSON.stringify(c);return ja({type:t[`${r}.schema.type`]??"NONE",data:l},i)};if(t["kv.encoding.type"]==="SEPARATED")return o("value",n);let s=4+
Math.max(0,new DataView(n.buffer).getInt32(0));return`${o("key",n.slice(4,s))} \u2192 ${o("value",n.slice(s+4))}`}var Fa=new WeakMap;function Jd(e){let t=Fa.get(e);if(!t){let n=nt(e.data),o=e.type!=="AVRO"&&xt.ofSet(Ne(n.fileDescriptorSet));t=s=>o?o.read(n.rootMessageTypeName,s):Xn(n,s),Fa.set(e,t)}return t}function ja(e,t){if(e.type==="NONE"||e.type==="BYTES")return Re(t);if(e.type==="JSON")return Kd.decode(t);if(e.type==="STRING")return new TextDecoder(e.properties?.__charset,{fatal:!0}).decode(
t);if(e.type==="AVRO"||e.type==="PROTOBUF_NATIVE")return JSON.stringify(Jd(e)(t));if(e.type==="KEY_VALUE")return Xd(e,t);if(!Object.hasOwn(us,e.type))throw new Error("the console does not support this type");let[n,o]=us[e.type];if(t.length!==n)throw new Error(`it has ${t.length} bytes instead of ${n}`);return String(o(new DataView(t.buffer)))}function ze(e,t){if(e.payload===null)return{text:"",note:"The value is null."};let n=Ne(e.payload);if(n.length<e.size)return{text:Re(n,!0),note:`Showing th\
e first ${N(n.length)} of ${N(e.size)}, undecoded.`};try{return{text:t?ja(t,n):Re(n)}}catch(o){return{text:Re(n),note:`Cannot decode as ${t?.type}: ${o.message}.`}}}function Et(e){try{return/^\s*[[{]/.test(e)&&!/[\d.]{16}/.test(e)?JSON.stringify(JSON.parse(e),null,2):e}catch{return e}}var Va=e=>new TextDecoder({fffe:"utf-16le",feff:"utf-16be"}[We(e.slice(0,2))]).decode(e);var Ha=5,ds=100,Yd=1e4,Wa=100,Zd=new TextDecoder("utf-8",{fatal:!0}),oo=e=>e.length>=Ha&&e[0]===0?Math.max(0,new DataView(e.buffer).getInt32(1)):0;function za({key:e,isKeyBase64:t}){return t!==!1&&/^[A-Za-z\d+/]*={0,2}$/.test(e??"")&&(e??"").length%4===0?Ne(e??""):new TextEncoder().encode(e??"")}var Ga=e=>oo(Ne(e?.slice(0,8)??"")),ps=e=>Ga(e.payload)>0||oo(za(e))>0;function ep(e){let t=Zd.decode(e);return JSON.parse(t),{text:t.replace(/"[^"\\]*(?:\\.[^"\\]*)*"/g,n=>JSON.stringify(JSON.parse(n)))}}
var Ge=class{#e=new Map;#t={start:0,lookups:0};#o;constructor(t){this.#o=`schema-registry/namespaces/${L(t).split("/").slice(1,3).join("/")}`}async#n(t){let n=`${this.#o}/schemas/ids/${t}`,{schemaType:o="AVRO",schema:s,references:r=[]}=await h(`${n}?format=serialized`);if(o==="JSON")return{type:"JSON Schema",read:ep};if(o==="AVRO"){let u=nt(r.length?(await h(`${n}?format=resolved`)).schema:s),p=f=>u==="bytes"?Re(f):JSON.stringify(Xn(u,f));return{type:"Avro",read:f=>({text:p(f)})}}let[i,c]=[[Ne(s)],
new Set];for(let{subject:u,version:p}of r){let f=`subjects/${encodeURIComponent(u)}/versions/${p}`;if(c.has(f))continue;if(c.add(f).size>Wa)throw new Error(`it has over ${Wa} references`);let m=await h(`${this.#o}/${f}?format=serialized&deleted=true`);i.unshift(Ne(m.schema)),r.push(...m.references??[])}let l=new xt(i);return{type:"Protobuf",read:u=>{let{name:p,value:f}=l.readIndexed(u);return{name:p,text:JSON.stringify(f)}}}}async#s(t){let[n,o]=[this.#e.get(t),performance.now()];if(n)return n;if(o-
this.#t.start>Yd&&(this.#t={start:o,lookups:0}),++this.#t.lookups>ds)return`over ${ds} other ids have just been looked up`;let s=await this.#n(t).catch(r=>{if(r instanceof z&&(!r.status||r.status===429||r.status>=500))throw r;return ae(r)});return this.#e.set(t,s),this.#e.size>ds&&this.#e.delete([...this.#e.keys()][0]),s}async#r(t){let n=oo(t),o=await this.#s(n);if(typeof o=="string")return{text:Re(t),note:`Cannot read schema ${n} from the registry: ${o}.`,hasSchema:!1};try{let{text:s,name:r}=o.
read(t.subarray(Ha));return{text:s,format:`${o.type}${r?` ${r}`:""}, id ${n}`,hasSchema:!0}}catch(s){let r=`Cannot decode as ${o.type} with schema ${n}: ${ae(s)}.`;return{text:Re(t),note:r,hasSchema:!0}}}async value(t,n){if(!Ga(t.payload))return;let o=Ne(t.payload??"");if(o.length<t.size)return ze(t);let{hasSchema:s,...r}=await this.#r(o);return s||!n||n.properties?.["registry.id"]?r:void 0}async key(t){if(t.key===null)return;let n=za(t),o=oo(n)?await this.#r(n):{text:Re(n),format:void 0};return t.
isKeyBase64===void 0&&!t.key.startsWith("\0")&&!o.format?{text:t.key}:o}};var tp=50,np=2e3,op=2e4,sp=1e4,rp=100,[ip,ap]=[50,2e3],[cp,lp]=[10,200],up=6,ro=e=>`admin/v2/schemas/${L(e).replace(/^[^/]*\//,"")}`,ke=async e=>(await h(`${ro(e)}/schemas`)).getSchemaResponses,it=(e,t,n)=>h(`${re}/messages/${L(e)}${t?`/${Eo(t)}`:""}?${n}`),fs=({producer:e})=>/^(mqtt|amqp)-[\da-f]+\b/.exec(e??"")?.[1];function dp(e,t){let[n,o]=[e.split("/"),t.split("/")];return(n.at(-1)==="#"&&!!n.pop()?o.length>=n.length:o.length===n.length)&&n.every((i,c)=>i==="+"||i===o[c])}var pp=(e,t)=>t.message?.
key===e||t.key?.text===e||!!t.key?.format&&t.key?.text===JSON.stringify(e)||fs(t)==="mqtt"&&dp(e,t.key?.text??""),$s=(e,t)=>[e.text,e.key?.text??e.message?.key].some(n=>n?.toLowerCase().includes(t.toLowerCase()));function mp({key:e,property:t,text:n},o){let[s,...r]=t.split("="),i=new Map(Object.entries(o.message?.properties??{}));return(!e||pp(e,o))&&(!t||(r.length?i.get(s.trim())===r.join("=").trim():i.has(s)))&&(!n||$s(o,n))}async function hs({schemaVersion:e,sealed:t},n,o,s){if(!n||t)return{text:"",
note:`The value cannot be shown: ${t}.`};let r=e===null?o.at(-1):o.find(c=>c.version===e),i=e===null?await s.value(n,r):void 0;return{key:await s.key(n),...i??{schema:r,...ze(n,r)}}}function Qa(e){return e.sealed?[{entry:e,offset:e.offset,time:e.publishTime}]:e.messages.map(t=>{let n=e.isKafka&&t.eventTime||e.publishTime;return{entry:e,message:t,offset:e.offset+(t.index??0),time:n}})}function Ot(e,t){let[[n,o],[s,r]]=[e,t].map(i=>i.split(":").map(Number));return n<s||n===s&&o<r}var ms=class{buffer=[];hasMore=!0;fetched=0;isCompacted=!1;offsets;#e="";#t;constructor(t,n){
this.topic=t,this.filter=n}async#o(){let{from:t,until:n,offset:o,source:s}=this.filter,r=async(d,u,p)=>{if(u===void 0)return[];let f=`${re}/position/${L(this.topic)}?${d}=${Math.max(0,u)}`,{ledger:m,entry:$}=await h(f);return[`${m}:${$+p}`]},[i,c,l]=await Promise.all([r("time",t,-1),r("time",n&&n+1,1),r("offset",o,s==="newest"?1:-1)]);return(s==="newest"?c:i).push(...l),[i.reduce((d,u)=>Ot(d,u)?u:d,"0:-1"),c.reduce((d,u)=>d&&Ot(d,u)?d:u,"")]}#n(t){let{from:n=-1/0,until:o=1/0,offset:s,source:r}=this.
filter;return(s===void 0||(r==="newest"?t.offset<=s:t.offset>=s))&&t.time>=n&&t.time<=o}async fetch(t){let[n,o]=this.#t??=await this.#o(),[s,{source:r}]=[this.#e||o,this.filter],i={newest:s&&`before=${s}`,oldest:`after=${this.#e||n}`}[r],c=i===void 0?r.slice(3):null,l=await it(this.topic,c,`limit=${t}&${i??`skip=${this.fetched}`}`),{entries:d,covered:u=d.length,lastId:p,hasMore:f}=l,m=d.flatMap(g=>r==="newest"?Qa(g).reverse():Qa(g));this.buffer=m.filter(g=>this.#n(g)).reverse(),this.fetched+=u,this.
isCompacted=!!l.isCompacted,this.#e=p??d.at(-1)?.id??this.#e;let $=r==="newest"?!Ot(n,this.#e):o&&!Ot(this.#e,o);this.hasMore=f&&u>0&&!$}},Ka=(e,t)=>[Math.min(e?.[0]??t,t),Math.max(e?.[1]??t,t)],so=class{rows=[];scanned=0;undecoded=0;times;#e=!1;#t;#o;constructor(t,n){this.filter=n,this.cursors=t.map(o=>new ms(o,n)),this.#o=new Ge(t[0])}get hasMore(){return this.cursors.some(t=>t.hasMore||t.buffer.length>0)}stop(){this.#e=!0}async#n(){let{length:t}=this.cursors,n=this.cursors.filter(r=>r.hasMore&&
!r.buffer.length),o=async()=>{for(let r;!this.#e&&(r=n.pop());){let i=Math.ceil((r.fetched?ap:ip)/t);try{await r.fetch(Math.min(lp,Math.max(cp,i)))}catch(c){if(t===1||!(c instanceof z&&c.status===404))throw c;r.hasMore=!1}}},s=await Promise.allSettled(Array.from({length:Math.min(up,n.length)},o));for(let r of s)if(r.status==="rejected")throw r.reason}#s({buffer:t}){let n=t.at(-1);return n?n.offset===this.filter.offset?-1/0:this.filter.source==="newest"?-n.time:n.time:1/0}async#r(t,n){let{entry:o,
message:s,offset:r,time:i}=t.buffer[t.buffer.length-1],c=await hs(o,s,n,this.#o);t.buffer.pop();let l=typeof s?.index=="number"?`${o.id}:${s.index}`:o.id,d=this.cursors.length>1?this.cursors.indexOf(t):void 0,{producer:u,isKafka:p}=o,f={id:l,partition:d,offset:r,publishTime:i,producer:u,isKafka:p,message:s,...c};mp(this.filter,f)&&this.rows.push(f),this.scanned++,c.note&&s?.payload!==null&&this.undecoded++,[this.times,t.offsets]=[Ka(this.times,i),Ka(t.offsets,r)]}async more(t){this.#e=!1;let{cursors:n}=this,
o=this.#t??=await ke(n[0].topic),s=()=>n.reduce((l,d)=>l+d.fetched,0),r=this.rows.length+tp,i=s()+Math.min(op,np*n.length),c=performance.now();for(let l=c;this.hasMore&&!this.#e&&this.rows.length<r;){if(n.some(d=>d.hasMore&&!d.buffer.length)){if(s()>=i)return;await this.#n()}else{let d=n.reduce((u,p)=>this.#s(p)<this.#s(u)?p:u);await this.#r(d,o)}if(performance.now()-c>sp)return;performance.now()-l>rp&&(t?.(),await new Promise(d=>setTimeout(d)),l=performance.now())}}};var fp=["REAL_TOPIC","REAL_SUBSCRIPTION","ORIGIN_MESSAGE_ID","ORIGIN_MESSAGE_IDY_TIME","RECONSUMETIMES","DELAY_TIME"],$p=500,hp=524288;function an(e){let t=e?.properties.REAL_TOPIC;return t===void 0?void 0:V(t.includes("/")?t:`public/default/${t}`)?.full??t}function gp(e,t){if(e.sealed)return"encrypted, chunked or damaged";if(e.messages.some(n=>ne(an(n)??t)!==ne(t)))return"from another topic";if(e.messages.some(n=>n.hasBinaryKey||n.payload===null))return"with an ordering key, a binary key or a n\
ull value"}var bp=({payload:e,key:t,properties:n,eventTime:o})=>({payloadBase64:e,key:t,properties:Object.fromEntries(Object.entries(n).filter(([s])=>!fp.includes(s))),eventTime:o&&pe(o)});async function yp(e,t,n){for(let o=0;o<n.length;){let s=[];for(let c=0;o<n.length&&s.length<$p&&(c+=JSON.stringify(n[o]).length,!(c>hp&&s.length));o++)s.push(bp(n[o]));let i=(await h(`topics/${L(e)}`,{method:"POST",body:{schemaVersion:t,messages:s}})).messagePublishResults.find(c=>c.errorCode);if(i)throw new Error(
`${e} did not take a message: ${i.errorMsg}`)}}function _p(e,t,n){let o=t.find(s=>s.version===e.schemaVersion);if(!(!o||o.type==="NONE"))return n.findLast(s=>s.type===o.type&&s.data===o.data)?.version??null}async function Xa({topic:e,subscription:t,backlog:n,target:o},s,r){if(/^\.\.?$/.test(t))throw new Error("A browser cannot acknowledge on this subscription: use another.");let[i,c]=await Promise.all([ke(e),ke(o)]),l=`topics/${L(e)}/subscription/${encodeURIComponent(t)}/ack`;for(let[d,u]=[0,0];d<
n&&r();){let{entries:p,covered:f=p.length}=await it(e,t,`whole&skip=${u}&limit=${Math.min(100,n-d)}`);if(!f)break;d+=f,u+=f-p.length;let m=[];for(let $ of p){let g=_p($,i,c),b=gp($,o)??(g===null?"with a schema that the topic does not have":"");b||g===null?(s.left.set(b,(s.left.get(b)??0)+Math.max(1,$.messages.length)),u++):m.length&&m[m.length-1].version===g?m[m.length-1].entries.push($):m.push({version:g,entries:[$]})}for(let $ of m){let g=$.entries.flatMap(b=>b.messages);await yp(o,$.version,g),
await h(l,{method:"POST",body:{messageIds:$.entries.map(b=>b.id)}}),s.moved+=g.length}}}var wp=100,Sp=500,Ya=new TextEncoder,kp=new Map([["date",86400000000000n],["timestamp-millis",1000000n],["timestamp-micros",1000n]]);function Za(e){let t=new Map;nn(e,"",t);let n=new Map([...t.values()].map(({type:o,space:s})=>[o,s]));return function o(s,r){return typeof s=="string"?t.get(`${r}.${s}`)??t.get(s)??{type:{type:s},space:r}:typeof s.type=="object"?o(s.type,r):{type:s,space:n.get(s)??r}}}function cn(e){let t=[],n=BigInt(e)<<1n^BigInt(e)>>63n;for(;n>0x7fn;n>>=7n)t.push(Number(n&0x7fn)|
128);return[...t,Number(n)]}var gs=e=>[cn(e.length),e],Ja=e=>e.length?[cn(e.length),e,0]:0,bs=e=>typeof e=="object"&&e!==null&&!Array.isArray(e),ys=e=>typeof e=="bigint"||Number.isSafeInteger(e);function vp({logicalType:e},t){if(ys(t)||typeof t=="string"&&/^-?\d+$/.test(t))return BigInt(t);let n=kp.get(e),o=typeof t=="string"&&/^\d{4}-\d\d-\d\d/.test(t)?Date.parse(t):NaN;if(!n||Number.isNaN(o))return;let s=/\.\d{3}(\d{1,3})/.exec(t)?.[1].padEnd(3,"0")??0;return(BigInt(o)*1000000n+BigInt(s)*1000n)/
n}function xp({logicalType:e,scale:t=0,size:n},o){let s=/^0x((?:[\da-f]{2})*)$/i.exec(o)?.[1]??(o===""?"":void 0),[,r,i=""]=/^(-?\d+)(?:\.(\d+))?$/.exec(o)??[];if(e==="decimal"&&r&&i.length<=t){let c=BigInt(r+i.padEnd(t,"0")),l=n??1;for(;BigInt.asIntN(l*8,c)!==c;)l++;s=BigInt.asUintN(l*8,c).toString(16).padStart(l*2,"0")}return s===void 0?void 0:Uint8Array.from(s.match(/../g)??[],c=>parseInt(c,16))}function ec(e,t){switch(e.type){case"null":return t===null?[]:void 0;case"boolean":return typeof t==
"boolean"?Number(t):void 0;case"int":case"long":{let n=vp(e,t);return n!==void 0&&BigInt.asIntN(e.type==="int"?32:64,n)===n?cn(n):void 0}case"float":case"double":return typeof t=="number"||typeof t=="bigint"?new Uint8Array((e.type==="float"?Float32Array:Float64Array).of(Number(t)).buffer):void 0;case"string":return typeof t=="string"?gs(Ya.encode(t)):void 0;case"enum":return e.symbols.includes(t)?cn(e.symbols.indexOf(t)):void 0;case"bytes":case"fixed":{let n=xp(e,t);return e.type==="bytes"?n&&gs(
n):n?.length===e.size?n:void 0}}}function Tp(e,t){return e.logicalType||e.type==="bytes"||e.type==="fixed"?t!==null:e.type==="long"?ys(t)||Number.isInteger(t):!(e.type==="int"&&typeof t=="string")&&ec(e,t)!==void 0}function Ep(e,t){return e.type==="enum"?`one of ${e.symbols.join(", ")}`:e.type==="long"&&Number.isInteger(t)?"a long, without a decimal point or an exponent":!e.logicalType&&(e.type==="bytes"||e.type==="fixed")?`${e.size??"any"} bytes in hexadecimal, such as "0x01ff"`:e.logicalType??
e.type}function Op(e,t){let n=typeof t=="string"&&!/^0x/.test(t)&&!e.some(s=>s.symbols),o=({type:s,logicalType:r})=>ys(t)?s==="int"||s==="long":n&&s==="string"&&!r;return[...e.keys()].sort((s,r)=>Number(o(e[r]))-Number(o(e[s])))}function Cp(e,t){let[n,...o]=bs(t)?Object.keys(t):[],s=e.findIndex(({type:r,space:i})=>r.name?[r.name,`${i}.${r.name}`].includes(n):r.type===n);return s<0||o.length?[]:[[s,t[n]]]}function tc(e,t,{checkOnly:n}={}){let o=Za(e);function s(i,c,l,d,u){let{type:p,space:f}=o(i,
c),m=b=>new Error(d.length?`${d.join(".")}: ${b}`:b);if(d.length>wp)throw new Error("it is nested too deeply");let $=(b,k,w)=>s(b,f,k,[...d,String(w)]);if(Array.isArray(p)){let b,k=p.map(C=>o(C,f)),_=(u?[...p.keys()]:Op(k.map(C=>C.type),l)).map(C=>[C,l]);for(let[C,ue]of n?_:[..._,...Cp(k,l)])try{return[cn(C),s(p[C],f,ue,d,u)]}catch(se){(p[C]!=="null"||!b)&&(b=se)}throw b}if(p.type==="array"&&Array.isArray(l))return Ja(l.map((b,k)=>$(p.items,b,k)));if(p.type==="map"&&bs(l))return Ja(Object.keys(l).
map(b=>[gs(Ya.encode(b)),$(p.values,l[b],b)]));if(p.fields&&bs(l)){let b=p.fields,k=Object.keys(l).find(w=>!b.some(_=>_.name===w));if(k!==void 0)throw m(`unknown field \u201C${k}\u201D`);return b.map(w=>{if(Object.hasOwn(l,w.name))return $(w.type,l[w.name],w.name);if(!("default"in w)&&![w.type].flat().includes("null"))throw m(`missing field \u201C${w.name}\u201D`);return s(w.type,f,w.default??null,[...d,w.name],!0)})}let g=n?Tp(p,l)?[]:void 0:ec(p,l);if(g===void 0)throw m(l===void 0?"missing val\
ue":`expected ${Ep(p,l)}`);return g}let r=i=>typeof i=="number"?[i]:Array.isArray(i)?i.flatMap(r):[...i];return Uint8Array.from(r(s(e,"",t,[])))}function nc(e){let t=Za(e),n=Sp;function o(s,r,i){let{type:c,space:l}=t(s,r);if(--n<0||i.includes(c))return null;if(Array.isArray(c))return o(c.find(u=>u!=="null")??"null",l,i);if(c.type==="array")return[o(c.items,l,i)].filter(u=>u!==null);if(c.fields){let u=p=>[p.name,p.default??o(p.type,l,[...i,c])];return Object.fromEntries(c.fields.map(u))}if(c.type===
"fixed")return`0x${"00".repeat(Math.min(c.size,64))}`;let d={null:null,boolean:!1,string:"",bytes:"0x00",map:{},enum:c.symbols?.[0]};return Object.hasOwn(d,c.type)?d[c.type]:0}return o(e,"",[])}var _s=e=>btoa(Array.from(e,t=>String.fromCharCode(t)).join("")),io=e=>t=>{let n=e*8;if(!/^-?\d+$/.test(t)||BigInt.asIntN(n,BigInt(t))!==BigInt(t))throw new Error(`expected a ${n}-bit integer`);return new Uint8Array(BigInt64Array.of(BigInt(t)).buffer,0,e).reverse()},oc=e=>t=>{if(!t||Number.isNaN(Number(t)))throw new Error("expected a number");return new Uint8Array(e.of(Number(t)).buffer).reverse()},sc={BOOLEAN:e=>{if(e!=="true"&&e!=="false")throw new Error("expected true or false");return Uint8Array.
of(+(e==="true"))},INT8:io(1),INT16:io(2),INT32:io(4),INT64:io(8),FLOAT:oc(Float32Array),DOUBLE:oc(Float64Array)},ws=({type:e,properties:t})=>e==="STRING"?/^utf-?8$/i.test(t?.__charset??"utf-8"):["JSON","AVRO",...Object.keys(sc)].includes(e);function rc({type:e,data:t}){try{return e==="AVRO"||e==="JSON"?JSON.stringify(nc(nt(t)),null,2):""}catch{return""}}function Mp(e){try{return Sn(e)}catch(t){throw new Error(`The value is not valid JSON: ${t.message}`,{cause:t})}}function ic(e,t,n){if(t==="bas\
e64")return{payloadBase64:e.replace(/\s/g,"")};let o=t==="schema"?n?.type:void 0,s=t==="json"||o==="JSON"||o==="AVRO"?Mp(e):void 0;if(!n||!o||o==="STRING"||o==="JSON"&&!n.data)return{payload:e};try{let r=sc[o]?.(e.trim())??tc(nt(n.data),s,{checkOnly:o==="JSON"});return o==="JSON"?{payload:e}:{payloadBase64:_s(r)}}catch(r){throw new Error(`The value does not match the schema: ${r.message}.`,{cause:r})}}var ao=new EventTarget,Np=["STRING","JSON"];function Pp(e){if(!e)return[["text","Text"],["json","JSON"],["base64","Binary (Base64)"]];let t=`${e.type} schema, version ${e.version}`,n=["base64",`Already encoded (Base64) for the ${t}`];return ws(e)?[["schema",t],n]:[n]}function Ap(e){let n=e.split(/\r?\n/).filter(o=>o.trim()).map(o=>{let[s,...r]=o.split("=");if(!s.trim()||!r.length)throw new Error(`The property \u201C${o}\u201D is not written as name=value.`);return[s.trim(),r.join("=").trim()]});
return Object.fromEntries(n)}async function Lp(e,t,n){let o=t&&Np.includes(t.type),s=_s(new TextEncoder().encode(t?.data)),i={valueSchema:o?{type:t.type,schema:s,properties:t.properties}:void 0,schemaVersion:t?.version,messages:[n]},c=await h(`topics/${L(e)}`,{method:"POST",body:i}).catch(p=>{throw p instanceof z&&t&&!o&&/SchemaValidationEnforced/.test(p.message)?new Error(`This topic enforces its schema, and the HTTP API cannot declare one of type ${t.type}. Use a Pulsar client. The server said\
: ${p.message}`):p}),[{errorCode:l,errorMsg:d,messageId:u}]=c.messagePublishResults;if(l)throw new Error(d);return u}function Ip({topic:e,onClose:t}){let n=S(()=>ke(e),[e]),o=n.data?.at(-1),s=o&&!["NONE","BYTES"].includes(o.type)?o:void 0,r=Pp(s),[i,c]=x(""),[l]=r.find(([$])=>$===i)??r[0],[d,u]=x(void 0),p=d??(s&&l==="schema"?rc(s):""),f=e.startsWith("persistent:"),m=async $=>{let[g,b,k]=["key","properties","delay"].map(C=>String($.get(C)??"")),w=await Lp(e,s,{...ic(p,l,s),key:g||void 0,properties:Ap(
b),deliverAfterMs:k.trim()&&Ve(k,be)||void 0});if(ao.dispatchEvent(new Event("published")),!f)return"Published. A non-persistent topic assigns no message ID.";let _=Number(w.split(":")[2]);return a`Published as <code>${w}</code>${_>=0&&` to partition ${_}`}.`};return a`
    <${Q} title="Publish to ${V(e)?.local}" verb="Publish" repeats isReady=${!!n.data} run=${m} onClose=${t}>
      ${n.error&&a`<${v} of=${n} />`}
      <${q} label="Format">
        <select value=${l} onChange=${R(c)}>${r.map(([$,g])=>a`<option value=${$}>${g}</option>`)}</select>
      <//>
      ${s&&!ws(s)&&a`<${O} tone="idle">The console cannot encode values of this ${s.type} schema. Paste an encoded value, or use a Pulsar client.<//>`}
      <${q} label="Value" hint=${l==="schema"&&s?.type==="AVRO"&&"Enter JSON. It is checked against the schema and encoded as Avro."}>
        <textarea rows="6" autofocus ...${I} value=${p} onInput=${R(u)} />
      <//>
      <div class="pair">
        <${q} label="Key" hint="Optional. It selects the partition."><input name="key" ...${I} /><//>
        ${f&&a`<${q} label="Delay" hint="Optional. Only shared subscriptions wait."><input name="delay" placeholder="30 s" ...${I} /><//>`}
      </div>
      <${q} label="Properties"><textarea name="properties" rows="2" placeholder="name=value, one per line" ...${I} /><//>
    <//>`}function ac({topic:e,reload:t}){let{dialog:n,open:o}=B(t);return a`<button class="primary" onClick=${()=>o(Ip,{topic:e})}>Publish…</button>${n}`}var co="redrive";async function Rp(e){for(let t of e){let n=an((await it(t,null,"limit=1")).entries[0]?.messages[0]);if(n)return ne(n)}return""}function Dp({topic:e,parts:t,stats:n,onClose:o}){let s=Object.keys(n.subscriptions).filter(b=>n.subscriptions[b].isDurable),[r,i]=x(s.includes(co)?co:s[0]??co),c=S(()=>Rp(t),[e]),[l,d]=x(void 0),[u,p]=x(0),f=Y(!0);le(()=>()=>{f.current=!1},[]);let m=V((l??c.data??"").trim()),$=async()=>{if(!m||ne(m.full)===ne(e))throw new Error("The target must be a diff\
erent topic.");if(!m.full.startsWith("persistent://"))throw new Error("The target must be a persistent topic.");let b={moved:0,left:new Map},k=()=>(p(b.moved),f.current);try{let{partitions:_}=await h(`admin/v2/${L(m.full)}/partitions`);_||await h(`admin/v2/${L(m.full)}/stats`),await h(Bt(e,r),{method:"PUT",body:"earliest"}).catch(C=>{if(!(C instanceof z&&C.status===409))throw C});for(let C of t){let{msgBacklog:ue,consumers:se}=(await h(`admin/v2/${L(C)}/stats`)).subscriptions[r];if(se.length)throw new Error(
`Subscription ${r} has consumers: stop them, or choose another.`);await Xa({topic:C,subscription:r,backlog:ue,target:m.full},b,k)}}catch(_){throw new Error(`${ae(_)} (${y(b.moved)} redriven; the rest remain in the backlog.)`,{cause:_})}let w=[...b.left].map(([_,C])=>` Skipped: ${y(C)} ${_}.`);return`Redrove ${M(b.moved,"message")} to ${m.full}.${w.join("")}`},g=b=>a`<option value=${b}>
    ${b} (${s.includes(b)?`${y(n.subscriptions[b].msgBacklog)} in backlog`:"new, starts at the oldest message"})</option>`;return a`
    <${F} title="Redrive dead letters" verb="Redrive" name=${m?.full.replace(/^persistent:\/\//,"")??"\u2026"}
      isReady=${!!m} run=${$} onClose=${o}>
      <p>Each message is published again and then acknowledged here. <strong>Every subscription</strong> of the target receives it again.
        Messages from another topic are skipped. Closing this dialog stops the redrive.</p>
      <label>Subscription
        <select value=${r} onChange=${R(i)}>${[...new Set([...s,co])].map(g)}</select>
      </label>
      <label>Target topic<input value=${l??c.data??""} placeholder="tenant/namespace/topic" onInput=${R(d)} /></label>
      ${c.error&&a`<${O} tone="bad">${c.error}<//>`}
      ${u>0&&a`<p role="status">${y(u)} redriven so far.</p>`}
    <//>`}function lo(e){let[t,n]=x(!1);return a`<button onClick=${()=>n(!0)}>Redrive…</button>${t&&a`<${Dp} ...${e} onClose=${()=>{n(!1),e.reload()}} />`}`}var Ss=(e,t,n,o)=>h(`${Bt(e,t)}/${n}`,{method:"POST",body:o});function Bp({topic:e,isWhole:t,name:n,onClose:o}){let[s,r]=x(t?"some":"all");return a`
    <${F} title="Skip messages" verb="Skip" name=${n} run=${async c=>{let l=Number(c.get("entries"));return await Ss(e,n,s==="all"?"skip_all":`skip/${l}`),s==="all"?"The backlog was skipped.":`Skipped up to ${M(l,"entry","entries")}.`}} onClose=${o}>
      <p>Skipped messages count as acknowledged and are never delivered to this subscription. An entry is one message, or one batch.</p>
      <label>Messages to skip
        <select value=${s} onChange=${R(r)}>
          <option value="some" disabled=${!t}>The oldest entries${!t&&" (choose a partition first)"}</option>
          <option value="all">The whole backlog</option>
        </select>
      </label>
      ${s==="some"&&a`<label>Entries<input name="entries" type="number" min="1" max="1000000000" defaultValue="1" required /></label>`}
    <//>`}function ks({topic:e,isWhole:t,name:n,id:o,onClose:s}){let[r,i]=x(o?"id":"time");return a`
    <${F} title="Seek" verb="Seek" name=${n} run=${async l=>{if(r==="id"){let[d,u,p]=String(l.get("id")).split(":");await Ss(e,n,"resetcursor",{ledgerId:d,entryId:u,batchIndex:p})}else await Ss(e,n,`resetcursor/${r==="time"?Date.parse(String(l.get("time"))):0}`);return"The subscription was moved. Its consumers reconnect and continue from the new position."}} onClose=${s}>
      <p>Messages before the new position are skipped. Messages after it are delivered, even if they were acknowledged.</p>
      <label>To
        <select value=${r} onChange=${R(i)}>
          <option value="time">A time</option>
          <option value="earliest">The oldest stored message</option>
          <option value="id" disabled=${!t}>A message${!t&&" (choose a partition first)"}</option>
        </select>
      </label>
      ${r==="time"&&a`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
      ${r==="id"&&a`<label>Ledger:entry, or ledger:entry:index in a batch
        <input name="id" pattern="[0-9]+:[0-9]+(:[0-9]+)?" defaultValue=${o} required /></label>`}
    <//>`}function Up({topic:e,name:t,onClose:n}){return a`
    <${F} title="Delete the subscription" verb="Delete" name=${t} run=${()=>h(Bt(e,t),{method:"DELETE"}).then(()=>"The subscription was deleted.")} onClose=${n}>
      <p>Its cursor and backlog are lost. Deletion fails while consumers are connected.</p>
    <//>`}var cc=e=>$t(e.consumers.length,e.msgBacklog,e.blockedSubscriptionOnUnackedMsgs);function Fp(e){let{"jms.selector":t,"jms.filtering":n}=e.subscriptionProperties??{};return a`<bdi>${e.name}</bdi> ${e.isReplicated&&a`<span class="tag">replicated</span>`}
    ${t&&n!=="false"&&a`<p class="dim">Filter: <code>${t}</code></p>`}
    <div class="phone">${cc(e)}</div>`}function lc({topic:e,parts:t,stats:n,reload:o}){let[s,r]=x(null),i=()=>{r(null),o()},l=[{title:"Subscription",kind:"wide",cell:Fp},{title:"Type",kind:"extra",cell:u=>u.type==="None"?"":u.type},{title:"State",kind:"extra",cell:cc},{title:"Backlog",kind:"number strong",cell:u=>y(u.msgBacklog)},{title:"Unacked",kind:"number extra",cell:u=>y(u.unackedMessages)},{title:"Delayed",kind:"number extra",cell:u=>y(u.msgDelayed)},{title:"Out/s",kind:"number extra",cell:u=>U(
u.msgRateOut)},{title:"Last ack",kind:"extra",cell:u=>te(u.lastAckedTimestamp)},{title:"Actions",kind:"actions",cell:({name:u,isDurable:p})=>p&&e.startsWith("persistent:")&&a`
      <a class="button" aria-label="Peek ${u}" href=${P("topic",{name:e,tab:"messages",source:`of:${u}`})}>Peek</a>
      ${Object.entries({Skip:Bp,Seek:ks,Delete:Up}).map(([f,m])=>a`
        <button aria-label="${f} ${u}" onClick=${()=>r({Action:m,name:u})}>${f}</button>`)}`}],d=Object.entries(n.subscriptions).map(([u,p])=>({...p,name:u}));return a`
    <${E} columns=${l} rows=${d} id=${u=>u.name} empty="No subscriptions." />
    ${s&&a`<${s.Action} topic=${e} isWhole=${t[0]===e} name=${s.name} onClose=${i} />`}`}var uc=["source","key","property","text","from","until","offset"],vs=300,xs=12;function dc(e){let[t,...n]=new Set(e.map(fs));return n.length||!t?"Key":t==="mqtt"?"Topic name":"Routing key"}var Ts=e=>e.key?.text??e.message?.key;function qp(e,t){let[n,o,s,r,i,c,l]=uc.map(g=>t.get(g)??""),[d,u]=x({}),[p,f]=x(0),m=async g=>{u({scan:g,isBusy:!0});let b=()=>u(w=>({...w})),k=await g.more(b).then(()=>{},ae);u(w=>w.scan===g?{scan:g,error:k}:w)};le(()=>{let g={from:Date.parse(i)||void 0,until:Date.parse(c)+
999||void 0},b=new so(e,{source:/^(oldest$|of:.)/.test(n)?n:"newest",key:o,property:s,text:r,offset:/^\d{1,15}$/.test(l)?Number(l):void 0,...g});return m(b),()=>b.stop()},[e[0],e.length,n,o,s,r,i,c,l,p]);let $=()=>f(g=>g+1);return le(()=>(ao.addEventListener("published",$),()=>ao.removeEventListener("published",$)),[]),{...d,more:m,restart:$}}function jp({query:e,subscriptions:t,restart:n}){let o=de(i=>{let c=uc.map(l=>{let d=String(i.get(l));return[l,l==="property"?d.trim():d]});c.every(([l,d])=>d===
(e.get(l)??""))?n():D(Object.fromEntries(c))}),s=(i,c,l)=>a`<label>${c}<input name=${i} defaultValue=${e.get(i)??""} ...${l} /></label>`,r=[["","Newest first"],["oldest","Oldest first"],...t.map(i=>[`of:${i}`,`Backlog of ${i}`])];return a`
    <form class="filters search" onSubmit=${o}>
      <label>Source
        <select name="source">
          ${r.map(([i,c])=>a`<option value=${i} defaultSelected=${i===e.get("source")}>${c}</option>`)}
        </select>
      </label>
      ${s("offset","Start at offset",{type:"number",min:0,max:1e15-1})}
      ${s("from","From",{type:"datetime-local",step:1})}${s("until","Until",{type:"datetime-local",step:1})}
      ${s("key","Key",{placeholder:"Key, topic name or routing key"})}
      ${s("property","Property",{placeholder:"name=value"})}${s("text","Key or value contains")}
      <button class="primary">Search</button>
    </form>`}function Es({row:e}){let{partition:t,offset:n,publishTime:o,producer:s,isKafka:r,message:i,schema:c,format:l,key:d,text:u,note:p}=e,f=[["Partition",t?.toString()],["Offset",n?.toString()],[r?"Timestamp":"Published",oe(o)],["Producer",s],["Event time",!r&&i?.eventTime&&oe(i.eventTime)],[dc([e]),Ts(e)],["Key schema",d?.format??d?.note],["Size",i&&N(i.size)],["Schema",l??(c&&`${c.type}, version ${c.version}`)]].filter(([,g])=>g),m=g=>a`<dl>${g.map(([b,k])=>a`<dt>${b}</dt><dd>${k}</dd>`)}</dl>`,
$=Object.entries(i?.properties??{});return a`
    ${m(f)}
    ${$.length>0&&a`<h3>Properties</h3>${m($)}`}
    ${p&&a`<${O} tone="idle">${p}<//>`}
    ${u&&a`<pre tabindex="0" aria-label="Value">${Et(u)}</pre>`}`}function Vp({row:e,subscriptions:t,onSeek:n,onClose:o}){return a`
    <${Wt} title="Message ${e.id}" onClose=${o}>
      <${Es} row=${e} />
      <footer>
        ${t.length>0&&a`
          <form class="tools" onSubmit=${de(s=>n(String(s.get("name"))))}>
            <select name="name" aria-label="Subscription">${t.map(s=>a`<option value=${s}>${s}</option>`)}</select>
            <button>Seek to here…</button>
          </form>`}
        <button onClick=${Ht}>Close</button>
      </footer>
    <//>`}function Os({rows:e}){let t=o=>{let{id:s,partition:r,offset:i,publishTime:c,producer:l,message:d,text:u}=o;return[s,pe(c),l,Ts(o),JSON.stringify(d?.properties),u,r,i]},n=["id","published","producer","key","properties","value","partition","offset"];return a`<${Se} name="messages" rows=${()=>[n,...e.map(t)]} />`}function Cs({rows:e,parts:t,subscriptions:n,empty:o}){let{dialog:s,open:r}=B(),i=Number(/-partition-(\d+)$/.exec(t[0])?.[1]??0),c=u=>u.partition??(u.isKafka?i:void 0),l=u=>{let p=f=>r(
ks,{topic:t[u.partition??0],isWhole:!0,name:f,id:u.id});r(Vp,{row:{...u,partition:c(u)},subscriptions:n,onSeek:p})},d=[{title:"Message ID",cell:u=>a`<button class="link" aria-label="Message ${u.id}" onClick=${()=>l(u)}>${u.id}</button>`},...t.length>1||e.some(u=>u.isKafka)?[{title:"Partition",kind:"number extra",cell:c}]:[],...e.some(u=>u.offset!==void 0)?[{title:"Offset",kind:"number",cell:u=>u.offset}]:[],{title:"Published",kind:"extra",cell:u=>oe(u.publishTime)},{title:dc(e),kind:"name extra",
cell:u=>Ts(u)?.slice(0,vs)},{title:"Value",kind:"value",cell:u=>u.note?a`<span class="dim" title=${u.note}>${u.text.slice(0,vs)||u.note}</span>`:u.text.slice(0,vs)},{title:"Size",kind:"number extra",cell:u=>u.message&&N(u.message.size)}];return a`<${E} columns=${d} rows=${e} empty=${o} />${s}`}function Wp({scan:{cursors:e,times:t,undecoded:n,filter:o}}){let s=e.flatMap(({offsets:c},l)=>c?`${c.join("\u2013")}${e.length>1?` of partition ${l}`:""}`:[]),r=s.length>xs?` and ${M(s.length-xs,"more part\
ition")}`:"",i=[t&&`Scanned from ${oe(t[0])} to ${oe(t[1])}, offsets ${s.slice(0,xs).join(", ")}${r}.`,o.text&&n>0&&`${M(n,"value")} could not be decoded for the search.`,e.some(c=>c.isCompacted)&&"Older messages that only the compacted log holds are not scanned: use Key lookup."].filter(Boolean);return i.length>0&&a`<p class="coverage dim">${i.join(" ")}</p>`}function pc(e){let{parts:t,stats:n,query:o}=e,{scan:s,isBusy:r,error:i,more:c,restart:l}=qp(t,o),d=Object.keys(n.subscriptions).filter($=>n.
subscriptions[$].isDurable),u=s?.rows??[],p=M(s?.scanned??0,"message"),f=`${y(u.length)} found in ${p}${t.length>1?` of ${y(t.length)} partitions`:""}`,m=s?.hasMore?`No match in ${p}. Load more to continue the search.`:"No messages found.";return a`
    <${jp} key=${String(o)} query=${o} subscriptions=${d} restart=${l} />
    ${i&&a`<${O} tone="bad">${i}<//>`}
    <${Cs} key="table ${o}" rows=${u} parts=${t} subscriptions=${d}
      empty=${r||!s?"Loading\u2026":i?"":m} />
    ${s&&a`<${Wp} scan=${s} />`}
    <footer>
      <span class="dim" role="status">${r||!s?`Scanning: ${f}\u2026`:`${f}${s.hasMore?"; there are more":""}.`}</span>
      ${u.some($=>an($.message))&&a`<${lo} ...${e} />`}
      <${Os} rows=${u} />
      <button disabled=${!r} onClick=${()=>s?.stop()}>Stop</button>
      <button disabled=${r||!s?.hasMore} onClick=${()=>s&&c(s)}>Load more</button>
    </footer>`}async function Hp(e,t){if(!t)return{};let[n,o]=await Promise.all([h(`${re}/key/${L(e)}?key=${encodeURIComponent(t)}`),ke(e)]);if(!n.message)return{isDeleted:n.isDeleted};let s=await hs(n,{...n.message,key:null},o,new Ge(e));return{row:{...n,...s}}}function mc({topic:e,query:t}){let n=t.get("key")??"",o=S(()=>Hp(e,n),[e,n]),s=de(l=>{let d=String(l.get("key"));d===n?o.reload():D({key:d})}),{row:r,isDeleted:i}=o.data??{},c=i?"This key was deleted.":"The topic has no value for this key.";return a`
    <form key=${n} class="filters" onSubmit=${s}>
      <label>Key<input name="key" ...${I} defaultValue=${n} required /></label>
      <button class="primary">Look up</button>
    </form>
    <${v} of=${o} />
    ${r&&a`<div class="details"><h3>Message ${r.id}</h3><${Es} row=${r} /></div>`}
    ${o.data&&!r&&a`<p class="empty" role="status">${n?c:"Enter a key to see its latest value."}</p>`}`}var Ms=["AVRO","JSON","PROTOBUF","PROTOBUF_NATIVE","KEY_VALUE"],zp='{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}';function Gp({topic:e,versions:t,onClose:n}){let o=t.at(-1),[s,r]=x(o?.type??"AVRO"),[i,c]=x(Et(o?.data??"")),l=Ms.includes(s),d=async f=>{let m=f.currentTarget.files?.[0];m&&c(Va(new Uint8Array(await m.arrayBuffer())))},u=async()=>{let f=o&&i===Et(o.data)?o.data:i,m={type:s,schema:l?f:s===o?.type?o.data:"",properties:s===o?.type?o.properties:{}},{version:$}=(await h(
`${ro(e)}/schema`,{method:"POST",body:m})).version;return t.some(g=>g.version===$)?`This schema is already registered as version ${$}.`:`Registered version ${$}.`},p=new Set([...Ms,"STRING",...qa,s]);return a`
    <${Q} title="Upload schema" verb="Upload" run=${u} onClose=${n}>
      <${q} label="Type">
        <select value=${s} onChange=${R(r)}>${[...p].map(f=>a`<option value=${f}>${f}</option>`)}</select>
      <//>
      ${l&&a`
        <${q} label="Definition" hint="AVRO and JSON both take an Avro definition. It must pass the topic's compatibility check.">
          <textarea rows="14" required placeholder=${zp} ...${I} value=${i} onInput=${R(c)} />
        <//>
        <${q} label="Load from a file"><input type="file" accept=".avsc,.json" onChange=${d} /><//>`}
    <//>`}function Qp({topic:e,versions:t,onClose:n}){let o=async()=>{await h(`${ro(e)}/schema`,{method:"DELETE"})};return a`
    <${F} title="Delete schema" verb="Delete" name=${V(ne(e))?.local} run=${o} onClose=${n}>
      <p>This deletes ${M(t.length,"version")}. The topic then accepts any schema, including one that its consumers cannot read.</p>
    <//>`}function fc({topic:e}){let t=S(()=>ke(e),[e],A),[n,o]=x(""),{dialog:s,open:r}=B(()=>(o(""),t.reload())),i=t.data??[],c=i.find(u=>String(u.version)===n)??i.at(-1),l=c&&[["Type",c.type],["Registered",oe(c.timestamp??0)],...Object.entries(c.properties??{})],d=u=>a`<option value=${u.version}>Version ${u.version}${u===i.at(-1)?" (latest)":""}</option>`;return a`
    <${v} of=${t} />
    ${t.data&&a`
      <header>
        <div>${c&&a`<select aria-label="Version" value=${c.version} onChange=${R(o)}>${i.toReversed().map(d)}</select>`}</div>
        <div class="tools">
          ${c&&a`<button onClick=${()=>r(Qp,{topic:e,versions:i})}>Delete schema…</button>`}
          <button onClick=${()=>r(Gp,{topic:e,versions:i})}>Upload schema…</button>
        </div>
      </header>
      ${l?a`<dl>${l.map(([u,p])=>a`<dt>${u}</dt><dd>${p}</dd>`)}</dl>`:a`<p class="empty">This topic has no schema.</p>`}
      ${c&&Ms.includes(c.type)&&a`<pre tabindex="0" aria-label="Schema definition">${Et(c.data)}</pre>`}`}
    ${s}`}var Ct="Values whose schema version could not be determined are shown undecoded. The Messages tab decodes stored messages.",Kp=87380;function Xp(e){let t=[0n],n=0n;for(let s of Ne(e))t[t.length-1]|=BigInt(s&127)<<n,n=s<128?0n:n+7n,s<128&&t.push(0n);let o=s=>{let r=t.findIndex((i,c)=>c%2===0&&i===BigInt(s<<3));return r<0?-1:Number(BigInt.asIntN(64,t[r+1]))};return{position:`${o(1)}:${o(2)}`,partition:o(3),index:o(4)}}function $c(e){let{position:t,partition:n,index:o}=Xp(e.messageId),r={id:o<0?t:`${t}\
:${o}`,partition:n<0?void 0:n,publishTime:Date.parse(e.publishTime),text:""},i=e.error??(e.encryptionContext?"it is encrypted":e.chunk&&"it is a chunk of a large message");if(i)return{position:t,row:{...r,note:`The value cannot be shown: ${i}.`}};let c=e.payload??"",l=c.length/4*3-c.slice(-2).replace(/[^=]/g,"").length,d={key:e.key??null,properties:e.properties,eventTime:Date.parse(e.eventTime)||null,size:l};return{position:t,row:{...r,message:d},value:{size:l,key:d.key,payload:c.slice(0,Kp)}}}function Mt({
row:e,value:t},n){if(!t)return e;let s=(n??[]).map(r=>({schema:r,...ze(t,r)})).filter(r=>!r.note);return!n||s.some(({text:r})=>r!==s[0].text)?{...e,...ze(t),note:Ct}:s.length>1?{...e,text:s[0].text}:{...e,...s[0]??ze(t,n.at(-1))}}var Jp=1e3,Yp=3e3,ln=class{#e=new Map;#t=0;#o=0;#n=0;get ms(){return performance.now()-this.#o<Yp?this.#n:0}record(t,n){let[o,s]=[this.#e.get(t),performance.now()];if(this.#n=this.ms,this.#o=s,o&&Ot(n,o.position)){this.#n=Math.max(this.#n,s-o.at);return}o&&(this.#n=n===o.position?s-o.at:0),this.#e.delete(t),s>=this.#t&&!t.startsWith("non-persistent:")&&this.#s(t)}async#s(t){this.#t=1/0;let n=await h(`admin/v2/${L(t)}/lastMessageId`).catch(()=>null);n&&this.#e.set(t,{position:`${n.ledgerId}:${n.entryId}`,
at:performance.now()}),this.#t=performance.now()+Jp}};var Ns=500,Zp=1e4,em=2e3,tm=16<<20,hc=1e3,nm=5e3,om=500,[sm,rm]=[6,200],im=({type:e})=>e==="AVRO"||e==="KEY_VALUE",uo=class{rows=[];received=0;isConnected=!1;isDeleted=!1;lag=new ln;warning="";error="";filter=()=>!0;#e=[];#t=0;#o;#n="";#s;#r=[];#c=!1;#i;#f=0;#l=!1;#a={start:0,messages:0,bytes:0};constructor(t){this.topic=t,this.#o=new Ge(t)}async connect(){try{await this.#d(),await this.#$()}catch(o){return this.#h(o),this.#m()}if(this.#l)return;let t=new URL(`../ws/v2/reader/${L(this.topic)}?me\
ssageId=latest&receiverQueueSize=100`,location.href);t.protocol=t.protocol.replace("http","ws");let n=this.#i=ir(t);n.onopen=()=>[this.isConnected,this.error]=[!0,""],n.onmessage=({data:o})=>this.#w(o),n.onclose=({reason:o})=>this.#S(o)}stop(){this.#l=!0,clearTimeout(this.#f),this.#p()}async#$(){let{partitions:t}=await h(`admin/v2/${L(this.topic)}/partitions`);(this.isDeleted||t!==(this.#s??t))&&(this.warning="The topic was recreated or repartitioned, so the tail has restarted. Messages may be m\
issing."),[this.#s,this.isDeleted]=[t,!1]}#h(t){let n=t instanceof z&&t.status===404;this.error=n?"The topic no longer exists. The tail restarts if it is created again.":ae(t),n&&([this.isDeleted,this.warning]=[!0,""])}#u({partition:t}){return this.#s?`${this.topic}-partition-${t}`:this.topic}async#d(){this.#t=performance.now(),this.#e=await ke(this.topic)}#p(){this.#i&&(this.#i.onopen=this.#i.onmessage=this.#i.onclose=null),this.#i?.close(),[this.isConnected,this.lag]=[!1,new ln]}#m(){this.#l||
(this.#f=setTimeout(()=>this.connect(),this.error?3*hc:hc))}#g(t){this.received++,this.filter(t)&&this.rows.push(t)>Ns&&this.rows.shift()}async#y(){for(this.#c=!0;this.#r.length&&!this.#l;){let t=this.#r.splice(0),n=await this.#d().then(()=>this.#e,()=>{}),o=[];this.#n="";for(let i of t)o.push(await this.#b(i,n));let s=n?t.filter((i,c)=>o[c].note===Ct):[],r=await this.#_(s);t.forEach((i,c)=>{let l=n?.find(({version:d})=>d===r.get(i));this.#g(l?{...Mt(i,[l]),key:o[c].key}:o[c])}),await new Promise(
i=>setTimeout(i,om))}this.#c=!1}async#b(t,n){let{row:o,value:s}=t;if(!s||!ps(s))return Mt(t,n);if(this.#n)return{...Mt(t,[]),note:this.#n};try{let[r,i]=[await this.#o.key(s),await this.#o.value(s,n?.at(-1))];return{...i?{...o,...i}:Mt(t,n),key:r}}catch(r){return this.#n=`Cannot reach the schema registry: ${ae(r)}`,this.#b(t,n)}}async#_(t){let n=new Map,o=async r=>{let i=t.filter(({row:m})=>this.#u(m)===r),[c,l]=i[i.length-1].position.split(":").map(Number),[d,u]=i[0].position.split(":").map(Number),
p=Math.min(rm,c===d?l+1-u:1/0),{entries:f}=await it(r,null,`limit=${p}&before=${c}:${l+1}`);for(let m of i)n.set(m,f.find(({id:$})=>$===m.position)?.schemaVersion)},s=[...new Set(t.map(({row:r})=>this.#u(r)))];return await Promise.allSettled(s.slice(0,sm).map(o)),n}#w(t){let[n,o]=[JSON.parse(t),performance.now()],s=$c(n);if(this.#c||this.#e.some(im)||s.value&&ps(s.value)?(this.#r.push(s),this.#c||this.#y()):(this.#g(Mt(s,this.#e)),o-this.#t>nm&&this.#d().catch(()=>{})),this.lag.record(this.#u(s.
row),s.position),o-this.#a.start>1e3&&(this.#a={start:o,messages:0,bytes:0}),this.#a.bytes+=t.length,++this.#a.messages<em&&this.#a.bytes<tm&&this.lag.ms<Zp)return this.#i?.send(JSON.stringify({messageId:n.messageId}));this.warning="Messages arrived faster than the console can show them, so some were skipped.",this.#p(),this.#m()}async#S(t){let n=this.isConnected;if(this.#p(),n)this.warning=`The connection was interrupted${t&&` (${t})`}, so messages may be missing.`;else try{await this.#$(),await h(
`topics/${L(this.topic)}?from=latest&max=1&wait=1`),this.error="The WebSocket connection failed. If there is a proxy, it must forward WebSocket requests for /ws/."}catch(o){this.#h(o)}this.#m()}};var am=250,cm=2e3;function gc({isDeleted:e,isConnected:t,lag:n}){return e?["bad","Stopped"]:t?n.ms<cm?["good","Live"]:["warn",`At least ${Math.floor(n.ms/1e3)} s behind`]:["warn","Connecting\u2026"]}function bc({topic:e,parts:t}){let n=ko(()=>new uo(e),[e]),[,o]=x(""),[s,r]=x(""),[i,c]=x(null);le(()=>{n.connect();let f=setInterval(()=>o(String([n.received,gc(n),n.warning,n.error])),am);return()=>(clearInterval(f),n.stop())},[n]),n.filter=f=>$s(f,s);let l=(i??n).rows.filter(n.filter).reverse(),d=()=>c(
i?null:{rows:[...n.rows],received:n.received}),u=()=>{Object.assign(n,{rows:[],received:0,warning:""}),c(i&&{rows:[],received:0}),o("")},p=i?T("idle",`Paused, ${y(n.received-i.received)} new`):T(...gc(n));return a`
    <header>
      <span role="status">${p}</span>
      <div class="tools">
        <input class="filter" aria-label="Filter" placeholder="Key or value contains" ...${I} value=${s} onInput=${R(r)} />
        <button onClick=${d}>${i?"Resume":"Pause"}</button>
        <button onClick=${u}>Clear</button>
      </div>
    </header>
    ${n.error&&a`<${O} tone="bad">${n.error}<//>`}
    ${n.warning&&a`<${O} tone="warn">${n.warning}<//>`}
    ${l.some(f=>f.note===Ct)&&a`<${O} tone="warn">${Ct}<//>`}
    <${Cs} rows=${l} parts=${t} subscriptions=${[]} empty=${n.error?"":"Waiting for new messages\u2026"} />
    <footer>
      <span class="dim">${M(n.received,"message")} received. The newest ${Ns} are kept.</span>
      <${Os} rows=${l} />
    </footer>`}var lm=20,yc=[{title:"Address",kind:"extra",cell:e=>e.address.replace(/^\//,"")},{title:"Client",kind:"extra name",cell:e=>e.clientVersion},{title:"Connected",kind:"extra",cell:e=>te(Date.parse(e.connectedSince))}],um=[{title:"Producer",kind:"wide",cell:e=>e.producerName},{title:"In/s",kind:"number",cell:e=>U(e.msgRateIn)},{title:"Bytes/s",kind:"number",cell:e=>N(e.msgThroughputIn)},{title:"Access",kind:"extra",cell:e=>e.accessMode},...yc],dm=[{title:"Consumer",kind:"wide",cell:e=>a`${e.consumerName} ${e.
blockedConsumerOnUnackedMsgs&&T("warn","Blocked: too many unacked")}`},{title:"Subscription",kind:"name",cell:e=>e.subscription},{title:"Out/s",kind:"number",cell:e=>U(e.msgRateOut)},{title:"Unacked",kind:"number",cell:e=>y(e.unackedMessages)},{title:"Permits",kind:"number extra",cell:e=>y(e.availablePermits)},{title:"Last ack",kind:"extra",cell:e=>te(e.lastAckedTimestamp)},...yc],po=(e,t)=>t.exec(e.metadata??"")?.[1]??"";function pm(e){return e.bookkeeperDeleted||po(e,/storageClass=(\w+)/)?"Obj\
ect store":e.offloaded?"Disks and object store":"Disks"}var mm=[{title:"Ledger",cell:e=>e.ledgerId},{title:"State",cell:e=>po(e,/state=(\w+)/).toLowerCase()},{title:"Replicas",kind:"wide",cell:e=>e.underReplicated?T("warn","Under-replicated"):po(e,/writeQuorumSize=(\d+)/)},{title:"Nodes",cell:e=>[...new Set(e.metadata?.match(/\[.*?\]/g)?.join().match(/\d+/g))].join(", ")},{title:"Created",kind:"extra",cell:e=>e.metadata&&te(Number(po(e,/ctime=(\d+)/)))},{title:"Stored in",cell:pm},{title:"Entrie\
s",kind:"number",cell:e=>y(e.entries)},{title:"Size",kind:"number",cell:e=>N(e.size)}],_c=e=>Object.entries(e.subscriptions).flatMap(([t,n])=>n.consumers.map(o=>({...o,subscription:t}))),fm=({stats:e})=>a`<${E} columns=${um} rows=${e.publishers} empty="No producers are connected." />`,$m=({stats:e})=>a`<${E} columns=${dm} rows=${_c(e)} empty="No consumers are connected." />`;function wc({parts:[e]}){let t=S(()=>h(`admin/v2/${L(e)}/internalStats?metadata=true`),[e]),n=(o,s)=>s||o.entries>0?o:{...o,
entries:t.data.currentLedgerEntries,size:t.data.currentLedgerSize};return a`<${v} of=${t} />
    ${t.data&&a`<${E} columns=${mm} rows=${t.data.ledgers.toReversed().map(n)} empty="No ledgers yet." />`}`}var hm=[{tab:"",title:"Subscriptions",Tab:lc,count:e=>Object.keys(e.subscriptions).length},{tab:"producers",title:"Producers",Tab:fm,count:e=>e.publishers.length},{tab:"consumers",title:"Consumers",Tab:$m,count:e=>_c(e).length},{tab:"messages",title:"Messages",Tab:pc,persistentOnly:!0},{tab:"key",title:"Key lookup",Tab:mc,persistentOnly:!0},{tab:"delayed",title:"Delayed",Tab:Oa,persistentOnly:!0},
{tab:"tail",title:"Live tail",Tab:bc},{tab:"schema",title:"Schema",Tab:fc},{tab:"table",title:"Table",Tab:Ma,persistentOnly:!0},{tab:"policies",title:"Policies",Tab:Hi,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:Ai,adminOnly:!0},{tab:"ledgers",title:"Ledgers",Tab:wc,persistentOnly:!0}],gm=e=>({takenAt:performance.now(),total:{rateIn:e.msgRateIn,rateOut:e.msgRateOut,throughputIn:e.msgThroughputIn,throughputOut:e.msgThroughputOut,messagesIn:e.msgInCounter,messagesOut:e.msgOutCounter,bytesIn:e.
bytesInCounter,bytesOut:e.bytesOutCounter,backlog:Object.values(e.subscriptions).reduce((t,n)=>t+n.msgBacklog,0)}});async function bm(e){let t=ne(e),n=h(`admin/v2/${L(t)}/partitions`),{partitions:o}=await(t===e?n:n.catch(()=>({partitions:0}))),s=Array.from({length:o},(c,l)=>`${t}-partition-${l}`),r=o>0&&t===e,i=await h(`admin/v2/${L(e)}/${r?"partitioned-stats?perPartition=false":"stats"}`);return{stats:i,sample:Ea(e,gm(i)),all:s,parts:r?s:[e]}}function ym(e){return e.lastOffloadFailureTimeStamp>
e.lastOffloadSuccessTimeStamp?T("warn","Offloading fails"):e.storageClass==="object"?"Storage class object":e.offloadedStorageSize>0&&`${N(e.offloadedStorageSize)} offloaded`}function _m({stats:e,sample:t}){let n=e.oldestBacklogMessageAgeSeconds;return a`
    <div class="tiles">
      <${H} label="Rate in" value="${U(t.rateIn)}/s" about="${N(t.throughputIn)}/s" />
      <${H} label="Rate out" value="${U(t.rateOut)}/s" about="${N(t.throughputOut)}/s" />
      <${H} label="Backlog" value=${y(t.backlog)} about=${n>0&&`oldest ${G(n*1e3)} ago`} />
      <${H} label="Storage" value=${N(e.storageSize??0)} about=${ym(e)} />
      ${Object.entries(e.replication).map(([o,s])=>a`
        <${H} label="Replication backlog to ${o}" value=${y(s.replicationBacklog??0)} about=${s.connected?"Connected":T("bad","Disconnected")} />`)}
    </div>`}function Sc({caller:e,query:t}){let n=V(t.get("name")??""),o=n?.full??t.get("name")??"",{star:s}=Go(e),[r,i]=x(ie),c=S(()=>bm(o),[o],r),l=c.data?.parts.length??0;le(()=>i(Math.max(ie,l*lm)),[l]);let d=e.isOperator||e.tenants.includes(n?.tenant??""),u=hm.filter(_=>(d||!_.adminOnly)&&(n?.domain==="persistent"||!_.persistentOnly)),p=u.find(_=>_.tab===t.get("tab"))??u[0],{stats:f,sample:m,all:$=[],parts:g=[]}=c.data??{},b={topic:o,parts:g,stats:f,query:t,isAdmin:d,reload:c.reload},k=R(_=>location.
hash=P("topic",{name:_,tab:p.tab})),w=n&&`${n.tenant}/${n.namespace}`;return a`
    <${X} title=${a`<bdi>${n?.local??o}</bdi>`}
      about=${w&&a`${n?.domain} topic in <a href=${P("namespace",{name:w})}>${w}</a>`}>
      ${n&&s($.length?ne(o):o)}
      ${$.length>0&&a`
        <select aria-label="Partition" value=${o} onChange=${k}>
          <option value=${ne(o)}>All ${M($.length,"partition")}</option>
          ${$.map((_,C)=>a`<option value=${_}>Partition ${C}</option>`)}
        </select>`}
      ${f&&/-DLQ$|dead/i.test(ne(n?.local??""))&&a`<${lo} ...${b} />`}
      ${f&&a`<${ac} ...${b} />`}
    <//>
    <${v} of=${c} />
    ${f&&a`
      ${f.publishingHeld&&a`<${O} tone="warn">${f.publishingHeld}<//>`}
      <${_m} stats=${f} sample=${m} />
      <section class="panel">
        <${Oe} label="Topic sections" view="topic" name=${o} shown=${p.tab}
          tabs=${u.map(_=>({..._,badge:_.count&&y(_.count(f))}))} />
        ${p.Tab===wc&&g.length>1&&a`<${O} tone="idle">This is partition 0; choose another above.<//>`}
        <${p.Tab} ...${b} />
      </section>
      ${p.count&&a`<${je} topic=${o} partitions=${g.length} live=${m} />`}`}`}var kc="admin/v3/transactions",Ps=3;async function wm(){return Object.values(await h(`${kc}/slowTransactions/0?positions=false`)).sort((t,n)=>t.openTimestamp-n.openTimestamp)}function Sm({row:e,onClose:t}){let n=`${kc}/abortTransaction/${e.txnId.slice(1,-1).replace(",","/")}`,o=()=>h(n,{method:"POST"}).then(()=>"The transaction was aborted.");return a`
    <${F} title="Abort the transaction" verb="Abort" name=${e.txnId} run=${o} onClose=${t}>
      <p>Its messages are never delivered, the messages that it acknowledged are redelivered, and its client's commit fails.</p>
    <//>`}function km(e){let t=Object.keys({...e.producedPartitions,...e.ackedPartitions});return a`${t.slice(0,Ps).map(n=>a`<div>${me(n)}</div>`)}
    ${t.length>Ps&&a`<span class="dim">and ${y(t.length-Ps)} more</span>`}`}function vc(){let e=S(wm,[],A),{dialog:t,open:n}=B(e.reload),o=e.data,s=[{title:"Transaction",cell:r=>r.txnId},{title:"State",kind:"extra",cell:r=>T(r.status==="OPEN"?"good":"warn",r.status)},{title:"Role",kind:"name extra",cell:r=>a`<bdi>${r.owner}</bdi>`},{title:"Topics",kind:"wide extra",cell:km},{title:"Open for",kind:"number",cell:r=>G(Date.now()-r.openTimestamp)},{title:"Times out in",kind:"number extra",cell:r=>r.
status==="OPEN"&&G(r.openTimestamp+r.timeoutAt-Date.now())},{title:"Actions",kind:"actions",cell:r=>r.status==="OPEN"&&a`<button aria-label="Abort ${r.txnId}" onClick=${()=>n(Sm,{row:r})}>Abort</button>`}];return a`
    <${X} title="Transactions" about="Consumers of a topic wait at the first message of its oldest open transaction." />
    <${v} of=${e} />
    ${o&&a`
      <${j} title=${M(o.length,"open transaction")}>
        <${E} columns=${s} rows=${o} id=${r=>r.txnId} empty="No transactions are open." />
      <//>`}
    ${t}`}var vm=3e4,As=["auto","light","dark"],xm=[{view:"overview",title:"Overview",depth:2,Page:Yi},{view:"topics",title:"Topics",depth:2,Page:Ki},{view:"topic",under:"topics",title:"Topic",depth:2,Page:Sc},{view:"namespace",under:"topics",title:"Namespace",depth:2,Page:Xi},{view:"function",under:"topics",title:"Function",depth:2,Page:zr},{view:"source",under:"topics",title:"Source",depth:2,Page:Yr},{view:"sink",under:"topics",title:"Sink",depth:2,Page:Zr},{view:"subscriptions",title:"Subscriptions",depth:2,
Page:Nn},{view:"sql",title:"SQL",depth:2,Page:aa},{view:"transactions",title:"Transactions",depth:0,Page:vc},{view:"regions",title:"Regions",depth:1,Page:sa},{view:"tenants",title:"Tenants",depth:1,Page:ba},{view:"tenant",under:"tenants",title:"Tenant",depth:1,Page:Ta},{view:"nodes",title:"Nodes",depth:0,Page:Ji}];function mo(e,t,n=Dt){_e(()=>(n.addEventListener(e,t),()=>n.removeEventListener(e,t)),[])}function Tm(){let[e,t]=x(!1);mo("offline",()=>t(!0)),mo("online",()=>t(!1));let n=S(()=>h("ui/\
api/build"),[e],e?1e3:vm).data,o=Y(n);return o.current??=n,e?a`<${O} tone="bad">
      The server is not responding. This page reconnects automatically; if the node stays down, open another node's console.
    <//>`:n&&n!==o.current&&a`<${O} tone="warn">
    The server version has changed. <button onClick=${()=>location.reload()}>Reload the page</button>
  <//>`}function Em(){let[e,t]=x(document.documentElement.dataset.theme||"auto");return a`<button class="quiet" onClick=${()=>{let o=As[(As.indexOf(e)+1)%As.length];ct.set("theme",document.documentElement.dataset.theme=o),t(o)}}>Theme: ${e}</button>`}function Om(e){let t=e.target.closest("input, select, textarea, dialog");if(e.key!=="/"||t||e.ctrlKey||e.metaKey)return;e.preventDefault();let n=document.querySelector("input[type=search]");n?n.focus():location.hash=P("topics")}function xc(e,t){let n=e.
isOperator?[""]:[...e.tenants,...e.namespaces];return{scopes:n,scope:n.includes(t)?t:n.at(0)}}function Cm({caller:e,logOut:t}){let{view:n,query:o}=Or(),[s,r]=x(ee.get("scope")),{scopes:i,scope:c}=xc(e,s),l=c===""?0:c?.split("/").length??2,d=xm.filter(g=>g.depth>=l&&(c!==void 0||/^(topic|sql)/.test(g.view))),u=d.find(g=>g.view===n)??d[0],p=Y(null),f=o.get("name");mo("keydown",Om,document),le(()=>{document.title=`${f??u.title} \xB7 ${e.region} \xB7 Meridian`,p.current?.focus({preventScroll:!0}),scrollTo(
0,0)},[u,f]);let m=R(g=>{ee.set("scope",g),r(g)}),$=g=>a`<a href=${P(g.view)} aria-current=${g.view===(u.under??u.view)?"page":void 0}>${g.title}</a>`;return a`
    <header class="top">
      <a class="brand" href=${P("overview")}><img src="icon.svg" alt="" />Meridian <span class="tag">${e.region}</span></a>
      <nav aria-label="Views">${d.filter(g=>!g.under).map($)}</nav>
      <div class="tools">
        ${i.length>1&&a`
          <select aria-label="Tenant or namespace" value=${c} onChange=${m}>
            ${i.map(g=>a`<option value=${g}>${g}</option>`)}
          </select>`}
        <${Em} />
        ${e.role!==null&&a`<button class="quiet" onClick=${t}>Log out <bdi class="extra">${e.role}</bdi></button>`}
      </div>
    </header>
    <main ref=${p} tabindex="-1"><${u.Page} key="${c} ${f}" caller=${e} scope=${c} query=${o} /></main>`}async function Mm(){let[e]=await Promise.all([h(`${re}/caller`),ut()]),{scope:t}=xc(e,ee.get("scope"));return t!==void 0&&ve(t,"").catch(()=>{}),e}function Nm({logOut:e}){let t=S(Mm,[]);return t.data?a`<${Cm} caller=${t.data} logOut=${e} />`:a`<main><${v} of=${t} /></main>`}function Pm(){let[e,t]=x(vn()?"":null);return mo("expired",({detail:o})=>{let s=Lt()||ee.get("usesSignOn")?"Log in again":
"Enter a new token",r=lt()&&`Your session has ended: ${o}. ${s} to continue.`;t(i=>i??r)}),a`
    <div class="banner"><${Tm} /></div>
    ${e===null?a`<${Nm} logOut=${()=>{wn(),t("")}} />`:a`<${ti} prompt=${e} onDone=${()=>t(null)} />`}
    <${Sa} />`}document.documentElement.dataset.theme=ct.get("theme");Gs(a`<${Pm} />`,document.body);
