// Generated from console/src by `npm run bundle`. Holds preact 11.3.0 (MIT) and htm 3.1.1 (Apache-2.0): see LICENSES.txt.
var j,jo,jr,Me,Nn,At,Vo,Nt,Wo,Ln,Pn,Vr,rt=Symbol.for("pv"),It={},Rt=[],Wr=/^m(i|n|o|s|text|space)$/,Ho=Array.isArray,An=Rt.slice,De=Object.assign;function Re(e){e&&e.parentNode&&e.remove()}function zo(e,t,n){var o,s,i,r={},a=arguments.length;for(i in t)i=="key"?o=t[i]:i=="ref"&&typeof e!="function"?s=t[i]:r[i]=t[i];return a>2&&(r.children=a>3?An.call(arguments,2):n),it(e,r,o,s,null)}function it(e,t,n,o,s){var i={type:e,props:t,key:n,ref:o,__k:null,__:null,__b:0,__e:null,__c:null,constructor:rt,__v:s||++jo,__i:-1,__u:0};return!s&&j.vnode&&j.vnode(i),i}function Dt(e){return e.children}function Pt(e,t){this.props=e,this.context=t,this.__g=0}function Be(e,t){if(t!=null){for(var n;t<e.__k.length;t++)if((n=e.__k[t])&&n.__e)return n.__e;if(typeof e.type!="function"||e.props.__P)return null}return e.__&&Be(e.__,e.__i+1)}function Fo(e){(8&e.__g||(e.__g|=8,Me.push(e),At++))&&Nn==j.debounceRendering||((Nn=j.debounceRendering)||queueMicrotask)(Go)}function Go(){try{for(var e,t,n,o,s,i,r,a=1;Me.length;)if(j.__k&&j.__k(),Me.length>a&&Me.sort(Vo),e=Me.shift(),
a=Me.length,e&&8&e.__g&&(s=e.__P)&&(o=(t=e.__v).__e,i=[],r=[],(n=De({constructor:rt},t)).__v=t.__v+1,j.vnode&&j.vnode(n),In(s,n,t,e.__n,s.namespaceURI,32&t.__u?[o]:null,i,o||Be(t),32&t.__u,r),n.__v=t.__v,n.__.__k[n.__i]=n,Jo(i,n,r),t.__=t.__e=null,n.__e!=o))for(;(n=n.__)&&n.__c&&!n.props.__P;)n.__e=null,n.__k.some(function(l){return l&&(n.__e=l.__e)})}finally{(At=Me.length)&&(Nn||queueMicrotask)(Go)}}function Qo(e,t,n,o,s,i,r,a,l,p,u){var d,f,m,$,_,h,C,k=o.__k||Rt;for(Ho(t)||(t=[t]),l=Hr(n,t,k,l,
h=t.length),d=0;d<h;d++)(m=n.__k[d])!=null&&(f=~m.__i&&k[m.__i]||It,m.__i=d,C=In(e,m,f,s,i,r,a,l,p,u),$=m.__e,(f.ref!=m.ref||8&f.__u)&&(f.ref&&Rn(f.ref,null,m,f),m.ref&&u.push(m.ref,m.__c||$,m)),_=_||$,!(4&m.__u)||m.__v&&l&&l==f.__e&&typeof m.type=="function"?typeof m.type=="function"&&C!==void 0?l=C:$&&(l=$.nextSibling):l=Ko(m,l,e,!f.__v),f.__&&(f.__=f.__e=null),m.__u&=-21);return n.__e=_,l}function Hr(e,t,n,o,s){var i,r,a,l,p,u,d,f,m,$=n.length,_=$,h=0,C=0,k=e.__k=Array(s);for(i=0;i<s;i++)(r=t[i])!=
null&&typeof r!="boolean"&&typeof r!="function"?(typeof r!="object"||r.constructor===String?r=k[i]=it(null,r):Ho(r)?r=k[i]=it(Dt,{children:r}):r.constructor===rt&&r.__b?r=k[i]=it(r.type,r.props,r.key,r.ref,r.__v):k[i]=r,l=i+h,r.__=e,r.__b=e.__b+1,a=null,~(p=r.__i=zr(r,n,l,_))&&(_--,(a=n[p])&&(a.__u|=2)),a&&a.__v?(r.__u|=16,p==l-1?h--:p==l+1?h++:p!=l&&(p>l?h--:h++,C=1)):(~p||(s>$?h--:s<$&&h++),typeof r.type!="function"&&(r.__u|=4))):k[i]=null;if(C){for(u=[],d=[],i=0;i<s;i++)if((r=k[i])&&16&r.__u){
for(h=0,f=u.length;h<f;)u[m=h+f>>1]<r.__i?h=m+1:f=m;u[h]=r.__i,d[i]=h+1}for(h=u.length;i--;)d[i]&&(d[i]==h?h--:k[i].__u|=4)}if(_)for(i=0;i<$;i++)!(a=n[i])||2&a.__u||(a.__e==o&&(o=Be(a)),Dn(a,a));return o}function Ko(e,t,n,o){var s,i,r,a,l;if(typeof e.type=="function"){if(e.props.__P)return t;if(s=e.__k)for(i=0;i<s.length;i++)(r=s[i])&&(r.__=e,t=Ko(r,t,n,!1));return t}for(t&&!t.parentNode&&(t=Be(e))&&!t.parentNode&&(t=null),a=e.__e,l=t;l&&l.nodeType==8;)l=l.nextSibling;for(a!=l&&(!o&&n.moveBefore&&
a.parentNode?n.moveBefore(a,t):n.insertBefore(a,t||null)),t=a;(t=t&&t.nextSibling)&&t.nodeType==8&&!t.data.startsWith("$s"););return t}function zr(e,t,n,o){var s,i=e.key,r=e.type,a=t[n],l=a&&!(2&a.__u);if(a===null&&i==null||l&&i==a.key&&r==a.type)return n;if(o>(l?1:0)){for(s=n-1;s>=0;s--)if((a=t[s])&&!(2&a.__u)&&i==a.key&&r==a.type)return s;for(s=n+1;s<t.length;s++)if((a=t[s])&&!(2&a.__u)&&i==a.key&&r==a.type)return s}return-1}function qo(e,t,n){n==null&&(n=""),t[0]=="-"?e.setProperty(t,n):e[t]=n}function Ct(e,t,n,o,s){var i,r;if(t=="style")if(typeof n=="string")e.style.cssText=n;else{if(typeof o=="string"&&(e.style.cssText=o=""),
o)for(t in o)n&&t in n||qo(e.style,t);if(n)for(t in n)o&&n[t]===o[t]||qo(e.style,t,n[t])}else if(t[0]=="o"&&t[1]=="n")typeof n!="function"&&(n=null),(e.__e||(e.__e={}))[t]=n,n&&typeof o=="function"||(r=Pn[t]||(Pn[t]=Gr(t)),(e.__a||(e.__a={}))[t]=Ln,i=t!=(t=t.replace(Wo,"$1")),(t=t.slice(2))[0]<"a"&&(t=t.toLowerCase()),n?e.addEventListener(t,r,i):e.removeEventListener(t,r,i));else{if(s=="http://www.w3.org/2000/svg")t=t.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(t!="width"&&t!="heigh\
t"&&t!="href"&&t!="list"&&t!="form"&&t!="tabIndex"&&t!="download"&&t!="rowSpan"&&t!="colSpan"&&t!="role"&&t!="popover"&&t in e)try{return void(e[t]=n??"")}catch{}if(typeof n=="function")return;n==null||n===!1&&t[4]!="-"?e.removeAttribute(t):e.setAttribute(t,t=="popover"&&n==1?"":n)}}function Gr(e){return function(t){var n=this.__e;if(n){if(n=n[e],t[Nt]==null)t[Nt]=Ln++;else if(t[Nt]<this.__a[e])return;return n(j.event?j.event(t):t)}}}function In(e,t,n,o,s,i,r,a,l,p){var u,d,f,m,$,_,h,C,k,y,M,ye,
Te,te,be,Bo,Oe,Ie,xe=t.type;if(t.constructor!==rt)return null;128&n.__u&&(l=32&n.__u,u=n.__c.__z)&&(t.__u|=l,d=i=[],u.nodeType==8?a=Lt(u,i):i.push(u),a=i[0]||a),(u=j.__b)&&u(t);e:if(typeof xe=="function"){f=r.length;try{if(C=t.props,k=(u=xe.prototype)&&u.render,y=(u=xe.contextType)&&o[u.__c],M=u?y?y.props.value:u.__:o,(m=n.__c)?(t.__c=m,2&m.__g&&(m.__g|=1)):(k?t.__c=m=new xe(C,M):(t.__c=m=new Pt(C,M),m.constructor=xe,m.render=Kr),y&&y.sub(m),m.state||(m.state={}),m.__n=o,m.__g|=8,m.__h=[],m.__k=
[]),k&&(m.__s||(m.__s=m.state),xe.getDerivedStateFromProps&&(m.__s==m.state&&(m.__s=De({},m.__s)),De(m.__s,xe.getDerivedStateFromProps(C,m.__s)))),$=m.props,_=m.state,m.__v=t,n.__c){if(C!==$&&k&&!xe.getDerivedStateFromProps&&m.componentWillReceiveProps&&m.componentWillReceiveProps(C,M),t.__v==n.__v&&!(8&m.__g)||!(4&m.__g)&&m.shouldComponentUpdate&&m.shouldComponentUpdate(C,m.__s,M)===!1){t.__v!=n.__v&&(m.props=C,m.state=m.__s,m.__g&=-9),t.__e=n.__e,t.__k=n.__k,t.__k.some(function(fe){fe&&(fe.__=
t)}),Rt.push.apply(m.__h,m.__k),m.__k=[],m.__h.length&&r.push(m),a=Be(n);break e}m.componentWillUpdate&&m.componentWillUpdate(C,m.__s,M),k&&m.componentDidUpdate&&m.__h.push(function(){m.componentDidUpdate($,_,h)})}else k&&!xe.getDerivedStateFromProps&&m.componentWillMount&&m.componentWillMount(),k&&m.componentDidMount&&m.__h.push(m.componentDidMount);m.context=M,m.props=C,m.__P=e,m.__g&=-5,ye=j.__r,Te=k?1:25;do m.__g&=-9,ye&&ye(t),u=m.render(m.props,m.state=m.__s,m.context);while(8&m.__g&&--Te);
k&&(Rt.push.apply(m.__h,m.__k),m.__k=[]),m.state=m.__s,m.getChildContext&&(o=De({},o,m.getChildContext())),k&&n.__c&&m.getSnapshotBeforeUpdate&&(h=m.getSnapshotBeforeUpdate($,_)),te=u&&u.type===Dt&&u.key==null?u.props.children:u,C.__P&&(u=a,s=(e=C.__P).namespaceURI,l=i=null,n.props&&n.props.__P!=e&&(n.__k.some(function(fe){fe&&Dn(fe,fe)}),n.__k=null),a=n.__k&&Be(n,0)),a=Qo(e,te,t,n,o,s,i,r,a,l,p),C.__P&&(t.__e=null,a=u),t.__u&=-161,d&&d.some(Re),m.__h.length&&r.push(m),1&m.__g&&(m.__g&=-4)}catch(fe){
if(r.length=f,t.__v=null,l||i)if(fe&&fe.then){if(t.__u|=128|l,i){for(~(Oe=i.indexOf(a||void 0))||(Oe=i.length);(Ie=i[Oe-1])&&Ie.nodeType==8;)Oe--;for(;Oe<i.length;Oe++)if(Ie=i[Oe])if(i[Oe]=null,be){if(Ie==Bo)break}else{if(Ie.nodeType!=8)break;Ie.data.startsWith("$s")&&(Bo=Lt(be=Ie))}}if(!be){for(;a&&a.nodeType==8&&a.nextSibling;)a=a.nextSibling;be=a}(u=Lt(be=t.__c.__z||(t.__c.__z=be)))?(t.__e=be,a=u):t.__e=a,a=a&&a.nextSibling}else i&&i.some(Re);else t.__e=n.__e;t.__k||(t.__k=n.__k||[]),t.__k.some(
function(Uo){Uo&&(Uo.__=t)}),fe&&fe.then||Xo(t),(u=n.__c)&&u.__v!=t&&((t.__c=u).__v=t),j.__e(fe,t,n)}}else a=t.__e=Qr(n.__e,t,n,o,s,i,r,l,p,e);return(u=j.diffed)&&u(t),a}function Lt(e,t){if(e&&e.nodeType==8&&e.data.startsWith("$s"))for(var n=1;e=e.nextSibling;){if(e.nodeType==8){if(e.data.startsWith("$s"))n++;else if(e.data.startsWith("/$s")&&!--n)return e}t&&t.push(e)}}function Xo(e){e&&(e.__c&&(e.__c.__g|=4),e.__k&&e.__k.some(Xo))}function Jo(e,t,n){for(var o=0;o<n.length;)Rn(n[o++],n[o++],n[o++]);
j.__c&&j.__c(t,e),e.some(function(s){try{e=s.__h,s.__h=[],e.some(function(i){i.call(s)})}catch(i){j.__e(i,s.__v)}})}function Qr(e,t,n,o,s,i,r,a,l,p){var u,d,f,m,$,_,h,C,k=n.props||It,y=t.props,M=t.type;if(M=="svg"?s="http://www.w3.org/2000/svg":M=="math"?s="http://www.w3.org/1998/Math/MathML":s||(s="http://www.w3.org/1999/xhtml"),i){for(u=0;u<i.length;u++)if(($=i[u])&&(M?$.localName==M:$.nodeType==3)){e=$,i[u]=null;break}}if(!e){if(C=p.ownerDocument||document,!M)return C.createTextNode(y);e=C.createElementNS(
s,M,y.is?y:p),a&&(j.__m&&j.__m(t,i),a=!1),i=null}if(M){if(p=M=="template"&&e.content||e,i=M=="textarea"&&y.defaultValue!=null?null:i&&An.call(p.childNodes),!a&&i)for(k={},u=0;u<e.attributes.length;u++)k[($=e.attributes[u]).name]=$.value;for(u in k)$=k[u],u=="dangerouslySetInnerHTML"?f=$:u=="children"||u in y||u=="value"&&"defaultValue"in y||u=="checked"&&"defaultChecked"in y||Ct(e,u,null,$,s);for(u in y)$=y[u],u=="children"?m=$:u=="dangerouslySetInnerHTML"?d=$:u=="value"?_=$:u=="checked"?h=$:a&&
typeof $!="function"||k[u]===$||Ct(e,u,$,k[u],s);d?(a||f&&(d.__html==f.__html||d.__html==e.innerHTML)||(e.innerHTML=d.__html),t.__k=[]):(f&&(e.textContent=""),(M=="foreignObject"||s=="http://www.w3.org/1998/Math/MathML"&&Wr.test(M))&&(s="http://www.w3.org/1999/xhtml"),Qo(p,m,t,n,o,s,i,r,i?i[0]:n.__k&&Be(n,0),a,l),i&&i.some(Re)),a&&M!="textarea"||(u="value",M=="progress"&&_==null?e.removeAttribute(u):_==null||_===e[u]&&(M!="progress"||_)||Ct(e,u,_,k[u],s),u="checked",h!=null&&h!=e[u]&&Ct(e,u,h,k[u],
s))}else k===y||a&&e.data==y||(e.data=y);return e}function Rn(e,t,n,o){try{typeof e=="function"?t?t.__x=e(t)||1:o&&(o=o.__c||o.__e)&&(t=o.__x)&&(o.__x=null,typeof t=="function"?t():e(null)):e.current=t}catch(s){j.__e(s,n)}}function Dn(e,t,n){var o,s,i,r;if(j.unmount&&j.unmount(e),!(o=e.ref)||o.current&&o.current!=e.__e||Rn(o,null,t,e),o=e.__c){if(o.componentWillUnmount)try{o.componentWillUnmount()}catch(a){j.__e(a,t)}o.__P=o.__n=null}if(o=e.__k)for(r=0;r<o.length;r++)o[r]&&Dn(o[r],t,typeof e.type!=
"function"||n&&!e.props.__P);n||((o=e.__c)&&(o=o.__z)&&(s=Lt(o,i=[]))&&(o==e.__e&&i.some(Re),Re(s),Re(o)),Re(e.__e)),e.__e=e.__c=e.__=null}function Kr(e,t,n){return this.constructor(e,n)}function Yo(e,t){var n,o,s,i;j.__&&j.__(e,t),t.nodeType==9&&(t=t.documentElement),o=(n=e&&32&e.__u)?null:t.__k,t.__k=it(Dt,{children:[e]}),s=[],i=[],In(t,t.__k,o||It,It,t.namespaceURI,o?null:t.firstChild?An.call(t.childNodes):null,s,o?o.__e:t.firstChild,n,i),Jo(s,t.__k,i),t.__k.props.children=null}j={__e:function(e,t,n,o){for(var s,i,r;t=t.__;)if((s=t.__c)&&(t=s.__v)&&!(1&s.__g)){s.__g|=4;try{if((r=(i=s.constructor)&&i.getDerivedStateFromError)&&s.setState(i.getDerivedStateFromError(e)),s.componentDidCatch&&(s.componentDidCatch(e,o||{}),r=1),r&&8&s.__g)return void(s.__g|=2)}catch(a){e=a}}throw At=0,e}},jo=0,jr=function(e){return e!=null&&e.constructor===rt},Pt.prototype.setState=function(e,t){var n=this.__s;n&&n!=this.state||(n=this.__s=De({},this.state)),typeof e=="function"&&(e=e(De({},
n),this.props)),e&&(De(n,e),this.__v&&(t&&this.__k.push(t),Fo(this)))},Pt.prototype.forceUpdate=function(e){this.__v&&(this.__g|=4,e&&this.__h.push(e),Fo(this))},Pt.prototype.render=Dt,Me=[],At=0,Vo=function(e,t){return e.__v.__b-t.__v.__b},Nt=Symbol(),Wo=/(PointerCapture)$|Capture$/i,Ln=0,Pn={},Vr=0;var rs,de,Zo,Bn=Object.is,Bt=0,as=[],Ut=[],oe=j,es=oe.__r,ts=oe.diffed,ns=oe.__c,os=oe.unmount;function Ft(e){var t=rs++;oe.__h&&oe.__h(de,t,Bt||e),Bt=0;var n=de.__H||(de.__H={__:[],__h:[]});return n.__[t]||(n.__[t]={})}function v(e){return Bt=1,Xr(ls,e)}function Xr(e,t,n){var o,s=Ft(2);return s.t=e,s.__c||(s.__=[n?n(t):ls(void 0,t),function(i){var r=(s.__N||s.__)[0],a=s.t(r,i);Bn(r,a)||(s.__N=[a,s.__[1]],s.__c.setState({}))}],s.__c=de,de.__f||(de.__f=!0,de.shouldComponentUpdate=(o=de.shouldComponentUpdate,
function(i,r,a){var l=this.__H;if(!l)return!0;var p=!1,u=this.props!=i;if(l.__.some(function(f){f.__N&&(p=!0,Bn(f.__[0],f.__N[0])||(u=!0))}),o){var d=o.call(this,i,r,a);return p?d||u:d}return!p||u}))),s.__}function se(e,t){var n=Ft(3);!oe.__s&&qn(n.__H,t)&&(n.__P=!0,n.__=e,n.u=t,de.__H.__h.push(n))}function Ee(e,t){var n=Ft(4);!oe.__s&&qn(n.__H,t)&&(n.__P=!1,n.__=e,n.u=t,de.__h.push(n))}function J(e){return Bt=5,Fn(function(){return{current:e}},[])}function Fn(e,t){var n=Ft(7);return qn(n.__H,t)&&(n.__=e(),n.__H=t),n.__}function cs(e){for(var t,n=[],o=function(){try{at(t)}catch(s){e?oe.__e(s,{__:(t=t.__P)&&t.__v}):(t.__c=function(){throw s},n.push(t))}};t=Ut.shift();)o();Ut=n}function Jr(){var e;do for(cs(1);e=as.shift();){var t=e.__H;if(e.__P&&t)try{t.__h.some(at),t.__h.some(Un),t.__h=[]}catch(n){t.__h=[],oe.__e(n,e.__v)}}while(Ut.length)}oe.__k=cs,oe.__r=function(e){es&&es(e);var t=e.__c,n=t.__H;n&&(de==t?t.__h=[]:(n.__h.some(at),n.__h.some(Un)),n.__h=[],n.__.some(function(o){o.__N&&(o.__=o.__N),o.u=o.__N=void 0})),
de=t,rs=0},oe.diffed=function(e){ts&&ts(e);var t=e.__c;t&&t.__H&&(t.__H.__h.length&&is(as.push(t)),t.__H.__.some(function(n){n.u&&(n.__H=n.u)})),de=null},oe.__c=function(e,t){t.some(function(n){try{n.__h.some(at),n.__h=n.__h.filter(function(o){return!o.__||Un(o)})}catch(o){n.__h=[function(){throw o}]}}),ns&&ns(e,t)},oe.unmount=function(e){os&&os(e);var t,n,o=e.__c;o&&o.__H&&(o.__H.__.some(function(s){try{if(s.__P&&s.__c){if(n===void 0){for(n=e.__;n&&(!n.__c||!n.__c.__P);)n=n.__;n=n&&n.__c}s.__P=
n,is(Ut.push(s))}else at(s)}catch(i){t=i}}),o.__H=void 0,t&&oe.__e(t,o.__v))};var ss=typeof requestAnimationFrame=="function";function Yr(e){var t=function(){clearTimeout(n),ss&&cancelAnimationFrame(o),setTimeout(e)},n=setTimeout(t,35),o=ss&&requestAnimationFrame(t)}function is(e){e!=1&&Zo==oe.requestAnimationFrame||((Zo=oe.requestAnimationFrame)||Yr)(Jr)}function at(e){var t=e.__c;typeof t=="function"&&(e.__c=void 0,t())}function Un(e){e.__c=e.__()}function qn(e,t){return!e||e.length!=t.length||
t.some(function(n,o){return!Bn(n,e[o])})}function ls(e,t){return typeof t=="function"?t(e):t}var ct=`bigint${crypto.getRandomValues(new BigUint64Array(1))[0]}:`;function qt(e){let t=JSON.parse(e),n=e.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[-\d][\d.eE+-]*/g,o=>/^-?\d+$/.test(o)&&!Number.isSafeInteger(Number(o))?`"${ct}${o}"`:o);return n===e?t:JSON.parse(n,(o,s)=>typeof s=="string"&&s.startsWith(ct)?BigInt(s.slice(ct.length)):s)}var jt=e=>JSON.stringify(e,(t,n)=>typeof n=="bigint"?`${ct}${n}`:n).replace(new RegExp(`"${ct}(-?\\d+)"`,"g"),"$1");function us(e){let t=new Map;return{get(n){try{return t.get(n)??window[e].getItem(`meridian.${n}`)??""}catch{return""}},set(n,o){try{window[e].setItem(`meridian.${n}`,o)}catch{t.set(n,o)}}}}var ce=us("sessionStorage"),Ve=us("localStorage");var ie="admin/v2/meridian/console",Zr=2e4,ea=6e4,ta=5e3,na=1500,ut=new EventTarget,G=class extends Error{constructor(t,n){super(n),this.status=t}},le=e=>e instanceof Error?e.message:String(e);async function ps(e,{method:t="GET",body:n,timeMs:o,signal:s}){let i=AbortSignal.timeout(o??(t==="GET"?Zr:ea)),r=ce.get("token");try{let a=await fetch(`../${e}`,{method:t,headers:{"Content-Type":"application/json",...r&&{Authorization:`Bearer ${r}`}},body:n===void 0?void 0:jt(n),redirect:"manual",cache:"no-\
store",signal:s?AbortSignal.any([s,i]):i});return{status:a.status,isRedirect:a.type==="opaqueredirect",text:await a.text()}}catch{s?.throwIfAborted();let a=t==="GET"?"":" The outcome is unknown: check before you retry.";throw e.startsWith("ui/api/nodes/")||ut.dispatchEvent(new Event("offline")),new G(0,`No response from the server.${a}`)}}function ms(e,t){try{return t?qt(e):JSON.parse(e)}catch{return null}}async function g(e,t={}){let{status:n,isRedirect:o,text:s}=await ps(e,t);if(o){let{here:a,
nodes:l}=await Vt(),p=l.find(u=>u.isUp&&u.id!==a);if(p&&!e.startsWith("ui/"))return g(`ui/api/nodes/${p.id}/${e}`,t);throw new G(503,"The request was redirected: try again, or reload the page.")}let i=ms(s,t.isExact),r=n>=502&&!i?.reason;if(ut.dispatchEvent(new Event(r?"offline":"online")),n<300)return i;throw n===401&&await oa(),e.startsWith("ui/api/nodes/")&&i?.reason?.startsWith("no such path")?new G(n,"The node runs an older version: upgrade it."):new G(r?0:n,i?.reason??`The server responded\
 with HTTP ${n}.`)}async function oa(){let{status:e,text:t}=await ps(`${ie}/nodes`,{});e===401&&ut.dispatchEvent(new CustomEvent("expired",{detail:ms(t)?.reason??""}))}var lt;function Vt(){let[e,t]=[performance.now(),ce.get("token")];return(!lt||e-lt.at>na||lt.token!==t)&&(lt={at:e,token:t,nodes:g(`${ie}/nodes`)}),lt.nodes}async function Ce(e){let{here:t,nodes:n}=await Vt(),o=[],s=l=>g(`ui/api/nodes/${l}/${e}`,{timeMs:ta}).catch(p=>{o.push({node:l,reason:le(p)})}),i=n.filter(l=>l.isUp&&l.id!==t).
map(l=>l.id),r=await Promise.all([g(e),...i.map(s)]),a=new Map([t,...i].map((l,p)=>[l,r[p]]));return o.forEach(l=>a.delete(l.node)),{byNode:a,gaps:o}}var fs=function(e,t,n,o){var s;t[0]=0;for(var i=1;i<t.length;i++){var r=t[i++],a=t[i]?(t[0]|=r?1:2,n[t[i++]]):t[++i];r===3?o[0]=a:r===4?o[1]=Object.assign(o[1]||{},a):r===5?(o[1]=o[1]||{})[t[++i]]=a:r===6?o[1][t[++i]]+=a+"":r?(s=e.apply(a,fs(e,a,n,["",null])),o.push(s),a[0]?t[0]|=2:(t[i-2]=0,t[i]=s)):o.push(a)}return o},ds=new Map;function $s(e){var t=ds.get(this);return t||(t=new Map,ds.set(this,t)),(t=fs(this,t.get(e)||(t.set(e,t=(function(n){for(var o,s,i=1,r="",a="",l=[0],p=function(f){i===1&&
(f||(r=r.replace(/^\s*\n\s*|\s*\n\s*$/g,"")))?l.push(0,f,r):i===3&&(f||r)?(l.push(3,f,r),i=2):i===2&&r==="..."&&f?l.push(4,f,0):i===2&&r&&!f?l.push(5,0,!0,r):i>=5&&((r||!f&&i===5)&&(l.push(i,0,r,s),i=6),f&&(l.push(i,f,0,s),i=6)),r=""},u=0;u<n.length;u++){u&&(i===1&&p(),p(u));for(var d=0;d<n[u].length;d++)o=n[u][d],i===1?o==="<"?(p(),l=[l],i=3):r+=o:i===4?r==="--"&&o===">"?(i=1,r=""):r=o+r[0]:a?o===a?a="":r+=o:o==='"'||o==="'"?a=o:o===">"?(p(),i=1):i&&(o==="="?(i=5,s=r,r=""):o==="/"&&(i<5||n[u][d+
1]===">")?(p(),i===3&&(l=l[0]),i=l,(l=l[0]).push(2,0,i),i=0):o===" "||o==="	"||o===`
`||o==="\r"?(p(),i=2):r+=o),i===3&&r==="!--"&&(i=4,l=l[0])}return p(),l})(e)),t),arguments,[])).length>1?t:t[0]}var c=$s.bind(zo),R=e=>t=>e(t.currentTarget.value),re=e=>t=>{t.preventDefault(),e(new FormData(t.currentTarget))};var Y=2e3,L=5e3;function w(e,t,n){let o=JSON.stringify(t),[s,i]=v({key:o}),[r,a]=v(0),l=J(e);return l.current=e,Ee(()=>{let[p,u]=[!1,0],d=()=>{document.hidden?document.addEventListener("visibilitychange",d,{once:!0}):p||f()},f=async()=>{let m=n;try{let $=await l.current();p||i({key:o,data:$})}catch($){p||i(_=>({key:o,data:_.key===o?_.data:void 0,error:le($)})),m??=L}m&&!p&&(u=setTimeout(d,m))};return f(),()=>{p=!0,clearTimeout(u)}},[o,r,n]),{...s.key===o&&s,reload:()=>a(p=>p+1)}}function U(e){let[,t="persistent",n,o,s]=/^(?:(persistent|non-persistent):\/\/)?([^/]+)\/([^/]+)\/([^/]+)$/.exec(e)??[];return s?{domain:t,tenant:n,namespace:o,local:s,full:`${t}://${n}/${o}/${s}`}:null}function A(e){let t=U(e);if(!t)throw new Error(`\u201C${e}\u201D is not a topic name: use tenant/namespace/topic.`);let n=[t.domain,t.tenant,t.namespace,t.local];if(n.some(o=>o==="."||o===".."))throw new Error(`A browser cannot address \u201C${e}\u201D: use meridian admin topics.`);return n.map(encodeURIComponent).
join("/")}var hs=e=>e.replace("persistent://","").split("/").map(t=>`"${t.replaceAll('"','""')}"`).join("."),jn=e=>encodeURIComponent(encodeURIComponent(e).replaceAll(".","%2E")),pt=(e,t)=>`admin/v2/${A(e)}/subscription/${jn(t)}`,K=e=>e.replace(/(?<=[^/])-partition-(0|[1-9]\d*)$/,""),H=e=>e&&`/${e.split("/").map(encodeURIComponent).join("/")}`;function Wt(e){let t=[""];for(let n of e)t[0].length>6e3&&t.unshift(""),t[0]+=`${new URLSearchParams(n)}&`;return t}var Ne=(e,t)=>+(e.name>t.name)-+(e.name<
t.name);var bs=["producers","consumers","subscriptions"];function _s({distinct:e,...t}){if(!e)return t;let{topics:n,...o}=e;return{...t,...o,loaded:n}}function ys(e,t){let n={...e,slowest:(t.slowest?.[0]??0)>(e.slowest?.[0]??0)?t.slowest:e.slowest};for(let o of Object.keys(e).filter(s=>s!=="slowest"))n[o]+=t[o];return n}function ws(e){let t=e.map(_s),n=t.reduce(ys);for(let o of bs)n[o]=Math.max(...t.map(s=>s[o]));return n}function He(e){let t=e.map(_s).reduce(ys);for(let n of[...bs,"loaded"])t[n]=Math.max(0,Math.ceil(t[n]-1e-6));return t}function We(e){
let t=new Map;for(let[n,o]of e.flatMap(Object.entries))t.set(n,[...t.get(n)??[],o]);return t}function Ss(e){let t=new Map;for(let n of e.flatMap(o=>o.quotas)){let o=`${n.limit} ${n.unit}`;n.used>=(t.get(o)?.used??0)&&t.set(o,n)}return[...t.values()]}var gs=(e,t)=>({messages:e.messages+t.messages,bytes:e.bytes+t.bytes,ageMs:Math.max(e.ageMs,t.ageMs)});function ks(e){let t=We(e.map(o=>o.flows));return{links:[...We(e.map(o=>o.survey.regions))].map(([o,s])=>({...s.toSorted((i,r)=>Number(i.isWell)-Number(
r.isWell)||r.lag.messages-i.lag.messages)[0],name:o,lag:s.map(i=>i.lag).reduce(gs),laggingTopics:s.flatMap(i=>i.laggingTopics),rateFrom:(t.get(o)??[]).reduce((i,r)=>i+r[0],0),rateTo:(t.get(o)??[]).reduce((i,r)=>i+r[1],0)})),unreplicated:e.map(o=>o.survey.onlyHere.lag).reduce(gs)}}var sa=3,_e=(e,t)=>Ce(`${ie}/figures${H(e)}?${t}`),Ts=e=>new Map([...We([...e].map(t=>t.topics))].map(([t,n])=>[t,ws(n)]));async function mt(e,t){let n=Wt(t.map(s=>({topic:s}))),o=await Promise.all(n.map(s=>_e(e,s)));return{sums:Ts(o.flatMap(s=>[...s.byNode.values()])),gaps:o[0].gaps}}var vs=new Map;async function Pe(e){let t=vs.get(e);if(t&&performance.now()<t.until)return t;let n=(await g(`${ie}/topics${H(e)}?count`)).counts??{},o=Object.values(n).reduce((i,r)=>i+r,0),s={until:performance.now()+
o*sa,total:o,byNamespace:n};return vs.set(e,s),s}async function xs(e,t,n,o){let s=Ts(t.values());return[...t.size>1&&s.size?(await mt(e,[...s.keys()])).sums:s].map(([a,l])=>({name:a,sum:l})).sort((a,l)=>l.sum[n]-a.sum[n]||Ne(a,l)).slice(0,o)}async function dt(e,t=""){let n=await Ce(`${ie}/lags${H(e)}?${new URLSearchParams({search:t})}`),o=[...n.byNode.values()],{namespaces:s,hasMore:i,survey:r}=o[0];return{...ks(o),namespaces:s,hasMore:i,localNamespaces:r.onlyHere.unreplicatedNamespaces,gaps:n.gaps}}
async function Ht(){let[e,{byNode:t,gaps:n}]=await Promise.all([g("admin/v2/cluster/status"),Ce("ui/api/health")]),o=e.nodes.map(i=>({...i,health:t.get(i.id)}));return{rows:o,ledgers:i=>o.reduce((r,a)=>r+(a.health?.ledgers[i]??0),0),gaps:n}}function N(e,t={}){let n=String(new URLSearchParams(Object.entries(t).flatMap(([o,s])=>s?[[o,s]]:[])));return`#/${e}${n&&`?${n}`}`}function Vn(){let[e,...t]=location.hash.replace(/^#\/?/,"").split("?");return{view:e||"overview",query:new URLSearchParams(t.join("?"))}}function I(e){let{view:t,query:n}=Vn();location.replace(N(t,{...Object.fromEntries(n),...e}))}function Es(){let[e,t]=v(Vn);return se(()=>{let n=()=>t(Vn());return addEventListener("hashchange",n),n(),()=>removeEventListener("hashcha\
nge",n)},[]),e}function zt(e,t){let[n,o]=String(Number(Number(e).toFixed(t))).split(".");return n.replace(/\B(?=(\d{3})+$)/g,",")+(o?`.${o}`:"")}var b=e=>zt(e,0),E=(e,t,n=`${t}s`)=>`${b(e)} ${e===1?t:n}`;function D(e){if(!(e>=1e5))return zt(e,e<100?1:0);let t=Number(e.toPrecision(3)),n=Math.min(4,Math.floor(Math.log10(t)/3));return zt(t/1e3**n,2)+" KMBT"[n]}function P(e){let t=Math.min(5,Math.floor(Math.log2(Math.max(1,e))/10));return`${zt(e/1024**t,t?1:0)} ${["B","KiB","MiB","GiB","TiB","PiB"][t]}`}function V(e){
return e<1e3?`${Math.max(0,Math.round(e))} ms`:e<12e4?`${Math.floor(e/1e3)} s`:e<72e5?`${Math.floor(e/6e4)} min`:e<1728e5?`${Math.floor(e/36e5)} h`:`${Math.floor(e/864e5)} days`}var X=e=>e?Date.now()-e<1e3?"now":`${V(Date.now()-e)} ago`:"never",ue=e=>Math.abs(e)<=864e13?new Date(e).toISOString():String(e),pe=e=>ue(e-(new Date(e).getTimezoneOffset()||0)*6e4).replace("T"," ").replace("Z","");var ia=250,W=({title:e,about:t,children:n})=>c`
  <div class="heading">
    <div><h1>${e}</h1>${t&&c`<p class="dim">${t}</p>`}</div>
    <div class="tools">${n}</div>
  </div>`,Q=({title:e,tools:t,children:n})=>c`
  <section class="panel" aria-label=${e}>
    <header><h2>${e}</h2><div class="tools">${t}</div></header>
    ${n}
  </section>`,Le=({label:e,view:t,name:n,tabs:o,shown:s})=>c`
  <nav class="tabs" aria-label=${e}>
    ${o.map(({tab:i,title:r,badge:a})=>c`
      <a href=${N(t,{name:n,tab:i})} aria-current=${i===s?"page":void 0}>
        ${r} ${a&&c`<span class="tag">${a}</span>`}</a>`)}
  </nav>`,F=({label:e,value:t,about:n})=>c`
  <div class="tile"><span class="dim">${e}</span><strong>${t}</strong><span class="dim">${n}</span></div>`,T=(e,t)=>c`<span class="state ${e}">${t}</span>`,O=({tone:e,children:t})=>c`<div class="notice ${e}" role=${e==="bad"?"alert":"status"}>${t}</div>`,S=({of:{data:e,error:t}})=>c`
  ${t&&c`<${O} tone="bad">${t}${e&&" The data shown may be out of date."}<//>`}
  ${!e&&!t&&c`<p class="empty" role="status">Loading…</p>`}
  ${e?.gaps?.map(n=>c`<${O} tone="warn">Node ${n.node} is missing from these numbers. ${n.reason}<//>`)}`;function Gt(e,t,n){let o=t>0?Math.min(1,e/t):0,s=o>=.95?"bad":o>=.8?"warn":"";return c`<span class="gauge ${s}"><span class="bar"><i style=${{width:`${o*100}%`}}></i></span>${n}</span>`}function ae(e,t=!1){let{domain:n,tenant:o,namespace:s,local:i}=U(e)??{local:e},r=`${o}/${s}`;return c`
    ${n==="non-persistent"&&c`<span class="dim">non-persistent://</span>`}
    ${!t&&c`<a class="dim" href=${N("namespace",{name:r})}>${r}/</a>`}
    <a class="name" href=${N("topic",{name:e})}><bdi>${i}</bdi></a>`}var ft=e=>c`<a class="name" href=${N("namespace",{name:e})}>${e}</a>`;function Ge(e,t,n){return n?T("warn","Blocked: too many unacked"):e?T("good",E(e,"consumer")):T(t?"warn":"idle","No consumers")}function Qt(e){return e?.phase==="leaving"?T("warn",`Switching from ${e.home} to ${e.to}`):e?.home??c`<span class="dim">None (active-active)</span>`}var Kt=({total:e,topicCount:t})=>c`
  <div class="tiles">
    <${F} label="Rate in" value="${D(e.rateIn)}/s" about="${P(e.throughputIn)}/s" />
    <${F} label="Rate out" value="${D(e.rateOut)}/s" about="${P(e.throughputOut)}/s" />
    <${F} label="Backlog" value=${b(e.backlog)} about=${E(e.subscriptions,"subscription")} />
    <${F} label="Topics" value=${b(t)} about="${b(e.loaded)} loaded" />
    <${F} label="Producers" value=${b(e.producers)} />
    <${F} label="Consumers" value=${b(e.consumers)} />
    <${F} label="Storage" value=${P(e.stored)} about="in loaded topics" />
  </div>`;function $e({label:e,value:t}){let[n,o]=v(t),[s,i]=[J(0),J(t)];se(()=>{t!==i.current&&o(i.current=t)},[t]),se(()=>()=>clearTimeout(s.current),[]);let r=R(a=>{o(a),clearTimeout(s.current),s.current=setTimeout(()=>I({search:i.current=a,after:"",page:""}),ia)});return c`<input type="search" aria-label=${e} aria-keyshortcuts="/" placeholder="${e}  ( / )"
    spellcheck=${!1} maxlength="1000" value=${n} onInput=${r} />`}var $t=1e3,ra=15e3,aa=5,Qe=({topic:e,name:t})=>`${e}\0${t}`;function ca({topic:e,name:t}){let{tenant:n,namespace:o,local:s,domain:i}=U(e)??{};return[n,o,s,t,i].join("\0")}function Os(e){let t=new Map;for(let n of e){let o=ca(n),s=t.get(o);t.set(o,{...n,...s&&{loaded:n.loaded+s.loaded,backlog:n.backlog+s.backlog,unacked:n.unacked+s.unacked,rateOut:n.rateOut+s.rateOut,consumers:Math.max(n.consumers,s.consumers),isBlocked:n.isBlocked||s.isBlocked}})}return[...t].sort(([n,o],[s,i])=>i.backlog-o.backlog||
(n<s?-1:1)).map(([,n])=>n)}var Ms=(e,t)=>Ce(`${ie}/subscriptions${H(e)}?${t}`);async function Ke(e,t,n=""){let{byNode:o,gaps:s}=await Ms(e,String(new URLSearchParams({search:n,limit:`${t}`}))),i=[...o.values()],r=i.some(u=>u.hasMore),a=Os(i.flatMap(u=>u.subscriptions)),l=r&&i.length>1?a.filter(u=>u.loaded<u.partitions):[];if(l.length){let u=Wt(l.map(({topic:$,name:_})=>({topic:$,subscription:_}))),d=await Promise.all(u.map($=>Ms(e,`${$}limit=${$t}`))),f=d.flatMap($=>[...$.byNode.values()].flatMap(
_=>_.subscriptions)),m=new Set(f.map(Qe));a=Os([...a.filter($=>!m.has(Qe($))),...f]),s.push(...d.flatMap($=>$.gaps))}return{gaps:[...new Map(s.map(u=>[u.node,u])).values()],rows:a.slice(0,t),hasMore:r||a.length>t}}var Xt=class{#e=new Map;async refresh(t){let n=new Map(t.filter(i=>i.backlog).map(i=>[i.topic,i.partitions])),o=i=>this.#e.get(i)?.at??0,s=[...n.keys()].filter(i=>Date.now()-o(i)>ra);for(let i of s.sort((r,a)=>o(r)-o(a)).slice(0,aa)){let r="getEarliestTimeInBacklog=true&perPartition=fa\
lse&excludePublishers=true&excludeConsumers=true",a=async()=>g(`admin/v2/${A(i)}/${n.get(i)?"partitioned-":""}stats?${r}`),{subscriptions:l}=await a().catch(()=>({subscriptions:{}}));this.#e.set(i,{at:Date.now(),subscriptions:l})}}ageMs({topic:t,name:n,backlog:o}){let s=this.#e.get(t),i=s?.subscriptions[n]?.earliestMsgPublishTimeInBacklog??0;return s&&o&&i>0?Math.max(0,s.at-i):null}};function la(e){if(typeof e=="number"||typeof e=="bigint")return String(e);let t=String(e??"");return`"${(/^(\s*[=+\-@＝＋－＠]|[\t\r\n])/.test(t)?`'${t}`:t).replaceAll('"','""')}"`}var ua=e=>`\uFEFF${e.map(t=>`${t.map(la).join(",")}\r
`).join("")}`;function Cs(e,t){let n=URL.createObjectURL(new Blob([ua(t)],{type:"text/csv"}));Object.assign(document.createElement("a"),{href:n,download:`${e}.csv`}).click(),setTimeout(()=>URL.revokeObjectURL(n),6e4)}var ht=50;function x({columns:e,rows:t,id:n,empty:o}){let[s,i]=v(0);if(!t.length)return c`<p class="empty">${o}</p>`;let r=Math.ceil(t.length/ht)-1,a=Math.min(s,r),l=t.slice(a*ht,(a+1)*ht);return c`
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
        <span class="dim">${b(a*ht+1)}–${b(a*ht+l.length)} of ${b(t.length)}</span>
        <button disabled=${a===0} onClick=${()=>i(a-1)}>Previous</button>
        <button disabled=${a===r} onClick=${()=>i(a+1)}>Next</button>
      </footer>`}`}var we=({name:e,rows:t})=>c`<button type="button" onClick=${()=>Cs(e,t())}>Export CSV</button>`;var Hn=50,Wn=$t/Hn,pa=1e3,Ns=["backlog","consumers","unacked","rateOut"],Ps=e=>Ge(e.consumers,e.backlog,e.isBlocked),ma=(e,t)=>[{title:"Subscription",kind:"half",cell:n=>c`<bdi class="strong">${n.name}</bdi>
      <div class="phone"><p>${ae(n.topic,t)}</p>${Ps(n)}</div>`},{title:"Topic",kind:"half extra",cell:n=>ae(n.topic,t)},{title:"State",kind:"extra",cell:Ps},{title:"Backlog",kind:"number",cell:n=>c`<span class=${n.backlog?"strong":"dim"}>${b(n.backlog)}</span>`},{title:"Backlog age",kind:"number",cell:n=>{let o=e.ageMs(n);return o===null?c`<span class="dim">–</span>`:V(o)}},{title:"Unacked",kind:"number extra",cell:n=>b(n.unacked)},{title:"Out/s",kind:"number extra",cell:n=>D(n.rateOut)}];function Jt({
scope:e,query:t,isTab:n=!1}){let o=t.get("search")??"",s=Math.min(Wn,Math.max(1,Math.trunc(Number(t.get("page")))||1)),i=w(()=>Ke(e,s*Hn,o),[e,o,s],L),r=(s-1)*Hn,a=i.data?.rows.slice(r),[l]=v(()=>new Xt);w(()=>l.refresh(a??[]),[!!a],pa);let u=c`<${$e} label="Search subscriptions" value=${o} /><${we} name="subscriptions" rows=${()=>[["topic","subscription",...Ns,"backlogAgeMs"],...(a??[]).map(_=>[_.topic,_.name,...Ns.map(h=>_[h]),l.ageMs(_)])]} />`,d=o?c`No subscription or topic matches “<bdi>${o}</bdi>”.`:
"No loaded topic has a subscription.",f=i.data?.hasMore,m=a?.length?`Rows ${b(r+1)}\u2013${b(r+a.length)}. `:"",$=c`
    ${a&&c`<${x} columns=${ma(l,n)} rows=${a} id=${Qe} empty=${s>1?"No more subscriptions.":d} />`}
    <footer>
      <span class="dim">${m}${f&&s===Wn?"Search to see the others.":"Backlogs count entries, summed over partitions."}</span>
      <button disabled=${s===1} onClick=${()=>I({page:s>2?`${s-1}`:""})}>Previous</button>
      <button disabled=${!f||s===Wn} onClick=${()=>I({page:`${s+1}`})}>Next</button>
    </footer>`;return n?c`<header><div class="tools">${u}</div></header><${S} of=${i} />${$}`:c`
    <${W} title="Subscriptions" about="All subscriptions of loaded topics, largest backlog first">${u}<//>
    <${S} of=${i} />
    <section class="panel" hidden=${!a&&s===1}>${$}</section>`}var da=8,fa=500,Xe=({runtime:e})=>e==="SOURCE"?"source":e==="SINK"?"sink":"function";function Yt(e,t,...n){let o=n.find(s=>s==="."||s==="..");if(o)throw new Error(`A browser cannot address \u201C${o}\u201D: use meridian admin ${e}s.`);return[`admin/v3/${e}s${H(t)}`,...n.map(encodeURIComponent)].join("/")}var Fe=(e,...t)=>Yt("function",e,...t);async function Zt(e){let t=i=>g(`${Yt(i,e)}?details=true`),n=await Promise.allSettled([t("source"),t("sink")]),o=n.flatMap(i=>i.status==="rejected"?[i.reason]:
[]),s=o.find(i=>o.length>1||!(i instanceof G&&i.status===403));if(s)throw s;return n.flatMap(i=>i.status==="fulfilled"?i.value:[])}var Ls=e=>g(`${Fe(e)}?details=true`);function Ue(e){let t=U(e);return t?`${t.tenant}/${t.namespace}`:""}function As({inputs:e,patterns:t,subscription:n},o){let s=new Set([...e.map(K),...t.map(Ue)]),i=o.filter(({name:r,topic:a})=>r===n&&(s.has(a)||s.has(Ue(a))));return i.length?i.reduce((r,a)=>r+a.backlog,0):null}async function Is(e){let t=new Set(e.flatMap(i=>[...i.inputs,
i.output??"",i.deadLetterTopic??""])),o=[...new Set([...t,...e.flatMap(i=>i.patterns)].map(Ue).filter(Boolean))].slice(0,da).map(i=>{let r=[...t].filter(a=>Ue(a)===i).slice(0,fa);return Promise.all([Ke(i,$t),mt(i,r)])}),s=(await Promise.allSettled(o)).flatMap(i=>i.status==="fulfilled"?[i.value]:[]);return{subscriptions:s.flatMap(([{rows:i}])=>i),topics:new Map(s.flatMap(([,{sums:i}])=>[...i])),gaps:s.at(0)?.[0].gaps}}var z={autocomplete:"off",autocapitalize:"off",spellcheck:!1};function zn({title:e,onClose:t,children:n}){let o=J(null);return Ee(()=>o.current?.showModal(),[]),c`<dialog ref=${o} aria-label=${e} onClose=${t}><h2>${e}</h2>${n}</dialog>`}var Gn=e=>e.currentTarget.closest("dialog")?.close();function Z({title:e,verb:t,isReady:n=!0,isDangerous:o,repeats:s,run:i,onClose:r,children:a}){let[{isBusy:l,result:p,error:u},d]=v({}),f=J(null),m=!!p&&!s;Ee(()=>{m&&f.current?.focus()},[m]);let $=n&&!l&&!m,_=re(
async h=>{if($){d({isBusy:!0});try{let C=await i(h);C?d({result:C}):f.current?.click()}catch(C){d({error:le(C)})}}});return c`
    <${zn} title=${e} onClose=${r}>
      <form onSubmit=${_}>
        <fieldset disabled=${l} hidden=${m}>${a}</fieldset>
        ${u&&c`<${O} tone="bad">${u}<//>`}
        ${p&&c`<${O} tone="good">${p}<//>`}
        <footer>
          <button type="button" ref=${f} onClick=${Gn}>${p||l?"Close":"Cancel"}</button>
          ${!m&&c`<button class=${o?"danger":"primary"} disabled=${!$}>${l?"Working\u2026":t}</button>`}
        </footer>
      </form>
    <//>`}function B({name:e,isReady:t=!0,children:n,...o}){let[s,i]=v("");return c`
    <${Z} ...${o} isDangerous isReady=${t&&s!==""&&s.trim()===e.trim()}>
      ${n}
      <label><span>Type <code>${e}</code> to confirm</span>
        <input ...${z} value=${s} onInput=${R(i)} />
      </label>
    <//>`}function q(e){let[t,n]=v(null),o=()=>{n(null),e?.()};return{dialog:t&&c`<${t.Component} ...${t.props} onClose=${o} />`,open:(s,i)=>n({Component:s,props:i})}}var ee=({label:e,hint:t,children:n})=>c`<div class="field"><label>${e}${n}</label>${t&&c`<small class="dim">${t}</small>`}</div>`;var Qn=50,Rs=8,[$a,ha,Ds,Kn]=[124,176,28,96];function gt(e,t){let n=new Map;for(let o of e){let s=t(o);n.has(s)||n.set(s,[]),n.get(s).push(o)}return n}function Bs(e){let t=r=>[...r.inputs,r.output,r.deadLetterTopic].filter(Boolean),n=e.flatMap(r=>t(r).map(a=>({topic:a,one:r}))),o=gt(n,r=>r.topic),s=new Set(e),i=[];for(let r of s){let a=new Set([r]);for(let l of a){s.delete(l);for(let p of t(l))o.get(p)?.forEach(u=>a.add(u.one)),o.delete(p)}i.push([...a])}return i}function Us(e){let t=gt(e.toSorted(
Ne),r=>r.pipeline??""),o=[...[...t.keys()].filter(Boolean).sort().map(r=>Bs(t.get(r)??[]).flat()),...Bs(t.get("")??[])],s=[],i=0;for(let r of o)for(let a=0;a<r.length;a+=Qn){let l=r.slice(a,a+Qn);l.length>i&&(s.push([]),i=Qn),s.at(-1)?.push({pipeline:r[0].pipeline??"",functions:l,total:r.length}),i-=l.length}return s}var en=(e,t,n=+(e==="function"))=>({kind:e,name:t,column:n,x:0,y:0,width:0});function ga(e){let t=new Map,n=(o,s)=>t.get(o+s)??t.set(o+s,en(o,s)).get(o+s);return e.flatMap(({name:o,
inputs:s,patterns:i,output:r,deadLetterTopic:a})=>{let l=en("function",o),p=[...s.map(u=>n("topic",u)),...i.map(u=>n("pattern",u))];if(p.length>Rs){let u=p.splice(Rs-1);p.push(en("more",`${u.length} more inputs`))}return[...p.map(u=>({from:u,to:l})),...r?[{from:l,to:n("topic",r)}]:[],...a?[{from:l,to:n("topic",a),isDeadLetter:!0}]:[]]})}function ba(e,t){let n=gt(t,l=>l.from),o=l=>(n.get(l)??[]).map(p=>p.to),s=e.filter(l=>!t.some(p=>p.to===l)),[i,r]=[new Set,[]],a=l=>{i.has(l)||(i.add(l),o(l).forEach(
a),r.unshift(l))};[...s,...e].forEach(a),r.forEach((l,p)=>{for(let u of o(l))r.includes(u,p)&&(u.column=Math.max(u.column,l.column+1))});for(let l of s)l.column=Math.min(...o(l).map(p=>p.column))-1}function _a({from:e,to:t,isDeadLetter:n}){let o=t.column<e.column,[s,i]=o?[t,e]:[e,t],r=Array.from({length:i.column-s.column-1},(a,l)=>en("bend","",s.column+1+l));return{points:[s,...r,i],isBackward:o,isDeadLetter:n}}function Fs(e){let t=ga(e),n=[...new Set(t.flatMap(u=>[u.from,u.to]))];ba(n,t);let o=t.
map(_a),s=o.flatMap(({points:u})=>u.slice(1).map((d,f)=>({from:u[f],to:d}))),i=gt(s,u=>u.to),r=u=>i.get(u)?.reduce((d,f)=>Math.min(d,f.from.y),1/0),a=gt(new Set([...n,...s.map(u=>u.to)]),u=>u.column),[l,p]=[0,0];for(let[u,d]of[...a].sort(([f],[m])=>f-m)){let f=u%2?ha:$a,m=-Kn/2;for(let $ of d.sort((_,h)=>(r(_)??p)-(r(h)??p)))m=Math.max(m+Kn,r($)??0),Object.assign($,{x:l,y:m,width:f});p=Math.max(p,m+Kn/2),l+=f+Ds}return{boxes:n,routes:o,width:l-Ds,height:p}}var bt=(e,t)=>c`<a class="name" href=${N(Xe(t),{name:`${e}/${t.name}`})}><bdi>${t.name}</bdi></a>`,tn={function:"Function",source:"Source",sink:"Sink"},nn=({lagMessages:e=null,lagBytes:t=null})=>e!==null?b(e):t!==null?P(t):"\u2013";function Xn({running:e,stopped:t,parallelism:n,error:o}){return t>=n?["idle","Stopped"]:[e+t>=n?"good":o?"bad":"warn",`${e}/${n} running`]}var qs=({x:e,y:t,width:n})=>({left:`${e}px`,top:`${t}px`,width:`${n}px`});function ya({box:e,namespace:t,traffic:n,row:o}){let[s,
i]=Xn(o),r=nn(o.type?o:{lagMessages:As(o,n?.subscriptions??[])});return c`
    <div class="box function ${s}" style=${qs(e)} role="group" aria-label="${tn[Xe(o)]} ${o.name}" title="${o.name} (${o.type??o.runtime})">
      ${bt(t,o)}
      ${T(s,i)}
      <span class="dim">${D(o.rate)}/s · lag ${r}</span>
      ${o.failed>0&&T("warn",E(o.failed,"error"))}
      ${o.type&&!o.failed&&c`<span class="dim">${o.type} ${Xe(o)}</span>`}
    </div>`}function wa({box:e,namespace:t,traffic:n}){let{kind:o,name:s}=e,i=c`<bdi>${U(s)?.local??s}</bdi>`,r=n?.topics.get(s);return c`
    <div class="box" style=${qs(e)} title=${s}>
      ${Ue(s)!==t&&c`<span class="dim">${Ue(s)}</span>`}
      ${o==="topic"?c`<a href=${N("topic",{name:s})}>${i}</a>`:i}
      <span class="dim">${o==="pattern"?"pattern":r&&`${D(r.rateIn)}/s`}</span>
    </div>`}function Sa({points:e,isBackward:t,isDeadLetter:n}){let o=e.map(l=>({...l,y:l.y+(t?10:0)})),s=o.slice(1).map((l,p)=>{let u=o[p],d=u.x+u.width;return`H${d} C${l.x-8},${u.y} ${d},${l.y} ${l.x-6},${l.y} H${l.x}`}),[i,r]=[o[0],o[o.length-1]],a=`M${i.x+i.width},${i.y}`;return c`
    <path class=${n?"dashed":void 0} d="${a} ${s.join(" ")}" />
    <path class="head" d=${t?`${a} l6,-3 v6 z`:`M${r.x},${r.y} l-6,-3 v6 z`} />`}function js({functions:e,...t}){let{boxes:n,routes:o,width:s,height:i}=Fs(e),r=a=>a.kind==="function"?c`<${ya} ...${t} box=${a} row=${e.find(l=>l.name===a.name)} />`:c`<${wa} ...${t} box=${a} />`;return c`
    <div class="graph">
      <div style=${{width:`${s}px`,height:`${i}px`}}>
        <svg width=${s} height=${i} aria-hidden="true">${o.map(Sa)}</svg>
        ${n.sort((a,l)=>a.x-l.x||a.y-l.y).map(r)}
      </div>
    </div>`}var Vs=e=>N("namespace",{name:e,tab:"functions"}),Ws=e=>e.numUserExceptions+e.numSystemExceptions,Yn=[{title:"Instance",cell:e=>e.instanceId},{title:"State",kind:"wide",cell:({status:{running:e,error:t}})=>e?T("good","Running"):c`${T(t?"warn":"idle","Not running")}<p class="output">${t}</p>`},{title:"Worker",kind:"name extra",cell:e=>e.status.workerId}],ka=[...Yn,{title:"Processed",kind:"number",cell:e=>b(e.status.numSuccessfullyProcessed)},{title:"Errors",kind:"number",cell:e=>b(Ws(e.status))},
{title:"Restarts",kind:"number extra",cell:e=>b(e.status.numRestarts)},{title:"Mean latency",kind:"number extra",cell:e=>`${Number(e.status.averageLatency).toFixed(2)} ms`},{title:"Last message",kind:"number extra",cell:e=>X(e.status.lastInvocationTime)}],va=({instances:e})=>c`<${x} columns=${ka} rows=${e} empty="No instances." />`;function on({lines:e,levelTitle:t,empty:n}){return c`<${x} columns=${[{title:"Time",kind:"extra",cell:s=>pe(s.time)},{title:"Instance",kind:"extra",cell:s=>s.instanceId},
{title:t,cell:s=>s.level},{title:"Message",kind:"wide",cell:s=>c`<p class="output">${s.text}</p>`}]} rows=${e.toSorted((s,i)=>s.time-i.time).reverse()} empty=${n} />`}function Ta({instances:e}){let t=e.flatMap(({instanceId:n,status:o})=>{let s=(i,r)=>(r??[]).map(a=>({instanceId:n,level:i,time:a.timestampMs,text:a.exceptionString}));return[...s("function",o.latestUserExceptions),...s("system",o.latestSystemExceptions)]});return c`<${on} lines=${t} levelTitle="Source" empty="No recent errors." />`}
function xa({namespace:e,name:t}){let n=w(()=>g(Fe(e,t,"logs")),[],L);return c`<${S} of=${n} />${n.data&&c`<${on} lines=${n.data} levelTitle="Level" empty="Nothing is logged yet." />`}`}async function Ea(e,t,n){if(!n)return{};let o=Fe(e,t,"state",n);try{let{numberValue:s=null,stringValue:i=null,byteValue:r}=await g(o,{isExact:!0});return s!==null?{type:"Counter",value:String(s)}:i===null?{type:"Bytes, in Base64",value:r}:{type:"Text",value:i}}catch(s){if(s instanceof G&&s.status===404)return{};throw s}}
function Oa({namespace:e,name:t,query:n}){let o=n.get("key")??"",s=w(()=>Ea(e,t,o),[o]),i=re(l=>l.get("key")===o?s.reload():I({key:String(l.get("key"))})),{type:r,value:a}=s.data??{};return c`
    <form key=${o} class="filters" onSubmit=${i}>
      <label>Key<input name="key" ...${z} defaultValue=${o} required /></label>
      <button class="primary">Look up</button>
    </form>
    <${S} of=${s} />
    ${r&&c`<div class="details"><h3>${r}</h3><pre>${a}</pre></div>`}
    ${s.data&&!r&&c`<p class="empty" role="status">${o?"The state has no such key.":"Enter a key to see its value."}</p>`}`}function sn({path:e}){let t=w(()=>g(e),[e],L),n=Object.entries(t.data??{}).filter(([,o])=>o!==null);return c`
    <${S} of=${t} />
    <dl>${n.map(([o,s])=>c`<dt>${o}</dt><dd>${typeof s=="string"?s:JSON.stringify(s)}</dd>`)}</dl>`}var Jn=[{tab:"",title:"Instances",Tab:va},{tab:"errors",title:"Errors",Tab:Ta},{tab:"logs",title:"Logs",Tab:xa},{tab:"state",title:"State",Tab:Oa},{tab:"settings",title:"Settings",Tab:sn}],Ma=[{verb:"Start",effect:"Stopped instances continue with their backlog."},{verb:"Stop",effect:"All instances stop. New messages wait in the function's subscription."},{verb:"Restart",effect:"All instances resta\
rt, and keep their stored state."}];function Zn({path:e,name:t,verb:n,effect:o,onClose:s}){return c`<${Z} title="${n} ${t}" verb=${n} run=${async()=>{await g(`${e}/${n.toLowerCase()}`,{method:"POST"})}} onClose=${s}><p>${o}</p><//>`}function Ca({namespace:e,name:t,onClose:n}){return c`
    <${B} title="Delete the function" verb="Delete" name=${t} run=${()=>g(Fe(e,t),{method:"DELETE"}).then(()=>location.replace(Vs(e)))} onClose=${n}>
      <p>Its code and state are deleted in every region. Its input and output topics stay.</p>
    <//>`}function Na({instances:e}){let t=n=>b(e.reduce((o,s)=>o+n(s.status),0));return c`
    <div class="tiles">
      <${F} label="Running" value="${t(n=>Number(n.running))} of ${e.length}" />
      <${F} label="Received" value=${t(n=>n.numReceived)} />
      <${F} label="Processed" value=${t(n=>n.numSuccessfullyProcessed)} />
      <${F} label="Errors" value=${t(Ws)} />
    </div>`}function Pa({namespace:e,name:t,query:n}){let o=w(()=>g(Fe(e,t,"status")),[],Y),{dialog:s,open:i}=q(o.reload),r=Fe(e,t),a=o.data?.instances,l=Jn.find(p=>p.tab===n.get("tab"))??Jn[0];return c`
    <${W} title=${t} about=${c`Function in <a href=${Vs(e)}>${e}</a>`}>
      ${Ma.map(p=>c`<button disabled=${!a} onClick=${()=>i(Zn,{path:r,name:t,...p})}>${p.verb}…</button>`)}
      <button disabled=${!a} onClick=${()=>i(Ca,{namespace:e,name:t})}>Delete…</button>
    <//>
    <${S} of=${o} />
    ${a&&c`
      <${Na} instances=${a} />
      <section class="panel">
        <${Le} label="Function sections" view="function" name="${e}/${t}" tabs=${Jn} shown=${l.tab} />
        <${l.Tab} path=${r} namespace=${e} name=${t} instances=${a} query=${n} />
      </section>`}
    ${s}`}function rn({kind:e,Page:t,query:n}){let o=(n.get("name")??"").split("/");return o.length!==3||o.some(s=>/^\.{0,2}$/.test(s))?c`<${O} tone="bad">“${o.join("/")}” is not a ${e} name: use tenant/namespace/${e}.<//>`:c`<${t} kind=${e} namespace="${o[0]}/${o[1]}" name=${o[2]} query=${n} />`}var Hs=({query:e})=>c`<${rn} kind="function" Page=${Pa} query=${e} />`;async function La(e){try{let[t,n]=await Promise.all([Ls(e),Zt(e).catch(()=>[])]);return{rows:[...t,...n.filter(o=>o.pipeline)]}}catch(t){if(t instanceof G&&t.status===501)return{};throw t}}function Aa({name:e,pipeline:t,inputs:n,patterns:o,output:s},i){let r=[...n,...o,s].map(a=>a?.split("/").at(-1));return[e,t,...r].some(a=>a?.toLowerCase().includes(i.trim().toLowerCase()))}function eo(e,t){let{error:n,lastError:o,running:s,stopped:i,parallelism:r}=t,a=n&&s+i<r;return!a&&!o?null:c`
    <${O} tone=${a?"bad":"warn"}>
      <p class="clamped">${bt(e,t)}${a?` is not running: ${n}`:`, latest error: ${o}`}</p>
    <//>`}function Ia({namespace:e,graphs:t}){let n=t.flatMap(i=>i.functions),o=w(()=>Is(n),n.map(i=>i.name),Y).data,s=t.map(({pipeline:i,functions:r,total:a},l)=>c`
    ${i!==t[l-1]?.pipeline&&c`<h2 class="pipeline">${i?c`Pipeline <bdi>${i}</bdi>`:"Without a pipeline"}</h2>`}
    ${r.length<a&&c`<${O} tone="idle">This page shows ${r.length} of the graph's ${E(a,"function")}.<//>`}
    <${js} namespace=${e} functions=${r} traffic=${o} />
    ${r.map(p=>eo(e,p))}`);return c`<${S} of=${{data:o??{}}} />${s}`}function zs({namespace:e,query:t}){let n=w(()=>La(e),[e],L),o=t.get("search")??"";if(!n.data)return c`<${S} of=${n} />`;if(!n.data.rows)return c`<p class="empty">Functions need a worker, and none is connected.
      ${" "}Install <code>meridian-worker</code> beside <code>meridian</code>, and start the server with <code>--worker</code>.</p>`;let s=n.data.rows.filter(l=>Aa(l,o)),i=Us(s),r=Math.max(1,Math.min(parseInt(t.get("page")??"")||1,i.length)),a=o?"No function matches.":c`No functions yet. Deploy one with <code>meridian admin functions create</code>.`;return c`
    <header>
      <div class="tools"><${$e} label="Search functions" value=${o} /></div>
      <span class="dim">${E(s.length,s.some(l=>l.type)?"step":"function")}. Dashed arrows lead to dead-letter topics.</span>
    </header>
    <${S} of=${n} />
    ${s.length?c`<${Ia} namespace=${e} graphs=${i[r-1]} />`:c`<p class="empty">${a}</p>`}
    ${i.length>1&&c`
      <footer>
        <span class="dim">Page ${r} of ${i.length}</span>
        <button disabled=${r===1} onClick=${()=>I({page:`${r-1}`})}>Previous</button>
        <button disabled=${r===i.length} onClick=${()=>I({page:`${r+1}`})}>Next</button>
      </footer>`}`}function Ra({output:e,inputs:t,patterns:n}){let o=[...(e?[e]:t).map(s=>ae(s,!0)),...n];return c`${o[0]}${o.length>1&&` and ${b(o.length-1)} more`}`}function Gs({namespace:e}){let t=w(()=>Zt(e),[e],Y),n=t.data?.toSorted(Ne),o=[{title:"Connector",kind:"wide",cell:i=>bt(e,i)},{title:"Type",kind:"extra",cell:i=>`${i.type} ${Xe(i)}`},{title:"Topic",kind:"name extra",cell:Ra},{title:"State",cell:i=>T(...Xn(i))},{title:"Messages/s",kind:"number extra",cell:i=>D(i.rate)},{title:"Lag",kind:"number",cell:nn},
{title:"Errors",kind:"number",cell:i=>b(i.failed)}],s=c`No connectors yet. Deploy one with <code>meridian admin sources create</code> or <code>sinks create</code>.`;return c`
    <${S} of=${t} />
    ${n&&c`<${x} columns=${o} rows=${n} empty=${s} />`}
    ${n?.map(i=>eo(e,i))}`}var Qs=({status:e})=>e.numWritten??e.numWrittenToSink,Da=[...Yn,{title:"Activity",kind:"name extra",cell:e=>e.status.activity},{title:"Written",kind:"number",cell:e=>b(Qs(e))},{title:"Lag",kind:"number",cell:e=>nn(e.status)},{title:"Restarts",kind:"number extra",cell:e=>b(e.status.numRestarts)},{title:"Last message",kind:"number extra",cell:e=>X(e.status.lastReceivedTime)}],Ba=({instances:e})=>c`<${x} columns=${Da} rows=${e} empty="No instances." />`;function Ua({kind:e,
instances:t}){let n=t.flatMap(({instanceId:o,status:s})=>[tn[e],"System"].flatMap(i=>(s[`latest${i}Exceptions`]??[]).map(a=>({instanceId:o,level:i,time:a.timestampMs,text:a.exceptionString}))));return c`<${on} lines=${n} levelTitle="Origin" empty="No recent errors." />`}var Ks=({path:e})=>c`<${sn} path="${e}/positions" />`,Fa=[{tab:"",title:"Instances",Tab:Ba},{tab:"errors",title:"Errors",Tab:Ua},{tab:"positions",title:"Positions",Tab:Ks},{tab:"settings",title:"Settings",Tab:sn}],qa=[{verb:"Star\
t",effect:"Stopped instances continue from their positions."},{verb:"Stop",effect:"All instances stop. Unread data accumulates, and a webhook refuses requests."},{verb:"Restart",effect:"All instances reconnect, and continue from their positions."}];function ja({kind:e,path:t,name:n,list:o,onClose:s}){return c`
    <${B} title="Delete the ${e}" verb="Delete" name=${n} run=${()=>g(t,{method:"DELETE"}).then(()=>location.replace(o))} onClose=${s}>
      <p>Its settings and positions are deleted in every region. Its topics stay.</p>
    <//>`}function Va({instances:e,guarantee:t}){let n=o=>b(e.reduce((s,i)=>s+o(i),0));return c`
    <div class="tiles">
      <${F} label="Running" value="${n(o=>Number(o.status.running))} of ${e.length}" />
      <${F} label="Written" value=${n(Qs)} />
      <${F} label="Dead letters" value=${n(o=>o.status.numDeadLetters)} />
      <${F} label="Guarantee" value=${t==="EFFECTIVELY_ONCE"?"Exactly once":"At least once"} />
    </div>`}function Xs({kind:e,namespace:t,name:n,query:o}){let[s,i]=[Yt(e,t,n),N("namespace",{name:t,tab:"connectors"})],r=w(()=>g(`${s}/status`),[s],Y),{dialog:a,open:l}=q(r.reload),p=Fa.filter(d=>e==="source"||d.Tab!==Ks),u=p.find(d=>d.tab===o.get("tab"))??p[0];return c`
    <${W} title=${n} about=${c`${tn[e]} in <a href=${i}>${t}</a>`}>
      ${qa.map(d=>c`<button disabled=${!r.data} onClick=${()=>l(Zn,{path:s,name:n,...d})}>${d.verb}…</button>`)}
      <button disabled=${!r.data} onClick=${()=>l(ja,{kind:e,path:s,name:n,list:i})}>Delete…</button>
    <//>
    <${S} of=${r} />
    ${r.data&&c`
      <${Va} ...${r.data} />
      <section class="panel">
        <${Le} label="Connector sections" view=${e} name="${t}/${n}" tabs=${p} shown=${u.tab} />
        <${u.Tab} kind=${e} path=${s} instances=${r.data.instances} />
      </section>`}
    ${a}`}var Js=({query:e})=>c`<${rn} kind="source" Page=${Xs} query=${e} />`,Ys=({query:e})=>c`<${rn} kind="sink" Page=${Xs} query=${e} />`;var Wa=e=>e.replace(/[\s"']/g,"").replace(/^(authorization:)?(bearer|token:)/i,"");function Zs({prompt:e,onDone:t}){let[n,o]=v(""),s=J(null);Ee(()=>s.current?.focus(),[]);let i=re(async r=>{let a=Wa(String(r.get("token")));if(!/^[!-~]{1,32768}$/.test(a))return o("This is not a token: paste the whole token and nothing else.");ce.set("token",a),await g(`${ie}/nodes`).then(t,l=>{ce.set("token",""),o(`The token was not accepted: ${le(l)}`)})});return c`
    <main class="login">
      <form class="panel" onSubmit=${i}>
        <h1 class="brand"><img src="icon.svg" alt="" />Meridian</h1>
        ${(n||e)&&c`<${O} tone=${n?"bad":"warn"}>${n||e}<//>`}
        <label>Token<input ref=${s} name="token" type="password" autocomplete="off" required /></label>
        <button class="primary">Log in</button>
        <p class="dim">You get the permissions of the token's role. An administrator creates tokens with <code>meridian token create</code>.</p>
        ${!isSecureContext&&c`<${O} tone="warn">This connection is not encrypted: the token is sent in plaintext.<//>`}
      </form>
    </main>`}async function he({protocol:e,namespace:t},n,o={},s="GET"){let i=n.find(a=>a==="."||a==="..");if(i)throw new Error(`A browser cannot address \u201C${i}\u201D: use meridian admin ${e}.`);let r=n.map(a=>`/${encodeURIComponent(a)}`).join("");return g(`admin/v2/meridian/${e}${H(t)}${r}?${new URLSearchParams(o)}`,{method:s})}var Ha="50",ei=(e,t)=>N("namespace",{name:e.namespace,tab:e.protocol,...t}),Je=(e,t)=>c`<a class="name" href=${ei(e,{item:t})}><bdi>${t}</bdi></a>`,ne=(e,t,n="third name")=>({title:e,kind:n,cell:o=>c`<bdi>${o[t]}</bdi>`}),me=(e,t,n="")=>({title:e,kind:`number ${n}`,cell:o=>o[t]===null?"\u2013":b(o[t])}),_t=(e,t)=>Object.keys(t).filter(n=>e[n]).map(n=>t[n]).join(", ");function an({service:e,query:t,sections:n,Item:o}){let s=w(()=>he(e,[]),[e],L).data,i=n.find(a=>a.section===t.get("section"))??n[0],
r=t.get("item");return c`
    <nav class="tabs" aria-label="${e.protocol.toUpperCase()} sections">
      ${n.map(({section:a,title:l,total:p})=>c`
        <a href=${ei(e,{section:a})} aria-current=${a===i.section?"page":void 0}>
          ${l} ${p&&s&&c`<span class="tag">${b(s[p]??0)}</span>`}</a>`)}
    </nav>
    ${r?c`<${o} service=${e} name=${r} />`:c`<${i.View} service=${e} query=${t} />`}`}var Ye=({label:e,name:t,value:n="",children:o})=>c`
  <header>
    <form key=${n} class="tools" onSubmit=${re(s=>I({[t]:String(s.get("text")),after:""}))}>
      <input name="text" aria-label=${e} placeholder=${e} ...${z} defaultValue=${n} />
      <button>Show</button>
    </form>
    <div class="tools">${o}</div>
  </header>`;function Se({service:e,query:t},n,o={}){let s=t.get("after")??"";return{...w(async()=>{let r={items:[],next:s,truncated:!1};for(;!r.items.length&&r.next!==null;)r=await he(e,[n],{...o,after:r.next,limit:Ha});return r},[e,n,o,s],L),after:s}}function ke({page:e,columns:t,empty:n}){let o=e.data?.next??"",s=c`
    <footer>
      <button disabled=${!e.after} onClick=${()=>I({after:""})}>First</button>
      <button disabled=${!o} onClick=${()=>I({after:o})}>Next</button>
    </footer>`;return c`
    <${S} of=${e} />
    ${e.data?.truncated&&c`<${O} tone="warn">There are more than these.<//>`}
    ${e.data&&c`<${x} columns=${t} rows=${e.data.items} empty=${n} />`}
    ${(e.after||o)&&s}`}var cn=({name:e,facts:t,explanation:n,children:o})=>c`
  <header><h2><bdi>${e}</bdi></h2><div class="tools">${o}</div></header>
  <div class="facts">
    ${Object.entries(t).map(([s,i])=>i&&c`<p><span class="dim">${s}</span> <bdi>${i}</bdi></p>`)}
  </div>
  ${n.length>0&&c`<${O} tone="idle">${n.map(s=>c`<p>${s}</p>`)}<//>`}`;var ti={durable:"durable",exclusive:"exclusive",autoDelete:"auto-delete",internal:"internal",delayed:"delayed"},ni={title:"Features",kind:"extra",cell:e=>_t(e,ti)},oi=e=>Object.entries(e).map(([t,n])=>`${t}=${JSON.stringify(n)}`).join(", "),si=e=>[ne("Exchange","source"),{title:"Routing key",kind:"third name",cell:t=>c`<bdi>${t.routingKey}</bdi> <bdi class="dim">${oi(t.arguments)}</bdi>`},{title:"Destination",kind:"third name",cell:({destination:t,destinationType:n})=>n==="queue"?Je(e,t):c`<span class="dim">exchange</span> <bdi>${t}</bdi>`}];
function za(e){let t=[{title:"Queue",kind:"wide",cell:n=>Je(e.service,n.name)},ni,{title:"State",cell:n=>Ge(n.consumers,n.messagesReady,!1)},me("Ready","messagesReady"),me("Unacked","messagesUnacknowledged","extra")];return c`
    <${Ye} label="Queue name" name="item" />
    <${ke} page=${Se(e,"queues")} columns=${t} empty="No AMQP client has declared a queue." />`}var Ga=[ne("Consumer","name"),ne("Selector","selector","third name extra"),ne("Connection","connection","extra"),me("Prefetch","prefetch"),me("Unacked","unacknowledged")];function Qa({service:e,name:t}){let n=["queues",t],o=w(()=>he(e,n),[e,t],L),{dialog:s,open:i}=q(o.reload),r=o.data;if(!r)return c`<${S} of=${o} />`;let a={title:"Purge the queue",verb:"Purge",name:t,run:async()=>`Purged ${E((await he(
e,[...n,"messages"],{},"DELETE")).messages,"message")}.`,children:c`<p>Its ready messages are lost. Consumers keep their unacknowledged ones.</p>`},l={title:"Delete the queue",verb:"Delete",name:t,run:()=>he(e,n,{},"DELETE").then(()=>I({item:""})),children:c`<p>Its messages and bindings are lost, and its consumers are cancelled.</p>`},p={Ready:b(r.messagesReady),Unacked:b(r.messagesUnacknowledged),Topic:ae(`persistent://${e.namespace}/${r.topic}`,!0),Features:_t(r,ti),Arguments:oi(r.arguments),Selector:r.
selector};return c`
    <${cn} name=${t} facts=${p} explanation=${r.explanation}>
      <button onClick=${()=>i(B,a)}>Purge queue</button>
      <button onClick=${()=>i(B,l)}>Delete queue</button>
    <//>
    <${S} of=${o} />
    ${r.consumers>0&&c`<${x} columns=${Ga} rows=${r.consumerDetails} />`}
    <header><h2>Bindings</h2></header>
    <${x} columns=${si(e).slice(0,2)} rows=${r.bindings} empty="No named exchange routes to it." />
    ${s}`}var Ka=[ne("Exchange","name"),ne("Alternate exchange","alternateExchange","third name extra"),ne("Type","type",""),ni,me("Bindings","bindings")],Xa=e=>c`<${ke} page=${Se(e,"exchanges")} columns=${Ka} empty="No exchanges." />`,Ja=e=>c`<${ke} page=${Se(e,"bindings")} columns=${si(e.service)} empty="No bindings." />`;function Ya(e){let t=Se(e,"connections"),{dialog:n,open:o}=q(t.reload),s=({id:r,peer:a})=>({title:"Close the connection",verb:"Disconnect",isDangerous:!0,run:async()=>{await he(
e.service,["connections",r],{},"DELETE")},children:c`<p>The unacknowledged messages of ${a} are requeued, and its exclusive queues are deleted.</p>`}),i=[ne("Id","id","extra"),ne("Address","peer",""),ne("Name","name"),ne("Role","role","third name extra"),{title:"Protocol",kind:"extra",cell:r=>`${r.protocol}${r.tls?", TLS":""}`},{title:"Action",cell:r=>c`<button onClick=${()=>o(Z,s(r))}>Disconnect</button>`}];return c`<${ke} page=${t} columns=${i} empty="No AMQP client is connected." />${n}`}var Za=[
{section:"",title:"Queues",total:"queues",View:za},{section:"exchanges",title:"Exchanges",total:"exchanges",View:Xa},{section:"bindings",title:"Bindings",total:"bindings",View:Ja},{section:"connections",title:"Connections",total:"connections",View:Ya}],ii=({namespace:e,query:t})=>c`<${an} service=${{protocol:"amqp",namespace:e}} query=${t} sections=${Za} Item=${Qa} />`;function ri(e,t,n,o,s){let{data:i,error:r}=w(t,n),[a,l]=v(o),p=s&&a===o&&i?.includes(a)===!1,u=p?void 0:i?.includes(a)?a:i?.at(0),d=c`
    <${ee} label=${e}>
      <select value=${u??""} onChange=${R(l)}>
        ${p&&c`<option value="" disabled>Select…</option>`}
        ${i?.map(m=>c`<option value=${m}>${m}</option>`)}
      </select>
    <//>`,f=p?`${e} \u201C${o}\u201D does not exist. Create it first, or select another.`:void 0;return{value:u,field:d,error:r??f,isEmpty:!p&&i?.length===0}}var ai=({caller:e,scope:t})=>ri("Tenant",async()=>e.isOperator?g("admin/v2/tenants"):e.tenants,[],t?.split("/")[0]||"public",!!t);function ci(e){let t=String(e.get("name")).trim();if(/^\.{0,2}$|\//.test(t))throw new Error("A name cannot be empty, \u201C.\u201D or \u201C..\u201D, or contain a slash.");return t}var li=e=>e&&c`<${O} tone="bad">${e}<//>`;
function ec(e){let t=ai(e),n=async()=>(t.value?await g(`admin/v2/namespaces${H(t.value)}`):[]).map(p=>p.split("/")[1]),[o,s]=e.scope?.split("/")??[],i=!!s&&t.value===o,r=ri("Namespace",n,[t.value],s??"default",i),a=async l=>{let p=`${l.has("persistent")?"":"non-"}persistent://${t.value}/${r.value}/${ci(l)}`,u=Number(l.get("partitions"));await g(`admin/v2/${A(p)}${u?"/partitions":""}`,{method:"PUT",body:u||void 0}),location.hash=N("topic",{name:p})};return c`
    <${Z} title="Create topic" verb="Create" isReady=${!!r.value} run=${a} onClose=${e.onClose}>
      <div class="pair">${t.field}${r.field}</div>
      ${li(t.error??r.error)}
      ${t.value&&r.isEmpty&&c`<${O} tone="warn">This tenant has no namespace. Create one first.<//>`}
      <${ee} label="Topic name"><input name="name" required autofocus ...${z} /><//>
      <${ee} label="Partitions" hint="0 creates a non-partitioned topic. A partitioned topic can grow later, but not shrink.">
        <input name="partitions" type="number" min="0" max="1000000" defaultValue="0" required />
      <//>
      <div>
        <label class="check"><input type="checkbox" name="persistent" defaultChecked />Persistent</label>
        <small class="dim">A non-persistent topic stores no messages, and is deleted after a minute without clients.</small>
      </div>
    <//>`}function tc(e){let t=ai(e),o=w(async()=>t.value?(await g(`admin/v2/tenants${H(t.value)}`)).allowedClusters:[],[t.value]),s=async r=>{let[a,l]=[`${t.value}/${ci(r)}`,r.getAll("region")];if(o.data?.length&&!l.length)throw new Error("Select at least one region.");await g(`admin/v2/namespaces${H(a)}`,{method:"PUT",body:{replication_clusters:l}}),location.hash=N("namespace",{name:a})},i=r=>c`
    <label class="check" key=${r}><input type="checkbox" name="region" value=${r} defaultChecked=${r===e.caller.region} />${r}</label>`;return c`
    <${Z} title="Create namespace" verb="Create" isReady=${!!(t.value&&o.data)} run=${s} onClose=${e.onClose}>
      ${t.field}
      ${li(t.error??o.error)}
      <${ee} label="Namespace name" hint="Letters, digits and - = : . _"><input name="name" required autofocus ...${z} /><//>
      <div role="group" aria-label="Regions">
        Regions
        <div class="checks">${o.data?.map(i)}</div>
        <small class="dim">Messages are replicated between the selected regions.</small>
      </div>
    <//>`}var ui=(e,t,n)=>function({caller:s,scope:i}){let{dialog:r,open:a}=q();return(s.isOperator||s.tenants.includes(i?.split("/")[0]??""))&&c`<button class=${n} onClick=${()=>a(t,{caller:s,scope:i})}>${e}</button>${r}`},ln=ui("Create topic\u2026",ec,"primary"),un=ui("Create namespace\u2026",tc);var pi=e=>`admin/v2/kafka${H(e)}/groups`,Ze=e=>e===null?c`<span class="dim">–</span>`:b(e),mi=e=>[...new Set(e.partitions.map(t=>t.topic))];function di(e){return e.state==="Empty"?T(e.lag?"warn":"idle","No members"):e.state==="Stable"?T("good","Stable"):T("warn","Rebalancing")}async function nc(e){let t=[];for(let n="";n!==null;){let o=await g(`${pi(e)}?after=${encodeURIComponent(n)}`);t.push(...o.groups),n=o.next}return t.sort((n,o)=>(o.lag??0)-(n.lag??0))}function oc({namespace:e,search:t}){
let n=w(()=>nc(e),[e],L),o=n.data?.filter(r=>r.name.toLowerCase().includes(t.toLowerCase()));return c`
    <header><div class="tools"><${$e} label="Search groups" value=${t} /></div></header>
    <${S} of=${n} />
    ${o&&c`<${x} columns=${[{title:"Group",kind:"half",cell:({name:r})=>c`<a class="name" href=${N("namespace",{name:e,tab:"groups",group:r})}><bdi>${r}</bdi></a>`},{title:"Topics",kind:"half name extra",cell:r=>mi(r).join(", ")},{title:"Type",kind:"extra",cell:r=>r.type},{title:"State",cell:di},{title:"Members",kind:"number extra",cell:r=>b(r.memberCount)},{title:"Lag",kind:"number",cell:r=>Ze(r.lag)}]} rows=${o} id=${r=>r.name} empty=${t?"No group matches.":"No Kafka consumer has used a group \
in this namespace."} />`}`}function sc({path:e,group:t,onClose:n}){let[o,s]=v("toTime"),i=async r=>{let a=o==="toTime"?Date.parse(String(r.get("time"))):!0,l={topic:r.get("topic")||null,[o]:a};return`Reset ${E((await g(`${e}/offsets`,{method:"POST",body:l})).length,"partition")}.`};return c`
    <${B} title="Reset offsets" verb="Reset" name=${t.name} run=${i} onClose=${n}>
      <p>The group skips the records before the new offsets, and reads those after them again.</p>
      <label>Topic
        <select name="topic"><option value="">All topics</option>${mi(t).map(r=>c`<option>${r}</option>`)}</select>
      </label>
      <label>New position
        <select value=${o} onChange=${R(s)}>
          <option value="toTime">A time</option>
          <option value="toEarliest">The oldest stored record</option>
          <option value="toLatest">The end</option>
        </select>
      </label>
      ${o==="toTime"&&c`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
    <//>`}function ic({path:e,group:t,onClose:n}){let o=()=>g(e,{method:"DELETE"}).then(()=>I({group:""}));return c`
    <${B} title="Delete the group" verb="Delete" name=${t.name} run=${o} onClose=${n}>
      <p>Its offsets are lost. A consumer that uses the name again starts as a new group.</p>
    <//>`}var rc=[{title:"Member",kind:"half name",cell:e=>c`<bdi>${e.memberId}</bdi>`},{title:"Assignment",kind:"half name",cell:e=>Object.entries(e.assignment).map(([t,n])=>c`<div>${t}: ${n.join(", ")}</div>`)},{title:"Client",kind:"extra",cell:e=>c`<bdi>${e.clientId}</bdi>`},{title:"Host",kind:"extra",cell:e=>e.clientHost}],ac=e=>[{title:"Topic",kind:"half",cell:t=>ae(`persistent://${e}/${t.topic}`,!0)},{title:"Member",kind:"half name extra",cell:t=>c`<bdi>${t.memberId}</bdi>`},{title:"Partit\
ion",kind:"number",cell:t=>t.partition},{title:"Last commit",kind:"number extra",cell:t=>t.committedAt?X(t.committedAt):Ze(null)},{title:"Offset",kind:"number extra",cell:t=>Ze(t.offset)},{title:"End",kind:"number extra",cell:t=>Ze(t.endOffset)},{title:"Lag",kind:"number",cell:t=>t.error?T("bad","Unavailable"):Ze(t.lag)}];function cc({namespace:e,name:t}){let n=`${pi(e)}/${encodeURIComponent(t)}`,o=w(()=>g(n),[n],L),{dialog:s,open:i}=q(o.reload),r=o.data;if(!r)return c`<${S} of=${o} />`;let a=r.
partitions.find(p=>p.error)?.error,l=r.memberCount?{disabled:!0,title:"Stop the group's consumers first"}:{};return c`
    <header>
      <h2><bdi>${t}</bdi></h2>
      <span>${di(r)} <span class="dim">· ${r.type} group · lag</span> ${Ze(r.lag)}</span>
      <div class="tools">
        ${r.type!=="share"&&c`<button ...${l} onClick=${()=>i(sc,{path:n,group:r})}>Reset offsets</button>`}
        <button ...${l} onClick=${()=>i(ic,{path:n,group:r})}>Delete group</button>
      </div>
    </header>
    <${S} of=${o} />
    ${a&&c`<${O} tone="warn">A partition is unavailable: ${a}<//>`}
    <${x} columns=${ac(e)} rows=${r.partitions} empty="The group has no offsets." />
    <header><h2>${E(r.memberCount,"member")}</h2></header>
    <${x} columns=${rc} rows=${r.members} empty="No consumer is in the group." />
    ${s}`}function fi({namespace:e,query:t}){let n=t.get("group");return n?c`<${cc} namespace=${e} name=${n} />`:c`<${oc} namespace=${e} search=${t.get("search")??""} />`}var $i=e=>e.connected?T("good","Connected"):T("idle","Offline"),hi=e=>e&&`Shared: ${b(e.connected)} of ${E(e.members,"member")} connected`;function lc(e){let t=[{title:"Client id",kind:"third",cell:n=>Je(e.service,n.clientId)},ne("Role","role","third name extra"),{title:"State",cell:$i},me("Subscriptions","subscriptionCount","extra"),me("Queued","queuedMessages"),me("In flight","inFlight","extra"),me("Dropped","dropped","extra")];return c`
    <${Ye} label="Client id" name="item" />
    <${ke} page=${Se(e,"sessions")} columns=${t} empty="No MQTT client has a session." />`}var uc=[ne("Subscription","filter"),{title:"Options",kind:"third extra",cell:e=>hi(e.group)??_t(e,{noLocal:"no local",retainAsPublished:"retain as published"})},me("QoS","qos")];function pc({service:e,name:t}){let n=w(()=>he(e,["sessions",t]),[e,t],L),{dialog:o,open:s}=q(n.reload),i=n.data;if(!i)return c`<${S} of=${n} />`;let r={title:"Delete the session",verb:"Delete",name:t,run:()=>he(e,["sessions",t],{},
"DELETE").then(()=>I({item:""})),children:c`<p>The client is disconnected. Its subscriptions and queued messages are lost.</p>`},a=i.expirySeconds===null?"never":`after ${V(i.expirySeconds*1e3)} offline`,l={State:$i(i),Role:i.role,Address:i.peer,Version:i.version,Expires:i.persistent?a:"with its connection",Queued:b(i.queuedMessages),"In flight":b(i.inFlight),Will:i.will?.topic};return c`
    <${cn} name=${t} facts=${l} explanation=${i.explanation}>
      <button onClick=${()=>s(B,r)}>Delete session</button>
    <//>
    <${S} of=${n} />
    <${x} columns=${uc} rows=${i.subscriptions} empty="No subscriptions." />
    ${o}`}function mc({topic:e,...t}){let n=[{title:"Client id",kind:"third",cell:o=>o.clientId?Je(t.service,o.clientId):hi(o.group)},ne("Filter","filter"),me("QoS","qos")];return c`<${ke} page=${Se(t,"match",{topic:e})} columns=${n} empty="No subscription matches." />`}function dc(e){let t=e.query.get("topic")??"";return c`
    <${Ye} label="Topic name" name="topic" value=${t} />
    ${t?c`<${mc} ...${e} topic=${t} />`:c`<p class="empty">Enter a topic name to see its subscribers.</p>`}`}async function fc(e,t){let n=0;for(let o="";o!==null;){let s=await he(e,["retained"],{filter:t,after:o},"DELETE");n+=s.deleted,o=s.next}return`Deleted ${E(n,"retained message")}.`}var $c=[ne("Topic","topic"),{title:"Payload",kind:"third name",cell:e=>c`<bdi>${e.payload??`Base64: ${e.payloadBase64}`}</bdi>`},me("QoS","qos","extra"),{title:"Size",kind:"number extra",cell:e=>P(e.bytes)}];function hc(e){
let t=e.query.get("filter")||"#",n=Se(e,"retained",{filter:t}),{dialog:o,open:s}=q(n.reload),i={title:"Delete retained messages",verb:"Delete",name:t,run:()=>fc(e.service,t),children:c`<p>Every retained message that matches the filter is deleted, also on other pages.</p>`};return c`
    <${Ye} label="Topic filter" name="filter" value=${t}>
      <button disabled=${!n.data?.items.length} onClick=${()=>s(B,i)}>Delete matching</button>
    <//>
    <${ke} page=${n} columns=${$c} empty="No retained message matches." />
    ${o}`}function gc(e){let t=[ne("Role","role"),ne("Filter","filter"),{title:"Actions",cell:o=>o.actions.join(", ")}];return c`<${ke} page=${Se(e,"permissions")} columns=${t} empty=${"No role has a permission by topic filter. Grant one with meridian admin mqtt grant-permission."} />`}var bc=[{section:"",title:"Sessions",total:"sessions",View:lc},{section:"subscriptions",title:"Subscribers",View:dc},{section:"retained",title:"Retained",total:"retainedMessages",View:hc},{section:"permissions",title:"\
Filter permissions",View:gc}],gi=({namespace:e,query:t})=>c`<${an} service=${{protocol:"mqtt",namespace:e}} query=${t} sections=${bc} Item=${pc} />`;function _i(e,t){if(/^\.{0,2}$/.test(t))throw new Error(`The console cannot address the role \u201C${t}\u201D.`);return`${e}/permissions/${encodeURIComponent(t)}`}async function _c(e){let{namespace_auth:t,destination_auth:n}=(await g(e)).auth_policies,o=(s,i)=>Object.entries(s).map(([r,a])=>({role:r,actions:a,topic:i}));return[...o(t),...Object.keys(n).flatMap(s=>o(n[s],s))]}function bi({base:e,name:t,grant:n,existing:o,isTopic:s,onClose:i}){let r=async l=>{let p=n?.role??String(l.get("role")).trim(),
u=l.getAll("action");if(!u.length)throw new Error("Select at least one permission.");let d=n?[]:o.find(f=>f.role===p)?.actions??[];await g(_i(e,p),{method:"POST",body:[...new Set([...d,...u])]})},a=l=>c`
    <label class="check"><input type="checkbox" name="action" value=${l} defaultChecked=${n?.actions.includes(l)} />${l}</label>`;return c`
    <${Z} title="Permissions on ${t}" verb=${n?"Save":"Grant"} run=${r} onClose=${i}>
      <${ee} label="Role" hint="The subject of the client's token, or the common name of its certificate.">
        <input name="role" defaultValue=${n?.role} readonly=${!!n} required ...${z} />
      <//>
      <div class="checks">${[...new Set(["produce","consume",...s?[]:["functions","sources","sinks","packages"],...n?.actions??[]])].map(a)}</div>
    <//>`}function yc({base:e,name:t,grant:{role:n,actions:o},onClose:s}){return c`
    <${B} title="Revoke permissions" verb="Revoke" name=${n} run=${async()=>{await g(_i(e,n),{method:"DELETE"})}} onClose=${s}>
      <p>The role loses ${o.join(", ")} on <bdi>${t}</bdi>. Its producers and consumers are disconnected unless another grant covers them.</p>
    <//>`}function yi({namespace:e,topic:t}){let n=`admin/v2/namespaces${H(e)}`,o=w(()=>_c(n),[e]),{dialog:s,open:i}=q(o.reload),r=o.data?.filter(d=>!t||[void 0,t,K(t)].includes(d.topic)),a={base:t?`admin/v2/${A(t)}`:n,name:t?U(t)?.local:e,isTopic:!!t,existing:r?.filter(d=>d.topic===t)},l=d=>{if(d.topic===t)return c`<span class="tag own">this ${t?"topic":"namespace"}</span>`;let f=N(d.topic?"topic":"namespace",{name:d.topic??e,tab:"permissions"});return c`<a href=${f}>${d.topic?c`topic <bdi>${U(
d.topic)?.local}</bdi>`:"namespace"}</a>`},p=(d,f,m)=>c`<button aria-label="${f} ${d.role}" onClick=${()=>i(m,{...a,grant:d})}>${f}</button>`;return c`
    <${S} of=${o} />
    ${r&&c`
      <div class="grants"><${x} columns=${[{title:"Role",cell:d=>c`<bdi>${d.role}</bdi>`},{title:"Permissions",cell:d=>d.actions.join(", ")},{title:"Granted on",cell:l},{title:"Actions",kind:"actions",cell:d=>d.topic===t&&c`${p(d,"Revoke",yc)}${p(d,"Edit",bi)}`}]} rows=${r} empty="No permissions are granted." /></div>
      <footer>
        <span class="dim">Super users and the tenant's admins need no grant. Grants apply only if authorization is enabled.</span>
        <button class="primary" onClick=${()=>i(bi,a)}>Grant…</button>
      </footer>`}
    ${s}`}var wi=({namespace:e})=>c`<${yi} namespace=${e} />`;function Si({topic:e}){let t=U(e);return c`<${yi} namespace="${t?.tenant}/${t?.namespace}" topic=${e} />`}var ve={example:"a duration such as 15 min, 12 h or 7 d",units:[["d",864e5,/^d(ays?)?$/],["h",36e5,/^h(ours?)?$/],["min",6e4,/^m(in(ute)?s?)?$/],["s",1e3,/^s(ec(ond)?s?)?$/],["ms",1,/^ms$/]]},et={example:"a size such as 512 KiB, 100 MiB or 10 GiB",units:[["TiB",2**40,/^t(i?b)?$/],["GiB",2**30,/^g(i?b)?$/],["MiB",2**20,/^m(i?b)?$/],["KiB",2**10,/^k(i?b)?$/],["B",1,/^(b|bytes?)$/]]},qe={example:"a whole number",units:[["",1,/^$/]]};function to(e,{units:t}){if(typeof e=="bigint")return`${e.toLocaleString(
"en-US")} ${t.at(-1)?.[0]}`.trim();let[n,o]=e&&t.find(([,s])=>e>=s&&e*2%s===0)||["",1];return`${String(e/o).replace(/\B(?=(\d{3})+$)/g,",")} ${n}`.trim()}function pn(e,t,n=1){let o=e.trim().toLowerCase();if(o==="0")return 0;if(t===ve&&/\d\s*M(?![a-zA-Z])/.test(e))throw new Error(`\u201C${e}\u201D is ambiguous: write min for minutes, or months as days, such as 30 d.`);let s=0,i=o.replace(/((?:[1-9]\d{0,2}(?:,\d{3})+|\d+)(?:\.\d+)?)\s*([a-z]*)\s*/gy,(r,a,l)=>{let p=t.units.find(([,,u])=>u.test(l))?.[1]??
NaN;return s+=s&&t!==ve?NaN:Number(a.replaceAll(",",""))*p,""});if(!o||i||Number.isNaN(s)||t===qe&&s%1)throw new Error(`\u201C${e}\u201D is not ${t.example}.`);if(s=Math.round(s),!Number.isSafeInteger(s))throw new Error(`\u201C${e}\u201D is too large.`);if(s%n)throw new Error(`\u201C${e}\u201D is not a multiple of ${to(n,t)}.`);return s/n}var[so,ki,wc]=[1e3,6e4,2**20],[mn,xi,vi,no]=[["unlimited",-1],["unlimited",0],["unlimited",-1,0],["never",0]],dn=(e,t)=>({label:e,key:t,choices:[[!0,"enabled"],[!1,"disabled"]]}),Ei=(e,t)=>[{label:"Messages",key:e,scale:qe,off:vi},{label:"Bytes",key:t,scale:et,off:vi}],oo=(e,t,n,o=n)=>({title:e,about:t,namespace:[n,o],topic:[n,n],isPerRegion:!0,fields:[...Ei("dispatchThrottlingRateInMsg","dispatchThrottlingRateInByte"),{label:"Period",key:"ratePeriodInSecond",scale:ve,step:so}]}),Ti=(e,t,n)=>({title:e,
about:"Applies to the slowest subscription. It must be below the retention limit.",namespace:["backlogQuota","backlog_quota_map"],topic:["backlogQuota","backLogQuotaMap"],quota:t,deletesData:!0,fields:[n,{label:"When exceeded",key:"policy",choices:[["producer_request_hold","block producers"],["producer_exception","reject producers"],["consumer_backlog_eviction","drop the oldest messages"]]}],toBody:o=>({policy:o.policy,[String(n.key)]:o[String(n.key)]})}),yt=(e,t,n,o)=>({title:e,about:t,namespace:n,
topic:o,fields:[{label:"Maximum",scale:qe,off:xi}]}),Sc=["BACKWARD","FORWARD","FULL"].flatMap(e=>[e,`${e}_TRANSITIVE`]),io={Storage:[{title:"Retention",about:"Keeps acknowledged messages up to both limits. Set both to 0 to keep none.",namespace:["retention","retention_policies"],topic:["retention","retentionPolicies"],deletesData:!0,fields:[{label:"Time",key:"retentionTimeInMinutes",scale:ve,step:ki,off:mn},{label:"Size",key:"retentionSizeInMB",scale:et,step:wc,off:mn}]},{title:"Message TTL",about:"\
Unacknowledged messages expire after this time.",namespace:["messageTTL","message_ttl_in_seconds"],topic:["messageTTL","messageTTLInSeconds"],deletesData:!0,fields:[{label:"Expire after",scale:ve,step:so,off:no}]},Ti("Backlog size quota","destination_storage",{label:"Size",key:"limitSize",scale:et,off:mn}),Ti("Backlog age quota","message_age",{label:"Age",key:"limitTime",scale:ve,step:so,off:mn}),{title:"Deduplication",about:"A message that its producer resends is stored once.",namespace:["dedup\
lication","deduplicationEnabled"],topic:["deduplicationEnabled","deduplicationEnabled"],fields:[dn("State")]},{title:"Compaction threshold",about:"A topic is compacted when it has grown by this size.",namespace:["compactionThreshold","compaction_threshold"],topic:["compactionThreshold","compactionThreshold"],fields:[{label:"Size",scale:et,off:no}]},{title:"Subscription expiry",about:"A subscription without consumers is deleted, with its backlog, after this time.",namespace:["subscriptionExpirati\
onTime","subscription_expiration_time_minutes"],topic:["subscriptionExpirationTime","subscriptionExpirationTimeInMinutes"],deletesData:!0,fields:[{label:"Expire after",scale:ve,step:ki,off:no}]}],Rates:[{title:"Publish rate",about:"Per second, for each topic or partition.",namespace:["publishRate","publishMaxMessageRate"],topic:["publishRate","publishRate"],isPerRegion:!0,fields:Ei("publishThrottlingRateInMsg","publishThrottlingRateInByte")},oo("Dispatch rate","Delivery from each topic or partit\
ion to all consumers.","dispatchRate","topicDispatchRate"),oo("Subscription dispatch rate","Delivery to each subscription.","subscriptionDispatchRate"),oo("Replication rate","Replication to each other region.","replicatorDispatchRate")],Limits:[yt("Topics","Per namespace.",["maxTopicsPerNamespace","max_topics_per_namespace"]),yt("Producers","Per topic or partition.",["maxProducersPerTopic","max_producers_per_topic"],["maxProducers","maxProducerPerTopic"]),yt("Consumers","Per topic or partition.",
["maxConsumersPerTopic","max_consumers_per_topic"],["maxConsumers","maxConsumerPerTopic"]),yt("Subscriptions","Per topic.",["maxSubscriptionsPerTopic","max_subscriptions_per_topic"],["maxSubscriptionsPerTopic","maxSubscriptionsPerTopic"]),yt("Unacknowledged messages","Per consumer of a shared subscription. Delivery pauses at this limit.",["maxUnackedMessagesPerConsumer","max_unacked_messages_per_consumer"],["maxUnackedMessagesOnConsumer","maxUnackedMessagesOnConsumer"]),{title:"Message size",about:"\
Larger messages are rejected. The region's limit always applies.",topic:["maxMessageSize","maxMessageSize"],fields:[{label:"Maximum",scale:et,off:xi}]}],"Schemas and automatic creation":[{title:"Schema compatibility",about:"The check that a new schema version must pass.",namespace:["schemaCompatibilityStrategy","schema_compatibility_strategy"],topic:["schemaCompatibilityStrategy","schemaCompatibilityStrategy"],method:"PUT",unset:"UNDEFINED",fields:[{label:"Strategy",choices:[...Sc,"ALWAYS_COMPAT\
IBLE","ALWAYS_INCOMPATIBLE"].map(e=>[e,e])}]},{title:"Schema enforcement",about:"A topic that has a schema rejects producers without one.",namespace:["schemaValidationEnforced","schema_validation_enforced"],topic:["schemaValidationEnforced","schemaValidationEnforced"],unset:!1,fields:[dn("State")]},{title:"Automatic topic creation",about:"The first producer or consumer creates its topic.",namespace:["autoTopicCreation","autoTopicCreationOverride"],fields:[dn("State","allowAutoTopicCreation"),{label:"\
Partitions",key:"defaultNumPartitions",scale:qe,off:["none",0]}],toBody:({allowAutoTopicCreation:e,defaultNumPartitions:t})=>({allowAutoTopicCreation:e,...t?{topicType:"partitioned",defaultNumPartitions:t}:{topicType:"non-partitioned"}})},{title:"Automatic subscription creation",about:"The first consumer creates its subscription.",namespace:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],topic:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],fields:[dn("State","all\
owAutoSubscriptionCreation")]}]};function fn({key:e,choices:t,scale:n=qe,step:o=1,off:s},i){let r=e?i?.[e]:i;return t?t.find(([a])=>a===r)?.[1]??String(r):s&&(!(r>=0)||s.includes(r))?s[0]:to(typeof r=="bigint"?r*BigInt(o):r*o,n)}function kc({label:e,choices:t,scale:n=qe,step:o,off:s},i){if(t)return t.find(([,r])=>r===i)?.[0];if(s&&[s[0],"-1"].includes(i.trim().toLowerCase()))return s[1];try{return pn(i,n,o)}catch(r){throw new Error(`${e}: ${r.message}`,{cause:r})}}function Oi({fields:e,toBody:t=i=>i},n,o,s){
let i=e.map((r,a)=>{let p=n[a].trim()!==fn(r,o)?void 0:r.key?s?.[r.key]:s;return[r.key,p??kc(r,n[a])]});return t(e[0].key?{...s,...Object.fromEntries(i)}:i[0][1])}var Mi=Object.values(io).flat(),vc={TOPIC:"topic",NAMESPACE:"namespace",BROKER:"region"},wt=e=>g(e,{isExact:!0}),Ci=(e,t,{quota:n})=>`${e}/${t}${n?`?backlogQuotaType=${n}`:""}`;async function Tc(e,t,n){let o=`admin/v2/namespaces${H(e)}`,s=await wt(o),i=Mi.map(async r=>{if(!r.namespace)return[];let{quota:a,isPerRegion:l,unset:p,namespace:[u,d]}=r,f=a||l?s[d]?.[a??t]:s[d],m=f!=null&&f!==p;if(!m&&!n.has(r)){let h=await wt(`${o}/${a?"backlogQuotaMap":u}?applied=true`);n.set(r,a?h[a]:h)}let $=r.method??
(u==="compactionThreshold"?"PUT":"POST"),_=m?f:n.get(r);return[{policy:r,path:Ci(o,u,r),method:$,value:_,source:m?"namespace":"region"}]});return(await Promise.all(i)).flat()}async function xc(e){let[t,n]=[`admin/v2/${A(e)}`,U(e)],[o,s,i]=await Promise.all([wt(`${t}/policies?applied=true`),wt(`${t}/backlogQuotaMap`),wt(`admin/v2/namespaces${H(`${n?.tenant}/${n?.namespace}`)}/backlogQuotaMap`)]);return Mi.flatMap(r=>{if(!r.topic)return[];let{quota:a,method:l="POST",topic:[p,u]}=r,{value:d,source:f}=o[u],
m={policy:r,path:Ci(t,p,r),method:l,value:d,source:vc[f]};return a?[{...m,value:d[a],source:s[a]?"topic":i[a]?"namespace":"region"}]:[m]})}function Ec(e,t){let{label:n,choices:o,scale:s,off:i}=e,r=fn(e,t);return c`
    <${ee} label=${n} hint=${s&&`Enter ${s.example}${i?`, or \u201C${i[0]}\u201D`:""}.`}>
      ${o?c`<select name="field">${o.map(([,a])=>c`<option defaultSelected=${a===r}>${a}</option>`)}</select>`:c`<input name="field" defaultValue=${r} required ...${z} />`}
    <//>`}var Ni=({deletesData:e})=>e&&c`<${O} tone="warn">The change applies immediately. A lower limit can delete stored messages.<//>`;function Oc({row:{policy:e,path:t,method:n,value:o},name:s,load:i,onClose:r}){let a=async l=>{let p=(await i()).find(u=>u.policy===e)?.value;await g(t,{method:n,body:Oi(e,l.getAll("field").map(String),o,p)})};return c`
    <${Z} title="${e.title} of ${s}" verb="Save" run=${a} onClose=${r}>
      <p>${e.about}</p>
      ${e.fields.map(l=>Ec(l,o))}
      ${Ni(e)}
    <//>`}function Mc({row:{policy:e,path:t,source:n},name:o,onClose:s}){return c`
    <${Z} title="Reset policy" verb="Reset" isDangerous run=${async()=>{await g(t,{method:"DELETE"})}} onClose=${s}>
      <p>This removes <strong>${e.title}</strong> from <bdi>${o}</bdi>, which then inherits the value of
        ${n==="topic"?" its namespace or region":" the region"}.</p>
      ${Ni(e)}
    <//>`}var Cc=({policy:{fields:e},value:t})=>e.map(n=>c`<div>${e.length>1&&c`<span class="dim">${n.label}: </span>`}${fn(n,t)}</div>`);function Pi({level:e,name:t,load:n}){let o=w(n,[t]),{dialog:s,open:i}=q(o.reload),r=(p,u,d)=>c`<button aria-label="${u} ${p.policy.title}" onClick=${()=>i(d,{row:p,name:t,load:n})}>${u}</button>`,a=p=>[{title:p,cell:({policy:u})=>c`<strong>${u.title}</strong><p class="dim extra">${u.about}</p>`},{title:"Value",cell:Cc},{title:"Source",cell:({source:u})=>u===e?
c`<span class="tag own">this ${e}</span>`:c`<span class="dim">${u==="region"?"region default":u}</span>`},{title:"Actions",kind:"actions",cell:u=>c`${u.source===e&&r(u,"Reset",Mc)}${r(u,"Edit",Oc)}`}],l=([p,u])=>c`<${x} columns=${a(p)} rows=${o.data?.filter(d=>u.includes(d.policy))} />`;return c`
    <${S} of=${o} />
    ${o.data&&c`<div class="policies">${Object.entries(io).map(l)}</div>`}
    ${s}`}function Li({caller:e,namespace:t}){let n=J(new Map).current;return c`<${Pi} level="namespace" name=${t} load=${()=>Tc(t,e.region,n)} />`}var Ai=({topic:e})=>c`<${Pi} level="topic" name=${U(K(e))?.local} load=${()=>xc(e)} />`;var Ii=50,Ri=new Map([["","All, by name"],["favourites","Favourites"],["backlog","Largest backlog"],["rateIn","Highest rate in"],["rateOut","Highest rate out"],["stored","Largest storage"]]),Di=["backlog","rateIn","rateOut","producers","consumers","subscriptions","stored"];function ro(e){let t=`favourites.${e.role??""}`,n=()=>Ve.get(t).split(`
`).filter(U),[o,s]=v(n),i=a=>{let l=n().filter(p=>p!==a);Ve.set(t,(o.includes(a)?l:[...l,a].sort()).join(`
`)),s(n())};return{names:o,star:a=>c`<button class="star" aria-label="Favourite ${a}" aria-pressed=${o.includes(a)}
    onClick=${()=>i(a)}>${o.includes(a)?"\u2605":"\u2606"}</button>`}}var tt=e=>t=>t.sum?e(t.sum):c`<span class="dim" title="Not loaded">–</span>`,Nc=(e,t)=>[{title:"Topic",kind:"wide",cell:n=>c`${e(n.name)}${ae(n.name,t)}
      ${n.partitions?c` <span class="tag">${E(n.partitions,"partition")}</span>`:null}
      ${n.sum?.held?c` ${T("warn","Publishing blocked")}`:null}`},{title:"Backlog",kind:"number",cell:tt(n=>c`<span class=${n.backlog?"strong":"dim"}>${b(n.backlog)}</span>`)},{title:"Slowest subscription",kind:"extra name",cell:n=>n.sum?.slowest?.[1]},{title:"In/s",kind:"number",cell:tt(n=>D(n.rateIn))},{title:"Out/s",kind:"number extra",cell:tt(n=>D(n.rateOut))},{title:"Producers",kind:"number extra",cell:tt(n=>b(n.producers))},{title:"Consumers",kind:"number extra",cell:tt(n=>b(n.consumers))},
{title:"Storage",kind:"number extra",cell:tt(n=>P(n.stored))}];async function Pc(e,t){let{sums:n,...o}=await mt(e,t.map(s=>s.name));return{...o,rows:t.map(s=>({...s,sum:n.get(s.name)}))}}async function Lc(e,t,n){let{byNode:o,gaps:s}=await _e(e,String(new URLSearchParams({rank:t,search:n,limit:`${Ii}`})));return{gaps:s,rows:await xs(e,o,t,Ii)}}function Ac(){let e=re(t=>location.hash=N("topic",{name:String(t.get("name")).trim()}));return c`
    <${W} title="Topics" />
    <${O} tone="idle">Your role has no permissions on a tenant or namespace. Enter the name of a topic that it may access.<//>
    <form class="tools" onSubmit=${e}>
      <input name="name" aria-label="Topic" placeholder="tenant/namespace/topic" required /><button class="primary">Open</button>
    </form>`}function ao({caller:e,scope:t,query:n,isTab:o}){let[s,i]=[n.get("search")??"",n.get("after")??""],r=Ri.has(n.get("order")??"")?n.get("order")??"":"",a=ro(e),l=J(new Map).current,p=`${ie}/topics${H(t)}?${new URLSearchParams({search:s,after:i})}`,u=w(async()=>r?null:g(p),[p,r]),d=a.names.filter(te=>te.includes(t&&`//${t}/`)&&te.toLowerCase().includes(s.trim().toLowerCase())),f=r==="favourites"?d.map(te=>({name:te})):u.data?.topics,$=w(async()=>f?Pc(t,f):r?Lc(t,r,s):void 0,[t,r,s,f],Y),
_=$.data?.rows,h=w(async()=>o?null:Pe(t),[t,u.data?.topics.length],L),C=()=>{let te=u.data.topics.at(-1).name;l.set(te,i),I({after:te})},k=()=>[["topic",...Di],...(_??[]).map(te=>[te.name,...Di.map(be=>te.sum?.[be])])],y=r==="favourites"?"No favourites: click the star beside a topic.":r?"This value is zero for all loaded topics.":"No topics yet.",M=c`
    <${$e} label="Search topics" value=${s} />
    <select aria-label="Show" value=${r} onChange=${R(te=>I({order:te,after:""}))}>
      ${[...Ri].map(([te,be])=>c`<option value=${te}>${be}</option>`)}
    </select>
    <${we} name="topics" rows=${k} />`,ye=c`<${S} of=${{...$,error:u.error??$.error}} />`,Te=c`
    ${_&&c`<${x} columns=${Nc(a.star,o)} rows=${_} id=${te=>te.name}
      empty=${s?c`No topic matches “<bdi>${s}</bdi>”.`:y} />`}
    <footer>
      <span class="dim">Backlogs count entries. Rates are one-minute averages. A dash means that the topic is not loaded.</span>
      ${!r&&c`
        <button disabled=${!i} onClick=${()=>I({after:l.get(i)??""})}>${!i||l.has(i)?"Previous":"First"}</button>
        <button disabled=${!u.data?.hasMore} onClick=${C}>Next</button>`}
    </footer>`;return o?c`<header><div class="tools">${M}</div></header>${ye}${Te}`:c`
    <${W} title="Topics" about=${h.data?E(h.data.total,"topic"):"\xA0"}>
      ${M}
      <${un} caller=${e} scope=${t} />
      <${ln} caller=${e} scope=${t} />
    <//>
    ${ye}
    <section class="panel" hidden=${!_&&!i}>${Te}</section>`}var Bi=e=>e.scope===void 0?c`<${Ac} />`:c`<${ao} ...${e} />`;var Ic=({caller:e,namespace:t,query:n})=>c`<${ao} caller=${e} scope=${t} query=${n} isTab />`,Rc=({namespace:e,query:t})=>c`<${Jt} scope=${e} query=${t} isTab />`;async function Dc(e){let[{byNode:t,gaps:n},o]=await Promise.all([_e(e,""),Pe(e)]);return{gaps:n,topicCount:o.total,total:He([...t.values()].map(s=>s.total))}}var Bc=e=>Promise.all([g(`admin/v2/namespaces${H(e)}/replication`),g(`admin/v2/meridian/geo/homes${H(e)}`)]),Uc=({regions:e,primary:t})=>c`
  <section class="panel facts" aria-label="Replication">
    <p><span class="dim">Regions</span> ${e.join(", ")}${e.length<2&&" (not replicated)"}</p>
    ${(e.length>1||t.home)&&c`<p><span class="dim">Primary region</span> ${Qt(t)}</p>`}
    ${t.changed_ms&&c`<p><span class="dim">Last changed</span> ${X(t.changed_ms)}${t.by&&` by ${t.by}`}</p>`}
    ${e.length>1&&c`<a href=${N("regions")}>Replication status</a>`}
  </section>`;function Fc({namespace:e,isAdmin:t}){let n=w(()=>Dc(e),[e],Y),o=w(async()=>t?Bc(e):null,[e],L),[s,i]=o.data??[];return n.data?c`
    <${S} of=${{data:{},error:n.error??o.error}} />
    <${Kt} ...${n.data} />
    ${s&&c`<${Uc} regions=${s} primary=${i} />`}`:null}var qc=[{tab:"",title:"Topics",Tab:Ic},{tab:"subscriptions",title:"Subscriptions",Tab:Rc},{tab:"groups",title:"Kafka groups",Tab:fi},{tab:"mqtt",title:"MQTT",Tab:gi,adminOnly:!0},{tab:"amqp",title:"AMQP",Tab:ii,adminOnly:!0},{tab:"functions",title:"Functions",Tab:zs},{tab:"connectors",title:"Connectors",Tab:Gs},{tab:"policies",title:"Policies",Tab:Li,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:wi,adminOnly:!0}];function Ui({caller:e,
query:t}){let n=t.get("name")??"";if(!/^[^/]*[^/.][^/]*\/[^/]*[^/.][^/]*$/.test(n))return c`<${O} tone="bad">“${n}” is not a namespace name: use tenant/namespace.<//>`;let[o]=n.split("/"),s=e.isOperator||e.tenants.includes(o),i=qc.filter(l=>s||!l.adminOnly),r=i.find(l=>l.tab===t.get("tab"))??i[0],a=s?c`<a href=${N("tenant",{name:o})}>${o}</a>`:o;return c`
    <${W} title=${n} about=${c`Namespace of tenant ${a}`}>
      <${ln} caller=${e} scope=${n} />
    <//>
    <${Fc} namespace=${n} isAdmin=${s} />
    <section class="panel">
      <${Le} label="Namespace sections" view="namespace" name=${n} tabs=${i} shown=${r.tab} />
      <${r.Tab} caller=${e} namespace=${n} query=${t} />
    </section>`}var $n=(e,t)=>e?.limit?Gt(e.usage,e.limit,`${t(e.usage)} of ${t(e.limit)}`):"",jc=({shards:e})=>e?.length?` on ${e.filter(t=>t.bundles).length} of ${e.length} shards`:"",Vc=[{title:"Node",cell:e=>c`<strong>${e.id}</strong> <span class="dim extra">${e.httpUrl.replace(/^\w+:\/\//,"")}</span> ${e.zone&&c`<span class="tag">${e.zone}</span>`}`},{title:"State",cell:e=>e.up?e.draining?T("warn","Draining"):T("good","Up"):T("bad","Down")},{title:"Raft role",kind:"extra",cell:e=>e.metadata==="none"?"":e.metadata},
{title:"Disk",cell:e=>$n(e.health?.disk,P)},{title:"Memory",kind:"extra",cell:e=>$n(e.health?.memory,P)},{title:"CPU cores",kind:"extra",cell:e=>$n(e.health?.cpu,D)},{title:"Bundles",kind:"number extra",cell:e=>b(e.bundles)+jc(e)},{title:"Topics",kind:"number extra",cell:e=>e.health&&b(e.health.topics)},{title:"Connections",kind:"number extra",cell:e=>e.health&&b(e.health.connections)},{title:"Version",kind:"extra",cell:e=>e.health?.version}],Wc=[{title:"Node",cell:e=>c`<strong>${e.node}</strong>`},
{title:"Directory",kind:"wide",cell:e=>e.path},{title:"ID",kind:"extra",cell:e=>e.id},{title:"State",cell:e=>({online:T("good","Online"),full:T("warn","Full"),failed:T("bad","Failed")})[e.state]},{title:"Space",cell:e=>$n({usage:e.sizeBytes-e.freeBytes,limit:e.sizeBytes},P)},{title:"Ledgers",kind:"number extra",cell:e=>b(e.ledgers)}],Hc=[["underReplicated","warn","Under-replicated ledgers"],["entriesBelowAckQuorum","bad","Entries with fewer replicas than the ack quorum"],["withoutCopies","bad","\
Ledgers with entries that have no replica"],["inLimbo","warn","Ledgers in limbo (a node may be missing entries)"],["failedRepairs","warn","Failed repairs since the nodes started"],["repaired","good","Ledgers repaired since the nodes started"]];function Fi(){let e=w(Ht,[],L),{rows:t,ledgers:n}=e.data??{},o=(t??[]).flatMap(i=>(i.health?.disks??[]).map(r=>({...r,node:i.id}))),s=[{title:"Metric",kind:"wide",cell:([,,i])=>i},{title:"Count",kind:"number",cell:([i,r])=>n?.(i)?T(r,b(n(i))):"0"}];return c`
    <${W} title="Nodes" about=${t&&`${t.filter(i=>i.up).length} of ${E(t.length,"node")} up`} />
    <${S} of=${e} />
    ${t&&c`
      <${Q} title="Nodes and disks"><${x} columns=${Vc} rows=${t} /><//>
      ${o.some(i=>i.id)&&c`<${Q} title="Log directories"><${x} columns=${Wc} rows=${o} /><//>`}
      <${Q} title="Ledgers">
        <${x} columns=${s} rows=${Hc} />
        <footer><span class="dim">A topic's Ledgers tab lists its ledgers and the nodes that store them.</span></footer>
      <//>`}`}var co={rateIn:"messagesIn",rateOut:"messagesOut",throughputIn:"bytesIn",throughputOut:"bytesOut"},qi=Object.keys(co);function zc(e,t){let n=qi.map(o=>{let s=t?e.total[co[o]]-t.total[co[o]]:-1,i=t?(e.takenAt-t.takenAt)/1e3:0;return[o,s>=0&&i>0?s/i:e.total[o]]});return Object.fromEntries(n)}var lo=class{samples=[];#e=new Map;add(t,n){let o={at:t,backlog:0,rateIn:0,rateOut:0,throughputIn:0,throughputOut:0};for(let[s,i]of n){let r=this.#e.get(s),a=r?.reading.takenAt===i.takenAt?r.rates:zc(i,r?.reading);
this.#e.set(s,{reading:i,rates:a}),qi.forEach(l=>o[l]+=a[l]),o.backlog+=i.total.backlog}return this.samples=[...this.samples.filter(s=>t-s.at<=3e5),o],o}},St=new Map;function hn(e){let t=St.get(e)??new lo;St.delete(e),St.set(e,t);for(let n of[...St.keys()].slice(0,-20))St.delete(n);return t}var Gc=3e4,ji=(e,t)=>[[e,"in"],[t,"out"]];function Qc(e,t){let n=t**Math.floor(Math.log(Math.max(1,e))/Math.log(t)),o=n*10**Math.floor(Math.log10(Math.max(1,e/n)));return([1,2,5].find(s=>s*o>=e)??10)*o}function uo({title:e,samples:t,lines:n,format:o}){let[s,i]=[t[0],t[t.length-1]],r=Math.max(Gc,i.at-s.at),a=Qc(1.05*Math.max(...t.flatMap(u=>n.map(([d])=>u[d]))),o===P?1024:1e3),l=u=>100-100*(i.at-u.at)/r,p=n.map(([u],d)=>{let f=$=>100-100*$[u]/a,m=t.map($=>`${l($)},${f($)}`).join(" ");return c`<g class="line-${d}">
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
      <div class="axis dim"><span>${V(r)} ago</span>${l(s)>50&&c`<span>collecting samples…</span>`}<span>now</span></div>
    </section>`}var gn=({samples:e})=>c`
  <div class="columns three">
    <${uo} title="Messages per second" samples=${e} format=${D} lines=${ji("rateIn","rateOut")} />
    <${uo} title="Bytes per second" samples=${e} format=${P} lines=${ji("throughputIn","throughputOut")} />
    <${uo} title="Backlog" samples=${e} format=${D} lines=${[["backlog","entries"]]} />
  </div>`;var Kc=92,kt=e=>e.isWell?e.connection.isUp?"good":"idle":"bad",po=({lag:e})=>e.messages?`${E(e.messages,"message")}, ${V(e.ageMs)}`:"None";function Xc({connection:e,isWell:t}){return e.isUp?t?"Connected":"Stalled":t?"Idle":"Disconnected"}var Jc=({connection:e,rateTo:t,rateFrom:n})=>e.isUp?`\u2192 ${D(t)}/s  \u2190 ${D(n)}/s`:"No connection";function bn({own:e,links:t}){let n=i=>100*(i+.5)/t.length,o=(i,r)=>({left:`${i}%`,top:`${r}%`}),s=t.map((i,r)=>c`
      <div class="label" style=${o(t.length>1?56:50,n(r))}>
        <strong>${i.lag.messages?po(i):"No backlog"}</strong>
        <span class="dim">${Jc(i)}</span>
      </div>
      <div class="place ${kt(i)}" style=${o(86,n(r))}>
        <strong>${i.name}</strong><span class="state ${kt(i)}">${Xc(i)}</span>
      </div>`);return c`
    <div class="map" role="group" aria-label="Map of regions">
      <div style=${{height:`${Math.max(1,t.length)*Kc}px`}}>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          ${t.map((i,r)=>c`<path class=${kt(i)} d="M14,50 H20 C32,50 28,${n(r)} 42,${n(r)} H86" />`)}
        </svg>
        <div class="place own" style=${o(t.length?14:50,50)}><strong>${e}</strong><span class="dim">This region</span></div>
        ${s}
      </div>
    </div>`}var Yc=8,Zc=.9,el=[{title:"Topic",kind:"wide",cell:e=>ae(e.topic)},{title:"Subscription",kind:"name",cell:e=>e.name},{title:"Consumers",kind:"number extra",cell:e=>b(e.consumers)},{title:"Backlog",kind:"number",cell:e=>b(e.backlog)}];async function tl(e){let[{byNode:t,gaps:n},o,s]=await Promise.all([_e(e,""),Ke(e,Yc),Pe(e)]),[i,r]=[[...t.values()],hn(e)];return r.add(Date.now(),t),{gaps:n.length?n:o.gaps,samples:r.samples,topicCount:s.total,total:He(i.map(a=>a.total)),throttled:[...new Set(i.flatMap(
a=>a.throttled))],slowest:o.rows.filter(a=>a.backlog)}}function nl({total:e,throttled:t},n,o){let s=[];for(let{id:l,up:p,health:u}of o?.rows??[]){let d=u?.disk?u.disk.usage/u.disk.limit:0;p||s.push(["bad",`Node ${l} is down.`,"nodes"]),d>=Zc&&s.push(["warn",`The disk of node ${l} is ${b(d*100)} % full.`,"nodes"]);for(let f of u?.disks??[])f.state==="failed"&&s.push(["bad",`The disk at ${f.path} of node ${l} has failed.`,"nodes"]),f.state==="full"&&f.id&&s.push(["warn",`The disk at ${f.path} of n\
ode ${l} is full.`,"nodes"])}let[i,r]=[o?.ledgers("withoutCopies"),o?.ledgers("underReplicated")];i&&s.push(["bad",`${E(i,"ledger")} with entries that have no replica.`,"nodes"]),r&&s.push(["warn",`${E(r,"under-replicated ledger")}.`,"nodes"]);for(let l of n?.links??[])l.isWell||s.push(["bad",`Region ${l.name}: ${l.state}.`,"regions"]);e.held&&s.push(["warn",`Publishing is blocked on ${E(e.held,"topic or partition","topics or partitions")}.`,"topics"]);let a=`${t.slice(0,5).join(", ")}${t.length>
5?", \u2026":""}`;return a&&s.push(["warn",`${E(t.length,"tenant is","tenants are")} throttled: ${a}.`,"tenants"]),s}function Vi({caller:e,scope:t}){let n=w(()=>tl(t),[t],Y),o=w(async()=>t.includes("/")?null:dt(t),[t],L),s=w(async()=>t?null:Ht(),[t],L);if(!n.data)return c`<${W} title="Overview" /><${S} of=${n} />`;let{samples:i,total:r,topicCount:a,slowest:l,gaps:p}=n.data,u=nl(n.data,o.data,s.data),d=[n,o,s].every(m=>m.data!==void 0&&!m.error)&&!p.length,f=s.data?.rows.filter(m=>m.up).length;return c`
    <${W} title="Overview" about="${t&&`${t} in `}${t?"region":"Region"} ${e.region}, Meridian ${e.version}">
      ${d&&!u.length&&T("good","Healthy")}
    <//>
    <${S} of=${{...n,error:n.error??o.error??s.error}} />
    ${u.map(([m,$,_])=>c`<${O} tone=${m}>${$} <a href=${N(_)}>See ${_}</a><//>`)}
    <div class="tiles">
      <${F} label="Topics" value=${b(a)} about="${b(r.loaded)} loaded" />
      <${F} label="Producers" value=${b(r.producers)} />
      <${F} label="Consumers" value=${b(r.consumers)} about=${E(r.subscriptions,"subscription")} />
      <${F} label="Storage" value=${P(r.stored)} about="in loaded topics" />
      ${s.data&&c`<${F} label="Nodes up" value="${f} of ${s.data.rows.length}" />`}
      ${o.data?.links.length?c`<${F} label="Replication backlog" value=${b(o.data.unreplicated.messages)} about="RPO ${V(o.data.unreplicated.ageMs)}" />`:null}
    </div>
    <${gn} samples=${i} />
    <div class="columns">
      <${Q} title="Largest backlogs" tools=${c`<a href=${N("subscriptions")}>All subscriptions</a>`}>
        <${x} columns=${el} rows=${l} id=${Qe} empty="No subscription has a backlog." />
      <//>
      ${o.data?.links.length?c`
        <${Q} title="Regions" tools=${c`<a href=${N("regions")}>Details</a>`}>
          <${bn} own=${e.region} links=${o.data.links} />
        <//>`:null}
    </div>`}var mo={starting:{tone:"warn",label:"Starts when a majority confirms it"},on:{tone:"good",label:"On"},pausing:{tone:"warn",label:"Pauses when a majority confirms it"},paused:{tone:"idle",label:"Paused"}};function Wi({timeout_ms:e,max_loss_s:t,voters:n}){let o=t?`largest loss ${t} s`:"no loss limit";return`Time-out ${e/1e3} s, ${o}, voters ${n.join(", ")}`}function ol({state:e,voters:t,standbys:n},o){let s=`${o} may not be elected`,i=n[o];return e==="paused"||e==="pausing"?{tone:"idle",label:s,reason:"\
the automatic failover is paused"}:i?.state==="barred"?{tone:"bad",label:`${s}, and receipts do not wait for it`,reason:i.reason}:e==="starting"?{tone:"warn",label:s,reason:"no majority of the voters has confirmed the primary region yet"}:t.includes(o)?i?.state==="eligible"?{tone:"good",label:`${o} may be elected`}:{tone:"warn",label:s,reason:i?.reason??"it has not caught up with this primary region yet"}:{tone:"warn",label:s,reason:"it is not a voter: run `meridian geo protect --auto-failover` \
again"}}var Hi=({regions:e,home:t},n)=>e.filter(o=>o!==t?.home).map(o=>ol(n,o)),zi=({from:e,to:t,at_ms:n,silent_ms:o,votes:s})=>`${t} was elected ${X(n)} by ${s.join(", ")}, after ${e} was silent for ${V(o)}`;var Gi=({what:e,advice:t})=>`Blocked: ${e}. Remedy: ${t}.`;function Qi({namespace:{name:e,regions:t,home:n},own:o,onClose:s}){let[i,r]=v(t.find(h=>h!==(n?.home??o))??o),[a,l]=v(!1),p=h=>g("ui/api/switchover",{method:"POST",body:{namespace:e,to:i,redeliver:a,...h}}),u=w(()=>p({dryRun:!0}),[i,a]),d=async()=>{let{outcome:h,obstacle:C,pauseMs:k=0,redelivered:y=0}=await p({dryRun:!1});if(C)throw new Error(`${e} was not switched over. ${Gi(C)}`);if(h==="there")return`${i} was already the primary regio\
n of ${e}.`;let M=y?` ${E(y,"message")} will be redelivered.`:"";return`${i} is now the primary region of ${e}. It was unavailable for ${V(k)}.${M}`},{outcome:f,steps:m=[],obstacle:$,obstacles:_=$?[$]:[]}=u.data??{};return c`
    <${B} title="Switch over ${e}" verb="Switch over" name=${e} isReady=${f==="would"} run=${d} onClose=${s}>
      <label>New primary region
        <select value=${i} onChange=${R(r)}>${t.map(h=>c`<option value=${h}>${h}</option>`)}</select>
      </label>
      <label class="check"><input type="checkbox" checked=${a} onChange=${()=>l(!a)} />
        Do not wait for unacknowledged messages; they are redelivered (--redeliver)</label>
      <section class="plan" aria-label="Dry run">
        <header><h3>Dry run: nothing is changed yet</h3><button type="button" onClick=${u.reload}>Refresh</button></header>
        <${S} of=${u} />
        ${f==="there"&&c`<p>${i} is already the primary region.</p>`}
        <ol>${m.map(h=>c`<li>${h}</li>`)}</ol>
        ${_.map(h=>c`<${O} tone="warn">${Gi(h)}<//>`)}
      </section>
    <//>`}function sl({connection:e}){let t=e.gateways?.map(({node:n,isUp:o})=>`node ${n}${o?"":" (not connected)"}`);return t&&c`<p class="dim">Gateways: ${t.join(", ")}</p>`}var il=[{title:"To region",kind:"strong",cell:e=>e.name},{title:"State",kind:"wide",cell:e=>c`${T(kt(e),e.state)}${e.advice&&c`<p class="dim">${e.advice}</p>`}${sl(e)}`},{title:"Replication backlog",kind:"number extra",cell:po},{title:"Bytes",kind:"number extra",cell:e=>P(e.lag.bytes)}],rl=[{title:"Topic",kind:"wide",cell:e=>c`${ae(
e.name)}${e.trouble&&c`<p class="dim">${e.trouble}</p>`}`},{title:"To region",cell:e=>e.region},{title:"Messages",kind:"number",cell:e=>b(e.messages)},{title:"Age",kind:"number extra",cell:e=>V(e.ageMs)}];function al({home:e,obstacles:t={}}){let n=Object.entries(t).map(([o,s])=>{let i=s.every(({severity:a})=>a==="notice"),r=s.map(({what:a,remedy:l})=>c`<p class="dim">${a}: ${l}</p>`);return c`<div>${i?T("good",`${o}: no known obstacle`):T("warn",`${o}: not ready`)}${r}</div>`});return c`${n}<p class="dim">${e?.
protected?"Protected":"Not protected"}</p>`}var cl=[{title:"Namespace",cell:e=>ft(e.name)},{title:"State",kind:"third",cell:({auto:e,isFenced:t})=>c`
      ${T(mo[e.state].tone,mo[e.state].label)}<p class="dim">${Wi(e)}</p>
      ${t&&c`${T("bad","This node is fenced")}<p class="dim">It has no lease from a majority of the voters, so it does not serve this namespace.</p>`}`},{title:"Standby regions",kind:"third",cell:e=>Hi(e,e.auto).map(({tone:t,label:n,reason:o})=>c`<div>${T(t,n)}${o&&c`<p class="dim">${o}</p>`}</div>`)},{title:"Last election",kind:"third",cell:({auto:{last_election:e}})=>e?c`${zi(e)}<p class="dim">${pe(e.at_ms)}</p>`:c`<span class="dim">None</span>`}];function Ki({caller:e,scope:t,query:n}){let o=n.
get("search")??"",s=w(()=>dt(t),[t],Y),i=w(async()=>o?dt(t,o):null,[t,o],Y),[r,a]=v(null),l=c`<${W} title="Regions" about="Replication from ${e.region} to other regions. For the opposite direction, open that region's console." />`;if(!s.data)return c`${l}<${S} of=${s} />`;let{links:p,unreplicated:u,localNamespaces:d}=s.data,{namespaces:f,hasMore:m}=i.data??s.data,$=p.flatMap(y=>y.laggingTopics.map(M=>({...M,region:y.name}))),_=f.flatMap(y=>y.home?.auto_failover?{...y,auto:y.home.auto_failover}:[]),
h=[{title:"Namespace",kind:"wide",cell:y=>ft(y.name)},{title:"Regions",kind:"extra",cell:y=>y.regions.join(", ")},{title:"Primary region",cell:y=>Qt(y.home)},{title:"Standby regions",kind:"wide",cell:al},{title:"Last changed",kind:"extra",cell:({home:y})=>y?.changed_ms&&`${X(y.changed_ms)}${y.by?` by ${y.by}`:""}`}],C=y=>c`<button aria-label="Switch over ${y.name}" onClick=${()=>a(y)}>Switch over…</button>`;e.isOperator&&h.push({title:"Actions",kind:"actions",cell:C});let k=u.messages?`${E(u.messages,
"message")} would be lost`:"no messages would be lost";return c`
    ${l}<${S} of=${s} />
    ${p.length>0&&c`<${O} tone=${u.messages&&p.some(y=>!y.isWell)?"warn":"idle"}>
      <strong>RPO ${V(u.ageMs)}.</strong> If ${e.region} failed now, ${k}.${d>0&&` This excludes ${E(d,"namespace")} without replication.`}<//>`}
    <${Q} title="Links">
      <${bn} own=${e.region} links=${p} />
      <${x} columns=${il} rows=${p} empty=${c`No other region is registered: see <code>meridian admin clusters create</code>.`} />
    <//>
    <${Q} title="Replicated namespaces" tools=${c`<${$e} label="Search namespaces" value=${o} />`}>
      <${x} columns=${h} rows=${f} id=${y=>y.name} empty=${o?"No namespace matches.":"No namespace is replicated."} />
      ${m&&c`<footer><span class="dim">Showing the first ${f.length}. Search to see the others.</span></footer>`}
    <//>
    ${_.length>0&&c`<${Q} title="Automatic failover">
      <${x} columns=${cl} rows=${_} id=${y=>y.name} />
    <//>`}
    ${$.length>0&&c`<${Q} title="Largest replication backlogs">
      <${x} columns=${rl} rows=${$.sort((y,M)=>M.messages-y.messages)} />
    <//>`}
    ${r&&c`<${Qi} namespace=${r} own=${e.region} onClose=${()=>a(null)} />`}`}var ll=1e3,Xi=500,ul=31e4,Ji=e=>e&&typeof e=="object"?jt(e):e;function pl(e){if(e===null)return c`<span class="dim">NULL</span>`;let t=String(Ji(e));return t.length>Xi?`${t.slice(0,Xi)}\u2026`:t}function ml({columns:e,rows:t,truncated:n,elapsedMs:o}){let s=e.map(({name:a,type:l},p)=>({title:a,kind:/^(smallint|integer|bigint|real|double|numeric)/.test(l)?"number":void 0,cell:u=>pl(u[p])})),i=()=>[e.map(a=>a.name),...t.map(a=>a.map(Ji))],r=c`<span class="dim">${E(t.length,"row")} in ${b(o)} ms</span><${we} name="query" rows=${i} />`;
return c`
    <${Q} title="Result" tools=${r}>
      ${n&&c`<${O} tone="warn">These are the first ${b(t.length)} rows. Use <code>meridian sql</code> for more.<//>`}
      <${x} columns=${s} rows=${t} empty="No rows." />
    <//>`}function dl(e){e.key==="Enter"&&(e.ctrlKey||e.metaKey)&&e.currentTarget.requestSubmit()}function Yi({scope:e,query:t}){let[{isBusy:n,result:o,error:s},i]=v({}),r=J(new AbortController),a=()=>r.current.abort();se(()=>a,[]);let l=re(async u=>{if(n)return;let[d,f]=[String(u.get("statement")),String(u.get("namespace")).trim()];I({statement:d,namespace:f}),i({isBusy:!0});let{signal:m}=r.current=new AbortController,$={query:d,namespace:f,maxRows:ll};try{i({result:await g("admin/v2/sql",{method:"\
POST",body:$,timeMs:ul,isExact:!0,signal:m})})}catch(_){i(m.aborted?{}:{error:le(_)})}}),p=t.get("namespace")??(e?.includes("/")?e:`${e||"public"}/default`);return c`
    <${W} title="SQL" about="Read-only queries over the topics that you may consume. Ctrl+Enter runs the statement." />
    <section class="panel">
      <form class="filters" onSubmit=${l} onKeyDown=${dl}>
        <textarea name="statement" aria-label="Statement" rows="6" required ...${z} defaultValue=${t.get("statement")??"show tables"}></textarea>
        <label>Default namespace<input name="namespace" required ...${z} defaultValue=${p} /></label>
        <button class="primary" disabled=${n}>${n?"Running\u2026":"Run"}</button>
        ${n&&c`<button type="button" onClick=${a}>Cancel</button>`}
      </form>
    </section>
    ${s&&c`<${O} tone="bad"><p class="output">${s}</p><//>`}
    ${o&&c`<${ml} ...${o} />`}`}var Zi=["rateIn","rateOut","backlog","stored","producers","consumers"],er=e=>e.value?e.used/e.value:1,fo=({used:e,value:t,unit:n})=>Gt(e,t,n.startsWith("bytes")?`${P(e)} of ${P(t)}${n.slice(5)}`:`${b(e)} of ${b(t)} ${n}`);async function $o(e){let[{byNode:t,gaps:n},{byNamespace:o}]=await Promise.all([_e(e,"tenants"),Pe(e)]),s=new Map;for(let[r,a]of Object.entries(o)){let[l]=r.split("/");s.set(l,(s.get(l)??0)+a)}let i=[...We([...t.values()].map(r=>r.tenants))].map(([r,a])=>{let l=a.map(u=>u.throttling),
p=l.flatMap(u=>u.throttles).filter(u=>u.active);return{name:r,topicCount:s.get(r)??0,total:He(a.map(u=>u.total)),isSuspended:l[0].suspended,quotas:Ss(l).sort((u,d)=>er(d)-er(u)),throttles:p,throttledBy:[...new Set(p.map(u=>u.limit))]}});return{gaps:n,byNamespace:o,rows:i.sort((r,a)=>a.throttledBy.length-r.throttledBy.length||Ne(r,a))}}function ho({isSuspended:e,throttledBy:t,quotas:n}){return e?T("bad","Suspended"):t.length?T("warn",`Throttled: ${t.join(", ")}`):n.some(o=>o.near)?T("warn","Near \
quota"):T("good","OK")}function fl({quotas:e,throttles:t}){let n=e.find(o=>!t.length||t.some(({limit:s})=>s===o.limit&&o.near));return n?fo(n):t.length?`${t[0].value} (${t[0].owner})`:c`<span class="dim">No quota</span>`}var $l=[{title:"Tenant",kind:"wide",cell:e=>c`<a class="name" href=${N("tenant",{name:e.name})}>${e.name}</a>`},{title:"State",cell:ho},{title:"Closest limit",kind:"extra",cell:fl},{title:"Topics",kind:"number extra",cell:e=>b(e.topicCount)},{title:"In/s",kind:"number",cell:e=>D(
e.total.rateIn)},{title:"Out/s",kind:"number extra",cell:e=>D(e.total.rateOut)},{title:"Backlog",kind:"number extra",cell:e=>b(e.total.backlog)},{title:"Storage",kind:"number extra",cell:e=>P(e.total.stored)}];function tr({scope:e,query:t}){let n=t.get("search")??"",o=w(()=>$o(e),[e],L),s=o.data?.rows.filter(r=>r.name.toLowerCase().includes(n.trim().toLowerCase())),i=()=>[["tenant","topics","bites",...Zi],...(s??[]).map(r=>[r.name,r.topicCount,r.throttledBy.join(" "),...Zi.map(a=>r.total[a])])];
return c`
    <${W} title="Tenants" about=${o.data&&`${E(o.data.rows.length,"tenant")}. Rates, backlogs and storage cover loaded topics.`}>
      <${$e} label="Search tenants" value=${n} /><${we} name="tenants" rows=${i} />
    <//>
    <${S} of=${o} />
    ${s&&c`<section class="panel">
      <${x} columns=${$l} rows=${s} id=${r=>r.name} empty="No tenant matches." />
    </section>`}`}var hl=[{title:"Namespace",kind:"wide",cell:e=>ft(e.name)},{title:"Topics",kind:"number",cell:e=>b(e.topics)}],gl=[{title:"Quota",cell:e=>e.limit},{title:"Usage",kind:"wide",cell:fo}],bl=[{title:"Limit",kind:"wide",cell:e=>c`<strong>${e.limit}</strong> of ${e.owner}: ${e.value}<p class="dim">${e.remedy}</p>`},{title:"State",cell:e=>e.active?T("warn","Throttled"):T("idle","Ended")},{title:"Node",kind:"number extra",cell:e=>e.node},{title:"Since",kind:"extra",cell:e=>X(e.since)},{title:"Events",kind:"\
number extra",cell:e=>b(e.times)},{title:"Longest wait",kind:"number extra",cell:e=>V(e.longestWaitMs)}],_n=(e,t,n="")=>({title:e,kind:`number ${n}`,cell:o=>c`<span class="dim extra">${b(o[`msg${t}`])} · </span>${P(o[`bytes${t}`])}`}),nr=[{title:"Namespace",kind:"wide",cell:e=>c`${e.namespace} ${e.deleted&&c`<span class="tag">deleted</span>`}`},_n("Published","In"),_n("Delivered","Out","extra"),_n("From other regions","ReplicatedIn","extra"),_n("To other regions","ReplicatedOut","extra"),{title:"\
Storage",kind:"number",cell:e=>P(e.storedBytes)},{title:"Offloaded",kind:"number extra",cell:e=>P(e.offloadedBytes??0)}],_l=[{title:"Namespace",kind:"wide",cell:e=>e.deleted?nr[0].cell(e):c`<a href=${N("namespace",{name:e.namespace,tab:"functions"})}>${e.namespace}</a>`},{title:"Invocations",kind:"number",cell:e=>b(e.functionInvocations??0)},{title:"CPU time",kind:"number",cell:e=>V(e.functionCpuMs??0)},{title:"Memory, MiB-seconds",kind:"number extra",cell:e=>b(e.functionMemoryMibSeconds??0)}];function yl({
record:e,usage:t}){let[n,o]=[e.maxFunctionCpuMillis??-1,e.maxFunctionMemoryBytes??-1],s=t.filter(r=>r.functionInvocations||r.functionMemoryMibSeconds);if(!s.length&&n<0&&o<0)return null;let i=`CPU quota: ${n<0?"none":E(n,"millicore")} \xB7 Memory quota: ${o<0?"none":P(o)}`;return c`<${Q} title="Functions" tools=${c`<span class="dim">${i}</span>`}>
    <${x} columns=${_l} rows=${s} empty="No usage recorded yet." />
  <//>`}function wl({name:e,record:t}){let o=w(()=>g(`admin/v2/tenants/${encodeURIComponent(e)}/usage`).catch(s=>{if(s instanceof G&&s.status===404)return null;throw s}),[e],L);return o.data?c`<${Q} title="Total usage">
    <${x} columns=${nr} rows=${o.data.namespaces} empty="No usage recorded yet." />
  <//>
  <${yl} record=${t} usage=${o.data.namespaces} />`:o.error&&c`<${S} of=${o} />`}async function Sl(e){if(!/^[^/]*[^/.][^/]*$/.test(e))throw new Error(`\u201C${e}\u201D is not a tenant name.`);let t=`admin/v2/tenants/${encodeURIComponent(e)}`,[n,o,{byNode:s},{rows:i,gaps:r,byNamespace:a}]=await Promise.all([g(t),g(`admin/v2/namespaces/${encodeURIComponent(e)}`),Ce(`${t}/throttling`),$o(e)]),l=[...s].flatMap(([u,d])=>d.throttles.map(f=>({...f,node:u}))),p=o.map(u=>({name:u,topics:a[u]??0}));return{
record:n,namespaces:p,throttles:l,gaps:r,row:i.at(0)}}function kl(e){return Array.isArray(e)?e.join(", ")||"none":typeof e=="object"&&e?Object.entries(e).map(t=>t.join(" ")).join(", "):String(e)}function or({caller:e,query:t}){let n=t.get("name")??"",o=w(()=>Sl(n),[n],L),{record:s,namespaces:i,throttles:r,row:a}=o.data??{};return c`
    <${W} title=${n} about=${a&&ho(a)}>
      <a class="button" href=${N("topics",{search:`${n}/`})}>View topics</a>
      <${un} caller=${e} scope=${n} />
    <//>
    <${S} of=${o} />
    ${a&&c`
      <${Kt} total=${a.total} topicCount=${a.topicCount} />
      <${Q} title="Namespaces"><${x} columns=${hl} rows=${i} empty="No namespaces yet." /><//>
      <${Q} title="Throttling"><${x} columns=${bl} rows=${r} empty="Not throttled in the last five minutes." /><//>
      <${wl} name=${n} record=${s} />
      <div class="columns">
        <${Q} title="Quotas"><${x} columns=${gl} rows=${a.quotas} empty="No messaging quotas are set." /><//>
        <${Q} title="Configuration"><dl>${Object.entries(s).map(([l,p])=>c`<dt>${l}</dt><dd>${kl(p)}</dd>`)}</dl><//>
      </div>`}`}var vl=50;function Tl({path:e,row:t,onClose:n}){let o=()=>g(`${e}/${t.messageId}`,{method:"DELETE"}).then(()=>"The message was cancelled.");return c`
    <${B} title="Cancel the delayed message" verb="Cancel delivery" name=${t.messageId} run=${o} onClose=${n}>
      <p>Shared and Key_Shared subscriptions never receive it. This cannot be undone.</p>
    <//>`}function xl({path:e,row:t,onClose:n}){let o=async i=>{let r=Date.parse(String(i.get("time")));return await g(`${e}/${t.messageId}`,{method:"PUT",body:{deliverAt:r}}),`The message is due at ${pe(r)}.`},s=pe(t.deliverAt).replace(" ","T").replace(/\.\d+$/,"");return c`
    <${Z} title="Reschedule message ${t.messageId}" verb="Reschedule" run=${o} onClose=${n}>
      <p>With a time in the past, the message is delivered now.</p>
      <label>Due time, in this browser's zone<input name="time" type="datetime-local" step="1" defaultValue=${s} required /></label>
    <//>`}function sr({topic:e,query:t,isAdmin:n}){let[o,s]=[`admin/v2/${A(e)}/delayedMessages`,t.get("after")??""],i=w(()=>g(`${o}?limit=${vl}&after=${encodeURIComponent(s)}`),[o,s],L),{dialog:r,open:a}=q(i.reload),p=[{title:"Message ID",kind:"wide",cell:f=>f.messageId},{title:"Due at",kind:"extra",cell:f=>pe(f.deliverAt)},{title:"Due in",kind:"number",cell:f=>V(f.deliverAt-Date.now())},...n?[{title:"Actions",kind:"actions",cell:f=>Object.entries({Reschedule:xl,Cancel:Tl}).map(([m,$])=>c`
      <button aria-label="${m} ${f.messageId}" onClick=${()=>a($,{path:o,row:f})}>${m}</button>`)}]:[]],{messages:u,next:d}=i.data??{};return c`
    <${S} of=${i} />
    ${u&&c`<${x} columns=${p} rows=${u} id=${f=>f.messageId} empty="No delayed messages." />`}
    ${(s||d)&&c`
      <footer>
        <button disabled=${!s} onClick=${()=>I({after:""})}>First page</button>
        <button disabled=${!d} onClick=${()=>I({after:d})}>Next page</button>
      </footer>`}
    ${r}`}var El={running:"good",starting:"warn",standby:"idle"};async function Ol(e){try{return{table:await g(e)}}catch(t){if(t instanceof G&&t.status===404)return{};throw t}}var ir=e=>N("sql",{statement:`select * from ${hs(e)} limit 100`});function Ml({path:e,onClose:t}){return c`
    <${Z} title="Enable the table" verb="Enable" run=${async o=>{await g(e,{method:"PUT",body:{mode:o.get("mode")}})}} onClose=${t}>
      <${ee} label="Rows" hint="The table starts with the oldest message that the topic retains.">
        <select name="mode">
          <option value="append">One for each message</option>
          <option value="latest">The latest value of each key</option>
        </select>
      <//>
    <//>`}function Cl({path:e,name:t,onClose:n}){return c`
    <${B} title="Disable the table" verb="Disable" name=${t} run=${async s=>{await g(`${e}?purge=${s.has("purge")}`,{method:"DELETE"})}} onClose=${n}>
      <p>The table leaves the catalog, and SQL sees only the messages that the topic retains.</p>
      <div class="checks"><label><input type="checkbox" name="purge" /> Also delete its files</label></div>
    <//>`}function Nl({topic:e,table:t}){let n={State:T(El[t.state]??"bad",t.state),Table:t.table,Location:t.location,Mode:t.settings.mode,Rows:b(t.rows??0),"Undecodable messages":t.errorRows?c`<a href=${ir(`${e}__errors`)}>${b(t.errorRows)}</a>`:"0",Size:`${P(t.bytes??0)} in ${E(t.files??0,"file")}`,Backlog:typeof t.backlog=="number"?b(t.backlog):"\u2013","Last commit":X(t.lastCommitMs)};return c`
    ${t.error&&c`<${O} tone=${t.state==="standby"?"idle":"bad"}>${t.error}<//>`}
    <dl>${Object.entries(n).map(([o,s])=>c`<dt>${o}</dt><dd>${s}</dd>`)}</dl>`}function rr({topic:e,isAdmin:t}){let n=K(e),[o,s]=[`admin/v2/${A(n)}/table`,U(n)?.local],i=w(()=>Ol(o),[o],Y),{dialog:r,open:a}=q(i.reload);if(!i.data)return c`<${S} of=${i} />`;let{table:l}=i.data;return c`
    <header>
      <a href=${ir(n)}>Query with SQL</a>
      ${t&&c`<button onClick=${()=>a(l?Cl:Ml,{path:o,name:s})}>${l?"Disable":"Enable"}…</button>`}
    </header>
    <${S} of=${i} />
    ${l?c`<${Nl} topic=${n} table=${l} />`:c`<p class="empty">This topic has no Iceberg table. SQL reads the messages that it retains.</p>`}
    ${r}`}var Pl=100,Ll=1e5,Al=new Set(["null","boolean","int","long","float","double","bytes","string"]),Il=new TextDecoder("utf-8",{fatal:!0,ignoreBOM:!0}),Tt=e=>Array.from(e,t=>t.toString(16).padStart(2,"0")).join(""),Rl=e=>Number.isSafeInteger(Number(e))?Number(e):String(e),bo=e=>[6,7,8,9].map(t=>Number(e.toPrecision(t))).find(t=>Math.fround(t)===e)??e;function Dl(e,t){let n=BigInt.asIntN(e.length*8,BigInt(`0x0${Tt(e)}`)),o=String(n<0?-n:n).padStart(t+1,"0");return`${n<0?"-":""}${t?`${o.slice(0,-t)}.${o.
slice(-t)}`:o}`}function Bl({logicalType:e,scale:t=0},n){return n instanceof Uint8Array?e==="decimal"&&n.length<=64&&t<=200?Dl(n,t):`0x${Tt(n)}`:typeof n!="number"?n:e==="date"?ue(n*864e5).split("T")[0]:e==="timestamp-millis"?ue(n):e==="timestamp-micros"&&n>=0?ue(Math.floor(n/1e3)).replace("Z",`${String(n%1e3).padStart(3,"0")}Z`):Number.isFinite(n)?n:String(n)}function vt(e,t,n){if(Array.isArray(e))return e.forEach(s=>vt(s,t,n));if(typeof e!="object"||!e)return;if(e.name){let s=e.namespace??t,i=e.
name.includes(".")||!s?e.name:`${s}.${e.name}`;t=i.slice(0,Math.max(0,i.lastIndexOf("."))),n.set(i,{type:e,space:t})}let o=(e.fields??[]).map(s=>s.type);vt([e.type,e.items,e.values,...o],t,n)}var go=class{at=0;values=0;constructor(t,n){this.bytes=t,this.named=n,this.spaces=new Map([...n.values()].map(({type:o,space:s})=>[o,s]))}take(t){if(!(t>=0&&this.at+t<=this.bytes.length))throw new Error("it ends too early");return this.bytes.slice(this.at,this.at+=t)}long(){for(let[t,n]=[0n,0n];n<70n;n+=7n){
let[o]=this.take(1);if(t|=BigInt(o&127)<<n,o<128)return t>>1n^-(t&1n)}throw new Error("a number has no end")}choose(t){let n=Number(this.long());if(!(n in t))throw new Error(`there is no choice ${n}`);return t[n]}blocks(t){let n=[];for(let o=this.long();o!==0n;o=this.long()){o<0&&this.long();for(let s=Math.abs(Number(o));s>0;s--)n.push(t())}return n}read(t,n,o){if(o>Pl||++this.values>Ll)throw new Error("it has more values than are shown");if(Array.isArray(t))return this.read(this.choose(t),n,o+1);
if(typeof t!="string")return Bl(t,this.plain(t,this.spaces.get(t)??n,o+1));if(Al.has(t))return this.read({type:t},n,o);let s=this.named.get(`${n}.${t}`)??this.named.get(t);if(!s)throw new Error(`the schema has no type ${t}`);return this.read(s.type,n,o)}plain(t,n,o){let s=i=>this.read(i,n,o);switch(t.type){case"null":return null;case"boolean":return this.take(1)[0]!==0;case"int":case"long":return Rl(this.long());case"float":return bo(new DataView(this.take(4).buffer).getFloat32(0,!0));case"doubl\
e":return new DataView(this.take(8).buffer).getFloat64(0,!0);case"bytes":return this.take(Number(this.long()));case"string":return Il.decode(this.take(Number(this.long())));case"fixed":return this.take(t.size);case"enum":return this.choose(t.symbols);case"array":return this.blocks(()=>s(t.items));case"map":return Object.fromEntries(this.blocks(()=>[s("string"),s(t.values)]));case"record":case"error":return Object.fromEntries(t.fields.map(i=>[i.name,s(i.type)]));default:return s(t.type)}}},xt=e=>JSON.
parse(e.replace(/("(?:[^"\\]|\\[^])*"?)|\/\/[^\n\r]*|\/\*[^]*?(?:\*\/|$)|^\ufeff|\0/g,(t,n)=>n??" "));function ar(e,t){let n=new Map;vt(e,"",n);let o=new go(t,n),s=o.read(e,"",0);if(o.at<t.length)throw new Error("bytes are left over");return s}var cr=864e5,Ul=new TextDecoder("utf-8",{fatal:!0}),nt=(e,t=0)=>Number(e.getBigInt64(t)),_o=e=>ue(nt(e)),yo={BOOLEAN:[1,e=>e.getInt8(0)!==0],INT8:[1,e=>e.getInt8(0)],INT16:[2,e=>e.getInt16(0)],INT32:[4,e=>e.getInt32(0)],INT64:[8,e=>e.getBigInt64(0)],FLOAT:[4,e=>bo(e.getFloat32(0))],DOUBLE:[8,e=>e.getFloat64(0)],DATE:[8,_o],TIME:[8,_o],TIMESTAMP:[8,_o],INSTANT:[12,e=>ue(nt(e)*1e3+e.getInt32(8)/1e6)],LOCAL_DATE:[8,e=>ue(nt(e)*cr).split("T")[0]],LOCAL_TIME:[8,e=>ue(nt(e)/1e6).slice(11,-1)],LOCAL_DATE_TIME:[
16,e=>ue(nt(e)*cr+nt(e,8)/1e6).slice(0,-1)]},lr=Object.keys(yo),wo=e=>Uint8Array.from(atob(e),t=>t.charCodeAt(0));function yn(e,t){try{let n=new TextDecoder("utf-8",{fatal:!0}).decode(e,{stream:t});if(!/[^\P{Cc}\t\r\n]/u.test(n))return n}catch{}return`0x${Tt(e)}`}function Fl({data:e,properties:t={}},n){let o=(i,r)=>{let a=JSON.parse(e)[i],l=typeof a=="string"?a:JSON.stringify(a);return ur({type:t[`${i}.schema.type`]??"NONE",data:l},r)};if(t["kv.encoding.type"]==="SEPARATED")return o("value",n);let s=4+
Math.max(0,new DataView(n.buffer).getInt32(0));return`${o("key",n.slice(4,s))} \u2192 ${o("value",n.slice(s+4))}`}function ur(e,t){if(e.type==="NONE"||e.type==="BYTES")return yn(t);if(e.type==="JSON")return Ul.decode(t);if(e.type==="STRING")return new TextDecoder(e.properties?.__charset,{fatal:!0}).decode(t);if(e.type==="AVRO")return JSON.stringify(ar(xt(e.data),t));if(e.type==="KEY_VALUE")return Fl(e,t);if(!Object.hasOwn(yo,e.type))throw new Error("the console does not support this type");let[n,
o]=yo[e.type];if(t.length!==n)throw new Error(`it has ${t.length} bytes instead of ${n}`);return String(o(new DataView(t.buffer)))}function Ae(e,t){if(e.payload===null)return{text:"",note:"The value is null."};let n=wo(e.payload);if(n.length<e.size)return{text:yn(n,!0),note:`Showing the first ${P(n.length)} of ${P(e.size)}, undecoded.`};try{return{text:t?ur(t,n):yn(n)}}catch(o){return{text:yn(n),note:`Cannot decode as ${t?.type}: ${o.message}.`}}}function ot(e){try{return/^\s*[[{]/.test(e)&&!/[\d.]{16}/.
test(e)?JSON.stringify(JSON.parse(e),null,2):e}catch{return e}}var pr=e=>new TextDecoder({fffe:"utf-16le",feff:"utf-16be"}[Tt(e.slice(0,2))]).decode(e);var ql=50,jl=2e3,Vl=2e4,[Wl,Hl]=[50,2e3],[zl,mr]=[10,200],Gl=6,kn=e=>`admin/v2/schemas/${A(e).replace(/^[^/]*\//,"")}`,ge=async e=>(await g(`${kn(e)}/schemas`)).getSchemaResponses,je=(e,t,n)=>g(`${ie}/messages/${A(e)}${t?`/${jn(t)}`:""}?${n}`);function Ql({key:e,property:t,text:n,from:o=-1/0,until:s=1/0},{publishTime:i,message:r,text:a}){let[l,...p]=t.split("="),u=new Map(Object.entries(r?.properties??{}));return i>=o&&i<=s&&(!e||r?.key===e)&&(!t||(p.length?u.get(l.trim())===p.join("=").trim():u.
has(l)))&&(!n||a.toLowerCase().includes(n.toLowerCase()))}function Kl({id:e,publishTime:t,producer:n,schemaVersion:o,sealed:s,messages:i},r,a){let l={id:e,partition:a,publishTime:t,producer:n};if(s)return[{...l,text:"",note:`The value cannot be shown: ${s}.`}];let p=o===null?r.at(-1):r.find(u=>u.version===o);return i.map(u=>({...l,id:u.index===null?e:`${e}:${u.index}`,message:u,schema:p,...Ae(u,p)}))}function wn(e,t){let[[n,o],[s,i]]=[e,t].map(r=>r.split(":").map(Number));return n<s||n===s&&o<i}
var So=class{buffer=[];hasMore=!0;fetched=0;#e="";#t;constructor(t,n){this.topic=t,this.filter=n}#n(){let t=async(s,i)=>{if(s===void 0)return"";let{ledgerId:r,entryId:a}=await g(`admin/v2/${A(this.topic)}/messageid/${Math.max(0,s)}`);return`${Math.max(0,r)}:${a+i}`},{from:n,until:o}=this.filter;return Promise.all([t(n,-1),t(o&&o+1,0)])}async fetch(t){let[n,o]=this.#t??=await this.#n(),[s,i,{source:r}]=[n||"0:-1",this.#e||o,this.filter],a={newest:i&&`before=${i}`,oldest:`after=${this.#e||s}`}[r],
l=a===void 0?r.slice(3):null,{entries:p,covered:u=p.length,lastId:d,hasMore:f}=await je(this.topic,l,`limit=${t}&${a??`skip=${this.fetched}`}`);this.buffer=p,this.fetched+=u,this.#e=d??p.at(-1)?.id??this.#e;let m=r==="newest"?!wn(s,this.#e):o&&!wn(this.#e,o);this.hasMore=f&&u>0&&!m}},Sn=class{rows=[];scanned=0;isCancelled=!1;#e;#t;constructor(t,n){this.filter=n,this.#t=t.map(o=>new So(o,n))}get hasMore(){return this.#t.some(t=>t.hasMore||t.buffer.length>0)}async#n(){let{length:t}=this.#t,n=this.#t.
filter(i=>i.hasMore&&!i.buffer.length),o=async()=>{for(let i;!this.isCancelled&&(i=n.pop());){let r=Math.ceil((i.fetched?Hl:Wl)/t);try{await i.fetch(Math.min(mr,Math.max(zl,r)))}catch(a){if(t===1||!(a instanceof G&&a.status===404))throw a;i.hasMore=!1}}},s=await Promise.allSettled(Array.from({length:Math.min(Gl,n.length)},o));for(let i of s)if(i.status==="rejected")throw i.reason}async more(){let t=this.#t,n=this.#e??=await ge(t[0].topic),o=this.filter.source==="newest",s=this.rows.length+ql,i=this.
scanned+Math.min(Vl,jl*t.length),r=({buffer:[p]})=>p?o?-p.publishTime:p.publishTime:1/0,a=0,l=()=>this.rows.length<s&&this.scanned+a*mr<i;for(;this.hasMore&&!this.isCancelled&&l();){await this.#n();let p=t.reduce((m,$)=>r($)<r(m)?$:m),u=p.buffer.shift();if(!u){a++;continue}let d=t.length>1?t.indexOf(p):void 0,f=Kl(u,n,d).filter(m=>Ql(this.filter,m));this.rows.push(...o?f.reverse():f),this.scanned++}}};var Xl=["REAL_TOPIC","REAL_SUBSCRIPTION","ORIGIN_MESSAGE_ID","ORIGIN_MESSAGE_IDY_TIME","RECONSUMETIMES","DELAY_TIME"],Jl=500,Yl=524288;function Et(e){let t=e?.properties.REAL_TOPIC;return t===void 0?void 0:U(t.includes("/")?t:`public/default/${t}`)?.full??t}function Zl(e,t){if(e.sealed)return"encrypted, chunked or damaged";if(e.messages.some(n=>K(Et(n)??t)!==K(t)))return"from another topic";if(e.messages.some(n=>n.hasBinaryKey||n.payload===null))return"with an ordering key, a binary key or a nul\
l value"}var eu=({payload:e,key:t,properties:n,eventTime:o})=>({payloadBase64:e,key:t,properties:Object.fromEntries(Object.entries(n).filter(([s])=>!Xl.includes(s))),eventTime:o&&ue(o)});async function tu(e,t,n){for(let o=0;o<n.length;){let s=[];for(let a=0;o<n.length&&s.length<Jl&&(a+=JSON.stringify(n[o]).length,!(a>Yl&&s.length));o++)s.push(eu(n[o]));let r=(await g(`topics/${A(e)}`,{method:"POST",body:{schemaVersion:t,messages:s}})).messagePublishResults.find(a=>a.errorCode);if(r)throw new Error(
`${e} did not take a message: ${r.errorMsg}`)}}function nu(e,t,n){let o=t.find(s=>s.version===e.schemaVersion);if(!(!o||o.type==="NONE"))return n.findLast(s=>s.type===o.type&&s.data===o.data)?.version??null}async function dr({topic:e,subscription:t,backlog:n,target:o},s,i){if(/^\.\.?$/.test(t))throw new Error("A browser cannot acknowledge on this subscription: use another.");let[r,a]=await Promise.all([ge(e),ge(o)]),l=`topics/${A(e)}/subscription/${encodeURIComponent(t)}/ack`;for(let[p,u]=[0,0];p<
n&&i();){let{entries:d,covered:f=d.length}=await je(e,t,`whole&skip=${u}&limit=${Math.min(100,n-p)}`);if(!f)break;p+=f,u+=f-d.length;let m=[];for(let $ of d){let _=nu($,r,a),h=Zl($,o)??(_===null?"with a schema that the topic does not have":"");h||_===null?(s.left.set(h,(s.left.get(h)??0)+Math.max(1,$.messages.length)),u++):m.length&&m[m.length-1].version===_?m[m.length-1].entries.push($):m.push({version:_,entries:[$]})}for(let $ of m){let _=$.entries.flatMap(h=>h.messages);await tu(o,$.version,_),
await g(l,{method:"POST",body:{messageIds:$.entries.map(h=>h.id)}}),s.moved+=_.length}}}var ou=100,su=500,$r=new TextEncoder,iu=new Map([["date",86400000000000n],["timestamp-millis",1000000n],["timestamp-micros",1000n]]);function hr(e){let t=new Map;vt(e,"",t);let n=new Map([...t.values()].map(({type:o,space:s})=>[o,s]));return function o(s,i){return typeof s=="string"?t.get(`${i}.${s}`)??t.get(s)??{type:{type:s},space:i}:typeof s.type=="object"?o(s.type,i):{type:s,space:n.get(s)??i}}}function Ot(e){let t=[],n=BigInt(e)<<1n^BigInt(e)>>63n;for(;n>0x7fn;n>>=7n)t.push(Number(n&0x7fn)|
128);return[...t,Number(n)]}var ko=e=>[Ot(e.length),e],fr=e=>e.length?[Ot(e.length),e,0]:0,vo=e=>typeof e=="object"&&e!==null&&!Array.isArray(e),To=e=>typeof e=="bigint"||Number.isSafeInteger(e);function ru({logicalType:e},t){if(To(t)||typeof t=="string"&&/^-?\d+$/.test(t))return BigInt(t);let n=iu.get(e),o=typeof t=="string"&&/^\d{4}-\d\d-\d\d/.test(t)?Date.parse(t):NaN;if(!n||Number.isNaN(o))return;let s=/\.\d{3}(\d{1,3})/.exec(t)?.[1].padEnd(3,"0")??0;return(BigInt(o)*1000000n+BigInt(s)*1000n)/
n}function au({logicalType:e,scale:t=0,size:n},o){let s=/^0x((?:[\da-f]{2})*)$/i.exec(o)?.[1]??(o===""?"":void 0),[,i,r=""]=/^(-?\d+)(?:\.(\d+))?$/.exec(o)??[];if(e==="decimal"&&i&&r.length<=t){let a=BigInt(i+r.padEnd(t,"0")),l=n??1;for(;BigInt.asIntN(l*8,a)!==a;)l++;s=BigInt.asUintN(l*8,a).toString(16).padStart(l*2,"0")}return s===void 0?void 0:Uint8Array.from(s.match(/../g)??[],a=>parseInt(a,16))}function gr(e,t){switch(e.type){case"null":return t===null?[]:void 0;case"boolean":return typeof t==
"boolean"?Number(t):void 0;case"int":case"long":{let n=ru(e,t);return n!==void 0&&BigInt.asIntN(e.type==="int"?32:64,n)===n?Ot(n):void 0}case"float":case"double":return typeof t=="number"||typeof t=="bigint"?new Uint8Array((e.type==="float"?Float32Array:Float64Array).of(Number(t)).buffer):void 0;case"string":return typeof t=="string"?ko($r.encode(t)):void 0;case"enum":return e.symbols.includes(t)?Ot(e.symbols.indexOf(t)):void 0;case"bytes":case"fixed":{let n=au(e,t);return e.type==="bytes"?n&&ko(
n):n?.length===e.size?n:void 0}}}function cu(e,t){return e.logicalType||e.type==="bytes"||e.type==="fixed"?t!==null:e.type==="long"?To(t)||Number.isInteger(t):!(e.type==="int"&&typeof t=="string")&&gr(e,t)!==void 0}function lu(e,t){return e.type==="enum"?`one of ${e.symbols.join(", ")}`:e.type==="long"&&Number.isInteger(t)?"a long, without a decimal point or an exponent":!e.logicalType&&(e.type==="bytes"||e.type==="fixed")?`${e.size??"any"} bytes in hexadecimal, such as "0x01ff"`:e.logicalType??
e.type}function uu(e,t){let n=typeof t=="string"&&!/^0x/.test(t)&&!e.some(s=>s.symbols),o=({type:s,logicalType:i})=>To(t)?s==="int"||s==="long":n&&s==="string"&&!i;return[...e.keys()].sort((s,i)=>Number(o(e[i]))-Number(o(e[s])))}function pu(e,t){let[n,...o]=vo(t)?Object.keys(t):[],s=e.findIndex(({type:i,space:r})=>i.name?[i.name,`${r}.${i.name}`].includes(n):i.type===n);return s<0||o.length?[]:[[s,t[n]]]}function br(e,t,{checkOnly:n}={}){let o=hr(e);function s(r,a,l,p,u){let{type:d,space:f}=o(r,
a),m=h=>new Error(p.length?`${p.join(".")}: ${h}`:h);if(p.length>ou)throw new Error("it is nested too deeply");let $=(h,C,k)=>s(h,f,C,[...p,String(k)]);if(Array.isArray(d)){let h,C=d.map(M=>o(M,f)),y=(u?[...d.keys()]:uu(C.map(M=>M.type),l)).map(M=>[M,l]);for(let[M,ye]of n?y:[...y,...pu(C,l)])try{return[Ot(M),s(d[M],f,ye,p,u)]}catch(Te){(d[M]!=="null"||!h)&&(h=Te)}throw h}if(d.type==="array"&&Array.isArray(l))return fr(l.map((h,C)=>$(d.items,h,C)));if(d.type==="map"&&vo(l))return fr(Object.keys(l).
map(h=>[ko($r.encode(h)),$(d.values,l[h],h)]));if(d.fields&&vo(l)){let h=d.fields,C=Object.keys(l).find(k=>!h.some(y=>y.name===k));if(C!==void 0)throw m(`unknown field \u201C${C}\u201D`);return h.map(k=>{if(Object.hasOwn(l,k.name))return $(k.type,l[k.name],k.name);if(!("default"in k)&&![k.type].flat().includes("null"))throw m(`missing field \u201C${k.name}\u201D`);return s(k.type,f,k.default??null,[...p,k.name],!0)})}let _=n?cu(d,l)?[]:void 0:gr(d,l);if(_===void 0)throw m(l===void 0?"missing val\
ue":`expected ${lu(d,l)}`);return _}let i=r=>typeof r=="number"?[r]:Array.isArray(r)?r.flatMap(i):[...r];return Uint8Array.from(i(s(e,"",t,[])))}function _r(e){let t=hr(e),n=su;function o(s,i,r){let{type:a,space:l}=t(s,i);if(--n<0||r.includes(a))return null;if(Array.isArray(a))return o(a.find(u=>u!=="null")??"null",l,r);if(a.type==="array")return[o(a.items,l,r)].filter(u=>u!==null);if(a.fields){let u=d=>[d.name,d.default??o(d.type,l,[...r,a])];return Object.fromEntries(a.fields.map(u))}if(a.type===
"fixed")return`0x${"00".repeat(Math.min(a.size,64))}`;let p={null:null,boolean:!1,string:"",bytes:"0x00",map:{},enum:a.symbols?.[0]};return Object.hasOwn(p,a.type)?p[a.type]:0}return o(e,"",[])}var xo=e=>btoa(Array.from(e,t=>String.fromCharCode(t)).join("")),vn=e=>t=>{let n=e*8;if(!/^-?\d+$/.test(t)||BigInt.asIntN(n,BigInt(t))!==BigInt(t))throw new Error(`expected a ${n}-bit integer`);return new Uint8Array(BigInt64Array.of(BigInt(t)).buffer,0,e).reverse()},yr=e=>t=>{if(!t||Number.isNaN(Number(t)))throw new Error("expected a number");return new Uint8Array(e.of(Number(t)).buffer).reverse()},wr={BOOLEAN:e=>{if(e!=="true"&&e!=="false")throw new Error("expected true or false");return Uint8Array.
of(+(e==="true"))},INT8:vn(1),INT16:vn(2),INT32:vn(4),INT64:vn(8),FLOAT:yr(Float32Array),DOUBLE:yr(Float64Array)},Eo=({type:e,properties:t})=>e==="STRING"?/^utf-?8$/i.test(t?.__charset??"utf-8"):["JSON","AVRO",...Object.keys(wr)].includes(e);function Sr({type:e,data:t}){try{return e==="AVRO"||e==="JSON"?JSON.stringify(_r(xt(t)),null,2):""}catch{return""}}function mu(e){try{return qt(e)}catch(t){throw new Error(`The value is not valid JSON: ${t.message}`,{cause:t})}}function kr(e,t,n){if(t==="bas\
e64")return{payloadBase64:e.replace(/\s/g,"")};let o=t==="schema"?n?.type:void 0,s=t==="json"||o==="JSON"||o==="AVRO"?mu(e):void 0;if(!n||!o||o==="STRING"||o==="JSON"&&!n.data)return{payload:e};try{let i=wr[o]?.(e.trim())??br(xt(n.data),s,{checkOnly:o==="JSON"});return o==="JSON"?{payload:e}:{payloadBase64:xo(i)}}catch(i){throw new Error(`The value does not match the schema: ${i.message}.`,{cause:i})}}var Tn=new EventTarget,du=["STRING","JSON"];function fu(e){if(!e)return[["text","Text"],["json","JSON"],["base64","Binary (Base64)"]];let t=`${e.type} schema, version ${e.version}`,n=["base64",`Already encoded (Base64) for the ${t}`];return Eo(e)?[["schema",t],n]:[n]}function $u(e){let n=e.split(/\r?\n/).filter(o=>o.trim()).map(o=>{let[s,...i]=o.split("=");if(!s.trim()||!i.length)throw new Error(`The property \u201C${o}\u201D is not written as name=value.`);return[s.trim(),i.join("=").trim()]});
return Object.fromEntries(n)}async function hu(e,t,n){let o=t&&du.includes(t.type),s=xo(new TextEncoder().encode(t?.data)),r={valueSchema:o?{type:t.type,schema:s,properties:t.properties}:void 0,schemaVersion:t?.version,messages:[n]},a=await g(`topics/${A(e)}`,{method:"POST",body:r}).catch(d=>{throw d instanceof G&&t&&!o&&/SchemaValidationEnforced/.test(d.message)?new Error(`This topic enforces its schema, and the HTTP API cannot declare one of type ${t.type}. Use a Pulsar client. The server said\
: ${d.message}`):d}),[{errorCode:l,errorMsg:p,messageId:u}]=a.messagePublishResults;if(l)throw new Error(p);return u}function gu({topic:e,onClose:t}){let n=w(()=>ge(e),[e]),o=n.data?.at(-1),s=o&&!["NONE","BYTES"].includes(o.type)?o:void 0,i=fu(s),[r,a]=v(""),[l]=i.find(([$])=>$===r)??i[0],[p,u]=v(void 0),d=p??(s&&l==="schema"?Sr(s):""),f=e.startsWith("persistent:"),m=async $=>{let[_,h,C]=["key","properties","delay"].map(M=>String($.get(M)??"")),k=await hu(e,s,{...kr(d,l,s),key:_||void 0,properties:$u(
h),deliverAfterMs:C.trim()&&pn(C,ve)||void 0});if(Tn.dispatchEvent(new Event("published")),!f)return"Published. A non-persistent topic assigns no message ID.";let y=Number(k.split(":")[2]);return c`Published as <code>${k}</code>${y>=0&&` to partition ${y}`}.`};return c`
    <${Z} title="Publish to ${U(e)?.local}" verb="Publish" repeats isReady=${!!n.data} run=${m} onClose=${t}>
      ${n.error&&c`<${S} of=${n} />`}
      <${ee} label="Format">
        <select value=${l} onChange=${R(a)}>${i.map(([$,_])=>c`<option value=${$}>${_}</option>`)}</select>
      <//>
      ${s&&!Eo(s)&&c`<${O} tone="idle">The console cannot encode values of this ${s.type} schema. Paste an encoded value, or use a Pulsar client.<//>`}
      <${ee} label="Value" hint=${l==="schema"&&s?.type==="AVRO"&&"Enter JSON. It is checked against the schema and encoded as Avro."}>
        <textarea rows="6" autofocus ...${z} value=${d} onInput=${R(u)} />
      <//>
      <div class="pair">
        <${ee} label="Key" hint="Optional. It selects the partition."><input name="key" ...${z} /><//>
        ${f&&c`<${ee} label="Delay" hint="Optional. Only shared subscriptions wait."><input name="delay" placeholder="30 s" ...${z} /><//>`}
      </div>
      <${ee} label="Properties"><textarea name="properties" rows="2" placeholder="name=value, one per line" ...${z} /><//>
    <//>`}function vr({topic:e,reload:t}){let{dialog:n,open:o}=q(t);return c`<button class="primary" onClick=${()=>o(gu,{topic:e})}>Publish…</button>${n}`}var xn="redrive";async function bu(e){for(let t of e){let n=Et((await je(t,null,"limit=1")).entries[0]?.messages[0]);if(n)return K(n)}return""}function _u({topic:e,parts:t,stats:n,onClose:o}){let s=Object.keys(n.subscriptions).filter(h=>n.subscriptions[h].isDurable),[i,r]=v(s.includes(xn)?xn:s[0]??xn),a=w(()=>bu(t),[e]),[l,p]=v(void 0),[u,d]=v(0),f=J(!0);se(()=>()=>{f.current=!1},[]);let m=U((l??a.data??"").trim()),$=async()=>{if(!m||K(m.full)===K(e))throw new Error("The target must be a differe\
nt topic.");if(!m.full.startsWith("persistent://"))throw new Error("The target must be a persistent topic.");let h={moved:0,left:new Map},C=()=>(d(h.moved),f.current);try{let{partitions:y}=await g(`admin/v2/${A(m.full)}/partitions`);y||await g(`admin/v2/${A(m.full)}/stats`),await g(pt(e,i),{method:"PUT",body:"earliest"}).catch(M=>{if(!(M instanceof G&&M.status===409))throw M});for(let M of t){let{msgBacklog:ye,consumers:Te}=(await g(`admin/v2/${A(M)}/stats`)).subscriptions[i];if(Te.length)throw new Error(
`Subscription ${i} has consumers: stop them, or choose another.`);await dr({topic:M,subscription:i,backlog:ye,target:m.full},h,C)}}catch(y){throw new Error(`${le(y)} (${b(h.moved)} redriven; the rest remain in the backlog.)`,{cause:y})}let k=[...h.left].map(([y,M])=>` Skipped: ${b(M)} ${y}.`);return`Redrove ${E(h.moved,"message")} to ${m.full}.${k.join("")}`},_=h=>c`<option value=${h}>
    ${h} (${s.includes(h)?`${b(n.subscriptions[h].msgBacklog)} in backlog`:"new, starts at the oldest message"})</option>`;return c`
    <${B} title="Redrive dead letters" verb="Redrive" name=${m?.full.replace(/^persistent:\/\//,"")??"\u2026"}
      isReady=${!!m} run=${$} onClose=${o}>
      <p>Each message is published again and then acknowledged here. <strong>Every subscription</strong> of the target receives it again.
        Messages from another topic are skipped. Closing this dialog stops the redrive.</p>
      <label>Subscription
        <select value=${i} onChange=${R(r)}>${[...new Set([...s,xn])].map(_)}</select>
      </label>
      <label>Target topic<input value=${l??a.data??""} placeholder="tenant/namespace/topic" onInput=${R(p)} /></label>
      ${a.error&&c`<${O} tone="bad">${a.error}<//>`}
      ${u>0&&c`<p role="status">${b(u)} redriven so far.</p>`}
    <//>`}function En(e){let[t,n]=v(!1);return c`<button onClick=${()=>n(!0)}>Redrive…</button>${t&&c`<${_u} ...${e} onClose=${()=>{n(!1),e.reload()}} />`}`}var Oo=(e,t,n,o)=>g(`${pt(e,t)}/${n}`,{method:"POST",body:o});function yu({topic:e,isWhole:t,name:n,onClose:o}){let[s,i]=v(t?"some":"all");return c`
    <${B} title="Skip messages" verb="Skip" name=${n} run=${async a=>{let l=Number(a.get("entries"));return await Oo(e,n,s==="all"?"skip_all":`skip/${l}`),s==="all"?"The backlog was skipped.":`Skipped up to ${E(l,"entry","entries")}.`}} onClose=${o}>
      <p>Skipped messages count as acknowledged and are never delivered to this subscription. An entry is one message, or one batch.</p>
      <label>Messages to skip
        <select value=${s} onChange=${R(i)}>
          <option value="some" disabled=${!t}>The oldest entries${!t&&" (choose a partition first)"}</option>
          <option value="all">The whole backlog</option>
        </select>
      </label>
      ${s==="some"&&c`<label>Entries<input name="entries" type="number" min="1" max="1000000000" defaultValue="1" required /></label>`}
    <//>`}function Mo({topic:e,isWhole:t,name:n,id:o,onClose:s}){let[i,r]=v(o?"id":"time");return c`
    <${B} title="Seek" verb="Seek" name=${n} run=${async l=>{if(i==="id"){let[p,u,d]=String(l.get("id")).split(":");await Oo(e,n,"resetcursor",{ledgerId:p,entryId:u,batchIndex:d})}else await Oo(e,n,`resetcursor/${i==="time"?Date.parse(String(l.get("time"))):0}`);return"The subscription was moved. Its consumers reconnect and continue from the new position."}} onClose=${s}>
      <p>Messages before the new position are skipped. Messages after it are delivered, even if they were acknowledged.</p>
      <label>To
        <select value=${i} onChange=${R(r)}>
          <option value="time">A time</option>
          <option value="earliest">The oldest stored message</option>
          <option value="id" disabled=${!t}>A message${!t&&" (choose a partition first)"}</option>
        </select>
      </label>
      ${i==="time"&&c`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
      ${i==="id"&&c`<label>Ledger:entry, or ledger:entry:index in a batch
        <input name="id" pattern="[0-9]+:[0-9]+(:[0-9]+)?" defaultValue=${o} required /></label>`}
    <//>`}function wu({topic:e,name:t,onClose:n}){return c`
    <${B} title="Delete the subscription" verb="Delete" name=${t} run=${()=>g(pt(e,t),{method:"DELETE"}).then(()=>"The subscription was deleted.")} onClose=${n}>
      <p>Its cursor and backlog are lost. Deletion fails while consumers are connected.</p>
    <//>`}var Tr=e=>Ge(e.consumers.length,e.msgBacklog,e.blockedSubscriptionOnUnackedMsgs);function Su(e){let{"jms.selector":t,"jms.filtering":n}=e.subscriptionProperties??{};return c`<bdi>${e.name}</bdi> ${e.isReplicated&&c`<span class="tag">replicated</span>`}
    ${t&&n!=="false"&&c`<p class="dim">Filter: <code>${t}</code></p>`}
    <div class="phone">${Tr(e)}</div>`}function xr({topic:e,parts:t,stats:n,reload:o}){let[s,i]=v(null),r=()=>{i(null),o()},l=[{title:"Subscription",kind:"wide",cell:Su},{title:"Type",kind:"extra",cell:u=>u.type==="None"?"":u.type},{title:"State",kind:"extra",cell:Tr},{title:"Backlog",kind:"number strong",cell:u=>b(u.msgBacklog)},{title:"Unacked",kind:"number extra",cell:u=>b(u.unackedMessages)},{title:"Delayed",kind:"number extra",cell:u=>b(u.msgDelayed)},{title:"Out/s",kind:"number extra",cell:u=>D(
u.msgRateOut)},{title:"Last ack",kind:"extra",cell:u=>X(u.lastAckedTimestamp)},{title:"Actions",kind:"actions",cell:({name:u,isDurable:d})=>d&&e.startsWith("persistent:")&&c`
      <a class="button" aria-label="Peek ${u}" href=${N("topic",{name:e,tab:"messages",source:`of:${u}`})}>Peek</a>
      ${Object.entries({Skip:yu,Seek:Mo,Delete:wu}).map(([f,m])=>c`
        <button aria-label="${f} ${u}" onClick=${()=>i({Action:m,name:u})}>${f}</button>`)}`}],p=Object.entries(n.subscriptions).map(([u,d])=>({...d,name:u}));return c`
    <${x} columns=${l} rows=${p} id=${u=>u.name} empty="No subscriptions." />
    ${s&&c`<${s.Action} topic=${e} isWhole=${t[0]===e} name=${s.name} onClose=${r} />`}`}var Er=["source","key","property","text","from","until"],ku=300;function vu(e,t){let[n,o,s,i,r,a]=Er.map($=>t.get($)??""),[l,p]=v({}),[u,d]=v(0),f=async $=>{p({scan:$,isBusy:!0});let _=await $.more().then(()=>{},le);p(h=>h.scan===$?{scan:$,error:_}:h)};se(()=>{let $={from:Date.parse(r)||void 0,until:Date.parse(a)+999||void 0},_=new Sn(e,{source:/^(oldest$|of:.)/.test(n)?n:"newest",key:o,property:s,text:i,...$});return f(_),()=>{_.isCancelled=!0}},[e[0],e.length,n,o,s,i,r,a,u]);let m=()=>d($=>$+1);
return se(()=>(Tn.addEventListener("published",m),()=>Tn.removeEventListener("published",m)),[]),{...l,more:f,restart:m}}function Tu({query:e,subscriptions:t,restart:n}){let o=re(r=>{let a=Er.map(l=>{let p=String(r.get(l));return[l,l==="property"?p.trim():p]});a.every(([l,p])=>p===(e.get(l)??""))?n():I(Object.fromEntries(a))}),s=(r,a,l)=>c`<label>${a}<input name=${r} defaultValue=${e.get(r)??""} ...${l} /></label>`,i=[["","Newest first"],["oldest","Oldest first"],...t.map(r=>[`of:${r}`,`Backlog \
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
    </form>`}function Co({row:{partition:e,publishTime:t,producer:n,message:o,schema:s,text:i,note:r}}){let a=[["Partition",e?.toString()],["Published",pe(t)],["Producer",n],["Event time",o?.eventTime&&pe(o.eventTime)],["Key",o?.key],["Size",o&&P(o.size)],["Schema",s&&`${s.type}, version ${s.version}`]].filter(([,u])=>u),l=u=>c`<dl>${u.map(([d,f])=>c`<dt>${d}</dt><dd>${f}</dd>`)}</dl>`,p=Object.entries(o?.properties??{});return c`
    ${l(a)}
    ${p.length>0&&c`<h3>Properties</h3>${l(p)}`}
    ${r&&c`<${O} tone="idle">${r}<//>`}
    ${i&&c`<pre tabindex="0" aria-label="Value">${ot(i)}</pre>`}`}function xu({row:e,subscriptions:t,onSeek:n,onClose:o}){return c`
    <${zn} title="Message ${e.id}" onClose=${o}>
      <${Co} row=${e} />
      <footer>
        ${t.length>0&&c`
          <form class="tools" onSubmit=${re(s=>n(String(s.get("name"))))}>
            <select name="name" aria-label="Subscription">${t.map(s=>c`<option value=${s}>${s}</option>`)}</select>
            <button>Seek to here…</button>
          </form>`}
        <button onClick=${Gn}>Close</button>
      </footer>
    <//>`}function No({rows:e}){let t=({id:o,partition:s,publishTime:i,producer:r,message:a,text:l})=>[o,ue(i),r,a?.key,JSON.stringify(a?.properties),l,s],n=["id","published","producer","key","properties","value","partition"];return c`<${we} name="messages" rows=${()=>[n,...e.map(t)]} />`}function Po({rows:e,parts:t,subscriptions:n,empty:o}){let{dialog:s,open:i}=q(),r=l=>{i(xu,{row:l,subscriptions:n,onSeek:u=>i(Mo,{topic:t[l.partition??0],isWhole:!0,name:u,id:l.id})})},a=[{title:"Message ID",cell:l=>c`<button class="link" aria-label="Message ${l.
id}" onClick=${()=>r(l)}>${l.id}</button>`},...t.length>1?[{title:"Partition",kind:"number extra",cell:l=>l.partition}]:[],{title:"Published",kind:"extra",cell:l=>pe(l.publishTime)},{title:"Key",kind:"name extra",cell:l=>l.message?.key},{title:"Value",kind:"value",cell:l=>l.text.slice(0,ku)||c`<span class="dim">${l.note}</span>`},{title:"Size",kind:"number extra",cell:l=>l.message&&P(l.message.size)}];return c`<${x} columns=${a} rows=${e} empty=${o} />${s}`}function Or(e){let{parts:t,stats:n,query:o}=e,
{scan:s,isBusy:i,error:r,more:a,restart:l}=vu(t,o),p=Object.keys(n.subscriptions).filter($=>n.subscriptions[$].isDurable),u=s?.rows??[],d=E(s?.scanned??0,"entry","entries"),f=`${E(u.length,"message")} in ${d}${t.length>1?` of ${b(t.length)} partitions`:""}`,m=s?.hasMore?`No match in the first ${d}. Load more to continue the search.`:"No messages found.";return c`
    <${Tu} key=${String(o)} query=${o} subscriptions=${p} restart=${l} />
    ${r&&c`<${O} tone="bad">${r}<//>`}
    <${Po} key="table ${o}" rows=${u} parts=${t} subscriptions=${p}
      empty=${i||!s?"Loading\u2026":r?"":m} />
    <footer>
      <span class="dim" role="status">${i?"Loading\u2026":`${f}${s?.hasMore?"; there are more":""}.`}</span>
      ${u.some($=>Et($.message))&&c`<${En} ...${e} />`}
      <${No} rows=${u} />
      <button disabled=${i||!s?.hasMore} onClick=${()=>s&&a(s)}>Load more</button>
    </footer>`}async function Eu(e,t){if(!t)return{};let[n,o]=await Promise.all([g(`${ie}/key/${A(e)}?key=${encodeURIComponent(t)}`),ge(e)]);if(!n.message)return{isDeleted:n.isDeleted};let{schemaVersion:s,sealed:i,message:r}=n,a=s===null?o.at(-1):o.find(p=>p.version===s),l=i?{text:"",note:`The value cannot be shown: ${i}.`}:Ae(r,a);return{row:{...n,schema:a,...l}}}function Mr({topic:e,query:t}){let n=t.get("key")??"",o=w(()=>Eu(e,n),[e,n]),s=re(l=>{let p=String(l.get("key"));p===n?o.reload():I({key:p})}),{row:i,
isDeleted:r}=o.data??{},a=r?"This key was deleted.":"The topic has no value for this key.";return c`
    <form key=${n} class="filters" onSubmit=${s}>
      <label>Key<input name="key" ...${z} defaultValue=${n} required /></label>
      <button class="primary">Look up</button>
    </form>
    <${S} of=${o} />
    ${i&&c`<div class="details"><h3>Message ${i.id}</h3><${Co} row=${i} /></div>`}
    ${o.data&&!i&&c`<p class="empty" role="status">${n?a:"Enter a key to see its latest value."}</p>`}`}var Lo=["AVRO","JSON","PROTOBUF","PROTOBUF_NATIVE","KEY_VALUE"],Ou='{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}';function Mu({topic:e,versions:t,onClose:n}){let o=t.at(-1),[s,i]=v(o?.type??"AVRO"),[r,a]=v(ot(o?.data??"")),l=Lo.includes(s),p=async f=>{let m=f.currentTarget.files?.[0];m&&a(pr(new Uint8Array(await m.arrayBuffer())))},u=async()=>{let f=o&&r===ot(o.data)?o.data:r,m={type:s,schema:l?f:s===o?.type?o.data:"",properties:s===o?.type?o.properties:{}},{version:$}=(await g(
`${kn(e)}/schema`,{method:"POST",body:m})).version;return t.some(_=>_.version===$)?`This schema is already registered as version ${$}.`:`Registered version ${$}.`},d=new Set([...Lo,"STRING",...lr,s]);return c`
    <${Z} title="Upload schema" verb="Upload" run=${u} onClose=${n}>
      <${ee} label="Type">
        <select value=${s} onChange=${R(i)}>${[...d].map(f=>c`<option value=${f}>${f}</option>`)}</select>
      <//>
      ${l&&c`
        <${ee} label="Definition" hint="AVRO and JSON both take an Avro definition. It must pass the topic's compatibility check.">
          <textarea rows="14" required placeholder=${Ou} ...${z} value=${r} onInput=${R(a)} />
        <//>
        <${ee} label="Load from a file"><input type="file" accept=".avsc,.json" onChange=${p} /><//>`}
    <//>`}function Cu({topic:e,versions:t,onClose:n}){let o=async()=>{await g(`${kn(e)}/schema`,{method:"DELETE"})};return c`
    <${B} title="Delete schema" verb="Delete" name=${U(K(e))?.local} run=${o} onClose=${n}>
      <p>This deletes ${E(t.length,"version")}. The topic then accepts any schema, including one that its consumers cannot read.</p>
    <//>`}function Cr({topic:e}){let t=w(()=>ge(e),[e],L),[n,o]=v(""),{dialog:s,open:i}=q(()=>(o(""),t.reload())),r=t.data??[],a=r.find(u=>String(u.version)===n)??r.at(-1),l=a&&[["Type",a.type],["Registered",pe(a.timestamp??0)],...Object.entries(a.properties??{})],p=u=>c`<option value=${u.version}>Version ${u.version}${u===r.at(-1)?" (latest)":""}</option>`;return c`
    <${S} of=${t} />
    ${t.data&&c`
      <header>
        <div>${a&&c`<select aria-label="Version" value=${a.version} onChange=${R(o)}>${r.toReversed().map(p)}</select>`}</div>
        <div class="tools">
          ${a&&c`<button onClick=${()=>i(Cu,{topic:e,versions:r})}>Delete schema…</button>`}
          <button onClick=${()=>i(Mu,{topic:e,versions:r})}>Upload schema…</button>
        </div>
      </header>
      ${l?c`<dl>${l.map(([u,d])=>c`<dt>${u}</dt><dd>${d}</dd>`)}</dl>`:c`<p class="empty">This topic has no schema.</p>`}
      ${a&&Lo.includes(a.type)&&c`<pre tabindex="0" aria-label="Schema definition">${ot(a.data)}</pre>`}`}
    ${s}`}var st="Values whose schema version could not be determined are shown undecoded. The Messages tab decodes stored messages.",Nu=87380;function Pu(e){let t=[0n],n=0n;for(let s of wo(e))t[t.length-1]|=BigInt(s&127)<<n,n=s<128?0n:n+7n,s<128&&t.push(0n);let o=s=>{let i=t.findIndex((r,a)=>a%2===0&&r===BigInt(s<<3));return i<0?-1:Number(BigInt.asIntN(64,t[i+1]))};return{position:`${o(1)}:${o(2)}`,partition:o(3),index:o(4)}}function Nr(e){let{position:t,partition:n,index:o}=Pu(e.messageId),i={id:o<0?t:`${t}\
:${o}`,partition:n<0?void 0:n,publishTime:Date.parse(e.publishTime),text:""},r=e.error??(e.encryptionContext?"it is encrypted":e.chunk&&"it is a chunk of a large message");if(r)return{position:t,row:{...i,note:`The value cannot be shown: ${r}.`}};let a=e.payload??"",l=a.length/4*3-a.slice(-2).replace(/[^=]/g,"").length,p={key:e.key??null,properties:e.properties,eventTime:Date.parse(e.eventTime)||null,size:l};return{position:t,row:{...i,message:p},value:{size:l,payload:a.slice(0,Nu)}}}function On({
row:e,value:t},n){if(!t)return e;let s=(n??[]).map(i=>({schema:i,...Ae(t,i)})).filter(i=>!i.note);return!n||s.some(({text:i})=>i!==s[0].text)?{...e,...Ae(t),note:st}:s.length>1?{...e,text:s[0].text}:{...e,...s[0]??Ae(t,n.at(-1))}}var Lu=1e3,Au=3e3,Mt=class{#e=new Map;#t=0;#n=0;#o=0;get ms(){return performance.now()-this.#n<Au?this.#o:0}record(t,n){let[o,s]=[this.#e.get(t),performance.now()];if(this.#o=this.ms,this.#n=s,o&&wn(n,o.position)){this.#o=Math.max(this.#o,s-o.at);return}o&&(this.#o=n===o.position?s-o.at:0),this.#e.delete(t),s>=this.#t&&!t.startsWith("non-persistent:")&&this.#i(t)}async#i(t){this.#t=1/0;let n=await g(`admin/v2/${A(t)}/lastMessageId`).catch(()=>null);n&&this.#e.set(t,{position:`${n.ledgerId}:${n.entryId}`,
at:performance.now()}),this.#t=performance.now()+Lu}};var Ao=500,Iu=1e4,Ru=2e3,Du=16<<20,Pr=1e3,Bu=5e3,Uu=500,[Fu,qu]=[6,200],ju=({type:e})=>e==="AVRO"||e==="KEY_VALUE",Mn=class{rows=[];received=0;isConnected=!1;isDeleted=!1;lag=new Mt;warning="";error="";filter=()=>!0;#e=[];#t=0;#n;#o=[];#i=!1;#s;#m=0;#a=!1;#r={start:0,messages:0,bytes:0};constructor(t){this.topic=t}async connect(){try{await this.#l(),await this.#d()}catch(o){return this.#f(o),this.#p()}if(this.#a)return;let t=new URL(`../ws/v2/reader/${A(this.topic)}?messageId=latest&receiverQueu\
eSize=100`,location.href);t.protocol=t.protocol.replace("http","ws"),ce.get("token")&&t.searchParams.set("token",ce.get("token"));let n=this.#s=new WebSocket(t);n.onopen=()=>[this.isConnected,this.error]=[!0,""],n.onmessage=({data:o})=>this.#b(o),n.onclose=({reason:o})=>this.#_(o)}stop(){this.#a=!0,clearTimeout(this.#m),this.#u()}async#d(){let{partitions:t}=await g(`admin/v2/${A(this.topic)}/partitions`);(this.isDeleted||t!==(this.#n??t))&&(this.warning="The topic was recreated or repartitioned,\
 so the tail has restarted. Messages may be missing."),[this.#n,this.isDeleted]=[t,!1]}#f(t){let n=t instanceof G&&t.status===404;this.error=n?"The topic no longer exists. The tail restarts if it is created again.":le(t),n&&([this.isDeleted,this.warning]=[!0,""])}#c({partition:t}){return this.#n?`${this.topic}-partition-${t}`:this.topic}async#l(){this.#t=performance.now(),this.#e=await ge(this.topic)}#u(){this.#s&&(this.#s.onopen=this.#s.onmessage=this.#s.onclose=null),this.#s?.close(),[this.isConnected,
this.lag]=[!1,new Mt]}#p(){this.#a||(this.#m=setTimeout(()=>this.connect(),this.error?3*Pr:Pr))}#$(t){this.received++,this.filter(t)&&this.rows.push(t)>Ao&&this.rows.shift()}async#h(){for(this.#i=!0;this.#o.length&&!this.#a;){let t=this.#o.splice(0),n=await this.#l().then(()=>this.#e,()=>{}),o=t.map(r=>On(r,n)),s=n?t.filter((r,a)=>o[a].note===st):[],i=await this.#g(s);t.forEach((r,a)=>{let l=n?.find(({version:p})=>p===i.get(r));this.#$(l?On(r,[l]):o[a])}),await new Promise(r=>setTimeout(r,Uu))}this.#i=
!1}async#g(t){let n=new Map,o=async i=>{let r=t.filter(({row:m})=>this.#c(m)===i),[a,l]=r[r.length-1].position.split(":").map(Number),[p,u]=r[0].position.split(":").map(Number),d=Math.min(qu,a===p?l+1-u:1/0),{entries:f}=await je(i,null,`limit=${d}&before=${a}:${l+1}`);for(let m of r)n.set(m,f.find(({id:$})=>$===m.position)?.schemaVersion)},s=[...new Set(t.map(({row:i})=>this.#c(i)))];return await Promise.allSettled(s.slice(0,Fu).map(o)),n}#b(t){let[n,o]=[JSON.parse(t),performance.now()],s=Nr(n);
if(this.#i||this.#e.some(ju)?(this.#o.push(s),this.#i||this.#h()):(this.#$(On(s,this.#e)),o-this.#t>Bu&&this.#l().catch(()=>{})),this.lag.record(this.#c(s.row),s.position),o-this.#r.start>1e3&&(this.#r={start:o,messages:0,bytes:0}),this.#r.bytes+=t.length,++this.#r.messages<Ru&&this.#r.bytes<Du&&this.lag.ms<Iu)return this.#s?.send(JSON.stringify({messageId:n.messageId}));this.warning="Messages arrived faster than the console can show them, so some were skipped.",this.#u(),this.#p()}async#_(t){let n=this.
isConnected;if(this.#u(),n)this.warning=`The connection was interrupted${t&&` (${t})`}, so messages may be missing.`;else try{await this.#d(),await g(`topics/${A(this.topic)}?from=latest&max=1&wait=1`),this.error="The WebSocket connection failed. If there is a proxy, it must forward WebSocket requests for /ws/."}catch(o){this.#f(o)}this.#p()}};var Vu=250,Wu=2e3;function Lr({isDeleted:e,isConnected:t,lag:n}){return e?["bad","Stopped"]:t?n.ms<Wu?["good","Live"]:["warn",`At least ${Math.floor(n.ms/1e3)} s behind`]:["warn","Connecting\u2026"]}var Hu=e=>t=>!e||[t.text,t.message?.key].some(n=>n?.toLowerCase().includes(e.toLowerCase()));function Ar({topic:e,parts:t}){let n=Fn(()=>new Mn(e),[e]),[,o]=v(""),[s,i]=v(""),[r,a]=v(null);se(()=>{n.connect();let f=setInterval(()=>o(String([n.received,Lr(n),n.warning,n.error])),Vu);return()=>(clearInterval(
f),n.stop())},[n]),n.filter=Hu(s);let l=(r??n).rows.filter(n.filter).reverse(),p=()=>a(r?null:{rows:[...n.rows],received:n.received}),u=()=>{Object.assign(n,{rows:[],received:0,warning:""}),a(r&&{rows:[],received:0}),o("")},d=r?T("idle",`Paused, ${b(n.received-r.received)} new`):T(...Lr(n));return c`
    <header>
      <span role="status">${d}</span>
      <div class="tools">
        <input class="filter" aria-label="Filter" placeholder="Key or value contains" ...${z} value=${s} onInput=${R(i)} />
        <button onClick=${p}>${r?"Resume":"Pause"}</button>
        <button onClick=${u}>Clear</button>
      </div>
    </header>
    ${n.error&&c`<${O} tone="bad">${n.error}<//>`}
    ${n.warning&&c`<${O} tone="warn">${n.warning}<//>`}
    ${l.some(f=>f.note===st)&&c`<${O} tone="warn">${st}<//>`}
    <${Po} rows=${l} parts=${t} subscriptions=${[]} empty=${n.error?"":"Waiting for new messages\u2026"} />
    <footer>
      <span class="dim">${E(n.received,"message")} received. The newest ${Ao} are kept.</span>
      <${No} rows=${l} />
    </footer>`}var zu=20,Ir=[{title:"Address",kind:"extra",cell:e=>e.address.replace(/^\//,"")},{title:"Client",kind:"extra name",cell:e=>e.clientVersion},{title:"Connected",kind:"extra",cell:e=>X(Date.parse(e.connectedSince))}],Gu=[{title:"Producer",kind:"wide",cell:e=>e.producerName},{title:"In/s",kind:"number",cell:e=>D(e.msgRateIn)},{title:"Bytes/s",kind:"number",cell:e=>P(e.msgThroughputIn)},{title:"Access",kind:"extra",cell:e=>e.accessMode},...Ir],Qu=[{title:"Consumer",kind:"wide",cell:e=>c`${e.consumerName} ${e.
blockedConsumerOnUnackedMsgs&&T("warn","Blocked: too many unacked")}`},{title:"Subscription",kind:"name",cell:e=>e.subscription},{title:"Out/s",kind:"number",cell:e=>D(e.msgRateOut)},{title:"Unacked",kind:"number",cell:e=>b(e.unackedMessages)},{title:"Permits",kind:"number extra",cell:e=>b(e.availablePermits)},{title:"Last ack",kind:"extra",cell:e=>X(e.lastAckedTimestamp)},...Ir],Io=(e,t)=>t.exec(e.metadata??"")?.[1]??"";function Ku(e){return e.bookkeeperDeleted?"Object store":e.offloaded?"Disks\
 and object store":"Disks"}var Xu=[{title:"Ledger",cell:e=>e.ledgerId},{title:"State",cell:e=>Io(e,/state=(\w+)/).toLowerCase()},{title:"Replicas",kind:"wide",cell:e=>e.underReplicated?T("warn","Under-replicated"):Io(e,/writeQuorumSize=(\d+)/)},{title:"Nodes",cell:e=>[...new Set(e.metadata?.match(/\[.*?\]/g)?.join().match(/\d+/g))].join(", ")},{title:"Created",kind:"extra",cell:e=>e.metadata&&X(Number(Io(e,/ctime=(\d+)/)))},{title:"Stored in",cell:Ku},{title:"Entries",kind:"number",cell:e=>b(e.entries)},
{title:"Size",kind:"number",cell:e=>P(e.size)}],Rr=e=>Object.entries(e.subscriptions).flatMap(([t,n])=>n.consumers.map(o=>({...o,subscription:t}))),Ju=({stats:e})=>c`<${x} columns=${Gu} rows=${e.publishers} empty="No producers are connected." />`,Yu=({stats:e})=>c`<${x} columns=${Qu} rows=${Rr(e)} empty="No consumers are connected." />`;function Dr({parts:[e]}){let t=w(()=>g(`admin/v2/${A(e)}/internalStats?metadata=true`),[e]),n=(o,s)=>s||o.entries>0?o:{...o,entries:t.data.currentLedgerEntries,size:t.
data.currentLedgerSize};return c`<${S} of=${t} />
    ${t.data&&c`<${x} columns=${Xu} rows=${t.data.ledgers.toReversed().map(n)} empty="No ledgers yet." />`}`}var Zu=[{tab:"",title:"Subscriptions",Tab:xr,count:e=>Object.keys(e.subscriptions).length},{tab:"producers",title:"Producers",Tab:Ju,count:e=>e.publishers.length},{tab:"consumers",title:"Consumers",Tab:Yu,count:e=>Rr(e).length},{tab:"messages",title:"Messages",Tab:Or,persistentOnly:!0},{tab:"key",title:"Key lookup",Tab:Mr,persistentOnly:!0},{tab:"delayed",title:"Delayed",Tab:sr,persistentOnly:!0},
{tab:"tail",title:"Live tail",Tab:Ar},{tab:"schema",title:"Schema",Tab:Cr},{tab:"table",title:"Table",Tab:rr,persistentOnly:!0},{tab:"policies",title:"Policies",Tab:Ai,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:Si,adminOnly:!0},{tab:"ledgers",title:"Ledgers",Tab:Dr,persistentOnly:!0}],ep=e=>({takenAt:performance.now(),total:{rateIn:e.msgRateIn,rateOut:e.msgRateOut,throughputIn:e.msgThroughputIn,throughputOut:e.msgThroughputOut,messagesIn:e.msgInCounter,messagesOut:e.msgOutCounter,bytesIn:e.
bytesInCounter,bytesOut:e.bytesOutCounter,backlog:Object.values(e.subscriptions).reduce((t,n)=>t+n.msgBacklog,0)}});async function tp(e){let t=K(e),n=g(`admin/v2/${A(t)}/partitions`),{partitions:o}=await(t===e?n:n.catch(()=>({partitions:0}))),s=Array.from({length:o},(l,p)=>`${t}-partition-${p}`),i=o>0&&t===e,r=await g(`admin/v2/${A(e)}/${i?"partitioned-stats?perPartition=false":"stats"}`),a=hn(e);return a.add(Date.now(),new Map([[0,ep(r)]])),{stats:r,samples:a.samples,all:s,parts:i?s:[e]}}function np(e){
return e.lastOffloadFailureTimeStamp>e.lastOffloadSuccessTimeStamp?T("warn","Offloading fails"):e.offloadedStorageSize>0&&`${P(e.offloadedStorageSize)} offloaded`}function op({stats:e,sample:t}){let n=e.oldestBacklogMessageAgeSeconds;return c`
    <div class="tiles">
      <${F} label="Rate in" value="${D(t.rateIn)}/s" about="${P(t.throughputIn)}/s" />
      <${F} label="Rate out" value="${D(t.rateOut)}/s" about="${P(t.throughputOut)}/s" />
      <${F} label="Backlog" value=${b(t.backlog)} about=${n>0&&`oldest ${V(n*1e3)} ago`} />
      <${F} label="Storage" value=${P(e.storageSize??0)} about=${np(e)} />
      ${Object.entries(e.replication).map(([o,s])=>c`
        <${F} label="Replication backlog to ${o}" value=${b(s.replicationBacklog??0)} about=${s.connected?"Connected":T("bad","Disconnected")} />`)}
    </div>`}function Br({caller:e,query:t}){let n=U(t.get("name")??""),o=n?.full??t.get("name")??"",{star:s}=ro(e),[i,r]=v(Y),a=w(()=>tp(o),[o],i),l=a.data?.parts.length??0;se(()=>r(Math.max(Y,l*zu)),[l]);let p=e.isOperator||e.tenants.includes(n?.tenant??""),u=Zu.filter(y=>(p||!y.adminOnly)&&(n?.domain==="persistent"||!y.persistentOnly)),d=u.find(y=>y.tab===t.get("tab"))??u[0],{stats:f,samples:m=[],all:$=[],parts:_=[]}=a.data??{},h={topic:o,parts:_,stats:f,query:t,isAdmin:p,reload:a.reload},C=R(
y=>location.hash=N("topic",{name:y,tab:d.tab})),k=n&&`${n.tenant}/${n.namespace}`;return c`
    <${W} title=${c`<bdi>${n?.local??o}</bdi>`}
      about=${k&&c`${n?.domain} topic in <a href=${N("namespace",{name:k})}>${k}</a>`}>
      ${n&&s($.length?K(o):o)}
      ${$.length>0&&c`
        <select aria-label="Partition" value=${o} onChange=${C}>
          <option value=${K(o)}>All ${E($.length,"partition")}</option>
          ${$.map((y,M)=>c`<option value=${y}>Partition ${M}</option>`)}
        </select>`}
      ${f&&/-DLQ$|dead/i.test(K(n?.local??""))&&c`<${En} ...${h} />`}
      ${f&&c`<${vr} ...${h} />`}
    <//>
    <${S} of=${a} />
    ${f&&c`
      ${f.publishingHeld&&c`<${O} tone="warn">${f.publishingHeld}<//>`}
      <${op} stats=${f} sample=${m.at(-1)} />
      <section class="panel">
        <${Le} label="Topic sections" view="topic" name=${o} shown=${d.tab}
          tabs=${u.map(y=>({...y,badge:y.count&&b(y.count(f))}))} />
        ${d.Tab===Dr&&_.length>1&&c`<${O} tone="idle">This is partition 0; choose another above.<//>`}
        <${d.Tab} ...${h} />
      </section>
      ${d.count&&c`<${gn} samples=${m} />`}`}`}var Ur="admin/v3/transactions",Ro=3;async function sp(){return Object.values(await g(`${Ur}/slowTransactions/0?positions=false`)).sort((t,n)=>t.openTimestamp-n.openTimestamp)}function ip({row:e,onClose:t}){let n=`${Ur}/abortTransaction/${e.txnId.slice(1,-1).replace(",","/")}`,o=()=>g(n,{method:"POST"}).then(()=>"The transaction was aborted.");return c`
    <${B} title="Abort the transaction" verb="Abort" name=${e.txnId} run=${o} onClose=${t}>
      <p>Its messages are never delivered, the messages that it acknowledged are redelivered, and its client's commit fails.</p>
    <//>`}function rp(e){let t=Object.keys({...e.producedPartitions,...e.ackedPartitions});return c`${t.slice(0,Ro).map(n=>c`<div>${ae(n)}</div>`)}
    ${t.length>Ro&&c`<span class="dim">and ${b(t.length-Ro)} more</span>`}`}function Fr(){let e=w(sp,[],L),{dialog:t,open:n}=q(e.reload),o=e.data,s=[{title:"Transaction",cell:i=>i.txnId},{title:"State",kind:"extra",cell:i=>T(i.status==="OPEN"?"good":"warn",i.status)},{title:"Role",kind:"name extra",cell:i=>c`<bdi>${i.owner}</bdi>`},{title:"Topics",kind:"wide extra",cell:rp},{title:"Open for",kind:"number",cell:i=>V(Date.now()-i.openTimestamp)},{title:"Times out in",kind:"number extra",cell:i=>i.
status==="OPEN"&&V(i.openTimestamp+i.timeoutAt-Date.now())},{title:"Actions",kind:"actions",cell:i=>i.status==="OPEN"&&c`<button aria-label="Abort ${i.txnId}" onClick=${()=>n(ip,{row:i})}>Abort</button>`}];return c`
    <${W} title="Transactions" about="Consumers of a topic wait at the first message of its oldest open transaction." />
    <${S} of=${e} />
    ${o&&c`
      <${Q} title=${E(o.length,"open transaction")}>
        <${x} columns=${s} rows=${o} id=${i=>i.txnId} empty="No transactions are open." />
      <//>`}
    ${t}`}var ap=3e4,Do=["auto","light","dark"],cp=[{view:"overview",title:"Overview",depth:2,Page:Vi},{view:"topics",title:"Topics",depth:2,Page:Bi},{view:"topic",under:"topics",title:"Topic",depth:2,Page:Br},{view:"namespace",under:"topics",title:"Namespace",depth:2,Page:Ui},{view:"function",under:"topics",title:"Function",depth:2,Page:Hs},{view:"source",under:"topics",title:"Source",depth:2,Page:Js},{view:"sink",under:"topics",title:"Sink",depth:2,Page:Ys},{view:"subscriptions",title:"Subscriptions",depth:2,
Page:Jt},{view:"sql",title:"SQL",depth:2,Page:Yi},{view:"transactions",title:"Transactions",depth:0,Page:Fr},{view:"regions",title:"Regions",depth:1,Page:Ki},{view:"tenants",title:"Tenants",depth:1,Page:tr},{view:"tenant",under:"tenants",title:"Tenant",depth:1,Page:or},{view:"nodes",title:"Nodes",depth:0,Page:Fi}];function Cn(e,t,n=ut){Ee(()=>(n.addEventListener(e,t),()=>n.removeEventListener(e,t)),[])}function lp(){let[e,t]=v(!1);Cn("offline",()=>t(!0)),Cn("online",()=>t(!1));let n=w(()=>g("ui/\
api/build"),[e],e?1e3:ap).data,o=J(n);return o.current??=n,e?c`<${O} tone="bad">
      The server is not responding. This page reconnects automatically; if the node stays down, open another node's console.
    <//>`:n&&n!==o.current&&c`<${O} tone="warn">
    The server version has changed. <button onClick=${()=>location.reload()}>Reload the page</button>
  <//>`}function up(){let[e,t]=v(document.documentElement.dataset.theme||"auto");return c`<button class="quiet" onClick=${()=>{let o=Do[(Do.indexOf(e)+1)%Do.length];Ve.set("theme",document.documentElement.dataset.theme=o),t(o)}}>Theme: ${e}</button>`}function pp(e){let t=e.target.closest("input, select, textarea, dialog");if(e.key!=="/"||t||e.ctrlKey||e.metaKey)return;e.preventDefault();let n=document.querySelector("input[type=search]");n?n.focus():location.hash=N("topics")}function qr(e,t){let n=e.
isOperator?[""]:[...e.tenants,...e.namespaces];return{scopes:n,scope:n.includes(t)?t:n.at(0)}}function mp({caller:e,logOut:t}){let{view:n,query:o}=Es(),[s,i]=v(ce.get("scope")),{scopes:r,scope:a}=qr(e,s),l=a===""?0:a?.split("/").length??2,p=cp.filter(_=>_.depth>=l&&(a!==void 0||/^(topic|sql)/.test(_.view))),u=p.find(_=>_.view===n)??p[0],d=J(null),f=o.get("name");Cn("keydown",pp,document),se(()=>{document.title=`${f??u.title} \xB7 ${e.region} \xB7 Meridian`,d.current?.focus({preventScroll:!0}),scrollTo(
0,0)},[u,f]);let m=R(_=>{ce.set("scope",_),i(_)}),$=_=>c`<a href=${N(_.view)} aria-current=${_.view===(u.under??u.view)?"page":void 0}>${_.title}</a>`;return c`
    <header class="top">
      <a class="brand" href=${N("overview")}><img src="icon.svg" alt="" />Meridian <span class="tag">${e.region}</span></a>
      <nav aria-label="Views">${p.filter(_=>!_.under).map($)}</nav>
      <div class="tools">
        ${r.length>1&&c`
          <select aria-label="Tenant or namespace" value=${a} onChange=${m}>
            ${r.map(_=>c`<option value=${_}>${_}</option>`)}
          </select>`}
        <${up} />
        ${e.role!==null&&c`<button class="quiet" onClick=${t}>Log out <bdi class="extra">${e.role}</bdi></button>`}
      </div>
    </header>
    <main ref=${d} tabindex="-1"><${u.Page} key="${a} ${f}" caller=${e} scope=${a} query=${o} /></main>`}async function dp(){let[e]=await Promise.all([g(`${ie}/caller`),Vt()]),{scope:t}=qr(e,ce.get("scope"));return t!==void 0&&_e(t,"").catch(()=>{}),e}function fp({logOut:e}){let t=w(dp,[]);return t.data?c`<${mp} caller=${t.data} logOut=${e} />`:c`<main><${S} of=${t} /></main>`}function $p(){let[e,t]=v(null);return Cn("expired",({detail:o})=>{let s=ce.get("token")&&`Your session has ended: ${o}. \
Enter a new token to continue.`;t(i=>i??s)}),c`
    <div class="banner"><${lp} /></div>
    ${e===null?c`<${fp} logOut=${()=>{ce.set("token",""),t("")}} />`:c`<${Zs} prompt=${e} onDone=${()=>t(null)} />`}`}document.documentElement.dataset.theme=Ve.get("theme");Yo(c`<${$p} />`,document.body);
