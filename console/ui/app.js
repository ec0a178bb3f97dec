// Generated from console/src by `npm run bundle`. Holds preact 11.3.0 (MIT) and htm 3.1.1 (Apache-2.0): see LICENSES.txt.
var j,qo,Br,Me,Nn,Lt,jo,Ct,Vo,Ln,Pn,Ur,rt=Symbol.for("pv"),At={},It=[],Fr=/^m(i|n|o|s|text|space)$/,Wo=Array.isArray,An=It.slice,De=Object.assign;function Re(e){e&&e.parentNode&&e.remove()}function Ho(e,t,n){var o,s,i,r={},a=arguments.length;for(i in t)i=="key"?o=t[i]:i=="ref"&&typeof e!="function"?s=t[i]:r[i]=t[i];return a>2&&(r.children=a>3?An.call(arguments,2):n),it(e,r,o,s,null)}function it(e,t,n,o,s){var i={type:e,props:t,key:n,ref:o,__k:null,__:null,__b:0,__e:null,__c:null,constructor:rt,__v:s||++qo,__i:-1,__u:0};return!s&&j.vnode&&j.vnode(i),i}function Rt(e){return e.children}function Nt(e,t){this.props=e,this.context=t,this.__g=0}function Be(e,t){if(t!=null){for(var n;t<e.__k.length;t++)if((n=e.__k[t])&&n.__e)return n.__e;if(typeof e.type!="function"||e.props.__P)return null}return e.__&&Be(e.__,e.__i+1)}function Uo(e){(8&e.__g||(e.__g|=8,Me.push(e),Lt++))&&Nn==j.debounceRendering||((Nn=j.debounceRendering)||queueMicrotask)(zo)}function zo(){try{for(var e,t,n,o,s,i,r,a=1;Me.length;)if(j.__k&&j.__k(),Me.length>a&&Me.sort(jo),e=Me.shift(),
a=Me.length,e&&8&e.__g&&(s=e.__P)&&(o=(t=e.__v).__e,i=[],r=[],(n=De({constructor:rt},t)).__v=t.__v+1,j.vnode&&j.vnode(n),In(s,n,t,e.__n,s.namespaceURI,32&t.__u?[o]:null,i,o||Be(t),32&t.__u,r),n.__v=t.__v,n.__.__k[n.__i]=n,Xo(i,n,r),t.__=t.__e=null,n.__e!=o))for(;(n=n.__)&&n.__c&&!n.props.__P;)n.__e=null,n.__k.some(function(l){return l&&(n.__e=l.__e)})}finally{(Lt=Me.length)&&(Nn||queueMicrotask)(zo)}}function Go(e,t,n,o,s,i,r,a,l,p,u){var d,f,m,$,_,b,M,y=o.__k||It;for(Wo(t)||(t=[t]),l=qr(n,t,y,l,
b=t.length),d=0;d<b;d++)(m=n.__k[d])!=null&&(f=~m.__i&&y[m.__i]||At,m.__i=d,M=In(e,m,f,s,i,r,a,l,p,u),$=m.__e,(f.ref!=m.ref||8&f.__u)&&(f.ref&&Rn(f.ref,null,m,f),m.ref&&u.push(m.ref,m.__c||$,m)),_=_||$,!(4&m.__u)||m.__v&&l&&l==f.__e&&typeof m.type=="function"?typeof m.type=="function"&&M!==void 0?l=M:$&&(l=$.nextSibling):l=Qo(m,l,e,!f.__v),f.__&&(f.__=f.__e=null),m.__u&=-21);return n.__e=_,l}function qr(e,t,n,o,s){var i,r,a,l,p,u,d,f,m,$=n.length,_=$,b=0,M=0,y=e.__k=Array(s);for(i=0;i<s;i++)(r=t[i])!=
null&&typeof r!="boolean"&&typeof r!="function"?(typeof r!="object"||r.constructor===String?r=y[i]=it(null,r):Wo(r)?r=y[i]=it(Rt,{children:r}):r.constructor===rt&&r.__b?r=y[i]=it(r.type,r.props,r.key,r.ref,r.__v):y[i]=r,l=i+b,r.__=e,r.__b=e.__b+1,a=null,~(p=r.__i=jr(r,n,l,_))&&(_--,(a=n[p])&&(a.__u|=2)),a&&a.__v?(r.__u|=16,p==l-1?b--:p==l+1?b++:p!=l&&(p>l?b--:b++,M=1)):(~p||(s>$?b--:s<$&&b++),typeof r.type!="function"&&(r.__u|=4))):y[i]=null;if(M){for(u=[],d=[],i=0;i<s;i++)if((r=y[i])&&16&r.__u){
for(b=0,f=u.length;b<f;)u[m=b+f>>1]<r.__i?b=m+1:f=m;u[b]=r.__i,d[i]=b+1}for(b=u.length;i--;)d[i]&&(d[i]==b?b--:y[i].__u|=4)}if(_)for(i=0;i<$;i++)!(a=n[i])||2&a.__u||(a.__e==o&&(o=Be(a)),Dn(a,a));return o}function Qo(e,t,n,o){var s,i,r,a,l;if(typeof e.type=="function"){if(e.props.__P)return t;if(s=e.__k)for(i=0;i<s.length;i++)(r=s[i])&&(r.__=e,t=Qo(r,t,n,!1));return t}for(t&&!t.parentNode&&(t=Be(e))&&!t.parentNode&&(t=null),a=e.__e,l=t;l&&l.nodeType==8;)l=l.nextSibling;for(a!=l&&(!o&&n.moveBefore&&
a.parentNode?n.moveBefore(a,t):n.insertBefore(a,t||null)),t=a;(t=t&&t.nextSibling)&&t.nodeType==8&&!t.data.startsWith("$s"););return t}function jr(e,t,n,o){var s,i=e.key,r=e.type,a=t[n],l=a&&!(2&a.__u);if(a===null&&i==null||l&&i==a.key&&r==a.type)return n;if(o>(l?1:0)){for(s=n-1;s>=0;s--)if((a=t[s])&&!(2&a.__u)&&i==a.key&&r==a.type)return s;for(s=n+1;s<t.length;s++)if((a=t[s])&&!(2&a.__u)&&i==a.key&&r==a.type)return s}return-1}function Fo(e,t,n){n==null&&(n=""),t[0]=="-"?e.setProperty(t,n):e[t]=n}function Mt(e,t,n,o,s){var i,r;if(t=="style")if(typeof n=="string")e.style.cssText=n;else{if(typeof o=="string"&&(e.style.cssText=o=""),
o)for(t in o)n&&t in n||Fo(e.style,t);if(n)for(t in n)o&&n[t]===o[t]||Fo(e.style,t,n[t])}else if(t[0]=="o"&&t[1]=="n")typeof n!="function"&&(n=null),(e.__e||(e.__e={}))[t]=n,n&&typeof o=="function"||(r=Pn[t]||(Pn[t]=Vr(t)),(e.__a||(e.__a={}))[t]=Ln,i=t!=(t=t.replace(Vo,"$1")),(t=t.slice(2))[0]<"a"&&(t=t.toLowerCase()),n?e.addEventListener(t,r,i):e.removeEventListener(t,r,i));else{if(s=="http://www.w3.org/2000/svg")t=t.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(t!="width"&&t!="heigh\
t"&&t!="href"&&t!="list"&&t!="form"&&t!="tabIndex"&&t!="download"&&t!="rowSpan"&&t!="colSpan"&&t!="role"&&t!="popover"&&t in e)try{return void(e[t]=n??"")}catch{}if(typeof n=="function")return;n==null||n===!1&&t[4]!="-"?e.removeAttribute(t):e.setAttribute(t,t=="popover"&&n==1?"":n)}}function Vr(e){return function(t){var n=this.__e;if(n){if(n=n[e],t[Ct]==null)t[Ct]=Ln++;else if(t[Ct]<this.__a[e])return;return n(j.event?j.event(t):t)}}}function In(e,t,n,o,s,i,r,a,l,p){var u,d,f,m,$,_,b,M,y,E,C,ye,
Te,te,be,Do,Oe,Ie,xe=t.type;if(t.constructor!==rt)return null;128&n.__u&&(l=32&n.__u,u=n.__c.__z)&&(t.__u|=l,d=i=[],u.nodeType==8?a=Pt(u,i):i.push(u),a=i[0]||a),(u=j.__b)&&u(t);e:if(typeof xe=="function"){f=r.length;try{if(M=t.props,y=(u=xe.prototype)&&u.render,E=(u=xe.contextType)&&o[u.__c],C=u?E?E.props.value:u.__:o,(m=n.__c)?(t.__c=m,2&m.__g&&(m.__g|=1)):(y?t.__c=m=new xe(M,C):(t.__c=m=new Nt(M,C),m.constructor=xe,m.render=Hr),E&&E.sub(m),m.state||(m.state={}),m.__n=o,m.__g|=8,m.__h=[],m.__k=
[]),y&&(m.__s||(m.__s=m.state),xe.getDerivedStateFromProps&&(m.__s==m.state&&(m.__s=De({},m.__s)),De(m.__s,xe.getDerivedStateFromProps(M,m.__s)))),$=m.props,_=m.state,m.__v=t,n.__c){if(M!==$&&y&&!xe.getDerivedStateFromProps&&m.componentWillReceiveProps&&m.componentWillReceiveProps(M,C),t.__v==n.__v&&!(8&m.__g)||!(4&m.__g)&&m.shouldComponentUpdate&&m.shouldComponentUpdate(M,m.__s,C)===!1){t.__v!=n.__v&&(m.props=M,m.state=m.__s,m.__g&=-9),t.__e=n.__e,t.__k=n.__k,t.__k.some(function(de){de&&(de.__=
t)}),It.push.apply(m.__h,m.__k),m.__k=[],m.__h.length&&r.push(m),a=Be(n);break e}m.componentWillUpdate&&m.componentWillUpdate(M,m.__s,C),y&&m.componentDidUpdate&&m.__h.push(function(){m.componentDidUpdate($,_,b)})}else y&&!xe.getDerivedStateFromProps&&m.componentWillMount&&m.componentWillMount(),y&&m.componentDidMount&&m.__h.push(m.componentDidMount);m.context=C,m.props=M,m.__P=e,m.__g&=-5,ye=j.__r,Te=y?1:25;do m.__g&=-9,ye&&ye(t),u=m.render(m.props,m.state=m.__s,m.context);while(8&m.__g&&--Te);
y&&(It.push.apply(m.__h,m.__k),m.__k=[]),m.state=m.__s,m.getChildContext&&(o=De({},o,m.getChildContext())),y&&n.__c&&m.getSnapshotBeforeUpdate&&(b=m.getSnapshotBeforeUpdate($,_)),te=u&&u.type===Rt&&u.key==null?u.props.children:u,M.__P&&(u=a,s=(e=M.__P).namespaceURI,l=i=null,n.props&&n.props.__P!=e&&(n.__k.some(function(de){de&&Dn(de,de)}),n.__k=null),a=n.__k&&Be(n,0)),a=Go(e,te,t,n,o,s,i,r,a,l,p),M.__P&&(t.__e=null,a=u),t.__u&=-161,d&&d.some(Re),m.__h.length&&r.push(m),1&m.__g&&(m.__g&=-4)}catch(de){
if(r.length=f,t.__v=null,l||i)if(de&&de.then){if(t.__u|=128|l,i){for(~(Oe=i.indexOf(a||void 0))||(Oe=i.length);(Ie=i[Oe-1])&&Ie.nodeType==8;)Oe--;for(;Oe<i.length;Oe++)if(Ie=i[Oe])if(i[Oe]=null,be){if(Ie==Do)break}else{if(Ie.nodeType!=8)break;Ie.data.startsWith("$s")&&(Do=Pt(be=Ie))}}if(!be){for(;a&&a.nodeType==8&&a.nextSibling;)a=a.nextSibling;be=a}(u=Pt(be=t.__c.__z||(t.__c.__z=be)))?(t.__e=be,a=u):t.__e=a,a=a&&a.nextSibling}else i&&i.some(Re);else t.__e=n.__e;t.__k||(t.__k=n.__k||[]),t.__k.some(
function(Bo){Bo&&(Bo.__=t)}),de&&de.then||Ko(t),(u=n.__c)&&u.__v!=t&&((t.__c=u).__v=t),j.__e(de,t,n)}}else a=t.__e=Wr(n.__e,t,n,o,s,i,r,l,p,e);return(u=j.diffed)&&u(t),a}function Pt(e,t){if(e&&e.nodeType==8&&e.data.startsWith("$s"))for(var n=1;e=e.nextSibling;){if(e.nodeType==8){if(e.data.startsWith("$s"))n++;else if(e.data.startsWith("/$s")&&!--n)return e}t&&t.push(e)}}function Ko(e){e&&(e.__c&&(e.__c.__g|=4),e.__k&&e.__k.some(Ko))}function Xo(e,t,n){for(var o=0;o<n.length;)Rn(n[o++],n[o++],n[o++]);
j.__c&&j.__c(t,e),e.some(function(s){try{e=s.__h,s.__h=[],e.some(function(i){i.call(s)})}catch(i){j.__e(i,s.__v)}})}function Wr(e,t,n,o,s,i,r,a,l,p){var u,d,f,m,$,_,b,M,y=n.props||At,E=t.props,C=t.type;if(C=="svg"?s="http://www.w3.org/2000/svg":C=="math"?s="http://www.w3.org/1998/Math/MathML":s||(s="http://www.w3.org/1999/xhtml"),i){for(u=0;u<i.length;u++)if(($=i[u])&&(C?$.localName==C:$.nodeType==3)){e=$,i[u]=null;break}}if(!e){if(M=p.ownerDocument||document,!C)return M.createTextNode(E);e=M.createElementNS(
s,C,E.is?E:p),a&&(j.__m&&j.__m(t,i),a=!1),i=null}if(C){if(p=C=="template"&&e.content||e,i=C=="textarea"&&E.defaultValue!=null?null:i&&An.call(p.childNodes),!a&&i)for(y={},u=0;u<e.attributes.length;u++)y[($=e.attributes[u]).name]=$.value;for(u in y)$=y[u],u=="dangerouslySetInnerHTML"?f=$:u=="children"||u in E||u=="value"&&"defaultValue"in E||u=="checked"&&"defaultChecked"in E||Mt(e,u,null,$,s);for(u in E)$=E[u],u=="children"?m=$:u=="dangerouslySetInnerHTML"?d=$:u=="value"?_=$:u=="checked"?b=$:a&&
typeof $!="function"||y[u]===$||Mt(e,u,$,y[u],s);d?(a||f&&(d.__html==f.__html||d.__html==e.innerHTML)||(e.innerHTML=d.__html),t.__k=[]):(f&&(e.textContent=""),(C=="foreignObject"||s=="http://www.w3.org/1998/Math/MathML"&&Fr.test(C))&&(s="http://www.w3.org/1999/xhtml"),Go(p,m,t,n,o,s,i,r,i?i[0]:n.__k&&Be(n,0),a,l),i&&i.some(Re)),a&&C!="textarea"||(u="value",C=="progress"&&_==null?e.removeAttribute(u):_==null||_===e[u]&&(C!="progress"||_)||Mt(e,u,_,y[u],s),u="checked",b!=null&&b!=e[u]&&Mt(e,u,b,y[u],
s))}else y===E||a&&e.data==E||(e.data=E);return e}function Rn(e,t,n,o){try{typeof e=="function"?t?t.__x=e(t)||1:o&&(o=o.__c||o.__e)&&(t=o.__x)&&(o.__x=null,typeof t=="function"?t():e(null)):e.current=t}catch(s){j.__e(s,n)}}function Dn(e,t,n){var o,s,i,r;if(j.unmount&&j.unmount(e),!(o=e.ref)||o.current&&o.current!=e.__e||Rn(o,null,t,e),o=e.__c){if(o.componentWillUnmount)try{o.componentWillUnmount()}catch(a){j.__e(a,t)}o.__P=o.__n=null}if(o=e.__k)for(r=0;r<o.length;r++)o[r]&&Dn(o[r],t,typeof e.type!=
"function"||n&&!e.props.__P);n||((o=e.__c)&&(o=o.__z)&&(s=Pt(o,i=[]))&&(o==e.__e&&i.some(Re),Re(s),Re(o)),Re(e.__e)),e.__e=e.__c=e.__=null}function Hr(e,t,n){return this.constructor(e,n)}function Jo(e,t){var n,o,s,i;j.__&&j.__(e,t),t.nodeType==9&&(t=t.documentElement),o=(n=e&&32&e.__u)?null:t.__k,t.__k=it(Rt,{children:[e]}),s=[],i=[],In(t,t.__k,o||At,At,t.namespaceURI,o?null:t.firstChild?An.call(t.childNodes):null,s,o?o.__e:t.firstChild,n,i),Xo(s,t.__k,i),t.__k.props.children=null}j={__e:function(e,t,n,o){for(var s,i,r;t=t.__;)if((s=t.__c)&&(t=s.__v)&&!(1&s.__g)){s.__g|=4;try{if((r=(i=s.constructor)&&i.getDerivedStateFromError)&&s.setState(i.getDerivedStateFromError(e)),s.componentDidCatch&&(s.componentDidCatch(e,o||{}),r=1),r&&8&s.__g)return void(s.__g|=2)}catch(a){e=a}}throw Lt=0,e}},qo=0,Br=function(e){return e!=null&&e.constructor===rt},Nt.prototype.setState=function(e,t){var n=this.__s;n&&n!=this.state||(n=this.__s=De({},this.state)),typeof e=="function"&&(e=e(De({},
n),this.props)),e&&(De(n,e),this.__v&&(t&&this.__k.push(t),Uo(this)))},Nt.prototype.forceUpdate=function(e){this.__v&&(this.__g|=4,e&&this.__h.push(e),Uo(this))},Nt.prototype.render=Rt,Me=[],Lt=0,jo=function(e,t){return e.__v.__b-t.__v.__b},Ct=Symbol(),Vo=/(PointerCapture)$|Capture$/i,Ln=0,Pn={},Ur=0;var is,me,Yo,Bn=Object.is,Dt=0,rs=[],Bt=[],oe=j,Zo=oe.__r,es=oe.diffed,ts=oe.__c,ns=oe.unmount;function Ut(e){var t=is++;oe.__h&&oe.__h(me,t,Dt||e),Dt=0;var n=me.__H||(me.__H={__:[],__h:[]});return n.__[t]||(n.__[t]={})}function k(e){return Dt=1,zr(cs,e)}function zr(e,t,n){var o,s=Ut(2);return s.t=e,s.__c||(s.__=[n?n(t):cs(void 0,t),function(i){var r=(s.__N||s.__)[0],a=s.t(r,i);Bn(r,a)||(s.__N=[a,s.__[1]],s.__c.setState({}))}],s.__c=me,me.__f||(me.__f=!0,me.shouldComponentUpdate=(o=me.shouldComponentUpdate,
function(i,r,a){var l=this.__H;if(!l)return!0;var p=!1,u=this.props!=i;if(l.__.some(function(f){f.__N&&(p=!0,Bn(f.__[0],f.__N[0])||(u=!0))}),o){var d=o.call(this,i,r,a);return p?d||u:d}return!p||u}))),s.__}function se(e,t){var n=Ut(3);!oe.__s&&qn(n.__H,t)&&(n.__P=!0,n.__=e,n.u=t,me.__H.__h.push(n))}function Ee(e,t){var n=Ut(4);!oe.__s&&qn(n.__H,t)&&(n.__P=!1,n.__=e,n.u=t,me.__h.push(n))}function X(e){return Dt=5,Fn(function(){return{current:e}},[])}function Fn(e,t){var n=Ut(7);return qn(n.__H,t)&&(n.__=e(),n.__H=t),n.__}function as(e){for(var t,n=[],o=function(){try{at(t)}catch(s){e?oe.__e(s,{__:(t=t.__P)&&t.__v}):(t.__c=function(){throw s},n.push(t))}};t=Bt.shift();)o();Bt=n}function Gr(){var e;do for(as(1);e=rs.shift();){var t=e.__H;if(e.__P&&t)try{t.__h.some(at),t.__h.some(Un),t.__h=[]}catch(n){t.__h=[],oe.__e(n,e.__v)}}while(Bt.length)}oe.__k=as,oe.__r=function(e){Zo&&Zo(e);var t=e.__c,n=t.__H;n&&(me==t?t.__h=[]:(n.__h.some(at),n.__h.some(Un)),n.__h=[],n.__.some(function(o){o.__N&&(o.__=o.__N),o.u=o.__N=void 0})),
me=t,is=0},oe.diffed=function(e){es&&es(e);var t=e.__c;t&&t.__H&&(t.__H.__h.length&&ss(rs.push(t)),t.__H.__.some(function(n){n.u&&(n.__H=n.u)})),me=null},oe.__c=function(e,t){t.some(function(n){try{n.__h.some(at),n.__h=n.__h.filter(function(o){return!o.__||Un(o)})}catch(o){n.__h=[function(){throw o}]}}),ts&&ts(e,t)},oe.unmount=function(e){ns&&ns(e);var t,n,o=e.__c;o&&o.__H&&(o.__H.__.some(function(s){try{if(s.__P&&s.__c){if(n===void 0){for(n=e.__;n&&(!n.__c||!n.__c.__P);)n=n.__;n=n&&n.__c}s.__P=
n,ss(Bt.push(s))}else at(s)}catch(i){t=i}}),o.__H=void 0,t&&oe.__e(t,o.__v))};var os=typeof requestAnimationFrame=="function";function Qr(e){var t=function(){clearTimeout(n),os&&cancelAnimationFrame(o),setTimeout(e)},n=setTimeout(t,35),o=os&&requestAnimationFrame(t)}function ss(e){e!=1&&Yo==oe.requestAnimationFrame||((Yo=oe.requestAnimationFrame)||Qr)(Gr)}function at(e){var t=e.__c;typeof t=="function"&&(e.__c=void 0,t())}function Un(e){e.__c=e.__()}function qn(e,t){return!e||e.length!=t.length||
t.some(function(n,o){return!Bn(n,e[o])})}function cs(e,t){return typeof t=="function"?t(e):t}var ct=`bigint${crypto.getRandomValues(new BigUint64Array(1))[0]}:`;function Ft(e){let t=JSON.parse(e),n=e.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[-\d][\d.eE+-]*/g,o=>/^-?\d+$/.test(o)&&!Number.isSafeInteger(Number(o))?`"${ct}${o}"`:o);return n===e?t:JSON.parse(n,(o,s)=>typeof s=="string"&&s.startsWith(ct)?BigInt(s.slice(ct.length)):s)}var qt=e=>JSON.stringify(e,(t,n)=>typeof n=="bigint"?`${ct}${n}`:n).replace(new RegExp(`"${ct}(-?\\d+)"`,"g"),"$1");function ls(e){let t=new Map;return{get(n){try{return t.get(n)??window[e].getItem(`meridian.${n}`)??""}catch{return""}},set(n,o){try{window[e].setItem(`meridian.${n}`,o)}catch{t.set(n,o)}}}}var ce=ls("sessionStorage"),Ve=ls("localStorage");var ie="admin/v2/meridian/console",Kr=2e4,Xr=6e4,Jr=5e3,Yr=1500,ut=new EventTarget,G=class extends Error{constructor(t,n){super(n),this.status=t}},le=e=>e instanceof Error?e.message:String(e);async function us(e,{method:t="GET",body:n,timeMs:o,signal:s}){let i=AbortSignal.timeout(o??(t==="GET"?Kr:Xr)),r=ce.get("token");try{let a=await fetch(`../${e}`,{method:t,headers:{"Content-Type":"application/json",...r&&{Authorization:`Bearer ${r}`}},body:n===void 0?void 0:qt(n),redirect:"manual",cache:"no-\
store",signal:s?AbortSignal.any([s,i]):i});return{status:a.status,isRedirect:a.type==="opaqueredirect",text:await a.text()}}catch{s?.throwIfAborted();let a=t==="GET"?"":" The outcome is unknown: check before you retry.";throw e.startsWith("ui/api/nodes/")||ut.dispatchEvent(new Event("offline")),new G(0,`No response from the server.${a}`)}}function ps(e,t){try{return t?Ft(e):JSON.parse(e)}catch{return null}}async function h(e,t={}){let{status:n,isRedirect:o,text:s}=await us(e,t);if(o){let{here:a,
nodes:l}=await jt(),p=l.find(u=>u.isUp&&u.id!==a);if(p&&!e.startsWith("ui/"))return h(`ui/api/nodes/${p.id}/${e}`,t);throw new G(503,"The request was redirected: try again, or reload the page.")}let i=ps(s,t.isExact),r=n>=502&&!i?.reason;if(ut.dispatchEvent(new Event(r?"offline":"online")),n<300)return i;throw n===401&&await Zr(),e.startsWith("ui/api/nodes/")&&i?.reason?.startsWith("no such path")?new G(n,"The node runs an older version: upgrade it."):new G(r?0:n,i?.reason??`The server responded\
 with HTTP ${n}.`)}async function Zr(){let{status:e,text:t}=await us(`${ie}/nodes`,{});e===401&&ut.dispatchEvent(new CustomEvent("expired",{detail:ps(t)?.reason??""}))}var lt;function jt(){let[e,t]=[performance.now(),ce.get("token")];return(!lt||e-lt.at>Yr||lt.token!==t)&&(lt={at:e,token:t,nodes:h(`${ie}/nodes`)}),lt.nodes}async function Ce(e){let{here:t,nodes:n}=await jt(),o=[],s=l=>h(`ui/api/nodes/${l}/${e}`,{timeMs:Jr}).catch(p=>{o.push({node:l,reason:le(p)})}),i=n.filter(l=>l.isUp&&l.id!==t).
map(l=>l.id),r=await Promise.all([h(e),...i.map(s)]),a=new Map([t,...i].map((l,p)=>[l,r[p]]));return o.forEach(l=>a.delete(l.node)),{byNode:a,gaps:o}}var ds=function(e,t,n,o){var s;t[0]=0;for(var i=1;i<t.length;i++){var r=t[i++],a=t[i]?(t[0]|=r?1:2,n[t[i++]]):t[++i];r===3?o[0]=a:r===4?o[1]=Object.assign(o[1]||{},a):r===5?(o[1]=o[1]||{})[t[++i]]=a:r===6?o[1][t[++i]]+=a+"":r?(s=e.apply(a,ds(e,a,n,["",null])),o.push(s),a[0]?t[0]|=2:(t[i-2]=0,t[i]=s)):o.push(a)}return o},ms=new Map;function fs(e){var t=ms.get(this);return t||(t=new Map,ms.set(this,t)),(t=ds(this,t.get(e)||(t.set(e,t=(function(n){for(var o,s,i=1,r="",a="",l=[0],p=function(f){i===1&&
(f||(r=r.replace(/^\s*\n\s*|\s*\n\s*$/g,"")))?l.push(0,f,r):i===3&&(f||r)?(l.push(3,f,r),i=2):i===2&&r==="..."&&f?l.push(4,f,0):i===2&&r&&!f?l.push(5,0,!0,r):i>=5&&((r||!f&&i===5)&&(l.push(i,0,r,s),i=6),f&&(l.push(i,f,0,s),i=6)),r=""},u=0;u<n.length;u++){u&&(i===1&&p(),p(u));for(var d=0;d<n[u].length;d++)o=n[u][d],i===1?o==="<"?(p(),l=[l],i=3):r+=o:i===4?r==="--"&&o===">"?(i=1,r=""):r=o+r[0]:a?o===a?a="":r+=o:o==='"'||o==="'"?a=o:o===">"?(p(),i=1):i&&(o==="="?(i=5,s=r,r=""):o==="/"&&(i<5||n[u][d+
1]===">")?(p(),i===3&&(l=l[0]),i=l,(l=l[0]).push(2,0,i),i=0):o===" "||o==="	"||o===`
`||o==="\r"?(p(),i=2):r+=o),i===3&&r==="!--"&&(i=4,l=l[0])}return p(),l})(e)),t),arguments,[])).length>1?t:t[0]}var c=fs.bind(Ho),R=e=>t=>e(t.currentTarget.value),re=e=>t=>{t.preventDefault(),e(new FormData(t.currentTarget))};var J=2e3,L=5e3;function w(e,t,n){let o=JSON.stringify(t),[s,i]=k({key:o}),[r,a]=k(0),l=X(e);return l.current=e,Ee(()=>{let[p,u]=[!1,0],d=()=>{document.hidden?document.addEventListener("visibilitychange",d,{once:!0}):p||f()},f=async()=>{let m=n;try{let $=await l.current();p||i({key:o,data:$})}catch($){p||i(_=>({key:o,data:_.key===o?_.data:void 0,error:le($)})),m??=L}m&&!p&&(u=setTimeout(d,m))};return f(),()=>{p=!0,clearTimeout(u)}},[o,r,n]),{...s.key===o&&s,reload:()=>a(p=>p+1)}}function U(e){let[,t="persistent",n,o,s]=/^(?:(persistent|non-persistent):\/\/)?([^/]+)\/([^/]+)\/([^/]+)$/.exec(e)??[];return s?{domain:t,tenant:n,namespace:o,local:s,full:`${t}://${n}/${o}/${s}`}:null}function A(e){let t=U(e);if(!t)throw new Error(`\u201C${e}\u201D is not a topic name: use tenant/namespace/topic.`);let n=[t.domain,t.tenant,t.namespace,t.local];if(n.some(o=>o==="."||o===".."))throw new Error(`A browser cannot address \u201C${e}\u201D: use meridian admin topics.`);return n.map(encodeURIComponent).
join("/")}var $s=e=>e.replace("persistent://","").split("/").map(t=>`"${t.replaceAll('"','""')}"`).join("."),jn=e=>encodeURIComponent(encodeURIComponent(e).replaceAll(".","%2E")),pt=(e,t)=>`admin/v2/${A(e)}/subscription/${jn(t)}`,Q=e=>e.replace(/(?<=[^/])-partition-(0|[1-9]\d*)$/,""),W=e=>e&&`/${e.split("/").map(encodeURIComponent).join("/")}`;function Vt(e){let t=[""];for(let n of e)t[0].length>6e3&&t.unshift(""),t[0]+=`${new URLSearchParams(n)}&`;return t}var Ne=(e,t)=>+(e.name>t.name)-+(e.name<
t.name);var gs=["producers","consumers","subscriptions"];function bs({distinct:e,...t}){if(!e)return t;let{topics:n,...o}=e;return{...t,...o,loaded:n}}function _s(e,t){let n={...e,slowest:(t.slowest?.[0]??0)>(e.slowest?.[0]??0)?t.slowest:e.slowest};for(let o of Object.keys(e).filter(s=>s!=="slowest"))n[o]+=t[o];return n}function ys(e){let t=e.map(bs),n=t.reduce(_s);for(let o of gs)n[o]=Math.max(...t.map(s=>s[o]));return n}function He(e){let t=e.map(bs).reduce(_s);for(let n of[...gs,"loaded"])t[n]=Math.max(0,Math.ceil(t[n]-1e-6));return t}function We(e){
let t=new Map;for(let[n,o]of e.flatMap(Object.entries))t.set(n,[...t.get(n)??[],o]);return t}function ws(e){let t=new Map;for(let n of e.flatMap(o=>o.quotas)){let o=`${n.limit} ${n.unit}`;n.used>=(t.get(o)?.used??0)&&t.set(o,n)}return[...t.values()]}var hs=(e,t)=>({messages:e.messages+t.messages,bytes:e.bytes+t.bytes,ageMs:Math.max(e.ageMs,t.ageMs)});function Ss(e){let t=We(e.map(o=>o.flows));return{links:[...We(e.map(o=>o.survey.regions))].map(([o,s])=>({...s.toSorted((i,r)=>Number(i.isWell)-Number(
r.isWell)||r.lag.messages-i.lag.messages)[0],name:o,lag:s.map(i=>i.lag).reduce(hs),laggingTopics:s.flatMap(i=>i.laggingTopics),rateFrom:(t.get(o)??[]).reduce((i,r)=>i+r[0],0),rateTo:(t.get(o)??[]).reduce((i,r)=>i+r[1],0)})),unreplicated:e.map(o=>o.survey.onlyHere.lag).reduce(hs)}}var ea=3,_e=(e,t)=>Ce(`${ie}/figures${W(e)}?${t}`),vs=e=>new Map([...We([...e].map(t=>t.topics))].map(([t,n])=>[t,ys(n)]));async function mt(e,t){let n=Vt(t.map(s=>({topic:s}))),o=await Promise.all(n.map(s=>_e(e,s)));return{sums:vs(o.flatMap(s=>[...s.byNode.values()])),gaps:o[0].gaps}}var ks=new Map;async function Pe(e){let t=ks.get(e);if(t&&performance.now()<t.until)return t;let n=(await h(`${ie}/topics${W(e)}?count`)).counts??{},o=Object.values(n).reduce((i,r)=>i+r,0),s={until:performance.now()+
o*ea,total:o,byNamespace:n};return ks.set(e,s),s}async function Ts(e,t,n,o){let s=vs(t.values());return[...t.size>1&&s.size?(await mt(e,[...s.keys()])).sums:s].map(([a,l])=>({name:a,sum:l})).sort((a,l)=>l.sum[n]-a.sum[n]||Ne(a,l)).slice(0,o)}async function dt(e,t=""){let n=await Ce(`${ie}/lags${W(e)}?${new URLSearchParams({search:t})}`),o=[...n.byNode.values()],{namespaces:s,hasMore:i,survey:r}=o[0];return{...Ss(o),namespaces:s,hasMore:i,localNamespaces:r.onlyHere.unreplicatedNamespaces,gaps:n.gaps}}
async function Wt(){let[e,{byNode:t,gaps:n}]=await Promise.all([h("admin/v2/cluster/status"),Ce("ui/api/health")]),o=e.nodes.map(i=>({...i,health:t.get(i.id)}));return{rows:o,ledgers:i=>o.reduce((r,a)=>r+(a.health?.ledgers[i]??0),0),gaps:n}}function N(e,t={}){let n=String(new URLSearchParams(Object.entries(t).flatMap(([o,s])=>s?[[o,s]]:[])));return`#/${e}${n&&`?${n}`}`}function Vn(){let[e,...t]=location.hash.replace(/^#\/?/,"").split("?");return{view:e||"overview",query:new URLSearchParams(t.join("?"))}}function I(e){let{view:t,query:n}=Vn();location.replace(N(t,{...Object.fromEntries(n),...e}))}function xs(){let[e,t]=k(Vn);return se(()=>{let n=()=>t(Vn());return addEventListener("hashchange",n),n(),()=>removeEventListener("hashcha\
nge",n)},[]),e}function Ht(e,t){let[n,o]=String(Number(Number(e).toFixed(t))).split(".");return n.replace(/\B(?=(\d{3})+$)/g,",")+(o?`.${o}`:"")}var g=e=>Ht(e,0),v=(e,t,n=`${t}s`)=>`${g(e)} ${e===1?t:n}`;function D(e){if(!(e>=1e5))return Ht(e,e<100?1:0);let t=Number(e.toPrecision(3)),n=Math.min(4,Math.floor(Math.log10(t)/3));return Ht(t/1e3**n,2)+" KMBT"[n]}function P(e){let t=Math.min(5,Math.floor(Math.log2(Math.max(1,e))/10));return`${Ht(e/1024**t,t?1:0)} ${["B","KiB","MiB","GiB","TiB","PiB"][t]}`}function H(e){
return e<1e3?`${Math.max(0,Math.round(e))} ms`:e<12e4?`${Math.floor(e/1e3)} s`:e<72e5?`${Math.floor(e/6e4)} min`:e<1728e5?`${Math.floor(e/36e5)} h`:`${Math.floor(e/864e5)} days`}var ee=e=>e?Date.now()-e<1e3?"now":`${H(Date.now()-e)} ago`:"never",ue=e=>Math.abs(e)<=864e13?new Date(e).toISOString():String(e),fe=e=>ue(e-(new Date(e).getTimezoneOffset()||0)*6e4).replace("T"," ").replace("Z","");var ta=250,V=({title:e,about:t,children:n})=>c`
  <div class="heading">
    <div><h1>${e}</h1>${t&&c`<p class="dim">${t}</p>`}</div>
    <div class="tools">${n}</div>
  </div>`,K=({title:e,tools:t,children:n})=>c`
  <section class="panel" aria-label=${e}>
    <header><h2>${e}</h2><div class="tools">${t}</div></header>
    ${n}
  </section>`,Le=({label:e,view:t,name:n,tabs:o,shown:s})=>c`
  <nav class="tabs" aria-label=${e}>
    ${o.map(({tab:i,title:r,badge:a})=>c`
      <a href=${N(t,{name:n,tab:i})} aria-current=${i===s?"page":void 0}>
        ${r} ${a&&c`<span class="tag">${a}</span>`}</a>`)}
  </nav>`,F=({label:e,value:t,about:n})=>c`
  <div class="tile"><span class="dim">${e}</span><strong>${t}</strong><span class="dim">${n}</span></div>`,x=(e,t)=>c`<span class="state ${e}">${t}</span>`,O=({tone:e,children:t})=>c`<div class="notice ${e}" role=${e==="bad"?"alert":"status"}>${t}</div>`,S=({of:{data:e,error:t}})=>c`
  ${t&&c`<${O} tone="bad">${t}${e&&" The data shown may be out of date."}<//>`}
  ${!e&&!t&&c`<p class="empty" role="status">Loading…</p>`}
  ${e?.gaps?.map(n=>c`<${O} tone="warn">Node ${n.node} is missing from these numbers. ${n.reason}<//>`)}`;function zt(e,t,n){let o=t>0?Math.min(1,e/t):0,s=o>=.95?"bad":o>=.8?"warn":"";return c`<span class="gauge ${s}"><span class="bar"><i style=${{width:`${o*100}%`}}></i></span>${n}</span>`}function ae(e,t=!1){let{domain:n,tenant:o,namespace:s,local:i}=U(e)??{local:e},r=`${o}/${s}`;return c`
    ${n==="non-persistent"&&c`<span class="dim">non-persistent://</span>`}
    ${!t&&c`<a class="dim" href=${N("namespace",{name:r})}>${r}/</a>`}
    <a class="name" href=${N("topic",{name:e})}><bdi>${i}</bdi></a>`}var Gt=e=>c`<a class="name" href=${N("namespace",{name:e})}>${e}</a>`;function Ge(e,t,n){return n?x("warn","Blocked: too many unacked"):e?x("good",v(e,"consumer")):x(t?"warn":"idle","No consumers")}function Qt(e){return e?.phase==="leaving"?x("warn",`Switching from ${e.home} to ${e.to}`):e?.home??c`<span class="dim">None (active-active)</span>`}var Kt=({total:e,topicCount:t})=>c`
  <div class="tiles">
    <${F} label="Rate in" value="${D(e.rateIn)}/s" about="${P(e.throughputIn)}/s" />
    <${F} label="Rate out" value="${D(e.rateOut)}/s" about="${P(e.throughputOut)}/s" />
    <${F} label="Backlog" value=${g(e.backlog)} about=${v(e.subscriptions,"subscription")} />
    <${F} label="Topics" value=${g(t)} about="${g(e.loaded)} loaded" />
    <${F} label="Producers" value=${g(e.producers)} />
    <${F} label="Consumers" value=${g(e.consumers)} />
    <${F} label="Storage" value=${P(e.stored)} about="in loaded topics" />
  </div>`;function $e({label:e,value:t}){let[n,o]=k(t),[s,i]=[X(0),X(t)];se(()=>{t!==i.current&&o(i.current=t)},[t]),se(()=>()=>clearTimeout(s.current),[]);let r=R(a=>{o(a),clearTimeout(s.current),s.current=setTimeout(()=>I({search:i.current=a,after:"",page:""}),ta)});return c`<input type="search" aria-label=${e} aria-keyshortcuts="/" placeholder="${e}  ( / )"
    spellcheck=${!1} maxlength="1000" value=${n} onInput=${r} />`}var ft=1e3,na=15e3,oa=5,Qe=({topic:e,name:t})=>`${e}\0${t}`;function sa({topic:e,name:t}){let{tenant:n,namespace:o,local:s,domain:i}=U(e)??{};return[n,o,s,t,i].join("\0")}function Es(e){let t=new Map;for(let n of e){let o=sa(n),s=t.get(o);t.set(o,{...n,...s&&{loaded:n.loaded+s.loaded,backlog:n.backlog+s.backlog,unacked:n.unacked+s.unacked,rateOut:n.rateOut+s.rateOut,consumers:Math.max(n.consumers,s.consumers),isBlocked:n.isBlocked||s.isBlocked}})}return[...t].sort(([n,o],[s,i])=>i.backlog-o.backlog||
(n<s?-1:1)).map(([,n])=>n)}var Os=(e,t)=>Ce(`${ie}/subscriptions${W(e)}?${t}`);async function Ke(e,t,n=""){let{byNode:o,gaps:s}=await Os(e,String(new URLSearchParams({search:n,limit:`${t}`}))),i=[...o.values()],r=i.some(u=>u.hasMore),a=Es(i.flatMap(u=>u.subscriptions)),l=r&&i.length>1?a.filter(u=>u.loaded<u.partitions):[];if(l.length){let u=Vt(l.map(({topic:$,name:_})=>({topic:$,subscription:_}))),d=await Promise.all(u.map($=>Os(e,`${$}limit=${ft}`))),f=d.flatMap($=>[...$.byNode.values()].flatMap(
_=>_.subscriptions)),m=new Set(f.map(Qe));a=Es([...a.filter($=>!m.has(Qe($))),...f]),s.push(...d.flatMap($=>$.gaps))}return{gaps:[...new Map(s.map(u=>[u.node,u])).values()],rows:a.slice(0,t),hasMore:r||a.length>t}}var Xt=class{#e=new Map;async refresh(t){let n=new Map(t.filter(i=>i.backlog).map(i=>[i.topic,i.partitions])),o=i=>this.#e.get(i)?.at??0,s=[...n.keys()].filter(i=>Date.now()-o(i)>na);for(let i of s.sort((r,a)=>o(r)-o(a)).slice(0,oa)){let r="getEarliestTimeInBacklog=true&perPartition=fa\
lse&excludePublishers=true&excludeConsumers=true",a=async()=>h(`admin/v2/${A(i)}/${n.get(i)?"partitioned-":""}stats?${r}`),{subscriptions:l}=await a().catch(()=>({subscriptions:{}}));this.#e.set(i,{at:Date.now(),subscriptions:l})}}ageMs({topic:t,name:n,backlog:o}){let s=this.#e.get(t),i=s?.subscriptions[n]?.earliestMsgPublishTimeInBacklog??0;return s&&o&&i>0?Math.max(0,s.at-i):null}};function ia(e){if(typeof e=="number"||typeof e=="bigint")return String(e);let t=String(e??"");return`"${(/^(\s*[=+\-@＝＋－＠]|[\t\r\n])/.test(t)?`'${t}`:t).replaceAll('"','""')}"`}var ra=e=>`\uFEFF${e.map(t=>`${t.map(ia).join(",")}\r
`).join("")}`;function Ms(e,t){let n=URL.createObjectURL(new Blob([ra(t)],{type:"text/csv"}));Object.assign(document.createElement("a"),{href:n,download:`${e}.csv`}).click(),setTimeout(()=>URL.revokeObjectURL(n),6e4)}var $t=50;function T({columns:e,rows:t,id:n,empty:o}){let[s,i]=k(0);if(!t.length)return c`<p class="empty">${o}</p>`;let r=Math.ceil(t.length/$t)-1,a=Math.min(s,r),l=t.slice(a*$t,(a+1)*$t);return c`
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
        <span class="dim">${g(a*$t+1)}–${g(a*$t+l.length)} of ${g(t.length)}</span>
        <button disabled=${a===0} onClick=${()=>i(a-1)}>Previous</button>
        <button disabled=${a===r} onClick=${()=>i(a+1)}>Next</button>
      </footer>`}`}var we=({name:e,rows:t})=>c`<button type="button" onClick=${()=>Ms(e,t())}>Export CSV</button>`;var Hn=50,Wn=ft/Hn,aa=1e3,Cs=["backlog","consumers","unacked","rateOut"],Ns=e=>Ge(e.consumers,e.backlog,e.isBlocked),ca=(e,t)=>[{title:"Subscription",kind:"half",cell:n=>c`<bdi class="strong">${n.name}</bdi>
      <div class="phone"><p>${ae(n.topic,t)}</p>${Ns(n)}</div>`},{title:"Topic",kind:"half extra",cell:n=>ae(n.topic,t)},{title:"State",kind:"extra",cell:Ns},{title:"Backlog",kind:"number",cell:n=>c`<span class=${n.backlog?"strong":"dim"}>${g(n.backlog)}</span>`},{title:"Backlog age",kind:"number",cell:n=>{let o=e.ageMs(n);return o===null?c`<span class="dim">–</span>`:H(o)}},{title:"Unacked",kind:"number extra",cell:n=>g(n.unacked)},{title:"Out/s",kind:"number extra",cell:n=>D(n.rateOut)}];function Jt({
scope:e,query:t,isTab:n=!1}){let o=t.get("search")??"",s=Math.min(Wn,Math.max(1,Math.trunc(Number(t.get("page")))||1)),i=w(()=>Ke(e,s*Hn,o),[e,o,s],L),r=(s-1)*Hn,a=i.data?.rows.slice(r),[l]=k(()=>new Xt);w(()=>l.refresh(a??[]),[!!a],aa);let u=c`<${$e} label="Search subscriptions" value=${o} /><${we} name="subscriptions" rows=${()=>[["topic","subscription",...Cs,"backlogAgeMs"],...(a??[]).map(_=>[_.topic,_.name,...Cs.map(b=>_[b]),l.ageMs(_)])]} />`,d=o?c`No subscription or topic matches “<bdi>${o}</bdi>”.`:
"No loaded topic has a subscription.",f=i.data?.hasMore,m=a?.length?`Rows ${g(r+1)}\u2013${g(r+a.length)}. `:"",$=c`
    ${a&&c`<${T} columns=${ca(l,n)} rows=${a} id=${Qe} empty=${s>1?"No more subscriptions.":d} />`}
    <footer>
      <span class="dim">${m}${f&&s===Wn?"Search to see the others.":"Backlogs count entries, summed over partitions."}</span>
      <button disabled=${s===1} onClick=${()=>I({page:s>2?`${s-1}`:""})}>Previous</button>
      <button disabled=${!f||s===Wn} onClick=${()=>I({page:`${s+1}`})}>Next</button>
    </footer>`;return n?c`<header><div class="tools">${u}</div></header><${S} of=${i} />${$}`:c`
    <${V} title="Subscriptions" about="All subscriptions of loaded topics, largest backlog first">${u}<//>
    <${S} of=${i} />
    <section class="panel" hidden=${!a&&s===1}>${$}</section>`}var la=8,ua=500,Xe=({runtime:e})=>e==="SOURCE"?"source":e==="SINK"?"sink":"function";function Yt(e,t,...n){let o=n.find(s=>s==="."||s==="..");if(o)throw new Error(`A browser cannot address \u201C${o}\u201D: use meridian admin ${e}s.`);return[`admin/v3/${e}s${W(t)}`,...n.map(encodeURIComponent)].join("/")}var Fe=(e,...t)=>Yt("function",e,...t);async function Zt(e){let t=i=>h(`${Yt(i,e)}?details=true`),n=await Promise.allSettled([t("source"),t("sink")]),o=n.flatMap(i=>i.status==="rejected"?[i.reason]:
[]),s=o.find(i=>o.length>1||!(i instanceof G&&i.status===403));if(s)throw s;return n.flatMap(i=>i.status==="fulfilled"?i.value:[])}var Ps=e=>h(`${Fe(e)}?details=true`);function Ue(e){let t=U(e);return t?`${t.tenant}/${t.namespace}`:""}function Ls({inputs:e,patterns:t,subscription:n},o){let s=new Set([...e.map(Q),...t.map(Ue)]),i=o.filter(({name:r,topic:a})=>r===n&&(s.has(a)||s.has(Ue(a))));return i.length?i.reduce((r,a)=>r+a.backlog,0):null}async function As(e){let t=new Set(e.flatMap(i=>[...i.inputs,
i.output??"",i.deadLetterTopic??""])),o=[...new Set([...t,...e.flatMap(i=>i.patterns)].map(Ue).filter(Boolean))].slice(0,la).map(i=>{let r=[...t].filter(a=>Ue(a)===i).slice(0,ua);return Promise.all([Ke(i,ft),mt(i,r)])}),s=(await Promise.allSettled(o)).flatMap(i=>i.status==="fulfilled"?[i.value]:[]);return{subscriptions:s.flatMap(([{rows:i}])=>i),topics:new Map(s.flatMap(([,{sums:i}])=>[...i])),gaps:s.at(0)?.[0].gaps}}var z={autocomplete:"off",autocapitalize:"off",spellcheck:!1};function zn({title:e,onClose:t,children:n}){let o=X(null);return Ee(()=>o.current?.showModal(),[]),c`<dialog ref=${o} aria-label=${e} onClose=${t}><h2>${e}</h2>${n}</dialog>`}var Gn=e=>e.currentTarget.closest("dialog")?.close();function Y({title:e,verb:t,isReady:n=!0,isDangerous:o,repeats:s,run:i,onClose:r,children:a}){let[{isBusy:l,result:p,error:u},d]=k({}),f=X(null),m=!!p&&!s;Ee(()=>{m&&f.current?.focus()},[m]);let $=n&&!l&&!m,_=re(
async b=>{if($){d({isBusy:!0});try{let M=await i(b);M?d({result:M}):f.current?.click()}catch(M){d({error:le(M)})}}});return c`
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
    <//>`}function B({name:e,isReady:t=!0,children:n,...o}){let[s,i]=k("");return c`
    <${Y} ...${o} isDangerous isReady=${t&&s!==""&&s.trim()===e.trim()}>
      ${n}
      <label><span>Type <code>${e}</code> to confirm</span>
        <input ...${z} value=${s} onInput=${R(i)} />
      </label>
    <//>`}function q(e){let[t,n]=k(null),o=()=>{n(null),e?.()};return{dialog:t&&c`<${t.Component} ...${t.props} onClose=${o} />`,open:(s,i)=>n({Component:s,props:i})}}var Z=({label:e,hint:t,children:n})=>c`<div class="field"><label>${e}${n}</label>${t&&c`<small class="dim">${t}</small>`}</div>`;var Qn=50,Is=8,[pa,ma,Rs,Kn]=[124,176,28,96];function ht(e,t){let n=new Map;for(let o of e){let s=t(o);n.has(s)||n.set(s,[]),n.get(s).push(o)}return n}function Ds(e){let t=r=>[...r.inputs,r.output,r.deadLetterTopic].filter(Boolean),n=e.flatMap(r=>t(r).map(a=>({topic:a,one:r}))),o=ht(n,r=>r.topic),s=new Set(e),i=[];for(let r of s){let a=new Set([r]);for(let l of a){s.delete(l);for(let p of t(l))o.get(p)?.forEach(u=>a.add(u.one)),o.delete(p)}i.push([...a])}return i}function Bs(e){let t=ht(e.toSorted(
Ne),r=>r.pipeline??""),o=[...[...t.keys()].filter(Boolean).sort().map(r=>Ds(t.get(r)??[]).flat()),...Ds(t.get("")??[])],s=[],i=0;for(let r of o)for(let a=0;a<r.length;a+=Qn){let l=r.slice(a,a+Qn);l.length>i&&(s.push([]),i=Qn),s.at(-1)?.push({pipeline:r[0].pipeline??"",functions:l,total:r.length}),i-=l.length}return s}var en=(e,t,n=+(e==="function"))=>({kind:e,name:t,column:n,x:0,y:0,width:0});function da(e){let t=new Map,n=(o,s)=>t.get(o+s)??t.set(o+s,en(o,s)).get(o+s);return e.flatMap(({name:o,
inputs:s,patterns:i,output:r,deadLetterTopic:a})=>{let l=en("function",o),p=[...s.map(u=>n("topic",u)),...i.map(u=>n("pattern",u))];if(p.length>Is){let u=p.splice(Is-1);p.push(en("more",`${u.length} more inputs`))}return[...p.map(u=>({from:u,to:l})),...r?[{from:l,to:n("topic",r)}]:[],...a?[{from:l,to:n("topic",a),isDeadLetter:!0}]:[]]})}function fa(e,t){let n=ht(t,l=>l.from),o=l=>(n.get(l)??[]).map(p=>p.to),s=e.filter(l=>!t.some(p=>p.to===l)),[i,r]=[new Set,[]],a=l=>{i.has(l)||(i.add(l),o(l).forEach(
a),r.unshift(l))};[...s,...e].forEach(a),r.forEach((l,p)=>{for(let u of o(l))r.includes(u,p)&&(u.column=Math.max(u.column,l.column+1))});for(let l of s)l.column=Math.min(...o(l).map(p=>p.column))-1}function $a({from:e,to:t,isDeadLetter:n}){let o=t.column<e.column,[s,i]=o?[t,e]:[e,t],r=Array.from({length:i.column-s.column-1},(a,l)=>en("bend","",s.column+1+l));return{points:[s,...r,i],isBackward:o,isDeadLetter:n}}function Us(e){let t=da(e),n=[...new Set(t.flatMap(u=>[u.from,u.to]))];fa(n,t);let o=t.
map($a),s=o.flatMap(({points:u})=>u.slice(1).map((d,f)=>({from:u[f],to:d}))),i=ht(s,u=>u.to),r=u=>i.get(u)?.reduce((d,f)=>Math.min(d,f.from.y),1/0),a=ht(new Set([...n,...s.map(u=>u.to)]),u=>u.column),[l,p]=[0,0];for(let[u,d]of[...a].sort(([f],[m])=>f-m)){let f=u%2?ma:pa,m=-Kn/2;for(let $ of d.sort((_,b)=>(r(_)??p)-(r(b)??p)))m=Math.max(m+Kn,r($)??0),Object.assign($,{x:l,y:m,width:f});p=Math.max(p,m+Kn/2),l+=f+Rs}return{boxes:n,routes:o,width:l-Rs,height:p}}var gt=(e,t)=>c`<a class="name" href=${N(Xe(t),{name:`${e}/${t.name}`})}><bdi>${t.name}</bdi></a>`,tn={function:"Function",source:"Source",sink:"Sink"},nn=({lagMessages:e=null,lagBytes:t=null})=>e!==null?g(e):t!==null?P(t):"\u2013";function Xn({running:e,stopped:t,parallelism:n,error:o}){return t>=n?["idle","Stopped"]:[e+t>=n?"good":o?"bad":"warn",`${e}/${n} running`]}var Fs=({x:e,y:t,width:n})=>({left:`${e}px`,top:`${t}px`,width:`${n}px`});function ha({box:e,namespace:t,traffic:n,row:o}){let[s,
i]=Xn(o),r=nn(o.type?o:{lagMessages:Ls(o,n?.subscriptions??[])});return c`
    <div class="box function ${s}" style=${Fs(e)} role="group" aria-label="${tn[Xe(o)]} ${o.name}" title="${o.name} (${o.type??o.runtime})">
      ${gt(t,o)}
      ${x(s,i)}
      <span class="dim">${D(o.rate)}/s · lag ${r}</span>
      ${o.failed>0&&x("warn",v(o.failed,"error"))}
      ${o.type&&!o.failed&&c`<span class="dim">${o.type} ${Xe(o)}</span>`}
    </div>`}function ga({box:e,namespace:t,traffic:n}){let{kind:o,name:s}=e,i=c`<bdi>${U(s)?.local??s}</bdi>`,r=n?.topics.get(s);return c`
    <div class="box" style=${Fs(e)} title=${s}>
      ${Ue(s)!==t&&c`<span class="dim">${Ue(s)}</span>`}
      ${o==="topic"?c`<a href=${N("topic",{name:s})}>${i}</a>`:i}
      <span class="dim">${o==="pattern"?"pattern":r&&`${D(r.rateIn)}/s`}</span>
    </div>`}function ba({points:e,isBackward:t,isDeadLetter:n}){let o=e.map(l=>({...l,y:l.y+(t?10:0)})),s=o.slice(1).map((l,p)=>{let u=o[p],d=u.x+u.width;return`H${d} C${l.x-8},${u.y} ${d},${l.y} ${l.x-6},${l.y} H${l.x}`}),[i,r]=[o[0],o[o.length-1]],a=`M${i.x+i.width},${i.y}`;return c`
    <path class=${n?"dashed":void 0} d="${a} ${s.join(" ")}" />
    <path class="head" d=${t?`${a} l6,-3 v6 z`:`M${r.x},${r.y} l-6,-3 v6 z`} />`}function qs({functions:e,...t}){let{boxes:n,routes:o,width:s,height:i}=Us(e),r=a=>a.kind==="function"?c`<${ha} ...${t} box=${a} row=${e.find(l=>l.name===a.name)} />`:c`<${ga} ...${t} box=${a} />`;return c`
    <div class="graph">
      <div style=${{width:`${s}px`,height:`${i}px`}}>
        <svg width=${s} height=${i} aria-hidden="true">${o.map(ba)}</svg>
        ${n.sort((a,l)=>a.x-l.x||a.y-l.y).map(r)}
      </div>
    </div>`}var js=e=>N("namespace",{name:e,tab:"functions"}),Vs=e=>e.numUserExceptions+e.numSystemExceptions,Yn=[{title:"Instance",cell:e=>e.instanceId},{title:"State",kind:"wide",cell:({status:{running:e,error:t}})=>e?x("good","Running"):c`${x(t?"warn":"idle","Not running")}<p class="output">${t}</p>`},{title:"Worker",kind:"name extra",cell:e=>e.status.workerId}],_a=[...Yn,{title:"Processed",kind:"number",cell:e=>g(e.status.numSuccessfullyProcessed)},{title:"Errors",kind:"number",cell:e=>g(Vs(e.status))},
{title:"Restarts",kind:"number extra",cell:e=>g(e.status.numRestarts)},{title:"Mean latency",kind:"number extra",cell:e=>`${Number(e.status.averageLatency).toFixed(2)} ms`},{title:"Last message",kind:"number extra",cell:e=>ee(e.status.lastInvocationTime)}],ya=({instances:e})=>c`<${T} columns=${_a} rows=${e} empty="No instances." />`;function on({lines:e,levelTitle:t,empty:n}){return c`<${T} columns=${[{title:"Time",kind:"extra",cell:s=>fe(s.time)},{title:"Instance",kind:"extra",cell:s=>s.instanceId},
{title:t,cell:s=>s.level},{title:"Message",kind:"wide",cell:s=>c`<p class="output">${s.text}</p>`}]} rows=${e.toSorted((s,i)=>s.time-i.time).reverse()} empty=${n} />`}function wa({instances:e}){let t=e.flatMap(({instanceId:n,status:o})=>{let s=(i,r)=>(r??[]).map(a=>({instanceId:n,level:i,time:a.timestampMs,text:a.exceptionString}));return[...s("function",o.latestUserExceptions),...s("system",o.latestSystemExceptions)]});return c`<${on} lines=${t} levelTitle="Source" empty="No recent errors." />`}
function Sa({namespace:e,name:t}){let n=w(()=>h(Fe(e,t,"logs")),[],L);return c`<${S} of=${n} />${n.data&&c`<${on} lines=${n.data} levelTitle="Level" empty="Nothing is logged yet." />`}`}async function ka(e,t,n){if(!n)return{};let o=Fe(e,t,"state",n);try{let{numberValue:s=null,stringValue:i=null,byteValue:r}=await h(o,{isExact:!0});return s!==null?{type:"Counter",value:String(s)}:i===null?{type:"Bytes, in Base64",value:r}:{type:"Text",value:i}}catch(s){if(s instanceof G&&s.status===404)return{};throw s}}
function va({namespace:e,name:t,query:n}){let o=n.get("key")??"",s=w(()=>ka(e,t,o),[o]),i=re(l=>l.get("key")===o?s.reload():I({key:String(l.get("key"))})),{type:r,value:a}=s.data??{};return c`
    <form key=${o} class="filters" onSubmit=${i}>
      <label>Key<input name="key" ...${z} defaultValue=${o} required /></label>
      <button class="primary">Look up</button>
    </form>
    <${S} of=${s} />
    ${r&&c`<div class="details"><h3>${r}</h3><pre>${a}</pre></div>`}
    ${s.data&&!r&&c`<p class="empty" role="status">${o?"The state has no such key.":"Enter a key to see its value."}</p>`}`}function sn({path:e}){let t=w(()=>h(e),[e],L),n=Object.entries(t.data??{}).filter(([,o])=>o!==null);return c`
    <${S} of=${t} />
    <dl>${n.map(([o,s])=>c`<dt>${o}</dt><dd>${typeof s=="string"?s:JSON.stringify(s)}</dd>`)}</dl>`}var Jn=[{tab:"",title:"Instances",Tab:ya},{tab:"errors",title:"Errors",Tab:wa},{tab:"logs",title:"Logs",Tab:Sa},{tab:"state",title:"State",Tab:va},{tab:"settings",title:"Settings",Tab:sn}],Ta=[{verb:"Start",effect:"Stopped instances continue with their backlog."},{verb:"Stop",effect:"All instances stop. New messages wait in the function's subscription."},{verb:"Restart",effect:"All instances resta\
rt, and keep their stored state."}];function Zn({path:e,name:t,verb:n,effect:o,onClose:s}){return c`<${Y} title="${n} ${t}" verb=${n} run=${async()=>{await h(`${e}/${n.toLowerCase()}`,{method:"POST"})}} onClose=${s}><p>${o}</p><//>`}function xa({namespace:e,name:t,onClose:n}){return c`
    <${B} title="Delete the function" verb="Delete" name=${t} run=${()=>h(Fe(e,t),{method:"DELETE"}).then(()=>location.replace(js(e)))} onClose=${n}>
      <p>Its code and state are deleted in every region. Its input and output topics stay.</p>
    <//>`}function Ea({instances:e}){let t=n=>g(e.reduce((o,s)=>o+n(s.status),0));return c`
    <div class="tiles">
      <${F} label="Running" value="${t(n=>Number(n.running))} of ${e.length}" />
      <${F} label="Received" value=${t(n=>n.numReceived)} />
      <${F} label="Processed" value=${t(n=>n.numSuccessfullyProcessed)} />
      <${F} label="Errors" value=${t(Vs)} />
    </div>`}function Oa({namespace:e,name:t,query:n}){let o=w(()=>h(Fe(e,t,"status")),[],J),{dialog:s,open:i}=q(o.reload),r=Fe(e,t),a=o.data?.instances,l=Jn.find(p=>p.tab===n.get("tab"))??Jn[0];return c`
    <${V} title=${t} about=${c`Function in <a href=${js(e)}>${e}</a>`}>
      ${Ta.map(p=>c`<button disabled=${!a} onClick=${()=>i(Zn,{path:r,name:t,...p})}>${p.verb}…</button>`)}
      <button disabled=${!a} onClick=${()=>i(xa,{namespace:e,name:t})}>Delete…</button>
    <//>
    <${S} of=${o} />
    ${a&&c`
      <${Ea} instances=${a} />
      <section class="panel">
        <${Le} label="Function sections" view="function" name="${e}/${t}" tabs=${Jn} shown=${l.tab} />
        <${l.Tab} path=${r} namespace=${e} name=${t} instances=${a} query=${n} />
      </section>`}
    ${s}`}function rn({kind:e,Page:t,query:n}){let o=(n.get("name")??"").split("/");return o.length!==3||o.some(s=>/^\.{0,2}$/.test(s))?c`<${O} tone="bad">“${o.join("/")}” is not a ${e} name: use tenant/namespace/${e}.<//>`:c`<${t} kind=${e} namespace="${o[0]}/${o[1]}" name=${o[2]} query=${n} />`}var Ws=({query:e})=>c`<${rn} kind="function" Page=${Oa} query=${e} />`;async function Ma(e){try{let[t,n]=await Promise.all([Ps(e),Zt(e).catch(()=>[])]);return{rows:[...t,...n.filter(o=>o.pipeline)]}}catch(t){if(t instanceof G&&t.status===501)return{};throw t}}function Ca({name:e,pipeline:t,inputs:n,patterns:o,output:s},i){let r=[...n,...o,s].map(a=>a?.split("/").at(-1));return[e,t,...r].some(a=>a?.toLowerCase().includes(i.trim().toLowerCase()))}function eo(e,t){let{error:n,lastError:o,running:s,stopped:i,parallelism:r}=t,a=n&&s+i<r;return!a&&!o?null:c`
    <${O} tone=${a?"bad":"warn"}>
      <p class="clamped">${gt(e,t)}${a?` is not running: ${n}`:`, latest error: ${o}`}</p>
    <//>`}function Na({namespace:e,graphs:t}){let n=t.flatMap(i=>i.functions),o=w(()=>As(n),n.map(i=>i.name),J).data,s=t.map(({pipeline:i,functions:r,total:a},l)=>c`
    ${i!==t[l-1]?.pipeline&&c`<h2 class="pipeline">${i?c`Pipeline <bdi>${i}</bdi>`:"Without a pipeline"}</h2>`}
    ${r.length<a&&c`<${O} tone="idle">This page shows ${r.length} of the graph's ${v(a,"function")}.<//>`}
    <${qs} namespace=${e} functions=${r} traffic=${o} />
    ${r.map(p=>eo(e,p))}`);return c`<${S} of=${{data:o??{}}} />${s}`}function Hs({namespace:e,query:t}){let n=w(()=>Ma(e),[e],L),o=t.get("search")??"";if(!n.data)return c`<${S} of=${n} />`;if(!n.data.rows)return c`<p class="empty">Functions need a worker, and none is connected.
      ${" "}Install <code>meridian-worker</code> beside <code>meridian</code>, and start the server with <code>--worker</code>.</p>`;let s=n.data.rows.filter(l=>Ca(l,o)),i=Bs(s),r=Math.max(1,Math.min(parseInt(t.get("page")??"")||1,i.length)),a=o?"No function matches.":c`No functions yet. Deploy one with <code>meridian admin functions create</code>.`;return c`
    <header>
      <div class="tools"><${$e} label="Search functions" value=${o} /></div>
      <span class="dim">${v(s.length,s.some(l=>l.type)?"step":"function")}. Dashed arrows lead to dead-letter topics.</span>
    </header>
    <${S} of=${n} />
    ${s.length?c`<${Na} namespace=${e} graphs=${i[r-1]} />`:c`<p class="empty">${a}</p>`}
    ${i.length>1&&c`
      <footer>
        <span class="dim">Page ${r} of ${i.length}</span>
        <button disabled=${r===1} onClick=${()=>I({page:`${r-1}`})}>Previous</button>
        <button disabled=${r===i.length} onClick=${()=>I({page:`${r+1}`})}>Next</button>
      </footer>`}`}function Pa({output:e,inputs:t,patterns:n}){let o=[...(e?[e]:t).map(s=>ae(s,!0)),...n];return c`${o[0]}${o.length>1&&` and ${g(o.length-1)} more`}`}function zs({namespace:e}){let t=w(()=>Zt(e),[e],J),n=t.data?.toSorted(Ne),o=[{title:"Connector",kind:"wide",cell:i=>gt(e,i)},{title:"Type",kind:"extra",cell:i=>`${i.type} ${Xe(i)}`},{title:"Topic",kind:"name extra",cell:Pa},{title:"State",cell:i=>x(...Xn(i))},{title:"Messages/s",kind:"number extra",cell:i=>D(i.rate)},{title:"Lag",kind:"number",cell:nn},
{title:"Errors",kind:"number",cell:i=>g(i.failed)}],s=c`No connectors yet. Deploy one with <code>meridian admin sources create</code> or <code>sinks create</code>.`;return c`
    <${S} of=${t} />
    ${n&&c`<${T} columns=${o} rows=${n} empty=${s} />`}
    ${n?.map(i=>eo(e,i))}`}var Gs=({status:e})=>e.numWritten??e.numWrittenToSink,La=[...Yn,{title:"Activity",kind:"name extra",cell:e=>e.status.activity},{title:"Written",kind:"number",cell:e=>g(Gs(e))},{title:"Lag",kind:"number",cell:e=>nn(e.status)},{title:"Restarts",kind:"number extra",cell:e=>g(e.status.numRestarts)},{title:"Last message",kind:"number extra",cell:e=>ee(e.status.lastReceivedTime)}],Aa=({instances:e})=>c`<${T} columns=${La} rows=${e} empty="No instances." />`;function Ia({kind:e,
instances:t}){let n=t.flatMap(({instanceId:o,status:s})=>[tn[e],"System"].flatMap(i=>(s[`latest${i}Exceptions`]??[]).map(a=>({instanceId:o,level:i,time:a.timestampMs,text:a.exceptionString}))));return c`<${on} lines=${n} levelTitle="Origin" empty="No recent errors." />`}var Qs=({path:e})=>c`<${sn} path="${e}/positions" />`,Ra=[{tab:"",title:"Instances",Tab:Aa},{tab:"errors",title:"Errors",Tab:Ia},{tab:"positions",title:"Positions",Tab:Qs},{tab:"settings",title:"Settings",Tab:sn}],Da=[{verb:"Star\
t",effect:"Stopped instances continue from their positions."},{verb:"Stop",effect:"All instances stop. Unread data accumulates, and a webhook refuses requests."},{verb:"Restart",effect:"All instances reconnect, and continue from their positions."}];function Ba({kind:e,path:t,name:n,list:o,onClose:s}){return c`
    <${B} title="Delete the ${e}" verb="Delete" name=${n} run=${()=>h(t,{method:"DELETE"}).then(()=>location.replace(o))} onClose=${s}>
      <p>Its settings and positions are deleted in every region. Its topics stay.</p>
    <//>`}function Ua({instances:e,guarantee:t}){let n=o=>g(e.reduce((s,i)=>s+o(i),0));return c`
    <div class="tiles">
      <${F} label="Running" value="${n(o=>Number(o.status.running))} of ${e.length}" />
      <${F} label="Written" value=${n(Gs)} />
      <${F} label="Dead letters" value=${n(o=>o.status.numDeadLetters)} />
      <${F} label="Guarantee" value=${t==="EFFECTIVELY_ONCE"?"Exactly once":"At least once"} />
    </div>`}function Ks({kind:e,namespace:t,name:n,query:o}){let[s,i]=[Yt(e,t,n),N("namespace",{name:t,tab:"connectors"})],r=w(()=>h(`${s}/status`),[s],J),{dialog:a,open:l}=q(r.reload),p=Ra.filter(d=>e==="source"||d.Tab!==Qs),u=p.find(d=>d.tab===o.get("tab"))??p[0];return c`
    <${V} title=${n} about=${c`${tn[e]} in <a href=${i}>${t}</a>`}>
      ${Da.map(d=>c`<button disabled=${!r.data} onClick=${()=>l(Zn,{path:s,name:n,...d})}>${d.verb}…</button>`)}
      <button disabled=${!r.data} onClick=${()=>l(Ba,{kind:e,path:s,name:n,list:i})}>Delete…</button>
    <//>
    <${S} of=${r} />
    ${r.data&&c`
      <${Ua} ...${r.data} />
      <section class="panel">
        <${Le} label="Connector sections" view=${e} name="${t}/${n}" tabs=${p} shown=${u.tab} />
        <${u.Tab} kind=${e} path=${s} instances=${r.data.instances} />
      </section>`}
    ${a}`}var Xs=({query:e})=>c`<${rn} kind="source" Page=${Ks} query=${e} />`,Js=({query:e})=>c`<${rn} kind="sink" Page=${Ks} query=${e} />`;var Fa=e=>e.replace(/[\s"']/g,"").replace(/^(authorization:)?(bearer|token:)/i,"");function Ys({prompt:e,onDone:t}){let[n,o]=k(""),s=X(null);Ee(()=>s.current?.focus(),[]);let i=re(async r=>{let a=Fa(String(r.get("token")));if(!/^[!-~]{1,32768}$/.test(a))return o("This is not a token: paste the whole token and nothing else.");ce.set("token",a),await h(`${ie}/nodes`).then(t,l=>{ce.set("token",""),o(`The token was not accepted: ${le(l)}`)})});return c`
    <main class="login">
      <form class="panel" onSubmit=${i}>
        <h1 class="brand"><img src="icon.svg" alt="" />Meridian</h1>
        ${(n||e)&&c`<${O} tone=${n?"bad":"warn"}>${n||e}<//>`}
        <label>Token<input ref=${s} name="token" type="password" autocomplete="off" required /></label>
        <button class="primary">Log in</button>
        <p class="dim">You get the permissions of the token's role. An administrator creates tokens with <code>meridian token create</code>.</p>
        ${!isSecureContext&&c`<${O} tone="warn">This connection is not encrypted: the token is sent in plaintext.<//>`}
      </form>
    </main>`}async function he({protocol:e,namespace:t},n,o={},s="GET"){let i=n.find(a=>a==="."||a==="..");if(i)throw new Error(`A browser cannot address \u201C${i}\u201D: use meridian admin ${e}.`);let r=n.map(a=>`/${encodeURIComponent(a)}`).join("");return h(`admin/v2/meridian/${e}${W(t)}${r}?${new URLSearchParams(o)}`,{method:s})}var qa="50",Zs=(e,t)=>N("namespace",{name:e.namespace,tab:e.protocol,...t}),Je=(e,t)=>c`<a class="name" href=${Zs(e,{item:t})}><bdi>${t}</bdi></a>`,ne=(e,t,n="third name")=>({title:e,kind:n,cell:o=>c`<bdi>${o[t]}</bdi>`}),pe=(e,t,n="")=>({title:e,kind:`number ${n}`,cell:o=>o[t]===null?"\u2013":g(o[t])}),bt=(e,t)=>Object.keys(t).filter(n=>e[n]).map(n=>t[n]).join(", ");function an({service:e,query:t,sections:n,Item:o}){let s=w(()=>he(e,[]),[e],L).data,i=n.find(a=>a.section===t.get("section"))??n[0],
r=t.get("item");return c`
    <nav class="tabs" aria-label="${e.protocol.toUpperCase()} sections">
      ${n.map(({section:a,title:l,total:p})=>c`
        <a href=${Zs(e,{section:a})} aria-current=${a===i.section?"page":void 0}>
          ${l} ${p&&s&&c`<span class="tag">${g(s[p]??0)}</span>`}</a>`)}
    </nav>
    ${r?c`<${o} service=${e} name=${r} />`:c`<${i.View} service=${e} query=${t} />`}`}var Ye=({label:e,name:t,value:n="",children:o})=>c`
  <header>
    <form key=${n} class="tools" onSubmit=${re(s=>I({[t]:String(s.get("text")),after:""}))}>
      <input name="text" aria-label=${e} placeholder=${e} ...${z} defaultValue=${n} />
      <button>Show</button>
    </form>
    <div class="tools">${o}</div>
  </header>`;function Se({service:e,query:t},n,o={}){let s=t.get("after")??"";return{...w(async()=>{let r={items:[],next:s,truncated:!1};for(;!r.items.length&&r.next!==null;)r=await he(e,[n],{...o,after:r.next,limit:qa});return r},[e,n,o,s],L),after:s}}function ke({page:e,columns:t,empty:n}){let o=e.data?.next??"",s=c`
    <footer>
      <button disabled=${!e.after} onClick=${()=>I({after:""})}>First</button>
      <button disabled=${!o} onClick=${()=>I({after:o})}>Next</button>
    </footer>`;return c`
    <${S} of=${e} />
    ${e.data?.truncated&&c`<${O} tone="warn">There are more than these.<//>`}
    ${e.data&&c`<${T} columns=${t} rows=${e.data.items} empty=${n} />`}
    ${(e.after||o)&&s}`}var cn=({name:e,facts:t,explanation:n,children:o})=>c`
  <header><h2><bdi>${e}</bdi></h2><div class="tools">${o}</div></header>
  <div class="facts">
    ${Object.entries(t).map(([s,i])=>i&&c`<p><span class="dim">${s}</span> <bdi>${i}</bdi></p>`)}
  </div>
  ${n.length>0&&c`<${O} tone="idle">${n.map(s=>c`<p>${s}</p>`)}<//>`}`;var ei={durable:"durable",exclusive:"exclusive",autoDelete:"auto-delete",internal:"internal",delayed:"delayed"},ti={title:"Features",kind:"extra",cell:e=>bt(e,ei)},ni=e=>Object.entries(e).map(([t,n])=>`${t}=${JSON.stringify(n)}`).join(", "),oi=e=>[ne("Exchange","source"),{title:"Routing key",kind:"third name",cell:t=>c`<bdi>${t.routingKey}</bdi> <bdi class="dim">${ni(t.arguments)}</bdi>`},{title:"Destination",kind:"third name",cell:({destination:t,destinationType:n})=>n==="queue"?Je(e,t):c`<span class="dim">exchange</span> <bdi>${t}</bdi>`}];
function ja(e){let t=[{title:"Queue",kind:"wide",cell:n=>Je(e.service,n.name)},ti,{title:"State",cell:n=>Ge(n.consumers,n.messagesReady,!1)},pe("Ready","messagesReady"),pe("Unacked","messagesUnacknowledged","extra")];return c`
    <${Ye} label="Queue name" name="item" />
    <${ke} page=${Se(e,"queues")} columns=${t} empty="No AMQP client has declared a queue." />`}var Va=[ne("Consumer","name"),ne("Selector","selector","third name extra"),ne("Connection","connection","extra"),pe("Prefetch","prefetch"),pe("Unacked","unacknowledged")];function Wa({service:e,name:t}){let n=["queues",t],o=w(()=>he(e,n),[e,t],L),{dialog:s,open:i}=q(o.reload),r=o.data;if(!r)return c`<${S} of=${o} />`;let a={title:"Purge the queue",verb:"Purge",name:t,run:async()=>`Purged ${v((await he(
e,[...n,"messages"],{},"DELETE")).messages,"message")}.`,children:c`<p>Its ready messages are lost. Consumers keep their unacknowledged ones.</p>`},l={title:"Delete the queue",verb:"Delete",name:t,run:()=>he(e,n,{},"DELETE").then(()=>I({item:""})),children:c`<p>Its messages and bindings are lost, and its consumers are cancelled.</p>`},p={Ready:g(r.messagesReady),Unacked:g(r.messagesUnacknowledged),Topic:ae(`persistent://${e.namespace}/${r.topic}`,!0),Features:bt(r,ei),Arguments:ni(r.arguments),Selector:r.
selector};return c`
    <${cn} name=${t} facts=${p} explanation=${r.explanation}>
      <button onClick=${()=>i(B,a)}>Purge queue</button>
      <button onClick=${()=>i(B,l)}>Delete queue</button>
    <//>
    <${S} of=${o} />
    ${r.consumers>0&&c`<${T} columns=${Va} rows=${r.consumerDetails} />`}
    <header><h2>Bindings</h2></header>
    <${T} columns=${oi(e).slice(0,2)} rows=${r.bindings} empty="No named exchange routes to it." />
    ${s}`}var Ha=[ne("Exchange","name"),ne("Alternate exchange","alternateExchange","third name extra"),ne("Type","type",""),ti,pe("Bindings","bindings")],za=e=>c`<${ke} page=${Se(e,"exchanges")} columns=${Ha} empty="No exchanges." />`,Ga=e=>c`<${ke} page=${Se(e,"bindings")} columns=${oi(e.service)} empty="No bindings." />`;function Qa(e){let t=Se(e,"connections"),{dialog:n,open:o}=q(t.reload),s=({id:r,peer:a})=>({title:"Close the connection",verb:"Disconnect",isDangerous:!0,run:async()=>{await he(
e.service,["connections",r],{},"DELETE")},children:c`<p>The unacknowledged messages of ${a} are requeued, and its exclusive queues are deleted.</p>`}),i=[ne("Id","id","extra"),ne("Address","peer",""),ne("Name","name"),ne("Role","role","third name extra"),{title:"Protocol",kind:"extra",cell:r=>`${r.protocol}${r.tls?", TLS":""}`},{title:"Action",cell:r=>c`<button onClick=${()=>o(Y,s(r))}>Disconnect</button>`}];return c`<${ke} page=${t} columns=${i} empty="No AMQP client is connected." />${n}`}var Ka=[
{section:"",title:"Queues",total:"queues",View:ja},{section:"exchanges",title:"Exchanges",total:"exchanges",View:za},{section:"bindings",title:"Bindings",total:"bindings",View:Ga},{section:"connections",title:"Connections",total:"connections",View:Qa}],si=({namespace:e,query:t})=>c`<${an} service=${{protocol:"amqp",namespace:e}} query=${t} sections=${Ka} Item=${Wa} />`;function ii(e,t,n,o,s){let{data:i,error:r}=w(t,n),[a,l]=k(o),p=s&&a===o&&i?.includes(a)===!1,u=p?void 0:i?.includes(a)?a:i?.at(0),d=c`
    <${Z} label=${e}>
      <select value=${u??""} onChange=${R(l)}>
        ${p&&c`<option value="" disabled>Select…</option>`}
        ${i?.map(m=>c`<option value=${m}>${m}</option>`)}
      </select>
    <//>`,f=p?`${e} \u201C${o}\u201D does not exist. Create it first, or select another.`:void 0;return{value:u,field:d,error:r??f,isEmpty:!p&&i?.length===0}}var ri=({caller:e,scope:t})=>ii("Tenant",async()=>e.isOperator?h("admin/v2/tenants"):e.tenants,[],t?.split("/")[0]||"public",!!t);function ai(e){let t=String(e.get("name")).trim();if(/^\.{0,2}$|\//.test(t))throw new Error("A name cannot be empty, \u201C.\u201D or \u201C..\u201D, or contain a slash.");return t}var ci=e=>e&&c`<${O} tone="bad">${e}<//>`;
function Xa(e){let t=ri(e),n=async()=>(t.value?await h(`admin/v2/namespaces${W(t.value)}`):[]).map(p=>p.split("/")[1]),[o,s]=e.scope?.split("/")??[],i=!!s&&t.value===o,r=ii("Namespace",n,[t.value],s??"default",i),a=async l=>{let p=`${l.has("persistent")?"":"non-"}persistent://${t.value}/${r.value}/${ai(l)}`,u=Number(l.get("partitions"));await h(`admin/v2/${A(p)}${u?"/partitions":""}`,{method:"PUT",body:u||void 0}),location.hash=N("topic",{name:p})};return c`
    <${Y} title="Create topic" verb="Create" isReady=${!!r.value} run=${a} onClose=${e.onClose}>
      <div class="pair">${t.field}${r.field}</div>
      ${ci(t.error??r.error)}
      ${t.value&&r.isEmpty&&c`<${O} tone="warn">This tenant has no namespace. Create one first.<//>`}
      <${Z} label="Topic name"><input name="name" required autofocus ...${z} /><//>
      <${Z} label="Partitions" hint="0 creates a non-partitioned topic. A partitioned topic can grow later, but not shrink.">
        <input name="partitions" type="number" min="0" max="1000000" defaultValue="0" required />
      <//>
      <div>
        <label class="check"><input type="checkbox" name="persistent" defaultChecked />Persistent</label>
        <small class="dim">A non-persistent topic stores no messages, and is deleted after a minute without clients.</small>
      </div>
    <//>`}function Ja(e){let t=ri(e),o=w(async()=>t.value?(await h(`admin/v2/tenants${W(t.value)}`)).allowedClusters:[],[t.value]),s=async r=>{let[a,l]=[`${t.value}/${ai(r)}`,r.getAll("region")];if(o.data?.length&&!l.length)throw new Error("Select at least one region.");await h(`admin/v2/namespaces${W(a)}`,{method:"PUT",body:{replication_clusters:l}}),location.hash=N("namespace",{name:a})},i=r=>c`
    <label class="check" key=${r}><input type="checkbox" name="region" value=${r} defaultChecked=${r===e.caller.region} />${r}</label>`;return c`
    <${Y} title="Create namespace" verb="Create" isReady=${!!(t.value&&o.data)} run=${s} onClose=${e.onClose}>
      ${t.field}
      ${ci(t.error??o.error)}
      <${Z} label="Namespace name" hint="Letters, digits and - = : . _"><input name="name" required autofocus ...${z} /><//>
      <div role="group" aria-label="Regions">
        Regions
        <div class="checks">${o.data?.map(i)}</div>
        <small class="dim">Messages are replicated between the selected regions.</small>
      </div>
    <//>`}var li=(e,t,n)=>function({caller:s,scope:i}){let{dialog:r,open:a}=q();return(s.isOperator||s.tenants.includes(i?.split("/")[0]??""))&&c`<button class=${n} onClick=${()=>a(t,{caller:s,scope:i})}>${e}</button>${r}`},ln=li("Create topic\u2026",Xa,"primary"),un=li("Create namespace\u2026",Ja);var ui=e=>`admin/v2/kafka${W(e)}/groups`,Ze=e=>e===null?c`<span class="dim">–</span>`:g(e),pi=e=>[...new Set(e.partitions.map(t=>t.topic))];function mi(e){return e.state==="Empty"?x(e.lag?"warn":"idle","No members"):e.state==="Stable"?x("good","Stable"):x("warn","Rebalancing")}async function Ya(e){let t=[];for(let n="";n!==null;){let o=await h(`${ui(e)}?after=${encodeURIComponent(n)}`);t.push(...o.groups),n=o.next}return t.sort((n,o)=>(o.lag??0)-(n.lag??0))}function Za({namespace:e,search:t}){
let n=w(()=>Ya(e),[e],L),o=n.data?.filter(r=>r.name.toLowerCase().includes(t.toLowerCase()));return c`
    <header><div class="tools"><${$e} label="Search groups" value=${t} /></div></header>
    <${S} of=${n} />
    ${o&&c`<${T} columns=${[{title:"Group",kind:"half",cell:({name:r})=>c`<a class="name" href=${N("namespace",{name:e,tab:"groups",group:r})}><bdi>${r}</bdi></a>`},{title:"Topics",kind:"half name extra",cell:r=>pi(r).join(", ")},{title:"Type",kind:"extra",cell:r=>r.type},{title:"State",cell:mi},{title:"Members",kind:"number extra",cell:r=>g(r.memberCount)},{title:"Lag",kind:"number",cell:r=>Ze(r.lag)}]} rows=${o} id=${r=>r.name} empty=${t?"No group matches.":"No Kafka consumer has used a group \
in this namespace."} />`}`}function ec({path:e,group:t,onClose:n}){let[o,s]=k("toTime"),i=async r=>{let a=o==="toTime"?Date.parse(String(r.get("time"))):!0,l={topic:r.get("topic")||null,[o]:a};return`Reset ${v((await h(`${e}/offsets`,{method:"POST",body:l})).length,"partition")}.`};return c`
    <${B} title="Reset offsets" verb="Reset" name=${t.name} run=${i} onClose=${n}>
      <p>The group skips the records before the new offsets, and reads those after them again.</p>
      <label>Topic
        <select name="topic"><option value="">All topics</option>${pi(t).map(r=>c`<option>${r}</option>`)}</select>
      </label>
      <label>New position
        <select value=${o} onChange=${R(s)}>
          <option value="toTime">A time</option>
          <option value="toEarliest">The oldest stored record</option>
          <option value="toLatest">The end</option>
        </select>
      </label>
      ${o==="toTime"&&c`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
    <//>`}function tc({path:e,group:t,onClose:n}){let o=()=>h(e,{method:"DELETE"}).then(()=>I({group:""}));return c`
    <${B} title="Delete the group" verb="Delete" name=${t.name} run=${o} onClose=${n}>
      <p>Its offsets are lost. A consumer that uses the name again starts as a new group.</p>
    <//>`}var nc=[{title:"Member",kind:"half name",cell:e=>c`<bdi>${e.memberId}</bdi>`},{title:"Assignment",kind:"half name",cell:e=>Object.entries(e.assignment).map(([t,n])=>c`<div>${t}: ${n.join(", ")}</div>`)},{title:"Client",kind:"extra",cell:e=>c`<bdi>${e.clientId}</bdi>`},{title:"Host",kind:"extra",cell:e=>e.clientHost}],oc=e=>[{title:"Topic",kind:"half",cell:t=>ae(`persistent://${e}/${t.topic}`,!0)},{title:"Member",kind:"half name extra",cell:t=>c`<bdi>${t.memberId}</bdi>`},{title:"Partit\
ion",kind:"number",cell:t=>t.partition},{title:"Last commit",kind:"number extra",cell:t=>t.committedAt?ee(t.committedAt):Ze(null)},{title:"Offset",kind:"number extra",cell:t=>Ze(t.offset)},{title:"End",kind:"number extra",cell:t=>Ze(t.endOffset)},{title:"Lag",kind:"number",cell:t=>t.error?x("bad","Unavailable"):Ze(t.lag)}];function sc({namespace:e,name:t}){let n=`${ui(e)}/${encodeURIComponent(t)}`,o=w(()=>h(n),[n],L),{dialog:s,open:i}=q(o.reload),r=o.data;if(!r)return c`<${S} of=${o} />`;let a=r.
partitions.find(p=>p.error)?.error,l=r.memberCount?{disabled:!0,title:"Stop the group's consumers first"}:{};return c`
    <header>
      <h2><bdi>${t}</bdi></h2>
      <span>${mi(r)} <span class="dim">· ${r.type} group · lag</span> ${Ze(r.lag)}</span>
      <div class="tools">
        ${r.type!=="share"&&c`<button ...${l} onClick=${()=>i(ec,{path:n,group:r})}>Reset offsets</button>`}
        <button ...${l} onClick=${()=>i(tc,{path:n,group:r})}>Delete group</button>
      </div>
    </header>
    <${S} of=${o} />
    ${a&&c`<${O} tone="warn">A partition is unavailable: ${a}<//>`}
    <${T} columns=${oc(e)} rows=${r.partitions} empty="The group has no offsets." />
    <header><h2>${v(r.memberCount,"member")}</h2></header>
    <${T} columns=${nc} rows=${r.members} empty="No consumer is in the group." />
    ${s}`}function di({namespace:e,query:t}){let n=t.get("group");return n?c`<${sc} namespace=${e} name=${n} />`:c`<${Za} namespace=${e} search=${t.get("search")??""} />`}var fi=e=>e.connected?x("good","Connected"):x("idle","Offline"),$i=e=>e&&`Shared: ${g(e.connected)} of ${v(e.members,"member")} connected`;function ic(e){let t=[{title:"Client id",kind:"third",cell:n=>Je(e.service,n.clientId)},ne("Role","role","third name extra"),{title:"State",cell:fi},pe("Subscriptions","subscriptionCount","extra"),pe("Queued","queuedMessages"),pe("In flight","inFlight","extra"),pe("Dropped","dropped","extra")];return c`
    <${Ye} label="Client id" name="item" />
    <${ke} page=${Se(e,"sessions")} columns=${t} empty="No MQTT client has a session." />`}var rc=[ne("Subscription","filter"),{title:"Options",kind:"third extra",cell:e=>$i(e.group)??bt(e,{noLocal:"no local",retainAsPublished:"retain as published"})},pe("QoS","qos")];function ac({service:e,name:t}){let n=w(()=>he(e,["sessions",t]),[e,t],L),{dialog:o,open:s}=q(n.reload),i=n.data;if(!i)return c`<${S} of=${n} />`;let r={title:"Delete the session",verb:"Delete",name:t,run:()=>he(e,["sessions",t],{},
"DELETE").then(()=>I({item:""})),children:c`<p>The client is disconnected. Its subscriptions and queued messages are lost.</p>`},a=i.expirySeconds===null?"never":`after ${H(i.expirySeconds*1e3)} offline`,l={State:fi(i),Role:i.role,Address:i.peer,Version:i.version,Expires:i.persistent?a:"with its connection",Queued:g(i.queuedMessages),"In flight":g(i.inFlight),Will:i.will?.topic};return c`
    <${cn} name=${t} facts=${l} explanation=${i.explanation}>
      <button onClick=${()=>s(B,r)}>Delete session</button>
    <//>
    <${S} of=${n} />
    <${T} columns=${rc} rows=${i.subscriptions} empty="No subscriptions." />
    ${o}`}function cc({topic:e,...t}){let n=[{title:"Client id",kind:"third",cell:o=>o.clientId?Je(t.service,o.clientId):$i(o.group)},ne("Filter","filter"),pe("QoS","qos")];return c`<${ke} page=${Se(t,"match",{topic:e})} columns=${n} empty="No subscription matches." />`}function lc(e){let t=e.query.get("topic")??"";return c`
    <${Ye} label="Topic name" name="topic" value=${t} />
    ${t?c`<${cc} ...${e} topic=${t} />`:c`<p class="empty">Enter a topic name to see its subscribers.</p>`}`}async function uc(e,t){let n=0;for(let o="";o!==null;){let s=await he(e,["retained"],{filter:t,after:o},"DELETE");n+=s.deleted,o=s.next}return`Deleted ${v(n,"retained message")}.`}var pc=[ne("Topic","topic"),{title:"Payload",kind:"third name",cell:e=>c`<bdi>${e.payload??`Base64: ${e.payloadBase64}`}</bdi>`},pe("QoS","qos","extra"),{title:"Size",kind:"number extra",cell:e=>P(e.bytes)}];function mc(e){
let t=e.query.get("filter")||"#",n=Se(e,"retained",{filter:t}),{dialog:o,open:s}=q(n.reload),i={title:"Delete retained messages",verb:"Delete",name:t,run:()=>uc(e.service,t),children:c`<p>Every retained message that matches the filter is deleted, also on other pages.</p>`};return c`
    <${Ye} label="Topic filter" name="filter" value=${t}>
      <button disabled=${!n.data?.items.length} onClick=${()=>s(B,i)}>Delete matching</button>
    <//>
    <${ke} page=${n} columns=${pc} empty="No retained message matches." />
    ${o}`}function dc(e){let t=[ne("Role","role"),ne("Filter","filter"),{title:"Actions",cell:o=>o.actions.join(", ")}];return c`<${ke} page=${Se(e,"permissions")} columns=${t} empty=${"No role has a permission by topic filter. Grant one with meridian admin mqtt grant-permission."} />`}var fc=[{section:"",title:"Sessions",total:"sessions",View:ic},{section:"subscriptions",title:"Subscribers",View:lc},{section:"retained",title:"Retained",total:"retainedMessages",View:mc},{section:"permissions",title:"\
Filter permissions",View:dc}],hi=({namespace:e,query:t})=>c`<${an} service=${{protocol:"mqtt",namespace:e}} query=${t} sections=${fc} Item=${ac} />`;function bi(e,t){if(/^\.{0,2}$/.test(t))throw new Error(`The console cannot address the role \u201C${t}\u201D.`);return`${e}/permissions/${encodeURIComponent(t)}`}async function $c(e){let{namespace_auth:t,destination_auth:n}=(await h(e)).auth_policies,o=(s,i)=>Object.entries(s).map(([r,a])=>({role:r,actions:a,topic:i}));return[...o(t),...Object.keys(n).flatMap(s=>o(n[s],s))]}function gi({base:e,name:t,grant:n,existing:o,isTopic:s,onClose:i}){let r=async l=>{let p=n?.role??String(l.get("role")).trim(),
u=l.getAll("action");if(!u.length)throw new Error("Select at least one permission.");let d=n?[]:o.find(f=>f.role===p)?.actions??[];await h(bi(e,p),{method:"POST",body:[...new Set([...d,...u])]})},a=l=>c`
    <label class="check"><input type="checkbox" name="action" value=${l} defaultChecked=${n?.actions.includes(l)} />${l}</label>`;return c`
    <${Y} title="Permissions on ${t}" verb=${n?"Save":"Grant"} run=${r} onClose=${i}>
      <${Z} label="Role" hint="The subject of the client's token, or the common name of its certificate.">
        <input name="role" defaultValue=${n?.role} readonly=${!!n} required ...${z} />
      <//>
      <div class="checks">${[...new Set(["produce","consume",...s?[]:["functions","sources","sinks","packages"],...n?.actions??[]])].map(a)}</div>
    <//>`}function hc({base:e,name:t,grant:{role:n,actions:o},onClose:s}){return c`
    <${B} title="Revoke permissions" verb="Revoke" name=${n} run=${async()=>{await h(bi(e,n),{method:"DELETE"})}} onClose=${s}>
      <p>The role loses ${o.join(", ")} on <bdi>${t}</bdi>. Its producers and consumers are disconnected unless another grant covers them.</p>
    <//>`}function _i({namespace:e,topic:t}){let n=`admin/v2/namespaces${W(e)}`,o=w(()=>$c(n),[e]),{dialog:s,open:i}=q(o.reload),r=o.data?.filter(d=>!t||[void 0,t,Q(t)].includes(d.topic)),a={base:t?`admin/v2/${A(t)}`:n,name:t?U(t)?.local:e,isTopic:!!t,existing:r?.filter(d=>d.topic===t)},l=d=>{if(d.topic===t)return c`<span class="tag own">this ${t?"topic":"namespace"}</span>`;let f=N(d.topic?"topic":"namespace",{name:d.topic??e,tab:"permissions"});return c`<a href=${f}>${d.topic?c`topic <bdi>${U(
d.topic)?.local}</bdi>`:"namespace"}</a>`},p=(d,f,m)=>c`<button aria-label="${f} ${d.role}" onClick=${()=>i(m,{...a,grant:d})}>${f}</button>`;return c`
    <${S} of=${o} />
    ${r&&c`
      <div class="grants"><${T} columns=${[{title:"Role",cell:d=>c`<bdi>${d.role}</bdi>`},{title:"Permissions",cell:d=>d.actions.join(", ")},{title:"Granted on",cell:l},{title:"Actions",kind:"actions",cell:d=>d.topic===t&&c`${p(d,"Revoke",hc)}${p(d,"Edit",gi)}`}]} rows=${r} empty="No permissions are granted." /></div>
      <footer>
        <span class="dim">Super users and the tenant's admins need no grant. Grants apply only if authorization is enabled.</span>
        <button class="primary" onClick=${()=>i(gi,a)}>Grant…</button>
      </footer>`}
    ${s}`}var yi=({namespace:e})=>c`<${_i} namespace=${e} />`;function wi({topic:e}){let t=U(e);return c`<${_i} namespace="${t?.tenant}/${t?.namespace}" topic=${e} />`}var ve={example:"a duration such as 15 min, 12 h or 7 d",units:[["d",864e5,/^d(ays?)?$/],["h",36e5,/^h(ours?)?$/],["min",6e4,/^m(in(ute)?s?)?$/],["s",1e3,/^s(ec(ond)?s?)?$/],["ms",1,/^ms$/]]},et={example:"a size such as 512 KiB, 100 MiB or 10 GiB",units:[["TiB",2**40,/^t(i?b)?$/],["GiB",2**30,/^g(i?b)?$/],["MiB",2**20,/^m(i?b)?$/],["KiB",2**10,/^k(i?b)?$/],["B",1,/^(b|bytes?)$/]]},qe={example:"a whole number",units:[["",1,/^$/]]};function to(e,{units:t}){if(typeof e=="bigint")return`${e.toLocaleString(
"en-US")} ${t.at(-1)?.[0]}`.trim();let[n,o]=e&&t.find(([,s])=>e>=s&&e*2%s===0)||["",1];return`${String(e/o).replace(/\B(?=(\d{3})+$)/g,",")} ${n}`.trim()}function pn(e,t,n=1){let o=e.trim().toLowerCase();if(o==="0")return 0;if(t===ve&&/\d\s*M(?![a-zA-Z])/.test(e))throw new Error(`\u201C${e}\u201D is ambiguous: write min for minutes, or months as days, such as 30 d.`);let s=0,i=o.replace(/((?:[1-9]\d{0,2}(?:,\d{3})+|\d+)(?:\.\d+)?)\s*([a-z]*)\s*/gy,(r,a,l)=>{let p=t.units.find(([,,u])=>u.test(l))?.[1]??
NaN;return s+=s&&t!==ve?NaN:Number(a.replaceAll(",",""))*p,""});if(!o||i||Number.isNaN(s)||t===qe&&s%1)throw new Error(`\u201C${e}\u201D is not ${t.example}.`);if(s=Math.round(s),!Number.isSafeInteger(s))throw new Error(`\u201C${e}\u201D is too large.`);if(s%n)throw new Error(`\u201C${e}\u201D is not a multiple of ${to(n,t)}.`);return s/n}var[so,Si,gc]=[1e3,6e4,2**20],[mn,Ti,ki,no]=[["unlimited",-1],["unlimited",0],["unlimited",-1,0],["never",0]],dn=(e,t)=>({label:e,key:t,choices:[[!0,"enabled"],[!1,"disabled"]]}),xi=(e,t)=>[{label:"Messages",key:e,scale:qe,off:ki},{label:"Bytes",key:t,scale:et,off:ki}],oo=(e,t,n,o=n)=>({title:e,about:t,namespace:[n,o],topic:[n,n],isPerRegion:!0,fields:[...xi("dispatchThrottlingRateInMsg","dispatchThrottlingRateInByte"),{label:"Period",key:"ratePeriodInSecond",scale:ve,step:so}]}),vi=(e,t,n)=>({title:e,
about:"Applies to the slowest subscription. It must be below the retention limit.",namespace:["backlogQuota","backlog_quota_map"],topic:["backlogQuota","backLogQuotaMap"],quota:t,deletesData:!0,fields:[n,{label:"When exceeded",key:"policy",choices:[["producer_request_hold","block producers"],["producer_exception","reject producers"],["consumer_backlog_eviction","drop the oldest messages"]]}],toBody:o=>({policy:o.policy,[String(n.key)]:o[String(n.key)]})}),_t=(e,t,n,o)=>({title:e,about:t,namespace:n,
topic:o,fields:[{label:"Maximum",scale:qe,off:Ti}]}),bc=["BACKWARD","FORWARD","FULL"].flatMap(e=>[e,`${e}_TRANSITIVE`]),io={Storage:[{title:"Retention",about:"Keeps acknowledged messages up to both limits. Set both to 0 to keep none.",namespace:["retention","retention_policies"],topic:["retention","retentionPolicies"],deletesData:!0,fields:[{label:"Time",key:"retentionTimeInMinutes",scale:ve,step:Si,off:mn},{label:"Size",key:"retentionSizeInMB",scale:et,step:gc,off:mn}]},{title:"Message TTL",about:"\
Unacknowledged messages expire after this time.",namespace:["messageTTL","message_ttl_in_seconds"],topic:["messageTTL","messageTTLInSeconds"],deletesData:!0,fields:[{label:"Expire after",scale:ve,step:so,off:no}]},vi("Backlog size quota","destination_storage",{label:"Size",key:"limitSize",scale:et,off:mn}),vi("Backlog age quota","message_age",{label:"Age",key:"limitTime",scale:ve,step:so,off:mn}),{title:"Deduplication",about:"A message that its producer resends is stored once.",namespace:["dedup\
lication","deduplicationEnabled"],topic:["deduplicationEnabled","deduplicationEnabled"],fields:[dn("State")]},{title:"Compaction threshold",about:"A topic is compacted when it has grown by this size.",namespace:["compactionThreshold","compaction_threshold"],topic:["compactionThreshold","compactionThreshold"],fields:[{label:"Size",scale:et,off:no}]},{title:"Subscription expiry",about:"A subscription without consumers is deleted, with its backlog, after this time.",namespace:["subscriptionExpirati\
onTime","subscription_expiration_time_minutes"],topic:["subscriptionExpirationTime","subscriptionExpirationTimeInMinutes"],deletesData:!0,fields:[{label:"Expire after",scale:ve,step:Si,off:no}]}],Rates:[{title:"Publish rate",about:"Per second, for each topic or partition.",namespace:["publishRate","publishMaxMessageRate"],topic:["publishRate","publishRate"],isPerRegion:!0,fields:xi("publishThrottlingRateInMsg","publishThrottlingRateInByte")},oo("Dispatch rate","Delivery from each topic or partit\
ion to all consumers.","dispatchRate","topicDispatchRate"),oo("Subscription dispatch rate","Delivery to each subscription.","subscriptionDispatchRate"),oo("Replication rate","Replication to each other region.","replicatorDispatchRate")],Limits:[_t("Topics","Per namespace.",["maxTopicsPerNamespace","max_topics_per_namespace"]),_t("Producers","Per topic or partition.",["maxProducersPerTopic","max_producers_per_topic"],["maxProducers","maxProducerPerTopic"]),_t("Consumers","Per topic or partition.",
["maxConsumersPerTopic","max_consumers_per_topic"],["maxConsumers","maxConsumerPerTopic"]),_t("Subscriptions","Per topic.",["maxSubscriptionsPerTopic","max_subscriptions_per_topic"],["maxSubscriptionsPerTopic","maxSubscriptionsPerTopic"]),_t("Unacknowledged messages","Per consumer of a shared subscription. Delivery pauses at this limit.",["maxUnackedMessagesPerConsumer","max_unacked_messages_per_consumer"],["maxUnackedMessagesOnConsumer","maxUnackedMessagesOnConsumer"]),{title:"Message size",about:"\
Larger messages are rejected. The region's limit always applies.",topic:["maxMessageSize","maxMessageSize"],fields:[{label:"Maximum",scale:et,off:Ti}]}],"Schemas and automatic creation":[{title:"Schema compatibility",about:"The check that a new schema version must pass.",namespace:["schemaCompatibilityStrategy","schema_compatibility_strategy"],topic:["schemaCompatibilityStrategy","schemaCompatibilityStrategy"],method:"PUT",unset:"UNDEFINED",fields:[{label:"Strategy",choices:[...bc,"ALWAYS_COMPAT\
IBLE","ALWAYS_INCOMPATIBLE"].map(e=>[e,e])}]},{title:"Schema enforcement",about:"A topic that has a schema rejects producers without one.",namespace:["schemaValidationEnforced","schema_validation_enforced"],topic:["schemaValidationEnforced","schemaValidationEnforced"],unset:!1,fields:[dn("State")]},{title:"Automatic topic creation",about:"The first producer or consumer creates its topic.",namespace:["autoTopicCreation","autoTopicCreationOverride"],fields:[dn("State","allowAutoTopicCreation"),{label:"\
Partitions",key:"defaultNumPartitions",scale:qe,off:["none",0]}],toBody:({allowAutoTopicCreation:e,defaultNumPartitions:t})=>({allowAutoTopicCreation:e,...t?{topicType:"partitioned",defaultNumPartitions:t}:{topicType:"non-partitioned"}})},{title:"Automatic subscription creation",about:"The first consumer creates its subscription.",namespace:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],topic:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],fields:[dn("State","all\
owAutoSubscriptionCreation")]}]};function fn({key:e,choices:t,scale:n=qe,step:o=1,off:s},i){let r=e?i?.[e]:i;return t?t.find(([a])=>a===r)?.[1]??String(r):s&&(!(r>=0)||s.includes(r))?s[0]:to(typeof r=="bigint"?r*BigInt(o):r*o,n)}function _c({label:e,choices:t,scale:n=qe,step:o,off:s},i){if(t)return t.find(([,r])=>r===i)?.[0];if(s&&[s[0],"-1"].includes(i.trim().toLowerCase()))return s[1];try{return pn(i,n,o)}catch(r){throw new Error(`${e}: ${r.message}`,{cause:r})}}function Ei({fields:e,toBody:t=i=>i},n,o,s){
let i=e.map((r,a)=>{let p=n[a].trim()!==fn(r,o)?void 0:r.key?s?.[r.key]:s;return[r.key,p??_c(r,n[a])]});return t(e[0].key?{...s,...Object.fromEntries(i)}:i[0][1])}var Oi=Object.values(io).flat(),yc={TOPIC:"topic",NAMESPACE:"namespace",BROKER:"region"},yt=e=>h(e,{isExact:!0}),Mi=(e,t,{quota:n})=>`${e}/${t}${n?`?backlogQuotaType=${n}`:""}`;async function wc(e,t,n){let o=`admin/v2/namespaces${W(e)}`,s=await yt(o),i=Oi.map(async r=>{if(!r.namespace)return[];let{quota:a,isPerRegion:l,unset:p,namespace:[u,d]}=r,f=a||l?s[d]?.[a??t]:s[d],m=f!=null&&f!==p;if(!m&&!n.has(r)){let b=await yt(`${o}/${a?"backlogQuotaMap":u}?applied=true`);n.set(r,a?b[a]:b)}let $=r.method??
(u==="compactionThreshold"?"PUT":"POST"),_=m?f:n.get(r);return[{policy:r,path:Mi(o,u,r),method:$,value:_,source:m?"namespace":"region"}]});return(await Promise.all(i)).flat()}async function Sc(e){let[t,n]=[`admin/v2/${A(e)}`,U(e)],[o,s,i]=await Promise.all([yt(`${t}/policies?applied=true`),yt(`${t}/backlogQuotaMap`),yt(`admin/v2/namespaces${W(`${n?.tenant}/${n?.namespace}`)}/backlogQuotaMap`)]);return Oi.flatMap(r=>{if(!r.topic)return[];let{quota:a,method:l="POST",topic:[p,u]}=r,{value:d,source:f}=o[u],
m={policy:r,path:Mi(t,p,r),method:l,value:d,source:yc[f]};return a?[{...m,value:d[a],source:s[a]?"topic":i[a]?"namespace":"region"}]:[m]})}function kc(e,t){let{label:n,choices:o,scale:s,off:i}=e,r=fn(e,t);return c`
    <${Z} label=${n} hint=${s&&`Enter ${s.example}${i?`, or \u201C${i[0]}\u201D`:""}.`}>
      ${o?c`<select name="field">${o.map(([,a])=>c`<option defaultSelected=${a===r}>${a}</option>`)}</select>`:c`<input name="field" defaultValue=${r} required ...${z} />`}
    <//>`}var Ci=({deletesData:e})=>e&&c`<${O} tone="warn">The change applies immediately. A lower limit can delete stored messages.<//>`;function vc({row:{policy:e,path:t,method:n,value:o},name:s,load:i,onClose:r}){let a=async l=>{let p=(await i()).find(u=>u.policy===e)?.value;await h(t,{method:n,body:Ei(e,l.getAll("field").map(String),o,p)})};return c`
    <${Y} title="${e.title} of ${s}" verb="Save" run=${a} onClose=${r}>
      <p>${e.about}</p>
      ${e.fields.map(l=>kc(l,o))}
      ${Ci(e)}
    <//>`}function Tc({row:{policy:e,path:t,source:n},name:o,onClose:s}){return c`
    <${Y} title="Reset policy" verb="Reset" isDangerous run=${async()=>{await h(t,{method:"DELETE"})}} onClose=${s}>
      <p>This removes <strong>${e.title}</strong> from <bdi>${o}</bdi>, which then inherits the value of
        ${n==="topic"?" its namespace or region":" the region"}.</p>
      ${Ci(e)}
    <//>`}var xc=({policy:{fields:e},value:t})=>e.map(n=>c`<div>${e.length>1&&c`<span class="dim">${n.label}: </span>`}${fn(n,t)}</div>`);function Ni({level:e,name:t,load:n}){let o=w(n,[t]),{dialog:s,open:i}=q(o.reload),r=(p,u,d)=>c`<button aria-label="${u} ${p.policy.title}" onClick=${()=>i(d,{row:p,name:t,load:n})}>${u}</button>`,a=p=>[{title:p,cell:({policy:u})=>c`<strong>${u.title}</strong><p class="dim extra">${u.about}</p>`},{title:"Value",cell:xc},{title:"Source",cell:({source:u})=>u===e?
c`<span class="tag own">this ${e}</span>`:c`<span class="dim">${u==="region"?"region default":u}</span>`},{title:"Actions",kind:"actions",cell:u=>c`${u.source===e&&r(u,"Reset",Tc)}${r(u,"Edit",vc)}`}],l=([p,u])=>c`<${T} columns=${a(p)} rows=${o.data?.filter(d=>u.includes(d.policy))} />`;return c`
    <${S} of=${o} />
    ${o.data&&c`<div class="policies">${Object.entries(io).map(l)}</div>`}
    ${s}`}function Pi({caller:e,namespace:t}){let n=X(new Map).current;return c`<${Ni} level="namespace" name=${t} load=${()=>wc(t,e.region,n)} />`}var Li=({topic:e})=>c`<${Ni} level="topic" name=${U(Q(e))?.local} load=${()=>Sc(e)} />`;var Ai=50,Ii=new Map([["","All, by name"],["favourites","Favourites"],["backlog","Largest backlog"],["rateIn","Highest rate in"],["rateOut","Highest rate out"],["stored","Largest storage"]]),Ri=["backlog","rateIn","rateOut","producers","consumers","subscriptions","stored"];function ro(e){let t=`favourites.${e.role??""}`,n=()=>Ve.get(t).split(`
`).filter(U),[o,s]=k(n),i=a=>{let l=n().filter(p=>p!==a);Ve.set(t,(o.includes(a)?l:[...l,a].sort()).join(`
`)),s(n())};return{names:o,star:a=>c`<button class="star" aria-label="Favourite ${a}" aria-pressed=${o.includes(a)}
    onClick=${()=>i(a)}>${o.includes(a)?"\u2605":"\u2606"}</button>`}}var tt=e=>t=>t.sum?e(t.sum):c`<span class="dim" title="Not loaded">–</span>`,Ec=(e,t)=>[{title:"Topic",kind:"wide",cell:n=>c`${e(n.name)}${ae(n.name,t)}
      ${n.partitions?c` <span class="tag">${v(n.partitions,"partition")}</span>`:null}
      ${n.sum?.held?c` ${x("warn","Publishing blocked")}`:null}`},{title:"Backlog",kind:"number",cell:tt(n=>c`<span class=${n.backlog?"strong":"dim"}>${g(n.backlog)}</span>`)},{title:"Slowest subscription",kind:"extra name",cell:n=>n.sum?.slowest?.[1]},{title:"In/s",kind:"number",cell:tt(n=>D(n.rateIn))},{title:"Out/s",kind:"number extra",cell:tt(n=>D(n.rateOut))},{title:"Producers",kind:"number extra",cell:tt(n=>g(n.producers))},{title:"Consumers",kind:"number extra",cell:tt(n=>g(n.consumers))},
{title:"Storage",kind:"number extra",cell:tt(n=>P(n.stored))}];async function Oc(e,t){let{sums:n,...o}=await mt(e,t.map(s=>s.name));return{...o,rows:t.map(s=>({...s,sum:n.get(s.name)}))}}async function Mc(e,t,n){let{byNode:o,gaps:s}=await _e(e,String(new URLSearchParams({rank:t,search:n,limit:`${Ai}`})));return{gaps:s,rows:await Ts(e,o,t,Ai)}}function Cc(){let e=re(t=>location.hash=N("topic",{name:String(t.get("name")).trim()}));return c`
    <${V} title="Topics" />
    <${O} tone="idle">Your role has no permissions on a tenant or namespace. Enter the name of a topic that it may access.<//>
    <form class="tools" onSubmit=${e}>
      <input name="name" aria-label="Topic" placeholder="tenant/namespace/topic" required /><button class="primary">Open</button>
    </form>`}function ao({caller:e,scope:t,query:n,isTab:o}){let[s,i]=[n.get("search")??"",n.get("after")??""],r=Ii.has(n.get("order")??"")?n.get("order")??"":"",a=ro(e),l=X(new Map).current,p=`${ie}/topics${W(t)}?${new URLSearchParams({search:s,after:i})}`,u=w(async()=>r?null:h(p),[p,r]),d=a.names.filter(te=>te.includes(t&&`//${t}/`)&&te.toLowerCase().includes(s.trim().toLowerCase())),f=r==="favourites"?d.map(te=>({name:te})):u.data?.topics,$=w(async()=>f?Oc(t,f):r?Mc(t,r,s):void 0,[t,r,s,f],J),
_=$.data?.rows,b=w(async()=>o?null:Pe(t),[t,u.data?.topics.length],L),M=()=>{let te=u.data.topics.at(-1).name;l.set(te,i),I({after:te})},y=()=>[["topic",...Ri],...(_??[]).map(te=>[te.name,...Ri.map(be=>te.sum?.[be])])],E=r==="favourites"?"No favourites: click the star beside a topic.":r?"This value is zero for all loaded topics.":"No topics yet.",C=c`
    <${$e} label="Search topics" value=${s} />
    <select aria-label="Show" value=${r} onChange=${R(te=>I({order:te,after:""}))}>
      ${[...Ii].map(([te,be])=>c`<option value=${te}>${be}</option>`)}
    </select>
    <${we} name="topics" rows=${y} />`,ye=c`<${S} of=${{...$,error:u.error??$.error}} />`,Te=c`
    ${_&&c`<${T} columns=${Ec(a.star,o)} rows=${_} id=${te=>te.name}
      empty=${s?c`No topic matches “<bdi>${s}</bdi>”.`:E} />`}
    <footer>
      <span class="dim">Backlogs count entries. Rates are one-minute averages. A dash means that the topic is not loaded.</span>
      ${!r&&c`
        <button disabled=${!i} onClick=${()=>I({after:l.get(i)??""})}>${!i||l.has(i)?"Previous":"First"}</button>
        <button disabled=${!u.data?.hasMore} onClick=${M}>Next</button>`}
    </footer>`;return o?c`<header><div class="tools">${C}</div></header>${ye}${Te}`:c`
    <${V} title="Topics" about=${b.data?v(b.data.total,"topic"):"\xA0"}>
      ${C}
      <${un} caller=${e} scope=${t} />
      <${ln} caller=${e} scope=${t} />
    <//>
    ${ye}
    <section class="panel" hidden=${!_&&!i}>${Te}</section>`}var Di=e=>e.scope===void 0?c`<${Cc} />`:c`<${ao} ...${e} />`;var Nc=({caller:e,namespace:t,query:n})=>c`<${ao} caller=${e} scope=${t} query=${n} isTab />`,Pc=({namespace:e,query:t})=>c`<${Jt} scope=${e} query=${t} isTab />`;async function Lc(e){let[{byNode:t,gaps:n},o]=await Promise.all([_e(e,""),Pe(e)]);return{gaps:n,topicCount:o.total,total:He([...t.values()].map(s=>s.total))}}var Ac=e=>Promise.all([h(`admin/v2/namespaces${W(e)}/replication`),h(`admin/v2/meridian/geo/homes${W(e)}`)]),Ic=({regions:e,primary:t})=>c`
  <section class="panel facts" aria-label="Replication">
    <p><span class="dim">Regions</span> ${e.join(", ")}${e.length<2&&" (not replicated)"}</p>
    ${(e.length>1||t.home)&&c`<p><span class="dim">Primary region</span> ${Qt(t)}</p>`}
    ${t.changed_ms&&c`<p><span class="dim">Last changed</span> ${ee(t.changed_ms)}${t.by&&` by ${t.by}`}</p>`}
    ${e.length>1&&c`<a href=${N("regions")}>Replication status</a>`}
  </section>`;function Rc({namespace:e,isAdmin:t}){let n=w(()=>Lc(e),[e],J),o=w(async()=>t?Ac(e):null,[e],L),[s,i]=o.data??[];return n.data?c`
    <${S} of=${{data:{},error:n.error??o.error}} />
    <${Kt} ...${n.data} />
    ${s&&c`<${Ic} regions=${s} primary=${i} />`}`:null}var Dc=[{tab:"",title:"Topics",Tab:Nc},{tab:"subscriptions",title:"Subscriptions",Tab:Pc},{tab:"groups",title:"Kafka groups",Tab:di},{tab:"mqtt",title:"MQTT",Tab:hi,adminOnly:!0},{tab:"amqp",title:"AMQP",Tab:si,adminOnly:!0},{tab:"functions",title:"Functions",Tab:Hs},{tab:"connectors",title:"Connectors",Tab:zs},{tab:"policies",title:"Policies",Tab:Pi,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:yi,adminOnly:!0}];function Bi({caller:e,
query:t}){let n=t.get("name")??"";if(!/^[^/]*[^/.][^/]*\/[^/]*[^/.][^/]*$/.test(n))return c`<${O} tone="bad">“${n}” is not a namespace name: use tenant/namespace.<//>`;let[o]=n.split("/"),s=e.isOperator||e.tenants.includes(o),i=Dc.filter(l=>s||!l.adminOnly),r=i.find(l=>l.tab===t.get("tab"))??i[0],a=s?c`<a href=${N("tenant",{name:o})}>${o}</a>`:o;return c`
    <${V} title=${n} about=${c`Namespace of tenant ${a}`}>
      <${ln} caller=${e} scope=${n} />
    <//>
    <${Rc} namespace=${n} isAdmin=${s} />
    <section class="panel">
      <${Le} label="Namespace sections" view="namespace" name=${n} tabs=${i} shown=${r.tab} />
      <${r.Tab} caller=${e} namespace=${n} query=${t} />
    </section>`}var $n=(e,t)=>e?.limit?zt(e.usage,e.limit,`${t(e.usage)} of ${t(e.limit)}`):"",Bc=({shards:e})=>e?.length?` on ${e.filter(t=>t.bundles).length} of ${e.length} shards`:"",Uc=[{title:"Node",cell:e=>c`<strong>${e.id}</strong> <span class="dim extra">${e.httpUrl.replace(/^\w+:\/\//,"")}</span> ${e.zone&&c`<span class="tag">${e.zone}</span>`}`},{title:"State",cell:e=>e.up?e.draining?x("warn","Draining"):x("good","Up"):x("bad","Down")},{title:"Raft role",kind:"extra",cell:e=>e.metadata==="none"?"":e.metadata},
{title:"Disk",cell:e=>$n(e.health?.disk,P)},{title:"Memory",kind:"extra",cell:e=>$n(e.health?.memory,P)},{title:"CPU cores",kind:"extra",cell:e=>$n(e.health?.cpu,D)},{title:"Bundles",kind:"number extra",cell:e=>g(e.bundles)+Bc(e)},{title:"Topics",kind:"number extra",cell:e=>e.health&&g(e.health.topics)},{title:"Connections",kind:"number extra",cell:e=>e.health&&g(e.health.connections)},{title:"Version",kind:"extra",cell:e=>e.health?.version}],Fc=[{title:"Node",cell:e=>c`<strong>${e.node}</strong>`},
{title:"Directory",kind:"wide",cell:e=>e.path},{title:"ID",kind:"extra",cell:e=>e.id},{title:"State",cell:e=>({online:x("good","Online"),full:x("warn","Full"),failed:x("bad","Failed")})[e.state]},{title:"Space",cell:e=>$n({usage:e.sizeBytes-e.freeBytes,limit:e.sizeBytes},P)},{title:"Ledgers",kind:"number extra",cell:e=>g(e.ledgers)}],qc=[["underReplicated","warn","Under-replicated ledgers"],["entriesBelowAckQuorum","bad","Entries with fewer replicas than the ack quorum"],["withoutCopies","bad","\
Ledgers with entries that have no replica"],["inLimbo","warn","Ledgers in limbo (a node may be missing entries)"],["failedRepairs","warn","Failed repairs since the nodes started"],["repaired","good","Ledgers repaired since the nodes started"]];function Ui(){let e=w(Wt,[],L),{rows:t,ledgers:n}=e.data??{},o=(t??[]).flatMap(i=>(i.health?.disks??[]).map(r=>({...r,node:i.id}))),s=[{title:"Metric",kind:"wide",cell:([,,i])=>i},{title:"Count",kind:"number",cell:([i,r])=>n?.(i)?x(r,g(n(i))):"0"}];return c`
    <${V} title="Nodes" about=${t&&`${t.filter(i=>i.up).length} of ${v(t.length,"node")} up`} />
    <${S} of=${e} />
    ${t&&c`
      <${K} title="Nodes and disks"><${T} columns=${Uc} rows=${t} /><//>
      ${o.some(i=>i.id)&&c`<${K} title="Log directories"><${T} columns=${Fc} rows=${o} /><//>`}
      <${K} title="Ledgers">
        <${T} columns=${s} rows=${qc} />
        <footer><span class="dim">A topic's Ledgers tab lists its ledgers and the nodes that store them.</span></footer>
      <//>`}`}var co={rateIn:"messagesIn",rateOut:"messagesOut",throughputIn:"bytesIn",throughputOut:"bytesOut"},Fi=Object.keys(co);function jc(e,t){let n=Fi.map(o=>{let s=t?e.total[co[o]]-t.total[co[o]]:-1,i=t?(e.takenAt-t.takenAt)/1e3:0;return[o,s>=0&&i>0?s/i:e.total[o]]});return Object.fromEntries(n)}var lo=class{samples=[];#e=new Map;add(t,n){let o={at:t,backlog:0,rateIn:0,rateOut:0,throughputIn:0,throughputOut:0};for(let[s,i]of n){let r=this.#e.get(s),a=r?.reading.takenAt===i.takenAt?r.rates:jc(i,r?.reading);
this.#e.set(s,{reading:i,rates:a}),Fi.forEach(l=>o[l]+=a[l]),o.backlog+=i.total.backlog}return this.samples=[...this.samples.filter(s=>t-s.at<=3e5),o],o}},wt=new Map;function hn(e){let t=wt.get(e)??new lo;wt.delete(e),wt.set(e,t);for(let n of[...wt.keys()].slice(0,-20))wt.delete(n);return t}var Vc=3e4,qi=(e,t)=>[[e,"in"],[t,"out"]];function Wc(e,t){let n=t**Math.floor(Math.log(Math.max(1,e))/Math.log(t)),o=n*10**Math.floor(Math.log10(Math.max(1,e/n)));return([1,2,5].find(s=>s*o>=e)??10)*o}function uo({title:e,samples:t,lines:n,format:o}){let[s,i]=[t[0],t[t.length-1]],r=Math.max(Vc,i.at-s.at),a=Wc(1.05*Math.max(...t.flatMap(u=>n.map(([d])=>u[d]))),o===P?1024:1e3),l=u=>100-100*(i.at-u.at)/r,p=n.map(([u],d)=>{let f=$=>100-100*$[u]/a,m=t.map($=>`${l($)},${f($)}`).join(" ");return c`<g class="line-${d}">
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
      <div class="axis dim"><span>${H(r)} ago</span>${l(s)>50&&c`<span>collecting samples…</span>`}<span>now</span></div>
    </section>`}var gn=({samples:e})=>c`
  <div class="columns three">
    <${uo} title="Messages per second" samples=${e} format=${D} lines=${qi("rateIn","rateOut")} />
    <${uo} title="Bytes per second" samples=${e} format=${P} lines=${qi("throughputIn","throughputOut")} />
    <${uo} title="Backlog" samples=${e} format=${D} lines=${[["backlog","entries"]]} />
  </div>`;var Hc=92,St=e=>e.isWell?e.connection.isUp?"good":"idle":"bad",po=({lag:e})=>e.messages?`${v(e.messages,"message")}, ${H(e.ageMs)}`:"None";function zc({connection:e,isWell:t}){return e.isUp?t?"Connected":"Stalled":t?"Idle":"Disconnected"}var Gc=({connection:e,rateTo:t,rateFrom:n})=>e.isUp?`\u2192 ${D(t)}/s  \u2190 ${D(n)}/s`:"No connection";function bn({own:e,links:t}){let n=i=>100*(i+.5)/t.length,o=(i,r)=>({left:`${i}%`,top:`${r}%`}),s=t.map((i,r)=>c`
      <div class="label" style=${o(t.length>1?56:50,n(r))}>
        <strong>${i.lag.messages?po(i):"No backlog"}</strong>
        <span class="dim">${Gc(i)}</span>
      </div>
      <div class="place ${St(i)}" style=${o(86,n(r))}>
        <strong>${i.name}</strong><span class="state ${St(i)}">${zc(i)}</span>
      </div>`);return c`
    <div class="map" role="group" aria-label="Map of regions">
      <div style=${{height:`${Math.max(1,t.length)*Hc}px`}}>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          ${t.map((i,r)=>c`<path class=${St(i)} d="M14,50 H20 C32,50 28,${n(r)} 42,${n(r)} H86" />`)}
        </svg>
        <div class="place own" style=${o(t.length?14:50,50)}><strong>${e}</strong><span class="dim">This region</span></div>
        ${s}
      </div>
    </div>`}var Qc=8,Kc=.9,Xc=[{title:"Topic",kind:"wide",cell:e=>ae(e.topic)},{title:"Subscription",kind:"name",cell:e=>e.name},{title:"Consumers",kind:"number extra",cell:e=>g(e.consumers)},{title:"Backlog",kind:"number",cell:e=>g(e.backlog)}];async function Jc(e){let[{byNode:t,gaps:n},o,s]=await Promise.all([_e(e,""),Ke(e,Qc),Pe(e)]),[i,r]=[[...t.values()],hn(e)];return r.add(Date.now(),t),{gaps:n.length?n:o.gaps,samples:r.samples,topicCount:s.total,total:He(i.map(a=>a.total)),throttled:[...new Set(i.flatMap(
a=>a.throttled))],slowest:o.rows.filter(a=>a.backlog)}}function Yc({total:e,throttled:t},n,o){let s=[];for(let{id:l,up:p,health:u}of o?.rows??[]){let d=u?.disk?u.disk.usage/u.disk.limit:0;p||s.push(["bad",`Node ${l} is down.`,"nodes"]),d>=Kc&&s.push(["warn",`The disk of node ${l} is ${g(d*100)} % full.`,"nodes"]);for(let f of u?.disks??[])f.state==="failed"&&s.push(["bad",`The disk at ${f.path} of node ${l} has failed.`,"nodes"]),f.state==="full"&&f.id&&s.push(["warn",`The disk at ${f.path} of n\
ode ${l} is full.`,"nodes"])}let[i,r]=[o?.ledgers("withoutCopies"),o?.ledgers("underReplicated")];i&&s.push(["bad",`${v(i,"ledger")} with entries that have no replica.`,"nodes"]),r&&s.push(["warn",`${v(r,"under-replicated ledger")}.`,"nodes"]);for(let l of n?.links??[])l.isWell||s.push(["bad",`Region ${l.name}: ${l.state}.`,"regions"]);e.held&&s.push(["warn",`Publishing is blocked on ${v(e.held,"topic or partition","topics or partitions")}.`,"topics"]);let a=`${t.slice(0,5).join(", ")}${t.length>
5?", \u2026":""}`;return a&&s.push(["warn",`${v(t.length,"tenant is","tenants are")} throttled: ${a}.`,"tenants"]),s}function ji({caller:e,scope:t}){let n=w(()=>Jc(t),[t],J),o=w(async()=>t.includes("/")?null:dt(t),[t],L),s=w(async()=>t?null:Wt(),[t],L);if(!n.data)return c`<${V} title="Overview" /><${S} of=${n} />`;let{samples:i,total:r,topicCount:a,slowest:l,gaps:p}=n.data,u=Yc(n.data,o.data,s.data),d=[n,o,s].every(m=>m.data!==void 0&&!m.error)&&!p.length,f=s.data?.rows.filter(m=>m.up).length;return c`
    <${V} title="Overview" about="${t&&`${t} in `}${t?"region":"Region"} ${e.region}, Meridian ${e.version}">
      ${d&&!u.length&&x("good","Healthy")}
    <//>
    <${S} of=${{...n,error:n.error??o.error??s.error}} />
    ${u.map(([m,$,_])=>c`<${O} tone=${m}>${$} <a href=${N(_)}>See ${_}</a><//>`)}
    <div class="tiles">
      <${F} label="Topics" value=${g(a)} about="${g(r.loaded)} loaded" />
      <${F} label="Producers" value=${g(r.producers)} />
      <${F} label="Consumers" value=${g(r.consumers)} about=${v(r.subscriptions,"subscription")} />
      <${F} label="Storage" value=${P(r.stored)} about="in loaded topics" />
      ${s.data&&c`<${F} label="Nodes up" value="${f} of ${s.data.rows.length}" />`}
      ${o.data?.links.length?c`<${F} label="Replication backlog" value=${g(o.data.unreplicated.messages)} about="RPO ${H(o.data.unreplicated.ageMs)}" />`:null}
    </div>
    <${gn} samples=${i} />
    <div class="columns">
      <${K} title="Largest backlogs" tools=${c`<a href=${N("subscriptions")}>All subscriptions</a>`}>
        <${T} columns=${Xc} rows=${l} id=${Qe} empty="No subscription has a backlog." />
      <//>
      ${o.data?.links.length?c`
        <${K} title="Regions" tools=${c`<a href=${N("regions")}>Details</a>`}>
          <${bn} own=${e.region} links=${o.data.links} />
        <//>`:null}
    </div>`}var Vi=({what:e,advice:t})=>`Blocked: ${e}. Remedy: ${t}.`;function Wi({namespace:{name:e,regions:t,home:n},own:o,onClose:s}){let[i,r]=k(t.find(b=>b!==(n?.home??o))??o),[a,l]=k(!1),p=b=>h("ui/api/switchover",{method:"POST",body:{namespace:e,to:i,redeliver:a,...b}}),u=w(()=>p({dryRun:!0}),[i,a]),d=async()=>{let{outcome:b,obstacle:M,pauseMs:y=0,redelivered:E=0}=await p({dryRun:!1});if(M)throw new Error(`${e} was not switched over. ${Vi(M)}`);if(b==="there")return`${i} was already the primary regio\
n of ${e}.`;let C=E?` ${v(E,"message")} will be redelivered.`:"";return`${i} is now the primary region of ${e}. It was unavailable for ${H(y)}.${C}`},{outcome:f,steps:m=[],obstacle:$,obstacles:_=$?[$]:[]}=u.data??{};return c`
    <${B} title="Switch over ${e}" verb="Switch over" name=${e} isReady=${f==="would"} run=${d} onClose=${s}>
      <label>New primary region
        <select value=${i} onChange=${R(r)}>${t.map(b=>c`<option value=${b}>${b}</option>`)}</select>
      </label>
      <label class="check"><input type="checkbox" checked=${a} onChange=${()=>l(!a)} />
        Do not wait for unacknowledged messages; they are redelivered (--redeliver)</label>
      <section class="plan" aria-label="Dry run">
        <header><h3>Dry run: nothing is changed yet</h3><button type="button" onClick=${u.reload}>Refresh</button></header>
        <${S} of=${u} />
        ${f==="there"&&c`<p>${i} is already the primary region.</p>`}
        <ol>${m.map(b=>c`<li>${b}</li>`)}</ol>
        ${_.map(b=>c`<${O} tone="warn">${Vi(b)}<//>`)}
      </section>
    <//>`}function Zc({connection:e}){let t=e.gateways?.map(({node:n,isUp:o})=>`node ${n}${o?"":" (not connected)"}`);return t&&c`<p class="dim">Gateways: ${t.join(", ")}</p>`}var el=[{title:"To region",kind:"strong",cell:e=>e.name},{title:"State",kind:"wide",cell:e=>c`${x(St(e),e.state)}${e.advice&&c`<p class="dim">${e.advice}</p>`}${Zc(e)}`},{title:"Replication backlog",kind:"number extra",cell:po},{title:"Bytes",kind:"number extra",cell:e=>P(e.lag.bytes)}],tl=[{title:"Topic",kind:"wide",cell:e=>c`${ae(
e.name)}${e.trouble&&c`<p class="dim">${e.trouble}</p>`}`},{title:"To region",cell:e=>e.region},{title:"Messages",kind:"number",cell:e=>g(e.messages)},{title:"Age",kind:"number extra",cell:e=>H(e.ageMs)}];function nl({home:e,obstacles:t={}}){let n=Object.entries(t).map(([o,s])=>{let i=s.every(({severity:a})=>a==="notice"),r=s.map(({what:a,remedy:l})=>c`<p class="dim">${a}: ${l}</p>`);return c`<div>${i?x("good",`${o}: no known obstacle`):x("warn",`${o}: not ready`)}${r}</div>`});return c`${n}<p class="dim">${e?.
protected?"Protected":"Not protected"}</p>`}function Hi({caller:e,scope:t,query:n}){let o=n.get("search")??"",s=w(()=>dt(t),[t],J),i=w(async()=>o?dt(t,o):null,[t,o],J),[r,a]=k(null),l=c`<${V} title="Regions" about="Replication from ${e.region} to other regions. For the opposite direction, open that region's console." />`;if(!s.data)return c`${l}<${S} of=${s} />`;let{links:p,unreplicated:u,localNamespaces:d}=s.data,{namespaces:f,hasMore:m}=i.data??s.data,$=p.flatMap(y=>y.laggingTopics.map(E=>({...E,
region:y.name}))),_=[{title:"Namespace",kind:"wide",cell:y=>Gt(y.name)},{title:"Regions",kind:"extra",cell:y=>y.regions.join(", ")},{title:"Primary region",cell:y=>Qt(y.home)},{title:"Standby regions",kind:"wide",cell:nl},{title:"Last changed",kind:"extra",cell:({home:y})=>y?.changed_ms&&`${ee(y.changed_ms)}${y.by?` by ${y.by}`:""}`}],b=y=>c`<button aria-label="Switch over ${y.name}" onClick=${()=>a(y)}>Switch over…</button>`;e.isOperator&&_.push({title:"Actions",kind:"actions",cell:b});let M=u.
messages?`${v(u.messages,"message")} would be lost`:"no messages would be lost";return c`
    ${l}<${S} of=${s} />
    ${p.length>0&&c`<${O} tone=${u.messages&&p.some(y=>!y.isWell)?"warn":"idle"}>
      <strong>RPO ${H(u.ageMs)}.</strong> If ${e.region} failed now, ${M}.${d>0&&` This excludes ${v(d,"namespace")} without replication.`}<//>`}
    <${K} title="Links">
      <${bn} own=${e.region} links=${p} />
      <${T} columns=${el} rows=${p} empty=${c`No other region is registered: see <code>meridian admin clusters create</code>.`} />
    <//>
    <${K} title="Replicated namespaces" tools=${c`<${$e} label="Search namespaces" value=${o} />`}>
      <${T} columns=${_} rows=${f} id=${y=>y.name} empty=${o?"No namespace matches.":"No namespace is replicated."} />
      ${m&&c`<footer><span class="dim">Showing the first ${f.length}. Search to see the others.</span></footer>`}
    <//>
    ${$.length>0&&c`<${K} title="Largest replication backlogs">
      <${T} columns=${tl} rows=${$.sort((y,E)=>E.messages-y.messages)} />
    <//>`}
    ${r&&c`<${Wi} namespace=${r} own=${e.region} onClose=${()=>a(null)} />`}`}var ol=1e3,zi=500,sl=31e4,Gi=e=>e&&typeof e=="object"?qt(e):e;function il(e){if(e===null)return c`<span class="dim">NULL</span>`;let t=String(Gi(e));return t.length>zi?`${t.slice(0,zi)}\u2026`:t}function rl({columns:e,rows:t,truncated:n,elapsedMs:o}){let s=e.map(({name:a,type:l},p)=>({title:a,kind:/^(smallint|integer|bigint|real|double|numeric)/.test(l)?"number":void 0,cell:u=>il(u[p])})),i=()=>[e.map(a=>a.name),...t.map(a=>a.map(Gi))],r=c`<span class="dim">${v(t.length,"row")} in ${g(o)} ms</span><${we} name="query" rows=${i} />`;
return c`
    <${K} title="Result" tools=${r}>
      ${n&&c`<${O} tone="warn">These are the first ${g(t.length)} rows. Use <code>meridian sql</code> for more.<//>`}
      <${T} columns=${s} rows=${t} empty="No rows." />
    <//>`}function al(e){e.key==="Enter"&&(e.ctrlKey||e.metaKey)&&e.currentTarget.requestSubmit()}function Qi({scope:e,query:t}){let[{isBusy:n,result:o,error:s},i]=k({}),r=X(new AbortController),a=()=>r.current.abort();se(()=>a,[]);let l=re(async u=>{if(n)return;let[d,f]=[String(u.get("statement")),String(u.get("namespace")).trim()];I({statement:d,namespace:f}),i({isBusy:!0});let{signal:m}=r.current=new AbortController,$={query:d,namespace:f,maxRows:ol};try{i({result:await h("admin/v2/sql",{method:"\
POST",body:$,timeMs:sl,isExact:!0,signal:m})})}catch(_){i(m.aborted?{}:{error:le(_)})}}),p=t.get("namespace")??(e?.includes("/")?e:`${e||"public"}/default`);return c`
    <${V} title="SQL" about="Read-only queries over the topics that you may consume. Ctrl+Enter runs the statement." />
    <section class="panel">
      <form class="filters" onSubmit=${l} onKeyDown=${al}>
        <textarea name="statement" aria-label="Statement" rows="6" required ...${z} defaultValue=${t.get("statement")??"show tables"}></textarea>
        <label>Default namespace<input name="namespace" required ...${z} defaultValue=${p} /></label>
        <button class="primary" disabled=${n}>${n?"Running\u2026":"Run"}</button>
        ${n&&c`<button type="button" onClick=${a}>Cancel</button>`}
      </form>
    </section>
    ${s&&c`<${O} tone="bad"><p class="output">${s}</p><//>`}
    ${o&&c`<${rl} ...${o} />`}`}var Ki=["rateIn","rateOut","backlog","stored","producers","consumers"],Xi=e=>e.value?e.used/e.value:1,mo=({used:e,value:t,unit:n})=>zt(e,t,n.startsWith("bytes")?`${P(e)} of ${P(t)}${n.slice(5)}`:`${g(e)} of ${g(t)} ${n}`);async function fo(e){let[{byNode:t,gaps:n},{byNamespace:o}]=await Promise.all([_e(e,"tenants"),Pe(e)]),s=new Map;for(let[r,a]of Object.entries(o)){let[l]=r.split("/");s.set(l,(s.get(l)??0)+a)}let i=[...We([...t.values()].map(r=>r.tenants))].map(([r,a])=>{let l=a.map(u=>u.throttling),
p=l.flatMap(u=>u.throttles).filter(u=>u.active);return{name:r,topicCount:s.get(r)??0,total:He(a.map(u=>u.total)),isSuspended:l[0].suspended,quotas:ws(l).sort((u,d)=>Xi(d)-Xi(u)),throttles:p,throttledBy:[...new Set(p.map(u=>u.limit))]}});return{gaps:n,byNamespace:o,rows:i.sort((r,a)=>a.throttledBy.length-r.throttledBy.length||Ne(r,a))}}function $o({isSuspended:e,throttledBy:t,quotas:n}){return e?x("bad","Suspended"):t.length?x("warn",`Throttled: ${t.join(", ")}`):n.some(o=>o.near)?x("warn","Near \
quota"):x("good","OK")}function cl({quotas:e,throttles:t}){let n=e.find(o=>!t.length||t.some(({limit:s})=>s===o.limit&&o.near));return n?mo(n):t.length?`${t[0].value} (${t[0].owner})`:c`<span class="dim">No quota</span>`}var ll=[{title:"Tenant",kind:"wide",cell:e=>c`<a class="name" href=${N("tenant",{name:e.name})}>${e.name}</a>`},{title:"State",cell:$o},{title:"Closest limit",kind:"extra",cell:cl},{title:"Topics",kind:"number extra",cell:e=>g(e.topicCount)},{title:"In/s",kind:"number",cell:e=>D(
e.total.rateIn)},{title:"Out/s",kind:"number extra",cell:e=>D(e.total.rateOut)},{title:"Backlog",kind:"number extra",cell:e=>g(e.total.backlog)},{title:"Storage",kind:"number extra",cell:e=>P(e.total.stored)}];function Ji({scope:e,query:t}){let n=t.get("search")??"",o=w(()=>fo(e),[e],L),s=o.data?.rows.filter(r=>r.name.toLowerCase().includes(n.trim().toLowerCase())),i=()=>[["tenant","topics","bites",...Ki],...(s??[]).map(r=>[r.name,r.topicCount,r.throttledBy.join(" "),...Ki.map(a=>r.total[a])])];
return c`
    <${V} title="Tenants" about=${o.data&&`${v(o.data.rows.length,"tenant")}. Rates, backlogs and storage cover loaded topics.`}>
      <${$e} label="Search tenants" value=${n} /><${we} name="tenants" rows=${i} />
    <//>
    <${S} of=${o} />
    ${s&&c`<section class="panel">
      <${T} columns=${ll} rows=${s} id=${r=>r.name} empty="No tenant matches." />
    </section>`}`}var ul=[{title:"Namespace",kind:"wide",cell:e=>Gt(e.name)},{title:"Topics",kind:"number",cell:e=>g(e.topics)}],pl=[{title:"Quota",cell:e=>e.limit},{title:"Usage",kind:"wide",cell:mo}],ml=[{title:"Limit",kind:"wide",cell:e=>c`<strong>${e.limit}</strong> of ${e.owner}: ${e.value}<p class="dim">${e.remedy}</p>`},{title:"State",cell:e=>e.active?x("warn","Throttled"):x("idle","Ended")},{title:"Node",kind:"number extra",cell:e=>e.node},{title:"Since",kind:"extra",cell:e=>ee(e.since)},{title:"Events",kind:"\
number extra",cell:e=>g(e.times)},{title:"Longest wait",kind:"number extra",cell:e=>H(e.longestWaitMs)}],_n=(e,t,n="")=>({title:e,kind:`number ${n}`,cell:o=>c`<span class="dim extra">${g(o[`msg${t}`])} · </span>${P(o[`bytes${t}`])}`}),Yi=[{title:"Namespace",kind:"wide",cell:e=>c`${e.namespace} ${e.deleted&&c`<span class="tag">deleted</span>`}`},_n("Published","In"),_n("Delivered","Out","extra"),_n("From other regions","ReplicatedIn","extra"),_n("To other regions","ReplicatedOut","extra"),{title:"\
Storage",kind:"number",cell:e=>P(e.storedBytes)},{title:"Offloaded",kind:"number extra",cell:e=>P(e.offloadedBytes??0)}],dl=[{title:"Namespace",kind:"wide",cell:e=>e.deleted?Yi[0].cell(e):c`<a href=${N("namespace",{name:e.namespace,tab:"functions"})}>${e.namespace}</a>`},{title:"Invocations",kind:"number",cell:e=>g(e.functionInvocations??0)},{title:"CPU time",kind:"number",cell:e=>H(e.functionCpuMs??0)},{title:"Memory, MiB-seconds",kind:"number extra",cell:e=>g(e.functionMemoryMibSeconds??0)}];function fl({
record:e,usage:t}){let[n,o]=[e.maxFunctionCpuMillis??-1,e.maxFunctionMemoryBytes??-1],s=t.filter(r=>r.functionInvocations||r.functionMemoryMibSeconds);if(!s.length&&n<0&&o<0)return null;let i=`CPU quota: ${n<0?"none":v(n,"millicore")} \xB7 Memory quota: ${o<0?"none":P(o)}`;return c`<${K} title="Functions" tools=${c`<span class="dim">${i}</span>`}>
    <${T} columns=${dl} rows=${s} empty="No usage recorded yet." />
  <//>`}function $l({name:e,record:t}){let o=w(()=>h(`admin/v2/tenants/${encodeURIComponent(e)}/usage`).catch(s=>{if(s instanceof G&&s.status===404)return null;throw s}),[e],L);return o.data?c`<${K} title="Total usage">
    <${T} columns=${Yi} rows=${o.data.namespaces} empty="No usage recorded yet." />
  <//>
  <${fl} record=${t} usage=${o.data.namespaces} />`:o.error&&c`<${S} of=${o} />`}async function hl(e){if(!/^[^/]*[^/.][^/]*$/.test(e))throw new Error(`\u201C${e}\u201D is not a tenant name.`);let t=`admin/v2/tenants/${encodeURIComponent(e)}`,[n,o,{byNode:s},{rows:i,gaps:r,byNamespace:a}]=await Promise.all([h(t),h(`admin/v2/namespaces/${encodeURIComponent(e)}`),Ce(`${t}/throttling`),fo(e)]),l=[...s].flatMap(([u,d])=>d.throttles.map(f=>({...f,node:u}))),p=o.map(u=>({name:u,topics:a[u]??0}));return{
record:n,namespaces:p,throttles:l,gaps:r,row:i.at(0)}}function gl(e){return Array.isArray(e)?e.join(", ")||"none":typeof e=="object"&&e?Object.entries(e).map(t=>t.join(" ")).join(", "):String(e)}function Zi({caller:e,query:t}){let n=t.get("name")??"",o=w(()=>hl(n),[n],L),{record:s,namespaces:i,throttles:r,row:a}=o.data??{};return c`
    <${V} title=${n} about=${a&&$o(a)}>
      <a class="button" href=${N("topics",{search:`${n}/`})}>View topics</a>
      <${un} caller=${e} scope=${n} />
    <//>
    <${S} of=${o} />
    ${a&&c`
      <${Kt} total=${a.total} topicCount=${a.topicCount} />
      <${K} title="Namespaces"><${T} columns=${ul} rows=${i} empty="No namespaces yet." /><//>
      <${K} title="Throttling"><${T} columns=${ml} rows=${r} empty="Not throttled in the last five minutes." /><//>
      <${$l} name=${n} record=${s} />
      <div class="columns">
        <${K} title="Quotas"><${T} columns=${pl} rows=${a.quotas} empty="No messaging quotas are set." /><//>
        <${K} title="Configuration"><dl>${Object.entries(s).map(([l,p])=>c`<dt>${l}</dt><dd>${gl(p)}</dd>`)}</dl><//>
      </div>`}`}var bl=50;function _l({path:e,row:t,onClose:n}){let o=()=>h(`${e}/${t.messageId}`,{method:"DELETE"}).then(()=>"The message was cancelled.");return c`
    <${B} title="Cancel the delayed message" verb="Cancel delivery" name=${t.messageId} run=${o} onClose=${n}>
      <p>Shared and Key_Shared subscriptions never receive it. This cannot be undone.</p>
    <//>`}function yl({path:e,row:t,onClose:n}){let o=async i=>{let r=Date.parse(String(i.get("time")));return await h(`${e}/${t.messageId}`,{method:"PUT",body:{deliverAt:r}}),`The message is due at ${fe(r)}.`},s=fe(t.deliverAt).replace(" ","T").replace(/\.\d+$/,"");return c`
    <${Y} title="Reschedule message ${t.messageId}" verb="Reschedule" run=${o} onClose=${n}>
      <p>With a time in the past, the message is delivered now.</p>
      <label>Due time, in this browser's zone<input name="time" type="datetime-local" step="1" defaultValue=${s} required /></label>
    <//>`}function er({topic:e,query:t,isAdmin:n}){let[o,s]=[`admin/v2/${A(e)}/delayedMessages`,t.get("after")??""],i=w(()=>h(`${o}?limit=${bl}&after=${encodeURIComponent(s)}`),[o,s],L),{dialog:r,open:a}=q(i.reload),p=[{title:"Message ID",kind:"wide",cell:f=>f.messageId},{title:"Due at",kind:"extra",cell:f=>fe(f.deliverAt)},{title:"Due in",kind:"number",cell:f=>H(f.deliverAt-Date.now())},...n?[{title:"Actions",kind:"actions",cell:f=>Object.entries({Reschedule:yl,Cancel:_l}).map(([m,$])=>c`
      <button aria-label="${m} ${f.messageId}" onClick=${()=>a($,{path:o,row:f})}>${m}</button>`)}]:[]],{messages:u,next:d}=i.data??{};return c`
    <${S} of=${i} />
    ${u&&c`<${T} columns=${p} rows=${u} id=${f=>f.messageId} empty="No delayed messages." />`}
    ${(s||d)&&c`
      <footer>
        <button disabled=${!s} onClick=${()=>I({after:""})}>First page</button>
        <button disabled=${!d} onClick=${()=>I({after:d})}>Next page</button>
      </footer>`}
    ${r}`}var wl={running:"good",starting:"warn",standby:"idle"};async function Sl(e){try{return{table:await h(e)}}catch(t){if(t instanceof G&&t.status===404)return{};throw t}}var tr=e=>N("sql",{statement:`select * from ${$s(e)} limit 100`});function kl({path:e,onClose:t}){return c`
    <${Y} title="Enable the table" verb="Enable" run=${async o=>{await h(e,{method:"PUT",body:{mode:o.get("mode")}})}} onClose=${t}>
      <${Z} label="Rows" hint="The table starts with the oldest message that the topic retains.">
        <select name="mode">
          <option value="append">One for each message</option>
          <option value="latest">The latest value of each key</option>
        </select>
      <//>
    <//>`}function vl({path:e,name:t,onClose:n}){return c`
    <${B} title="Disable the table" verb="Disable" name=${t} run=${async s=>{await h(`${e}?purge=${s.has("purge")}`,{method:"DELETE"})}} onClose=${n}>
      <p>The table leaves the catalog, and SQL sees only the messages that the topic retains.</p>
      <div class="checks"><label><input type="checkbox" name="purge" /> Also delete its files</label></div>
    <//>`}function Tl({topic:e,table:t}){let n={State:x(wl[t.state]??"bad",t.state),Table:t.table,Location:t.location,Mode:t.settings.mode,Rows:g(t.rows??0),"Undecodable messages":t.errorRows?c`<a href=${tr(`${e}__errors`)}>${g(t.errorRows)}</a>`:"0",Size:`${P(t.bytes??0)} in ${v(t.files??0,"file")}`,Backlog:typeof t.backlog=="number"?g(t.backlog):"\u2013","Last commit":ee(t.lastCommitMs)};return c`
    ${t.error&&c`<${O} tone=${t.state==="standby"?"idle":"bad"}>${t.error}<//>`}
    <dl>${Object.entries(n).map(([o,s])=>c`<dt>${o}</dt><dd>${s}</dd>`)}</dl>`}function nr({topic:e,isAdmin:t}){let n=Q(e),[o,s]=[`admin/v2/${A(n)}/table`,U(n)?.local],i=w(()=>Sl(o),[o],J),{dialog:r,open:a}=q(i.reload);if(!i.data)return c`<${S} of=${i} />`;let{table:l}=i.data;return c`
    <header>
      <a href=${tr(n)}>Query with SQL</a>
      ${t&&c`<button onClick=${()=>a(l?vl:kl,{path:o,name:s})}>${l?"Disable":"Enable"}…</button>`}
    </header>
    <${S} of=${i} />
    ${l?c`<${Tl} topic=${n} table=${l} />`:c`<p class="empty">This topic has no Iceberg table. SQL reads the messages that it retains.</p>`}
    ${r}`}var xl=100,El=1e5,Ol=new Set(["null","boolean","int","long","float","double","bytes","string"]),Ml=new TextDecoder("utf-8",{fatal:!0,ignoreBOM:!0}),vt=e=>Array.from(e,t=>t.toString(16).padStart(2,"0")).join(""),Cl=e=>Number.isSafeInteger(Number(e))?Number(e):String(e),go=e=>[6,7,8,9].map(t=>Number(e.toPrecision(t))).find(t=>Math.fround(t)===e)??e;function Nl(e,t){let n=BigInt.asIntN(e.length*8,BigInt(`0x0${vt(e)}`)),o=String(n<0?-n:n).padStart(t+1,"0");return`${n<0?"-":""}${t?`${o.slice(0,-t)}.${o.
slice(-t)}`:o}`}function Pl({logicalType:e,scale:t=0},n){return n instanceof Uint8Array?e==="decimal"&&n.length<=64&&t<=200?Nl(n,t):`0x${vt(n)}`:typeof n!="number"?n:e==="date"?ue(n*864e5).split("T")[0]:e==="timestamp-millis"?ue(n):e==="timestamp-micros"&&n>=0?ue(Math.floor(n/1e3)).replace("Z",`${String(n%1e3).padStart(3,"0")}Z`):Number.isFinite(n)?n:String(n)}function kt(e,t,n){if(Array.isArray(e))return e.forEach(s=>kt(s,t,n));if(typeof e!="object"||!e)return;if(e.name){let s=e.namespace??t,i=e.
name.includes(".")||!s?e.name:`${s}.${e.name}`;t=i.slice(0,Math.max(0,i.lastIndexOf("."))),n.set(i,{type:e,space:t})}let o=(e.fields??[]).map(s=>s.type);kt([e.type,e.items,e.values,...o],t,n)}var ho=class{at=0;values=0;constructor(t,n){this.bytes=t,this.named=n,this.spaces=new Map([...n.values()].map(({type:o,space:s})=>[o,s]))}take(t){if(!(t>=0&&this.at+t<=this.bytes.length))throw new Error("it ends too early");return this.bytes.slice(this.at,this.at+=t)}long(){for(let[t,n]=[0n,0n];n<70n;n+=7n){
let[o]=this.take(1);if(t|=BigInt(o&127)<<n,o<128)return t>>1n^-(t&1n)}throw new Error("a number has no end")}choose(t){let n=Number(this.long());if(!(n in t))throw new Error(`there is no choice ${n}`);return t[n]}blocks(t){let n=[];for(let o=this.long();o!==0n;o=this.long()){o<0&&this.long();for(let s=Math.abs(Number(o));s>0;s--)n.push(t())}return n}read(t,n,o){if(o>xl||++this.values>El)throw new Error("it has more values than are shown");if(Array.isArray(t))return this.read(this.choose(t),n,o+1);
if(typeof t!="string")return Pl(t,this.plain(t,this.spaces.get(t)??n,o+1));if(Ol.has(t))return this.read({type:t},n,o);let s=this.named.get(`${n}.${t}`)??this.named.get(t);if(!s)throw new Error(`the schema has no type ${t}`);return this.read(s.type,n,o)}plain(t,n,o){let s=i=>this.read(i,n,o);switch(t.type){case"null":return null;case"boolean":return this.take(1)[0]!==0;case"int":case"long":return Cl(this.long());case"float":return go(new DataView(this.take(4).buffer).getFloat32(0,!0));case"doubl\
e":return new DataView(this.take(8).buffer).getFloat64(0,!0);case"bytes":return this.take(Number(this.long()));case"string":return Ml.decode(this.take(Number(this.long())));case"fixed":return this.take(t.size);case"enum":return this.choose(t.symbols);case"array":return this.blocks(()=>s(t.items));case"map":return Object.fromEntries(this.blocks(()=>[s("string"),s(t.values)]));case"record":case"error":return Object.fromEntries(t.fields.map(i=>[i.name,s(i.type)]));default:return s(t.type)}}},Tt=e=>JSON.
parse(e.replace(/("(?:[^"\\]|\\[^])*"?)|\/\/[^\n\r]*|\/\*[^]*?(?:\*\/|$)|^\ufeff|\0/g,(t,n)=>n??" "));function or(e,t){let n=new Map;kt(e,"",n);let o=new ho(t,n),s=o.read(e,"",0);if(o.at<t.length)throw new Error("bytes are left over");return s}var sr=864e5,Ll=new TextDecoder("utf-8",{fatal:!0}),nt=(e,t=0)=>Number(e.getBigInt64(t)),bo=e=>ue(nt(e)),_o={BOOLEAN:[1,e=>e.getInt8(0)!==0],INT8:[1,e=>e.getInt8(0)],INT16:[2,e=>e.getInt16(0)],INT32:[4,e=>e.getInt32(0)],INT64:[8,e=>e.getBigInt64(0)],FLOAT:[4,e=>go(e.getFloat32(0))],DOUBLE:[8,e=>e.getFloat64(0)],DATE:[8,bo],TIME:[8,bo],TIMESTAMP:[8,bo],INSTANT:[12,e=>ue(nt(e)*1e3+e.getInt32(8)/1e6)],LOCAL_DATE:[8,e=>ue(nt(e)*sr).split("T")[0]],LOCAL_TIME:[8,e=>ue(nt(e)/1e6).slice(11,-1)],LOCAL_DATE_TIME:[
16,e=>ue(nt(e)*sr+nt(e,8)/1e6).slice(0,-1)]},ir=Object.keys(_o),yo=e=>Uint8Array.from(atob(e),t=>t.charCodeAt(0));function yn(e,t){try{let n=new TextDecoder("utf-8",{fatal:!0}).decode(e,{stream:t});if(!/[^\P{Cc}\t\r\n]/u.test(n))return n}catch{}return`0x${vt(e)}`}function Al({data:e,properties:t={}},n){let o=(i,r)=>{let a=JSON.parse(e)[i],l=typeof a=="string"?a:JSON.stringify(a);return rr({type:t[`${i}.schema.type`]??"NONE",data:l},r)};if(t["kv.encoding.type"]==="SEPARATED")return o("value",n);let s=4+
Math.max(0,new DataView(n.buffer).getInt32(0));return`${o("key",n.slice(4,s))} \u2192 ${o("value",n.slice(s+4))}`}function rr(e,t){if(e.type==="NONE"||e.type==="BYTES")return yn(t);if(e.type==="JSON")return Ll.decode(t);if(e.type==="STRING")return new TextDecoder(e.properties?.__charset,{fatal:!0}).decode(t);if(e.type==="AVRO")return JSON.stringify(or(Tt(e.data),t));if(e.type==="KEY_VALUE")return Al(e,t);if(!Object.hasOwn(_o,e.type))throw new Error("the console does not support this type");let[n,
o]=_o[e.type];if(t.length!==n)throw new Error(`it has ${t.length} bytes instead of ${n}`);return String(o(new DataView(t.buffer)))}function Ae(e,t){if(e.payload===null)return{text:"",note:"The value is null."};let n=yo(e.payload);if(n.length<e.size)return{text:yn(n,!0),note:`Showing the first ${P(n.length)} of ${P(e.size)}, undecoded.`};try{return{text:t?rr(t,n):yn(n)}}catch(o){return{text:yn(n),note:`Cannot decode as ${t?.type}: ${o.message}.`}}}function ot(e){try{return/^\s*[[{]/.test(e)&&!/[\d.]{16}/.
test(e)?JSON.stringify(JSON.parse(e),null,2):e}catch{return e}}var ar=e=>new TextDecoder({fffe:"utf-16le",feff:"utf-16be"}[vt(e.slice(0,2))]).decode(e);var Il=50,Rl=2e3,Dl=2e4,[Bl,Ul]=[50,2e3],[Fl,cr]=[10,200],ql=6,kn=e=>`admin/v2/schemas/${A(e).replace(/^[^/]*\//,"")}`,ge=async e=>(await h(`${kn(e)}/schemas`)).getSchemaResponses,je=(e,t,n)=>h(`${ie}/messages/${A(e)}${t?`/${jn(t)}`:""}?${n}`);function jl({key:e,property:t,text:n,from:o=-1/0,until:s=1/0},{publishTime:i,message:r,text:a}){let[l,...p]=t.split("="),u=new Map(Object.entries(r?.properties??{}));return i>=o&&i<=s&&(!e||r?.key===e)&&(!t||(p.length?u.get(l.trim())===p.join("=").trim():u.
has(l)))&&(!n||a.toLowerCase().includes(n.toLowerCase()))}function Vl({id:e,publishTime:t,producer:n,schemaVersion:o,sealed:s,messages:i},r,a){let l={id:e,partition:a,publishTime:t,producer:n};if(s)return[{...l,text:"",note:`The value cannot be shown: ${s}.`}];let p=o===null?r.at(-1):r.find(u=>u.version===o);return i.map(u=>({...l,id:u.index===null?e:`${e}:${u.index}`,message:u,schema:p,...Ae(u,p)}))}function wn(e,t){let[[n,o],[s,i]]=[e,t].map(r=>r.split(":").map(Number));return n<s||n===s&&o<i}
var wo=class{buffer=[];hasMore=!0;fetched=0;#e="";#t;constructor(t,n){this.topic=t,this.filter=n}#n(){let t=async(s,i)=>{if(s===void 0)return"";let{ledgerId:r,entryId:a}=await h(`admin/v2/${A(this.topic)}/messageid/${Math.max(0,s)}`);return`${Math.max(0,r)}:${a+i}`},{from:n,until:o}=this.filter;return Promise.all([t(n,-1),t(o&&o+1,0)])}async fetch(t){let[n,o]=this.#t??=await this.#n(),[s,i,{source:r}]=[n||"0:-1",this.#e||o,this.filter],a={newest:i&&`before=${i}`,oldest:`after=${this.#e||s}`}[r],
l=a===void 0?r.slice(3):null,{entries:p,covered:u=p.length,lastId:d,hasMore:f}=await je(this.topic,l,`limit=${t}&${a??`skip=${this.fetched}`}`);this.buffer=p,this.fetched+=u,this.#e=d??p.at(-1)?.id??this.#e;let m=r==="newest"?!wn(s,this.#e):o&&!wn(this.#e,o);this.hasMore=f&&u>0&&!m}},Sn=class{rows=[];scanned=0;isCancelled=!1;#e;#t;constructor(t,n){this.filter=n,this.#t=t.map(o=>new wo(o,n))}get hasMore(){return this.#t.some(t=>t.hasMore||t.buffer.length>0)}async#n(){let{length:t}=this.#t,n=this.#t.
filter(i=>i.hasMore&&!i.buffer.length),o=async()=>{for(let i;!this.isCancelled&&(i=n.pop());){let r=Math.ceil((i.fetched?Ul:Bl)/t);try{await i.fetch(Math.min(cr,Math.max(Fl,r)))}catch(a){if(t===1||!(a instanceof G&&a.status===404))throw a;i.hasMore=!1}}},s=await Promise.allSettled(Array.from({length:Math.min(ql,n.length)},o));for(let i of s)if(i.status==="rejected")throw i.reason}async more(){let t=this.#t,n=this.#e??=await ge(t[0].topic),o=this.filter.source==="newest",s=this.rows.length+Il,i=this.
scanned+Math.min(Dl,Rl*t.length),r=({buffer:[p]})=>p?o?-p.publishTime:p.publishTime:1/0,a=0,l=()=>this.rows.length<s&&this.scanned+a*cr<i;for(;this.hasMore&&!this.isCancelled&&l();){await this.#n();let p=t.reduce((m,$)=>r($)<r(m)?$:m),u=p.buffer.shift();if(!u){a++;continue}let d=t.length>1?t.indexOf(p):void 0,f=Vl(u,n,d).filter(m=>jl(this.filter,m));this.rows.push(...o?f.reverse():f),this.scanned++}}};var Wl=["REAL_TOPIC","REAL_SUBSCRIPTION","ORIGIN_MESSAGE_ID","ORIGIN_MESSAGE_IDY_TIME","RECONSUMETIMES","DELAY_TIME"],Hl=500,zl=524288;function xt(e){let t=e?.properties.REAL_TOPIC;return t===void 0?void 0:U(t.includes("/")?t:`public/default/${t}`)?.full??t}function Gl(e,t){if(e.sealed)return"encrypted, chunked or damaged";if(e.messages.some(n=>Q(xt(n)??t)!==Q(t)))return"from another topic";if(e.messages.some(n=>n.hasBinaryKey||n.payload===null))return"with an ordering key, a binary key or a nul\
l value"}var Ql=({payload:e,key:t,properties:n,eventTime:o})=>({payloadBase64:e,key:t,properties:Object.fromEntries(Object.entries(n).filter(([s])=>!Wl.includes(s))),eventTime:o&&ue(o)});async function Kl(e,t,n){for(let o=0;o<n.length;){let s=[];for(let a=0;o<n.length&&s.length<Hl&&(a+=JSON.stringify(n[o]).length,!(a>zl&&s.length));o++)s.push(Ql(n[o]));let r=(await h(`topics/${A(e)}`,{method:"POST",body:{schemaVersion:t,messages:s}})).messagePublishResults.find(a=>a.errorCode);if(r)throw new Error(
`${e} did not take a message: ${r.errorMsg}`)}}function Xl(e,t,n){let o=t.find(s=>s.version===e.schemaVersion);if(!(!o||o.type==="NONE"))return n.findLast(s=>s.type===o.type&&s.data===o.data)?.version??null}async function lr({topic:e,subscription:t,backlog:n,target:o},s,i){if(/^\.\.?$/.test(t))throw new Error("A browser cannot acknowledge on this subscription: use another.");let[r,a]=await Promise.all([ge(e),ge(o)]),l=`topics/${A(e)}/subscription/${encodeURIComponent(t)}/ack`;for(let[p,u]=[0,0];p<
n&&i();){let{entries:d,covered:f=d.length}=await je(e,t,`whole&skip=${u}&limit=${Math.min(100,n-p)}`);if(!f)break;p+=f,u+=f-d.length;let m=[];for(let $ of d){let _=Xl($,r,a),b=Gl($,o)??(_===null?"with a schema that the topic does not have":"");b||_===null?(s.left.set(b,(s.left.get(b)??0)+Math.max(1,$.messages.length)),u++):m.length&&m[m.length-1].version===_?m[m.length-1].entries.push($):m.push({version:_,entries:[$]})}for(let $ of m){let _=$.entries.flatMap(b=>b.messages);await Kl(o,$.version,_),
await h(l,{method:"POST",body:{messageIds:$.entries.map(b=>b.id)}}),s.moved+=_.length}}}var Jl=100,Yl=500,pr=new TextEncoder,Zl=new Map([["date",86400000000000n],["timestamp-millis",1000000n],["timestamp-micros",1000n]]);function mr(e){let t=new Map;kt(e,"",t);let n=new Map([...t.values()].map(({type:o,space:s})=>[o,s]));return function o(s,i){return typeof s=="string"?t.get(`${i}.${s}`)??t.get(s)??{type:{type:s},space:i}:typeof s.type=="object"?o(s.type,i):{type:s,space:n.get(s)??i}}}function Et(e){let t=[],n=BigInt(e)<<1n^BigInt(e)>>63n;for(;n>0x7fn;n>>=7n)t.push(Number(n&0x7fn)|
128);return[...t,Number(n)]}var So=e=>[Et(e.length),e],ur=e=>e.length?[Et(e.length),e,0]:0,ko=e=>typeof e=="object"&&e!==null&&!Array.isArray(e),vo=e=>typeof e=="bigint"||Number.isSafeInteger(e);function eu({logicalType:e},t){if(vo(t)||typeof t=="string"&&/^-?\d+$/.test(t))return BigInt(t);let n=Zl.get(e),o=typeof t=="string"&&/^\d{4}-\d\d-\d\d/.test(t)?Date.parse(t):NaN;if(!n||Number.isNaN(o))return;let s=/\.\d{3}(\d{1,3})/.exec(t)?.[1].padEnd(3,"0")??0;return(BigInt(o)*1000000n+BigInt(s)*1000n)/
n}function tu({logicalType:e,scale:t=0,size:n},o){let s=/^0x((?:[\da-f]{2})*)$/i.exec(o)?.[1]??(o===""?"":void 0),[,i,r=""]=/^(-?\d+)(?:\.(\d+))?$/.exec(o)??[];if(e==="decimal"&&i&&r.length<=t){let a=BigInt(i+r.padEnd(t,"0")),l=n??1;for(;BigInt.asIntN(l*8,a)!==a;)l++;s=BigInt.asUintN(l*8,a).toString(16).padStart(l*2,"0")}return s===void 0?void 0:Uint8Array.from(s.match(/../g)??[],a=>parseInt(a,16))}function dr(e,t){switch(e.type){case"null":return t===null?[]:void 0;case"boolean":return typeof t==
"boolean"?Number(t):void 0;case"int":case"long":{let n=eu(e,t);return n!==void 0&&BigInt.asIntN(e.type==="int"?32:64,n)===n?Et(n):void 0}case"float":case"double":return typeof t=="number"||typeof t=="bigint"?new Uint8Array((e.type==="float"?Float32Array:Float64Array).of(Number(t)).buffer):void 0;case"string":return typeof t=="string"?So(pr.encode(t)):void 0;case"enum":return e.symbols.includes(t)?Et(e.symbols.indexOf(t)):void 0;case"bytes":case"fixed":{let n=tu(e,t);return e.type==="bytes"?n&&So(
n):n?.length===e.size?n:void 0}}}function nu(e,t){return e.logicalType||e.type==="bytes"||e.type==="fixed"?t!==null:e.type==="long"?vo(t)||Number.isInteger(t):!(e.type==="int"&&typeof t=="string")&&dr(e,t)!==void 0}function ou(e,t){return e.type==="enum"?`one of ${e.symbols.join(", ")}`:e.type==="long"&&Number.isInteger(t)?"a long, without a decimal point or an exponent":!e.logicalType&&(e.type==="bytes"||e.type==="fixed")?`${e.size??"any"} bytes in hexadecimal, such as "0x01ff"`:e.logicalType??
e.type}function su(e,t){let n=typeof t=="string"&&!/^0x/.test(t)&&!e.some(s=>s.symbols),o=({type:s,logicalType:i})=>vo(t)?s==="int"||s==="long":n&&s==="string"&&!i;return[...e.keys()].sort((s,i)=>Number(o(e[i]))-Number(o(e[s])))}function iu(e,t){let[n,...o]=ko(t)?Object.keys(t):[],s=e.findIndex(({type:i,space:r})=>i.name?[i.name,`${r}.${i.name}`].includes(n):i.type===n);return s<0||o.length?[]:[[s,t[n]]]}function fr(e,t,{checkOnly:n}={}){let o=mr(e);function s(r,a,l,p,u){let{type:d,space:f}=o(r,
a),m=b=>new Error(p.length?`${p.join(".")}: ${b}`:b);if(p.length>Jl)throw new Error("it is nested too deeply");let $=(b,M,y)=>s(b,f,M,[...p,String(y)]);if(Array.isArray(d)){let b,M=d.map(C=>o(C,f)),E=(u?[...d.keys()]:su(M.map(C=>C.type),l)).map(C=>[C,l]);for(let[C,ye]of n?E:[...E,...iu(M,l)])try{return[Et(C),s(d[C],f,ye,p,u)]}catch(Te){(d[C]!=="null"||!b)&&(b=Te)}throw b}if(d.type==="array"&&Array.isArray(l))return ur(l.map((b,M)=>$(d.items,b,M)));if(d.type==="map"&&ko(l))return ur(Object.keys(l).
map(b=>[So(pr.encode(b)),$(d.values,l[b],b)]));if(d.fields&&ko(l)){let b=d.fields,M=Object.keys(l).find(y=>!b.some(E=>E.name===y));if(M!==void 0)throw m(`unknown field \u201C${M}\u201D`);return b.map(y=>{if(Object.hasOwn(l,y.name))return $(y.type,l[y.name],y.name);if(!("default"in y)&&![y.type].flat().includes("null"))throw m(`missing field \u201C${y.name}\u201D`);return s(y.type,f,y.default??null,[...p,y.name],!0)})}let _=n?nu(d,l)?[]:void 0:dr(d,l);if(_===void 0)throw m(l===void 0?"missing val\
ue":`expected ${ou(d,l)}`);return _}let i=r=>typeof r=="number"?[r]:Array.isArray(r)?r.flatMap(i):[...r];return Uint8Array.from(i(s(e,"",t,[])))}function $r(e){let t=mr(e),n=Yl;function o(s,i,r){let{type:a,space:l}=t(s,i);if(--n<0||r.includes(a))return null;if(Array.isArray(a))return o(a.find(u=>u!=="null")??"null",l,r);if(a.type==="array")return[o(a.items,l,r)].filter(u=>u!==null);if(a.fields){let u=d=>[d.name,d.default??o(d.type,l,[...r,a])];return Object.fromEntries(a.fields.map(u))}if(a.type===
"fixed")return`0x${"00".repeat(Math.min(a.size,64))}`;let p={null:null,boolean:!1,string:"",bytes:"0x00",map:{},enum:a.symbols?.[0]};return Object.hasOwn(p,a.type)?p[a.type]:0}return o(e,"",[])}var To=e=>btoa(Array.from(e,t=>String.fromCharCode(t)).join("")),vn=e=>t=>{let n=e*8;if(!/^-?\d+$/.test(t)||BigInt.asIntN(n,BigInt(t))!==BigInt(t))throw new Error(`expected a ${n}-bit integer`);return new Uint8Array(BigInt64Array.of(BigInt(t)).buffer,0,e).reverse()},hr=e=>t=>{if(!t||Number.isNaN(Number(t)))throw new Error("expected a number");return new Uint8Array(e.of(Number(t)).buffer).reverse()},gr={BOOLEAN:e=>{if(e!=="true"&&e!=="false")throw new Error("expected true or false");return Uint8Array.
of(+(e==="true"))},INT8:vn(1),INT16:vn(2),INT32:vn(4),INT64:vn(8),FLOAT:hr(Float32Array),DOUBLE:hr(Float64Array)},xo=({type:e,properties:t})=>e==="STRING"?/^utf-?8$/i.test(t?.__charset??"utf-8"):["JSON","AVRO",...Object.keys(gr)].includes(e);function br({type:e,data:t}){try{return e==="AVRO"||e==="JSON"?JSON.stringify($r(Tt(t)),null,2):""}catch{return""}}function ru(e){try{return Ft(e)}catch(t){throw new Error(`The value is not valid JSON: ${t.message}`,{cause:t})}}function _r(e,t,n){if(t==="bas\
e64")return{payloadBase64:e.replace(/\s/g,"")};let o=t==="schema"?n?.type:void 0,s=t==="json"||o==="JSON"||o==="AVRO"?ru(e):void 0;if(!n||!o||o==="STRING"||o==="JSON"&&!n.data)return{payload:e};try{let i=gr[o]?.(e.trim())??fr(Tt(n.data),s,{checkOnly:o==="JSON"});return o==="JSON"?{payload:e}:{payloadBase64:To(i)}}catch(i){throw new Error(`The value does not match the schema: ${i.message}.`,{cause:i})}}var Tn=new EventTarget,au=["STRING","JSON"];function cu(e){if(!e)return[["text","Text"],["json","JSON"],["base64","Binary (Base64)"]];let t=`${e.type} schema, version ${e.version}`,n=["base64",`Already encoded (Base64) for the ${t}`];return xo(e)?[["schema",t],n]:[n]}function lu(e){let n=e.split(/\r?\n/).filter(o=>o.trim()).map(o=>{let[s,...i]=o.split("=");if(!s.trim()||!i.length)throw new Error(`The property \u201C${o}\u201D is not written as name=value.`);return[s.trim(),i.join("=").trim()]});
return Object.fromEntries(n)}async function uu(e,t,n){let o=t&&au.includes(t.type),s=To(new TextEncoder().encode(t?.data)),r={valueSchema:o?{type:t.type,schema:s,properties:t.properties}:void 0,schemaVersion:t?.version,messages:[n]},a=await h(`topics/${A(e)}`,{method:"POST",body:r}).catch(d=>{throw d instanceof G&&t&&!o&&/SchemaValidationEnforced/.test(d.message)?new Error(`This topic enforces its schema, and the HTTP API cannot declare one of type ${t.type}. Use a Pulsar client. The server said\
: ${d.message}`):d}),[{errorCode:l,errorMsg:p,messageId:u}]=a.messagePublishResults;if(l)throw new Error(p);return u}function pu({topic:e,onClose:t}){let n=w(()=>ge(e),[e]),o=n.data?.at(-1),s=o&&!["NONE","BYTES"].includes(o.type)?o:void 0,i=cu(s),[r,a]=k(""),[l]=i.find(([$])=>$===r)??i[0],[p,u]=k(void 0),d=p??(s&&l==="schema"?br(s):""),f=e.startsWith("persistent:"),m=async $=>{let[_,b,M]=["key","properties","delay"].map(C=>String($.get(C)??"")),y=await uu(e,s,{..._r(d,l,s),key:_||void 0,properties:lu(
b),deliverAfterMs:M.trim()&&pn(M,ve)||void 0});if(Tn.dispatchEvent(new Event("published")),!f)return"Published. A non-persistent topic assigns no message ID.";let E=Number(y.split(":")[2]);return c`Published as <code>${y}</code>${E>=0&&` to partition ${E}`}.`};return c`
    <${Y} title="Publish to ${U(e)?.local}" verb="Publish" repeats isReady=${!!n.data} run=${m} onClose=${t}>
      ${n.error&&c`<${S} of=${n} />`}
      <${Z} label="Format">
        <select value=${l} onChange=${R(a)}>${i.map(([$,_])=>c`<option value=${$}>${_}</option>`)}</select>
      <//>
      ${s&&!xo(s)&&c`<${O} tone="idle">The console cannot encode values of this ${s.type} schema. Paste an encoded value, or use a Pulsar client.<//>`}
      <${Z} label="Value" hint=${l==="schema"&&s?.type==="AVRO"&&"Enter JSON. It is checked against the schema and encoded as Avro."}>
        <textarea rows="6" autofocus ...${z} value=${d} onInput=${R(u)} />
      <//>
      <div class="pair">
        <${Z} label="Key" hint="Optional. It selects the partition."><input name="key" ...${z} /><//>
        ${f&&c`<${Z} label="Delay" hint="Optional. Only shared subscriptions wait."><input name="delay" placeholder="30 s" ...${z} /><//>`}
      </div>
      <${Z} label="Properties"><textarea name="properties" rows="2" placeholder="name=value, one per line" ...${z} /><//>
    <//>`}function yr({topic:e,reload:t}){let{dialog:n,open:o}=q(t);return c`<button class="primary" onClick=${()=>o(pu,{topic:e})}>Publish…</button>${n}`}var xn="redrive";async function mu(e){for(let t of e){let n=xt((await je(t,null,"limit=1")).entries[0]?.messages[0]);if(n)return Q(n)}return""}function du({topic:e,parts:t,stats:n,onClose:o}){let s=Object.keys(n.subscriptions).filter(b=>n.subscriptions[b].isDurable),[i,r]=k(s.includes(xn)?xn:s[0]??xn),a=w(()=>mu(t),[e]),[l,p]=k(void 0),[u,d]=k(0),f=X(!0);se(()=>()=>{f.current=!1},[]);let m=U((l??a.data??"").trim()),$=async()=>{if(!m||Q(m.full)===Q(e))throw new Error("The target must be a differe\
nt topic.");if(!m.full.startsWith("persistent://"))throw new Error("The target must be a persistent topic.");let b={moved:0,left:new Map},M=()=>(d(b.moved),f.current);try{let{partitions:E}=await h(`admin/v2/${A(m.full)}/partitions`);E||await h(`admin/v2/${A(m.full)}/stats`),await h(pt(e,i),{method:"PUT",body:"earliest"}).catch(C=>{if(!(C instanceof G&&C.status===409))throw C});for(let C of t){let{msgBacklog:ye,consumers:Te}=(await h(`admin/v2/${A(C)}/stats`)).subscriptions[i];if(Te.length)throw new Error(
`Subscription ${i} has consumers: stop them, or choose another.`);await lr({topic:C,subscription:i,backlog:ye,target:m.full},b,M)}}catch(E){throw new Error(`${le(E)} (${g(b.moved)} redriven; the rest remain in the backlog.)`,{cause:E})}let y=[...b.left].map(([E,C])=>` Skipped: ${g(C)} ${E}.`);return`Redrove ${v(b.moved,"message")} to ${m.full}.${y.join("")}`},_=b=>c`<option value=${b}>
    ${b} (${s.includes(b)?`${g(n.subscriptions[b].msgBacklog)} in backlog`:"new, starts at the oldest message"})</option>`;return c`
    <${B} title="Redrive dead letters" verb="Redrive" name=${m?.full.replace(/^persistent:\/\//,"")??"\u2026"}
      isReady=${!!m} run=${$} onClose=${o}>
      <p>Each message is published again and then acknowledged here. <strong>Every subscription</strong> of the target receives it again.
        Messages from another topic are skipped. Closing this dialog stops the redrive.</p>
      <label>Subscription
        <select value=${i} onChange=${R(r)}>${[...new Set([...s,xn])].map(_)}</select>
      </label>
      <label>Target topic<input value=${l??a.data??""} placeholder="tenant/namespace/topic" onInput=${R(p)} /></label>
      ${a.error&&c`<${O} tone="bad">${a.error}<//>`}
      ${u>0&&c`<p role="status">${g(u)} redriven so far.</p>`}
    <//>`}function En(e){let[t,n]=k(!1);return c`<button onClick=${()=>n(!0)}>Redrive…</button>${t&&c`<${du} ...${e} onClose=${()=>{n(!1),e.reload()}} />`}`}var Eo=(e,t,n,o)=>h(`${pt(e,t)}/${n}`,{method:"POST",body:o});function fu({topic:e,isWhole:t,name:n,onClose:o}){let[s,i]=k(t?"some":"all");return c`
    <${B} title="Skip messages" verb="Skip" name=${n} run=${async a=>{let l=Number(a.get("entries"));return await Eo(e,n,s==="all"?"skip_all":`skip/${l}`),s==="all"?"The backlog was skipped.":`Skipped up to ${v(l,"entry","entries")}.`}} onClose=${o}>
      <p>Skipped messages count as acknowledged and are never delivered to this subscription. An entry is one message, or one batch.</p>
      <label>Messages to skip
        <select value=${s} onChange=${R(i)}>
          <option value="some" disabled=${!t}>The oldest entries${!t&&" (choose a partition first)"}</option>
          <option value="all">The whole backlog</option>
        </select>
      </label>
      ${s==="some"&&c`<label>Entries<input name="entries" type="number" min="1" max="1000000000" defaultValue="1" required /></label>`}
    <//>`}function Oo({topic:e,isWhole:t,name:n,id:o,onClose:s}){let[i,r]=k(o?"id":"time");return c`
    <${B} title="Seek" verb="Seek" name=${n} run=${async l=>{if(i==="id"){let[p,u,d]=String(l.get("id")).split(":");await Eo(e,n,"resetcursor",{ledgerId:p,entryId:u,batchIndex:d})}else await Eo(e,n,`resetcursor/${i==="time"?Date.parse(String(l.get("time"))):0}`);return"The subscription was moved. Its consumers reconnect and continue from the new position."}} onClose=${s}>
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
    <//>`}function $u({topic:e,name:t,onClose:n}){return c`
    <${B} title="Delete the subscription" verb="Delete" name=${t} run=${()=>h(pt(e,t),{method:"DELETE"}).then(()=>"The subscription was deleted.")} onClose=${n}>
      <p>Its cursor and backlog are lost. Deletion fails while consumers are connected.</p>
    <//>`}var wr=e=>Ge(e.consumers.length,e.msgBacklog,e.blockedSubscriptionOnUnackedMsgs);function hu(e){let{"jms.selector":t,"jms.filtering":n}=e.subscriptionProperties??{};return c`<bdi>${e.name}</bdi> ${e.isReplicated&&c`<span class="tag">replicated</span>`}
    ${t&&n!=="false"&&c`<p class="dim">Filter: <code>${t}</code></p>`}
    <div class="phone">${wr(e)}</div>`}function Sr({topic:e,parts:t,stats:n,reload:o}){let[s,i]=k(null),r=()=>{i(null),o()},l=[{title:"Subscription",kind:"wide",cell:hu},{title:"Type",kind:"extra",cell:u=>u.type==="None"?"":u.type},{title:"State",kind:"extra",cell:wr},{title:"Backlog",kind:"number strong",cell:u=>g(u.msgBacklog)},{title:"Unacked",kind:"number extra",cell:u=>g(u.unackedMessages)},{title:"Delayed",kind:"number extra",cell:u=>g(u.msgDelayed)},{title:"Out/s",kind:"number extra",cell:u=>D(
u.msgRateOut)},{title:"Last ack",kind:"extra",cell:u=>ee(u.lastAckedTimestamp)},{title:"Actions",kind:"actions",cell:({name:u,isDurable:d})=>d&&e.startsWith("persistent:")&&c`
      <a class="button" aria-label="Peek ${u}" href=${N("topic",{name:e,tab:"messages",source:`of:${u}`})}>Peek</a>
      ${Object.entries({Skip:fu,Seek:Oo,Delete:$u}).map(([f,m])=>c`
        <button aria-label="${f} ${u}" onClick=${()=>i({Action:m,name:u})}>${f}</button>`)}`}],p=Object.entries(n.subscriptions).map(([u,d])=>({...d,name:u}));return c`
    <${T} columns=${l} rows=${p} id=${u=>u.name} empty="No subscriptions." />
    ${s&&c`<${s.Action} topic=${e} isWhole=${t[0]===e} name=${s.name} onClose=${r} />`}`}var kr=["source","key","property","text","from","until"],gu=300;function bu(e,t){let[n,o,s,i,r,a]=kr.map($=>t.get($)??""),[l,p]=k({}),[u,d]=k(0),f=async $=>{p({scan:$,isBusy:!0});let _=await $.more().then(()=>{},le);p(b=>b.scan===$?{scan:$,error:_}:b)};se(()=>{let $={from:Date.parse(r)||void 0,until:Date.parse(a)+999||void 0},_=new Sn(e,{source:/^(oldest$|of:.)/.test(n)?n:"newest",key:o,property:s,text:i,...$});return f(_),()=>{_.isCancelled=!0}},[e[0],e.length,n,o,s,i,r,a,u]);let m=()=>d($=>$+1);
return se(()=>(Tn.addEventListener("published",m),()=>Tn.removeEventListener("published",m)),[]),{...l,more:f,restart:m}}function _u({query:e,subscriptions:t,restart:n}){let o=re(r=>{let a=kr.map(l=>{let p=String(r.get(l));return[l,l==="property"?p.trim():p]});a.every(([l,p])=>p===(e.get(l)??""))?n():I(Object.fromEntries(a))}),s=(r,a,l)=>c`<label>${a}<input name=${r} defaultValue=${e.get(r)??""} ...${l} /></label>`,i=[["","Newest first"],["oldest","Oldest first"],...t.map(r=>[`of:${r}`,`Backlog \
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
    </form>`}function Mo({row:{partition:e,publishTime:t,producer:n,message:o,schema:s,text:i,note:r}}){let a=[["Partition",e?.toString()],["Published",fe(t)],["Producer",n],["Event time",o?.eventTime&&fe(o.eventTime)],["Key",o?.key],["Size",o&&P(o.size)],["Schema",s&&`${s.type}, version ${s.version}`]].filter(([,u])=>u),l=u=>c`<dl>${u.map(([d,f])=>c`<dt>${d}</dt><dd>${f}</dd>`)}</dl>`,p=Object.entries(o?.properties??{});return c`
    ${l(a)}
    ${p.length>0&&c`<h3>Properties</h3>${l(p)}`}
    ${r&&c`<${O} tone="idle">${r}<//>`}
    ${i&&c`<pre tabindex="0" aria-label="Value">${ot(i)}</pre>`}`}function yu({row:e,subscriptions:t,onSeek:n,onClose:o}){return c`
    <${zn} title="Message ${e.id}" onClose=${o}>
      <${Mo} row=${e} />
      <footer>
        ${t.length>0&&c`
          <form class="tools" onSubmit=${re(s=>n(String(s.get("name"))))}>
            <select name="name" aria-label="Subscription">${t.map(s=>c`<option value=${s}>${s}</option>`)}</select>
            <button>Seek to here…</button>
          </form>`}
        <button onClick=${Gn}>Close</button>
      </footer>
    <//>`}function Co({rows:e}){let t=({id:o,partition:s,publishTime:i,producer:r,message:a,text:l})=>[o,ue(i),r,a?.key,JSON.stringify(a?.properties),l,s],n=["id","published","producer","key","properties","value","partition"];return c`<${we} name="messages" rows=${()=>[n,...e.map(t)]} />`}function No({rows:e,parts:t,subscriptions:n,empty:o}){let{dialog:s,open:i}=q(),r=l=>{i(yu,{row:l,subscriptions:n,onSeek:u=>i(Oo,{topic:t[l.partition??0],isWhole:!0,name:u,id:l.id})})},a=[{title:"Message ID",cell:l=>c`<button class="link" aria-label="Message ${l.
id}" onClick=${()=>r(l)}>${l.id}</button>`},...t.length>1?[{title:"Partition",kind:"number extra",cell:l=>l.partition}]:[],{title:"Published",kind:"extra",cell:l=>fe(l.publishTime)},{title:"Key",kind:"name extra",cell:l=>l.message?.key},{title:"Value",kind:"value",cell:l=>l.text.slice(0,gu)||c`<span class="dim">${l.note}</span>`},{title:"Size",kind:"number extra",cell:l=>l.message&&P(l.message.size)}];return c`<${T} columns=${a} rows=${e} empty=${o} />${s}`}function vr(e){let{parts:t,stats:n,query:o}=e,
{scan:s,isBusy:i,error:r,more:a,restart:l}=bu(t,o),p=Object.keys(n.subscriptions).filter($=>n.subscriptions[$].isDurable),u=s?.rows??[],d=v(s?.scanned??0,"entry","entries"),f=`${v(u.length,"message")} in ${d}${t.length>1?` of ${g(t.length)} partitions`:""}`,m=s?.hasMore?`No match in the first ${d}. Load more to continue the search.`:"No messages found.";return c`
    <${_u} key=${String(o)} query=${o} subscriptions=${p} restart=${l} />
    ${r&&c`<${O} tone="bad">${r}<//>`}
    <${No} key="table ${o}" rows=${u} parts=${t} subscriptions=${p}
      empty=${i||!s?"Loading\u2026":r?"":m} />
    <footer>
      <span class="dim" role="status">${i?"Loading\u2026":`${f}${s?.hasMore?"; there are more":""}.`}</span>
      ${u.some($=>xt($.message))&&c`<${En} ...${e} />`}
      <${Co} rows=${u} />
      <button disabled=${i||!s?.hasMore} onClick=${()=>s&&a(s)}>Load more</button>
    </footer>`}async function wu(e,t){if(!t)return{};let[n,o]=await Promise.all([h(`${ie}/key/${A(e)}?key=${encodeURIComponent(t)}`),ge(e)]);if(!n.message)return{isDeleted:n.isDeleted};let{schemaVersion:s,sealed:i,message:r}=n,a=s===null?o.at(-1):o.find(p=>p.version===s),l=i?{text:"",note:`The value cannot be shown: ${i}.`}:Ae(r,a);return{row:{...n,schema:a,...l}}}function Tr({topic:e,query:t}){let n=t.get("key")??"",o=w(()=>wu(e,n),[e,n]),s=re(l=>{let p=String(l.get("key"));p===n?o.reload():I({key:p})}),{row:i,
isDeleted:r}=o.data??{},a=r?"This key was deleted.":"The topic has no value for this key.";return c`
    <form key=${n} class="filters" onSubmit=${s}>
      <label>Key<input name="key" ...${z} defaultValue=${n} required /></label>
      <button class="primary">Look up</button>
    </form>
    <${S} of=${o} />
    ${i&&c`<div class="details"><h3>Message ${i.id}</h3><${Mo} row=${i} /></div>`}
    ${o.data&&!i&&c`<p class="empty" role="status">${n?a:"Enter a key to see its latest value."}</p>`}`}var Po=["AVRO","JSON","PROTOBUF","PROTOBUF_NATIVE","KEY_VALUE"],Su='{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}';function ku({topic:e,versions:t,onClose:n}){let o=t.at(-1),[s,i]=k(o?.type??"AVRO"),[r,a]=k(ot(o?.data??"")),l=Po.includes(s),p=async f=>{let m=f.currentTarget.files?.[0];m&&a(ar(new Uint8Array(await m.arrayBuffer())))},u=async()=>{let f=o&&r===ot(o.data)?o.data:r,m={type:s,schema:l?f:s===o?.type?o.data:"",properties:s===o?.type?o.properties:{}},{version:$}=(await h(
`${kn(e)}/schema`,{method:"POST",body:m})).version;return t.some(_=>_.version===$)?`This schema is already registered as version ${$}.`:`Registered version ${$}.`},d=new Set([...Po,"STRING",...ir,s]);return c`
    <${Y} title="Upload schema" verb="Upload" run=${u} onClose=${n}>
      <${Z} label="Type">
        <select value=${s} onChange=${R(i)}>${[...d].map(f=>c`<option value=${f}>${f}</option>`)}</select>
      <//>
      ${l&&c`
        <${Z} label="Definition" hint="AVRO and JSON both take an Avro definition. It must pass the topic's compatibility check.">
          <textarea rows="14" required placeholder=${Su} ...${z} value=${r} onInput=${R(a)} />
        <//>
        <${Z} label="Load from a file"><input type="file" accept=".avsc,.json" onChange=${p} /><//>`}
    <//>`}function vu({topic:e,versions:t,onClose:n}){let o=async()=>{await h(`${kn(e)}/schema`,{method:"DELETE"})};return c`
    <${B} title="Delete schema" verb="Delete" name=${U(Q(e))?.local} run=${o} onClose=${n}>
      <p>This deletes ${v(t.length,"version")}. The topic then accepts any schema, including one that its consumers cannot read.</p>
    <//>`}function xr({topic:e}){let t=w(()=>ge(e),[e],L),[n,o]=k(""),{dialog:s,open:i}=q(()=>(o(""),t.reload())),r=t.data??[],a=r.find(u=>String(u.version)===n)??r.at(-1),l=a&&[["Type",a.type],["Registered",fe(a.timestamp??0)],...Object.entries(a.properties??{})],p=u=>c`<option value=${u.version}>Version ${u.version}${u===r.at(-1)?" (latest)":""}</option>`;return c`
    <${S} of=${t} />
    ${t.data&&c`
      <header>
        <div>${a&&c`<select aria-label="Version" value=${a.version} onChange=${R(o)}>${r.toReversed().map(p)}</select>`}</div>
        <div class="tools">
          ${a&&c`<button onClick=${()=>i(vu,{topic:e,versions:r})}>Delete schema…</button>`}
          <button onClick=${()=>i(ku,{topic:e,versions:r})}>Upload schema…</button>
        </div>
      </header>
      ${l?c`<dl>${l.map(([u,d])=>c`<dt>${u}</dt><dd>${d}</dd>`)}</dl>`:c`<p class="empty">This topic has no schema.</p>`}
      ${a&&Po.includes(a.type)&&c`<pre tabindex="0" aria-label="Schema definition">${ot(a.data)}</pre>`}`}
    ${s}`}var st="Values whose schema version could not be determined are shown undecoded. The Messages tab decodes stored messages.",Tu=87380;function xu(e){let t=[0n],n=0n;for(let s of yo(e))t[t.length-1]|=BigInt(s&127)<<n,n=s<128?0n:n+7n,s<128&&t.push(0n);let o=s=>{let i=t.findIndex((r,a)=>a%2===0&&r===BigInt(s<<3));return i<0?-1:Number(BigInt.asIntN(64,t[i+1]))};return{position:`${o(1)}:${o(2)}`,partition:o(3),index:o(4)}}function Er(e){let{position:t,partition:n,index:o}=xu(e.messageId),i={id:o<0?t:`${t}\
:${o}`,partition:n<0?void 0:n,publishTime:Date.parse(e.publishTime),text:""},r=e.error??(e.encryptionContext?"it is encrypted":e.chunk&&"it is a chunk of a large message");if(r)return{position:t,row:{...i,note:`The value cannot be shown: ${r}.`}};let a=e.payload??"",l=a.length/4*3-a.slice(-2).replace(/[^=]/g,"").length,p={key:e.key??null,properties:e.properties,eventTime:Date.parse(e.eventTime)||null,size:l};return{position:t,row:{...i,message:p},value:{size:l,payload:a.slice(0,Tu)}}}function On({
row:e,value:t},n){if(!t)return e;let s=(n??[]).map(i=>({schema:i,...Ae(t,i)})).filter(i=>!i.note);return!n||s.some(({text:i})=>i!==s[0].text)?{...e,...Ae(t),note:st}:s.length>1?{...e,text:s[0].text}:{...e,...s[0]??Ae(t,n.at(-1))}}var Eu=1e3,Ou=3e3,Ot=class{#e=new Map;#t=0;#n=0;#o=0;get ms(){return performance.now()-this.#n<Ou?this.#o:0}record(t,n){let[o,s]=[this.#e.get(t),performance.now()];if(this.#o=this.ms,this.#n=s,o&&wn(n,o.position)){this.#o=Math.max(this.#o,s-o.at);return}o&&(this.#o=n===o.position?s-o.at:0),this.#e.delete(t),s>=this.#t&&!t.startsWith("non-persistent:")&&this.#i(t)}async#i(t){this.#t=1/0;let n=await h(`admin/v2/${A(t)}/lastMessageId`).catch(()=>null);n&&this.#e.set(t,{position:`${n.ledgerId}:${n.entryId}`,
at:performance.now()}),this.#t=performance.now()+Eu}};var Lo=500,Mu=1e4,Cu=2e3,Nu=16<<20,Or=1e3,Pu=5e3,Lu=500,[Au,Iu]=[6,200],Ru=({type:e})=>e==="AVRO"||e==="KEY_VALUE",Mn=class{rows=[];received=0;isConnected=!1;isDeleted=!1;lag=new Ot;warning="";error="";filter=()=>!0;#e=[];#t=0;#n;#o=[];#i=!1;#s;#m=0;#a=!1;#r={start:0,messages:0,bytes:0};constructor(t){this.topic=t}async connect(){try{await this.#l(),await this.#d()}catch(o){return this.#f(o),this.#p()}if(this.#a)return;let t=new URL(`../ws/v2/reader/${A(this.topic)}?messageId=latest&receiverQueu\
eSize=100`,location.href);t.protocol=t.protocol.replace("http","ws"),ce.get("token")&&t.searchParams.set("token",ce.get("token"));let n=this.#s=new WebSocket(t);n.onopen=()=>[this.isConnected,this.error]=[!0,""],n.onmessage=({data:o})=>this.#b(o),n.onclose=({reason:o})=>this.#_(o)}stop(){this.#a=!0,clearTimeout(this.#m),this.#u()}async#d(){let{partitions:t}=await h(`admin/v2/${A(this.topic)}/partitions`);(this.isDeleted||t!==(this.#n??t))&&(this.warning="The topic was recreated or repartitioned,\
 so the tail has restarted. Messages may be missing."),[this.#n,this.isDeleted]=[t,!1]}#f(t){let n=t instanceof G&&t.status===404;this.error=n?"The topic no longer exists. The tail restarts if it is created again.":le(t),n&&([this.isDeleted,this.warning]=[!0,""])}#c({partition:t}){return this.#n?`${this.topic}-partition-${t}`:this.topic}async#l(){this.#t=performance.now(),this.#e=await ge(this.topic)}#u(){this.#s&&(this.#s.onopen=this.#s.onmessage=this.#s.onclose=null),this.#s?.close(),[this.isConnected,
this.lag]=[!1,new Ot]}#p(){this.#a||(this.#m=setTimeout(()=>this.connect(),this.error?3*Or:Or))}#$(t){this.received++,this.filter(t)&&this.rows.push(t)>Lo&&this.rows.shift()}async#h(){for(this.#i=!0;this.#o.length&&!this.#a;){let t=this.#o.splice(0),n=await this.#l().then(()=>this.#e,()=>{}),o=t.map(r=>On(r,n)),s=n?t.filter((r,a)=>o[a].note===st):[],i=await this.#g(s);t.forEach((r,a)=>{let l=n?.find(({version:p})=>p===i.get(r));this.#$(l?On(r,[l]):o[a])}),await new Promise(r=>setTimeout(r,Lu))}this.#i=
!1}async#g(t){let n=new Map,o=async i=>{let r=t.filter(({row:m})=>this.#c(m)===i),[a,l]=r[r.length-1].position.split(":").map(Number),[p,u]=r[0].position.split(":").map(Number),d=Math.min(Iu,a===p?l+1-u:1/0),{entries:f}=await je(i,null,`limit=${d}&before=${a}:${l+1}`);for(let m of r)n.set(m,f.find(({id:$})=>$===m.position)?.schemaVersion)},s=[...new Set(t.map(({row:i})=>this.#c(i)))];return await Promise.allSettled(s.slice(0,Au).map(o)),n}#b(t){let[n,o]=[JSON.parse(t),performance.now()],s=Er(n);
if(this.#i||this.#e.some(Ru)?(this.#o.push(s),this.#i||this.#h()):(this.#$(On(s,this.#e)),o-this.#t>Pu&&this.#l().catch(()=>{})),this.lag.record(this.#c(s.row),s.position),o-this.#r.start>1e3&&(this.#r={start:o,messages:0,bytes:0}),this.#r.bytes+=t.length,++this.#r.messages<Cu&&this.#r.bytes<Nu&&this.lag.ms<Mu)return this.#s?.send(JSON.stringify({messageId:n.messageId}));this.warning="Messages arrived faster than the console can show them, so some were skipped.",this.#u(),this.#p()}async#_(t){let n=this.
isConnected;if(this.#u(),n)this.warning=`The connection was interrupted${t&&` (${t})`}, so messages may be missing.`;else try{await this.#d(),await h(`topics/${A(this.topic)}?from=latest&max=1&wait=1`),this.error="The WebSocket connection failed. If there is a proxy, it must forward WebSocket requests for /ws/."}catch(o){this.#f(o)}this.#p()}};var Du=250,Bu=2e3;function Mr({isDeleted:e,isConnected:t,lag:n}){return e?["bad","Stopped"]:t?n.ms<Bu?["good","Live"]:["warn",`At least ${Math.floor(n.ms/1e3)} s behind`]:["warn","Connecting\u2026"]}var Uu=e=>t=>!e||[t.text,t.message?.key].some(n=>n?.toLowerCase().includes(e.toLowerCase()));function Cr({topic:e,parts:t}){let n=Fn(()=>new Mn(e),[e]),[,o]=k(""),[s,i]=k(""),[r,a]=k(null);se(()=>{n.connect();let f=setInterval(()=>o(String([n.received,Mr(n),n.warning,n.error])),Du);return()=>(clearInterval(
f),n.stop())},[n]),n.filter=Uu(s);let l=(r??n).rows.filter(n.filter).reverse(),p=()=>a(r?null:{rows:[...n.rows],received:n.received}),u=()=>{Object.assign(n,{rows:[],received:0,warning:""}),a(r&&{rows:[],received:0}),o("")},d=r?x("idle",`Paused, ${g(n.received-r.received)} new`):x(...Mr(n));return c`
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
    <${No} rows=${l} parts=${t} subscriptions=${[]} empty=${n.error?"":"Waiting for new messages\u2026"} />
    <footer>
      <span class="dim">${v(n.received,"message")} received. The newest ${Lo} are kept.</span>
      <${Co} rows=${l} />
    </footer>`}var Fu=20,Nr=[{title:"Address",kind:"extra",cell:e=>e.address.replace(/^\//,"")},{title:"Client",kind:"extra name",cell:e=>e.clientVersion},{title:"Connected",kind:"extra",cell:e=>ee(Date.parse(e.connectedSince))}],qu=[{title:"Producer",kind:"wide",cell:e=>e.producerName},{title:"In/s",kind:"number",cell:e=>D(e.msgRateIn)},{title:"Bytes/s",kind:"number",cell:e=>P(e.msgThroughputIn)},{title:"Access",kind:"extra",cell:e=>e.accessMode},...Nr],ju=[{title:"Consumer",kind:"wide",cell:e=>c`${e.consumerName} ${e.
blockedConsumerOnUnackedMsgs&&x("warn","Blocked: too many unacked")}`},{title:"Subscription",kind:"name",cell:e=>e.subscription},{title:"Out/s",kind:"number",cell:e=>D(e.msgRateOut)},{title:"Unacked",kind:"number",cell:e=>g(e.unackedMessages)},{title:"Permits",kind:"number extra",cell:e=>g(e.availablePermits)},{title:"Last ack",kind:"extra",cell:e=>ee(e.lastAckedTimestamp)},...Nr],Ao=(e,t)=>t.exec(e.metadata??"")?.[1]??"";function Vu(e){return e.bookkeeperDeleted?"Object store":e.offloaded?"Disk\
s and object store":"Disks"}var Wu=[{title:"Ledger",cell:e=>e.ledgerId},{title:"State",cell:e=>Ao(e,/state=(\w+)/).toLowerCase()},{title:"Replicas",kind:"wide",cell:e=>e.underReplicated?x("warn","Under-replicated"):Ao(e,/writeQuorumSize=(\d+)/)},{title:"Nodes",cell:e=>[...new Set(e.metadata?.match(/\[.*?\]/g)?.join().match(/\d+/g))].join(", ")},{title:"Created",kind:"extra",cell:e=>e.metadata&&ee(Number(Ao(e,/ctime=(\d+)/)))},{title:"Stored in",cell:Vu},{title:"Entries",kind:"number",cell:e=>g(e.
entries)},{title:"Size",kind:"number",cell:e=>P(e.size)}],Pr=e=>Object.entries(e.subscriptions).flatMap(([t,n])=>n.consumers.map(o=>({...o,subscription:t}))),Hu=({stats:e})=>c`<${T} columns=${qu} rows=${e.publishers} empty="No producers are connected." />`,zu=({stats:e})=>c`<${T} columns=${ju} rows=${Pr(e)} empty="No consumers are connected." />`;function Lr({parts:[e]}){let t=w(()=>h(`admin/v2/${A(e)}/internalStats?metadata=true`),[e]),n=(o,s)=>s||o.entries>0?o:{...o,entries:t.data.currentLedgerEntries,
size:t.data.currentLedgerSize};return c`<${S} of=${t} />
    ${t.data&&c`<${T} columns=${Wu} rows=${t.data.ledgers.toReversed().map(n)} empty="No ledgers yet." />`}`}var Gu=[{tab:"",title:"Subscriptions",Tab:Sr,count:e=>Object.keys(e.subscriptions).length},{tab:"producers",title:"Producers",Tab:Hu,count:e=>e.publishers.length},{tab:"consumers",title:"Consumers",Tab:zu,count:e=>Pr(e).length},{tab:"messages",title:"Messages",Tab:vr,persistentOnly:!0},{tab:"key",title:"Key lookup",Tab:Tr,persistentOnly:!0},{tab:"delayed",title:"Delayed",Tab:er,persistentOnly:!0},
{tab:"tail",title:"Live tail",Tab:Cr},{tab:"schema",title:"Schema",Tab:xr},{tab:"table",title:"Table",Tab:nr,persistentOnly:!0},{tab:"policies",title:"Policies",Tab:Li,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:wi,adminOnly:!0},{tab:"ledgers",title:"Ledgers",Tab:Lr,persistentOnly:!0}],Qu=e=>({takenAt:performance.now(),total:{rateIn:e.msgRateIn,rateOut:e.msgRateOut,throughputIn:e.msgThroughputIn,throughputOut:e.msgThroughputOut,messagesIn:e.msgInCounter,messagesOut:e.msgOutCounter,bytesIn:e.
bytesInCounter,bytesOut:e.bytesOutCounter,backlog:Object.values(e.subscriptions).reduce((t,n)=>t+n.msgBacklog,0)}});async function Ku(e){let t=Q(e),n=h(`admin/v2/${A(t)}/partitions`),{partitions:o}=await(t===e?n:n.catch(()=>({partitions:0}))),s=Array.from({length:o},(l,p)=>`${t}-partition-${p}`),i=o>0&&t===e,r=await h(`admin/v2/${A(e)}/${i?"partitioned-stats?perPartition=false":"stats"}`),a=hn(e);return a.add(Date.now(),new Map([[0,Qu(r)]])),{stats:r,samples:a.samples,all:s,parts:i?s:[e]}}function Xu(e){
return e.lastOffloadFailureTimeStamp>e.lastOffloadSuccessTimeStamp?x("warn","Offloading fails"):e.offloadedStorageSize>0&&`${P(e.offloadedStorageSize)} offloaded`}function Ju({stats:e,sample:t}){let n=e.oldestBacklogMessageAgeSeconds;return c`
    <div class="tiles">
      <${F} label="Rate in" value="${D(t.rateIn)}/s" about="${P(t.throughputIn)}/s" />
      <${F} label="Rate out" value="${D(t.rateOut)}/s" about="${P(t.throughputOut)}/s" />
      <${F} label="Backlog" value=${g(t.backlog)} about=${n>0&&`oldest ${H(n*1e3)} ago`} />
      <${F} label="Storage" value=${P(e.storageSize??0)} about=${Xu(e)} />
      ${Object.entries(e.replication).map(([o,s])=>c`
        <${F} label="Replication backlog to ${o}" value=${g(s.replicationBacklog??0)} about=${s.connected?"Connected":x("bad","Disconnected")} />`)}
    </div>`}function Ar({caller:e,query:t}){let n=U(t.get("name")??""),o=n?.full??t.get("name")??"",{star:s}=ro(e),[i,r]=k(J),a=w(()=>Ku(o),[o],i),l=a.data?.parts.length??0;se(()=>r(Math.max(J,l*Fu)),[l]);let p=e.isOperator||e.tenants.includes(n?.tenant??""),u=Gu.filter(E=>(p||!E.adminOnly)&&(n?.domain==="persistent"||!E.persistentOnly)),d=u.find(E=>E.tab===t.get("tab"))??u[0],{stats:f,samples:m=[],all:$=[],parts:_=[]}=a.data??{},b={topic:o,parts:_,stats:f,query:t,isAdmin:p,reload:a.reload},M=R(
E=>location.hash=N("topic",{name:E,tab:d.tab})),y=n&&`${n.tenant}/${n.namespace}`;return c`
    <${V} title=${c`<bdi>${n?.local??o}</bdi>`}
      about=${y&&c`${n?.domain} topic in <a href=${N("namespace",{name:y})}>${y}</a>`}>
      ${n&&s($.length?Q(o):o)}
      ${$.length>0&&c`
        <select aria-label="Partition" value=${o} onChange=${M}>
          <option value=${Q(o)}>All ${v($.length,"partition")}</option>
          ${$.map((E,C)=>c`<option value=${E}>Partition ${C}</option>`)}
        </select>`}
      ${f&&/-DLQ$|dead/i.test(Q(n?.local??""))&&c`<${En} ...${b} />`}
      ${f&&c`<${yr} ...${b} />`}
    <//>
    <${S} of=${a} />
    ${f&&c`
      ${f.publishingHeld&&c`<${O} tone="warn">${f.publishingHeld}<//>`}
      <${Ju} stats=${f} sample=${m.at(-1)} />
      <section class="panel">
        <${Le} label="Topic sections" view="topic" name=${o} shown=${d.tab}
          tabs=${u.map(E=>({...E,badge:E.count&&g(E.count(f))}))} />
        ${d.Tab===Lr&&_.length>1&&c`<${O} tone="idle">This is partition 0; choose another above.<//>`}
        <${d.Tab} ...${b} />
      </section>
      ${d.count&&c`<${gn} samples=${m} />`}`}`}var Ir="admin/v3/transactions",Io=3;async function Yu(){return Object.values(await h(`${Ir}/slowTransactions/0?positions=false`)).sort((t,n)=>t.openTimestamp-n.openTimestamp)}function Zu({row:e,onClose:t}){let n=`${Ir}/abortTransaction/${e.txnId.slice(1,-1).replace(",","/")}`,o=()=>h(n,{method:"POST"}).then(()=>"The transaction was aborted.");return c`
    <${B} title="Abort the transaction" verb="Abort" name=${e.txnId} run=${o} onClose=${t}>
      <p>Its messages are never delivered, the messages that it acknowledged are redelivered, and its client's commit fails.</p>
    <//>`}function ep(e){let t=Object.keys({...e.producedPartitions,...e.ackedPartitions});return c`${t.slice(0,Io).map(n=>c`<div>${ae(n)}</div>`)}
    ${t.length>Io&&c`<span class="dim">and ${g(t.length-Io)} more</span>`}`}function Rr(){let e=w(Yu,[],L),{dialog:t,open:n}=q(e.reload),o=e.data,s=[{title:"Transaction",cell:i=>i.txnId},{title:"State",kind:"extra",cell:i=>x(i.status==="OPEN"?"good":"warn",i.status)},{title:"Role",kind:"name extra",cell:i=>c`<bdi>${i.owner}</bdi>`},{title:"Topics",kind:"wide extra",cell:ep},{title:"Open for",kind:"number",cell:i=>H(Date.now()-i.openTimestamp)},{title:"Times out in",kind:"number extra",cell:i=>i.
status==="OPEN"&&H(i.openTimestamp+i.timeoutAt-Date.now())},{title:"Actions",kind:"actions",cell:i=>i.status==="OPEN"&&c`<button aria-label="Abort ${i.txnId}" onClick=${()=>n(Zu,{row:i})}>Abort</button>`}];return c`
    <${V} title="Transactions" about="Consumers of a topic wait at the first message of its oldest open transaction." />
    <${S} of=${e} />
    ${o&&c`
      <${K} title=${v(o.length,"open transaction")}>
        <${T} columns=${s} rows=${o} id=${i=>i.txnId} empty="No transactions are open." />
      <//>`}
    ${t}`}var tp=3e4,Ro=["auto","light","dark"],np=[{view:"overview",title:"Overview",depth:2,Page:ji},{view:"topics",title:"Topics",depth:2,Page:Di},{view:"topic",under:"topics",title:"Topic",depth:2,Page:Ar},{view:"namespace",under:"topics",title:"Namespace",depth:2,Page:Bi},{view:"function",under:"topics",title:"Function",depth:2,Page:Ws},{view:"source",under:"topics",title:"Source",depth:2,Page:Xs},{view:"sink",under:"topics",title:"Sink",depth:2,Page:Js},{view:"subscriptions",title:"Subscriptions",depth:2,
Page:Jt},{view:"sql",title:"SQL",depth:2,Page:Qi},{view:"transactions",title:"Transactions",depth:0,Page:Rr},{view:"regions",title:"Regions",depth:1,Page:Hi},{view:"tenants",title:"Tenants",depth:1,Page:Ji},{view:"tenant",under:"tenants",title:"Tenant",depth:1,Page:Zi},{view:"nodes",title:"Nodes",depth:0,Page:Ui}];function Cn(e,t,n=ut){Ee(()=>(n.addEventListener(e,t),()=>n.removeEventListener(e,t)),[])}function op(){let[e,t]=k(!1);Cn("offline",()=>t(!0)),Cn("online",()=>t(!1));let n=w(()=>h("ui/\
api/build"),[e],e?1e3:tp).data,o=X(n);return o.current??=n,e?c`<${O} tone="bad">
      The server is not responding. This page reconnects automatically; if the node stays down, open another node's console.
    <//>`:n&&n!==o.current&&c`<${O} tone="warn">
    The server version has changed. <button onClick=${()=>location.reload()}>Reload the page</button>
  <//>`}function sp(){let[e,t]=k(document.documentElement.dataset.theme||"auto");return c`<button class="quiet" onClick=${()=>{let o=Ro[(Ro.indexOf(e)+1)%Ro.length];Ve.set("theme",document.documentElement.dataset.theme=o),t(o)}}>Theme: ${e}</button>`}function ip(e){let t=e.target.closest("input, select, textarea, dialog");if(e.key!=="/"||t||e.ctrlKey||e.metaKey)return;e.preventDefault();let n=document.querySelector("input[type=search]");n?n.focus():location.hash=N("topics")}function Dr(e,t){let n=e.
isOperator?[""]:[...e.tenants,...e.namespaces];return{scopes:n,scope:n.includes(t)?t:n.at(0)}}function rp({caller:e,logOut:t}){let{view:n,query:o}=xs(),[s,i]=k(ce.get("scope")),{scopes:r,scope:a}=Dr(e,s),l=a===""?0:a?.split("/").length??2,p=np.filter(_=>_.depth>=l&&(a!==void 0||/^(topic|sql)/.test(_.view))),u=p.find(_=>_.view===n)??p[0],d=X(null),f=o.get("name");Cn("keydown",ip,document),se(()=>{document.title=`${f??u.title} \xB7 ${e.region} \xB7 Meridian`,d.current?.focus({preventScroll:!0}),scrollTo(
0,0)},[u,f]);let m=R(_=>{ce.set("scope",_),i(_)}),$=_=>c`<a href=${N(_.view)} aria-current=${_.view===(u.under??u.view)?"page":void 0}>${_.title}</a>`;return c`
    <header class="top">
      <a class="brand" href=${N("overview")}><img src="icon.svg" alt="" />Meridian <span class="tag">${e.region}</span></a>
      <nav aria-label="Views">${p.filter(_=>!_.under).map($)}</nav>
      <div class="tools">
        ${r.length>1&&c`
          <select aria-label="Tenant or namespace" value=${a} onChange=${m}>
            ${r.map(_=>c`<option value=${_}>${_}</option>`)}
          </select>`}
        <${sp} />
        ${e.role!==null&&c`<button class="quiet" onClick=${t}>Log out <bdi class="extra">${e.role}</bdi></button>`}
      </div>
    </header>
    <main ref=${d} tabindex="-1"><${u.Page} key="${a} ${f}" caller=${e} scope=${a} query=${o} /></main>`}async function ap(){let[e]=await Promise.all([h(`${ie}/caller`),jt()]),{scope:t}=Dr(e,ce.get("scope"));return t!==void 0&&_e(t,"").catch(()=>{}),e}function cp({logOut:e}){let t=w(ap,[]);return t.data?c`<${rp} caller=${t.data} logOut=${e} />`:c`<main><${S} of=${t} /></main>`}function lp(){let[e,t]=k(null);return Cn("expired",({detail:o})=>{let s=ce.get("token")&&`Your session has ended: ${o}. \
Enter a new token to continue.`;t(i=>i??s)}),c`
    <div class="banner"><${op} /></div>
    ${e===null?c`<${cp} logOut=${()=>{ce.set("token",""),t("")}} />`:c`<${Ys} prompt=${e} onDone=${()=>t(null)} />`}`}document.documentElement.dataset.theme=Ve.get("theme");Jo(c`<${lp} />`,document.body);
