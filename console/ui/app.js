// Generated from console/src by `npm run bundle`. Holds preact 11.3.0 (MIT) and htm 3.1.1 (Apache-2.0): see LICENSES.txt.
var G,ss,Ma,Le,Vn,zt,rs,Vt,is,Hn,Wn,Pa,dt=Symbol.for("pv"),Gt={},Qt=[],Na=/^m(i|n|o|s|text|space)$/,as=Array.isArray,zn=Qt.slice,je=Object.assign;function qe(e){e&&e.parentNode&&e.remove()}function cs(e,t,n){var o,s,r,i={},c=arguments.length;for(r in t)r=="key"?o=t[r]:r=="ref"&&typeof e!="function"?s=t[r]:i[r]=t[r];return c>2&&(i.children=c>3?zn.call(arguments,2):n),pt(e,i,o,s,null)}function pt(e,t,n,o,s){var r={type:e,props:t,key:n,ref:o,__k:null,__:null,__b:0,__e:null,__c:null,constructor:dt,__v:s||++ss,__i:-1,__u:0};return!s&&G.vnode&&G.vnode(r),r}function Kt(e){return e.children}function Wt(e,t){this.props=e,this.context=t,this.__g=0}function Ve(e,t){if(t!=null){for(var n;t<e.__k.length;t++)if((n=e.__k[t])&&n.__e)return n.__e;if(typeof e.type!="function"||e.props.__P)return null}return e.__&&Ve(e.__,e.__i+1)}function ns(e){(8&e.__g||(e.__g|=8,Le.push(e),zt++))&&Vn==G.debounceRendering||((Vn=G.debounceRendering)||queueMicrotask)(ls)}function ls(){try{for(var e,t,n,o,s,r,i,c=1;Le.length;)if(G.__k&&G.__k(),Le.length>c&&Le.sort(rs),e=Le.shift(),
c=Le.length,e&&8&e.__g&&(s=e.__P)&&(o=(t=e.__v).__e,r=[],i=[],(n=je({constructor:dt},t)).__v=t.__v+1,G.vnode&&G.vnode(n),Gn(s,n,t,e.__n,s.namespaceURI,32&t.__u?[o]:null,r,o||Ve(t),32&t.__u,i),n.__v=t.__v,n.__.__k[n.__i]=n,ms(r,n,i),t.__=t.__e=null,n.__e!=o))for(;(n=n.__)&&n.__c&&!n.props.__P;)n.__e=null,n.__k.some(function(l){return l&&(n.__e=l.__e)})}finally{(zt=Le.length)&&(Vn||queueMicrotask)(ls)}}function us(e,t,n,o,s,r,i,c,l,p,u){var m,f,d,$,_,g,E,O=o.__k||Qt;for(as(t)||(t=[t]),l=La(n,t,O,l,
g=t.length),m=0;m<g;m++)(d=n.__k[m])!=null&&(f=~d.__i&&O[d.__i]||Gt,d.__i=m,E=Gn(e,d,f,s,r,i,c,l,p,u),$=d.__e,(f.ref!=d.ref||8&f.__u)&&(f.ref&&Qn(f.ref,null,d,f),d.ref&&u.push(d.ref,d.__c||$,d)),_=_||$,!(4&d.__u)||d.__v&&l&&l==f.__e&&typeof d.type=="function"?typeof d.type=="function"&&E!==void 0?l=E:$&&(l=$.nextSibling):l=ps(d,l,e,!f.__v),f.__&&(f.__=f.__e=null),d.__u&=-21);return n.__e=_,l}function La(e,t,n,o,s){var r,i,c,l,p,u,m,f,d,$=n.length,_=$,g=0,E=0,O=e.__k=Array(s);for(r=0;r<s;r++)(i=t[r])!=
null&&typeof i!="boolean"&&typeof i!="function"?(typeof i!="object"||i.constructor===String?i=O[r]=pt(null,i):as(i)?i=O[r]=pt(Kt,{children:i}):i.constructor===dt&&i.__b?i=O[r]=pt(i.type,i.props,i.key,i.ref,i.__v):O[r]=i,l=r+g,i.__=e,i.__b=e.__b+1,c=null,~(p=i.__i=Aa(i,n,l,_))&&(_--,(c=n[p])&&(c.__u|=2)),c&&c.__v?(i.__u|=16,p==l-1?g--:p==l+1?g++:p!=l&&(p>l?g--:g++,E=1)):(~p||(s>$?g--:s<$&&g++),typeof i.type!="function"&&(i.__u|=4))):O[r]=null;if(E){for(u=[],m=[],r=0;r<s;r++)if((i=O[r])&&16&i.__u){
for(g=0,f=u.length;g<f;)u[d=g+f>>1]<i.__i?g=d+1:f=d;u[g]=i.__i,m[r]=g+1}for(g=u.length;r--;)m[r]&&(m[r]==g?g--:O[r].__u|=4)}if(_)for(r=0;r<$;r++)!(c=n[r])||2&c.__u||(c.__e==o&&(o=Ve(c)),Kn(c,c));return o}function ps(e,t,n,o){var s,r,i,c,l;if(typeof e.type=="function"){if(e.props.__P)return t;if(s=e.__k)for(r=0;r<s.length;r++)(i=s[r])&&(i.__=e,t=ps(i,t,n,!1));return t}for(t&&!t.parentNode&&(t=Ve(e))&&!t.parentNode&&(t=null),c=e.__e,l=t;l&&l.nodeType==8;)l=l.nextSibling;for(c!=l&&(!o&&n.moveBefore&&
c.parentNode?n.moveBefore(c,t):n.insertBefore(c,t||null)),t=c;(t=t&&t.nextSibling)&&t.nodeType==8&&!t.data.startsWith("$s"););return t}function Aa(e,t,n,o){var s,r=e.key,i=e.type,c=t[n],l=c&&!(2&c.__u);if(c===null&&r==null||l&&r==c.key&&i==c.type)return n;if(o>(l?1:0)){for(s=n-1;s>=0;s--)if((c=t[s])&&!(2&c.__u)&&r==c.key&&i==c.type)return s;for(s=n+1;s<t.length;s++)if((c=t[s])&&!(2&c.__u)&&r==c.key&&i==c.type)return s}return-1}function os(e,t,n){n==null&&(n=""),t[0]=="-"?e.setProperty(t,n):e[t]=n}function jt(e,t,n,o,s){var r,i;if(t=="style")if(typeof n=="string")e.style.cssText=n;else{if(typeof o=="string"&&(e.style.cssText=o=""),
o)for(t in o)n&&t in n||os(e.style,t);if(n)for(t in n)o&&n[t]===o[t]||os(e.style,t,n[t])}else if(t[0]=="o"&&t[1]=="n")typeof n!="function"&&(n=null),(e.__e||(e.__e={}))[t]=n,n&&typeof o=="function"||(i=Wn[t]||(Wn[t]=Ra(t)),(e.__a||(e.__a={}))[t]=Hn,r=t!=(t=t.replace(is,"$1")),(t=t.slice(2))[0]<"a"&&(t=t.toLowerCase()),n?e.addEventListener(t,i,r):e.removeEventListener(t,i,r));else{if(s=="http://www.w3.org/2000/svg")t=t.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(t!="width"&&t!="heigh\
t"&&t!="href"&&t!="list"&&t!="form"&&t!="tabIndex"&&t!="download"&&t!="rowSpan"&&t!="colSpan"&&t!="role"&&t!="popover"&&t in e)try{return void(e[t]=n??"")}catch{}if(typeof n=="function")return;n==null||n===!1&&t[4]!="-"?e.removeAttribute(t):e.setAttribute(t,t=="popover"&&n==1?"":n)}}function Ra(e){return function(t){var n=this.__e;if(n){if(n=n[e],t[Vt]==null)t[Vt]=Hn++;else if(t[Vt]<this.__a[e])return;return n(G.event?G.event(t):t)}}}function Gn(e,t,n,o,s,r,i,c,l,p){var u,m,f,d,$,_,g,E,O,w,M,Te,
Oe,oe,we,es,Ne,Fe,Ce=t.type;if(t.constructor!==dt)return null;128&n.__u&&(l=32&n.__u,u=n.__c.__z)&&(t.__u|=l,m=r=[],u.nodeType==8?c=Ht(u,r):r.push(u),c=r[0]||c),(u=G.__b)&&u(t);e:if(typeof Ce=="function"){f=i.length;try{if(E=t.props,O=(u=Ce.prototype)&&u.render,w=(u=Ce.contextType)&&o[u.__c],M=u?w?w.props.value:u.__:o,(d=n.__c)?(t.__c=d,2&d.__g&&(d.__g|=1)):(O?t.__c=d=new Ce(E,M):(t.__c=d=new Wt(E,M),d.constructor=Ce,d.render=Da),w&&w.sub(d),d.state||(d.state={}),d.__n=o,d.__g|=8,d.__h=[],d.__k=
[]),O&&(d.__s||(d.__s=d.state),Ce.getDerivedStateFromProps&&(d.__s==d.state&&(d.__s=je({},d.__s)),je(d.__s,Ce.getDerivedStateFromProps(E,d.__s)))),$=d.props,_=d.state,d.__v=t,n.__c){if(E!==$&&O&&!Ce.getDerivedStateFromProps&&d.componentWillReceiveProps&&d.componentWillReceiveProps(E,M),t.__v==n.__v&&!(8&d.__g)||!(4&d.__g)&&d.shouldComponentUpdate&&d.shouldComponentUpdate(E,d.__s,M)===!1){t.__v!=n.__v&&(d.props=E,d.state=d.__s,d.__g&=-9),t.__e=n.__e,t.__k=n.__k,t.__k.some(function(he){he&&(he.__=
t)}),Qt.push.apply(d.__h,d.__k),d.__k=[],d.__h.length&&i.push(d),c=Ve(n);break e}d.componentWillUpdate&&d.componentWillUpdate(E,d.__s,M),O&&d.componentDidUpdate&&d.__h.push(function(){d.componentDidUpdate($,_,g)})}else O&&!Ce.getDerivedStateFromProps&&d.componentWillMount&&d.componentWillMount(),O&&d.componentDidMount&&d.__h.push(d.componentDidMount);d.context=M,d.props=E,d.__P=e,d.__g&=-5,Te=G.__r,Oe=O?1:25;do d.__g&=-9,Te&&Te(t),u=d.render(d.props,d.state=d.__s,d.context);while(8&d.__g&&--Oe);
O&&(Qt.push.apply(d.__h,d.__k),d.__k=[]),d.state=d.__s,d.getChildContext&&(o=je({},o,d.getChildContext())),O&&n.__c&&d.getSnapshotBeforeUpdate&&(g=d.getSnapshotBeforeUpdate($,_)),oe=u&&u.type===Kt&&u.key==null?u.props.children:u,E.__P&&(u=c,s=(e=E.__P).namespaceURI,l=r=null,n.props&&n.props.__P!=e&&(n.__k.some(function(he){he&&Kn(he,he)}),n.__k=null),c=n.__k&&Ve(n,0)),c=us(e,oe,t,n,o,s,r,i,c,l,p),E.__P&&(t.__e=null,c=u),t.__u&=-161,m&&m.some(qe),d.__h.length&&i.push(d),1&d.__g&&(d.__g&=-4)}catch(he){
if(i.length=f,t.__v=null,l||r)if(he&&he.then){if(t.__u|=128|l,r){for(~(Ne=r.indexOf(c||void 0))||(Ne=r.length);(Fe=r[Ne-1])&&Fe.nodeType==8;)Ne--;for(;Ne<r.length;Ne++)if(Fe=r[Ne])if(r[Ne]=null,we){if(Fe==es)break}else{if(Fe.nodeType!=8)break;Fe.data.startsWith("$s")&&(es=Ht(we=Fe))}}if(!we){for(;c&&c.nodeType==8&&c.nextSibling;)c=c.nextSibling;we=c}(u=Ht(we=t.__c.__z||(t.__c.__z=we)))?(t.__e=we,c=u):t.__e=c,c=c&&c.nextSibling}else r&&r.some(qe);else t.__e=n.__e;t.__k||(t.__k=n.__k||[]),t.__k.some(
function(ts){ts&&(ts.__=t)}),he&&he.then||ds(t),(u=n.__c)&&u.__v!=t&&((t.__c=u).__v=t),G.__e(he,t,n)}}else c=t.__e=Ia(n.__e,t,n,o,s,r,i,l,p,e);return(u=G.diffed)&&u(t),c}function Ht(e,t){if(e&&e.nodeType==8&&e.data.startsWith("$s"))for(var n=1;e=e.nextSibling;){if(e.nodeType==8){if(e.data.startsWith("$s"))n++;else if(e.data.startsWith("/$s")&&!--n)return e}t&&t.push(e)}}function ds(e){e&&(e.__c&&(e.__c.__g|=4),e.__k&&e.__k.some(ds))}function ms(e,t,n){for(var o=0;o<n.length;)Qn(n[o++],n[o++],n[o++]);
G.__c&&G.__c(t,e),e.some(function(s){try{e=s.__h,s.__h=[],e.some(function(r){r.call(s)})}catch(r){G.__e(r,s.__v)}})}function Ia(e,t,n,o,s,r,i,c,l,p){var u,m,f,d,$,_,g,E,O=n.props||Gt,w=t.props,M=t.type;if(M=="svg"?s="http://www.w3.org/2000/svg":M=="math"?s="http://www.w3.org/1998/Math/MathML":s||(s="http://www.w3.org/1999/xhtml"),r){for(u=0;u<r.length;u++)if(($=r[u])&&(M?$.localName==M:$.nodeType==3)){e=$,r[u]=null;break}}if(!e){if(E=p.ownerDocument||document,!M)return E.createTextNode(w);e=E.createElementNS(
s,M,w.is?w:p),c&&(G.__m&&G.__m(t,r),c=!1),r=null}if(M){if(p=M=="template"&&e.content||e,r=M=="textarea"&&w.defaultValue!=null?null:r&&zn.call(p.childNodes),!c&&r)for(O={},u=0;u<e.attributes.length;u++)O[($=e.attributes[u]).name]=$.value;for(u in O)$=O[u],u=="dangerouslySetInnerHTML"?f=$:u=="children"||u in w||u=="value"&&"defaultValue"in w||u=="checked"&&"defaultChecked"in w||jt(e,u,null,$,s);for(u in w)$=w[u],u=="children"?d=$:u=="dangerouslySetInnerHTML"?m=$:u=="value"?_=$:u=="checked"?g=$:c&&
typeof $!="function"||O[u]===$||jt(e,u,$,O[u],s);m?(c||f&&(m.__html==f.__html||m.__html==e.innerHTML)||(e.innerHTML=m.__html),t.__k=[]):(f&&(e.textContent=""),(M=="foreignObject"||s=="http://www.w3.org/1998/Math/MathML"&&Na.test(M))&&(s="http://www.w3.org/1999/xhtml"),us(p,d,t,n,o,s,r,i,r?r[0]:n.__k&&Ve(n,0),c,l),r&&r.some(qe)),c&&M!="textarea"||(u="value",M=="progress"&&_==null?e.removeAttribute(u):_==null||_===e[u]&&(M!="progress"||_)||jt(e,u,_,O[u],s),u="checked",g!=null&&g!=e[u]&&jt(e,u,g,O[u],
s))}else O===w||c&&e.data==w||(e.data=w);return e}function Qn(e,t,n,o){try{typeof e=="function"?t?t.__x=e(t)||1:o&&(o=o.__c||o.__e)&&(t=o.__x)&&(o.__x=null,typeof t=="function"?t():e(null)):e.current=t}catch(s){G.__e(s,n)}}function Kn(e,t,n){var o,s,r,i;if(G.unmount&&G.unmount(e),!(o=e.ref)||o.current&&o.current!=e.__e||Qn(o,null,t,e),o=e.__c){if(o.componentWillUnmount)try{o.componentWillUnmount()}catch(c){G.__e(c,t)}o.__P=o.__n=null}if(o=e.__k)for(i=0;i<o.length;i++)o[i]&&Kn(o[i],t,typeof e.type!=
"function"||n&&!e.props.__P);n||((o=e.__c)&&(o=o.__z)&&(s=Ht(o,r=[]))&&(o==e.__e&&r.some(qe),qe(s),qe(o)),qe(e.__e)),e.__e=e.__c=e.__=null}function Da(e,t,n){return this.constructor(e,n)}function fs(e,t){var n,o,s,r;G.__&&G.__(e,t),t.nodeType==9&&(t=t.documentElement),o=(n=e&&32&e.__u)?null:t.__k,t.__k=pt(Kt,{children:[e]}),s=[],r=[],Gn(t,t.__k,o||Gt,Gt,t.namespaceURI,o?null:t.firstChild?zn.call(t.childNodes):null,s,o?o.__e:t.firstChild,n,r),ms(s,t.__k,r),t.__k.props.children=null}G={__e:function(e,t,n,o){for(var s,r,i;t=t.__;)if((s=t.__c)&&(t=s.__v)&&!(1&s.__g)){s.__g|=4;try{if((i=(r=s.constructor)&&r.getDerivedStateFromError)&&s.setState(r.getDerivedStateFromError(e)),s.componentDidCatch&&(s.componentDidCatch(e,o||{}),i=1),i&&8&s.__g)return void(s.__g|=2)}catch(c){e=c}}throw zt=0,e}},ss=0,Ma=function(e){return e!=null&&e.constructor===dt},Wt.prototype.setState=function(e,t){var n=this.__s;n&&n!=this.state||(n=this.__s=je({},this.state)),typeof e=="function"&&(e=e(je({},
n),this.props)),e&&(je(n,e),this.__v&&(t&&this.__k.push(t),ns(this)))},Wt.prototype.forceUpdate=function(e){this.__v&&(this.__g|=4,e&&this.__h.push(e),ns(this))},Wt.prototype.render=Kt,Le=[],zt=0,rs=function(e,t){return e.__v.__b-t.__v.__b},Vt=Symbol(),is=/(PointerCapture)$|Capture$/i,Hn=0,Wn={},Pa=0;var Ss,me,$s,Xn=Object.is,Xt=0,ks=[],Jt=[],se=G,hs=se.__r,gs=se.diffed,bs=se.__c,_s=se.unmount;function Yt(e){var t=Ss++;se.__h&&se.__h(me,t,Xt||e),Xt=0;var n=me.__H||(me.__H={__:[],__h:[]});return n.__[t]||(n.__[t]={})}function k(e){return Xt=1,Ba(Ts,e)}function Ba(e,t,n){var o,s=Yt(2);return s.t=e,s.__c||(s.__=[n?n(t):Ts(void 0,t),function(r){var i=(s.__N||s.__)[0],c=s.t(i,r);Xn(i,c)||(s.__N=[c,s.__[1]],s.__c.setState({}))}],s.__c=me,me.__f||(me.__f=!0,me.shouldComponentUpdate=(o=me.shouldComponentUpdate,
function(r,i,c){var l=this.__H;if(!l)return!0;var p=!1,u=this.props!=r;if(l.__.some(function(f){f.__N&&(p=!0,Xn(f.__[0],f.__N[0])||(u=!0))}),o){var m=o.call(this,r,i,c);return p?m||u:m}return!p||u}))),s.__}function re(e,t){var n=Yt(3);!se.__s&&Zn(n.__H,t)&&(n.__P=!0,n.__=e,n.u=t,me.__H.__h.push(n))}function ge(e,t){var n=Yt(4);!se.__s&&Zn(n.__H,t)&&(n.__P=!1,n.__=e,n.u=t,me.__h.push(n))}function Y(e){return Xt=5,Yn(function(){return{current:e}},[])}function Yn(e,t){var n=Yt(7);return Zn(n.__H,t)&&(n.__=e(),n.__H=t),n.__}function vs(e){for(var t,n=[],o=function(){try{mt(t)}catch(s){e?se.__e(s,{__:(t=t.__P)&&t.__v}):(t.__c=function(){throw s},n.push(t))}};t=Jt.shift();)o();Jt=n}function Ua(){var e;do for(vs(1);e=ks.shift();){var t=e.__H;if(e.__P&&t)try{t.__h.some(mt),t.__h.some(Jn),t.__h=[]}catch(n){t.__h=[],se.__e(n,e.__v)}}while(Jt.length)}se.__k=vs,se.__r=function(e){hs&&hs(e);var t=e.__c,n=t.__H;n&&(me==t?t.__h=[]:(n.__h.some(mt),n.__h.some(Jn)),n.__h=[],n.__.some(function(o){o.__N&&(o.__=o.__N),o.u=o.__N=void 0})),
me=t,Ss=0},se.diffed=function(e){gs&&gs(e);var t=e.__c;t&&t.__H&&(t.__H.__h.length&&ws(ks.push(t)),t.__H.__.some(function(n){n.u&&(n.__H=n.u)})),me=null},se.__c=function(e,t){t.some(function(n){try{n.__h.some(mt),n.__h=n.__h.filter(function(o){return!o.__||Jn(o)})}catch(o){n.__h=[function(){throw o}]}}),bs&&bs(e,t)},se.unmount=function(e){_s&&_s(e);var t,n,o=e.__c;o&&o.__H&&(o.__H.__.some(function(s){try{if(s.__P&&s.__c){if(n===void 0){for(n=e.__;n&&(!n.__c||!n.__c.__P);)n=n.__;n=n&&n.__c}s.__P=
n,ws(Jt.push(s))}else mt(s)}catch(r){t=r}}),o.__H=void 0,t&&se.__e(t,o.__v))};var ys=typeof requestAnimationFrame=="function";function Fa(e){var t=function(){clearTimeout(n),ys&&cancelAnimationFrame(o),setTimeout(e)},n=setTimeout(t,35),o=ys&&requestAnimationFrame(t)}function ws(e){e!=1&&$s==se.requestAnimationFrame||(($s=se.requestAnimationFrame)||Fa)(Ua)}function mt(e){var t=e.__c;typeof t=="function"&&(e.__c=void 0,t())}function Jn(e){e.__c=e.__()}function Zn(e,t){return!e||e.length!=t.length||
t.some(function(n,o){return!Xn(n,e[o])})}function Ts(e,t){return typeof t=="function"?t(e):t}function xs(e){let t=new Map;return{get(n){try{return t.get(n)??window[e].getItem(`meridian.${n}`)??""}catch{return""}},set(n,o){try{window[e].setItem(`meridian.${n}`,o)}catch{t.set(n,o)}}}}var Z=xs("sessionStorage"),Qe=xs("localStorage");var eo=e=>btoa(e).replaceAll("+","-").replaceAll("/","_").replaceAll("=","");function qa(e){try{let{exp:t,iat:n}=JSON.parse(atob(e.split(".")[1].replaceAll("-","+").replaceAll("_","/")));return(t-n)*1e3||1/0}catch{return 1/0}}function Ae({token:e="",user:t="",password:n="",refreshToken:o}){let s=Array.from(new TextEncoder().encode(`${t}:${n}`),r=>String.fromCharCode(r));Z.set("basic",t&&btoa(s.join(""))),Z.set("token",/^mrdn_.+_\w{48}$/.test(n)?n:e),Z.set("refreshToken",o??""),Z.set("renewAt",o?
String(Date.now()+.75*qa(e)):"")}var Zt=()=>Ae({});function Ke(){let[e,t]=[Z.get("basic"),Z.get("token")];return e?`Basic ${e}`:t&&`Bearer ${t}`}var ft=()=>!!Z.get("basic");function Es(e){let t=Z.get("token");return t&&e.searchParams.set("token",t),t||!ft()?new WebSocket(e):new WebSocket(e,["meridian",`meridian.authorization.${eo(Ke())}`])}var $t=`bigint${crypto.getRandomValues(new BigUint64Array(1))[0]}:`;function en(e){let t=JSON.parse(e),n=e.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[-\d][\d.eE+-]*/g,o=>/^-?\d+$/.test(o)&&!Number.isSafeInteger(Number(o))?`"${$t}${o}"`:o);return n===e?t:JSON.parse(n,(o,s)=>typeof s=="string"&&s.startsWith($t)?BigInt(s.slice($t.length)):s)}var tn=e=>JSON.stringify(e,(t,n)=>typeof n=="bigint"?`${$t}${n}`:n).replace(new RegExp(`"${$t}(-?\\d+)"`,"g"),"$1");var ie="admin/v2/meridian/console",Me="ui/api/openid",ja=5e3,Va=2e4,Wa=6e4,Ha=5e3,za=1500,gt=new EventTarget,J=class extends Error{constructor(t,n){super(n),this.status=t}},ue=e=>e instanceof Error?e.message:String(e),Os;async function Ga(){let e=Z.get("refreshToken"),t={grant_type:"refresh_token",refresh_token:e},n=await h(`${Me}/token`,{method:"POST",body:t}).catch(o=>o);Os=void 0,Z.get("refreshToken")===e&&(n?.token?Ae({token:n.token,refreshToken:n.refreshToken??e}):Z.set("renewAt",n?.status===
400?"":String(Date.now()+ja)))}async function Cs(e,{method:t="GET",body:n,timeMs:o,signal:s}){Date.now()>=Number(Z.get("renewAt")||1/0)&&!e.startsWith(Me)&&await(Os??=Ga());let i=AbortSignal.timeout(o??(t==="GET"?Va:Wa)),c=Ke();try{let l=await fetch(`../${e}`,{method:t,headers:{"Content-Type":"application/json",...c&&{Authorization:c}},body:n===void 0?void 0:tn(n),redirect:"manual",cache:"no-store",signal:s?AbortSignal.any([s,i]):i});return{status:l.status,isRedirect:l.type==="opaqueredirect",text:await l.
text()}}catch{s?.throwIfAborted();let l=t==="GET"?"":" The outcome is unknown: check before you retry.";throw e.startsWith("ui/api/nodes/")||gt.dispatchEvent(new Event("offline")),new J(0,`No response from the server.${l}`)}}function Ms(e,t){try{return t?en(e):JSON.parse(e)}catch{return null}}async function h(e,t={}){let{status:n,isRedirect:o,text:s}=await Cs(e,t);if(o&&e.startsWith(Me))throw new J(503,"The login was redirected: reload the page.");if(o){let{here:c,nodes:l}=await nn(),p=l.find(u=>u.
isUp&&u.id!==c);if(p&&!e.startsWith("ui/"))return h(`ui/api/nodes/${p.id}/${e}`,t);throw new J(503,"The request was redirected: try again, or reload the page.")}let r=Ms(s,t.isExact),i=n>=502&&!r?.reason;if(gt.dispatchEvent(new Event(i?"offline":"online")),n<300)return t.isText?s:r;throw n===401&&!e.startsWith(Me)&&await Qa(),e.startsWith("ui/api/nodes/")&&r?.reason?.startsWith("no such path")?new J(n,"The node runs an older version: upgrade it."):new J(i?0:n,r?.reason??`The server responded wit\
h HTTP ${n}.`)}async function Qa(){let{status:e,text:t}=await Cs(`${ie}/nodes`,{});e===401&&gt.dispatchEvent(new CustomEvent("expired",{detail:Ms(t)?.reason??""}))}var ht;function nn(){let[e,t]=[performance.now(),Ke()];return(!ht||e-ht.at>za||ht.login!==t)&&(ht={at:e,login:t,nodes:h(`${ie}/nodes`)}),ht.nodes}async function Re(e){let{here:t,nodes:n}=await nn(),o=[],s=l=>h(`ui/api/nodes/${l}/${e}`,{timeMs:Ha}).catch(p=>{o.push({node:l,reason:ue(p)})}),r=n.filter(l=>l.isUp&&l.id!==t).map(l=>l.id),i=await Promise.
all([h(e),...r.map(s)]),c=new Map([t,...r].map((l,p)=>[l,i[p]]));return o.forEach(l=>c.delete(l.node)),{byNode:c,gaps:o}}var Ns=function(e,t,n,o){var s;t[0]=0;for(var r=1;r<t.length;r++){var i=t[r++],c=t[r]?(t[0]|=i?1:2,n[t[r++]]):t[++r];i===3?o[0]=c:i===4?o[1]=Object.assign(o[1]||{},c):i===5?(o[1]=o[1]||{})[t[++r]]=c:i===6?o[1][t[++r]]+=c+"":i?(s=e.apply(c,Ns(e,c,n,["",null])),o.push(s),c[0]?t[0]|=2:(t[r-2]=0,t[r]=s)):o.push(c)}return o},Ps=new Map;function Ls(e){var t=Ps.get(this);return t||(t=new Map,Ps.set(this,t)),(t=Ns(this,t.get(e)||(t.set(e,t=(function(n){for(var o,s,r=1,i="",c="",l=[0],p=function(f){r===1&&
(f||(i=i.replace(/^\s*\n\s*|\s*\n\s*$/g,"")))?l.push(0,f,i):r===3&&(f||i)?(l.push(3,f,i),r=2):r===2&&i==="..."&&f?l.push(4,f,0):r===2&&i&&!f?l.push(5,0,!0,i):r>=5&&((i||!f&&r===5)&&(l.push(r,0,i,s),r=6),f&&(l.push(r,f,0,s),r=6)),i=""},u=0;u<n.length;u++){u&&(r===1&&p(),p(u));for(var m=0;m<n[u].length;m++)o=n[u][m],r===1?o==="<"?(p(),l=[l],r=3):i+=o:r===4?i==="--"&&o===">"?(r=1,i=""):i=o+i[0]:c?o===c?c="":i+=o:o==='"'||o==="'"?c=o:o===">"?(p(),r=1):r&&(o==="="?(r=5,s=i,i=""):o==="/"&&(r<5||n[u][m+
1]===">")?(p(),r===3&&(l=l[0]),r=l,(l=l[0]).push(2,0,r),r=0):o===" "||o==="	"||o===`
`||o==="\r"?(p(),r=2):i+=o),r===3&&i==="!--"&&(r=4,l=l[0])}return p(),l})(e)),t),arguments,[])).length>1?t:t[0]}var a=Ls.bind(cs),I=e=>t=>e(t.currentTarget.value),ce=e=>t=>{t.preventDefault(),e(new FormData(t.currentTarget))};var ne=2e3,L=5e3;function y(e,t,n){let o=JSON.stringify(t),[s,r]=k({key:o}),[i,c]=k(0),l=Y(e);return l.current=e,ge(()=>{let[p,u]=[!1,0],m=()=>{document.hidden?document.addEventListener("visibilitychange",m,{once:!0}):p||f()},f=async()=>{let d=n;try{let $=await l.current();p||r({key:o,data:$})}catch($){p||r(_=>({key:o,data:_.key===o?_.data:void 0,error:ue($)})),d??=L}d&&!p&&(u=setTimeout(m,d))};return f(),()=>{p=!0,clearTimeout(u)}},[o,i,n]),{...s.key===o&&s,reload:()=>c(p=>p+1)}}var Rs=e=>eo(String.fromCharCode(...e)),As=()=>Rs(crypto.getRandomValues(new Uint8Array(32))),to=()=>new URL(".",location.href).href;async function Is(){if(!isSecureContext)throw new Error("open the console over HTTPS");let{url:e,clientId:t,scope:n}=await h(`${Me}/authorization`),[o,s,r]=[As(),As(),new URL(e)],i=new Uint8Array(await crypto.subtle.digest("SHA-256",new TextEncoder().encode(s))),c={response_type:"code",client_id:t,redirect_uri:to(),scope:n,state:o,code_challenge:Rs(i),code_challenge_method:"\
S256"};for(let[l,p]of Object.entries(c))r.searchParams.set(l,p);Z.set("signOn",JSON.stringify({state:o,verifier:s,hash:location.hash})),location.assign(r)}var on=()=>new URLSearchParams(location.search).has("state");async function Ds(){let e=new URLSearchParams(location.search),{state:t,verifier:n,hash:o=""}=JSON.parse(Z.get("signOn")||"{}");if(Z.set("signOn",""),history.replaceState(null,"",to()+o),e.get("state")!==t)throw new Error("this tab did not start the login, or its storage is disabled");
let s=e.get("code");if(!s)throw new Error(e.get("error_description")??e.get("error")??"there is no code");let r={grant_type:"authorization_code",code:s,code_verifier:n,redirect_uri:to()};Ae(await h(`${Me}/token`,{method:"POST",body:r})),Z.set("usesSignOn","true")}function V(e){let[,t="persistent",n,o,s]=/^(?:(persistent|non-persistent):\/\/)?([^/]+)\/([^/]+)\/([^/]+)$/.exec(e)??[];return s?{domain:t,tenant:n,namespace:o,local:s,full:`${t}://${n}/${o}/${s}`}:null}function R(e){let t=V(e);if(!t)throw new Error(`\u201C${e}\u201D is not a topic name: use tenant/namespace/topic.`);let n=[t.domain,t.tenant,t.namespace,t.local];if(n.some(o=>o==="."||o===".."))throw new Error(`A browser cannot address \u201C${e}\u201D: use meridian admin topics.`);return n.map(encodeURIComponent).
join("/")}var Bs=e=>e.replace("persistent://","").split("/").map(t=>`"${t.replaceAll('"','""')}"`).join("."),no=e=>encodeURIComponent(encodeURIComponent(e).replaceAll(".","%2E")),bt=(e,t)=>`admin/v2/${R(e)}/subscription/${no(t)}`,te=e=>e.replace(/(?<=[^/])-partition-(0|[1-9]\d*)$/,""),Q=e=>e&&`/${e.split("/").map(encodeURIComponent).join("/")}`;function sn(e){let t=[""];for(let n of e)t[0].length>6e3&&t.unshift(""),t[0]+=`${new URLSearchParams(n)}&`;return t}var Ie=(e,t)=>+(e.name>t.name)-+(e.name<
t.name);var Fs=["producers","consumers","subscriptions"];function qs({distinct:e,...t}){if(!e)return t;let{topics:n,...o}=e;return{...t,...o,loaded:n}}function js(e,t){let n={...e,slowest:(t.slowest?.[0]??0)>(e.slowest?.[0]??0)?t.slowest:e.slowest};for(let o of Object.keys(e).filter(s=>s!=="slowest"))n[o]+=t[o];return n}function Vs(e){let t=e.map(qs),n=t.reduce(js);for(let o of Fs)n[o]=Math.max(...t.map(s=>s[o]));return n}function Je(e){let t=e.map(qs).reduce(js);for(let n of[...Fs,"loaded"])t[n]=Math.max(0,Math.ceil(t[n]-1e-6));return t}function Xe(e){
let t=new Map;for(let[n,o]of e.flatMap(Object.entries))t.set(n,[...t.get(n)??[],o]);return t}function Ws(e){let t=new Map;for(let n of e.flatMap(o=>o.quotas)){let o=`${n.limit} ${n.unit}`;n.used>=(t.get(o)?.used??0)&&t.set(o,n)}return[...t.values()]}var Us=(e,t)=>({messages:e.messages+t.messages,bytes:e.bytes+t.bytes,ageMs:Math.max(e.ageMs,t.ageMs)});function Hs(e){let t=Xe(e.map(o=>o.flows));return{links:[...Xe(e.map(o=>o.survey.regions))].map(([o,s])=>({...s.toSorted((r,i)=>Number(r.isWell)-Number(
i.isWell)||i.lag.messages-r.lag.messages)[0],name:o,lag:s.map(r=>r.lag).reduce(Us),laggingTopics:s.flatMap(r=>r.laggingTopics),rateFrom:(t.get(o)??[]).reduce((r,i)=>r+i[0],0),rateTo:(t.get(o)??[]).reduce((r,i)=>r+i[1],0)})),unreplicated:e.map(o=>o.survey.onlyHere.lag).reduce(Us)}}var Ka=3,Se=(e,t)=>Re(`${ie}/figures${Q(e)}?${t}`),Gs=e=>new Map([...Xe([...e].map(t=>t.topics))].map(([t,n])=>[t,Vs(n)]));async function _t(e,t){let n=sn(t.map(s=>({topic:s}))),o=await Promise.all(n.map(s=>Se(e,s)));return{sums:Gs(o.flatMap(s=>[...s.byNode.values()])),gaps:o[0].gaps}}var zs=new Map;async function De(e){let t=zs.get(e);if(t&&performance.now()<t.until)return t;let n=(await h(`${ie}/topics${Q(e)}?count`)).counts??{},o=Object.values(n).reduce((r,i)=>r+i,0),s={until:performance.now()+
o*Ka,total:o,byNamespace:n};return zs.set(e,s),s}async function Qs(e,t,n,o){let s=Gs(t.values());return[...t.size>1&&s.size?(await _t(e,[...s.keys()])).sums:s].map(([c,l])=>({name:c,sum:l})).sort((c,l)=>l.sum[n]-c.sum[n]||Ie(c,l)).slice(0,o)}async function yt(e,t=""){let n=await Re(`${ie}/lags${Q(e)}?${new URLSearchParams({search:t})}`),o=[...n.byNode.values()],{namespaces:s,hasMore:r,survey:i}=o[0];return{...Hs(o),namespaces:s,hasMore:r,localNamespaces:i.onlyHere.unreplicatedNamespaces,gaps:n.gaps}}
async function rn(){let[e,{byNode:t,gaps:n}]=await Promise.all([h("admin/v2/cluster/status"),Re("ui/api/health")]),o=e.nodes.map(r=>({...r,health:t.get(r.id)}));return{rows:o,ledgers:r=>o.reduce((i,c)=>i+(c.health?.ledgers[r]??0),0),gaps:n}}function N(e,t={}){let n=String(new URLSearchParams(Object.entries(t).flatMap(([o,s])=>s?[[o,s]]:[])));return`#/${e}${n&&`?${n}`}`}function oo(){let[e,...t]=location.hash.replace(/^#\/?/,"").split("?");return{view:e||"overview",query:new URLSearchParams(t.join("?"))}}function D(e){let{view:t,query:n}=oo();location.replace(N(t,{...Object.fromEntries(n),...e}))}function Ks(){let[e,t]=k(oo);return re(()=>{let n=()=>t(oo());return addEventListener("hashchange",n),n(),()=>removeEventListener("hashcha\
nge",n)},[]),e}function an(e,t){let[n,o]=String(Number(Number(e).toFixed(t))).split(".");return n.replace(/\B(?=(\d{3})+$)/g,",")+(o?`.${o}`:"")}var b=e=>an(e,0),C=(e,t,n=`${t}s`)=>`${b(e)} ${e===1?t:n}`;function U(e){if(!(e>=1e5))return an(e,e<100?1:0);let t=Number(e.toPrecision(3)),n=Math.min(4,Math.floor(Math.log10(t)/3));return an(t/1e3**n,2)+" KMBT"[n]}function P(e){let t=Math.min(5,Math.floor(Math.log2(Math.max(1,e))/10));return`${an(e/1024**t,t?1:0)} ${["B","KiB","MiB","GiB","TiB","PiB"][t]}`}function H(e){
return e<1e3?`${Math.max(0,Math.round(e))} ms`:e<12e4?`${Math.floor(e/1e3)} s`:e<72e5?`${Math.floor(e/6e4)} min`:e<1728e5?`${Math.floor(e/36e5)} h`:`${Math.floor(e/864e5)} days`}var ee=e=>e?Date.now()-e<1e3?"now":`${H(Date.now()-e)} ago`:"never",pe=e=>Math.abs(e)<=864e13?new Date(e).toISOString():String(e),ae=e=>pe(e-(new Date(e).getTimezoneOffset()||0)*6e4).replace("T"," ").replace("Z","");var Xa=250,K=({title:e,about:t,children:n})=>a`
  <div class="heading">
    <div><h1>${e}</h1>${t&&a`<p class="dim">${t}</p>`}</div>
    <div class="tools">${n}</div>
  </div>`,j=({title:e,tools:t,children:n})=>a`
  <section class="panel" aria-label=${e}>
    <header><h2>${e}</h2><div class="tools">${t}</div></header>
    ${n}
  </section>`,xe=({label:e,view:t,name:n,tabs:o,shown:s})=>a`
  <nav class="tabs" aria-label=${e}>
    ${o.map(({tab:r,title:i,badge:c})=>a`
      <a href=${N(t,{name:n,tab:r})} aria-current=${r===s?"page":void 0}>
        ${i} ${c&&a`<span class="tag">${c}</span>`}</a>`)}
  </nav>`,W=({label:e,value:t,about:n})=>a`
  <div class="tile"><span class="dim">${e}</span><strong>${t}</strong><span class="dim">${n}</span></div>`,v=(e,t)=>a`<span class="state ${e}">${t}</span>`,x=({tone:e,children:t})=>a`<div class="notice ${e}" role=${e==="bad"?"alert":"status"}>${t}</div>`,S=({of:{data:e,error:t}})=>a`
  ${t&&a`<${x} tone="bad">${t}${e&&" The data shown may be out of date."}<//>`}
  ${!e&&!t&&a`<p class="empty" role="status">Loading…</p>`}
  ${e?.gaps?.map(n=>a`<${x} tone="warn">Node ${n.node} is missing from these numbers. ${n.reason}<//>`)}`;function Ze(e,t,n){let o=t>0?Math.min(1,e/t):0,s=o>=.95?"bad":o>=.8?"warn":"";return a`<span class="gauge ${s}"><span class="bar"><i style=${{width:`${o*100}%`}}></i></span>${n}</span>`}function le(e,t=!1){let{domain:n,tenant:o,namespace:s,local:r}=V(e)??{local:e},i=`${o}/${s}`;return a`
    ${n==="non-persistent"&&a`<span class="dim">non-persistent://</span>`}
    ${!t&&a`<a class="dim" href=${N("namespace",{name:i})}>${i}/</a>`}
    <a class="name" href=${N("topic",{name:e})}><bdi>${r}</bdi></a>`}var wt=e=>a`<a class="name" href=${N("namespace",{name:e})}>${e}</a>`;function et(e,t,n){return n?v("warn","Blocked: too many unacked"):e?v("good",C(e,"consumer")):v(t?"warn":"idle","No consumers")}function cn(e){return e?.phase==="leaving"?v("warn",`Switching from ${e.home} to ${e.to}`):e?.home??a`<span class="dim">None (active-active)</span>`}var ln=({total:e,topicCount:t})=>a`
  <div class="tiles">
    <${W} label="Rate in" value="${U(e.rateIn)}/s" about="${P(e.throughputIn)}/s" />
    <${W} label="Rate out" value="${U(e.rateOut)}/s" about="${P(e.throughputOut)}/s" />
    <${W} label="Backlog" value=${b(e.backlog)} about=${C(e.subscriptions,"subscription")} />
    <${W} label="Topics" value=${b(t)} about="${b(e.loaded)} loaded" />
    <${W} label="Producers" value=${b(e.producers)} />
    <${W} label="Consumers" value=${b(e.consumers)} />
    <${W} label="Storage" value=${P(e.stored)} about="in loaded topics" />
  </div>`;function be({label:e,value:t}){let[n,o]=k(t),[s,r]=[Y(0),Y(t)];re(()=>{t!==r.current&&o(r.current=t)},[t]),re(()=>()=>clearTimeout(s.current),[]);let i=I(c=>{o(c),clearTimeout(s.current),s.current=setTimeout(()=>D({search:r.current=c,after:"",page:""}),Xa)});return a`<input type="search" aria-label=${e} aria-keyshortcuts="/" placeholder="${e}  ( / )"
    spellcheck=${!1} maxlength="1000" value=${n} onInput=${i} />`}var St=1e3,Ja=15e3,Ya=5,tt=({topic:e,name:t})=>`${e}\0${t}`;function Za({topic:e,name:t}){let{tenant:n,namespace:o,local:s,domain:r}=V(e)??{};return[n,o,s,t,r].join("\0")}function Xs(e){let t=new Map;for(let n of e){let o=Za(n),s=t.get(o);t.set(o,{...n,...s&&{loaded:n.loaded+s.loaded,backlog:n.backlog+s.backlog,unacked:n.unacked+s.unacked,rateOut:n.rateOut+s.rateOut,consumers:Math.max(n.consumers,s.consumers),isBlocked:n.isBlocked||s.isBlocked}})}return[...t].sort(([n,o],[s,r])=>r.backlog-o.backlog||
(n<s?-1:1)).map(([,n])=>n)}var Js=(e,t)=>Re(`${ie}/subscriptions${Q(e)}?${t}`);async function nt(e,t,n=""){let{byNode:o,gaps:s}=await Js(e,String(new URLSearchParams({search:n,limit:`${t}`}))),r=[...o.values()],i=r.some(u=>u.hasMore),c=Xs(r.flatMap(u=>u.subscriptions)),l=i&&r.length>1?c.filter(u=>u.loaded<u.partitions):[];if(l.length){let u=sn(l.map(({topic:$,name:_})=>({topic:$,subscription:_}))),m=await Promise.all(u.map($=>Js(e,`${$}limit=${St}`))),f=m.flatMap($=>[...$.byNode.values()].flatMap(
_=>_.subscriptions)),d=new Set(f.map(tt));c=Xs([...c.filter($=>!d.has(tt($))),...f]),s.push(...m.flatMap($=>$.gaps))}return{gaps:[...new Map(s.map(u=>[u.node,u])).values()],rows:c.slice(0,t),hasMore:i||c.length>t}}var un=class{#e=new Map;async refresh(t){let n=new Map(t.filter(r=>r.backlog).map(r=>[r.topic,r.partitions])),o=r=>this.#e.get(r)?.at??0,s=[...n.keys()].filter(r=>Date.now()-o(r)>Ja);for(let r of s.sort((i,c)=>o(i)-o(c)).slice(0,Ya)){let i="getEarliestTimeInBacklog=true&perPartition=fa\
lse&excludePublishers=true&excludeConsumers=true",c=async()=>h(`admin/v2/${R(r)}/${n.get(r)?"partitioned-":""}stats?${i}`),{subscriptions:l}=await c().catch(()=>({subscriptions:{}}));this.#e.set(r,{at:Date.now(),subscriptions:l})}}ageMs({topic:t,name:n,backlog:o}){let s=this.#e.get(t),r=s?.subscriptions[n]?.earliestMsgPublishTimeInBacklog??0;return s&&o&&r>0?Math.max(0,s.at-r):null}};function ec(e){if(typeof e=="number"||typeof e=="bigint")return String(e);let t=String(e??"");return`"${(/^(\s*[=+\-@＝＋－＠]|[\t\r\n])/.test(t)?`'${t}`:t).replaceAll('"','""')}"`}var tc=e=>`\uFEFF${e.map(t=>`${t.map(ec).join(",")}\r
`).join("")}`;function Ys(e,t){let n=URL.createObjectURL(new Blob([tc(t)],{type:"text/csv"}));Object.assign(document.createElement("a"),{href:n,download:`${e}.csv`}).click(),setTimeout(()=>URL.revokeObjectURL(n),6e4)}var kt=50;function T({columns:e,rows:t,id:n,empty:o}){let[s,r]=k(0);if(!t.length)return a`<p class="empty">${o}</p>`;let i=Math.ceil(t.length/kt)-1,c=Math.min(s,i),l=t.slice(c*kt,(c+1)*kt);return a`
    <div class="scroll">
      <table>
        <thead><tr>${e.map(({title:p,kind:u})=>a`<th scope="col" class=${u}>${p}</th>`)}</tr></thead>
        <tbody>
          ${l.map(p=>a`<tr key=${n?.(p)}>${e.map(({cell:u,kind:m})=>a`<td class=${m}>${u(p)}</td>`)}</tr>`)}
        </tbody>
      </table>
    </div>
    ${i>0&&a`
      <footer>
        <span class="dim">${b(c*kt+1)}–${b(c*kt+l.length)} of ${b(t.length)}</span>
        <button disabled=${c===0} onClick=${()=>r(c-1)}>Previous</button>
        <button disabled=${c===i} onClick=${()=>r(c+1)}>Next</button>
      </footer>`}`}var _e=({name:e,rows:t})=>a`<button type="button" onClick=${()=>Ys(e,t())}>Export CSV</button>`;var ro=50,so=St/ro,nc=1e3,Zs=["backlog","consumers","unacked","rateOut"],er=e=>et(e.consumers,e.backlog,e.isBlocked),oc=(e,t)=>[{title:"Subscription",kind:"half",cell:n=>a`<bdi class="strong">${n.name}</bdi>
      <div class="phone"><p>${le(n.topic,t)}</p>${er(n)}</div>`},{title:"Topic",kind:"half extra",cell:n=>le(n.topic,t)},{title:"State",kind:"extra",cell:er},{title:"Backlog",kind:"number",cell:n=>a`<span class=${n.backlog?"strong":"dim"}>${b(n.backlog)}</span>`},{title:"Backlog age",kind:"number",cell:n=>{let o=e.ageMs(n);return o===null?a`<span class="dim">–</span>`:H(o)}},{title:"Unacked",kind:"number extra",cell:n=>b(n.unacked)},{title:"Out/s",kind:"number extra",cell:n=>U(n.rateOut)}];function pn({
scope:e,query:t,isTab:n=!1}){let o=t.get("search")??"",s=Math.min(so,Math.max(1,Math.trunc(Number(t.get("page")))||1)),r=y(()=>nt(e,s*ro,o),[e,o,s],L),i=(s-1)*ro,c=r.data?.rows.slice(i),[l]=k(()=>new un);y(()=>l.refresh(c??[]),[!!c],nc);let u=a`<${be} label="Search subscriptions" value=${o} /><${_e} name="subscriptions" rows=${()=>[["topic","subscription",...Zs,"backlogAgeMs"],...(c??[]).map(_=>[_.topic,_.name,...Zs.map(g=>_[g]),l.ageMs(_)])]} />`,m=o?a`No subscription or topic matches “<bdi>${o}</bdi>”.`:
"No loaded topic has a subscription.",f=r.data?.hasMore,d=c?.length?`Rows ${b(i+1)}\u2013${b(i+c.length)}. `:"",$=a`
    ${c&&a`<${T} columns=${oc(l,n)} rows=${c} id=${tt} empty=${s>1?"No more subscriptions.":m} />`}
    <footer>
      <span class="dim">${d}${f&&s===so?"Search to see the others.":"Backlogs count entries, summed over partitions."}</span>
      <button disabled=${s===1} onClick=${()=>D({page:s>2?`${s-1}`:""})}>Previous</button>
      <button disabled=${!f||s===so} onClick=${()=>D({page:`${s+1}`})}>Next</button>
    </footer>`;return n?a`<header><div class="tools">${u}</div></header><${S} of=${r} />${$}`:a`
    <${K} title="Subscriptions" about="All subscriptions of loaded topics, largest backlog first">${u}<//>
    <${S} of=${r} />
    <section class="panel" hidden=${!c&&s===1}>${$}</section>`}var sc=8,rc=500,ot=({runtime:e})=>e==="SOURCE"?"source":e==="SINK"?"sink":"function";function dn(e,t,...n){let o=n.find(s=>s==="."||s==="..");if(o)throw new Error(`A browser cannot address \u201C${o}\u201D: use meridian admin ${e}s.`);return[`admin/v3/${e}s${Q(t)}`,...n.map(encodeURIComponent)].join("/")}var He=(e,...t)=>dn("function",e,...t);async function mn(e){let t=r=>h(`${dn(r,e)}?details=true`),n=await Promise.allSettled([t("source"),t("sink")]),o=n.flatMap(r=>r.status==="rejected"?[r.reason]:
[]),s=o.find(r=>o.length>1||!(r instanceof J&&r.status===403));if(s)throw s;return n.flatMap(r=>r.status==="fulfilled"?r.value:[])}var tr=e=>h(`${He(e)}?details=true`);function We(e){let t=V(e);return t?`${t.tenant}/${t.namespace}`:""}function nr({inputs:e,patterns:t,subscription:n},o){let s=new Set([...e.map(te),...t.map(We)]),r=o.filter(({name:i,topic:c})=>i===n&&(s.has(c)||s.has(We(c))));return r.length?r.reduce((i,c)=>i+c.backlog,0):null}async function or(e){let t=new Set(e.flatMap(r=>[...r.
inputs,r.output??"",r.deadLetterTopic??""])),o=[...new Set([...t,...e.flatMap(r=>r.patterns)].map(We).filter(Boolean))].slice(0,sc).map(r=>{let i=[...t].filter(c=>We(c)===r).slice(0,rc);return Promise.all([nt(r,St),_t(r,i)])}),s=(await Promise.allSettled(o)).flatMap(r=>r.status==="fulfilled"?[r.value]:[]);return{subscriptions:s.flatMap(([{rows:r}])=>r),topics:new Map(s.flatMap(([,{sums:r}])=>[...r])),gaps:s.at(0)?.[0].gaps}}var A={autocomplete:"off",autocapitalize:"off",spellcheck:!1};function vt({title:e,onClose:t,children:n}){let o=Y(null);return ge(()=>o.current?.showModal(),[]),a`<dialog ref=${o} aria-label=${e} onClose=${t}><h2>${e}</h2>${n}</dialog>`}var Tt=e=>e.currentTarget.closest("dialog")?.close();function z({title:e,verb:t,isReady:n=!0,isDangerous:o,repeats:s,run:r,onClose:i,children:c}){let[{isBusy:l,result:p,error:u},m]=k({}),f=Y(null),d=!!p&&!s;ge(()=>{d&&f.current?.focus()},[d]);let $=n&&!l&&!d,_=ce(
async g=>{if($){m({isBusy:!0});try{let E=await r(g);E?m({result:E}):f.current?.click()}catch(E){m({error:ue(E)})}}});return a`
    <${vt} title=${e} onClose=${i}>
      <form onSubmit=${_}>
        <fieldset disabled=${l} hidden=${d}>${c}</fieldset>
        ${u&&a`<${x} tone="bad">${u}<//>`}
        ${p&&a`<${x} tone="good">${p}<//>`}
        <footer>
          <button type="button" ref=${f} onClick=${Tt}>${p||l?"Close":"Cancel"}</button>
          ${!d&&a`<button class=${o?"danger":"primary"} disabled=${!$}>${l?"Working\u2026":t}</button>`}
        </footer>
      </form>
    <//>`}function F({name:e,isReady:t=!0,children:n,...o}){let[s,r]=k("");return a`
    <${z} ...${o} isDangerous isReady=${t&&s!==""&&s.trim()===e.trim()}>
      ${n}
      <label><span>Type <code>${e}</code> to confirm</span>
        <input ...${A} value=${s} onInput=${I(r)} />
      </label>
    <//>`}function B(e){let[t,n]=k(null),o=()=>{n(null),e?.()};return{dialog:t&&a`<${t.Component} ...${t.props} onClose=${o} />`,open:(s,r)=>n({Component:s,props:r})}}var q=({label:e,hint:t,children:n})=>a`<div class="field"><label>${e}${n}</label>${t&&a`<small class="dim">${t}</small>`}</div>`;var io=50,sr=8,[ic,ac,rr,ao]=[124,176,28,96];function xt(e,t){let n=new Map;for(let o of e){let s=t(o);n.has(s)||n.set(s,[]),n.get(s).push(o)}return n}function ir(e){let t=i=>[...i.inputs,i.output,i.deadLetterTopic].filter(Boolean),n=e.flatMap(i=>t(i).map(c=>({topic:c,one:i}))),o=xt(n,i=>i.topic),s=new Set(e),r=[];for(let i of s){let c=new Set([i]);for(let l of c){s.delete(l);for(let p of t(l))o.get(p)?.forEach(u=>c.add(u.one)),o.delete(p)}r.push([...c])}return r}function ar(e){let t=xt(e.toSorted(
Ie),i=>i.pipeline??""),o=[...[...t.keys()].filter(Boolean).sort().map(i=>ir(t.get(i)??[]).flat()),...ir(t.get("")??[])],s=[],r=0;for(let i of o)for(let c=0;c<i.length;c+=io){let l=i.slice(c,c+io);l.length>r&&(s.push([]),r=io),s.at(-1)?.push({pipeline:i[0].pipeline??"",functions:l,total:i.length}),r-=l.length}return s}var fn=(e,t,n=+(e==="function"))=>({kind:e,name:t,column:n,x:0,y:0,width:0});function cc(e){let t=new Map,n=(o,s)=>t.get(o+s)??t.set(o+s,fn(o,s)).get(o+s);return e.flatMap(({name:o,
inputs:s,patterns:r,output:i,deadLetterTopic:c})=>{let l=fn("function",o),p=[...s.map(u=>n("topic",u)),...r.map(u=>n("pattern",u))];if(p.length>sr){let u=p.splice(sr-1);p.push(fn("more",`${u.length} more inputs`))}return[...p.map(u=>({from:u,to:l})),...i?[{from:l,to:n("topic",i)}]:[],...c?[{from:l,to:n("topic",c),isDeadLetter:!0}]:[]]})}function lc(e,t){let n=xt(t,l=>l.from),o=l=>(n.get(l)??[]).map(p=>p.to),s=e.filter(l=>!t.some(p=>p.to===l)),[r,i]=[new Set,[]],c=l=>{r.has(l)||(r.add(l),o(l).forEach(
c),i.unshift(l))};[...s,...e].forEach(c),i.forEach((l,p)=>{for(let u of o(l))i.includes(u,p)&&(u.column=Math.max(u.column,l.column+1))});for(let l of s)l.column=Math.min(...o(l).map(p=>p.column))-1}function uc({from:e,to:t,isDeadLetter:n}){let o=t.column<e.column,[s,r]=o?[t,e]:[e,t],i=Array.from({length:r.column-s.column-1},(c,l)=>fn("bend","",s.column+1+l));return{points:[s,...i,r],isBackward:o,isDeadLetter:n}}function cr(e){let t=cc(e),n=[...new Set(t.flatMap(u=>[u.from,u.to]))];lc(n,t);let o=t.
map(uc),s=o.flatMap(({points:u})=>u.slice(1).map((m,f)=>({from:u[f],to:m}))),r=xt(s,u=>u.to),i=u=>r.get(u)?.reduce((m,f)=>Math.min(m,f.from.y),1/0),c=xt(new Set([...n,...s.map(u=>u.to)]),u=>u.column),[l,p]=[0,0];for(let[u,m]of[...c].sort(([f],[d])=>f-d)){let f=u%2?ac:ic,d=-ao/2;for(let $ of m.sort((_,g)=>(i(_)??p)-(i(g)??p)))d=Math.max(d+ao,i($)??0),Object.assign($,{x:l,y:d,width:f});p=Math.max(p,d+ao/2),l+=f+rr}return{boxes:n,routes:o,width:l-rr,height:p}}var Et=(e,t)=>a`<a class="name" href=${N(ot(t),{name:`${e}/${t.name}`})}><bdi>${t.name}</bdi></a>`,$n={function:"Function",source:"Source",sink:"Sink"},hn=({lagMessages:e=null,lagBytes:t=null})=>e!==null?b(e):t!==null?P(t):"\u2013";function co({running:e,stopped:t,parallelism:n,error:o}){return t>=n?["idle","Stopped"]:[e+t>=n?"good":o?"bad":"warn",`${e}/${n} running`]}var lr=({x:e,y:t,width:n})=>({left:`${e}px`,top:`${t}px`,width:`${n}px`});function pc({box:e,namespace:t,traffic:n,row:o}){let[s,
r]=co(o),i=hn(o.type?o:{lagMessages:nr(o,n?.subscriptions??[])});return a`
    <div class="box function ${s}" style=${lr(e)} role="group" aria-label="${$n[ot(o)]} ${o.name}" title="${o.name} (${o.type??o.runtime})">
      ${Et(t,o)}
      ${v(s,r)}
      <span class="dim">${U(o.rate)}/s · lag ${i}</span>
      ${o.failed>0&&v("warn",C(o.failed,"error"))}
      ${o.type&&!o.failed&&a`<span class="dim">${o.type} ${ot(o)}</span>`}
    </div>`}function dc({box:e,namespace:t,traffic:n}){let{kind:o,name:s}=e,r=a`<bdi>${V(s)?.local??s}</bdi>`,i=n?.topics.get(s);return a`
    <div class="box" style=${lr(e)} title=${s}>
      ${We(s)!==t&&a`<span class="dim">${We(s)}</span>`}
      ${o==="topic"?a`<a href=${N("topic",{name:s})}>${r}</a>`:r}
      <span class="dim">${o==="pattern"?"pattern":i&&`${U(i.rateIn)}/s`}</span>
    </div>`}function mc({points:e,isBackward:t,isDeadLetter:n}){let o=e.map(l=>({...l,y:l.y+(t?10:0)})),s=o.slice(1).map((l,p)=>{let u=o[p],m=u.x+u.width;return`H${m} C${l.x-8},${u.y} ${m},${l.y} ${l.x-6},${l.y} H${l.x}`}),[r,i]=[o[0],o[o.length-1]],c=`M${r.x+r.width},${r.y}`;return a`
    <path class=${n?"dashed":void 0} d="${c} ${s.join(" ")}" />
    <path class="head" d=${t?`${c} l6,-3 v6 z`:`M${i.x},${i.y} l-6,-3 v6 z`} />`}function ur({functions:e,...t}){let{boxes:n,routes:o,width:s,height:r}=cr(e),i=c=>c.kind==="function"?a`<${pc} ...${t} box=${c} row=${e.find(l=>l.name===c.name)} />`:a`<${dc} ...${t} box=${c} />`;return a`
    <div class="graph">
      <div style=${{width:`${s}px`,height:`${r}px`}}>
        <svg width=${s} height=${r} aria-hidden="true">${o.map(mc)}</svg>
        ${n.sort((c,l)=>c.x-l.x||c.y-l.y).map(i)}
      </div>
    </div>`}var pr=e=>N("namespace",{name:e,tab:"functions"}),dr=e=>e.numUserExceptions+e.numSystemExceptions,uo=[{title:"Instance",cell:e=>e.instanceId},{title:"State",kind:"wide",cell:({status:{running:e,error:t}})=>e?v("good","Running"):a`${v(t?"warn":"idle","Not running")}<p class="output">${t}</p>`},{title:"Worker",kind:"name extra",cell:e=>e.status.workerId}],fc=[...uo,{title:"Processed",kind:"number",cell:e=>b(e.status.numSuccessfullyProcessed)},{title:"Errors",kind:"number",cell:e=>b(dr(e.status))},
{title:"Restarts",kind:"number extra",cell:e=>b(e.status.numRestarts)},{title:"Mean latency",kind:"number extra",cell:e=>`${Number(e.status.averageLatency).toFixed(2)} ms`},{title:"Last message",kind:"number extra",cell:e=>ee(e.status.lastInvocationTime)}],$c=({instances:e})=>a`<${T} columns=${fc} rows=${e} empty="No instances." />`;function gn({lines:e,levelTitle:t,empty:n}){return a`<${T} columns=${[{title:"Time",kind:"extra",cell:s=>ae(s.time)},{title:"Instance",kind:"extra",cell:s=>s.instanceId},
{title:t,cell:s=>s.level},{title:"Message",kind:"wide",cell:s=>a`<p class="output">${s.text}</p>`}]} rows=${e.toSorted((s,r)=>s.time-r.time).reverse()} empty=${n} />`}function hc({instances:e}){let t=e.flatMap(({instanceId:n,status:o})=>{let s=(r,i)=>(i??[]).map(c=>({instanceId:n,level:r,time:c.timestampMs,text:c.exceptionString}));return[...s("function",o.latestUserExceptions),...s("system",o.latestSystemExceptions)]});return a`<${gn} lines=${t} levelTitle="Source" empty="No recent errors." />`}
function gc({namespace:e,name:t}){let n=y(()=>h(He(e,t,"logs")),[],L);return a`<${S} of=${n} />${n.data&&a`<${gn} lines=${n.data} levelTitle="Level" empty="Nothing is logged yet." />`}`}async function bc(e,t,n){if(!n)return{};let o=He(e,t,"state",n);try{let{numberValue:s=null,stringValue:r=null,byteValue:i}=await h(o,{isExact:!0});return s!==null?{type:"Counter",value:String(s)}:r===null?{type:"Bytes, in Base64",value:i}:{type:"Text",value:r}}catch(s){if(s instanceof J&&s.status===404)return{};throw s}}
function _c({namespace:e,name:t,query:n}){let o=n.get("key")??"",s=y(()=>bc(e,t,o),[o]),r=ce(l=>l.get("key")===o?s.reload():D({key:String(l.get("key"))})),{type:i,value:c}=s.data??{};return a`
    <form key=${o} class="filters" onSubmit=${r}>
      <label>Key<input name="key" ...${A} defaultValue=${o} required /></label>
      <button class="primary">Look up</button>
    </form>
    <${S} of=${s} />
    ${i&&a`<div class="details"><h3>${i}</h3><pre>${c}</pre></div>`}
    ${s.data&&!i&&a`<p class="empty" role="status">${o?"The state has no such key.":"Enter a key to see its value."}</p>`}`}function bn({path:e}){let t=y(()=>h(e),[e],L),n=Object.entries(t.data??{}).filter(([,o])=>o!==null);return a`
    <${S} of=${t} />
    <dl>${n.map(([o,s])=>a`<dt>${o}</dt><dd>${typeof s=="string"?s:JSON.stringify(s)}</dd>`)}</dl>`}var lo=[{tab:"",title:"Instances",Tab:$c},{tab:"errors",title:"Errors",Tab:hc},{tab:"logs",title:"Logs",Tab:gc},{tab:"state",title:"State",Tab:_c},{tab:"settings",title:"Settings",Tab:bn}],yc=[{verb:"Start",effect:"Stopped instances continue with their backlog."},{verb:"Stop",effect:"All instances stop. New messages wait in the function's subscription."},{verb:"Restart",effect:"All instances resta\
rt, and keep their stored state."}];function po({path:e,name:t,verb:n,effect:o,onClose:s}){return a`<${z} title="${n} ${t}" verb=${n} run=${async()=>{await h(`${e}/${n.toLowerCase()}`,{method:"POST"})}} onClose=${s}><p>${o}</p><//>`}function wc({namespace:e,name:t,onClose:n}){return a`
    <${F} title="Delete the function" verb="Delete" name=${t} run=${()=>h(He(e,t),{method:"DELETE"}).then(()=>location.replace(pr(e)))} onClose=${n}>
      <p>Its code and state are deleted in every region. Its input and output topics stay.</p>
    <//>`}function Sc({instances:e}){let t=n=>b(e.reduce((o,s)=>o+n(s.status),0));return a`
    <div class="tiles">
      <${W} label="Running" value="${t(n=>Number(n.running))} of ${e.length}" />
      <${W} label="Received" value=${t(n=>n.numReceived)} />
      <${W} label="Processed" value=${t(n=>n.numSuccessfullyProcessed)} />
      <${W} label="Errors" value=${t(dr)} />
    </div>`}var mo=e=>e?.owner&&a`, owned by <bdi>${e.owner}</bdi>`,fo=e=>e?.ownerError&&a`<${x} tone="bad">${e.ownerError}<//>`;function kc({namespace:e,name:t,query:n}){let o=y(()=>h(He(e,t,"status")),[],ne),{dialog:s,open:r}=B(o.reload),i=He(e,t),c=o.data?.instances,l=lo.find(p=>p.tab===n.get("tab"))??lo[0];return a`
    <${K} title=${t} about=${a`Function in <a href=${pr(e)}>${e}</a>${mo(o.data)}`}>
      ${yc.map(p=>a`<button disabled=${!c} onClick=${()=>r(po,{path:i,name:t,...p})}>${p.verb}…</button>`)}
      <button disabled=${!c} onClick=${()=>r(wc,{namespace:e,name:t})}>Delete…</button>
    <//>
    <${S} of=${o} />
    ${fo(o.data)}
    ${c&&a`
      <${Sc} instances=${c} />
      <section class="panel">
        <${xe} label="Function sections" view="function" name="${e}/${t}" tabs=${lo} shown=${l.tab} />
        <${l.Tab} path=${i} namespace=${e} name=${t} instances=${c} query=${n} />
      </section>`}
    ${s}`}function _n({kind:e,Page:t,query:n}){let o=(n.get("name")??"").split("/");return o.length!==3||o.some(s=>/^\.{0,2}$/.test(s))?a`<${x} tone="bad">“${o.join("/")}” is not a ${e} name: use tenant/namespace/${e}.<//>`:a`<${t} kind=${e} namespace="${o[0]}/${o[1]}" name=${o[2]} query=${n} />`}var mr=({query:e})=>a`<${_n} kind="function" Page=${kc} query=${e} />`;async function vc(e){try{let[t,n]=await Promise.all([tr(e),mn(e).catch(()=>[])]);return{rows:[...t,...n.filter(o=>o.pipeline)]}}catch(t){if(t instanceof J&&t.status===501)return{};throw t}}function Tc({name:e,pipeline:t,inputs:n,patterns:o,output:s},r){let i=[...n,...o,s].map(c=>c?.split("/").at(-1));return[e,t,...i].some(c=>c?.toLowerCase().includes(r.trim().toLowerCase()))}function $o(e,t){let{error:n,lastError:o,running:s,stopped:r,parallelism:i}=t,c=n&&s+r<i;return!c&&!o?null:a`
    <${x} tone=${c?"bad":"warn"}>
      <p class="clamped">${Et(e,t)}${c?` is not running: ${n}`:`, latest error: ${o}`}</p>
    <//>`}function xc({namespace:e,graphs:t}){let n=t.flatMap(r=>r.functions),o=y(()=>or(n),n.map(r=>r.name),ne).data,s=t.map(({pipeline:r,functions:i,total:c},l)=>a`
    ${r!==t[l-1]?.pipeline&&a`<h2 class="pipeline">${r?a`Pipeline <bdi>${r}</bdi>`:"Without a pipeline"}</h2>`}
    ${i.length<c&&a`<${x} tone="idle">This page shows ${i.length} of the graph's ${C(c,"function")}.<//>`}
    <${ur} namespace=${e} functions=${i} traffic=${o} />
    ${i.map(p=>$o(e,p))}`);return a`<${S} of=${{data:o??{}}} />${s}`}function fr({namespace:e,query:t}){let n=y(()=>vc(e),[e],L),o=t.get("search")??"";if(!n.data)return a`<${S} of=${n} />`;if(!n.data.rows)return a`<p class="empty">Functions need a worker, and none is connected.
      ${" "}Install <code>meridian-worker</code> beside <code>meridian</code>, and start the server with <code>--worker</code>.</p>`;let s=n.data.rows.filter(l=>Tc(l,o)),r=ar(s),i=Math.max(1,Math.min(parseInt(t.get("page")??"")||1,r.length)),c=o?"No function matches.":a`No functions yet. Deploy one with <code>meridian admin functions create</code>.`;return a`
    <header>
      <div class="tools"><${be} label="Search functions" value=${o} /></div>
      <span class="dim">${C(s.length,s.some(l=>l.type)?"step":"function")}. Dashed arrows lead to dead-letter topics.</span>
    </header>
    <${S} of=${n} />
    ${s.length?a`<${xc} namespace=${e} graphs=${r[i-1]} />`:a`<p class="empty">${c}</p>`}
    ${r.length>1&&a`
      <footer>
        <span class="dim">Page ${i} of ${r.length}</span>
        <button disabled=${i===1} onClick=${()=>D({page:`${i-1}`})}>Previous</button>
        <button disabled=${i===r.length} onClick=${()=>D({page:`${i+1}`})}>Next</button>
      </footer>`}`}function Ec({output:e,inputs:t,patterns:n}){let o=[...(e?[e]:t).map(s=>le(s,!0)),...n];return a`${o[0]}${o.length>1&&` and ${b(o.length-1)} more`}`}function $r({namespace:e}){let t=y(()=>mn(e),[e],ne),n=t.data?.toSorted(Ie),o=[{title:"Connector",kind:"wide",cell:r=>Et(e,r)},{title:"Type",kind:"extra",cell:r=>`${r.type} ${ot(r)}`},{title:"Topic",kind:"name extra",cell:Ec},{title:"State",cell:r=>v(...co(r))},{title:"Messages/s",kind:"number extra",cell:r=>U(r.rate)},{title:"Lag",kind:"number",cell:hn},
{title:"Errors",kind:"number",cell:r=>b(r.failed)}],s=a`No connectors yet. Deploy one with <code>meridian admin sources create</code> or <code>sinks create</code>.`;return a`
    <${S} of=${t} />
    ${n&&a`<${T} columns=${o} rows=${n} empty=${s} />`}
    ${n?.map(r=>$o(e,r))}`}var hr=({status:e})=>e.numWritten??e.numWrittenToSink,Oc=[...uo,{title:"Activity",kind:"name extra",cell:e=>e.status.activity},{title:"Written",kind:"number",cell:e=>b(hr(e))},{title:"Lag",kind:"number",cell:e=>hn(e.status)},{title:"Restarts",kind:"number extra",cell:e=>b(e.status.numRestarts)},{title:"Last message",kind:"number extra",cell:e=>ee(e.status.lastReceivedTime)}],Cc=({instances:e})=>a`<${T} columns=${Oc} rows=${e} empty="No instances." />`;function Mc({kind:e,
instances:t}){let n=t.flatMap(({instanceId:o,status:s})=>[$n[e],"System"].flatMap(r=>(s[`latest${r}Exceptions`]??[]).map(c=>({instanceId:o,level:r,time:c.timestampMs,text:c.exceptionString}))));return a`<${gn} lines=${n} levelTitle="Origin" empty="No recent errors." />`}var gr=({path:e})=>a`<${bn} path="${e}/positions" />`,Pc=[{tab:"",title:"Instances",Tab:Cc},{tab:"errors",title:"Errors",Tab:Mc},{tab:"positions",title:"Positions",Tab:gr},{tab:"settings",title:"Settings",Tab:bn}],Nc=[{verb:"Star\
t",effect:"Stopped instances continue from their positions."},{verb:"Stop",effect:"All instances stop. Unread data accumulates, and a webhook refuses requests."},{verb:"Restart",effect:"All instances reconnect, and continue from their positions."}];function Lc({kind:e,path:t,name:n,list:o,onClose:s}){return a`
    <${F} title="Delete the ${e}" verb="Delete" name=${n} run=${()=>h(t,{method:"DELETE"}).then(()=>location.replace(o))} onClose=${s}>
      <p>Its settings and positions are deleted in every region. Its topics stay.</p>
    <//>`}function Ac({instances:e,guarantee:t}){let n=o=>b(e.reduce((s,r)=>s+o(r),0));return a`
    <div class="tiles">
      <${W} label="Running" value="${n(o=>Number(o.status.running))} of ${e.length}" />
      <${W} label="Written" value=${n(hr)} />
      <${W} label="Dead letters" value=${n(o=>o.status.numDeadLetters)} />
      <${W} label="Guarantee" value=${t==="EFFECTIVELY_ONCE"?"Exactly once":"At least once"} />
    </div>`}function br({kind:e,namespace:t,name:n,query:o}){let[s,r]=[dn(e,t,n),N("namespace",{name:t,tab:"connectors"})],i=y(()=>h(`${s}/status`),[s],ne),{dialog:c,open:l}=B(i.reload),p=Pc.filter(m=>e==="source"||m.Tab!==gr),u=p.find(m=>m.tab===o.get("tab"))??p[0];return a`
    <${K} title=${n} about=${a`${$n[e]} in <a href=${r}>${t}</a>${mo(i.data)}`}>
      ${Nc.map(m=>a`<button disabled=${!i.data} onClick=${()=>l(po,{path:s,name:n,...m})}>${m.verb}…</button>`)}
      <button disabled=${!i.data} onClick=${()=>l(Lc,{kind:e,path:s,name:n,list:r})}>Delete…</button>
    <//>
    <${S} of=${i} />
    ${fo(i.data)}
    ${i.data&&a`
      <${Ac} ...${i.data} />
      <section class="panel">
        <${xe} label="Connector sections" view=${e} name="${t}/${n}" tabs=${p} shown=${u.tab} />
        <${u.Tab} kind=${e} path=${s} instances=${i.data.instances} />
      </section>`}
    ${c}`}var _r=({query:e})=>a`<${_n} kind="source" Page=${br} query=${e} />`,yr=({query:e})=>a`<${_n} kind="sink" Page=${br} query=${e} />`;var Rc=e=>e.replace(/[\s"']/g,"").replace(/^(authorization:)?(bearer|token:)/i,""),wr=()=>h(`${ie}/nodes`).catch(e=>{throw Zt(),e});function Sr({prompt:e,onDone:t}){let[n,o]=k(""),[s,r]=k(ft),i=Y(null);ge(()=>i.current?.querySelector("input")?.focus(),[s]);let c=y(()=>h(Me),[]).data?.isEnabled,[l,p]=k(on),u=_=>{p(!1),o(`Single sign-on failed: ${ue(_)}`)};if(ge(()=>{l&&Ds().then(wr).then(t,u)},[]),l)return a`<main><p class="empty" role="status">Logging in…</p></main>`;let m=ce(async _=>{if(s){let g=String(
_.get("user")).trim();if(!g)return o("Enter a user name.");Ae({user:g,password:String(_.get("password"))})}else{let g=Rc(String(_.get("token")));if(!/^[!-~]{1,32768}$/.test(g))return o("This is not a token: paste the whole token and nothing else.");Ae({token:g})}await wr().then(t,g=>{o(`The ${s?"login":"token"} was not accepted: ${ue(g)}`)})}),f=()=>{r(!s),o("")},d=s?a`
      <label key="user">User name<input name="user" ...${A} autocomplete="username" required /></label>
      <label key="password">Password<input name="password" type="password" autocomplete="current-password" required /></label>`:a`<label key="token">Token<input name="token" type="password" autocomplete="off" required /></label>`,$=s?"Enter a user of the server's password file, or the role and secret of a tenant's user.":a`Enter the secret of a tenant's user, or a token from <code>meridian token create</code>. You get the permissions of its role.`;return a`
    <main class="login">
      <form ref=${i} class="panel" onSubmit=${m}>
        <h1 class="brand"><img src="icon.svg" alt="" />Meridian</h1>
        ${(n||e)&&a`<${x} tone=${n?"bad":"warn"}>${n||e}<//>`}
        ${c&&a`<button type="button" class="primary" onClick=${()=>Is().catch(u)}>Use single sign-on</button>`}
        ${d}
        <button class=${c?"":"primary"}>Log in</button>
        <button type="button" class="link" onClick=${f}>${s?"Use a token":"Use a user name and password"}</button>
        <p class="dim">${$}</p>
        ${!isSecureContext&&a`<${x} tone="warn">This connection is not encrypted: the ${s?"password":"token"} is sent in plaintext.<//>`}
      </form>
    </main>`}var Ic=2e3,kr={topic:["read","write","create","delete","alter","describe","describe-configs","alter-configs","all"],group:["read","describe","delete","all"],"transactional-id":["write","describe","all"],namespace:["create","describe","alter","all"]},Tr=({resource:e,name:t,pattern:n})=>t?`${e} ${t}${n==="prefixed"?"*":""}`:e,xr=e=>`${e.effect} ${e.role} ${e.operation} on ${Tr(e)}`;async function Dc(e,t){let n=[],o=new URLSearchParams(t?{role:t}:{});for(;;){let s=await h(`${e}?${o}`);if(n.push(...s.
acls),!s.next||n.length>=Ic)return{...s,acls:n};o.set("after",s.next)}}var vr=e=>e.map(t=>a`<option value=${t}>${t}</option>`);function Bc({path:e,onClose:t}){let[n,o]=k("topic"),s=async i=>{let[c,l,p]=["role","name","effect"].map(f=>String(i.get(f)??"").trim()),u=/.\*$/.test(l)?{name:l.slice(0,-1),pattern:"prefixed"}:{name:l},m=i.getAll("operation").map(f=>({role:c,resource:n,...u,operation:f,effect:p}));if(!m.length)throw new Error("Select at least one operation.");await h(e,{method:"POST",body:{
create:m}})},r=i=>a`<label class="check" key=${i}><input type="checkbox" name="operation" value=${i} />${i}</label>`;return a`
    <${z} title="Add ACLs" verb="Add" run=${s} onClose=${t}>
      <${q} label="Role"><input name="role" required ...${A} /><//>
      <div class="pair">
        <${q} label="Effect"><select name="effect">${vr(["allow","deny"])}</select><//>
        <${q} label="Resource"><select value=${n} onChange=${I(o)}>${vr(Object.keys(kr))}</select><//>
      </div>
      ${n!=="namespace"&&a`<${q} label="Name or prefix" hint="A name such as orders, a prefix such as orders-*, or * for all."><input name="name" required ...${A} /><//>`}
      <div class="checks" role="group" aria-label="Operations">${kr[n].map(r)}</div>
    <//>`}function Uc({path:e,acl:t,onClose:n}){return a`
    <${z} title="Delete the ACL" verb="Delete" isDangerous run=${async()=>{await h(e,{method:"POST",body:{delete:[t]}})}} onClose=${n}>
      <p><code>${xr(t)}</code></p>
      <p>${t.effect==="deny"?"The role regains what its grants and other ACLs allow.":"Clients that rely on it lose access."}</p>
    <//>`}function Er({namespace:e}){let t=`admin/v2/meridian/acls${Q(e)}`,[n,o]=k(""),s=y(()=>Dc(t,n.trim()),[t,n.trim()]),{dialog:r,open:i}=B(s.reload),{acls:c,next:l,isEnforced:p}=s.data??{},u=[{title:"Role",cell:m=>a`<bdi>${m.role}</bdi>`},{title:"Rule",cell:m=>v(m.effect==="deny"?"bad":"good",`${m.effect} ${m.operation}`)},{title:"Resource",cell:m=>a`<bdi>${Tr(m)}</bdi>`},{title:"Actions",kind:"actions",cell:m=>a`<button aria-label="Delete: ${xr(m)}" onClick=${()=>i(Uc,{path:t,acl:m})}>Delete</button>`}];
return a`
    <header>
      <span class="dim">ACLs add to the grants in the Permissions tab. A denial overrides both.</span>
      <div class="tools">
        <input class="filter" aria-label="Filter" placeholder="Exact role" ...${A} value=${n} onInput=${I(o)} />
        <button class="primary" disabled=${p===!1} onClick=${()=>i(Bc,{path:t})}>Add ACLs…</button>
      </div>
    </header>
    <${S} of=${s} />
    ${p===!1&&a`<${x} tone="warn">Authorization is off, so this server enforces no ACLs.<//>`}
    ${l&&a`<${x} tone="warn">Only the first ${b(c.length)} ACLs are shown. Filter by role, or use <code>meridian acl list</code>.<//>`}
    ${c&&a`<div class="grants"><${T} columns=${u} rows=${c} empty="No ACLs." /></div>`}
    ${r}`}async function fe({protocol:e,namespace:t},n,o={},s="GET"){let r=n.find(c=>c==="."||c==="..");if(r)throw new Error(`A browser cannot address \u201C${r}\u201D: use meridian admin ${e}.`);let i=n.map(c=>`/${encodeURIComponent(c)}`).join("");return h(`admin/v2/meridian/${e}${Q(t)}${i}?${new URLSearchParams(o)}`,{method:s})}var Fc="50",Or=(e,t)=>N("namespace",{name:e.namespace,tab:e.protocol,...t}),st=(e,t)=>a`<a class="name" href=${Or(e,{item:t})}><bdi>${t}</bdi></a>`,X=(e,t,n="third name")=>({title:e,kind:n,cell:o=>a`<bdi>${o[t]}</bdi>`}),de=(e,t,n="")=>({title:e,kind:`number ${n}`,cell:o=>o[t]===null?"\u2013":b(o[t])}),Ot=(e,t)=>Object.keys(t).filter(n=>e[n]).map(n=>t[n]).join(", ");function yn({service:e,query:t,sections:n,Item:o}){let s=y(()=>fe(e,[]),[e],L).data,r=n.find(c=>c.section===t.get("section"))??n[0],
i=t.get("item");return a`
    <nav class="tabs" aria-label="${e.protocol.toUpperCase()} sections">
      ${n.map(({section:c,title:l,total:p})=>a`
        <a href=${Or(e,{section:c})} aria-current=${c===r.section?"page":void 0}>
          ${l} ${p&&s&&a`<span class="tag">${b(s[p]??0)}</span>`}</a>`)}
    </nav>
    ${i?a`<${o} service=${e} name=${i} />`:a`<${r.View} service=${e} query=${t} />`}`}var rt=({label:e,name:t,value:n="",children:o})=>a`
  <header>
    <form key=${n} class="tools" onSubmit=${ce(s=>D({[t]:String(s.get("text")),after:""}))}>
      <input name="text" aria-label=${e} placeholder=${e} ...${A} defaultValue=${n} />
      <button>Show</button>
    </form>
    <div class="tools">${o}</div>
  </header>`;function ke({service:e,query:t},n,o={}){let s=t.get("after")??"";return{...y(async()=>{let i={items:[],next:s,truncated:!1};for(;!i.items.length&&i.next!==null;)i=await fe(e,[n],{...o,after:i.next,limit:Fc});return i},[e,n,o,s],L),after:s}}function ve({page:e,columns:t,empty:n}){let o=e.data?.next??"",s=a`
    <footer>
      <button disabled=${!e.after} onClick=${()=>D({after:""})}>First</button>
      <button disabled=${!o} onClick=${()=>D({after:o})}>Next</button>
    </footer>`;return a`
    <${S} of=${e} />
    ${e.data?.truncated&&a`<${x} tone="warn">There are more than these.<//>`}
    ${e.data&&a`<${T} columns=${t} rows=${e.data.items} empty=${n} />`}
    ${(e.after||o)&&s}`}var wn=({name:e,facts:t,explanation:n,children:o})=>a`
  <header><h2><bdi>${e}</bdi></h2><div class="tools">${o}</div></header>
  <div class="facts">
    ${Object.entries(t).map(([s,r])=>r&&a`<p><span class="dim">${s}</span> <bdi>${r}</bdi></p>`)}
  </div>
  ${n.length>0&&a`<${x} tone="idle">${n.map(s=>a`<p>${s}</p>`)}<//>`}`;var Cr={durable:"durable",exclusive:"exclusive",autoDelete:"auto-delete",internal:"internal",delayed:"delayed"},Mr={title:"Features",kind:"extra",cell:e=>Ot(e,Cr)},Pr=e=>e.type==="stream",Ct=e=>Object.entries(e).map(([t,n])=>`${t}=${JSON.stringify(n)}`).join(", "),Nr=e=>[X("Exchange","source"),{title:"Routing key",kind:"third name",cell:t=>a`<bdi>${t.routingKey}</bdi> <bdi class="dim">${Ct(t.arguments)}</bdi>`},{title:"Destination",kind:"third name",cell:({destination:t,destinationType:n})=>n===
"queue"?st(e,t):a`<span class="dim">exchange</span> <bdi>${t}</bdi>`}];function qc(e){let t=[{title:"Queue",kind:"wide",cell:n=>st(e.service,n.name)},X("Type","type","extra"),X("Policy","policy","name extra"),Mr,{title:"State",cell:n=>et(n.consumers,Pr(n)?0:n.messagesReady,!1)},de("Ready","messagesReady"),de("Unacked","messagesUnacknowledged","extra")];return a`
    <${rt} label="Queue name" name="item" />
    <${ve} page=${ke(e,"queues")} columns=${t} empty="No AMQP client has declared a queue." />`}var jc=[X("Consumer","name"),X("Selector","selector","third name extra"),X("Connection","connection","extra"),de("Prefetch","prefetch"),de("Unacked","unacknowledged")];function Vc({service:e,name:t}){let n=["queues",t],o=y(()=>fe(e,n),[e,t],L),{dialog:s,open:r}=B(o.reload),i=o.data;if(!i)return a`<${S} of=${o} />`;let c={title:"Purge the queue",verb:"Purge",name:t,run:async()=>`Purged ${C((await fe(e,
[...n,"messages"],{},"DELETE")).messages,"message")}.`,children:a`<p>Its ready messages are lost. Consumers keep their unacknowledged ones.</p>`},l={title:"Delete the queue",verb:"Delete",name:t,run:()=>fe(e,n,{},"DELETE").then(()=>D({item:""})),children:a`<p>Its messages and bindings are lost, and its consumers are cancelled.</p>`},p={Type:i.type,[Pr(i)?"Retained":"Ready"]:b(i.messagesReady),Unacked:b(i.messagesUnacknowledged),Topic:le(`persistent://${e.namespace}/${i.topic}`,!0),Features:Ot(i,
Cr),Arguments:Ct(i.arguments),Policy:i.policy&&`${i.policy}: ${Ct(i.policyDefinition)}`,"In effect":i.policy&&Ct(i.effectiveArguments??{}),Selector:i.selector};return a`
    <${wn} name=${t} facts=${p} explanation=${i.explanation}>
      <button onClick=${()=>r(F,c)}>Purge queue</button>
      <button onClick=${()=>r(F,l)}>Delete queue</button>
    <//>
    <${S} of=${o} />
    ${i.consumers>0&&a`<${T} columns=${jc} rows=${i.consumerDetails} />`}
    <header><h2>Bindings</h2></header>
    <${T} columns=${Nr(e).slice(0,2)} rows=${i.bindings} empty="No named exchange routes to it." />
    ${s}`}var Wc=[X("Exchange","name"),X("Alternate exchange","alternateExchange","third name extra"),X("Type","type",""),X("Policy","policy","name extra"),Mr,de("Bindings","bindings")],Hc=e=>a`<${ve} page=${ke(e,"exchanges")} columns=${Wc} empty="No exchanges." />`,zc=e=>a`<${ve} page=${ke(e,"bindings")} columns=${Nr(e.service)} empty="No bindings." />`,Gc=[X("Policy","name","name"),X("Pattern","pattern","name"),X("Applies to","apply-to","extra"),X("Priority","priority","number extra"),{title:"\
Definition",kind:"third name",cell:e=>a`<bdi>${Ct(e.definition)}</bdi>`}],Qc=e=>a`<${ve} page=${ke(e,"policies")} columns=${Gc} empty="No policies. Add one with meridian admin amqp set-policy." />`;function Kc(e){let t=ke(e,"connections"),{dialog:n,open:o}=B(t.reload),s=({id:i,peer:c})=>({title:"Close the connection",verb:"Disconnect",isDangerous:!0,run:async()=>{await fe(e.service,["connections",i],{},"DELETE")},children:a`<p>The unacknowledged messages of ${c} are requeued, and its exclusive queues are deleted.</p>`}),
r=[X("Id","id","extra"),X("Address","peer",""),X("Name","name"),X("Role","role","third name extra"),{title:"Protocol",kind:"extra",cell:i=>`${i.protocol}${i.tls?", TLS":""}`},{title:"Action",cell:i=>a`<button onClick=${()=>o(z,s(i))}>Disconnect</button>`}];return a`<${ve} page=${t} columns=${r} empty="No AMQP client is connected." />${n}`}var Xc=[{section:"",title:"Queues",total:"queues",View:qc},{section:"exchanges",title:"Exchanges",total:"exchanges",View:Hc},{section:"bindings",title:"Binding\
s",total:"bindings",View:zc},{section:"policies",title:"Policies",total:"policies",View:Qc},{section:"connections",title:"Connections",total:"connections",View:Kc}],Lr=({namespace:e,query:t})=>a`<${yn} service=${{protocol:"amqp",namespace:e}} query=${t} sections=${Xc} Item=${Vc} />`;function Ar(e,t,n,o,s){let{data:r,error:i}=y(t,n),[c,l]=k(o),p=s&&c===o&&r?.includes(c)===!1,u=p?void 0:r?.includes(c)?c:r?.at(0),m=a`
    <${q} label=${e}>
      <select value=${u??""} onChange=${I(l)}>
        ${p&&a`<option value="" disabled>Select…</option>`}
        ${r?.map(d=>a`<option value=${d}>${d}</option>`)}
      </select>
    <//>`,f=p?`${e} \u201C${o}\u201D does not exist. Create it first, or select another.`:void 0;return{value:u,field:m,error:i??f,isEmpty:!p&&r?.length===0}}var Rr=({caller:e,scope:t})=>Ar("Tenant",async()=>e.isOperator?h("admin/v2/tenants"):e.tenants,[],t?.split("/")[0]||"public",!!t);function Ir(e){let t=String(e.get("name")).trim();if(/^\.{0,2}$|\//.test(t))throw new Error("A name cannot be empty, \u201C.\u201D or \u201C..\u201D, or contain a slash.");return t}var Dr=e=>e&&a`<${x} tone="bad">${e}<//>`;
function Jc(e){let t=Rr(e),n=async()=>(t.value?await h(`admin/v2/namespaces${Q(t.value)}`):[]).map(p=>p.split("/")[1]),[o,s]=e.scope?.split("/")??[],r=!!s&&t.value===o,i=Ar("Namespace",n,[t.value],s??"default",r),c=async l=>{let p=`${l.has("persistent")?"":"non-"}persistent://${t.value}/${i.value}/${Ir(l)}`,u=Number(l.get("partitions"));await h(`admin/v2/${R(p)}${u?"/partitions":""}`,{method:"PUT",body:u||void 0}),location.hash=N("topic",{name:p})};return a`
    <${z} title="Create topic" verb="Create" isReady=${!!i.value} run=${c} onClose=${e.onClose}>
      <div class="pair">${t.field}${i.field}</div>
      ${Dr(t.error??i.error)}
      ${t.value&&i.isEmpty&&a`<${x} tone="warn">This tenant has no namespace. Create one first.<//>`}
      <${q} label="Topic name"><input name="name" required autofocus ...${A} /><//>
      <${q} label="Partitions" hint="0 creates a non-partitioned topic. A partitioned topic can grow later, but not shrink.">
        <input name="partitions" type="number" min="0" max="1000000" defaultValue="0" required />
      <//>
      <div>
        <label class="check"><input type="checkbox" name="persistent" defaultChecked />Persistent</label>
        <small class="dim">A non-persistent topic stores no messages, and is deleted after a minute without clients.</small>
      </div>
    <//>`}function Yc(e){let t=Rr(e),o=y(async()=>t.value?(await h(`admin/v2/tenants${Q(t.value)}`)).allowedClusters:[],[t.value]),s=async i=>{let[c,l]=[`${t.value}/${Ir(i)}`,i.getAll("region")];if(o.data?.length&&!l.length)throw new Error("Select at least one region.");await h(`admin/v2/namespaces${Q(c)}`,{method:"PUT",body:{replication_clusters:l}}),location.hash=N("namespace",{name:c})},r=i=>a`
    <label class="check" key=${i}><input type="checkbox" name="region" value=${i} defaultChecked=${i===e.caller.region} />${i}</label>`;return a`
    <${z} title="Create namespace" verb="Create" isReady=${!!(t.value&&o.data)} run=${s} onClose=${e.onClose}>
      ${t.field}
      ${Dr(t.error??o.error)}
      <${q} label="Namespace name" hint="Letters, digits and - = : . _"><input name="name" required autofocus ...${A} /><//>
      <div role="group" aria-label="Regions">
        Regions
        <div class="checks">${o.data?.map(r)}</div>
        <small class="dim">Messages are replicated between the selected regions.</small>
      </div>
    <//>`}var Br=(e,t,n)=>function({caller:s,scope:r}){let{dialog:i,open:c}=B();return(s.isOperator||s.tenants.includes(r?.split("/")[0]??""))&&a`<button class=${n} onClick=${()=>c(t,{caller:s,scope:r})}>${e}</button>${i}`},Sn=Br("Create topic\u2026",Jc,"primary"),kn=Br("Create namespace\u2026",Yc);var Ur=e=>`admin/v2/kafka${Q(e)}/groups`,it=e=>e===null?a`<span class="dim">–</span>`:b(e),Fr=e=>[...new Set(e.partitions.map(t=>t.topic))];function qr(e){return e.state==="Empty"?v(e.lag?"warn":"idle","No members"):e.state==="Stable"?v("good","Stable"):v("warn","Rebalancing")}async function Zc(e){let t=[];for(let n="";n!==null;){let o=await h(`${Ur(e)}?after=${encodeURIComponent(n)}`);t.push(...o.groups),n=o.next}return t.sort((n,o)=>(o.lag??0)-(n.lag??0))}function el({namespace:e,search:t}){
let n=y(()=>Zc(e),[e],L),o=n.data?.filter(i=>i.name.toLowerCase().includes(t.toLowerCase()));return a`
    <header><div class="tools"><${be} label="Search groups" value=${t} /></div></header>
    <${S} of=${n} />
    ${o&&a`<${T} columns=${[{title:"Group",kind:"half",cell:({name:i})=>a`<a class="name" href=${N("namespace",{name:e,tab:"groups",group:i})}><bdi>${i}</bdi></a>`},{title:"Topics",kind:"half name extra",cell:i=>Fr(i).join(", ")},{title:"Type",kind:"extra",cell:i=>i.type},{title:"State",cell:qr},{title:"Members",kind:"number extra",cell:i=>b(i.memberCount)},{title:"Lag",kind:"number",cell:i=>it(i.lag)}]} rows=${o} id=${i=>i.name} empty=${t?"No group matches.":"No Kafka consumer has used a group \
in this namespace."} />`}`}function tl({path:e,group:t,onClose:n}){let[o,s]=k("toTime"),r=async i=>{let c=o==="toTime"?Date.parse(String(i.get("time"))):!0,l={topic:i.get("topic")||null,[o]:c};return`Reset ${C((await h(`${e}/offsets`,{method:"POST",body:l})).length,"partition")}.`};return a`
    <${F} title="Reset offsets" verb="Reset" name=${t.name} run=${r} onClose=${n}>
      <p>The group skips the records before the new offsets, and reads those after them again.</p>
      <label>Topic
        <select name="topic"><option value="">All topics</option>${Fr(t).map(i=>a`<option>${i}</option>`)}</select>
      </label>
      <label>New position
        <select value=${o} onChange=${I(s)}>
          <option value="toTime">A time</option>
          <option value="toEarliest">The oldest stored record</option>
          <option value="toLatest">The end</option>
        </select>
      </label>
      ${o==="toTime"&&a`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
    <//>`}function nl({path:e,group:t,onClose:n}){let o=()=>h(e,{method:"DELETE"}).then(()=>D({group:""}));return a`
    <${F} title="Delete the group" verb="Delete" name=${t.name} run=${o} onClose=${n}>
      <p>Its offsets are lost. A consumer that uses the name again starts as a new group.</p>
    <//>`}var ol=[{title:"Member",kind:"half name",cell:e=>a`<bdi>${e.memberId}</bdi>`},{title:"Assignment",kind:"half name",cell:e=>Object.entries(e.assignment).map(([t,n])=>a`<div>${t}: ${n.join(", ")}</div>`)},{title:"Client",kind:"extra",cell:e=>a`<bdi>${e.clientId}</bdi>`},{title:"Host",kind:"extra",cell:e=>e.clientHost}],sl=e=>[{title:"Topic",kind:"half",cell:t=>le(`persistent://${e}/${t.topic}`,!0)},{title:"Member",kind:"half name extra",cell:t=>a`<bdi>${t.memberId}</bdi>`},{title:"Partit\
ion",kind:"number",cell:t=>t.partition},{title:"Last commit",kind:"number extra",cell:t=>t.committedAt?ee(t.committedAt):it(null)},{title:"Offset",kind:"number extra",cell:t=>it(t.offset)},{title:"End",kind:"number extra",cell:t=>it(t.endOffset)},{title:"Lag",kind:"number",cell:t=>t.error?v("bad","Unavailable"):it(t.lag)}];function rl({namespace:e,name:t}){let n=`${Ur(e)}/${encodeURIComponent(t)}`,o=y(()=>h(n),[n],L),{dialog:s,open:r}=B(o.reload),i=o.data;if(!i)return a`<${S} of=${o} />`;let c=i.
partitions.find(p=>p.error)?.error,l=i.memberCount?{disabled:!0,title:"Stop the group's consumers first"}:{};return a`
    <header>
      <h2><bdi>${t}</bdi></h2>
      <span>${qr(i)} <span class="dim">· ${i.type} group · lag</span> ${it(i.lag)}</span>
      <div class="tools">
        ${i.type!=="share"&&a`<button ...${l} onClick=${()=>r(tl,{path:n,group:i})}>Reset offsets</button>`}
        <button ...${l} onClick=${()=>r(nl,{path:n,group:i})}>Delete group</button>
      </div>
    </header>
    <${S} of=${o} />
    ${c&&a`<${x} tone="warn">A partition is unavailable: ${c}<//>`}
    <${T} columns=${sl(e)} rows=${i.partitions} empty="The group has no offsets." />
    <header><h2>${C(i.memberCount,"member")}</h2></header>
    <${T} columns=${ol} rows=${i.members} empty="No consumer is in the group." />
    ${s}`}function jr({namespace:e,query:t}){let n=t.get("group");return n?a`<${rl} namespace=${e} name=${n} />`:a`<${el} namespace=${e} search=${t.get("search")??""} />`}var Vr=e=>e.connected?v("good","Connected"):v("idle","Offline"),Wr=e=>e&&`Shared: ${b(e.connected)} of ${C(e.members,"member")} connected`;function il(e){let t=[{title:"Client id",kind:"third",cell:n=>st(e.service,n.clientId)},X("Role","role","third name extra"),{title:"State",cell:Vr},de("Subscriptions","subscriptionCount","extra"),de("Queued","queuedMessages"),de("In flight","inFlight","extra"),de("Dropped","dropped","extra")];return a`
    <${rt} label="Client id" name="item" />
    <${ve} page=${ke(e,"sessions")} columns=${t} empty="No MQTT client has a session." />`}var al=[X("Subscription","filter"),{title:"Options",kind:"third extra",cell:e=>Wr(e.group)??Ot(e,{noLocal:"no local",retainAsPublished:"retain as published"})},de("QoS","qos")];function cl({service:e,name:t}){let n=y(()=>fe(e,["sessions",t]),[e,t],L),{dialog:o,open:s}=B(n.reload),r=n.data;if(!r)return a`<${S} of=${n} />`;let i={title:"Delete the session",verb:"Delete",name:t,run:()=>fe(e,["sessions",t],{},
"DELETE").then(()=>D({item:""})),children:a`<p>The client is disconnected. Its subscriptions and queued messages are lost.</p>`},c=r.expirySeconds===null?"never":`after ${H(r.expirySeconds*1e3)} offline`,l={State:Vr(r),Role:r.role,Address:r.peer,Version:r.version,Expires:r.persistent?c:"with its connection",Queued:b(r.queuedMessages),"In flight":b(r.inFlight),Will:r.will?.topic};return a`
    <${wn} name=${t} facts=${l} explanation=${r.explanation}>
      <button onClick=${()=>s(F,i)}>Delete session</button>
    <//>
    <${S} of=${n} />
    <${T} columns=${al} rows=${r.subscriptions} empty="No subscriptions." />
    ${o}`}function ll({topic:e,...t}){let n=[{title:"Client id",kind:"third",cell:o=>o.clientId?st(t.service,o.clientId):Wr(o.group)},X("Filter","filter"),de("QoS","qos")];return a`<${ve} page=${ke(t,"match",{topic:e})} columns=${n} empty="No subscription matches." />`}function ul(e){let t=e.query.get("topic")??"";return a`
    <${rt} label="Topic name" name="topic" value=${t} />
    ${t?a`<${ll} ...${e} topic=${t} />`:a`<p class="empty">Enter a topic name to see its subscribers.</p>`}`}async function pl(e,t){let n=0;for(let o="";o!==null;){let s=await fe(e,["retained"],{filter:t,after:o},"DELETE");n+=s.deleted,o=s.next}return`Deleted ${C(n,"retained message")}.`}var dl=[X("Topic","topic"),{title:"Payload",kind:"third name",cell:e=>a`<bdi>${e.payload??`Base64: ${e.payloadBase64}`}</bdi>`},de("QoS","qos","extra"),{title:"Size",kind:"number extra",cell:e=>P(e.bytes)}];function ml(e){
let t=e.query.get("filter")||"#",n=ke(e,"retained",{filter:t}),{dialog:o,open:s}=B(n.reload),r={title:"Delete retained messages",verb:"Delete",name:t,run:()=>pl(e.service,t),children:a`<p>Every retained message that matches the filter is deleted, also on other pages.</p>`};return a`
    <${rt} label="Topic filter" name="filter" value=${t}>
      <button disabled=${!n.data?.items.length} onClick=${()=>s(F,r)}>Delete matching</button>
    <//>
    <${ve} page=${n} columns=${dl} empty="No retained message matches." />
    ${o}`}function fl(e){let t=[X("Role","role"),X("Filter","filter"),{title:"Actions",cell:o=>o.actions.join(", ")}];return a`<${ve} page=${ke(e,"permissions")} columns=${t} empty=${"No role has a permission by topic filter. Grant one with meridian admin mqtt grant-permission."} />`}var $l=[X("Shard","index",""),X("Node","node",""),{title:"State",kind:"third",cell:e=>e.error?v("bad",e.error):v("good","Running")},de("Connections","connections")];function hl({service:e}){let t=y(()=>fe(e,[]),[e],
L),n=t.data?.explanation?"One shard serves all clients. Add more with meridian admin mqtt set-shards.":"The service starts with its first client.";return a`
    <${S} of=${t} />
    ${t.data&&a`<${T} columns=${$l} rows=${t.data.shards??[]} empty=${n} />`}`}var gl=[{section:"",title:"Sessions",total:"sessions",View:il},{section:"subscriptions",title:"Subscribers",View:ul},{section:"retained",title:"Retained",total:"retainedMessages",View:ml},{section:"permissions",title:"Filter permissions",View:fl},{section:"shards",title:"Shards",View:hl}],Hr=({namespace:e,query:t})=>a`<${yn} service=${{protocol:"mqtt",namespace:e}} query=${t} sections=${gl} Item=${cl} />`;function Gr(e,t){if(/^\.{0,2}$/.test(t))throw new Error(`The console cannot address the role \u201C${t}\u201D.`);return`${e}/permissions/${encodeURIComponent(t)}`}async function bl(e){let{namespace_auth:t,destination_auth:n}=(await h(e)).auth_policies,o=(s,r)=>Object.entries(s).map(([i,c])=>({role:i,actions:c,topic:r}));return[...o(t),...Object.keys(n).flatMap(s=>o(n[s],s))]}function zr({base:e,name:t,grant:n,existing:o,isTopic:s,onClose:r}){let i=async l=>{let p=n?.role??String(l.get("role")).trim(),
u=l.getAll("action");if(!u.length)throw new Error("Select at least one permission.");let m=n?[]:o.find(f=>f.role===p)?.actions??[];await h(Gr(e,p),{method:"POST",body:[...new Set([...m,...u])]})},c=l=>a`
    <label class="check"><input type="checkbox" name="action" value=${l} defaultChecked=${n?.actions.includes(l)} />${l}</label>`;return a`
    <${z} title="Permissions on ${t}" verb=${n?"Save":"Grant"} run=${i} onClose=${r}>
      <${q} label="Role" hint="The subject of the client's token, or the common name of its certificate.">
        <input name="role" defaultValue=${n?.role} readonly=${!!n} required ...${A} />
      <//>
      <div class="checks">${[...new Set(["produce","consume",...s?[]:["functions","sources","sinks","packages"],...n?.actions??[]])].map(c)}</div>
    <//>`}function _l({base:e,name:t,grant:{role:n,actions:o},onClose:s}){return a`
    <${F} title="Revoke permissions" verb="Revoke" name=${n} run=${async()=>{await h(Gr(e,n),{method:"DELETE"})}} onClose=${s}>
      <p>The role loses ${o.join(", ")} on <bdi>${t}</bdi>. Its producers and consumers are disconnected unless another grant covers them.</p>
    <//>`}function Qr({namespace:e,topic:t}){let n=`admin/v2/namespaces${Q(e)}`,o=y(()=>bl(n),[e]),{dialog:s,open:r}=B(o.reload),i=o.data?.filter(m=>!t||[void 0,t,te(t)].includes(m.topic)),c={base:t?`admin/v2/${R(t)}`:n,name:t?V(t)?.local:e,isTopic:!!t,existing:i?.filter(m=>m.topic===t)},l=m=>{if(m.topic===t)return a`<span class="tag own">this ${t?"topic":"namespace"}</span>`;let f=N(m.topic?"topic":"namespace",{name:m.topic??e,tab:"permissions"});return a`<a href=${f}>${m.topic?a`topic <bdi>${V(
m.topic)?.local}</bdi>`:"namespace"}</a>`},p=(m,f,d)=>a`<button aria-label="${f} ${m.role}" onClick=${()=>r(d,{...c,grant:m})}>${f}</button>`;return a`
    <${S} of=${o} />
    ${i&&a`
      <div class="grants"><${T} columns=${[{title:"Role",cell:m=>a`<bdi>${m.role}</bdi>`},{title:"Permissions",cell:m=>m.actions.join(", ")},{title:"Granted on",cell:l},{title:"Actions",kind:"actions",cell:m=>m.topic===t&&a`${p(m,"Revoke",_l)}${p(m,"Edit",zr)}`}]} rows=${i} empty="No permissions are granted." /></div>
      <footer>
        <span class="dim">Super users and the tenant's admins need no grant. Grants apply only if authorization is enabled.</span>
        <button class="primary" onClick=${()=>r(zr,c)}>Grant…</button>
      </footer>`}
    ${s}`}var Kr=({namespace:e})=>a`<${Qr} namespace=${e} />`;function Xr({topic:e}){let t=V(e);return a`<${Qr} namespace="${t?.tenant}/${t?.namespace}" topic=${e} />`}var $e={example:"a duration such as 15 min, 12 h or 7 d",units:[["d",864e5,/^d(ays?)?$/],["h",36e5,/^h(ours?)?$/],["min",6e4,/^m(in(ute)?s?)?$/],["s",1e3,/^s(ec(ond)?s?)?$/],["ms",1,/^ms$/]]},Pe={example:"a size such as 512 KiB, 100 MiB or 10 GiB",units:[["TiB",2**40,/^t(i?b)?$/],["GiB",2**30,/^g(i?b)?$/],["MiB",2**20,/^m(i?b)?$/],["KiB",2**10,/^k(i?b)?$/],["B",1,/^(b|bytes?)$/]]},Ee={example:"a whole number",units:[["",1,/^$/]]};function ze(e,{units:t}){if(typeof e=="bigint")return`${e.toLocaleString(
"en-US")} ${t.at(-1)?.[0]}`.trim();let[n,o]=e&&t.find(([,s])=>e>=s&&e*2%s===0)||["",1];return`${String(e/o).replace(/\B(?=(\d{3})+$)/g,",")} ${n}`.trim()}function Be(e,t,n=1){let o=e.trim().toLowerCase();if(o==="0")return 0;if(t===$e&&/\d\s*M(?![a-zA-Z])/.test(e))throw new Error(`\u201C${e}\u201D is ambiguous: write min for minutes, or months as days, such as 30 d.`);let s=0,r=o.replace(/((?:[1-9]\d{0,2}(?:,\d{3})+|\d+)(?:\.\d+)?)\s*([a-z]*)\s*/gy,(i,c,l)=>{let p=t.units.find(([,,u])=>u.test(l))?.[1]??
NaN;return s+=s&&t!==$e?NaN:Number(c.replaceAll(",",""))*p,""});if(!o||r||Number.isNaN(s)||t===Ee&&s%1)throw new Error(`\u201C${e}\u201D is not ${t.example}.`);if(s=Math.round(s),!Number.isSafeInteger(s))throw new Error(`\u201C${e}\u201D is too large.`);if(s%n)throw new Error(`\u201C${e}\u201D is not a multiple of ${ze(n,t)}.`);return s/n}var[bo,Jr,yl]=[1e3,6e4,2**20],[vn,ei,Yr,ho]=[["unlimited",-1],["unlimited",0],["unlimited",-1,0],["never",0]],Mt=(e,t)=>({label:e,key:t,choices:[[!0,"enabled"],[!1,"disabled"]]}),ti=(e,t)=>[{label:"Messages",key:e,scale:Ee,off:Yr},{label:"Bytes",key:t,scale:Pe,off:Yr}],go=(e,t,n,o=n)=>({title:e,about:t,namespace:[n,o],topic:[n,n],isPerRegion:!0,fields:[...ti("dispatchThrottlingRateInMsg","dispatchThrottlingRateInByte"),{label:"Period",key:"ratePeriodInSecond",scale:$e,step:bo}]}),Zr=(e,t,n)=>({title:e,
about:"Applies to the slowest subscription. It must be below the retention limit.",namespace:["backlogQuota","backlog_quota_map"],topic:["backlogQuota","backLogQuotaMap"],quota:t,deletesData:!0,fields:[n,{label:"When exceeded",key:"policy",choices:[["producer_request_hold","block producers"],["producer_exception","reject producers"],["consumer_backlog_eviction","drop the oldest messages"]]}],toBody:o=>({policy:o.policy,[String(n.key)]:o[String(n.key)]})}),Pt=(e,t,n,o)=>({title:e,about:t,namespace:n,
topic:o,fields:[{label:"Maximum",scale:Ee,off:ei}]}),wl=["BACKWARD","FORWARD","FULL"].flatMap(e=>[e,`${e}_TRANSITIVE`]),_o={Storage:[{title:"Retention",about:"Keeps acknowledged messages up to both limits. Set both to 0 to keep none.",namespace:["retention","retention_policies"],topic:["retention","retentionPolicies"],deletesData:!0,fields:[{label:"Time",key:"retentionTimeInMinutes",scale:$e,step:Jr,off:vn},{label:"Size",key:"retentionSizeInMB",scale:Pe,step:yl,off:vn}]},{title:"Message TTL",about:"\
Unacknowledged messages expire after this time.",namespace:["messageTTL","message_ttl_in_seconds"],topic:["messageTTL","messageTTLInSeconds"],deletesData:!0,fields:[{label:"Expire after",scale:$e,step:bo,off:ho}]},Zr("Backlog size quota","destination_storage",{label:"Size",key:"limitSize",scale:Pe,off:vn}),Zr("Backlog age quota","message_age",{label:"Age",key:"limitTime",scale:$e,step:bo,off:vn}),{title:"Deduplication",about:"A message that its producer resends is stored once.",namespace:["dedup\
lication","deduplicationEnabled"],topic:["deduplicationEnabled","deduplicationEnabled"],fields:[Mt("State")]},{title:"Storage class",about:"The object store costs less than the disks, and a publish takes several hundred milliseconds.",namespace:["storageClass","storageClass"],topic:["storageClass","storageClass"],fields:[{label:"Class",choices:["disk","object"].map(e=>[e,e])}]},{title:"Write caching",about:"Messages are acknowledged before their fsync. A power loss can lose the newest ones.",namespace:[
"writeCaching","writeCaching"],fields:[Mt("State")]},{title:"Compaction threshold",about:"A topic is compacted when it has grown by this size.",namespace:["compactionThreshold","compaction_threshold"],topic:["compactionThreshold","compactionThreshold"],fields:[{label:"Size",scale:Pe,off:ho}]},{title:"Subscription expiry",about:"A subscription without consumers is deleted, with its backlog, after this time.",namespace:["subscriptionExpirationTime","subscription_expiration_time_minutes"],topic:["s\
ubscriptionExpirationTime","subscriptionExpirationTimeInMinutes"],deletesData:!0,fields:[{label:"Expire after",scale:$e,step:Jr,off:ho}]}],Rates:[{title:"Publish rate",about:"Per second, for each topic or partition.",namespace:["publishRate","publishMaxMessageRate"],topic:["publishRate","publishRate"],isPerRegion:!0,fields:ti("publishThrottlingRateInMsg","publishThrottlingRateInByte")},go("Dispatch rate","Delivery from each topic or partition to all consumers.","dispatchRate","topicDispatchRate"),
go("Subscription dispatch rate","Delivery to each subscription.","subscriptionDispatchRate"),go("Replication rate","Replication to each other region.","replicatorDispatchRate")],Limits:[Pt("Topics","Per namespace.",["maxTopicsPerNamespace","max_topics_per_namespace"]),Pt("Producers","Per topic or partition.",["maxProducersPerTopic","max_producers_per_topic"],["maxProducers","maxProducerPerTopic"]),Pt("Consumers","Per topic or partition.",["maxConsumersPerTopic","max_consumers_per_topic"],["maxCo\
nsumers","maxConsumerPerTopic"]),Pt("Subscriptions","Per topic.",["maxSubscriptionsPerTopic","max_subscriptions_per_topic"],["maxSubscriptionsPerTopic","maxSubscriptionsPerTopic"]),Pt("Unacknowledged messages","Per consumer of a shared subscription. Delivery pauses at this limit.",["maxUnackedMessagesPerConsumer","max_unacked_messages_per_consumer"],["maxUnackedMessagesOnConsumer","maxUnackedMessagesOnConsumer"]),{title:"Message size",about:"Larger messages are rejected. The region's limit alway\
s applies.",topic:["maxMessageSize","maxMessageSize"],fields:[{label:"Maximum",scale:Pe,off:ei}]}],"Schemas and automatic creation":[{title:"Schema compatibility",about:"The check that a new schema version must pass.",namespace:["schemaCompatibilityStrategy","schema_compatibility_strategy"],topic:["schemaCompatibilityStrategy","schemaCompatibilityStrategy"],method:"PUT",unset:"UNDEFINED",fields:[{label:"Strategy",choices:[...wl,"ALWAYS_COMPATIBLE","ALWAYS_INCOMPATIBLE"].map(e=>[e,e])}]},{title:"\
Schema enforcement",about:"A topic that has a schema rejects producers without one.",namespace:["schemaValidationEnforced","schema_validation_enforced"],topic:["schemaValidationEnforced","schemaValidationEnforced"],unset:!1,fields:[Mt("State")]},{title:"Automatic topic creation",about:"The first producer or consumer creates its topic.",namespace:["autoTopicCreation","autoTopicCreationOverride"],fields:[Mt("State","allowAutoTopicCreation"),{label:"Partitions",key:"defaultNumPartitions",scale:Ee,off:[
"none",0]}],toBody:({allowAutoTopicCreation:e,defaultNumPartitions:t})=>({allowAutoTopicCreation:e,...t?{topicType:"partitioned",defaultNumPartitions:t}:{topicType:"non-partitioned"}})},{title:"Automatic subscription creation",about:"The first consumer creates its subscription.",namespace:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],topic:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],fields:[Mt("State","allowAutoSubscriptionCreation")]}]};function Tn({key:e,choices:t,
scale:n=Ee,step:o=1,off:s},r){let i=e?r?.[e]:r;return t?t.find(([c])=>c===i)?.[1]??String(i):s&&(!(i>=0)||s.includes(i))?s[0]:ze(typeof i=="bigint"?i*BigInt(o):i*o,n)}function Sl({label:e,choices:t,scale:n=Ee,step:o,off:s},r){if(t)return t.find(([,i])=>i===r)?.[0];if(s&&[s[0],"-1"].includes(r.trim().toLowerCase()))return s[1];try{return Be(r,n,o)}catch(i){throw new Error(`${e}: ${i.message}`,{cause:i})}}function ni({fields:e,toBody:t=r=>r},n,o,s){let r=e.map((i,c)=>{let p=n[c].trim()!==Tn(i,o)?void 0:
i.key?s?.[i.key]:s;return[i.key,p??Sl(i,n[c])]});return t(e[0].key?{...s,...Object.fromEntries(r)}:r[0][1])}var oi=Object.values(_o).flat(),kl={TOPIC:"topic",NAMESPACE:"namespace",BROKER:"region"},Nt=e=>h(e,{isExact:!0}),si=(e,t,{quota:n})=>`${e}/${t}${n?`?backlogQuotaType=${n}`:""}`;async function vl(e,t,n){let o=`admin/v2/namespaces${Q(e)}`,s=await Nt(o),r=oi.map(async i=>{if(!i.namespace)return[];let{quota:c,isPerRegion:l,unset:p,namespace:[u,m]}=i,f=c||l?s[m]?.[c??t]:s[m],d=f!=null&&f!==p;if(!d&&!n.has(i)){let g=await Nt(`${o}/${c?"backlogQuotaMap":u}?applied=true`);n.set(i,c?g[c]:g)}let $=i.method??
(u==="compactionThreshold"?"PUT":"POST"),_=d?f:n.get(i);return[{policy:i,path:si(o,u,i),method:$,value:_,source:d?"namespace":"region"}]});return(await Promise.all(r)).flat()}async function Tl(e){let[t,n]=[`admin/v2/${R(e)}`,V(e)],[o,s,r]=await Promise.all([Nt(`${t}/policies?applied=true`),Nt(`${t}/backlogQuotaMap`),Nt(`admin/v2/namespaces${Q(`${n?.tenant}/${n?.namespace}`)}/backlogQuotaMap`)]);return oi.flatMap(i=>{if(!i.topic)return[];let{quota:c,method:l="POST",topic:[p,u]}=i,{value:m,source:f}=o[u],
d={policy:i,path:si(t,p,i),method:l,value:m,source:kl[f]};return c?[{...d,value:m[c],source:s[c]?"topic":r[c]?"namespace":"region"}]:[d]})}function xl(e,t){let{label:n,choices:o,scale:s,off:r}=e,i=Tn(e,t);return a`
    <${q} label=${n} hint=${s&&`Enter ${s.example}${r?`, or \u201C${r[0]}\u201D`:""}.`}>
      ${o?a`<select name="field">${o.map(([,c])=>a`<option defaultSelected=${c===i}>${c}</option>`)}</select>`:a`<input name="field" defaultValue=${i} required ...${A} />`}
    <//>`}var ri=({deletesData:e})=>e&&a`<${x} tone="warn">The change applies immediately. A lower limit can delete stored messages.<//>`;function El({row:{policy:e,path:t,method:n,value:o},name:s,load:r,onClose:i}){let c=async l=>{let p=(await r()).find(u=>u.policy===e)?.value;await h(t,{method:n,body:ni(e,l.getAll("field").map(String),o,p)})};return a`
    <${z} title="${e.title} of ${s}" verb="Save" run=${c} onClose=${i}>
      <p>${e.about}</p>
      ${e.fields.map(l=>xl(l,o))}
      ${ri(e)}
    <//>`}function Ol({row:{policy:e,path:t,source:n},name:o,onClose:s}){return a`
    <${z} title="Reset policy" verb="Reset" isDangerous run=${async()=>{await h(t,{method:"DELETE"})}} onClose=${s}>
      <p>This removes <strong>${e.title}</strong> from <bdi>${o}</bdi>, which then inherits the value of
        ${n==="topic"?" its namespace or region":" the region"}.</p>
      ${ri(e)}
    <//>`}var Cl=({policy:{fields:e},value:t})=>e.map(n=>a`<div>${e.length>1&&a`<span class="dim">${n.label}: </span>`}${Tn(n,t)}</div>`);function ii({level:e,name:t,load:n}){let o=y(n,[t]),{dialog:s,open:r}=B(o.reload),i=(p,u,m)=>a`<button aria-label="${u} ${p.policy.title}" onClick=${()=>r(m,{row:p,name:t,load:n})}>${u}</button>`,c=p=>[{title:p,cell:({policy:u})=>a`<strong>${u.title}</strong><p class="dim extra">${u.about}</p>`},{title:"Value",cell:Cl},{title:"Source",cell:({source:u})=>u===e?
a`<span class="tag own">this ${e}</span>`:a`<span class="dim">${u==="region"?"region default":u}</span>`},{title:"Actions",kind:"actions",cell:u=>a`${u.source===e&&i(u,"Reset",Ol)}${i(u,"Edit",El)}`}],l=([p,u])=>a`<${T} columns=${c(p)} rows=${o.data?.filter(m=>u.includes(m.policy))} />`;return a`
    <${S} of=${o} />
    ${o.data&&a`<div class="policies">${Object.entries(_o).map(l)}</div>`}
    ${s}`}function ai({caller:e,namespace:t}){let n=Y(new Map).current;return a`<${ii} level="namespace" name=${t} load=${()=>vl(t,e.region,n)} />`}var ci=({topic:e})=>a`<${ii} level="topic" name=${V(te(e))?.local} load=${()=>Tl(e)} />`;var li=50,ui=new Map([["","All, by name"],["favourites","Favourites"],["backlog","Largest backlog"],["rateIn","Highest rate in"],["rateOut","Highest rate out"],["stored","Largest storage"]]),pi=["backlog","rateIn","rateOut","producers","consumers","subscriptions","stored"];function yo(e){let t=`favourites.${e.role??""}`,n=()=>Qe.get(t).split(`
`).filter(V),[o,s]=k(n),r=c=>{let l=n().filter(p=>p!==c);Qe.set(t,(o.includes(c)?l:[...l,c].sort()).join(`
`)),s(n())};return{names:o,star:c=>a`<button class="star" aria-label="Favourite ${c}" aria-pressed=${o.includes(c)}
    onClick=${()=>r(c)}>${o.includes(c)?"\u2605":"\u2606"}</button>`}}var at=e=>t=>t.sum?e(t.sum):a`<span class="dim" title="Not loaded">–</span>`,Ml=(e,t)=>[{title:"Topic",kind:"wide",cell:n=>a`${e(n.name)}${le(n.name,t)}
      ${n.partitions?a` <span class="tag">${C(n.partitions,"partition")}</span>`:null}
      ${n.sum?.held?a` ${v("warn","Publishing blocked")}`:null}`},{title:"Backlog",kind:"number",cell:at(n=>a`<span class=${n.backlog?"strong":"dim"}>${b(n.backlog)}</span>`)},{title:"Slowest subscription",kind:"extra name",cell:n=>n.sum?.slowest?.[1]},{title:"In/s",kind:"number",cell:at(n=>U(n.rateIn))},{title:"Out/s",kind:"number extra",cell:at(n=>U(n.rateOut))},{title:"Producers",kind:"number extra",cell:at(n=>b(n.producers))},{title:"Consumers",kind:"number extra",cell:at(n=>b(n.consumers))},
{title:"Storage",kind:"number extra",cell:at(n=>P(n.stored))}];async function Pl(e,t){let{sums:n,...o}=await _t(e,t.map(s=>s.name));return{...o,rows:t.map(s=>({...s,sum:n.get(s.name)}))}}async function Nl(e,t,n){let{byNode:o,gaps:s}=await Se(e,String(new URLSearchParams({rank:t,search:n,limit:`${li}`})));return{gaps:s,rows:await Qs(e,o,t,li)}}function Ll(){let e=ce(t=>location.hash=N("topic",{name:String(t.get("name")).trim()}));return a`
    <${K} title="Topics" />
    <${x} tone="idle">Your role has no permissions on a tenant or namespace. Enter the name of a topic that it may access.<//>
    <form class="tools" onSubmit=${e}>
      <input name="name" aria-label="Topic" placeholder="tenant/namespace/topic" required /><button class="primary">Open</button>
    </form>`}function wo({caller:e,scope:t,query:n,isTab:o}){let[s,r]=[n.get("search")??"",n.get("after")??""],i=ui.has(n.get("order")??"")?n.get("order")??"":"",c=yo(e),l=Y(new Map).current,p=`${ie}/topics${Q(t)}?${new URLSearchParams({search:s,after:r})}`,u=y(async()=>i?null:h(p),[p,i]),m=c.names.filter(oe=>oe.includes(t&&`//${t}/`)&&oe.toLowerCase().includes(s.trim().toLowerCase())),f=i==="favourites"?m.map(oe=>({name:oe})):u.data?.topics,$=y(async()=>f?Pl(t,f):i?Nl(t,i,s):void 0,[t,i,s,f],ne),
_=$.data?.rows,g=y(async()=>o?null:De(t),[t,u.data?.topics.length],L),E=()=>{let oe=u.data.topics.at(-1).name;l.set(oe,r),D({after:oe})},O=()=>[["topic",...pi],...(_??[]).map(oe=>[oe.name,...pi.map(we=>oe.sum?.[we])])],w=i==="favourites"?"No favourites: click the star beside a topic.":i?"This value is zero for all loaded topics.":"No topics yet.",M=a`
    <${be} label="Search topics" value=${s} />
    <select aria-label="Show" value=${i} onChange=${I(oe=>D({order:oe,after:""}))}>
      ${[...ui].map(([oe,we])=>a`<option value=${oe}>${we}</option>`)}
    </select>
    <${_e} name="topics" rows=${O} />`,Te=a`<${S} of=${{...$,error:u.error??$.error}} />`,Oe=a`
    ${_&&a`<${T} columns=${Ml(c.star,o)} rows=${_} id=${oe=>oe.name}
      empty=${s?a`No topic matches “<bdi>${s}</bdi>”.`:w} />`}
    <footer>
      <span class="dim">Backlogs count entries. Rates are one-minute averages. A dash means that the topic is not loaded.</span>
      ${!i&&a`
        <button disabled=${!r} onClick=${()=>D({after:l.get(r)??""})}>${!r||l.has(r)?"Previous":"First"}</button>
        <button disabled=${!u.data?.hasMore} onClick=${E}>Next</button>`}
    </footer>`;return o?a`<header><div class="tools">${M}</div></header>${Te}${Oe}`:a`
    <${K} title="Topics" about=${g.data?C(g.data.total,"topic"):"\xA0"}>
      ${M}
      <${kn} caller=${e} scope=${t} />
      <${Sn} caller=${e} scope=${t} />
    <//>
    ${Te}
    <section class="panel" hidden=${!_&&!r}>${Oe}</section>`}var di=e=>e.scope===void 0?a`<${Ll} />`:a`<${wo} ...${e} />`;var Al=({caller:e,namespace:t,query:n})=>a`<${wo} caller=${e} scope=${t} query=${n} isTab />`,Rl=({namespace:e,query:t})=>a`<${pn} scope=${e} query=${t} isTab />`;async function Il(e){let[{byNode:t,gaps:n},o]=await Promise.all([Se(e,""),De(e)]);return{gaps:n,topicCount:o.total,total:Je([...t.values()].map(s=>s.total))}}var Dl=e=>Promise.all([h(`admin/v2/namespaces${Q(e)}/replication`),h(`admin/v2/meridian/geo/homes${Q(e)}`)]),Bl=({regions:e,primary:t})=>a`
  <section class="panel facts" aria-label="Replication">
    <p><span class="dim">Regions</span> ${e.join(", ")}${e.length<2&&" (not replicated)"}</p>
    ${(e.length>1||t.home)&&a`<p><span class="dim">Primary region</span> ${cn(t)}</p>`}
    ${t.changed_ms&&a`<p><span class="dim">Last changed</span> ${ee(t.changed_ms)}${t.by&&` by ${t.by}`}</p>`}
    ${e.length>1&&a`<a href=${N("regions")}>Replication status</a>`}
  </section>`;function Ul({namespace:e,isAdmin:t}){let n=y(()=>Il(e),[e],ne),o=y(async()=>t?Dl(e):null,[e],L),[s,r]=o.data??[];return n.data?a`
    <${S} of=${{data:{},error:n.error??o.error}} />
    <${ln} ...${n.data} />
    ${s&&a`<${Bl} regions=${s} primary=${r} />`}`:null}var Fl=[{tab:"",title:"Topics",Tab:Al},{tab:"subscriptions",title:"Subscriptions",Tab:Rl},{tab:"groups",title:"Kafka groups",Tab:jr},{tab:"mqtt",title:"MQTT",Tab:Hr,adminOnly:!0},{tab:"amqp",title:"AMQP",Tab:Lr,adminOnly:!0},{tab:"functions",title:"Functions",Tab:fr},{tab:"connectors",title:"Connectors",Tab:$r},{tab:"policies",title:"Policies",Tab:ai,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:Kr,adminOnly:!0},{tab:"acls",title:"\
ACLs",Tab:Er,adminOnly:!0}];function mi({caller:e,query:t}){let n=t.get("name")??"";if(!/^[^/]*[^/.][^/]*\/[^/]*[^/.][^/]*$/.test(n))return a`<${x} tone="bad">“${n}” is not a namespace name: use tenant/namespace.<//>`;let[o]=n.split("/"),s=e.isOperator||e.tenants.includes(o),r=Fl.filter(l=>s||!l.adminOnly),i=r.find(l=>l.tab===t.get("tab"))??r[0],c=s?a`<a href=${N("tenant",{name:o})}>${o}</a>`:o;return a`
    <${K} title=${n} about=${a`Namespace of tenant ${c}`}>
      <${Sn} caller=${e} scope=${n} />
    <//>
    <${Ul} namespace=${n} isAdmin=${s} />
    <section class="panel">
      <${xe} label="Namespace sections" view="namespace" name=${n} tabs=${r} shown=${i.tab} />
      <${i.Tab} caller=${e} namespace=${n} query=${t} />
    </section>`}var xn=(e,t)=>e?.limit?Ze(e.usage,e.limit,`${t(e.usage)} of ${t(e.limit)}`):"",ql=({shards:e})=>e?.length?` on ${e.filter(t=>t.bundles).length} of ${e.length} shards`:"",jl=[{title:"Node",cell:e=>a`<strong>${e.id}</strong> <span class="dim extra">${e.httpUrl.replace(/^\w+:\/\//,"")}</span> ${e.zone&&a`<span class="tag">${e.zone}</span>`} ${e.role&&e.role!=="all"&&a`<span class="tag">${e.role}</span>`}`},{title:"State",cell:e=>e.up?e.draining?v("warn","Draining"):v("good","Up"):v("bad","Down")},{
title:"Raft role",kind:"extra",cell:e=>e.metadata==="none"?"":e.metadata},{title:"Disk",cell:e=>xn(e.health?.disk,P)},{title:"Memory",kind:"extra",cell:e=>xn(e.health?.memory,P)},{title:"CPU cores",kind:"extra",cell:e=>xn(e.health?.cpu,U)},{title:"Bundles",kind:"number extra",cell:e=>b(e.bundles)+ql(e)},{title:"Topics",kind:"number extra",cell:e=>e.health&&b(e.health.topics)},{title:"Connections",kind:"number extra",cell:e=>e.health&&b(e.health.connections)},{title:"Version",kind:"extra",cell:e=>e.
health?.version}],Vl=[{title:"Node",cell:e=>a`<strong>${e.node}</strong>`},{title:"Directory",kind:"wide",cell:e=>e.path},{title:"ID",kind:"extra",cell:e=>e.id},{title:"State",cell:e=>({online:v("good","Online"),full:v("warn","Full"),failed:v("bad","Failed")})[e.state]},{title:"Space",cell:e=>xn({usage:e.sizeBytes-e.freeBytes,limit:e.sizeBytes},P)},{title:"Ledgers",kind:"number extra",cell:e=>b(e.ledgers)}],Wl=[["underReplicated","warn","Under-replicated ledgers"],["entriesBelowAckQuorum","bad",
"Entries with fewer replicas than the ack quorum"],["withoutCopies","bad","Ledgers with entries that have no replica"],["inLimbo","warn","Ledgers in limbo (a node may be missing entries)"],["failedRepairs","warn","Failed repairs since the nodes started"],["repaired","good","Ledgers repaired since the nodes started"]];function fi(){let e=y(rn,[],L),{rows:t,ledgers:n}=e.data??{},o=(t??[]).flatMap(r=>(r.health?.disks??[]).map(i=>({...i,node:r.id}))),s=[{title:"Metric",kind:"wide",cell:([,,r])=>r},{
title:"Count",kind:"number",cell:([r,i])=>n?.(r)?v(i,b(n(r))):"0"}];return a`
    <${K} title="Nodes" about=${t&&`${t.filter(r=>r.up).length} of ${C(t.length,"node")} up`} />
    <${S} of=${e} />
    ${t&&a`
      <${j} title="Nodes and disks"><${T} columns=${jl} rows=${t} /><//>
      ${o.some(r=>r.id)&&a`<${j} title="Log directories"><${T} columns=${Vl} rows=${o} /><//>`}
      <${j} title="Ledgers">
        <${T} columns=${s} rows=${Wl} />
        <footer><span class="dim">A topic's Ledgers tab lists its ledgers and the nodes that store them.</span></footer>
      <//>`}`}var So={rateIn:"messagesIn",rateOut:"messagesOut",throughputIn:"bytesIn",throughputOut:"bytesOut"},$i=Object.keys(So);function Hl(e,t){let n=$i.map(o=>{let s=t?e.total[So[o]]-t.total[So[o]]:-1,r=t?(e.takenAt-t.takenAt)/1e3:0;return[o,s>=0&&r>0?s/r:e.total[o]]});return Object.fromEntries(n)}var ko=class{samples=[];#e=new Map;add(t,n){let o={at:t,backlog:0,rateIn:0,rateOut:0,throughputIn:0,throughputOut:0};for(let[s,r]of n){let i=this.#e.get(s),c=i?.reading.takenAt===r.takenAt?i.rates:Hl(r,i?.reading);
this.#e.set(s,{reading:r,rates:c}),$i.forEach(l=>o[l]+=c[l]),o.backlog+=r.total.backlog}return this.samples=[...this.samples.filter(s=>t-s.at<=3e5),o],o}},Lt=new Map;function En(e){let t=Lt.get(e)??new ko;Lt.delete(e),Lt.set(e,t);for(let n of[...Lt.keys()].slice(0,-20))Lt.delete(n);return t}var zl=3e4,hi=(e,t)=>[[e,"in"],[t,"out"]];function Gl(e,t){let n=t**Math.floor(Math.log(Math.max(1,e))/Math.log(t)),o=n*10**Math.floor(Math.log10(Math.max(1,e/n)));return([1,2,5].find(s=>s*o>=e)??10)*o}function vo({title:e,samples:t,lines:n,format:o}){let[s,r]=[t[0],t[t.length-1]],i=Math.max(zl,r.at-s.at),c=Gl(1.05*Math.max(...t.flatMap(u=>n.map(([m])=>u[m]))),o===P?1024:1e3),l=u=>100-100*(r.at-u.at)/i,p=n.map(([u],m)=>{let f=$=>100-100*$[u]/c,d=t.map($=>`${l($)},${f($)}`).join(" ");return a`<g class="line-${m}">
      <polyline class="before" points="0,${f(s)} ${l(s)},${f(s)}" />
      <polygon points="${l(s)},100 ${d} 100,100" /><polyline points=${d} />
      <polyline class="now" points="100,${f(r)} 100,${f(r)}" />
    </g>`});return a`
    <section class="panel chart" aria-label=${e}>
      <h2>${e}</h2>
      <div class="legend">
        ${n.map(([u,m],f)=>a`<span class="line-${f}"><strong>${o(r[u])}</strong> ${m}</span>`)}
      </div>
      <div class="plot">
        <span class="dim">${o(c)}</span>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true"><path d="M0,0H100M0,50H100M0,100H100" />${p}</svg>
      </div>
      <div class="axis dim"><span>${H(i)} ago</span>${l(s)>50&&a`<span>collecting samples…</span>`}<span>now</span></div>
    </section>`}var On=({samples:e})=>a`
  <div class="columns three">
    <${vo} title="Messages per second" samples=${e} format=${U} lines=${hi("rateIn","rateOut")} />
    <${vo} title="Bytes per second" samples=${e} format=${P} lines=${hi("throughputIn","throughputOut")} />
    <${vo} title="Backlog" samples=${e} format=${U} lines=${[["backlog","entries"]]} />
  </div>`;var Ql=92,At=e=>e.isWell?e.connection.isUp?"good":"idle":"bad",To=({lag:e})=>e.messages?`${C(e.messages,"message")}, ${H(e.ageMs)}`:"None";function Kl({connection:e,isWell:t}){return e.isUp?t?"Connected":"Stalled":t?"Idle":"Disconnected"}var Xl=({connection:e,rateTo:t,rateFrom:n})=>e.isUp?`\u2192 ${U(t)}/s  \u2190 ${U(n)}/s`:"No connection";function Cn({own:e,links:t}){let n=r=>100*(r+.5)/t.length,o=(r,i)=>({left:`${r}%`,top:`${i}%`}),s=t.map((r,i)=>a`
      <div class="label" style=${o(t.length>1?56:50,n(i))}>
        <strong>${r.lag.messages?To(r):"No backlog"}</strong>
        <span class="dim">${Xl(r)}</span>
      </div>
      <div class="place ${At(r)}" style=${o(86,n(i))}>
        <strong>${r.name}</strong><span class="state ${At(r)}">${Kl(r)}</span>
      </div>`);return a`
    <div class="map" role="group" aria-label="Map of regions">
      <div style=${{height:`${Math.max(1,t.length)*Ql}px`}}>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          ${t.map((r,i)=>a`<path class=${At(r)} d="M14,50 H20 C32,50 28,${n(i)} 42,${n(i)} H86" />`)}
        </svg>
        <div class="place own" style=${o(t.length?14:50,50)}><strong>${e}</strong><span class="dim">This region</span></div>
        ${s}
      </div>
    </div>`}var Jl=8,Yl=.9,Zl=[{title:"Topic",kind:"wide",cell:e=>le(e.topic)},{title:"Subscription",kind:"name",cell:e=>e.name},{title:"Consumers",kind:"number extra",cell:e=>b(e.consumers)},{title:"Backlog",kind:"number",cell:e=>b(e.backlog)}];async function eu(e){let[{byNode:t,gaps:n},o,s]=await Promise.all([Se(e,""),nt(e,Jl),De(e)]),[r,i]=[[...t.values()],En(e)];return i.add(Date.now(),t),{gaps:n.length?n:o.gaps,samples:i.samples,topicCount:s.total,total:Je(r.map(c=>c.total)),throttled:[...new Set(r.flatMap(
c=>c.throttled))],slowest:o.rows.filter(c=>c.backlog)}}function tu({total:e,throttled:t},n,o){let s=[];for(let{id:l,up:p,health:u}of o?.rows??[]){let m=u?.disk?u.disk.usage/u.disk.limit:0;p||s.push(["bad",`Node ${l} is down.`,"nodes"]),m>=Yl&&s.push(["warn",`The disk of node ${l} is ${b(m*100)} % full.`,"nodes"]);for(let f of u?.disks??[])f.state==="failed"&&s.push(["bad",`The disk at ${f.path} of node ${l} has failed.`,"nodes"]),f.state==="full"&&f.id&&s.push(["warn",`The disk at ${f.path} of n\
ode ${l} is full.`,"nodes"])}let[r,i]=[o?.ledgers("withoutCopies"),o?.ledgers("underReplicated")];r&&s.push(["bad",`${C(r,"ledger")} with entries that have no replica.`,"nodes"]),i&&s.push(["warn",`${C(i,"under-replicated ledger")}.`,"nodes"]);for(let l of n?.links??[])l.isWell||s.push(["bad",`Region ${l.name}: ${l.state}.`,"regions"]);e.held&&s.push(["warn",`Publishing is blocked on ${C(e.held,"topic or partition","topics or partitions")}.`,"topics"]);let c=`${t.slice(0,5).join(", ")}${t.length>
5?", \u2026":""}`;return c&&s.push(["warn",`${C(t.length,"tenant is","tenants are")} throttled: ${c}.`,"tenants"]),s}function gi({caller:e,scope:t}){let n=y(()=>eu(t),[t],ne),o=y(async()=>t.includes("/")?null:yt(t),[t],L),s=y(async()=>t?null:rn(),[t],L);if(!n.data)return a`<${K} title="Overview" /><${S} of=${n} />`;let{samples:r,total:i,topicCount:c,slowest:l,gaps:p}=n.data,u=tu(n.data,o.data,s.data),m=[n,o,s].every(d=>d.data!==void 0&&!d.error)&&!p.length,f=s.data?.rows.filter(d=>d.up).length;return a`
    <${K} title="Overview" about="${t&&`${t} in `}${t?"region":"Region"} ${e.region}, Meridian ${e.version}">
      ${m&&!u.length&&v("good","Healthy")}
    <//>
    <${S} of=${{...n,error:n.error??o.error??s.error}} />
    ${u.map(([d,$,_])=>a`<${x} tone=${d}>${$} <a href=${N(_)}>See ${_}</a><//>`)}
    <div class="tiles">
      <${W} label="Topics" value=${b(c)} about="${b(i.loaded)} loaded" />
      <${W} label="Producers" value=${b(i.producers)} />
      <${W} label="Consumers" value=${b(i.consumers)} about=${C(i.subscriptions,"subscription")} />
      <${W} label="Storage" value=${P(i.stored)} about="in loaded topics" />
      ${s.data&&a`<${W} label="Nodes up" value="${f} of ${s.data.rows.length}" />`}
      ${o.data?.links.length?a`<${W} label="Replication backlog" value=${b(o.data.unreplicated.messages)} about="RPO ${H(o.data.unreplicated.ageMs)}" />`:null}
    </div>
    <${On} samples=${r} />
    <div class="columns">
      <${j} title="Largest backlogs" tools=${a`<a href=${N("subscriptions")}>All subscriptions</a>`}>
        <${T} columns=${Zl} rows=${l} id=${tt} empty="No subscription has a backlog." />
      <//>
      ${o.data?.links.length?a`
        <${j} title="Regions" tools=${a`<a href=${N("regions")}>Details</a>`}>
          <${Cn} own=${e.region} links=${o.data.links} />
        <//>`:null}
    </div>`}var xo={starting:{tone:"warn",label:"Starts when a majority confirms it"},on:{tone:"good",label:"On"},pausing:{tone:"warn",label:"Pauses when a majority confirms it"},paused:{tone:"idle",label:"Paused"}};function bi({timeout_ms:e,max_loss_s:t,voters:n}){let o=t?`largest loss ${t} s`:"no loss limit";return`Time-out ${e/1e3} s, ${o}, voters ${n.join(", ")}`}function nu({state:e,voters:t,standbys:n},o){let s=`${o} may not be elected`,r=n[o];return e==="paused"||e==="pausing"?{tone:"idle",label:s,reason:"\
the automatic failover is paused"}:r?.state==="barred"?{tone:"bad",label:`${s}, and receipts do not wait for it`,reason:r.reason}:e==="starting"?{tone:"warn",label:s,reason:"no majority of the voters has confirmed the primary region yet"}:t.includes(o)?r?.state==="eligible"?{tone:"good",label:`${o} may be elected`}:{tone:"warn",label:s,reason:r?.reason??"it has not caught up with this primary region yet"}:{tone:"warn",label:s,reason:"it is not a voter: run `meridian geo protect --auto-failover` \
again"}}var _i=({regions:e,home:t},n)=>e.filter(o=>o!==t?.home).map(o=>nu(n,o)),yi=({from:e,to:t,at_ms:n,silent_ms:o,votes:s})=>`${t} was elected ${ee(n)} by ${s.join(", ")}, after ${e} was silent for ${H(o)}`;var wi=({what:e,advice:t})=>`Blocked: ${e}. Remedy: ${t}.`;function Si({namespace:{name:e,regions:t,home:n},own:o,onClose:s}){let[r,i]=k(t.find(g=>g!==(n?.home??o))??o),[c,l]=k(!1),p=g=>h("ui/api/switchover",{method:"POST",body:{namespace:e,to:r,redeliver:c,...g}}),u=y(()=>p({dryRun:!0}),[r,c]),m=async()=>{let{outcome:g,obstacle:E,pauseMs:O=0,redelivered:w=0}=await p({dryRun:!1});if(E)throw new Error(`${e} was not switched over. ${wi(E)}`);if(g==="there")return`${r} was already the primary regio\
n of ${e}.`;let M=w?` ${C(w,"message")} will be redelivered.`:"";return`${r} is now the primary region of ${e}. It was unavailable for ${H(O)}.${M}`},{outcome:f,steps:d=[],obstacle:$,obstacles:_=$?[$]:[]}=u.data??{};return a`
    <${F} title="Switch over ${e}" verb="Switch over" name=${e} isReady=${f==="would"} run=${m} onClose=${s}>
      <label>New primary region
        <select value=${r} onChange=${I(i)}>${t.map(g=>a`<option value=${g}>${g}</option>`)}</select>
      </label>
      <label class="check"><input type="checkbox" checked=${c} onChange=${()=>l(!c)} />
        Do not wait for unacknowledged messages; they are redelivered (--redeliver)</label>
      <section class="plan" aria-label="Dry run">
        <header><h3>Dry run: nothing is changed yet</h3><button type="button" onClick=${u.reload}>Refresh</button></header>
        <${S} of=${u} />
        ${f==="there"&&a`<p>${r} is already the primary region.</p>`}
        <ol>${d.map(g=>a`<li>${g}</li>`)}</ol>
        ${_.map(g=>a`<${x} tone="warn">${wi(g)}<//>`)}
      </section>
    <//>`}function ou({connection:e}){let t=e.gateways?.map(({node:n,isUp:o})=>`node ${n}${o?"":" (not connected)"}`);return t&&a`<p class="dim">Gateways: ${t.join(", ")}</p>`}var su=[{title:"To region",kind:"strong",cell:e=>e.name},{title:"State",kind:"wide",cell:e=>a`${v(At(e),e.state)}${e.advice&&a`<p class="dim">${e.advice}</p>`}${ou(e)}`},{title:"Replication backlog",kind:"number extra",cell:To},{title:"Bytes",kind:"number extra",cell:e=>P(e.lag.bytes)}],ru=[{title:"Topic",kind:"wide",cell:e=>a`${le(
e.name)}${e.trouble&&a`<p class="dim">${e.trouble}</p>`}`},{title:"To region",cell:e=>e.region},{title:"Messages",kind:"number",cell:e=>b(e.messages)},{title:"Age",kind:"number extra",cell:e=>H(e.ageMs)}];function iu({home:e,obstacles:t={}}){let n=Object.entries(t).map(([o,s])=>{let r=s.every(({severity:c})=>c==="notice"),i=s.map(({what:c,remedy:l})=>a`<p class="dim">${c}: ${l}</p>`);return a`<div>${r?v("good",`${o}: no known obstacle`):v("warn",`${o}: not ready`)}${i}</div>`});return a`${n}<p class="dim">${e?.
protected?"Protected":"Not protected"}</p>`}var au=[{title:"Namespace",cell:e=>wt(e.name)},{title:"State",kind:"third",cell:({auto:e,isFenced:t})=>a`
      ${v(xo[e.state].tone,xo[e.state].label)}<p class="dim">${bi(e)}</p>
      ${t&&a`${v("bad","This node is fenced")}<p class="dim">It has no lease from a majority of the voters, so it does not serve this namespace.</p>`}`},{title:"Standby regions",kind:"third",cell:e=>_i(e,e.auto).map(({tone:t,label:n,reason:o})=>a`<div>${v(t,n)}${o&&a`<p class="dim">${o}</p>`}</div>`)},{title:"Last election",kind:"third",cell:({auto:{last_election:e}})=>e?a`${yi(e)}<p class="dim">${ae(e.at_ms)}</p>`:a`<span class="dim">None</span>`}];function ki({caller:e,scope:t,query:n}){let o=n.
get("search")??"",s=y(()=>yt(t),[t],ne),r=y(async()=>o?yt(t,o):null,[t,o],ne),[i,c]=k(null),l=a`<${K} title="Regions" about="Replication from ${e.region} to other regions. For the opposite direction, open that region's console." />`;if(!s.data)return a`${l}<${S} of=${s} />`;let{links:p,unreplicated:u,localNamespaces:m}=s.data,{namespaces:f,hasMore:d}=r.data??s.data,$=p.flatMap(w=>w.laggingTopics.map(M=>({...M,region:w.name}))),_=f.flatMap(w=>w.home?.auto_failover?{...w,auto:w.home.auto_failover}:
[]),g=[{title:"Namespace",kind:"wide",cell:w=>wt(w.name)},{title:"Regions",kind:"extra",cell:w=>w.regions.join(", ")},{title:"Primary region",cell:w=>cn(w.home)},{title:"Standby regions",kind:"wide",cell:iu},{title:"Last changed",kind:"extra",cell:({home:w})=>w?.changed_ms&&`${ee(w.changed_ms)}${w.by?` by ${w.by}`:""}`}],E=w=>a`<button aria-label="Switch over ${w.name}" onClick=${()=>c(w)}>Switch over…</button>`;e.isOperator&&g.push({title:"Actions",kind:"actions",cell:E});let O=u.messages?`${C(
u.messages,"message")} would be lost`:"no messages would be lost";return a`
    ${l}<${S} of=${s} />
    ${p.length>0&&a`<${x} tone=${u.messages&&p.some(w=>!w.isWell)?"warn":"idle"}>
      <strong>RPO ${H(u.ageMs)}.</strong> If ${e.region} failed now, ${O}.${m>0&&` This excludes ${C(m,"namespace")} without replication.`}<//>`}
    <${j} title="Links">
      <${Cn} own=${e.region} links=${p} />
      <${T} columns=${su} rows=${p} empty=${a`No other region is registered: see <code>meridian admin clusters create</code>.`} />
    <//>
    <${j} title="Replicated namespaces" tools=${a`<${be} label="Search namespaces" value=${o} />`}>
      <${T} columns=${g} rows=${f} id=${w=>w.name} empty=${o?"No namespace matches.":"No namespace is replicated."} />
      ${d&&a`<footer><span class="dim">Showing the first ${f.length}. Search to see the others.</span></footer>`}
    <//>
    ${_.length>0&&a`<${j} title="Automatic failover">
      <${T} columns=${au} rows=${_} id=${w=>w.name} />
    <//>`}
    ${$.length>0&&a`<${j} title="Largest replication backlogs">
      <${T} columns=${ru} rows=${$.sort((w,M)=>M.messages-w.messages)} />
    <//>`}
    ${i&&a`<${Si} namespace=${i} own=${e.region} onClose=${()=>c(null)} />`}`}var cu=1e3,vi=500,lu=31e4,Ti=e=>e&&typeof e=="object"?tn(e):e;function uu(e){if(e===null)return a`<span class="dim">NULL</span>`;let t=String(Ti(e));return t.length>vi?`${t.slice(0,vi)}\u2026`:t}function pu({columns:e,rows:t,truncated:n,elapsedMs:o,warnings:s}){let r=e.map(({name:l,type:p},u)=>({title:l,kind:/^(smallint|integer|bigint|real|double|numeric)/.test(p)?"number":void 0,cell:m=>uu(m[u])})),i=()=>[e.map(l=>l.name),...t.map(l=>l.map(Ti))],c=a`<span class="dim">${C(t.length,"row")} in ${b(
o)} ms</span><${_e} name="query" rows=${i} />`;return a`
    <${j} title="Result" tools=${c}>
      ${s?.map(l=>a`<${x} tone="warn">${l}<//>`)}
      ${n&&a`<${x} tone="warn">These are the first ${b(t.length)} rows. Use <code>meridian sql</code> for more.<//>`}
      <${T} columns=${r} rows=${t} empty="No rows." />
    <//>`}function du(e){e.key==="Enter"&&(e.ctrlKey||e.metaKey)&&e.currentTarget.requestSubmit()}function xi({scope:e,query:t}){let[{isBusy:n,result:o,error:s},r]=k({}),i=Y(new AbortController),c=()=>i.current.abort();re(()=>c,[]);let l=ce(async u=>{if(n)return;let[m,f]=[String(u.get("statement")),String(u.get("namespace")).trim()];D({statement:m,namespace:f}),r({isBusy:!0});let{signal:d}=i.current=new AbortController,$={query:m,namespace:f,maxRows:cu};try{r({result:await h("admin/v2/sql",{method:"\
POST",body:$,timeMs:lu,isExact:!0,signal:d})})}catch(_){r(d.aborted?{}:{error:ue(_)})}}),p=t.get("namespace")??(e?.includes("/")?e:`${e||"public"}/default`);return a`
    <${K} title="SQL" about="Read-only queries over the topics that you may consume. Ctrl+Enter runs the statement." />
    <section class="panel">
      <form class="filters" onSubmit=${l} onKeyDown=${du}>
        <textarea name="statement" aria-label="Statement" rows="6" required ...${A} defaultValue=${t.get("statement")??"show tables"}></textarea>
        <label>Default namespace<input name="namespace" required ...${A} defaultValue=${p} /></label>
        <button class="primary" disabled=${n}>${n?"Running\u2026":"Run"}</button>
        ${n&&a`<button type="button" onClick=${c}>Cancel</button>`}
      </form>
    </section>
    ${s&&a`<${x} tone="bad"><p class="output">${s}</p><//>`}
    ${o&&a`<${pu} ...${o} />`}`}var mu=20,Mi=15e3,Ei="time node result role original claimed peer operation object request code reason repeated".split(" "),Oi=e=>a`<bdi>${e.original??e.role??e.claimed??"\u2013"}</bdi>`,Ci=e=>ae(Date.parse(e.time)).slice(0,19),fu=[{title:"Time",kind:"extra",cell:Ci},{title:"Operation",kind:"wide",cell:e=>a`
      <strong>${e.operation??"Login"}</strong> <bdi>${e.object}</bdi>
      <p class="dim"><bdi>${e.reason??e.request}</bdi></p>
      <p class="phone dim">${Ci(e)} ${Oi(e)}</p>`},{title:"Caller",kind:"extra",cell:e=>a`${Oi(e)}<p class="dim">${e.peer}</p>`},{title:"Result",cell:({result:e,repeated:t})=>v(e==="allowed"?"good":"bad",t?`${e} \xD7${b(t)}`:e)}];function Pi({path:e}){let[{kind:t,cursors:n},o]=k({kind:"",cursors:[""]}),s=`${e}/audit?limit=${mu}&kind=${t}&before=${n[0]}`,r=y(()=>h(s),[s],n[0]?void 0:Mi),{events:i=[],hasMore:c,gaps:l}=r.data??{},p=a`
    <select aria-label="Kind of event" value=${t} onChange=${I(u=>o({kind:u,cursors:[""]}))}>
      <option value="">All events</option><option value="changes">Changes</option><option value="refusals">Refusals</option>
    </select>
    <${_e} name="audit" rows=${()=>[Ei,...i.map(u=>Ei.map(m=>u[m]))]} />`;return a`
    <${j} title="Audit log" tools=${p}>
      <${S} of=${{data:r.data&&{},error:r.error}} />
      ${l?.map(u=>a`<${x} tone="warn">The events of node ${u.node} are missing: ${u.reason}.<//>`)}
      ${r.data&&a`<${T} columns=${fu} rows=${i} empty="No events." />`}
      <footer>
        <span class="dim">Newest first</span>
        <button disabled=${!n[0]} onClick=${()=>o({kind:t,cursors:n.slice(1)})}>Newer</button>
        <button disabled=${!c} onClick=${()=>o({kind:t,cursors:[i[i.length-1].id,...n]})}>Older</button>
      </footer>
    <//>`}var $u=[{title:"Series",kind:"wide",cell:e=>a`<strong>${e[1]}</strong><p class="dim"><bdi>${e[2]}</bdi></p>`},{title:"Value",kind:"number",cell:e=>U(Number(e[3]))}];function Ni({path:e}){let[t,n]=k(""),s=y(async()=>{let c=String(await h(`${e}/metrics`,{isText:!0}));return{gaps:[...c.matchAll(/^# Node (\d+) is missing: (.*)$/gm)].map(([,u,m])=>({node:Number(u),reason:`Reason: ${m}.`})),series:[...c.matchAll(/^(\w+)\{(.*)\} (\S+)$/gm)]}},[e],Mi),r=s.data?.series.filter(([c])=>c.includes(
t.trim())),i=a`<input class="filter" aria-label="Filter" placeholder="Name or label contains" ...${A} value=${t} onInput=${I(n)} />`;return a`
    <${j} title="Metrics" tools=${i}>
      <${S} of=${s} />
      ${r&&a`<${T} columns=${$u} rows=${r} empty="No series match." />`}
      <footer><span class="dim">Prometheus can scrape <code>/${e}/metrics</code> with an admin's credentials.</span></footer>
    <//>`}var Mn=[{key:"publishMessages",title:"Publish messages",scale:Ee},{key:"publishBytes",title:"Publish bytes",scale:Pe},{key:"dispatchMessages",title:"Dispatch messages",scale:Ee},{key:"dispatchBytes",title:"Dispatch bytes",scale:Pe}],Eo=(e,{key:t,scale:n})=>t in e?ze(e[t],n):"";function Li({path:e,role:t,rates:n={},onClose:o}){let s=async i=>{let c=u=>String(i.get(u)).trim(),l=Mn.filter(u=>c(u.key)!==Eo(n,u));if(!t&&!l.length)throw new Error("Enter at least one rate.");let p=l.map(({key:u,scale:m})=>[
u,c(u)?Be(c(u),m):null]);await h(e,{method:"POST",body:{[t??c("role")]:Object.fromEntries(p)}})},r=i=>a`<${q} label=${i.title}><input name=${i.key} defaultValue=${Eo(n,i)} ...${A} /><//>`;return a`
    <${z} title="Quota of a role" verb="Save" run=${s} onClose=${o}>
      <${q} label="Role" hint="* sets the default for each role.">
        <input name="role" defaultValue=${t} readonly=${!!t} required ...${A} />
      <//>
      <div class="pair">${Mn.slice(0,2).map(r)}</div>
      <div class="pair">${Mn.slice(2).map(r)}</div>
      <p class="dim">Per second, such as 500 or 2 MiB. Clear a field to remove its limit.</p>
    <//>`}function Ai({tenant:e,quotas:t={},reload:n}){let o=`admin/v2/tenants/${encodeURIComponent(e)}/roleQuotas`,{dialog:s,open:r}=B(n),i=[{title:"Role",kind:"half",cell:([c])=>a`<bdi class="strong">${c==="*"?"* (default)":c}</bdi>`},{title:"Limits",kind:"half",cell:([,c])=>Mn.filter(({key:l})=>l in c).map(l=>a`<p>${l.title}: ${Eo(c,l)}/s</p>`)},{title:"Actions",kind:"actions",cell:([c,l])=>a`<button aria-label="Edit the quota of ${c}" onClick=${()=>r(Li,{path:o,role:c,rates:l})}>Edit</button>`}];
return a`
    <${j} title="Limits per role" tools=${a`<button onClick=${()=>r(Li,{path:o})}>Limit a role…</button>`}>
      <${T} columns=${i} rows=${Object.entries(t)} empty="No role has a quota of its own." />
      ${s}
    <//>`}var Ri=["rateIn","rateOut","backlog","stored","producers","consumers"],Ii=e=>e.value?e.used/e.value:1,Oo=({used:e,value:t,unit:n})=>Ze(e,t,n.startsWith("bytes")?`${P(e)} of ${P(t)}${n.slice(5)}`:`${b(e)} of ${b(t)} ${n}`);async function Co(e){let[{byNode:t,gaps:n},{byNamespace:o}]=await Promise.all([Se(e,"tenants"),De(e)]),s=new Map;for(let[i,c]of Object.entries(o)){let[l]=i.split("/");s.set(l,(s.get(l)??0)+c)}let r=[...Xe([...t.values()].map(i=>i.tenants))].map(([i,c])=>{let l=c.map(u=>u.throttling),
p=l.flatMap(u=>u.throttles).filter(u=>u.active);return{name:i,topicCount:s.get(i)??0,total:Je(c.map(u=>u.total)),isSuspended:l[0].suspended,quotas:Ws(l).sort((u,m)=>Ii(m)-Ii(u)),throttles:p,throttledBy:[...new Set(p.map(u=>u.limit))]}});return{gaps:n,byNamespace:o,rows:r.sort((i,c)=>c.throttledBy.length-i.throttledBy.length||Ie(i,c))}}function Mo({isSuspended:e,throttledBy:t,quotas:n}){return e?v("bad","Suspended"):t.length?v("warn",`Throttled: ${t.join(", ")}`):n.some(o=>o.near)?v("warn","Near \
quota"):v("good","OK")}function hu({quotas:e,throttles:t}){let n=e.find(o=>!t.length||t.some(({limit:s})=>s===o.limit&&o.near));return n?Oo(n):t.length?`${t[0].value} (${t[0].owner})`:a`<span class="dim">No quota</span>`}var gu=[{title:"Tenant",kind:"wide",cell:e=>a`<a class="name" href=${N("tenant",{name:e.name})}>${e.name}</a>`},{title:"State",cell:Mo},{title:"Closest limit",kind:"extra",cell:hu},{title:"Topics",kind:"number extra",cell:e=>b(e.topicCount)},{title:"In/s",kind:"number",cell:e=>U(
e.total.rateIn)},{title:"Out/s",kind:"number extra",cell:e=>U(e.total.rateOut)},{title:"Backlog",kind:"number extra",cell:e=>b(e.total.backlog)},{title:"Storage",kind:"number extra",cell:e=>P(e.total.stored)}];function Di({scope:e,query:t}){let n=t.get("search")??"",o=y(()=>Co(e),[e],L),s=o.data?.rows.filter(i=>i.name.toLowerCase().includes(n.trim().toLowerCase())),r=()=>[["tenant","topics","bites",...Ri],...(s??[]).map(i=>[i.name,i.topicCount,i.throttledBy.join(" "),...Ri.map(c=>i.total[c])])];
return a`
    <${K} title="Tenants" about=${o.data&&`${C(o.data.rows.length,"tenant")}. Rates, backlogs and storage cover loaded topics.`}>
      <${be} label="Search tenants" value=${n} /><${_e} name="tenants" rows=${r} />
    <//>
    <${S} of=${o} />
    ${s&&a`<section class="panel">
      <${T} columns=${gu} rows=${s} id=${i=>i.name} empty="No tenant matches." />
    </section>`}`}var Bi=20,bu=2**32-1,No;function qi(){let[[e,...t],n]=k([]);return ge(()=>{No=o=>setTimeout(()=>n(s=>[...s,o]))},[]),e&&a`<${_u} key=${e.secret} ...${e} onClose=${()=>n(t)} />`}function _u({role:e,secret:t,onClose:n}){let[o,s]=k(""),r=Y(null);return a`
    <${vt} title="New secret" onClose=${n}>
      <${x} tone="warn">Copy the secret now: it is shown only once.<//>
      <dl>
        <dt>Role</dt><dd><code>${e}</code></dd>
        <dt>Secret</dt><dd><code ref=${r}>${t}</code></dd>
      </dl>
      <p class="dim">Clients use it as a token or a password. Grant the role access in the Permissions tab of a namespace or topic.</p>
      <footer>
        <p class="dim" role="status">${o}</p>
        <button class="primary" onClick=${async()=>{try{await navigator.clipboard.writeText(t),s("Copied.")}catch{r.current&&getSelection()?.selectAllChildren(r.current),s(document.execCommand("copy")?"Copied.":"The browser refused. Copy the selected text yourself.")}}}>Copy secret</button>
        <button onClick=${Tt}>Close</button>
      </footer>
    <//>`}function Po(e,t){let n=String(e.get(t)).trim();if(!n)return;let o=Be(n,$e,1e3);if(o>bu)throw new Error(`\u201C${n}\u201D is too large.`);return o}var ji=e=>a`
  <${q} label="Expires in" hint="A duration such as 12 h or 90 d. If empty, the new secret never expires.">
    <input name="expiry" ...${A} defaultValue=${e} />
  <//>`;function yu({path:e,tenant:t,onClose:n}){return a`
    <${z} title="Create a user" verb="Create" run=${async s=>{let r=String(s.get("name")).trim();if(!/^[\w-]{1,64}$/.test(r))throw new Error("A name has 1 to 64 ASCII letters, digits, \u201C-\u201D and \u201C_\u201D.");let i={expiresInSeconds:Po(s,"expiry")};No(await h(`${e}/${r}`,{method:"PUT",body:i}))}} onClose=${n}>
      <${q} label="Name" hint="The user's role is ${t}.NAME."><input name="name" ...${A} required /><//>
      ${ji("")}
    <//>`}function wu({path:e,user:t,isCaller:n,onClose:o}){let s=async l=>{let p={overlapSeconds:Po(l,"overlap"),expiresInSeconds:Po(l,"expiry")};No(await h(`${e}/rotate`,{method:"POST",body:p}))},[{createdAt:r,expiresAt:i}]=t.secrets,c=Math.round(((i??0)-r)/1e3)*1e3;return a`
    <${z} title="Rotate the secret of ${t.role}" verb="Rotate" run=${s} onClose=${o}>
      ${n&&a`<${x} tone="warn">You are logged in as this user. After the overlap, log in with the new secret.<//>`}
      <${q} label="Overlap" hint="How long the earlier secrets stay valid. For a leaked secret, enter 0: their clients are disconnected.">
        <input name="overlap" ...${A} defaultValue="1 d" required />
      <//>
      ${ji(c>0?ze(c,$e):"")}
    <//>`}function Su({path:e,user:t,isCaller:n,onClose:o}){let s=()=>h(e,{method:"DELETE"}).then(()=>`The user ${t.role} was deleted.`);return a`
    <${F} title="Delete the user ${t.role}" verb="Delete" name=${t.name} run=${s} onClose=${o}>
      ${n&&a`<${x} tone="warn">You are logged in as this user, so your session ends.<//>`}
      <p>Its secrets stop working and its clients are disconnected. The grants of its role remain, and apply to a later user of this name.</p>
    <//>`}function Ui({expiresAt:e,isValid:t}){let n=e?ae(e).slice(0,16):"";return t?v("good",n?`Expires ${n}`:"Never expires"):v("bad",`Expired ${n}`)}var Fi=({lastUsedAt:e})=>ee(e??0),ku=[{title:"Role",kind:"half",cell:({role:e,secrets:t})=>a`
      <bdi class="strong">${e}</bdi>
      ${t.map(n=>a`<p class="phone dim">${Ui(n)}<br />Last used: ${Fi(n)}</p>`)}`},{title:"Created by",kind:"half extra",cell:e=>a`<bdi>${e.createdBy||"\u2013"}</bdi>`},{title:"Secrets, newest first",kind:"extra",cell:e=>e.secrets.map(t=>a`<p>${Ui(t)}</p>`)},{title:"Last used",kind:"extra",cell:e=>e.secrets.map(t=>a`<p>${Fi(t)}</p>`)}];function Vi({tenant:e,callerRole:t,after:n}){let o=`admin/v2/meridian/users/${encodeURIComponent(e)}`,r=y(()=>h(`${o}?limit=${Bi}&after=${encodeURIComponent(n)}`).
catch(E=>{if(E instanceof J&&E.status===404&&E.message.startsWith("no such path"))return null;throw E}),[o,n],L),{dialog:i,open:c}=B(r.reload),l=Y(new Map).current,p=Y(r.data);if((r.data!==void 0||r.error)&&(p.current=r.data),!p.current&&!r.error&&!i)return null;let{users:u,hasMore:m,total:f}=p.current??{},d=()=>{r.data&&(l.set(u.at(-1).name,n),D({after:u.at(-1).name}))},$=E=>{let O={path:`${o}/${encodeURIComponent(E.name)}`,user:E,isCaller:E.role===t};return Object.entries({Rotate:wu,Delete:Su}).
map(([w,M])=>a`<button aria-label="${w} ${E.role}" onClick=${()=>c(M,O)}>${w}</button>`)},_=[...ku,{title:"Actions",kind:"actions",cell:$}],g=n?"No more users.":"No users yet. Create one to give an application its own credentials.";return a`
    <${j} title="Users" tools=${a`<button onClick=${()=>c(yu,{path:o,tenant:e})}>Create user…</button>`}>
      ${r.error&&a`<${S} of=${r} />`}
      ${u&&a`<${T} columns=${_} rows=${u} id=${E=>E.name} empty=${g} />`}
      ${(n||m||f>Bi)&&a`
        <footer>
          <span class="dim">${u&&C(f,"user")}</span>
          <button disabled=${!n} onClick=${()=>D({after:l.get(n)??""})}>${!n||l.has(n)?"Previous":"First"}</button>
          <button disabled=${!m} onClick=${d}>Next</button>
        </footer>`}
      ${i}
    <//>`}var vu=[{title:"Namespace",kind:"wide",cell:e=>wt(e.name)},{title:"Topics",kind:"number",cell:e=>b(e.topics)}],Tu=[{title:"Quota",cell:e=>e.limit},{title:"Usage",kind:"wide",cell:Oo}],xu=[{title:"Limit",kind:"wide",cell:e=>a`<strong>${e.limit}</strong> of ${e.owner}: ${e.value}<p class="dim">${e.remedy}</p>`},{title:"State",cell:e=>e.active?v("warn","Throttled"):v("idle","Ended")},{title:"Node",kind:"number extra",cell:e=>e.node},{title:"Since",kind:"extra",cell:e=>ee(e.since)},{title:"Events",kind:"\
number extra",cell:e=>b(e.times)},{title:"Longest wait",kind:"number extra",cell:e=>H(e.longestWaitMs)}],Eu=[{title:"Node",cell:e=>a`${e.node} ${e.restricted&&v("bad","Restricted")}`},{title:"Used",kind:"half",cell:({usedBytes:e,limitBytes:t})=>t?Ze(e,t,`${P(e)} of ${P(t)}`):P(e)},{title:"By kind",kind:"half extra",cell:e=>Object.entries(e.kinds).flatMap(([t,n])=>n?[`${t} ${P(n)}`]:[]).join(", ")}],Rt=(e,t,n="")=>({title:e,kind:`number ${n}`,cell:o=>a`<span class="dim extra">${b(o[`msg${t}`]??0)} · </span>${P(
o[`bytes${t}`]??0)}`}),Wi=[{title:"Namespace",kind:"wide",cell:e=>a`${e.namespace} ${e.deleted&&a`<span class="tag">deleted</span>`}`},Rt("Published","In"),Rt("Consumed","Out","extra"),Rt("Delivered","Delivered","extra"),Rt("From other regions","ReplicatedIn","extra"),Rt("To other regions","ReplicatedOut","extra"),{title:"Storage",kind:"number",cell:e=>P(e.storedBytes)},{title:"Offloaded",kind:"number extra",cell:e=>P(e.offloadedBytes??0)},{title:"Tables",kind:"number extra",cell:e=>P(e.tableBytes??
0)},{title:"CPU time",kind:"number extra",cell:e=>H((e.cpuMicros??0)/1e3)}],Ou=[{title:"Namespace",kind:"wide",cell:e=>e.deleted?Wi[0].cell(e):a`<a href=${N("namespace",{name:e.namespace,tab:"functions"})}>${e.namespace}</a>`},{title:"Invocations",kind:"number",cell:e=>b(e.functionInvocations??0)},{title:"CPU time",kind:"number",cell:e=>H(e.functionCpuMs??0)},{title:"Memory, MiB-seconds",kind:"number extra",cell:e=>b(e.functionMemoryMibSeconds??0)}];function Cu({record:e,usage:t}){let[n,o]=[e.maxFunctionCpuMillis??
-1,e.maxFunctionMemoryBytes??-1],s=t.filter(i=>i.functionInvocations||i.functionMemoryMibSeconds);if(!s.length&&n<0&&o<0)return null;let r=`CPU quota: ${n<0?"none":C(n,"millicore")} \xB7 Memory quota: ${o<0?"none":P(o)}`;return a`<${j} title="Functions" tools=${a`<span class="dim">${r}</span>`}>
    <${T} columns=${Ou} rows=${s} empty="No usage recorded yet." />
  <//>`}function Mu({name:e,record:t}){let o=y(()=>h(`admin/v2/tenants/${encodeURIComponent(e)}/usage`).catch(s=>{if(s instanceof J&&s.status===404)return null;throw s}),[e],L);return o.data?a`<${j} title="Total usage">
    <${T} columns=${Wi} rows=${o.data.namespaces} empty="No usage recorded yet." />
  <//>
  <${Cu} record=${t} usage=${o.data.namespaces} />`:o.error&&a`<${S} of=${o} />`}async function Pu(e){if(!/^[^/]*[^/.][^/]*$/.test(e))throw new Error(`\u201C${e}\u201D is not a tenant name.`);let t=`admin/v2/tenants/${encodeURIComponent(e)}`,[n,o,{byNode:s},{rows:r,gaps:i,byNamespace:c}]=await Promise.all([h(t),h(`admin/v2/namespaces/${encodeURIComponent(e)}`),Re(`${t}/throttling`),Co(e)]),l=[...s].flatMap(([d,$])=>$.throttles.map(_=>({..._,node:d}))),p=o.map(d=>({name:d,topics:c[d]??0})),u=[...s].
flatMap(([d,$])=>$.memory?[{...$.memory,node:d}]:[]),{roleQuotas:m,...f}=n;return{record:f,roleQuotas:m,memory:u,namespaces:p,throttles:l,gaps:i,row:r.at(0)}}function Nu(e){return Array.isArray(e)?e.join(", ")||"none":typeof e=="object"&&e?Object.entries(e).map(t=>t.join(" ")).join(", "):String(e)}var Lo=[{tab:"",title:"Summary"},{tab:"metrics",title:"Metrics",Tab:Ni},{tab:"audit",title:"Audit log",Tab:Pi}];function Hi({caller:e,query:t}){let n=t.get("name")??"",{tab:o,Tab:s}=Lo.find(f=>f.tab===
t.get("tab"))??Lo[0],r=y(async()=>s?void 0:Pu(n),[n,o],L),{record:i,roleQuotas:c,memory:l,namespaces:p,throttles:u,row:m}=r.data??{};return a`
    <${K} title=${n} about=${m&&Mo(m)}>
      <a class="button" href=${N("topics",{search:`${n}/`})}>View topics</a>
      <${kn} caller=${e} scope=${n} />
    <//>
    <${xe} label="Tenant sections" view="tenant" name=${n} tabs=${Lo} shown=${o} />
    ${s?a`<${s} path="admin/v2/tenants/${encodeURIComponent(n)}" />`:a`<${S} of=${r} />`}
    ${m&&a`
      <${ln} total=${m.total} topicCount=${m.topicCount} />
      <${j} title="Namespaces"><${T} columns=${vu} rows=${p} empty="No namespaces yet." /><//>
      <${j} title="Throttling"><${T} columns=${xu} rows=${u} empty="Not throttled in the last five minutes." /><//>
      <${Mu} name=${n} record=${i} />
      <${j} title="Memory"><${T} columns=${Eu} rows=${l} empty="No node reports it." /><//>
      <${Vi} tenant=${n} callerRole=${e.role} after=${t.get("after")??""} />
      <${Ai} tenant=${n} quotas=${c} reload=${r.reload} />
      <div class="columns">
        <${j} title="Quotas"><${T} columns=${Tu} rows=${m.quotas} empty="No messaging quotas are set." /><//>
        <${j} title="Configuration"><dl>${Object.entries(i).map(([f,d])=>a`<dt>${f}</dt><dd>${Nu(d)}</dd>`)}</dl><//>
      </div>`}`}var Lu=50;function Au({path:e,row:t,onClose:n}){let o=()=>h(`${e}/${t.messageId}`,{method:"DELETE"}).then(()=>"The message was cancelled.");return a`
    <${F} title="Cancel the delayed message" verb="Cancel delivery" name=${t.messageId} run=${o} onClose=${n}>
      <p>Shared and Key_Shared subscriptions never receive it. This cannot be undone.</p>
    <//>`}function Ru({path:e,row:t,onClose:n}){let o=async r=>{let i=Date.parse(String(r.get("time")));return await h(`${e}/${t.messageId}`,{method:"PUT",body:{deliverAt:i}}),`The message is due at ${ae(i)}.`},s=ae(t.deliverAt).replace(" ","T").replace(/\.\d+$/,"");return a`
    <${z} title="Reschedule message ${t.messageId}" verb="Reschedule" run=${o} onClose=${n}>
      <p>With a time in the past, the message is delivered now.</p>
      <label>Due time, in this browser's zone<input name="time" type="datetime-local" step="1" defaultValue=${s} required /></label>
    <//>`}function zi({topic:e,query:t,isAdmin:n}){let[o,s]=[`admin/v2/${R(e)}/delayedMessages`,t.get("after")??""],r=y(()=>h(`${o}?limit=${Lu}&after=${encodeURIComponent(s)}`),[o,s],L),{dialog:i,open:c}=B(r.reload),p=[{title:"Message ID",kind:"wide",cell:f=>f.messageId},{title:"Due at",kind:"extra",cell:f=>ae(f.deliverAt)},{title:"Due in",kind:"number",cell:f=>H(f.deliverAt-Date.now())},...n?[{title:"Actions",kind:"actions",cell:f=>Object.entries({Reschedule:Ru,Cancel:Au}).map(([d,$])=>a`
      <button aria-label="${d} ${f.messageId}" onClick=${()=>c($,{path:o,row:f})}>${d}</button>`)}]:[]],{messages:u,next:m}=r.data??{};return a`
    <${S} of=${r} />
    ${u&&a`<${T} columns=${p} rows=${u} id=${f=>f.messageId} empty="No delayed messages." />`}
    ${(s||m)&&a`
      <footer>
        <button disabled=${!s} onClick=${()=>D({after:""})}>First page</button>
        <button disabled=${!m} onClick=${()=>D({after:m})}>Next page</button>
      </footer>`}
    ${i}`}var Iu={running:"good",starting:"warn",standby:"idle"};async function Du(e){try{return{table:await h(e)}}catch(t){if(t instanceof J&&t.status===404)return{};throw t}}var Gi=e=>N("sql",{statement:`select * from ${Bs(e)} limit 100`});function Bu({path:e,onClose:t}){return a`
    <${z} title="Enable the table" verb="Enable" run=${async o=>{await h(e,{method:"PUT",body:{mode:o.get("mode")}})}} onClose=${t}>
      <${q} label="Rows" hint="The table starts with the oldest message that the topic retains.">
        <select name="mode">
          <option value="append">One for each message</option>
          <option value="latest">The latest value of each key</option>
        </select>
      <//>
    <//>`}function Uu({path:e,name:t,onClose:n}){return a`
    <${F} title="Disable the table" verb="Disable" name=${t} run=${async s=>{await h(`${e}?purge=${s.has("purge")}`,{method:"DELETE"})}} onClose=${n}>
      <p>The table leaves the catalog, and SQL sees only the messages that the topic retains.</p>
      <div class="checks"><label><input type="checkbox" name="purge" /> Also delete its files</label></div>
    <//>`}function Fu({topic:e,table:t}){let n={State:v(Iu[t.state]??"bad",t.state),Table:t.table,Location:t.location,Mode:t.settings.mode,Rows:b(t.rows??0),"Undecodable messages":t.errorRows?a`<a href=${Gi(`${e}__errors`)}>${b(t.errorRows)}</a>`:"0",Size:`${P(t.bytes??0)} in ${C(t.files??0,"file")}`,Backlog:typeof t.backlog=="number"?b(t.backlog):"\u2013","Last commit":ee(t.lastCommitMs)};return a`
    ${t.error&&a`<${x} tone=${t.state==="standby"?"idle":"bad"}>${t.error}<//>`}
    ${t.warnings?.map(o=>a`<${x} tone="warn">${o}<//>`)}
    <dl>${Object.entries(n).map(([o,s])=>a`<dt>${o}</dt><dd>${s}</dd>`)}</dl>`}function Qi({topic:e,isAdmin:t}){let n=te(e),[o,s]=[`admin/v2/${R(n)}/table`,V(n)?.local],r=y(()=>Du(o),[o],ne),{dialog:i,open:c}=B(r.reload);if(!r.data)return a`<${S} of=${r} />`;let{table:l}=r.data;return a`
    <header>
      <a href=${Gi(n)}>Query with SQL</a>
      ${t&&a`<button onClick=${()=>c(l?Uu:Bu,{path:o,name:s})}>${l?"Disable":"Enable"}…</button>`}
    </header>
    <${S} of=${r} />
    ${l?a`<${Fu} topic=${n} table=${l} />`:a`<p class="empty">This topic has no Iceberg table. SQL reads the messages that it retains.</p>`}
    ${i}`}var qu=100,ju=1e5,Vu=new Set(["null","boolean","int","long","float","double","bytes","string"]),Wu=new TextDecoder("utf-8",{fatal:!0,ignoreBOM:!0}),Dt=e=>Array.from(e,t=>t.toString(16).padStart(2,"0")).join(""),Hu=e=>Number.isSafeInteger(Number(e))?Number(e):String(e),Ro=e=>[6,7,8,9].map(t=>Number(e.toPrecision(t))).find(t=>Math.fround(t)===e)??e;function zu(e,t){let n=BigInt.asIntN(e.length*8,BigInt(`0x0${Dt(e)}`)),o=String(n<0?-n:n).padStart(t+1,"0");return`${n<0?"-":""}${t?`${o.slice(0,-t)}.${o.
slice(-t)}`:o}`}function Gu({logicalType:e,scale:t=0},n){return n instanceof Uint8Array?e==="decimal"&&n.length<=64&&t<=200?zu(n,t):`0x${Dt(n)}`:typeof n!="number"?n:e==="date"?pe(n*864e5).split("T")[0]:e==="timestamp-millis"?pe(n):e==="timestamp-micros"&&n>=0?pe(Math.floor(n/1e3)).replace("Z",`${String(n%1e3).padStart(3,"0")}Z`):Number.isFinite(n)?n:String(n)}function It(e,t,n){if(Array.isArray(e))return e.forEach(s=>It(s,t,n));if(typeof e!="object"||!e)return;if(e.name){let s=e.namespace??t,r=e.
name.includes(".")||!s?e.name:`${s}.${e.name}`;t=r.slice(0,Math.max(0,r.lastIndexOf("."))),n.set(r,{type:e,space:t})}let o=(e.fields??[]).map(s=>s.type);It([e.type,e.items,e.values,...o],t,n)}var Ao=class{at=0;values=0;constructor(t,n){this.bytes=t,this.named=n,this.spaces=new Map([...n.values()].map(({type:o,space:s})=>[o,s]))}take(t){if(!(t>=0&&this.at+t<=this.bytes.length))throw new Error("it ends too early");return this.bytes.slice(this.at,this.at+=t)}long(){for(let[t,n]=[0n,0n];n<70n;n+=7n){
let[o]=this.take(1);if(t|=BigInt(o&127)<<n,o<128)return t>>1n^-(t&1n)}throw new Error("a number has no end")}choose(t){let n=Number(this.long());if(!(n in t))throw new Error(`there is no choice ${n}`);return t[n]}blocks(t){let n=[];for(let o=this.long();o!==0n;o=this.long()){o<0&&this.long();for(let s=Math.abs(Number(o));s>0;s--)n.push(t())}return n}read(t,n,o){if(o>qu||++this.values>ju)throw new Error("it has more values than are shown");if(Array.isArray(t))return this.read(this.choose(t),n,o+1);
if(typeof t!="string")return Gu(t,this.plain(t,this.spaces.get(t)??n,o+1));if(Vu.has(t))return this.read({type:t},n,o);let s=this.named.get(`${n}.${t}`)??this.named.get(t);if(!s)throw new Error(`the schema has no type ${t}`);return this.read(s.type,n,o)}plain(t,n,o){let s=r=>this.read(r,n,o);switch(t.type){case"null":return null;case"boolean":return this.take(1)[0]!==0;case"int":case"long":return Hu(this.long());case"float":return Ro(new DataView(this.take(4).buffer).getFloat32(0,!0));case"doubl\
e":return new DataView(this.take(8).buffer).getFloat64(0,!0);case"bytes":return this.take(Number(this.long()));case"string":return Wu.decode(this.take(Number(this.long())));case"fixed":return this.take(t.size);case"enum":return this.choose(t.symbols);case"array":return this.blocks(()=>s(t.items));case"map":return Object.fromEntries(this.blocks(()=>[s("string"),s(t.values)]));case"record":case"error":return Object.fromEntries(t.fields.map(r=>[r.name,s(r.type)]));default:return s(t.type)}}},Bt=e=>JSON.
parse(e.replace(/("(?:[^"\\]|\\[^])*"?)|\/\/[^\n\r]*|\/\*[^]*?(?:\*\/|$)|^\ufeff|\0/g,(t,n)=>n??" "));function Ki(e,t){let n=new Map;It(e,"",n);let o=new Ao(t,n),s=o.read(e,"",0);if(o.at<t.length)throw new Error("bytes are left over");return s}var Xi=864e5,Qu=new TextDecoder("utf-8",{fatal:!0}),ct=(e,t=0)=>Number(e.getBigInt64(t)),Io=e=>pe(ct(e)),Do={BOOLEAN:[1,e=>e.getInt8(0)!==0],INT8:[1,e=>e.getInt8(0)],INT16:[2,e=>e.getInt16(0)],INT32:[4,e=>e.getInt32(0)],INT64:[8,e=>e.getBigInt64(0)],FLOAT:[4,e=>Ro(e.getFloat32(0))],DOUBLE:[8,e=>e.getFloat64(0)],DATE:[8,Io],TIME:[8,Io],TIMESTAMP:[8,Io],INSTANT:[12,e=>pe(ct(e)*1e3+e.getInt32(8)/1e6)],LOCAL_DATE:[8,e=>pe(ct(e)*Xi).split("T")[0]],LOCAL_TIME:[8,e=>pe(ct(e)/1e6).slice(11,-1)],LOCAL_DATE_TIME:[
16,e=>pe(ct(e)*Xi+ct(e,8)/1e6).slice(0,-1)]},Ji=Object.keys(Do),Bo=e=>Uint8Array.from(atob(e),t=>t.charCodeAt(0));function Pn(e,t){try{let n=new TextDecoder("utf-8",{fatal:!0}).decode(e,{stream:t});if(!/[^\P{Cc}\t\r\n]/u.test(n))return n}catch{}return`0x${Dt(e)}`}function Ku({data:e,properties:t={}},n){let o=(r,i)=>{let c=JSON.parse(e)[r],l=typeof c=="string"?c:JSON.stringify(c);return Yi({type:t[`${r}.schema.type`]??"NONE",data:l},i)};if(t["kv.encoding.type"]==="SEPARATED")return o("value",n);let s=4+
Math.max(0,new DataView(n.buffer).getInt32(0));return`${o("key",n.slice(4,s))} \u2192 ${o("value",n.slice(s+4))}`}function Yi(e,t){if(e.type==="NONE"||e.type==="BYTES")return Pn(t);if(e.type==="JSON")return Qu.decode(t);if(e.type==="STRING")return new TextDecoder(e.properties?.__charset,{fatal:!0}).decode(t);if(e.type==="AVRO")return JSON.stringify(Ki(Bt(e.data),t));if(e.type==="KEY_VALUE")return Ku(e,t);if(!Object.hasOwn(Do,e.type))throw new Error("the console does not support this type");let[n,
o]=Do[e.type];if(t.length!==n)throw new Error(`it has ${t.length} bytes instead of ${n}`);return String(o(new DataView(t.buffer)))}function Ue(e,t){if(e.payload===null)return{text:"",note:"The value is null."};let n=Bo(e.payload);if(n.length<e.size)return{text:Pn(n,!0),note:`Showing the first ${P(n.length)} of ${P(e.size)}, undecoded.`};try{return{text:t?Yi(t,n):Pn(n)}}catch(o){return{text:Pn(n),note:`Cannot decode as ${t?.type}: ${o.message}.`}}}function lt(e){try{return/^\s*[[{]/.test(e)&&!/[\d.]{16}/.
test(e)?JSON.stringify(JSON.parse(e),null,2):e}catch{return e}}var Zi=e=>new TextDecoder({fffe:"utf-16le",feff:"utf-16be"}[Dt(e.slice(0,2))]).decode(e);var Xu=50,Ju=2e3,Yu=2e4,[Zu,ep]=[50,2e3],[tp,ea]=[10,200],np=6,An=e=>`admin/v2/schemas/${R(e).replace(/^[^/]*\//,"")}`,ye=async e=>(await h(`${An(e)}/schemas`)).getSchemaResponses,Ge=(e,t,n)=>h(`${ie}/messages/${R(e)}${t?`/${no(t)}`:""}?${n}`);function op({key:e,property:t,text:n,from:o=-1/0,until:s=1/0},{publishTime:r,message:i,text:c}){let[l,...p]=t.split("="),u=new Map(Object.entries(i?.properties??{}));return r>=o&&r<=s&&(!e||i?.key===e)&&(!t||(p.length?u.get(l.trim())===p.join("=").trim():u.
has(l)))&&(!n||c.toLowerCase().includes(n.toLowerCase()))}function sp({id:e,publishTime:t,producer:n,schemaVersion:o,sealed:s,messages:r},i,c){let l={id:e,partition:c,publishTime:t,producer:n};if(s)return[{...l,text:"",note:`The value cannot be shown: ${s}.`}];let p=o===null?i.at(-1):i.find(u=>u.version===o);return r.map(u=>({...l,id:u.index===null?e:`${e}:${u.index}`,message:u,schema:p,...Ue(u,p)}))}function Nn(e,t){let[[n,o],[s,r]]=[e,t].map(i=>i.split(":").map(Number));return n<s||n===s&&o<r}
var Uo=class{buffer=[];hasMore=!0;fetched=0;#e="";#t;constructor(t,n){this.topic=t,this.filter=n}#n(){let t=async(s,r)=>{if(s===void 0)return"";let{ledgerId:i,entryId:c}=await h(`admin/v2/${R(this.topic)}/messageid/${Math.max(0,s)}`);return`${Math.max(0,i)}:${c+r}`},{from:n,until:o}=this.filter;return Promise.all([t(n,-1),t(o&&o+1,0)])}async fetch(t){let[n,o]=this.#t??=await this.#n(),[s,r,{source:i}]=[n||"0:-1",this.#e||o,this.filter],c={newest:r&&`before=${r}`,oldest:`after=${this.#e||s}`}[i],
l=c===void 0?i.slice(3):null,{entries:p,covered:u=p.length,lastId:m,hasMore:f}=await Ge(this.topic,l,`limit=${t}&${c??`skip=${this.fetched}`}`);this.buffer=p,this.fetched+=u,this.#e=m??p.at(-1)?.id??this.#e;let d=i==="newest"?!Nn(s,this.#e):o&&!Nn(this.#e,o);this.hasMore=f&&u>0&&!d}},Ln=class{rows=[];scanned=0;isCancelled=!1;#e;#t;constructor(t,n){this.filter=n,this.#t=t.map(o=>new Uo(o,n))}get hasMore(){return this.#t.some(t=>t.hasMore||t.buffer.length>0)}async#n(){let{length:t}=this.#t,n=this.#t.
filter(r=>r.hasMore&&!r.buffer.length),o=async()=>{for(let r;!this.isCancelled&&(r=n.pop());){let i=Math.ceil((r.fetched?ep:Zu)/t);try{await r.fetch(Math.min(ea,Math.max(tp,i)))}catch(c){if(t===1||!(c instanceof J&&c.status===404))throw c;r.hasMore=!1}}},s=await Promise.allSettled(Array.from({length:Math.min(np,n.length)},o));for(let r of s)if(r.status==="rejected")throw r.reason}async more(){let t=this.#t,n=this.#e??=await ye(t[0].topic),o=this.filter.source==="newest",s=this.rows.length+Xu,r=this.
scanned+Math.min(Yu,Ju*t.length),i=({buffer:[p]})=>p?o?-p.publishTime:p.publishTime:1/0,c=0,l=()=>this.rows.length<s&&this.scanned+c*ea<r;for(;this.hasMore&&!this.isCancelled&&l();){await this.#n();let p=t.reduce((d,$)=>i($)<i(d)?$:d),u=p.buffer.shift();if(!u){c++;continue}let m=t.length>1?t.indexOf(p):void 0,f=sp(u,n,m).filter(d=>op(this.filter,d));this.rows.push(...o?f.reverse():f),this.scanned++}}};var rp=["REAL_TOPIC","REAL_SUBSCRIPTION","ORIGIN_MESSAGE_ID","ORIGIN_MESSAGE_IDY_TIME","RECONSUMETIMES","DELAY_TIME"],ip=500,ap=524288;function Ut(e){let t=e?.properties.REAL_TOPIC;return t===void 0?void 0:V(t.includes("/")?t:`public/default/${t}`)?.full??t}function cp(e,t){if(e.sealed)return"encrypted, chunked or damaged";if(e.messages.some(n=>te(Ut(n)??t)!==te(t)))return"from another topic";if(e.messages.some(n=>n.hasBinaryKey||n.payload===null))return"with an ordering key, a binary key or a n\
ull value"}var lp=({payload:e,key:t,properties:n,eventTime:o})=>({payloadBase64:e,key:t,properties:Object.fromEntries(Object.entries(n).filter(([s])=>!rp.includes(s))),eventTime:o&&pe(o)});async function up(e,t,n){for(let o=0;o<n.length;){let s=[];for(let c=0;o<n.length&&s.length<ip&&(c+=JSON.stringify(n[o]).length,!(c>ap&&s.length));o++)s.push(lp(n[o]));let i=(await h(`topics/${R(e)}`,{method:"POST",body:{schemaVersion:t,messages:s}})).messagePublishResults.find(c=>c.errorCode);if(i)throw new Error(
`${e} did not take a message: ${i.errorMsg}`)}}function pp(e,t,n){let o=t.find(s=>s.version===e.schemaVersion);if(!(!o||o.type==="NONE"))return n.findLast(s=>s.type===o.type&&s.data===o.data)?.version??null}async function ta({topic:e,subscription:t,backlog:n,target:o},s,r){if(/^\.\.?$/.test(t))throw new Error("A browser cannot acknowledge on this subscription: use another.");let[i,c]=await Promise.all([ye(e),ye(o)]),l=`topics/${R(e)}/subscription/${encodeURIComponent(t)}/ack`;for(let[p,u]=[0,0];p<
n&&r();){let{entries:m,covered:f=m.length}=await Ge(e,t,`whole&skip=${u}&limit=${Math.min(100,n-p)}`);if(!f)break;p+=f,u+=f-m.length;let d=[];for(let $ of m){let _=pp($,i,c),g=cp($,o)??(_===null?"with a schema that the topic does not have":"");g||_===null?(s.left.set(g,(s.left.get(g)??0)+Math.max(1,$.messages.length)),u++):d.length&&d[d.length-1].version===_?d[d.length-1].entries.push($):d.push({version:_,entries:[$]})}for(let $ of d){let _=$.entries.flatMap(g=>g.messages);await up(o,$.version,_),
await h(l,{method:"POST",body:{messageIds:$.entries.map(g=>g.id)}}),s.moved+=_.length}}}var dp=100,mp=500,oa=new TextEncoder,fp=new Map([["date",86400000000000n],["timestamp-millis",1000000n],["timestamp-micros",1000n]]);function sa(e){let t=new Map;It(e,"",t);let n=new Map([...t.values()].map(({type:o,space:s})=>[o,s]));return function o(s,r){return typeof s=="string"?t.get(`${r}.${s}`)??t.get(s)??{type:{type:s},space:r}:typeof s.type=="object"?o(s.type,r):{type:s,space:n.get(s)??r}}}function Ft(e){let t=[],n=BigInt(e)<<1n^BigInt(e)>>63n;for(;n>0x7fn;n>>=7n)t.push(Number(n&0x7fn)|
128);return[...t,Number(n)]}var Fo=e=>[Ft(e.length),e],na=e=>e.length?[Ft(e.length),e,0]:0,qo=e=>typeof e=="object"&&e!==null&&!Array.isArray(e),jo=e=>typeof e=="bigint"||Number.isSafeInteger(e);function $p({logicalType:e},t){if(jo(t)||typeof t=="string"&&/^-?\d+$/.test(t))return BigInt(t);let n=fp.get(e),o=typeof t=="string"&&/^\d{4}-\d\d-\d\d/.test(t)?Date.parse(t):NaN;if(!n||Number.isNaN(o))return;let s=/\.\d{3}(\d{1,3})/.exec(t)?.[1].padEnd(3,"0")??0;return(BigInt(o)*1000000n+BigInt(s)*1000n)/
n}function hp({logicalType:e,scale:t=0,size:n},o){let s=/^0x((?:[\da-f]{2})*)$/i.exec(o)?.[1]??(o===""?"":void 0),[,r,i=""]=/^(-?\d+)(?:\.(\d+))?$/.exec(o)??[];if(e==="decimal"&&r&&i.length<=t){let c=BigInt(r+i.padEnd(t,"0")),l=n??1;for(;BigInt.asIntN(l*8,c)!==c;)l++;s=BigInt.asUintN(l*8,c).toString(16).padStart(l*2,"0")}return s===void 0?void 0:Uint8Array.from(s.match(/../g)??[],c=>parseInt(c,16))}function ra(e,t){switch(e.type){case"null":return t===null?[]:void 0;case"boolean":return typeof t==
"boolean"?Number(t):void 0;case"int":case"long":{let n=$p(e,t);return n!==void 0&&BigInt.asIntN(e.type==="int"?32:64,n)===n?Ft(n):void 0}case"float":case"double":return typeof t=="number"||typeof t=="bigint"?new Uint8Array((e.type==="float"?Float32Array:Float64Array).of(Number(t)).buffer):void 0;case"string":return typeof t=="string"?Fo(oa.encode(t)):void 0;case"enum":return e.symbols.includes(t)?Ft(e.symbols.indexOf(t)):void 0;case"bytes":case"fixed":{let n=hp(e,t);return e.type==="bytes"?n&&Fo(
n):n?.length===e.size?n:void 0}}}function gp(e,t){return e.logicalType||e.type==="bytes"||e.type==="fixed"?t!==null:e.type==="long"?jo(t)||Number.isInteger(t):!(e.type==="int"&&typeof t=="string")&&ra(e,t)!==void 0}function bp(e,t){return e.type==="enum"?`one of ${e.symbols.join(", ")}`:e.type==="long"&&Number.isInteger(t)?"a long, without a decimal point or an exponent":!e.logicalType&&(e.type==="bytes"||e.type==="fixed")?`${e.size??"any"} bytes in hexadecimal, such as "0x01ff"`:e.logicalType??
e.type}function _p(e,t){let n=typeof t=="string"&&!/^0x/.test(t)&&!e.some(s=>s.symbols),o=({type:s,logicalType:r})=>jo(t)?s==="int"||s==="long":n&&s==="string"&&!r;return[...e.keys()].sort((s,r)=>Number(o(e[r]))-Number(o(e[s])))}function yp(e,t){let[n,...o]=qo(t)?Object.keys(t):[],s=e.findIndex(({type:r,space:i})=>r.name?[r.name,`${i}.${r.name}`].includes(n):r.type===n);return s<0||o.length?[]:[[s,t[n]]]}function ia(e,t,{checkOnly:n}={}){let o=sa(e);function s(i,c,l,p,u){let{type:m,space:f}=o(i,
c),d=g=>new Error(p.length?`${p.join(".")}: ${g}`:g);if(p.length>dp)throw new Error("it is nested too deeply");let $=(g,E,O)=>s(g,f,E,[...p,String(O)]);if(Array.isArray(m)){let g,E=m.map(M=>o(M,f)),w=(u?[...m.keys()]:_p(E.map(M=>M.type),l)).map(M=>[M,l]);for(let[M,Te]of n?w:[...w,...yp(E,l)])try{return[Ft(M),s(m[M],f,Te,p,u)]}catch(Oe){(m[M]!=="null"||!g)&&(g=Oe)}throw g}if(m.type==="array"&&Array.isArray(l))return na(l.map((g,E)=>$(m.items,g,E)));if(m.type==="map"&&qo(l))return na(Object.keys(l).
map(g=>[Fo(oa.encode(g)),$(m.values,l[g],g)]));if(m.fields&&qo(l)){let g=m.fields,E=Object.keys(l).find(O=>!g.some(w=>w.name===O));if(E!==void 0)throw d(`unknown field \u201C${E}\u201D`);return g.map(O=>{if(Object.hasOwn(l,O.name))return $(O.type,l[O.name],O.name);if(!("default"in O)&&![O.type].flat().includes("null"))throw d(`missing field \u201C${O.name}\u201D`);return s(O.type,f,O.default??null,[...p,O.name],!0)})}let _=n?gp(m,l)?[]:void 0:ra(m,l);if(_===void 0)throw d(l===void 0?"missing val\
ue":`expected ${bp(m,l)}`);return _}let r=i=>typeof i=="number"?[i]:Array.isArray(i)?i.flatMap(r):[...i];return Uint8Array.from(r(s(e,"",t,[])))}function aa(e){let t=sa(e),n=mp;function o(s,r,i){let{type:c,space:l}=t(s,r);if(--n<0||i.includes(c))return null;if(Array.isArray(c))return o(c.find(u=>u!=="null")??"null",l,i);if(c.type==="array")return[o(c.items,l,i)].filter(u=>u!==null);if(c.fields){let u=m=>[m.name,m.default??o(m.type,l,[...i,c])];return Object.fromEntries(c.fields.map(u))}if(c.type===
"fixed")return`0x${"00".repeat(Math.min(c.size,64))}`;let p={null:null,boolean:!1,string:"",bytes:"0x00",map:{},enum:c.symbols?.[0]};return Object.hasOwn(p,c.type)?p[c.type]:0}return o(e,"",[])}var Vo=e=>btoa(Array.from(e,t=>String.fromCharCode(t)).join("")),Rn=e=>t=>{let n=e*8;if(!/^-?\d+$/.test(t)||BigInt.asIntN(n,BigInt(t))!==BigInt(t))throw new Error(`expected a ${n}-bit integer`);return new Uint8Array(BigInt64Array.of(BigInt(t)).buffer,0,e).reverse()},ca=e=>t=>{if(!t||Number.isNaN(Number(t)))throw new Error("expected a number");return new Uint8Array(e.of(Number(t)).buffer).reverse()},la={BOOLEAN:e=>{if(e!=="true"&&e!=="false")throw new Error("expected true or false");return Uint8Array.
of(+(e==="true"))},INT8:Rn(1),INT16:Rn(2),INT32:Rn(4),INT64:Rn(8),FLOAT:ca(Float32Array),DOUBLE:ca(Float64Array)},Wo=({type:e,properties:t})=>e==="STRING"?/^utf-?8$/i.test(t?.__charset??"utf-8"):["JSON","AVRO",...Object.keys(la)].includes(e);function ua({type:e,data:t}){try{return e==="AVRO"||e==="JSON"?JSON.stringify(aa(Bt(t)),null,2):""}catch{return""}}function wp(e){try{return en(e)}catch(t){throw new Error(`The value is not valid JSON: ${t.message}`,{cause:t})}}function pa(e,t,n){if(t==="bas\
e64")return{payloadBase64:e.replace(/\s/g,"")};let o=t==="schema"?n?.type:void 0,s=t==="json"||o==="JSON"||o==="AVRO"?wp(e):void 0;if(!n||!o||o==="STRING"||o==="JSON"&&!n.data)return{payload:e};try{let r=la[o]?.(e.trim())??ia(Bt(n.data),s,{checkOnly:o==="JSON"});return o==="JSON"?{payload:e}:{payloadBase64:Vo(r)}}catch(r){throw new Error(`The value does not match the schema: ${r.message}.`,{cause:r})}}var In=new EventTarget,Sp=["STRING","JSON"];function kp(e){if(!e)return[["text","Text"],["json","JSON"],["base64","Binary (Base64)"]];let t=`${e.type} schema, version ${e.version}`,n=["base64",`Already encoded (Base64) for the ${t}`];return Wo(e)?[["schema",t],n]:[n]}function vp(e){let n=e.split(/\r?\n/).filter(o=>o.trim()).map(o=>{let[s,...r]=o.split("=");if(!s.trim()||!r.length)throw new Error(`The property \u201C${o}\u201D is not written as name=value.`);return[s.trim(),r.join("=").trim()]});
return Object.fromEntries(n)}async function Tp(e,t,n){let o=t&&Sp.includes(t.type),s=Vo(new TextEncoder().encode(t?.data)),i={valueSchema:o?{type:t.type,schema:s,properties:t.properties}:void 0,schemaVersion:t?.version,messages:[n]},c=await h(`topics/${R(e)}`,{method:"POST",body:i}).catch(m=>{throw m instanceof J&&t&&!o&&/SchemaValidationEnforced/.test(m.message)?new Error(`This topic enforces its schema, and the HTTP API cannot declare one of type ${t.type}. Use a Pulsar client. The server said\
: ${m.message}`):m}),[{errorCode:l,errorMsg:p,messageId:u}]=c.messagePublishResults;if(l)throw new Error(p);return u}function xp({topic:e,onClose:t}){let n=y(()=>ye(e),[e]),o=n.data?.at(-1),s=o&&!["NONE","BYTES"].includes(o.type)?o:void 0,r=kp(s),[i,c]=k(""),[l]=r.find(([$])=>$===i)??r[0],[p,u]=k(void 0),m=p??(s&&l==="schema"?ua(s):""),f=e.startsWith("persistent:"),d=async $=>{let[_,g,E]=["key","properties","delay"].map(M=>String($.get(M)??"")),O=await Tp(e,s,{...pa(m,l,s),key:_||void 0,properties:vp(
g),deliverAfterMs:E.trim()&&Be(E,$e)||void 0});if(In.dispatchEvent(new Event("published")),!f)return"Published. A non-persistent topic assigns no message ID.";let w=Number(O.split(":")[2]);return a`Published as <code>${O}</code>${w>=0&&` to partition ${w}`}.`};return a`
    <${z} title="Publish to ${V(e)?.local}" verb="Publish" repeats isReady=${!!n.data} run=${d} onClose=${t}>
      ${n.error&&a`<${S} of=${n} />`}
      <${q} label="Format">
        <select value=${l} onChange=${I(c)}>${r.map(([$,_])=>a`<option value=${$}>${_}</option>`)}</select>
      <//>
      ${s&&!Wo(s)&&a`<${x} tone="idle">The console cannot encode values of this ${s.type} schema. Paste an encoded value, or use a Pulsar client.<//>`}
      <${q} label="Value" hint=${l==="schema"&&s?.type==="AVRO"&&"Enter JSON. It is checked against the schema and encoded as Avro."}>
        <textarea rows="6" autofocus ...${A} value=${m} onInput=${I(u)} />
      <//>
      <div class="pair">
        <${q} label="Key" hint="Optional. It selects the partition."><input name="key" ...${A} /><//>
        ${f&&a`<${q} label="Delay" hint="Optional. Only shared subscriptions wait."><input name="delay" placeholder="30 s" ...${A} /><//>`}
      </div>
      <${q} label="Properties"><textarea name="properties" rows="2" placeholder="name=value, one per line" ...${A} /><//>
    <//>`}function da({topic:e,reload:t}){let{dialog:n,open:o}=B(t);return a`<button class="primary" onClick=${()=>o(xp,{topic:e})}>Publish…</button>${n}`}var Dn="redrive";async function Ep(e){for(let t of e){let n=Ut((await Ge(t,null,"limit=1")).entries[0]?.messages[0]);if(n)return te(n)}return""}function Op({topic:e,parts:t,stats:n,onClose:o}){let s=Object.keys(n.subscriptions).filter(g=>n.subscriptions[g].isDurable),[r,i]=k(s.includes(Dn)?Dn:s[0]??Dn),c=y(()=>Ep(t),[e]),[l,p]=k(void 0),[u,m]=k(0),f=Y(!0);re(()=>()=>{f.current=!1},[]);let d=V((l??c.data??"").trim()),$=async()=>{if(!d||te(d.full)===te(e))throw new Error("The target must be a diff\
erent topic.");if(!d.full.startsWith("persistent://"))throw new Error("The target must be a persistent topic.");let g={moved:0,left:new Map},E=()=>(m(g.moved),f.current);try{let{partitions:w}=await h(`admin/v2/${R(d.full)}/partitions`);w||await h(`admin/v2/${R(d.full)}/stats`),await h(bt(e,r),{method:"PUT",body:"earliest"}).catch(M=>{if(!(M instanceof J&&M.status===409))throw M});for(let M of t){let{msgBacklog:Te,consumers:Oe}=(await h(`admin/v2/${R(M)}/stats`)).subscriptions[r];if(Oe.length)throw new Error(
`Subscription ${r} has consumers: stop them, or choose another.`);await ta({topic:M,subscription:r,backlog:Te,target:d.full},g,E)}}catch(w){throw new Error(`${ue(w)} (${b(g.moved)} redriven; the rest remain in the backlog.)`,{cause:w})}let O=[...g.left].map(([w,M])=>` Skipped: ${b(M)} ${w}.`);return`Redrove ${C(g.moved,"message")} to ${d.full}.${O.join("")}`},_=g=>a`<option value=${g}>
    ${g} (${s.includes(g)?`${b(n.subscriptions[g].msgBacklog)} in backlog`:"new, starts at the oldest message"})</option>`;return a`
    <${F} title="Redrive dead letters" verb="Redrive" name=${d?.full.replace(/^persistent:\/\//,"")??"\u2026"}
      isReady=${!!d} run=${$} onClose=${o}>
      <p>Each message is published again and then acknowledged here. <strong>Every subscription</strong> of the target receives it again.
        Messages from another topic are skipped. Closing this dialog stops the redrive.</p>
      <label>Subscription
        <select value=${r} onChange=${I(i)}>${[...new Set([...s,Dn])].map(_)}</select>
      </label>
      <label>Target topic<input value=${l??c.data??""} placeholder="tenant/namespace/topic" onInput=${I(p)} /></label>
      ${c.error&&a`<${x} tone="bad">${c.error}<//>`}
      ${u>0&&a`<p role="status">${b(u)} redriven so far.</p>`}
    <//>`}function Bn(e){let[t,n]=k(!1);return a`<button onClick=${()=>n(!0)}>Redrive…</button>${t&&a`<${Op} ...${e} onClose=${()=>{n(!1),e.reload()}} />`}`}var Ho=(e,t,n,o)=>h(`${bt(e,t)}/${n}`,{method:"POST",body:o});function Cp({topic:e,isWhole:t,name:n,onClose:o}){let[s,r]=k(t?"some":"all");return a`
    <${F} title="Skip messages" verb="Skip" name=${n} run=${async c=>{let l=Number(c.get("entries"));return await Ho(e,n,s==="all"?"skip_all":`skip/${l}`),s==="all"?"The backlog was skipped.":`Skipped up to ${C(l,"entry","entries")}.`}} onClose=${o}>
      <p>Skipped messages count as acknowledged and are never delivered to this subscription. An entry is one message, or one batch.</p>
      <label>Messages to skip
        <select value=${s} onChange=${I(r)}>
          <option value="some" disabled=${!t}>The oldest entries${!t&&" (choose a partition first)"}</option>
          <option value="all">The whole backlog</option>
        </select>
      </label>
      ${s==="some"&&a`<label>Entries<input name="entries" type="number" min="1" max="1000000000" defaultValue="1" required /></label>`}
    <//>`}function zo({topic:e,isWhole:t,name:n,id:o,onClose:s}){let[r,i]=k(o?"id":"time");return a`
    <${F} title="Seek" verb="Seek" name=${n} run=${async l=>{if(r==="id"){let[p,u,m]=String(l.get("id")).split(":");await Ho(e,n,"resetcursor",{ledgerId:p,entryId:u,batchIndex:m})}else await Ho(e,n,`resetcursor/${r==="time"?Date.parse(String(l.get("time"))):0}`);return"The subscription was moved. Its consumers reconnect and continue from the new position."}} onClose=${s}>
      <p>Messages before the new position are skipped. Messages after it are delivered, even if they were acknowledged.</p>
      <label>To
        <select value=${r} onChange=${I(i)}>
          <option value="time">A time</option>
          <option value="earliest">The oldest stored message</option>
          <option value="id" disabled=${!t}>A message${!t&&" (choose a partition first)"}</option>
        </select>
      </label>
      ${r==="time"&&a`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
      ${r==="id"&&a`<label>Ledger:entry, or ledger:entry:index in a batch
        <input name="id" pattern="[0-9]+:[0-9]+(:[0-9]+)?" defaultValue=${o} required /></label>`}
    <//>`}function Mp({topic:e,name:t,onClose:n}){return a`
    <${F} title="Delete the subscription" verb="Delete" name=${t} run=${()=>h(bt(e,t),{method:"DELETE"}).then(()=>"The subscription was deleted.")} onClose=${n}>
      <p>Its cursor and backlog are lost. Deletion fails while consumers are connected.</p>
    <//>`}var ma=e=>et(e.consumers.length,e.msgBacklog,e.blockedSubscriptionOnUnackedMsgs);function Pp(e){let{"jms.selector":t,"jms.filtering":n}=e.subscriptionProperties??{};return a`<bdi>${e.name}</bdi> ${e.isReplicated&&a`<span class="tag">replicated</span>`}
    ${t&&n!=="false"&&a`<p class="dim">Filter: <code>${t}</code></p>`}
    <div class="phone">${ma(e)}</div>`}function fa({topic:e,parts:t,stats:n,reload:o}){let[s,r]=k(null),i=()=>{r(null),o()},l=[{title:"Subscription",kind:"wide",cell:Pp},{title:"Type",kind:"extra",cell:u=>u.type==="None"?"":u.type},{title:"State",kind:"extra",cell:ma},{title:"Backlog",kind:"number strong",cell:u=>b(u.msgBacklog)},{title:"Unacked",kind:"number extra",cell:u=>b(u.unackedMessages)},{title:"Delayed",kind:"number extra",cell:u=>b(u.msgDelayed)},{title:"Out/s",kind:"number extra",cell:u=>U(
u.msgRateOut)},{title:"Last ack",kind:"extra",cell:u=>ee(u.lastAckedTimestamp)},{title:"Actions",kind:"actions",cell:({name:u,isDurable:m})=>m&&e.startsWith("persistent:")&&a`
      <a class="button" aria-label="Peek ${u}" href=${N("topic",{name:e,tab:"messages",source:`of:${u}`})}>Peek</a>
      ${Object.entries({Skip:Cp,Seek:zo,Delete:Mp}).map(([f,d])=>a`
        <button aria-label="${f} ${u}" onClick=${()=>r({Action:d,name:u})}>${f}</button>`)}`}],p=Object.entries(n.subscriptions).map(([u,m])=>({...m,name:u}));return a`
    <${T} columns=${l} rows=${p} id=${u=>u.name} empty="No subscriptions." />
    ${s&&a`<${s.Action} topic=${e} isWhole=${t[0]===e} name=${s.name} onClose=${i} />`}`}var $a=["source","key","property","text","from","until"],Np=300;function Lp(e,t){let[n,o,s,r,i,c]=$a.map($=>t.get($)??""),[l,p]=k({}),[u,m]=k(0),f=async $=>{p({scan:$,isBusy:!0});let _=await $.more().then(()=>{},ue);p(g=>g.scan===$?{scan:$,error:_}:g)};re(()=>{let $={from:Date.parse(i)||void 0,until:Date.parse(c)+999||void 0},_=new Ln(e,{source:/^(oldest$|of:.)/.test(n)?n:"newest",key:o,property:s,text:r,...$});return f(_),()=>{_.isCancelled=!0}},[e[0],e.length,n,o,s,r,i,c,u]);let d=()=>m($=>$+1);
return re(()=>(In.addEventListener("published",d),()=>In.removeEventListener("published",d)),[]),{...l,more:f,restart:d}}function Ap({query:e,subscriptions:t,restart:n}){let o=ce(i=>{let c=$a.map(l=>{let p=String(i.get(l));return[l,l==="property"?p.trim():p]});c.every(([l,p])=>p===(e.get(l)??""))?n():D(Object.fromEntries(c))}),s=(i,c,l)=>a`<label>${c}<input name=${i} defaultValue=${e.get(i)??""} ...${l} /></label>`,r=[["","Newest first"],["oldest","Oldest first"],...t.map(i=>[`of:${i}`,`Backlog \
of ${i}`])];return a`
    <form class="filters" onSubmit=${o}>
      <label>Source
        <select name="source">
          ${r.map(([i,c])=>a`<option value=${i} defaultSelected=${i===e.get("source")}>${c}</option>`)}
        </select>
      </label>
      ${s("key","Key")}${s("property","Property",{placeholder:"name=value"})}${s("text","Value contains")}
      ${s("from","From",{type:"datetime-local",step:1})}${s("until","Until",{type:"datetime-local",step:1})}
      <button class="primary">Search</button>
    </form>`}function Go({row:{partition:e,publishTime:t,producer:n,message:o,schema:s,text:r,note:i}}){let c=[["Partition",e?.toString()],["Published",ae(t)],["Producer",n],["Event time",o?.eventTime&&ae(o.eventTime)],["Key",o?.key],["Size",o&&P(o.size)],["Schema",s&&`${s.type}, version ${s.version}`]].filter(([,u])=>u),l=u=>a`<dl>${u.map(([m,f])=>a`<dt>${m}</dt><dd>${f}</dd>`)}</dl>`,p=Object.entries(o?.properties??{});return a`
    ${l(c)}
    ${p.length>0&&a`<h3>Properties</h3>${l(p)}`}
    ${i&&a`<${x} tone="idle">${i}<//>`}
    ${r&&a`<pre tabindex="0" aria-label="Value">${lt(r)}</pre>`}`}function Rp({row:e,subscriptions:t,onSeek:n,onClose:o}){return a`
    <${vt} title="Message ${e.id}" onClose=${o}>
      <${Go} row=${e} />
      <footer>
        ${t.length>0&&a`
          <form class="tools" onSubmit=${ce(s=>n(String(s.get("name"))))}>
            <select name="name" aria-label="Subscription">${t.map(s=>a`<option value=${s}>${s}</option>`)}</select>
            <button>Seek to here…</button>
          </form>`}
        <button onClick=${Tt}>Close</button>
      </footer>
    <//>`}function Qo({rows:e}){let t=({id:o,partition:s,publishTime:r,producer:i,message:c,text:l})=>[o,pe(r),i,c?.key,JSON.stringify(c?.properties),l,s],n=["id","published","producer","key","properties","value","partition"];return a`<${_e} name="messages" rows=${()=>[n,...e.map(t)]} />`}function Ko({rows:e,parts:t,subscriptions:n,empty:o}){let{dialog:s,open:r}=B(),i=l=>{r(Rp,{row:l,subscriptions:n,onSeek:u=>r(zo,{topic:t[l.partition??0],isWhole:!0,name:u,id:l.id})})},c=[{title:"Message ID",cell:l=>a`<button class="link" aria-label="Message ${l.
id}" onClick=${()=>i(l)}>${l.id}</button>`},...t.length>1?[{title:"Partition",kind:"number extra",cell:l=>l.partition}]:[],{title:"Published",kind:"extra",cell:l=>ae(l.publishTime)},{title:"Key",kind:"name extra",cell:l=>l.message?.key},{title:"Value",kind:"value",cell:l=>l.text.slice(0,Np)||a`<span class="dim">${l.note}</span>`},{title:"Size",kind:"number extra",cell:l=>l.message&&P(l.message.size)}];return a`<${T} columns=${c} rows=${e} empty=${o} />${s}`}function ha(e){let{parts:t,stats:n,query:o}=e,
{scan:s,isBusy:r,error:i,more:c,restart:l}=Lp(t,o),p=Object.keys(n.subscriptions).filter($=>n.subscriptions[$].isDurable),u=s?.rows??[],m=C(s?.scanned??0,"entry","entries"),f=`${C(u.length,"message")} in ${m}${t.length>1?` of ${b(t.length)} partitions`:""}`,d=s?.hasMore?`No match in the first ${m}. Load more to continue the search.`:"No messages found.";return a`
    <${Ap} key=${String(o)} query=${o} subscriptions=${p} restart=${l} />
    ${i&&a`<${x} tone="bad">${i}<//>`}
    <${Ko} key="table ${o}" rows=${u} parts=${t} subscriptions=${p}
      empty=${r||!s?"Loading\u2026":i?"":d} />
    <footer>
      <span class="dim" role="status">${r?"Loading\u2026":`${f}${s?.hasMore?"; there are more":""}.`}</span>
      ${u.some($=>Ut($.message))&&a`<${Bn} ...${e} />`}
      <${Qo} rows=${u} />
      <button disabled=${r||!s?.hasMore} onClick=${()=>s&&c(s)}>Load more</button>
    </footer>`}async function Ip(e,t){if(!t)return{};let[n,o]=await Promise.all([h(`${ie}/key/${R(e)}?key=${encodeURIComponent(t)}`),ye(e)]);if(!n.message)return{isDeleted:n.isDeleted};let{schemaVersion:s,sealed:r,message:i}=n,c=s===null?o.at(-1):o.find(p=>p.version===s),l=r?{text:"",note:`The value cannot be shown: ${r}.`}:Ue(i,c);return{row:{...n,schema:c,...l}}}function ga({topic:e,query:t}){let n=t.get("key")??"",o=y(()=>Ip(e,n),[e,n]),s=ce(l=>{let p=String(l.get("key"));p===n?o.reload():D({key:p})}),{row:r,
isDeleted:i}=o.data??{},c=i?"This key was deleted.":"The topic has no value for this key.";return a`
    <form key=${n} class="filters" onSubmit=${s}>
      <label>Key<input name="key" ...${A} defaultValue=${n} required /></label>
      <button class="primary">Look up</button>
    </form>
    <${S} of=${o} />
    ${r&&a`<div class="details"><h3>Message ${r.id}</h3><${Go} row=${r} /></div>`}
    ${o.data&&!r&&a`<p class="empty" role="status">${n?c:"Enter a key to see its latest value."}</p>`}`}var Xo=["AVRO","JSON","PROTOBUF","PROTOBUF_NATIVE","KEY_VALUE"],Dp='{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}';function Bp({topic:e,versions:t,onClose:n}){let o=t.at(-1),[s,r]=k(o?.type??"AVRO"),[i,c]=k(lt(o?.data??"")),l=Xo.includes(s),p=async f=>{let d=f.currentTarget.files?.[0];d&&c(Zi(new Uint8Array(await d.arrayBuffer())))},u=async()=>{let f=o&&i===lt(o.data)?o.data:i,d={type:s,schema:l?f:s===o?.type?o.data:"",properties:s===o?.type?o.properties:{}},{version:$}=(await h(
`${An(e)}/schema`,{method:"POST",body:d})).version;return t.some(_=>_.version===$)?`This schema is already registered as version ${$}.`:`Registered version ${$}.`},m=new Set([...Xo,"STRING",...Ji,s]);return a`
    <${z} title="Upload schema" verb="Upload" run=${u} onClose=${n}>
      <${q} label="Type">
        <select value=${s} onChange=${I(r)}>${[...m].map(f=>a`<option value=${f}>${f}</option>`)}</select>
      <//>
      ${l&&a`
        <${q} label="Definition" hint="AVRO and JSON both take an Avro definition. It must pass the topic's compatibility check.">
          <textarea rows="14" required placeholder=${Dp} ...${A} value=${i} onInput=${I(c)} />
        <//>
        <${q} label="Load from a file"><input type="file" accept=".avsc,.json" onChange=${p} /><//>`}
    <//>`}function Up({topic:e,versions:t,onClose:n}){let o=async()=>{await h(`${An(e)}/schema`,{method:"DELETE"})};return a`
    <${F} title="Delete schema" verb="Delete" name=${V(te(e))?.local} run=${o} onClose=${n}>
      <p>This deletes ${C(t.length,"version")}. The topic then accepts any schema, including one that its consumers cannot read.</p>
    <//>`}function ba({topic:e}){let t=y(()=>ye(e),[e],L),[n,o]=k(""),{dialog:s,open:r}=B(()=>(o(""),t.reload())),i=t.data??[],c=i.find(u=>String(u.version)===n)??i.at(-1),l=c&&[["Type",c.type],["Registered",ae(c.timestamp??0)],...Object.entries(c.properties??{})],p=u=>a`<option value=${u.version}>Version ${u.version}${u===i.at(-1)?" (latest)":""}</option>`;return a`
    <${S} of=${t} />
    ${t.data&&a`
      <header>
        <div>${c&&a`<select aria-label="Version" value=${c.version} onChange=${I(o)}>${i.toReversed().map(p)}</select>`}</div>
        <div class="tools">
          ${c&&a`<button onClick=${()=>r(Up,{topic:e,versions:i})}>Delete schema…</button>`}
          <button onClick=${()=>r(Bp,{topic:e,versions:i})}>Upload schema…</button>
        </div>
      </header>
      ${l?a`<dl>${l.map(([u,m])=>a`<dt>${u}</dt><dd>${m}</dd>`)}</dl>`:a`<p class="empty">This topic has no schema.</p>`}
      ${c&&Xo.includes(c.type)&&a`<pre tabindex="0" aria-label="Schema definition">${lt(c.data)}</pre>`}`}
    ${s}`}var ut="Values whose schema version could not be determined are shown undecoded. The Messages tab decodes stored messages.",Fp=87380;function qp(e){let t=[0n],n=0n;for(let s of Bo(e))t[t.length-1]|=BigInt(s&127)<<n,n=s<128?0n:n+7n,s<128&&t.push(0n);let o=s=>{let r=t.findIndex((i,c)=>c%2===0&&i===BigInt(s<<3));return r<0?-1:Number(BigInt.asIntN(64,t[r+1]))};return{position:`${o(1)}:${o(2)}`,partition:o(3),index:o(4)}}function _a(e){let{position:t,partition:n,index:o}=qp(e.messageId),r={id:o<0?t:`${t}\
:${o}`,partition:n<0?void 0:n,publishTime:Date.parse(e.publishTime),text:""},i=e.error??(e.encryptionContext?"it is encrypted":e.chunk&&"it is a chunk of a large message");if(i)return{position:t,row:{...r,note:`The value cannot be shown: ${i}.`}};let c=e.payload??"",l=c.length/4*3-c.slice(-2).replace(/[^=]/g,"").length,p={key:e.key??null,properties:e.properties,eventTime:Date.parse(e.eventTime)||null,size:l};return{position:t,row:{...r,message:p},value:{size:l,payload:c.slice(0,Fp)}}}function Un({
row:e,value:t},n){if(!t)return e;let s=(n??[]).map(r=>({schema:r,...Ue(t,r)})).filter(r=>!r.note);return!n||s.some(({text:r})=>r!==s[0].text)?{...e,...Ue(t),note:ut}:s.length>1?{...e,text:s[0].text}:{...e,...s[0]??Ue(t,n.at(-1))}}var jp=1e3,Vp=3e3,qt=class{#e=new Map;#t=0;#n=0;#o=0;get ms(){return performance.now()-this.#n<Vp?this.#o:0}record(t,n){let[o,s]=[this.#e.get(t),performance.now()];if(this.#o=this.ms,this.#n=s,o&&Nn(n,o.position)){this.#o=Math.max(this.#o,s-o.at);return}o&&(this.#o=n===o.position?s-o.at:0),this.#e.delete(t),s>=this.#t&&!t.startsWith("non-persistent:")&&this.#r(t)}async#r(t){this.#t=1/0;let n=await h(`admin/v2/${R(t)}/lastMessageId`).catch(()=>null);n&&this.#e.set(t,{position:`${n.ledgerId}:${n.entryId}`,
at:performance.now()}),this.#t=performance.now()+jp}};var Jo=500,Wp=1e4,Hp=2e3,zp=16<<20,ya=1e3,Gp=5e3,Qp=500,[Kp,Xp]=[6,200],Jp=({type:e})=>e==="AVRO"||e==="KEY_VALUE",Fn=class{rows=[];received=0;isConnected=!1;isDeleted=!1;lag=new qt;warning="";error="";filter=()=>!0;#e=[];#t=0;#n;#o=[];#r=!1;#s;#d=0;#a=!1;#i={start:0,messages:0,bytes:0};constructor(t){this.topic=t}async connect(){try{await this.#l(),await this.#m()}catch(o){return this.#f(o),this.#p()}if(this.#a)return;let t=new URL(`../ws/v2/reader/${R(this.topic)}?messageId=latest&receiverQueu\
eSize=100`,location.href);t.protocol=t.protocol.replace("http","ws");let n=this.#s=Es(t);n.onopen=()=>[this.isConnected,this.error]=[!0,""],n.onmessage=({data:o})=>this.#b(o),n.onclose=({reason:o})=>this.#_(o)}stop(){this.#a=!0,clearTimeout(this.#d),this.#u()}async#m(){let{partitions:t}=await h(`admin/v2/${R(this.topic)}/partitions`);(this.isDeleted||t!==(this.#n??t))&&(this.warning="The topic was recreated or repartitioned, so the tail has restarted. Messages may be missing."),[this.#n,this.isDeleted]=
[t,!1]}#f(t){let n=t instanceof J&&t.status===404;this.error=n?"The topic no longer exists. The tail restarts if it is created again.":ue(t),n&&([this.isDeleted,this.warning]=[!0,""])}#c({partition:t}){return this.#n?`${this.topic}-partition-${t}`:this.topic}async#l(){this.#t=performance.now(),this.#e=await ye(this.topic)}#u(){this.#s&&(this.#s.onopen=this.#s.onmessage=this.#s.onclose=null),this.#s?.close(),[this.isConnected,this.lag]=[!1,new qt]}#p(){this.#a||(this.#d=setTimeout(()=>this.connect(),
this.error?3*ya:ya))}#$(t){this.received++,this.filter(t)&&this.rows.push(t)>Jo&&this.rows.shift()}async#h(){for(this.#r=!0;this.#o.length&&!this.#a;){let t=this.#o.splice(0),n=await this.#l().then(()=>this.#e,()=>{}),o=t.map(i=>Un(i,n)),s=n?t.filter((i,c)=>o[c].note===ut):[],r=await this.#g(s);t.forEach((i,c)=>{let l=n?.find(({version:p})=>p===r.get(i));this.#$(l?Un(i,[l]):o[c])}),await new Promise(i=>setTimeout(i,Qp))}this.#r=!1}async#g(t){let n=new Map,o=async r=>{let i=t.filter(({row:d})=>this.#c(
d)===r),[c,l]=i[i.length-1].position.split(":").map(Number),[p,u]=i[0].position.split(":").map(Number),m=Math.min(Xp,c===p?l+1-u:1/0),{entries:f}=await Ge(r,null,`limit=${m}&before=${c}:${l+1}`);for(let d of i)n.set(d,f.find(({id:$})=>$===d.position)?.schemaVersion)},s=[...new Set(t.map(({row:r})=>this.#c(r)))];return await Promise.allSettled(s.slice(0,Kp).map(o)),n}#b(t){let[n,o]=[JSON.parse(t),performance.now()],s=_a(n);if(this.#r||this.#e.some(Jp)?(this.#o.push(s),this.#r||this.#h()):(this.#$(
Un(s,this.#e)),o-this.#t>Gp&&this.#l().catch(()=>{})),this.lag.record(this.#c(s.row),s.position),o-this.#i.start>1e3&&(this.#i={start:o,messages:0,bytes:0}),this.#i.bytes+=t.length,++this.#i.messages<Hp&&this.#i.bytes<zp&&this.lag.ms<Wp)return this.#s?.send(JSON.stringify({messageId:n.messageId}));this.warning="Messages arrived faster than the console can show them, so some were skipped.",this.#u(),this.#p()}async#_(t){let n=this.isConnected;if(this.#u(),n)this.warning=`The connection was interr\
upted${t&&` (${t})`}, so messages may be missing.`;else try{await this.#m(),await h(`topics/${R(this.topic)}?from=latest&max=1&wait=1`),this.error="The WebSocket connection failed. If there is a proxy, it must forward WebSocket requests for /ws/."}catch(o){this.#f(o)}this.#p()}};var Yp=250,Zp=2e3;function wa({isDeleted:e,isConnected:t,lag:n}){return e?["bad","Stopped"]:t?n.ms<Zp?["good","Live"]:["warn",`At least ${Math.floor(n.ms/1e3)} s behind`]:["warn","Connecting\u2026"]}var ed=e=>t=>!e||[t.text,t.message?.key].some(n=>n?.toLowerCase().includes(e.toLowerCase()));function Sa({topic:e,parts:t}){let n=Yn(()=>new Fn(e),[e]),[,o]=k(""),[s,r]=k(""),[i,c]=k(null);re(()=>{n.connect();let f=setInterval(()=>o(String([n.received,wa(n),n.warning,n.error])),Yp);return()=>(clearInterval(
f),n.stop())},[n]),n.filter=ed(s);let l=(i??n).rows.filter(n.filter).reverse(),p=()=>c(i?null:{rows:[...n.rows],received:n.received}),u=()=>{Object.assign(n,{rows:[],received:0,warning:""}),c(i&&{rows:[],received:0}),o("")},m=i?v("idle",`Paused, ${b(n.received-i.received)} new`):v(...wa(n));return a`
    <header>
      <span role="status">${m}</span>
      <div class="tools">
        <input class="filter" aria-label="Filter" placeholder="Key or value contains" ...${A} value=${s} onInput=${I(r)} />
        <button onClick=${p}>${i?"Resume":"Pause"}</button>
        <button onClick=${u}>Clear</button>
      </div>
    </header>
    ${n.error&&a`<${x} tone="bad">${n.error}<//>`}
    ${n.warning&&a`<${x} tone="warn">${n.warning}<//>`}
    ${l.some(f=>f.note===ut)&&a`<${x} tone="warn">${ut}<//>`}
    <${Ko} rows=${l} parts=${t} subscriptions=${[]} empty=${n.error?"":"Waiting for new messages\u2026"} />
    <footer>
      <span class="dim">${C(n.received,"message")} received. The newest ${Jo} are kept.</span>
      <${Qo} rows=${l} />
    </footer>`}var td=20,ka=[{title:"Address",kind:"extra",cell:e=>e.address.replace(/^\//,"")},{title:"Client",kind:"extra name",cell:e=>e.clientVersion},{title:"Connected",kind:"extra",cell:e=>ee(Date.parse(e.connectedSince))}],nd=[{title:"Producer",kind:"wide",cell:e=>e.producerName},{title:"In/s",kind:"number",cell:e=>U(e.msgRateIn)},{title:"Bytes/s",kind:"number",cell:e=>P(e.msgThroughputIn)},{title:"Access",kind:"extra",cell:e=>e.accessMode},...ka],od=[{title:"Consumer",kind:"wide",cell:e=>a`${e.consumerName} ${e.
blockedConsumerOnUnackedMsgs&&v("warn","Blocked: too many unacked")}`},{title:"Subscription",kind:"name",cell:e=>e.subscription},{title:"Out/s",kind:"number",cell:e=>U(e.msgRateOut)},{title:"Unacked",kind:"number",cell:e=>b(e.unackedMessages)},{title:"Permits",kind:"number extra",cell:e=>b(e.availablePermits)},{title:"Last ack",kind:"extra",cell:e=>ee(e.lastAckedTimestamp)},...ka],qn=(e,t)=>t.exec(e.metadata??"")?.[1]??"";function sd(e){return e.bookkeeperDeleted||qn(e,/storageClass=(\w+)/)?"Obj\
ect store":e.offloaded?"Disks and object store":"Disks"}var rd=[{title:"Ledger",cell:e=>e.ledgerId},{title:"State",cell:e=>qn(e,/state=(\w+)/).toLowerCase()},{title:"Replicas",kind:"wide",cell:e=>e.underReplicated?v("warn","Under-replicated"):qn(e,/writeQuorumSize=(\d+)/)},{title:"Nodes",cell:e=>[...new Set(e.metadata?.match(/\[.*?\]/g)?.join().match(/\d+/g))].join(", ")},{title:"Created",kind:"extra",cell:e=>e.metadata&&ee(Number(qn(e,/ctime=(\d+)/)))},{title:"Stored in",cell:sd},{title:"Entrie\
s",kind:"number",cell:e=>b(e.entries)},{title:"Size",kind:"number",cell:e=>P(e.size)}],va=e=>Object.entries(e.subscriptions).flatMap(([t,n])=>n.consumers.map(o=>({...o,subscription:t}))),id=({stats:e})=>a`<${T} columns=${nd} rows=${e.publishers} empty="No producers are connected." />`,ad=({stats:e})=>a`<${T} columns=${od} rows=${va(e)} empty="No consumers are connected." />`;function Ta({parts:[e]}){let t=y(()=>h(`admin/v2/${R(e)}/internalStats?metadata=true`),[e]),n=(o,s)=>s||o.entries>0?o:{...o,
entries:t.data.currentLedgerEntries,size:t.data.currentLedgerSize};return a`<${S} of=${t} />
    ${t.data&&a`<${T} columns=${rd} rows=${t.data.ledgers.toReversed().map(n)} empty="No ledgers yet." />`}`}var cd=[{tab:"",title:"Subscriptions",Tab:fa,count:e=>Object.keys(e.subscriptions).length},{tab:"producers",title:"Producers",Tab:id,count:e=>e.publishers.length},{tab:"consumers",title:"Consumers",Tab:ad,count:e=>va(e).length},{tab:"messages",title:"Messages",Tab:ha,persistentOnly:!0},{tab:"key",title:"Key lookup",Tab:ga,persistentOnly:!0},{tab:"delayed",title:"Delayed",Tab:zi,persistentOnly:!0},
{tab:"tail",title:"Live tail",Tab:Sa},{tab:"schema",title:"Schema",Tab:ba},{tab:"table",title:"Table",Tab:Qi,persistentOnly:!0},{tab:"policies",title:"Policies",Tab:ci,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:Xr,adminOnly:!0},{tab:"ledgers",title:"Ledgers",Tab:Ta,persistentOnly:!0}],ld=e=>({takenAt:performance.now(),total:{rateIn:e.msgRateIn,rateOut:e.msgRateOut,throughputIn:e.msgThroughputIn,throughputOut:e.msgThroughputOut,messagesIn:e.msgInCounter,messagesOut:e.msgOutCounter,bytesIn:e.
bytesInCounter,bytesOut:e.bytesOutCounter,backlog:Object.values(e.subscriptions).reduce((t,n)=>t+n.msgBacklog,0)}});async function ud(e){let t=te(e),n=h(`admin/v2/${R(t)}/partitions`),{partitions:o}=await(t===e?n:n.catch(()=>({partitions:0}))),s=Array.from({length:o},(l,p)=>`${t}-partition-${p}`),r=o>0&&t===e,i=await h(`admin/v2/${R(e)}/${r?"partitioned-stats?perPartition=false":"stats"}`),c=En(e);return c.add(Date.now(),new Map([[0,ld(i)]])),{stats:i,samples:c.samples,all:s,parts:r?s:[e]}}function pd(e){
return e.lastOffloadFailureTimeStamp>e.lastOffloadSuccessTimeStamp?v("warn","Offloading fails"):e.storageClass==="object"?"Storage class object":e.offloadedStorageSize>0&&`${P(e.offloadedStorageSize)} offloaded`}function dd({stats:e,sample:t}){let n=e.oldestBacklogMessageAgeSeconds;return a`
    <div class="tiles">
      <${W} label="Rate in" value="${U(t.rateIn)}/s" about="${P(t.throughputIn)}/s" />
      <${W} label="Rate out" value="${U(t.rateOut)}/s" about="${P(t.throughputOut)}/s" />
      <${W} label="Backlog" value=${b(t.backlog)} about=${n>0&&`oldest ${H(n*1e3)} ago`} />
      <${W} label="Storage" value=${P(e.storageSize??0)} about=${pd(e)} />
      ${Object.entries(e.replication).map(([o,s])=>a`
        <${W} label="Replication backlog to ${o}" value=${b(s.replicationBacklog??0)} about=${s.connected?"Connected":v("bad","Disconnected")} />`)}
    </div>`}function xa({caller:e,query:t}){let n=V(t.get("name")??""),o=n?.full??t.get("name")??"",{star:s}=yo(e),[r,i]=k(ne),c=y(()=>ud(o),[o],r),l=c.data?.parts.length??0;re(()=>i(Math.max(ne,l*td)),[l]);let p=e.isOperator||e.tenants.includes(n?.tenant??""),u=cd.filter(w=>(p||!w.adminOnly)&&(n?.domain==="persistent"||!w.persistentOnly)),m=u.find(w=>w.tab===t.get("tab"))??u[0],{stats:f,samples:d=[],all:$=[],parts:_=[]}=c.data??{},g={topic:o,parts:_,stats:f,query:t,isAdmin:p,reload:c.reload},E=I(
w=>location.hash=N("topic",{name:w,tab:m.tab})),O=n&&`${n.tenant}/${n.namespace}`;return a`
    <${K} title=${a`<bdi>${n?.local??o}</bdi>`}
      about=${O&&a`${n?.domain} topic in <a href=${N("namespace",{name:O})}>${O}</a>`}>
      ${n&&s($.length?te(o):o)}
      ${$.length>0&&a`
        <select aria-label="Partition" value=${o} onChange=${E}>
          <option value=${te(o)}>All ${C($.length,"partition")}</option>
          ${$.map((w,M)=>a`<option value=${w}>Partition ${M}</option>`)}
        </select>`}
      ${f&&/-DLQ$|dead/i.test(te(n?.local??""))&&a`<${Bn} ...${g} />`}
      ${f&&a`<${da} ...${g} />`}
    <//>
    <${S} of=${c} />
    ${f&&a`
      ${f.publishingHeld&&a`<${x} tone="warn">${f.publishingHeld}<//>`}
      <${dd} stats=${f} sample=${d.at(-1)} />
      <section class="panel">
        <${xe} label="Topic sections" view="topic" name=${o} shown=${m.tab}
          tabs=${u.map(w=>({...w,badge:w.count&&b(w.count(f))}))} />
        ${m.Tab===Ta&&_.length>1&&a`<${x} tone="idle">This is partition 0; choose another above.<//>`}
        <${m.Tab} ...${g} />
      </section>
      ${m.count&&a`<${On} samples=${d} />`}`}`}var Ea="admin/v3/transactions",Yo=3;async function md(){return Object.values(await h(`${Ea}/slowTransactions/0?positions=false`)).sort((t,n)=>t.openTimestamp-n.openTimestamp)}function fd({row:e,onClose:t}){let n=`${Ea}/abortTransaction/${e.txnId.slice(1,-1).replace(",","/")}`,o=()=>h(n,{method:"POST"}).then(()=>"The transaction was aborted.");return a`
    <${F} title="Abort the transaction" verb="Abort" name=${e.txnId} run=${o} onClose=${t}>
      <p>Its messages are never delivered, the messages that it acknowledged are redelivered, and its client's commit fails.</p>
    <//>`}function $d(e){let t=Object.keys({...e.producedPartitions,...e.ackedPartitions});return a`${t.slice(0,Yo).map(n=>a`<div>${le(n)}</div>`)}
    ${t.length>Yo&&a`<span class="dim">and ${b(t.length-Yo)} more</span>`}`}function Oa(){let e=y(md,[],L),{dialog:t,open:n}=B(e.reload),o=e.data,s=[{title:"Transaction",cell:r=>r.txnId},{title:"State",kind:"extra",cell:r=>v(r.status==="OPEN"?"good":"warn",r.status)},{title:"Role",kind:"name extra",cell:r=>a`<bdi>${r.owner}</bdi>`},{title:"Topics",kind:"wide extra",cell:$d},{title:"Open for",kind:"number",cell:r=>H(Date.now()-r.openTimestamp)},{title:"Times out in",kind:"number extra",cell:r=>r.
status==="OPEN"&&H(r.openTimestamp+r.timeoutAt-Date.now())},{title:"Actions",kind:"actions",cell:r=>r.status==="OPEN"&&a`<button aria-label="Abort ${r.txnId}" onClick=${()=>n(fd,{row:r})}>Abort</button>`}];return a`
    <${K} title="Transactions" about="Consumers of a topic wait at the first message of its oldest open transaction." />
    <${S} of=${e} />
    ${o&&a`
      <${j} title=${C(o.length,"open transaction")}>
        <${T} columns=${s} rows=${o} id=${r=>r.txnId} empty="No transactions are open." />
      <//>`}
    ${t}`}var hd=3e4,Zo=["auto","light","dark"],gd=[{view:"overview",title:"Overview",depth:2,Page:gi},{view:"topics",title:"Topics",depth:2,Page:di},{view:"topic",under:"topics",title:"Topic",depth:2,Page:xa},{view:"namespace",under:"topics",title:"Namespace",depth:2,Page:mi},{view:"function",under:"topics",title:"Function",depth:2,Page:mr},{view:"source",under:"topics",title:"Source",depth:2,Page:_r},{view:"sink",under:"topics",title:"Sink",depth:2,Page:yr},{view:"subscriptions",title:"Subscriptions",depth:2,
Page:pn},{view:"sql",title:"SQL",depth:2,Page:xi},{view:"transactions",title:"Transactions",depth:0,Page:Oa},{view:"regions",title:"Regions",depth:1,Page:ki},{view:"tenants",title:"Tenants",depth:1,Page:Di},{view:"tenant",under:"tenants",title:"Tenant",depth:1,Page:Hi},{view:"nodes",title:"Nodes",depth:0,Page:fi}];function jn(e,t,n=gt){ge(()=>(n.addEventListener(e,t),()=>n.removeEventListener(e,t)),[])}function bd(){let[e,t]=k(!1);jn("offline",()=>t(!0)),jn("online",()=>t(!1));let n=y(()=>h("ui/\
api/build"),[e],e?1e3:hd).data,o=Y(n);return o.current??=n,e?a`<${x} tone="bad">
      The server is not responding. This page reconnects automatically; if the node stays down, open another node's console.
    <//>`:n&&n!==o.current&&a`<${x} tone="warn">
    The server version has changed. <button onClick=${()=>location.reload()}>Reload the page</button>
  <//>`}function _d(){let[e,t]=k(document.documentElement.dataset.theme||"auto");return a`<button class="quiet" onClick=${()=>{let o=Zo[(Zo.indexOf(e)+1)%Zo.length];Qe.set("theme",document.documentElement.dataset.theme=o),t(o)}}>Theme: ${e}</button>`}function yd(e){let t=e.target.closest("input, select, textarea, dialog");if(e.key!=="/"||t||e.ctrlKey||e.metaKey)return;e.preventDefault();let n=document.querySelector("input[type=search]");n?n.focus():location.hash=N("topics")}function Ca(e,t){let n=e.
isOperator?[""]:[...e.tenants,...e.namespaces];return{scopes:n,scope:n.includes(t)?t:n.at(0)}}function wd({caller:e,logOut:t}){let{view:n,query:o}=Ks(),[s,r]=k(Z.get("scope")),{scopes:i,scope:c}=Ca(e,s),l=c===""?0:c?.split("/").length??2,p=gd.filter(_=>_.depth>=l&&(c!==void 0||/^(topic|sql)/.test(_.view))),u=p.find(_=>_.view===n)??p[0],m=Y(null),f=o.get("name");jn("keydown",yd,document),re(()=>{document.title=`${f??u.title} \xB7 ${e.region} \xB7 Meridian`,m.current?.focus({preventScroll:!0}),scrollTo(
0,0)},[u,f]);let d=I(_=>{Z.set("scope",_),r(_)}),$=_=>a`<a href=${N(_.view)} aria-current=${_.view===(u.under??u.view)?"page":void 0}>${_.title}</a>`;return a`
    <header class="top">
      <a class="brand" href=${N("overview")}><img src="icon.svg" alt="" />Meridian <span class="tag">${e.region}</span></a>
      <nav aria-label="Views">${p.filter(_=>!_.under).map($)}</nav>
      <div class="tools">
        ${i.length>1&&a`
          <select aria-label="Tenant or namespace" value=${c} onChange=${d}>
            ${i.map(_=>a`<option value=${_}>${_}</option>`)}
          </select>`}
        <${_d} />
        ${e.role!==null&&a`<button class="quiet" onClick=${t}>Log out <bdi class="extra">${e.role}</bdi></button>`}
      </div>
    </header>
    <main ref=${m} tabindex="-1"><${u.Page} key="${c} ${f}" caller=${e} scope=${c} query=${o} /></main>`}async function Sd(){let[e]=await Promise.all([h(`${ie}/caller`),nn()]),{scope:t}=Ca(e,Z.get("scope"));return t!==void 0&&Se(t,"").catch(()=>{}),e}function kd({logOut:e}){let t=y(Sd,[]);return t.data?a`<${wd} caller=${t.data} logOut=${e} />`:a`<main><${S} of=${t} /></main>`}function vd(){let[e,t]=k(on()?"":null);return jn("expired",({detail:o})=>{let s=ft()||Z.get("usesSignOn")?"Log in again":
"Enter a new token",r=Ke()&&`Your session has ended: ${o}. ${s} to continue.`;t(i=>i??r)}),a`
    <div class="banner"><${bd} /></div>
    ${e===null?a`<${kd} logOut=${()=>{Zt(),t("")}} />`:a`<${Sr} prompt=${e} onDone=${()=>t(null)} />`}
    <${qi} />`}document.documentElement.dataset.theme=Qe.get("theme");fs(a`<${vd} />`,document.body);
