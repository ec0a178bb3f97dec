// Generated from console/src by `npm run bundle`. Holds preact 11.3.0 (MIT) and htm 3.1.1 (Apache-2.0): see LICENSES.txt.
var A,Ln,As,ge,Dt,it,Bn,ot,Dn,jt,Ut,Rs,Ue=Symbol.for("pv"),at={},ct=[],Ls=/^m(i|n|o|s|text|space)$/,Un=Array.isArray,Vt=ct.slice,ve=Object.assign;function ye(e){e&&e.parentNode&&e.remove()}function jn(e,t,n){var o,s,r,i={},a=arguments.length;for(r in t)r=="key"?o=t[r]:r=="ref"&&typeof e!="function"?s=t[r]:i[r]=t[r];return a>2&&(i.children=a>3?Vt.call(arguments,2):n),De(e,i,o,s,null)}function De(e,t,n,o,s){var r={type:e,props:t,key:n,ref:o,__k:null,__:null,__b:0,__e:null,__c:null,constructor:Ue,__v:s||++Ln,__i:-1,__u:0};return!s&&A.vnode&&A.vnode(r),r}function lt(e){return e.children}function st(e,t){this.props=e,this.context=t,this.__g=0}function ke(e,t){if(t!=null){for(var n;t<e.__k.length;t++)if((n=e.__k[t])&&n.__e)return n.__e;if(typeof e.type!="function"||e.props.__P)return null}return e.__&&ke(e.__,e.__i+1)}function An(e){(8&e.__g||(e.__g|=8,ge.push(e),it++))&&Dt==A.debounceRendering||((Dt=A.debounceRendering)||queueMicrotask)(Vn)}function Vn(){try{for(var e,t,n,o,s,r,i,a=1;ge.length;)if(A.__k&&A.__k(),ge.length>a&&ge.sort(Bn),e=ge.shift(),
a=ge.length,e&&8&e.__g&&(s=e.__P)&&(o=(t=e.__v).__e,r=[],i=[],(n=ve({constructor:Ue},t)).__v=t.__v+1,A.vnode&&A.vnode(n),Ft(s,n,t,e.__n,s.namespaceURI,32&t.__u?[o]:null,r,o||ke(t),32&t.__u,i),n.__v=t.__v,n.__.__k[n.__i]=n,zn(r,n,i),t.__=t.__e=null,n.__e!=o))for(;(n=n.__)&&n.__c&&!n.props.__P;)n.__e=null,n.__k.some(function(c){return c&&(n.__e=c.__e)})}finally{(it=ge.length)&&(Dt||queueMicrotask)(Vn)}}function Fn(e,t,n,o,s,r,i,a,c,d,u){var m,f,p,h,$,g,b,_=o.__k||ct;for(Un(t)||(t=[t]),c=Bs(n,t,_,c,
g=t.length),m=0;m<g;m++)(p=n.__k[m])!=null&&(f=~p.__i&&_[p.__i]||at,p.__i=m,b=Ft(e,p,f,s,r,i,a,c,d,u),h=p.__e,(f.ref!=p.ref||8&f.__u)&&(f.ref&&Ht(f.ref,null,p,f),p.ref&&u.push(p.ref,p.__c||h,p)),$=$||h,!(4&p.__u)||p.__v&&c&&c==f.__e&&typeof p.type=="function"?typeof p.type=="function"&&b!==void 0?c=b:h&&(c=h.nextSibling):c=Hn(p,c,e,!f.__v),f.__&&(f.__=f.__e=null),p.__u&=-21);return n.__e=$,c}function Bs(e,t,n,o,s){var r,i,a,c,d,u,m,f,p,h=n.length,$=h,g=0,b=0,_=e.__k=Array(s);for(r=0;r<s;r++)(i=t[r])!=
null&&typeof i!="boolean"&&typeof i!="function"?(typeof i!="object"||i.constructor===String?i=_[r]=De(null,i):Un(i)?i=_[r]=De(lt,{children:i}):i.constructor===Ue&&i.__b?i=_[r]=De(i.type,i.props,i.key,i.ref,i.__v):_[r]=i,c=r+g,i.__=e,i.__b=e.__b+1,a=null,~(d=i.__i=Ds(i,n,c,$))&&($--,(a=n[d])&&(a.__u|=2)),a&&a.__v?(i.__u|=16,d==c-1?g--:d==c+1?g++:d!=c&&(d>c?g--:g++,b=1)):(~d||(s>h?g--:s<h&&g++),typeof i.type!="function"&&(i.__u|=4))):_[r]=null;if(b){for(u=[],m=[],r=0;r<s;r++)if((i=_[r])&&16&i.__u){
for(g=0,f=u.length;g<f;)u[p=g+f>>1]<i.__i?g=p+1:f=p;u[g]=i.__i,m[r]=g+1}for(g=u.length;r--;)m[r]&&(m[r]==g?g--:_[r].__u|=4)}if($)for(r=0;r<h;r++)!(a=n[r])||2&a.__u||(a.__e==o&&(o=ke(a)),Wt(a,a));return o}function Hn(e,t,n,o){var s,r,i,a,c;if(typeof e.type=="function"){if(e.props.__P)return t;if(s=e.__k)for(r=0;r<s.length;r++)(i=s[r])&&(i.__=e,t=Hn(i,t,n,!1));return t}for(t&&!t.parentNode&&(t=ke(e))&&!t.parentNode&&(t=null),a=e.__e,c=t;c&&c.nodeType==8;)c=c.nextSibling;for(a!=c&&(!o&&n.moveBefore&&
a.parentNode?n.moveBefore(a,t):n.insertBefore(a,t||null)),t=a;(t=t&&t.nextSibling)&&t.nodeType==8&&!t.data.startsWith("$s"););return t}function Ds(e,t,n,o){var s,r=e.key,i=e.type,a=t[n],c=a&&!(2&a.__u);if(a===null&&r==null||c&&r==a.key&&i==a.type)return n;if(o>(c?1:0)){for(s=n-1;s>=0;s--)if((a=t[s])&&!(2&a.__u)&&r==a.key&&i==a.type)return s;for(s=n+1;s<t.length;s++)if((a=t[s])&&!(2&a.__u)&&r==a.key&&i==a.type)return s}return-1}function Rn(e,t,n){n==null&&(n=""),t[0]=="-"?e.setProperty(t,n):e[t]=n}function nt(e,t,n,o,s){var r,i;if(t=="style")if(typeof n=="string")e.style.cssText=n;else{if(typeof o=="string"&&(e.style.cssText=o=""),
o)for(t in o)n&&t in n||Rn(e.style,t);if(n)for(t in n)o&&n[t]===o[t]||Rn(e.style,t,n[t])}else if(t[0]=="o"&&t[1]=="n")typeof n!="function"&&(n=null),(e.__e||(e.__e={}))[t]=n,n&&typeof o=="function"||(i=Ut[t]||(Ut[t]=Us(t)),(e.__a||(e.__a={}))[t]=jt,r=t!=(t=t.replace(Dn,"$1")),(t=t.slice(2))[0]<"a"&&(t=t.toLowerCase()),n?e.addEventListener(t,i,r):e.removeEventListener(t,i,r));else{if(s=="http://www.w3.org/2000/svg")t=t.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(t!="width"&&t!="heigh\
t"&&t!="href"&&t!="list"&&t!="form"&&t!="tabIndex"&&t!="download"&&t!="rowSpan"&&t!="colSpan"&&t!="role"&&t!="popover"&&t in e)try{return void(e[t]=n??"")}catch{}if(typeof n=="function")return;n==null||n===!1&&t[4]!="-"?e.removeAttribute(t):e.setAttribute(t,t=="popover"&&n==1?"":n)}}function Us(e){return function(t){var n=this.__e;if(n){if(n=n[e],t[ot]==null)t[ot]=jt++;else if(t[ot]<this.__a[e])return;return n(A.event?A.event(t):t)}}}function Ft(e,t,n,o,s,r,i,a,c,d){var u,m,f,p,h,$,g,b,_,k,S,he,
D,Se,be,Pn,$e,we,ue=t.type;if(t.constructor!==Ue)return null;128&n.__u&&(c=32&n.__u,u=n.__c.__z)&&(t.__u|=c,m=r=[],u.nodeType==8?a=rt(u,r):r.push(u),a=r[0]||a),(u=A.__b)&&u(t);e:if(typeof ue=="function"){f=i.length;try{if(b=t.props,_=(u=ue.prototype)&&u.render,k=(u=ue.contextType)&&o[u.__c],S=u?k?k.props.value:u.__:o,(p=n.__c)?(t.__c=p,2&p.__g&&(p.__g|=1)):(_?t.__c=p=new ue(b,S):(t.__c=p=new st(b,S),p.constructor=ue,p.render=Vs),k&&k.sub(p),p.state||(p.state={}),p.__n=o,p.__g|=8,p.__h=[],p.__k=[]),
_&&(p.__s||(p.__s=p.state),ue.getDerivedStateFromProps&&(p.__s==p.state&&(p.__s=ve({},p.__s)),ve(p.__s,ue.getDerivedStateFromProps(b,p.__s)))),h=p.props,$=p.state,p.__v=t,n.__c){if(b!==h&&_&&!ue.getDerivedStateFromProps&&p.componentWillReceiveProps&&p.componentWillReceiveProps(b,S),t.__v==n.__v&&!(8&p.__g)||!(4&p.__g)&&p.shouldComponentUpdate&&p.shouldComponentUpdate(b,p.__s,S)===!1){t.__v!=n.__v&&(p.props=b,p.state=p.__s,p.__g&=-9),t.__e=n.__e,t.__k=n.__k,t.__k.some(function(se){se&&(se.__=t)}),
ct.push.apply(p.__h,p.__k),p.__k=[],p.__h.length&&i.push(p),a=ke(n);break e}p.componentWillUpdate&&p.componentWillUpdate(b,p.__s,S),_&&p.componentDidUpdate&&p.__h.push(function(){p.componentDidUpdate(h,$,g)})}else _&&!ue.getDerivedStateFromProps&&p.componentWillMount&&p.componentWillMount(),_&&p.componentDidMount&&p.__h.push(p.componentDidMount);p.context=S,p.props=b,p.__P=e,p.__g&=-5,he=A.__r,D=_?1:25;do p.__g&=-9,he&&he(t),u=p.render(p.props,p.state=p.__s,p.context);while(8&p.__g&&--D);_&&(ct.
push.apply(p.__h,p.__k),p.__k=[]),p.state=p.__s,p.getChildContext&&(o=ve({},o,p.getChildContext())),_&&n.__c&&p.getSnapshotBeforeUpdate&&(g=p.getSnapshotBeforeUpdate(h,$)),Se=u&&u.type===lt&&u.key==null?u.props.children:u,b.__P&&(u=a,s=(e=b.__P).namespaceURI,c=r=null,n.props&&n.props.__P!=e&&(n.__k.some(function(se){se&&Wt(se,se)}),n.__k=null),a=n.__k&&ke(n,0)),a=Fn(e,Se,t,n,o,s,r,i,a,c,d),b.__P&&(t.__e=null,a=u),t.__u&=-161,m&&m.some(ye),p.__h.length&&i.push(p),1&p.__g&&(p.__g&=-4)}catch(se){if(i.
length=f,t.__v=null,c||r)if(se&&se.then){if(t.__u|=128|c,r){for(~($e=r.indexOf(a||void 0))||($e=r.length);(we=r[$e-1])&&we.nodeType==8;)$e--;for(;$e<r.length;$e++)if(we=r[$e])if(r[$e]=null,be){if(we==Pn)break}else{if(we.nodeType!=8)break;we.data.startsWith("$s")&&(Pn=rt(be=we))}}if(!be){for(;a&&a.nodeType==8&&a.nextSibling;)a=a.nextSibling;be=a}(u=rt(be=t.__c.__z||(t.__c.__z=be)))?(t.__e=be,a=u):t.__e=a,a=a&&a.nextSibling}else r&&r.some(ye);else t.__e=n.__e;t.__k||(t.__k=n.__k||[]),t.__k.some(function(In){
In&&(In.__=t)}),se&&se.then||Wn(t),(u=n.__c)&&u.__v!=t&&((t.__c=u).__v=t),A.__e(se,t,n)}}else a=t.__e=js(n.__e,t,n,o,s,r,i,c,d,e);return(u=A.diffed)&&u(t),a}function rt(e,t){if(e&&e.nodeType==8&&e.data.startsWith("$s"))for(var n=1;e=e.nextSibling;){if(e.nodeType==8){if(e.data.startsWith("$s"))n++;else if(e.data.startsWith("/$s")&&!--n)return e}t&&t.push(e)}}function Wn(e){e&&(e.__c&&(e.__c.__g|=4),e.__k&&e.__k.some(Wn))}function zn(e,t,n){for(var o=0;o<n.length;)Ht(n[o++],n[o++],n[o++]);A.__c&&A.
__c(t,e),e.some(function(s){try{e=s.__h,s.__h=[],e.some(function(r){r.call(s)})}catch(r){A.__e(r,s.__v)}})}function js(e,t,n,o,s,r,i,a,c,d){var u,m,f,p,h,$,g,b,_=n.props||at,k=t.props,S=t.type;if(S=="svg"?s="http://www.w3.org/2000/svg":S=="math"?s="http://www.w3.org/1998/Math/MathML":s||(s="http://www.w3.org/1999/xhtml"),r){for(u=0;u<r.length;u++)if((h=r[u])&&(S?h.localName==S:h.nodeType==3)){e=h,r[u]=null;break}}if(!e){if(b=d.ownerDocument||document,!S)return b.createTextNode(k);e=b.createElementNS(
s,S,k.is?k:d),a&&(A.__m&&A.__m(t,r),a=!1),r=null}if(S){if(d=S=="template"&&e.content||e,r=S=="textarea"&&k.defaultValue!=null?null:r&&Vt.call(d.childNodes),!a&&r)for(_={},u=0;u<e.attributes.length;u++)_[(h=e.attributes[u]).name]=h.value;for(u in _)h=_[u],u=="dangerouslySetInnerHTML"?f=h:u=="children"||u in k||u=="value"&&"defaultValue"in k||u=="checked"&&"defaultChecked"in k||nt(e,u,null,h,s);for(u in k)h=k[u],u=="children"?p=h:u=="dangerouslySetInnerHTML"?m=h:u=="value"?$=h:u=="checked"?g=h:a&&
typeof h!="function"||_[u]===h||nt(e,u,h,_[u],s);m?(a||f&&(m.__html==f.__html||m.__html==e.innerHTML)||(e.innerHTML=m.__html),t.__k=[]):(f&&(e.textContent=""),(S=="foreignObject"||s=="http://www.w3.org/1998/Math/MathML"&&Ls.test(S))&&(s="http://www.w3.org/1999/xhtml"),Fn(d,p,t,n,o,s,r,i,r?r[0]:n.__k&&ke(n,0),a,c),r&&r.some(ye)),a&&S!="textarea"||(u="value",S=="progress"&&$==null?e.removeAttribute(u):$==null||$===e[u]&&(S!="progress"||$)||nt(e,u,$,_[u],s),u="checked",g!=null&&g!=e[u]&&nt(e,u,g,_[u],
s))}else _===k||a&&e.data==k||(e.data=k);return e}function Ht(e,t,n,o){try{typeof e=="function"?t?t.__x=e(t)||1:o&&(o=o.__c||o.__e)&&(t=o.__x)&&(o.__x=null,typeof t=="function"?t():e(null)):e.current=t}catch(s){A.__e(s,n)}}function Wt(e,t,n){var o,s,r,i;if(A.unmount&&A.unmount(e),!(o=e.ref)||o.current&&o.current!=e.__e||Ht(o,null,t,e),o=e.__c){if(o.componentWillUnmount)try{o.componentWillUnmount()}catch(a){A.__e(a,t)}o.__P=o.__n=null}if(o=e.__k)for(i=0;i<o.length;i++)o[i]&&Wt(o[i],t,typeof e.type!=
"function"||n&&!e.props.__P);n||((o=e.__c)&&(o=o.__z)&&(s=rt(o,r=[]))&&(o==e.__e&&r.some(ye),ye(s),ye(o)),ye(e.__e)),e.__e=e.__c=e.__=null}function Vs(e,t,n){return this.constructor(e,n)}function Gn(e,t){var n,o,s,r;A.__&&A.__(e,t),t.nodeType==9&&(t=t.documentElement),o=(n=e&&32&e.__u)?null:t.__k,t.__k=De(lt,{children:[e]}),s=[],r=[],Ft(t,t.__k,o||at,at,t.namespaceURI,o?null:t.firstChild?Vt.call(t.childNodes):null,s,o?o.__e:t.firstChild,n,r),zn(s,t.__k,r),t.__k.props.children=null}A={__e:function(e,t,n,o){for(var s,r,i;t=t.__;)if((s=t.__c)&&(t=s.__v)&&!(1&s.__g)){s.__g|=4;try{if((i=(r=s.constructor)&&r.getDerivedStateFromError)&&s.setState(r.getDerivedStateFromError(e)),s.componentDidCatch&&(s.componentDidCatch(e,o||{}),i=1),i&&8&s.__g)return void(s.__g|=2)}catch(a){e=a}}throw it=0,e}},Ln=0,As=function(e){return e!=null&&e.constructor===Ue},st.prototype.setState=function(e,t){var n=this.__s;n&&n!=this.state||(n=this.__s=ve({},this.state)),typeof e=="function"&&(e=e(ve({},
n),this.props)),e&&(ve(n,e),this.__v&&(t&&this.__k.push(t),An(this)))},st.prototype.forceUpdate=function(e){this.__v&&(this.__g|=4,e&&this.__h.push(e),An(this))},st.prototype.render=lt,ge=[],it=0,Bn=function(e,t){return e.__v.__b-t.__v.__b},ot=Symbol(),Dn=/(PointerCapture)$|Capture$/i,jt=0,Ut={},Rs=0;var eo,Z,qn,zt=Object.is,ut=0,to=[],pt=[],F=A,Jn=F.__r,Qn=F.diffed,Yn=F.__c,Kn=F.unmount;function dt(e){var t=eo++;F.__h&&F.__h(Z,t,ut||e),ut=0;var n=Z.__H||(Z.__H={__:[],__h:[]});return n.__[t]||(n.__[t]={})}function v(e){return ut=1,Fs(oo,e)}function Fs(e,t,n){var o,s=dt(2);return s.t=e,s.__c||(s.__=[n?n(t):oo(void 0,t),function(r){var i=(s.__N||s.__)[0],a=s.t(i,r);zt(i,a)||(s.__N=[a,s.__[1]],s.__c.setState({}))}],s.__c=Z,Z.__f||(Z.__f=!0,Z.shouldComponentUpdate=(o=Z.shouldComponentUpdate,function(r,i,a){
var c=this.__H;if(!c)return!0;var d=!1,u=this.props!=r;if(c.__.some(function(f){f.__N&&(d=!0,zt(f.__[0],f.__N[0])||(u=!0))}),o){var m=o.call(this,r,i,a);return d?m||u:m}return!d||u}))),s.__}function G(e,t){var n=dt(3);!F.__s&&Jt(n.__H,t)&&(n.__P=!0,n.__=e,n.u=t,Z.__H.__h.push(n))}function pe(e,t){var n=dt(4);!F.__s&&Jt(n.__H,t)&&(n.__P=!1,n.__=e,n.u=t,Z.__h.push(n))}function j(e){return ut=5,qt(function(){return{current:e}},[])}function qt(e,t){var n=dt(7);return Jt(n.__H,t)&&(n.__=e(),n.__H=t),n.__}function no(e){for(var t,n=[],o=function(){try{je(t)}catch(s){e?F.__e(s,{__:(t=t.__P)&&t.__v}):(t.__c=function(){throw s},n.push(t))}};t=pt.shift();)o();pt=n}function Hs(){var e;do for(no(1);e=to.shift();){var t=e.__H;if(e.__P&&t)try{t.__h.some(je),t.__h.some(Gt),t.__h=[]}catch(n){t.__h=[],F.__e(n,e.__v)}}while(pt.length)}F.__k=no,F.__r=function(e){Jn&&Jn(e);var t=e.__c,n=t.__H;n&&(Z==t?t.__h=[]:(n.__h.some(je),n.__h.some(Gt)),n.__h=[],n.__.some(function(o){o.__N&&(o.__=o.__N),o.u=o.__N=void 0})),
Z=t,eo=0},F.diffed=function(e){Qn&&Qn(e);var t=e.__c;t&&t.__H&&(t.__H.__h.length&&Zn(to.push(t)),t.__H.__.some(function(n){n.u&&(n.__H=n.u)})),Z=null},F.__c=function(e,t){t.some(function(n){try{n.__h.some(je),n.__h=n.__h.filter(function(o){return!o.__||Gt(o)})}catch(o){n.__h=[function(){throw o}]}}),Yn&&Yn(e,t)},F.unmount=function(e){Kn&&Kn(e);var t,n,o=e.__c;o&&o.__H&&(o.__H.__.some(function(s){try{if(s.__P&&s.__c){if(n===void 0){for(n=e.__;n&&(!n.__c||!n.__c.__P);)n=n.__;n=n&&n.__c}s.__P=n,Zn(
pt.push(s))}else je(s)}catch(r){t=r}}),o.__H=void 0,t&&F.__e(t,o.__v))};var Xn=typeof requestAnimationFrame=="function";function Ws(e){var t=function(){clearTimeout(n),Xn&&cancelAnimationFrame(o),setTimeout(e)},n=setTimeout(t,35),o=Xn&&requestAnimationFrame(t)}function Zn(e){e!=1&&qn==F.requestAnimationFrame||((qn=F.requestAnimationFrame)||Ws)(Hs)}function je(e){var t=e.__c;typeof t=="function"&&(e.__c=void 0,t())}function Gt(e){e.__c=e.__()}function Jt(e,t){return!e||e.length!=t.length||t.some(
function(n,o){return!zt(n,e[o])})}function oo(e,t){return typeof t=="function"?t(e):t}function so(e){let t=new Map;return{get(n){try{return t.get(n)??window[e].getItem(`meridian.${n}`)??""}catch{return""}},set(n,o){try{window[e].setItem(`meridian.${n}`,o)}catch{t.set(n,o)}}}}var q=so("sessionStorage"),xe=so("localStorage");var ee="admin/v2/meridian/console",zs=2e4,Gs=6e4,qs=5e3,Js=1500,Fe=new EventTarget,Y=class extends Error{constructor(t,n){super(n),this.status=t}},K=e=>e instanceof Error?e.message:String(e);async function ro(e,{method:t="GET",body:n,timeMs:o}){let s=q.get("token");try{let r=await fetch(`../${e}`,{method:t,headers:{"Content-Type":"application/json",...s&&{Authorization:`Bearer ${s}`}},body:n===void 0?void 0:JSON.stringify(n),redirect:"manual",cache:"no-store",signal:AbortSignal.timeout(o??(t==="\
GET"?zs:Gs))});return{status:r.status,isRedirect:r.type==="opaqueredirect",text:await r.text()}}catch{let r=t==="GET"?"":" Whether it was done is not known: look before you try again.";throw e.startsWith("ui/api/nodes/")||Fe.dispatchEvent(new Event("silent")),new Y(0,`No answer came.${r}`)}}function io(e){try{return JSON.parse(e)}catch{return null}}async function w(e,t={}){let{status:n,isRedirect:o,text:s}=await ro(e,t);if(o){let{here:a,nodes:c}=await mt(),d=c.find(u=>u.isUp&&u.id!==a);if(d&&!e.
startsWith("ui/"))return w(`ui/api/nodes/${d.id}/${e}`,t);throw new Y(503,"The request was sent elsewhere: try again, or reload the page.")}let r=io(s),i=n>=502&&!r?.reason;if(Fe.dispatchEvent(new Event(i?"silent":"answers")),n<300)return r;throw n===401&&await Qs(),e.startsWith("ui/api/nodes/")&&r?.reason?.startsWith("no such path")?new Y(n,"The node that has to answer runs an older version: upgrade it."):new Y(i?0:n,r?.reason??`The answer is HTTP ${n}.`)}async function Qs(){let{status:e,text:t}=await ro(
`${ee}/nodes`,{});e===401&&Fe.dispatchEvent(new CustomEvent("expired",{detail:io(t)?.reason??""}))}var Ve;function mt(){let[e,t]=[performance.now(),q.get("token")];return(!Ve||e-Ve.at>Js||Ve.token!==t)&&(Ve={at:e,token:t,nodes:w(`${ee}/nodes`)}),Ve.nodes}async function Ee(e){let{here:t,nodes:n}=await mt(),o=[],s=c=>w(`ui/api/nodes/${c}/${e}`,{timeMs:qs}).catch(d=>{o.push({node:c,reason:K(d)})}),r=n.filter(c=>c.isUp&&c.id!==t).map(c=>c.id),i=await Promise.all([w(e),...r.map(s)]),a=new Map([t,...r].
map((c,d)=>[c,i[d]]));return o.forEach(c=>a.delete(c.node)),{answers:a,gaps:o}}var co=function(e,t,n,o){var s;t[0]=0;for(var r=1;r<t.length;r++){var i=t[r++],a=t[r]?(t[0]|=i?1:2,n[t[r++]]):t[++r];i===3?o[0]=a:i===4?o[1]=Object.assign(o[1]||{},a):i===5?(o[1]=o[1]||{})[t[++r]]=a:i===6?o[1][t[++r]]+=a+"":i?(s=e.apply(a,co(e,a,n,["",null])),o.push(s),a[0]?t[0]|=2:(t[r-2]=0,t[r]=s)):o.push(a)}return o},ao=new Map;function lo(e){var t=ao.get(this);return t||(t=new Map,ao.set(this,t)),(t=co(this,t.get(e)||(t.set(e,t=(function(n){for(var o,s,r=1,i="",a="",c=[0],d=function(f){r===1&&
(f||(i=i.replace(/^\s*\n\s*|\s*\n\s*$/g,"")))?c.push(0,f,i):r===3&&(f||i)?(c.push(3,f,i),r=2):r===2&&i==="..."&&f?c.push(4,f,0):r===2&&i&&!f?c.push(5,0,!0,i):r>=5&&((i||!f&&r===5)&&(c.push(r,0,i,s),r=6),f&&(c.push(r,f,0,s),r=6)),i=""},u=0;u<n.length;u++){u&&(r===1&&d(),d(u));for(var m=0;m<n[u].length;m++)o=n[u][m],r===1?o==="<"?(d(),c=[c],r=3):i+=o:r===4?i==="--"&&o===">"?(r=1,i=""):i=o+i[0]:a?o===a?a="":i+=o:o==='"'||o==="'"?a=o:o===">"?(d(),r=1):r&&(o==="="?(r=5,s=i,i=""):o==="/"&&(r<5||n[u][m+
1]===">")?(d(),r===3&&(c=c[0]),r=c,(c=c[0]).push(2,0,r),r=0):o===" "||o==="	"||o===`
`||o==="\r"?(d(),r=2):i+=o),r===3&&i==="!--"&&(r=4,c=c[0])}return d(),c})(e)),t),arguments,[])).length>1?t:t[0]}var l=lo.bind(jn),P=e=>t=>e(t.currentTarget.value),de=e=>t=>{t.preventDefault(),e(new FormData(t.currentTarget))};var ae=2e3,te=5e3;function x(e,t,n){let o=JSON.stringify(t),[s,r]=v({key:o}),[i,a]=v(0),c=j(e);return c.current=e,pe(()=>{let[d,u]=[!1,0],m=()=>{document.hidden?document.addEventListener("visibilitychange",m,{once:!0}):d||f()},f=async()=>{let p=n;try{let h=await c.current();d||r({key:o,data:h})}catch(h){d||r($=>({key:o,data:$.key===o?$.data:void 0,error:K(h)})),p??=te}p&&!d&&(u=setTimeout(m,p))};return f(),()=>{d=!0,clearTimeout(u)}},[o,i,n]),{...s.key===o&&s,reload:()=>a(d=>d+1)}}function B(e){let[,t="persistent",n,o,s]=/^(?:(persistent|non-persistent):\/\/)?([^/]+)\/([^/]+)\/([^/]+)$/.exec(e)??[];return s?{domain:t,tenant:n,namespace:o,local:s,full:`${t}://${n}/${o}/${s}`}:null}function R(e){let t=B(e);if(!t)throw new Error(`\u201C${e}\u201D is no name of a topic: write tenant/namespace/topic.`);let n=[t.domain,t.tenant,t.namespace,t.local];if(n.some(o=>o==="."||o===".."))throw new Error(`A browser cannot ask about \u201C${e}\u201D: use meridian admin topics.`);return n.
map(encodeURIComponent).join("/")}var Qt=e=>encodeURIComponent(encodeURIComponent(e).replaceAll(".","%2E")),He=(e,t)=>`admin/v2/${R(e)}/subscription/${Qt(t)}`,H=e=>e.replace(/(?<=[^/])-partition-(0|[1-9]\d*)$/,""),X=e=>e&&`/${e.split("/").map(encodeURIComponent).join("/")}`,ft=(e,t)=>+(e.name>t.name)-+(e.name<t.name);function Me(e,t){let n={...e,slowest:(t.slowest?.[0]??0)>(e.slowest?.[0]??0)?t.slowest:e.slowest};for(let o of Object.keys(e).filter(s=>s!=="slowest"))n[o]+=t[o];return n}function Oe(e){let t=new Map;for(let[n,o]of e.flatMap(Object.entries))t.set(n,[...t.get(n)??[],o]);return t}function po(e){let t=new Map;for(let n of e.flatMap(o=>o.quotas)){let o=`${n.limit} ${n.unit}`;n.used>=(t.get(o)?.used??0)&&t.set(o,n)}return[...t.values()]}var uo=(e,t)=>({messages:e.messages+t.messages,bytes:e.bytes+t.bytes,
ageMs:Math.max(e.ageMs,t.ageMs)});function mo(e){let t=Oe(e.map(o=>o.flows));return{links:[...Oe(e.map(o=>o.survey.regions))].map(([o,s])=>({...s.toSorted((r,i)=>Number(r.isWell)-Number(i.isWell)||i.lag.messages-r.lag.messages)[0],name:o,lag:s.map(r=>r.lag).reduce(uo),laggingTopics:s.flatMap(r=>r.laggingTopics),rateFrom:(t.get(o)??[]).reduce((r,i)=>r+i[0],0),rateTo:(t.get(o)??[]).reduce((r,i)=>r+i[1],0)})),onlyHere:e.map(o=>o.survey.onlyHere.lag).reduce(uo)}}var Ys=6e3,me=(e,t)=>Ee(`${ee}/figures${X(e)}?${t}`),fo=e=>new Map([...Oe([...e].map(t=>t.topics))].map(([t,n])=>[t,n.reduce(Me)]));async function Yt(e,t){let n=[""];for(let r of t)n[0].length>Ys&&n.unshift(""),n[0]+=`topic=${encodeURIComponent(r)}&`;let o=await Promise.all(n.map(r=>me(e,r))),s=[...o[0].answers.values()][0].topicCount;return{sums:fo(o.flatMap(r=>[...r.answers.values()])),gaps:o[0].gaps,topicCount:s}}async function ht(e,t,n,o){let s=fo(t.values());return[...t.size>1&&s.size?(await Yt(
e,[...s.keys()])).sums:s].map(([a,c])=>({name:a,sum:c})).sort((a,c)=>c.sum[n]-a.sum[n]||ft(a,c)).slice(0,o)}async function We(e,t=""){let n=await Ee(`${ee}/lags${X(e)}?${new URLSearchParams({search:t})}`),o=[...n.answers.values()],{namespaces:s,hasMore:r,survey:i}=o[0];return{...mo(o),namespaces:s,hasMore:r,alone:i.onlyHere.unreplicatedNamespaces,gaps:n.gaps}}async function $t(){let[e,{answers:t,gaps:n}]=await Promise.all([w("admin/v2/cluster/status"),Ee("ui/api/health")]),o=e.nodes.map(r=>({...r,
health:t.get(r.id)}));return{rows:o,ledgers:r=>o.reduce((i,a)=>i+(a.health?.ledgers[r]??0),0),gaps:n}}function C(e,t={}){let n=String(new URLSearchParams(Object.entries(t).flatMap(([o,s])=>s?[[o,s]]:[])));return`#/${e}${n&&`?${n}`}`}function Kt(){let[e,...t]=location.hash.replace(/^#\/?/,"").split("?");return{view:e||"overview",query:new URLSearchParams(t.join("?"))}}function _e(e){let{view:t,query:n}=Kt();location.replace(C(t,{...Object.fromEntries(n),...e}))}function ho(){let[e,t]=v(Kt);return G(()=>{let n=()=>t(Kt());return addEventListener("hashchange",n),n(),()=>removeEventListener("hashcha\
nge",n)},[]),e}var Ks=250,W=({title:e,about:t,children:n})=>l`
  <div class="heading">
    <div><h1>${e}</h1>${t&&l`<p class="dim">${t}</p>`}</div>
    <div class="tools">${n}</div>
  </div>`,J=({title:e,tools:t,children:n})=>l`
  <section class="panel" aria-label=${e}>
    <header><h2>${e}</h2><div class="tools">${t}</div></header>
    ${n}
  </section>`,gt=({label:e,view:t,name:n,tabs:o,shown:s})=>l`
  <nav class="tabs" aria-label=${e}>
    ${o.map(({tab:r,title:i,badge:a})=>l`
      <a href=${C(t,{name:n,tab:r})} aria-current=${r===s?"page":void 0}>
        ${i} ${a&&l`<span class="tag">${a}</span>`}</a>`)}
  </nav>`,U=({label:e,value:t,about:n})=>l`
  <div class="tile"><span class="dim">${e}</span><strong>${t}</strong><span class="dim">${n}</span></div>`,M=(e,t)=>l`<span class="state ${e}">${t}</span>`,T=({tone:e,children:t})=>l`<div class="notice ${e}" role=${e==="bad"?"alert":"status"}>${t}</div>`,N=({of:{data:e,error:t}})=>l`
  ${t&&l`<${T} tone="bad">${t}${e&&" What you see is from before."}<//>`}
  ${!e&&!t&&l`<p class="empty" role="status">Loading…</p>`}
  ${e?.gaps?.map(n=>l`<${T} tone="warn">Node ${n.node} is not counted. ${n.reason}<//>`)}`;function _t(e,t,n){let o=t>0?Math.min(1,e/t):0,s=o>=.95?"bad":o>=.8?"warn":"";return l`<span class="gauge ${s}"><span class="bar"><i style=${{width:`${o*100}%`}}></i></span>${n}</span>`}function Ce(e){let{domain:t,tenant:n,namespace:o,local:s}=B(e)??{local:e},r=`${t==="non-persistent"?"non-persistent://":""}${n}/${o}/`;return l`<a class="name" href=${C("topic",{name:e})}><span class="dim">${r}</span><bdi>${s}</bdi></a>`}
function Ne({label:e,value:t}){let[n,o]=v(t),[s,r]=[j(0),j(t)];G(()=>{t!==r.current&&o(r.current=t)},[t]),G(()=>()=>clearTimeout(s.current),[]);let i=P(a=>{o(a),clearTimeout(s.current),s.current=setTimeout(()=>_e({search:r.current=a,after:""}),Ks)});return l`<input type="search" aria-label=${e} aria-keyshortcuts="/" placeholder="${e}  ( / )"
    spellcheck=${!1} maxlength="1000" value=${n} onInput=${i} />`}var Xs=e=>e.replace(/[\s"']/g,"").replace(/^(authorization:)?(bearer|token:)/i,"");function $o({why:e,onDone:t}){let[n,o]=v(""),s=j(null);pe(()=>s.current?.focus(),[]);let r=de(async i=>{let a=Xs(String(i.get("token")));if(!/^[!-~]{1,32768}$/.test(a))return o("This is no token: paste all of it, and nothing else.");q.set("token",a),await w(`${ee}/nodes`).then(t,c=>{q.set("token",""),o(`The token was not accepted: ${K(c)}`)})});return l`
    <main class="login">
      <form class="panel" onSubmit=${r}>
        <h1 class="brand"><img src="icon.svg" alt="" />Meridian</h1>
        ${(n||e)&&l`<${T} tone=${n?"bad":"warn"}>${n||e}<//>`}
        <label>Token<input ref=${s} name="token" type="password" autocomplete="off" required /></label>
        <button class="primary">Log in</button>
        <p class="dim">You get the rights of the token's role. Whoever has the key makes one with <code>meridian token create</code>.</p>
        ${!isSecureContext&&l`<${T} tone="warn">This address is not encrypted: others on the way can read the token.<//>`}
      </form>
    </main>`}var z={autocomplete:"off",autocapitalize:"off",spellcheck:!1};function Xt({title:e,onClose:t,children:n}){let o=j(null);return pe(()=>o.current?.showModal(),[]),l`<dialog ref=${o} aria-label=${e} onClose=${t}><h2>${e}</h2>${n}</dialog>`}var Zt=e=>e.currentTarget.closest("dialog")?.close();function ne({title:e,verb:t,isReady:n=!0,isDangerous:o,repeats:s,run:r,onClose:i,children:a}){let[{isBusy:c,result:d,error:u},m]=v({}),f=j(null),p=!!d&&!s;pe(()=>{p&&f.current?.focus()},[p]);let h=n&&!c&&!p,$=de(
async g=>{if(h){m({isBusy:!0});try{let b=await r(g);b?m({result:b}):f.current?.click()}catch(b){m({error:K(b)})}}});return l`
    <${Xt} title=${e} onClose=${i}>
      <form onSubmit=${$}>
        <fieldset disabled=${c} hidden=${p}>${a}</fieldset>
        ${u&&l`<${T} tone="bad">${u}<//>`}
        ${d&&l`<${T} tone="good">${d}<//>`}
        <footer>
          <button type="button" ref=${f} onClick=${Zt}>${d||c?"Close":"Cancel"}</button>
          ${!p&&l`<button class=${o?"danger":"primary"} disabled=${!h}>${c?"Working\u2026":t}</button>`}
        </footer>
      </form>
    <//>`}function re({name:e,isReady:t=!0,children:n,...o}){let[s,r]=v("");return l`
    <${ne} ...${o} isDangerous isReady=${t&&s!==""&&s.trim()===e.trim()}>
      ${n}
      <label><span>Type <code>${e}</code> to confirm</span>
        <input ...${z} value=${s} onInput=${P(r)} />
      </label>
    <//>`}function ie(e){let[t,n]=v(null),o=()=>{n(null),e?.()};return{dialog:t&&l`<${t.Component} ...${t.props} onClose=${o} />`,open:(s,r)=>n({Component:s,props:r})}}var V=({label:e,hint:t,children:n})=>l`<div class="field"><label>${e}${n}</label>${t&&l`<small class="dim">${t}</small>`}</div>`;function go(e,t,n,o){let{data:s,error:r}=x(t,n),[i,a]=v(o),c=s?.includes(i)?i:s?.at(0),d=l`
    <${V} label=${e}>
      <select value=${c} onChange=${P(a)}>${s?.map(u=>l`<option value=${u}>${u}</option>`)}</select>
    <//>`;return{value:c,field:d,error:r,isEmpty:s?.length===0}}var _o=({caller:e,scope:t})=>go("Tenant",async()=>e.isOperator?w("admin/v2/tenants"):e.tenants,[],t?.split("/")[0]||"public");function bo(e){let t=String(e.get("name")).trim();if(/^\.{0,2}$|\//.test(t))throw new Error("A name cannot be empty, \u201C.\u201D or \u201C..\u201D, or contain a slash.");return t}var wo=e=>e&&l`<${T} tone="bad">${e}<//>`;function Zs(e){let t=_o(e),o=go("Namespace",async()=>(t.value?await w(`admin/v2/namespa\
ces${X(t.value)}`):[]).map(i=>i.split("/")[1]),[t.value],e.scope?.split("/")[1]??"default"),s=async r=>{let i=`${r.has("persistent")?"":"non-"}persistent://${t.value}/${o.value}/${bo(r)}`,a=Number(r.get("partitions"));await w(`admin/v2/${R(i)}${a?"/partitions":""}`,{method:"PUT",body:a||void 0}),location.hash=C("topic",{name:i})};return l`
    <${ne} title="Create topic" verb="Create" isReady=${!!o.value} run=${s} onClose=${e.onClose}>
      <div class="pair">${t.field}${o.field}</div>
      ${wo(t.error??o.error)}
      ${t.value&&o.isEmpty&&l`<${T} tone="warn">This tenant has no namespace. Create one first.<//>`}
      <${V} label="Topic name"><input name="name" required autofocus ...${z} /><//>
      <${V} label="Partitions" hint="0 creates a non-partitioned topic. A partitioned topic can grow later, but not shrink.">
        <input name="partitions" type="number" min="0" max="1000000" defaultValue="0" required />
      <//>
      <div>
        <label class="check"><input type="checkbox" name="persistent" defaultChecked />Persistent</label>
        <small class="dim">A non-persistent topic stores no messages, and is deleted after a minute without clients.</small>
      </div>
    <//>`}function er(e){let t=_o(e),o=x(async()=>t.value?(await w(`admin/v2/tenants${X(t.value)}`)).allowedClusters:[],[t.value]),s=async i=>{let[a,c]=[`${t.value}/${bo(i)}`,i.getAll("region")];if(o.data?.length&&!c.length)throw new Error("Select at least one region.");await w(`admin/v2/namespaces${X(a)}`,{method:"PUT",body:{replication_clusters:c}}),location.hash=C("namespace",{name:a})},r=i=>l`
    <label class="check" key=${i}><input type="checkbox" name="region" value=${i} defaultChecked=${i===e.caller.region} />${i}</label>`;return l`
    <${ne} title="Create namespace" verb="Create" isReady=${!!(t.value&&o.data)} run=${s} onClose=${e.onClose}>
      ${t.field}
      ${wo(t.error??o.error)}
      <${V} label="Namespace name" hint="Letters, digits and - = : . _"><input name="name" required autofocus ...${z} /><//>
      <div role="group" aria-label="Regions">
        Regions
        <div class="checks">${o.data?.map(r)}</div>
        <small class="dim">Messages are replicated between the selected regions.</small>
      </div>
    <//>`}var yo=(e,t,n)=>function({caller:s,scope:r}){let{dialog:i,open:a}=ie();return(s.isOperator||s.tenants.includes(r?.split("/")[0]??""))&&l`<button class=${n} onClick=${()=>a(t,{caller:s,scope:r})}>${e}</button>${i}`},bt=yo("Create topic\u2026",Zs,"primary"),wt=yo("Create namespace\u2026",er);function tr(e){if(typeof e=="number")return String(e);let t=String(e??"");return`"${(/^(\s*[=+\-@＝＋－＠]|[\t\r\n])/.test(t)?`'${t}`:t).replaceAll('"','""')}"`}var nr=e=>`\uFEFF${e.map(t=>`${t.map(tr).join(",")}\r
`).join("")}`;function vo(e,t){let n=URL.createObjectURL(new Blob([nr(t)],{type:"text/csv"}));Object.assign(document.createElement("a"),{href:n,download:`${e}.csv`}).click(),setTimeout(()=>URL.revokeObjectURL(n),6e4)}function yt(e,t){let[n,o]=String(Number(Number(e).toFixed(t))).split(".");return n.replace(/\B(?=(\d{3})+$)/g,",")+(o?`.${o}`:"")}var y=e=>yt(e,0),E=(e,t,n=`${t}s`)=>`${y(e)} ${e===1?t:n}`;function L(e){if(!(e>=1e5))return yt(e,e<100?1:0);let t=Number(e.toPrecision(3)),n=Math.min(4,Math.floor(Math.log10(t)/3));return yt(t/1e3**n,2)+" KMBT"[n]}function O(e){let t=Math.min(5,Math.floor(Math.log2(Math.max(1,e))/10));return`${yt(e/1024**t,t?1:0)} ${["B","KiB","MiB","GiB","TiB","PiB"][t]}`}function oe(e){
return e<1e3?`${Math.max(0,Math.round(e))} ms`:e<12e4?`${Math.floor(e/1e3)} s`:e<72e5?`${Math.floor(e/6e4)} min`:e<1728e5?`${Math.floor(e/36e5)} h`:`${Math.floor(e/864e5)} days`}var ce=e=>e?Date.now()-e<1e3?"now":`${oe(Date.now()-e)} ago`:"never",Q=e=>Math.abs(e)<=864e13?new Date(e).toISOString():String(e),Pe=e=>Q(e-(new Date(e).getTimezoneOffset()||0)*6e4).replace("T"," ").replace("Z","");var Ge=50;function I({columns:e,rows:t,id:n,empty:o}){let[s,r]=v(0);if(!t.length)return l`<p class="empty">${o}</p>`;let i=Math.ceil(t.length/Ge)-1,a=Math.min(s,i),c=t.slice(a*Ge,(a+1)*Ge);return l`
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
        <span class="dim">${y(a*Ge+1)}–${y(a*Ge+c.length)} of ${y(t.length)}</span>
        <button disabled=${a===0} onClick=${()=>r(a-1)}>Previous</button>
        <button disabled=${a===i} onClick=${()=>r(a+1)}>Next</button>
      </footer>`}`}var Ie=({name:e,rows:t})=>l`<button type="button" onClick=${()=>vo(e,t())}>Export CSV</button>`;function To(e,t){if(/^\.{0,2}$/.test(t))throw new Error(`The console cannot address the role \u201C${t}\u201D.`);return`${e}/permissions/${encodeURIComponent(t)}`}async function or(e){let{namespace_auth:t,destination_auth:n}=(await w(e)).auth_policies,o=(s,r)=>Object.entries(s).map(([i,a])=>({role:i,actions:a,topic:r}));return[...o(t),...Object.keys(n).flatMap(s=>o(n[s],s))]}function ko({base:e,name:t,grant:n,existing:o,onClose:s}){let r=async a=>{let c=n?.role??String(a.get("role")).trim(),d=a.
getAll("action");if(!d.length)throw new Error("Select at least one permission.");let u=n?[]:o.find(m=>m.role===c)?.actions??[];await w(To(e,c),{method:"POST",body:[...new Set([...u,...d])]})},i=a=>l`
    <label class="check"><input type="checkbox" name="action" value=${a} defaultChecked=${n?.actions.includes(a)} />${a}</label>`;return l`
    <${ne} title="Permissions on ${t}" verb=${n?"Save":"Grant"} run=${r} onClose=${s}>
      <${V} label="Role" hint="The subject of the client's token, or the common name of its certificate.">
        <input name="role" defaultValue=${n?.role} readonly=${!!n} required ...${z} />
      <//>
      <div class="checks">${[...new Set(["produce","consume",...n?.actions??[]])].map(i)}</div>
    <//>`}function sr({base:e,name:t,grant:{role:n,actions:o},onClose:s}){return l`
    <${re} title="Revoke permissions" verb="Revoke" name=${n} run=${async()=>{await w(To(e,n),{method:"DELETE"})}} onClose=${s}>
      <p>The role loses ${o.join(", ")} on <bdi>${t}</bdi>. Its producers and consumers are disconnected unless another grant covers them.</p>
    <//>`}function So({namespace:e,topic:t}){let n=`admin/v2/namespaces${X(e)}`,o=x(()=>or(n),[e]),{dialog:s,open:r}=ie(o.reload),i=o.data?.filter(m=>!t||[void 0,t,H(t)].includes(m.topic)),a={base:t?`admin/v2/${R(t)}`:n,name:t?B(t)?.local:e,existing:i?.filter(m=>m.topic===t)},c=m=>{if(m.topic===t)return l`<span class="tag own">this ${t?"topic":"namespace"}</span>`;let f=C(m.topic?"topic":"namespace",{name:m.topic??e,tab:"permissions"});return l`<a href=${f}>${m.topic?l`topic <bdi>${B(m.topic)?.local}</bdi>`:
"namespace"}</a>`},d=(m,f,p)=>l`<button aria-label="${f} ${m.role}" onClick=${()=>r(p,{...a,grant:m})}>${f}</button>`;return l`
    <${N} of=${o} />
    ${i&&l`
      <div class="grants"><${I} columns=${[{title:"Role",cell:m=>l`<bdi>${m.role}</bdi>`},{title:"Permissions",cell:m=>m.actions.join(", ")},{title:"Granted on",cell:c},{title:"Actions",kind:"actions",cell:m=>m.topic===t&&l`${d(m,"Revoke",sr)}${d(m,"Edit",ko)}`}]} rows=${i} empty="No permissions are granted." /></div>
      <footer>
        <span class="dim">Super users and the tenant's admins need no grant. Grants apply only if authorization is enabled.</span>
        <button class="primary" onClick=${()=>r(ko,a)}>Grant…</button>
      </footer>`}
    ${s}`}var xo=({namespace:e})=>l`<${So} namespace=${e} />`;function Eo({topic:e}){let t=B(e);return l`<${So} namespace="${t?.tenant}/${t?.namespace}" topic=${e} />`}var fe={example:"a duration such as 15 min, 12 h or 7 d",units:[["d",864e5,/^d(ays?)?$/],["h",36e5,/^h(ours?)?$/],["min",6e4,/^m(in(ute)?s?)?$/],["s",1e3,/^s(ec(ond)?s?)?$/],["ms",1,/^ms$/]]},Ae={example:"a size such as 512 KiB, 100 MiB or 10 GiB",units:[["TiB",2**40,/^t(i?b)?$/],["GiB",2**30,/^g(i?b)?$/],["MiB",2**20,/^m(i?b)?$/],["KiB",2**10,/^k(i?b)?$/],["B",1,/^(b|bytes?)$/]]},Te={example:"a whole number",units:[["",1,/^$/]]};function en(e,{units:t}){let[n,o]=e&&t.find(([,s])=>e>=s&&e*2%s===
0)||["",1];return`${String(e/o).replace(/\B(?=(\d{3})+$)/g,",")} ${n}`.trim()}function vt(e,t,n=1){let o=e.trim().toLowerCase();if(o==="0")return 0;let s=0,r=o.replace(/((?:[1-9]\d{0,2}(?:,\d{3})+|\d+)(?:\.\d+)?)\s*([a-z]*)\s*/gy,(i,a,c)=>{let d=t.units.find(([,,u])=>u.test(c))?.[1]??NaN;return s+=s&&t!==fe?NaN:Number(a.replaceAll(",",""))*d,""});if(!o||r||Number.isNaN(s)||t===Te&&s%1)throw new Error(`\u201C${e}\u201D is not ${t.example}.`);if(s=Math.round(s),!Number.isSafeInteger(s))throw new Error(
`\u201C${e}\u201D is too large.`);if(s%n)throw new Error(`\u201C${e}\u201D is not a multiple of ${en(n,t)}.`);return s/n}var[on,Oo,rr]=[1e3,6e4,2**20],[kt,No,Mo,tn]=[["unlimited",-1],["unlimited",0],["unlimited",-1,0],["never",0]],Tt=(e,t)=>({label:e,key:t,choices:[[!0,"enabled"],[!1,"disabled"]]}),Po=(e,t)=>[{label:"Messages",key:e,scale:Te,off:Mo},{label:"Bytes",key:t,scale:Ae,off:Mo}],nn=(e,t,n,o=n)=>({title:e,about:t,namespace:[n,o],topic:[n,n],isPerRegion:!0,fields:[...Po("dispatchThrottlingRateInMsg","dispatchThrottlingRateInByte"),{label:"Period",key:"ratePeriodInSecond",scale:fe,step:on}]}),Co=(e,t,n)=>({title:e,
about:"Applies to the slowest subscription. It must be below the retention limit.",namespace:["backlogQuota","backlog_quota_map"],topic:["backlogQuota","backLogQuotaMap"],quota:t,deletesData:!0,fields:[n,{label:"When exceeded",key:"policy",choices:[["producer_request_hold","block producers"],["producer_exception","reject producers"],["consumer_backlog_eviction","drop the oldest messages"]]}],toBody:o=>({policy:o.policy,[String(n.key)]:o[String(n.key)]})}),qe=(e,t,n,o)=>({title:e,about:t,namespace:n,
topic:o,fields:[{label:"Maximum",scale:Te,off:No}]}),ir=["BACKWARD","FORWARD","FULL"].flatMap(e=>[e,`${e}_TRANSITIVE`]),sn={Storage:[{title:"Retention",about:"Keeps acknowledged messages up to both limits. Set both to 0 to keep none.",namespace:["retention","retention_policies"],topic:["retention","retentionPolicies"],deletesData:!0,fields:[{label:"Time",key:"retentionTimeInMinutes",scale:fe,step:Oo,off:kt},{label:"Size",key:"retentionSizeInMB",scale:Ae,step:rr,off:kt}]},{title:"Message TTL",about:"\
Unacknowledged messages expire after this time.",namespace:["messageTTL","message_ttl_in_seconds"],topic:["messageTTL","messageTTLInSeconds"],deletesData:!0,fields:[{label:"Expire after",scale:fe,step:on,off:tn}]},Co("Backlog size quota","destination_storage",{label:"Size",key:"limitSize",scale:Ae,off:kt}),Co("Backlog age quota","message_age",{label:"Age",key:"limitTime",scale:fe,step:on,off:kt}),{title:"Deduplication",about:"A message that its producer resends is stored once.",namespace:["dedup\
lication","deduplicationEnabled"],topic:["deduplicationEnabled","deduplicationEnabled"],fields:[Tt("State")]},{title:"Compaction threshold",about:"A topic is compacted when it has grown by this size.",namespace:["compactionThreshold","compaction_threshold"],topic:["compactionThreshold","compactionThreshold"],fields:[{label:"Size",scale:Ae,off:tn}]},{title:"Subscription expiry",about:"A subscription without consumers is deleted, with its backlog, after this time.",namespace:["subscriptionExpirati\
onTime","subscription_expiration_time_minutes"],topic:["subscriptionExpirationTime","subscriptionExpirationTimeInMinutes"],deletesData:!0,fields:[{label:"Expire after",scale:fe,step:Oo,off:tn}]}],Rates:[{title:"Publish rate",about:"Per second, for each topic or partition.",namespace:["publishRate","publishMaxMessageRate"],topic:["publishRate","publishRate"],isPerRegion:!0,fields:Po("publishThrottlingRateInMsg","publishThrottlingRateInByte")},nn("Dispatch rate","Delivery from each topic or partit\
ion to all consumers.","dispatchRate","topicDispatchRate"),nn("Subscription dispatch rate","Delivery to each subscription.","subscriptionDispatchRate"),nn("Replication rate","Replication to each other region.","replicatorDispatchRate")],Limits:[qe("Topics","Per namespace.",["maxTopicsPerNamespace","max_topics_per_namespace"]),qe("Producers","Per topic or partition.",["maxProducersPerTopic","max_producers_per_topic"],["maxProducers","maxProducerPerTopic"]),qe("Consumers","Per topic or partition.",
["maxConsumersPerTopic","max_consumers_per_topic"],["maxConsumers","maxConsumerPerTopic"]),qe("Subscriptions","Per topic.",["maxSubscriptionsPerTopic","max_subscriptions_per_topic"],["maxSubscriptionsPerTopic","maxSubscriptionsPerTopic"]),qe("Unacknowledged messages","Per consumer of a shared subscription. Delivery pauses at this limit.",["maxUnackedMessagesPerConsumer","max_unacked_messages_per_consumer"],["maxUnackedMessagesOnConsumer","maxUnackedMessagesOnConsumer"]),{title:"Message size",about:"\
Larger messages are rejected. The region's limit always applies.",topic:["maxMessageSize","maxMessageSize"],fields:[{label:"Maximum",scale:Ae,off:No}]}],"Schemas and automatic creation":[{title:"Schema compatibility",about:"The check that a new schema version must pass.",namespace:["schemaCompatibilityStrategy","schema_compatibility_strategy"],topic:["schemaCompatibilityStrategy","schemaCompatibilityStrategy"],method:"PUT",unset:"UNDEFINED",fields:[{label:"Strategy",choices:[...ir,"ALWAYS_COMPAT\
IBLE","ALWAYS_INCOMPATIBLE"].map(e=>[e,e])}]},{title:"Schema enforcement",about:"A topic that has a schema rejects producers without one.",namespace:["schemaValidationEnforced","schema_validation_enforced"],topic:["schemaValidationEnforced","schemaValidationEnforced"],unset:!1,fields:[Tt("State")]},{title:"Automatic topic creation",about:"The first producer or consumer creates its topic.",namespace:["autoTopicCreation","autoTopicCreationOverride"],fields:[Tt("State","allowAutoTopicCreation"),{label:"\
Partitions",key:"defaultNumPartitions",scale:Te,off:["none",0]}],toBody:({allowAutoTopicCreation:e,defaultNumPartitions:t})=>({allowAutoTopicCreation:e,...t?{topicType:"partitioned",defaultNumPartitions:t}:{topicType:"non-partitioned"}})},{title:"Automatic subscription creation",about:"The first consumer creates its subscription.",namespace:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],topic:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],fields:[Tt("State","all\
owAutoSubscriptionCreation")]}]};function rn({key:e,choices:t,scale:n=Te,step:o=1,off:s},r){let i=e?r?.[e]:r;return t?t.find(([a])=>a===i)?.[1]??String(i):s&&(!(i>=0)||s.includes(i))?s[0]:en(i*o,n)}function ar({label:e,choices:t,scale:n=Te,step:o,off:s},r){if(t)return t.find(([,i])=>i===r)?.[0];if(s&&[s[0],"-1"].includes(r.trim().toLowerCase()))return s[1];try{return vt(r,n,o)}catch(i){throw new Error(`${e}: ${i.message}`,{cause:i})}}function Io({fields:e,toBody:t=s=>s},n,o){let s=e.map((r,i)=>[
r.key,ar(r,n[i])]);return t(e[0].key?{...o,...Object.fromEntries(s)}:s[0][1])}var Ao=Object.values(sn).flat(),cr={TOPIC:"topic",NAMESPACE:"namespace",BROKER:"region"},Ro=(e,t,{quota:n})=>`${e}/${t}${n?`?backlogQuotaType=${n}`:""}`;async function lr(e,t,n){let o=`admin/v2/namespaces${X(e)}`,s=await w(o),r=Ao.map(async i=>{if(!i.namespace)return[];let{quota:a,isPerRegion:c,unset:d,namespace:[u,m]}=i,f=a||c?s[m]?.[a??t]:s[m],p=f!=null&&f!==d;if(!p&&!n.has(i)){let g=await w(`${o}/${a?"backlogQuotaMap":u}?applied=true`);n.set(i,a?g[a]:g)}let h=i.method??(u==="compactionThresho\
ld"?"PUT":"POST"),$=p?f:n.get(i);return[{policy:i,path:Ro(o,u,i),method:h,value:$,source:p?"namespace":"region"}]});return(await Promise.all(r)).flat()}async function ur(e){let[t,n]=[`admin/v2/${R(e)}`,B(e)],[o,s,r]=await Promise.all([w(`${t}/policies?applied=true`),w(`${t}/backlogQuotaMap`),w(`admin/v2/namespaces${X(`${n?.tenant}/${n?.namespace}`)}/backlogQuotaMap`)]);return Ao.flatMap(i=>{if(!i.topic)return[];let{quota:a,method:c="POST",topic:[d,u]}=i,{value:m,source:f}=o[u],p={policy:i,path:Ro(
t,d,i),method:c,value:m,source:cr[f]};return a?[{...p,value:m[a],source:s[a]?"topic":r[a]?"namespace":"region"}]:[p]})}function pr(e,t){let{label:n,choices:o,scale:s,off:r}=e,i=rn(e,t);return l`
    <${V} label=${n} hint=${s&&`Enter ${s.example}${r?`, or \u201C${r[0]}\u201D`:""}.`}>
      ${o?l`<select name="field">${o.map(([,a])=>l`<option defaultSelected=${a===i}>${a}</option>`)}</select>`:l`<input name="field" defaultValue=${i} required ...${z} />`}
    <//>`}var Lo=({deletesData:e})=>e&&l`<${T} tone="warn">The change applies immediately. A lower limit can delete stored messages.<//>`;function dr({row:{policy:e,path:t,method:n,value:o},name:s,onClose:r}){let i=async a=>{await w(t,{method:n,body:Io(e,a.getAll("field").map(String),o)})};return l`
    <${ne} title="${e.title} of ${s}" verb="Save" run=${i} onClose=${r}>
      <p>${e.about}</p>
      ${e.fields.map(a=>pr(a,o))}
      ${Lo(e)}
    <//>`}function mr({row:{policy:e,path:t,source:n},name:o,onClose:s}){return l`
    <${ne} title="Reset policy" verb="Reset" isDangerous run=${async()=>{await w(t,{method:"DELETE"})}} onClose=${s}>
      <p>This removes <strong>${e.title}</strong> from <bdi>${o}</bdi>, which then inherits the value of
        ${n==="topic"?" its namespace or region":" the region"}.</p>
      ${Lo(e)}
    <//>`}var fr=({policy:{fields:e},value:t})=>e.map(n=>l`<div>${e.length>1&&l`<span class="dim">${n.label}: </span>`}${rn(n,t)}</div>`);function Bo({level:e,name:t,load:n}){let o=x(n,[t]),{dialog:s,open:r}=ie(o.reload),i=(d,u,m)=>l`<button aria-label="${u} ${d.policy.title}" onClick=${()=>r(m,{row:d,name:t})}>${u}</button>`,a=d=>[{title:d,cell:({policy:u})=>l`<strong>${u.title}</strong><p class="dim extra">${u.about}</p>`},{title:"Value",cell:fr},{title:"Source",cell:({source:u})=>u===e?l`<span class="tag own">this ${e}</span>`:
l`<span class="dim">${u==="region"?"region default":u}</span>`},{title:"Actions",kind:"actions",cell:u=>l`${u.source===e&&i(u,"Reset",mr)}${i(u,"Edit",dr)}`}],c=([d,u])=>l`<${I} columns=${a(d)} rows=${o.data?.filter(m=>u.includes(m.policy))} />`;return l`
    <${N} of=${o} />
    ${o.data&&l`<div class="policies">${Object.entries(sn).map(c)}</div>`}
    ${s}`}function Do({caller:e,namespace:t}){let n=j(new Map).current;return l`<${Bo} level="namespace" name=${t} load=${()=>lr(t,e.region,n)} />`}var Uo=({topic:e})=>l`<${Bo} level="topic" name=${B(H(e))?.local} load=${()=>ur(e)} />`;var jo=50,Vo=new Map([["","All, by name"],["favourites","Favourites"],["backlog","Largest backlog"],["rateIn","Most published"],["rateOut","Most delivered"],["stored","Most stored"]]),Fo=["backlog","rateIn","rateOut","producers","consumers","subscriptions","stored"];function an(e){let t=`favourites.${e.role??""}`,n=()=>xe.get(t).split(`
`).filter(B),[o,s]=v(n),r=a=>{let c=n().filter(d=>d!==a);xe.set(t,(o.includes(a)?c:[...c,a].sort()).join(`
`)),s(n())};return{names:o,star:a=>l`<button class="star" aria-label="Favourite ${a}" aria-pressed=${o.includes(a)}
    onClick=${()=>r(a)}>${o.includes(a)?"\u2605":"\u2606"}</button>`}}var Re=e=>t=>t.sum?e(t.sum):l`<span class="dim" title="Not loaded">–</span>`,hr=e=>[{title:"Topic",kind:"wide",cell:t=>l`${e(t.name)}${Ce(t.name)}
      ${t.partitions?l` <span class="tag">${E(t.partitions,"partition")}</span>`:null}
      ${t.sum?.held?l` ${M("warn","producers wait")}`:null}`},{title:"Backlog",kind:"number",cell:Re(t=>l`<span class=${t.backlog?"strong":"dim"}>${y(t.backlog)}</span>`)},{title:"Slowest subscription",kind:"extra name",cell:t=>t.sum?.slowest?.[1]},{title:"In/s",kind:"number",cell:Re(t=>L(t.rateIn))},{title:"Out/s",kind:"number extra",cell:Re(t=>L(t.rateOut))},{title:"Producers",kind:"number extra",cell:Re(t=>y(t.producers))},{title:"Consumers",kind:"number extra",cell:Re(t=>y(t.consumers))},{title:"\
Stored",kind:"number extra",cell:Re(t=>O(t.stored))}];async function $r(e,t){let{sums:n,...o}=await Yt(e,t.map(s=>s.name));return{...o,rows:t.map(s=>({...s,sum:n.get(s.name)}))}}async function gr(e,t,n){let{answers:o,gaps:s}=await me(e,String(new URLSearchParams({rank:t,search:n,limit:`${jo}`})));return{gaps:s,topicCount:[...o.values()][0].topicCount,rows:await ht(e,o,t,jo)}}function _r(){let e=de(t=>location.hash=C("topic",{name:String(t.get("name")).trim()}));return l`
    <${W} title="Topics" />
    <${T} tone="idle">Your role administers no tenant and has no right on a whole namespace. Open a topic that it was granted by its name.<//>
    <form class="tools" onSubmit=${e}>
      <input name="name" aria-label="Topic" placeholder="tenant/namespace/topic" required /><button class="primary">Open</button>
    </form>`}function cn({caller:e,scope:t,query:n,isTab:o}){let[s,r]=[n.get("search")??"",n.get("after")??""],i=Vo.has(n.get("order")??"")?n.get("order")??"":"",a=an(e),c=j(new Map).current,d=`${ee}/topics${X(t)}?${new URLSearchParams({search:s,after:r})}`,u=x(async()=>i?null:w(d),[d,i]),m=a.names.filter(D=>D.includes(t&&`//${t}/`)&&D.toLowerCase().includes(s.trim().toLowerCase())),f=i==="favourites"?m.map(D=>({name:D})):u.data?.topics,h=x(async()=>f?$r(t,f):i?gr(t,i,s):void 0,[t,i,s,f],ae),$=h.
data?.rows,g=()=>{let D=u.data.topics.at(-1).name;c.set(D,r),_e({after:D})},b=()=>[["topic",...Fo],...($??[]).map(D=>[D.name,...Fo.map(Se=>D.sum?.[Se])])],_=i==="favourites"?"No favourites: press the star beside a topic.":i?"No loaded topic has any.":"There is no topic yet.",k=l`
    <${Ne} label="Search topics" value=${s} />
    <select aria-label="Show" value=${i} onChange=${P(D=>_e({order:D,after:""}))}>
      ${[...Vo].map(([D,Se])=>l`<option value=${D}>${Se}</option>`)}
    </select>
    <${Ie} name="topics" rows=${b} />`,S=l`<${N} of=${{...h,error:u.error??h.error}} />`,he=l`
    ${$&&l`<${I} columns=${hr(a.star)} rows=${$} id=${D=>D.name}
      empty=${s?l`No topic matches “<bdi>${s}</bdi>”.`:_} />`}
    <footer>
      <span class="dim">Backlogs count entries. Rates are one-minute averages. A dash means that the topic is not loaded.</span>
      ${!i&&l`
        <button disabled=${!r} onClick=${()=>_e({after:c.get(r)??""})}>${!r||c.has(r)?"Previous":"First"}</button>
        <button disabled=${!u.data?.hasMore} onClick=${g}>Next</button>`}
    </footer>`;return o?l`<header><div class="tools">${k}</div></header>${S}${he}`:l`
    <${W} title="Topics" about=${h.data?E(h.data.topicCount,"topic"):"\xA0"}>
      ${k}
      <${wt} caller=${e} scope=${t} />
      <${bt} caller=${e} scope=${t} />
    <//>
    ${S}
    <section class="panel" hidden=${!$&&!r}>${he}</section>`}var Ho=e=>e.scope===void 0?l`<${_r} />`:l`<${cn} ...${e} />`;var br=({caller:e,namespace:t,query:n})=>l`<${cn} caller=${e} scope=${t} query=${n} isTab />`,wr=[{tab:"",title:"Topics",Tab:br},{tab:"policies",title:"Policies",Tab:Do,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:xo,adminOnly:!0}];function Wo({caller:e,query:t}){let n=t.get("name")??"";if(!/^[^/]*[^/.][^/]*\/[^/]*[^/.][^/]*$/.test(n))return l`<${T} tone="bad">“${n}” is not a namespace name: use tenant/namespace.<//>`;let[o]=n.split("/"),s=e.isOperator||e.tenants.includes(o),r=wr.
filter(c=>s||!c.adminOnly),i=r.find(c=>c.tab===t.get("tab"))??r[0],a=s?l`<a href=${C("tenant",{name:o})}>${o}</a>`:o;return l`
    <${W} title=${n} about=${l`Namespace of tenant ${a}`}>
      <${bt} caller=${e} scope=${n} />
    <//>
    <section class="panel">
      <${gt} label="Namespace sections" view="namespace" name=${n} tabs=${r} shown=${i.tab} />
      <${i.Tab} caller=${e} namespace=${n} query=${t} />
    </section>`}var ln=(e,t)=>e?.limit?_t(e.usage,e.limit,`${t(e.usage)} of ${t(e.limit)}`):"",yr=[{title:"Node",cell:e=>l`<strong>${e.id}</strong> <span class="dim extra">${e.httpUrl.replace(/^\w+:\/\//,"")}</span> ${e.zone&&l`<span class="tag">${e.zone}</span>`}`},{title:"State",cell:e=>e.up?e.draining?M("warn","draining"):M("good","up"):M("bad","down")},{title:"Metadata",kind:"extra",cell:e=>e.metadata==="none"?"":e.metadata},{title:"Disk",cell:e=>ln(e.health?.disk,O)},{title:"Memory",kind:"extra",cell:e=>ln(
e.health?.memory,O)},{title:"Cores",kind:"extra",cell:e=>ln(e.health?.cpu,L)},{title:"Bundles",kind:"number extra",cell:e=>y(e.bundles)},{title:"Topics",kind:"number extra",cell:e=>e.health&&y(e.health.topics)},{title:"Connections",kind:"number extra",cell:e=>e.health&&y(e.health.connections)},{title:"Version",kind:"extra",cell:e=>e.health?.version}],vr=[["underReplicated","warn","Ledgers with too few copies"],["entriesBelowAckQuorum","bad","Entries with fewer copies than the ack quorum"],["with\
outCopies","bad","Ledgers with entries that no node has"],["inLimbo","warn","Ledgers of which a node may lack entries"],["failedRepairs","warn","Repairs that failed since the nodes started"],["repaired","good","Ledgers repaired since the nodes started"]];function zo(){let e=x($t,[],te),{rows:t,ledgers:n}=e.data??{},o=[{title:"In the region",kind:"wide",cell:([,,s])=>s},{title:"Count",kind:"number",cell:([s,r])=>n?.(s)?M(r,y(n(s))):"0"}];return l`
    <${W} title="Nodes" about=${t&&`${t.filter(s=>s.up).length} of ${E(t.length,"node")} up`} />
    <${N} of=${e} />
    ${t&&l`
      <${J} title="Nodes and disks"><${I} columns=${yr} rows=${t} /><//>
      <${J} title="Ledgers">
        <${I} columns=${o} rows=${vr} />
        <footer><span class="dim">Each topic lists its own ledgers, and the nodes that hold them.</span></footer>
      <//>`}`}var un={rateIn:"messagesIn",rateOut:"messagesOut",throughputIn:"bytesIn",throughputOut:"bytesOut"},Go=Object.keys(un);function kr(e,t){let n=Go.map(o=>{let s=t?e.total[un[o]]-t.total[un[o]]:-1,r=t?(e.takenAt-t.takenAt)/1e3:0;return[o,s>=0&&r>0?s/r:e.total[o]]});return Object.fromEntries(n)}var St=class{samples=[];#e=new Map;add(t,n){let o={at:t,backlog:0,rateIn:0,rateOut:0,throughputIn:0,throughputOut:0};for(let[s,r]of n){let i=this.#e.get(s),a=i?.figures.takenAt===r.takenAt?i.rates:kr(r,i?.figures);
this.#e.set(s,{figures:r,rates:a}),Go.forEach(c=>o[c]+=a[c]),o.backlog+=r.total.backlog}return this.samples=[...this.samples.filter(s=>t-s.at<=3e5),o],o}};var Tr=3e4;function Sr(e,t){let n=t**Math.floor(Math.log(Math.max(1,e))/Math.log(t)),o=n*10**Math.floor(Math.log10(Math.max(1,e/n)));return([1,2,5].find(s=>s*o>=e)??10)*o}function xt({title:e,samples:t,lines:n,format:o}){let s=t[t.length-1],r=Math.max(Tr,s.at-t[0].at),i=Sr(1.05*Math.max(...t.flatMap(d=>n.map(([u])=>d[u]))),o===O?1024:1e3),a=d=>100-100*(s.at-d.at)/r,c=n.map(([d],u)=>{let m=p=>100-100*p[d]/i,f=t.map(p=>`${a(p)},${m(p)}`).join(" ");return l`<g class="line-${u}">
      <polygon points="${a(t[0])},100 ${f} 100,100" /><polyline points=${f} />
      <polyline class="now" points="100,${m(s)} 100,${m(s)}" />
    </g>`});return l`
    <section class="panel chart" aria-label=${e}>
      <h2>${e}</h2>
      <div class="legend">
        ${n.map(([d,u],m)=>l`<span class="line-${m}"><strong>${o(s[d])}</strong> ${u}</span>`)}
      </div>
      <div class="plot">
        <span class="dim">${o(i)}</span>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true"><path d="M0,0H100M0,50H100M0,100H100" />${c}</svg>
      </div>
      <div class="axis dim"><span>${oe(r)} ago</span><span>now</span></div>
    </section>`}var xr=92,Je=e=>e.isWell?e.connection.isUp?"good":"idle":"bad",pn=({lag:e})=>e.messages?`${E(e.messages,"message")}, ${oe(e.ageMs)}`:"nothing";function Et({own:e,links:t}){let n=r=>100*(r+.5)/t.length,o=(r,i)=>({left:`${r}%`,top:`${i}%`}),s=t.map((r,i)=>{let a=r.connection.isUp?r.isWell?"connected":"not moving":r.isWell?"not used":"cut off";return l`
      <div class="label" style=${o(t.length>1?56:50,n(i))}>
        <strong>${r.lag.messages?pn(r):"no lag"}</strong>
        <span class="dim">→ ${L(r.rateTo)}/s  ← ${L(r.rateFrom)}/s</span>
      </div>
      <div class="place ${Je(r)}" style=${o(86,n(i))}>
        <strong>${r.name}</strong><span class="state ${Je(r)}">${a}</span>
      </div>`});return l`
    <div class="map" role="group" aria-label="Map of regions">
      <div style=${{height:`${Math.max(1,t.length)*xr}px`}}>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          ${t.map((r,i)=>l`<path class=${Je(r)} d="M14,50 H20 C32,50 28,${n(i)} 42,${n(i)} H86" />`)}
        </svg>
        <div class="place own" style=${o(t.length?14:50,50)}><strong>${e}</strong><span class="dim">this region</span></div>
        ${s}
      </div>
    </div>`}var qo=8,Er=.9,Jo=new Map,Or=[{title:"Topic",kind:"wide",cell:e=>Ce(e.name)},{title:"Slowest subscription",kind:"extra name",cell:e=>e.sum?.slowest?.[1]},{title:"Consumers",kind:"number extra",cell:e=>y(e.sum?.consumers??0)},{title:"Backlog",kind:"number",cell:e=>y(e.sum?.backlog??0)}];async function Mr(e){let{answers:t,gaps:n}=await me(e,`rank=backlog&limit=${qo}`),[o,s]=[[...t.values()],Jo.get(e)??new St];return Jo.set(e,s),s.add(Date.now(),t),{gaps:n,samples:s.samples,topicCount:o[0].topicCount,
total:o.map(r=>r.total).reduce(Me),throttled:[...new Set(o.flatMap(r=>r.throttled))],slowest:await ht(e,t,"backlog",qo)}}function Cr({total:e,throttled:t},n,o){let s=[];for(let{id:c,up:d,health:u}of o?.rows??[]){let m=u?.disk?u.disk.usage/u.disk.limit:0;d||s.push(["bad",`Node ${c} is down.`,"nodes"]),m>=Er&&s.push(["warn",`The disk of node ${c} is ${y(m*100)} % full.`,"nodes"])}let[r,i]=[o?.ledgers("withoutCopies"),o?.ledgers("underReplicated")];r&&s.push(["bad",`${E(r,"ledger")} with entries th\
at no node has.`,"nodes"]),i&&s.push(["warn",`${E(i,"ledger")} with too few copies.`,"nodes"]);for(let c of n?.links??[])c.isWell||s.push(["bad",`Region ${c.name}: ${c.state}.`,"regions"]);e.held&&s.push(["warn",`Producers of ${E(e.held,"topic")} wait for their receipts.`,"topics"]);let a=`${t.slice(0,5).join(", ")}${t.length>5?", \u2026":""}`;return a&&s.push(["warn",`A limit bites ${E(t.length,"tenant")}: ${a}.`,"tenants"]),s}function Qo({caller:e,scope:t}){let n=x(()=>Mr(t),[t],ae),o=x(async()=>t.
includes("/")?null:We(t),[t],te),s=x(async()=>t?null:$t(),[t],te);if(!n.data)return l`<${W} title="Overview" /><${N} of=${n} />`;let{samples:r,total:i,topicCount:a,slowest:c,gaps:d}=n.data,u=Cr(n.data,o.data,s.data),m=[n,o,s].every(p=>p.data!==void 0&&!p.error)&&!d.length,f=s.data?.rows.filter(p=>p.up).length;return l`
    <${W} title="Overview" about="${t&&`${t} in `}${t?"region":"Region"} ${e.region}, Meridian ${e.version}">
      ${m&&!u.length&&M("good","Nothing needs attention")}
    <//>
    <${N} of=${{...n,error:n.error??o.error??s.error}} />
    ${u.map(([p,h,$])=>l`<${T} tone=${p}>${h} <a href=${C($)}>See ${$}</a><//>`)}
    <div class="tiles">
      <${U} label="Topics" value=${y(a)} about="${y(i.loaded)} loaded" />
      <${U} label="Producers" value=${y(i.producers)} />
      <${U} label="Consumers" value=${y(i.consumers)} about=${E(i.subscriptions,"subscription")} />
      <${U} label="Stored" value=${O(i.stored)} about="in loaded topics" />
      ${s.data&&l`<${U} label="Nodes up" value="${f} of ${s.data.rows.length}" />`}
      ${o.data?.links.length?l`<${U} label="Only here" value=${y(o.data.onlyHere.messages)} about="not replicated yet" />`:null}
    </div>
    <div class="columns three">
      <${xt} title="Messages a second" samples=${r} format=${L} lines=${[["rateIn","in"],["rateOut","out"]]} />
      <${xt} title="Bytes a second" samples=${r} format=${O} lines=${[["throughputIn","in"],["throughputOut","out"]]} />
      <${xt} title="Backlog" samples=${r} format=${L} lines=${[["backlog","entries"]]} />
    </div>
    <div class="columns">
      <${J} title="Largest backlogs" tools=${l`<a href=${C("topics",{order:"backlog"})}>More</a>`}>
        <${I} columns=${Or} rows=${c} id=${p=>p.name} empty="No loaded topic has a backlog." />
      <//>
      ${o.data?.links.length?l`
        <${J} title="Regions" tools=${l`<a href=${C("regions")}>More</a>`}>
          <${Et} own=${e.region} links=${o.data.links} />
        <//>`:null}
    </div>`}var Yo=({what:e,advice:t})=>`In the way: ${e}. What to do: ${t}.`;function Ko({namespace:{name:e,regions:t,home:n},own:o,onClose:s}){let[r,i]=v(t.find(g=>g!==(n?.home??o))??o),[a,c]=v(!1),d=g=>w("ui/api/switchover",{method:"POST",body:{namespace:e,to:r,redeliver:a,...g}}),u=x(()=>d({dryRun:!0}),[r,a]),m=async()=>{let{outcome:g,obstacle:b,pauseMs:_=0,redelivered:k=0}=await d({dryRun:!1});if(b)throw new Error(`${e} stays where it is. ${Yo(b)}`);if(g==="there")return`${e} was at home in ${r} alread\
y.`;let S=k?` ${E(k,"message")} will be delivered again.`:"";return`${e} is at home in ${r} now. Nobody was served for ${oe(_)}.${S}`},{outcome:f,steps:p=[],obstacle:h,obstacles:$=h?[h]:[]}=u.data??{};return l`
    <${re} title="Switch over ${e}" verb="Switch over" name=${e} isReady=${f==="would"} run=${m} onClose=${s}>
      <label>New home
        <select value=${r} onChange=${P(i)}>${t.map(g=>l`<option value=${g}>${g}</option>`)}</select>
      </label>
      <label class="check"><input type="checkbox" checked=${a} onChange=${()=>c(!a)} />
        Leave although messages are not acknowledged; they come again (--redeliver)</label>
      <section class="plan" aria-label="Dry run">
        <header><h3>Dry run: nothing is changed yet</h3><button type="button" onClick=${u.reload}>Look again</button></header>
        <${N} of=${u} />
        ${f==="there"&&l`<p>It is at home in ${r} already.</p>`}
        <ol>${p.map(g=>l`<li>${g}</li>`)}</ol>
        ${$.map(g=>l`<${T} tone="warn">${Yo(g)}<//>`)}
      </section>
    <//>`}var Nr=[{title:"To region",kind:"strong",cell:e=>e.name},{title:"State",kind:"wide",cell:e=>l`${M(Je(e),e.state)}${e.advice&&l`<p class="dim">${e.advice}</p>`}`},{title:"Lacks",kind:"number extra",cell:pn},{title:"Bytes",kind:"number extra",cell:e=>O(e.lag.bytes)}],Pr=[{title:"Topic",kind:"wide",cell:e=>l`${Ce(e.name)}${e.trouble&&l`<p class="dim">${e.trouble}</p>`}`},{title:"To region",cell:e=>e.region},{title:"Messages",kind:"number",cell:e=>y(e.messages)},{title:"Oldest",kind:"number extra",cell:e=>oe(
e.ageMs)}];function Ir({home:e}){return e?.phase==="leaving"?M("warn",`moving from ${e.home} to ${e.to}`):e?.home??l`<span class="dim">every region</span>`}function Xo({caller:e,scope:t,query:n}){let o=n.get("search")??"",s=x(()=>We(t),[t],ae),r=x(async()=>o?We(t,o):null,[t,o],ae),[i,a]=v(null),c=l`<${W} title="Regions" about="How far others are behind ${e.region}. What ${e.region} lacks of them, their own consoles show." />`;if(!s.data)return l`${c}<${N} of=${s} />`;let{links:d,onlyHere:u,alone:m}=s.
data,{namespaces:f,hasMore:p}=r.data??s.data,h=d.flatMap(_=>_.laggingTopics.map(k=>({...k,region:_.name}))),$=[{title:"Namespace",kind:"wide",cell:_=>_.name},{title:"Regions",kind:"extra",cell:_=>_.regions.join(", ")},{title:"Served by",cell:Ir},{title:"Moved",kind:"extra",cell:({home:_})=>_?.changedMs&&`${ce(_.changedMs)}${_.by?` by ${_.by}`:""}`}],g=_=>l`<button aria-label="Switch over ${_.name}" onClick=${()=>a(_)}>Switch over…</button>`;e.isOperator&&$.push({title:"Actions",kind:"actions",
cell:g});let b=u.messages?`${E(u.messages,"replicated message")} would be lost`:"nothing that is replicated would be lost";return l`
    ${c}<${N} of=${s} />
    ${d.length>0&&l`<${T} tone=${u.messages&&d.some(_=>!_.isWell)?"warn":"idle"}>
      If ${e.region} were gone now, ${b}.${m>0&&` Not counted: ${E(m,"namespace")} without replication.`}<//>`}
    <${J} title="Links">
      <${Et} own=${e.region} links=${d} />
      <${I} columns=${Nr} rows=${d} empty=${l`No other region is known: see <code>meridian admin clusters create</code>.`} />
    <//>
    <${J} title="Replicated namespaces" tools=${l`<${Ne} label="Search namespaces" value=${o} />`}>
      <${I} columns=${$} rows=${f} id=${_=>_.name} empty="None." />
      ${p&&l`<footer><span class="dim">These are the first ${f.length}: search for others.</span></footer>`}
    <//>
    ${h.length>0&&l`<${J} title="Topics that are furthest behind">
      <${I} columns=${Pr} rows=${h.sort((_,k)=>k.messages-_.messages)} />
    <//>`}
    ${i&&l`<${Ko} namespace=${i} own=${e.region} onClose=${()=>a(null)} />`}`}var Zo=["rateIn","rateOut","backlog","stored","producers","consumers"],es=e=>e.value?e.used/e.value:1,dn=({used:e,value:t,unit:n})=>_t(e,t,n.startsWith("bytes")?`${O(e)} of ${O(t)}${n.slice(5)}`:`${y(e)} of ${y(t)} ${n}`);async function mn(e){let{answers:t,gaps:n}=await me(e,"tenants"),o=[...Oe([...t.values()].map(s=>s.tenants))].map(([s,r])=>{let i=r.map(c=>c.throttling),a=i.flatMap(c=>c.throttles);return{name:s,topicCount:r[0].topicCount,total:r.map(c=>c.total).reduce(Me),isSuspended:i[0].suspended,
quotas:po(i).sort((c,d)=>es(d)-es(c)),biting:[...new Set(a.filter(c=>c.active).map(c=>c.limit))]}});return{gaps:n,rows:o.sort((s,r)=>r.biting.length-s.biting.length||ft(s,r))}}function fn({isSuspended:e,biting:t,quotas:n}){return e?M("bad","suspended"):t.length?M("warn",`${t.join(", ")} bites`):n.some(o=>o.near)?M("warn","near a quota"):M("good","not limited")}var Ar=[{title:"Tenant",kind:"wide",cell:e=>l`<a class="name" href=${C("tenant",{name:e.name})}>${e.name}</a>`},{title:"State",cell:fn},{
title:"Fullest quota",kind:"extra",cell:({quotas:e})=>e.length?dn(e[0]):l`<span class="dim">none is set</span>`},{title:"Topics",kind:"number extra",cell:e=>y(e.topicCount)},{title:"In/s",kind:"number",cell:e=>L(e.total.rateIn)},{title:"Out/s",kind:"number extra",cell:e=>L(e.total.rateOut)},{title:"Backlog",kind:"number extra",cell:e=>y(e.total.backlog)},{title:"Stored",kind:"number extra",cell:e=>O(e.total.stored)}];function ts({scope:e,query:t}){let n=t.get("search")??"",o=x(()=>mn(e),[e],te),
s=o.data?.rows.filter(i=>i.name.toLowerCase().includes(n.trim().toLowerCase())),r=()=>[["tenant","topics","bites",...Zo],...(s??[]).map(i=>[i.name,i.topicCount,i.biting.join(" "),...Zo.map(a=>i.total[a])])];return l`
    <${W} title="Tenants" about=${o.data&&`${E(o.data.rows.length,"tenant")}; rates, backlogs and sizes are those of loaded topics`}>
      <${Ne} label="Search tenants" value=${n} /><${Ie} name="tenants" rows=${r} />
    <//>
    <${N} of=${o} />
    ${s&&l`<section class="panel">
      <${I} columns=${Ar} rows=${s} id=${i=>i.name} empty="No tenant matches." />
    </section>`}`}var Rr=[{title:"Quota",cell:e=>e.limit},{title:"Use",kind:"wide",cell:dn}],Lr=[{title:"Limit",kind:"wide",cell:e=>l`<strong>${e.limit}</strong> of ${e.owner}: ${e.value}<p class="dim">${e.remedy}</p>`},{title:"State",cell:e=>e.active?M("warn","bites"):M("idle","over")},{title:"Node",kind:"number extra",cell:e=>e.node},{title:"Began",kind:"extra",cell:e=>ce(e.since)},{title:"Times",kind:"number extra",cell:e=>y(e.times)},{title:"Longest wait",kind:"number extra",cell:e=>oe(e.longestWaitMs)}],Ot=(e,t,n="")=>({
title:e,kind:`number ${n}`,cell:o=>l`<span class="dim extra">${y(o[`msg${t}`])} · </span>${O(o[`bytes${t}`])}`}),Br=[{title:"Namespace",kind:"wide",cell:e=>l`${e.namespace} ${e.deleted&&l`<span class="tag">deleted</span>`}`},Ot("Published","In"),Ot("Delivered","Out","extra"),Ot("From other regions","ReplicatedIn","extra"),Ot("To other regions","ReplicatedOut","extra"),{title:"Stored",kind:"number",cell:e=>O(e.storedBytes)}];function Dr({name:e}){let n=x(()=>w(`admin/v2/tenants/${encodeURIComponent(
e)}/usage`).catch(o=>{if(o instanceof Y&&o.status===404)return null;throw o}),[e],te);return n.data?l`<${J} title="Messages and bytes so far">
    <${I} columns=${Br} rows=${n.data.namespaces} empty="Nothing is counted yet." />
  <//>`:n.error&&l`<${N} of=${n} />`}async function Ur(e){if(!/^[^/]*[^/.][^/]*$/.test(e))throw new Error(`\u201C${e}\u201D is no name of a tenant.`);let t=`admin/v2/tenants/${encodeURIComponent(e)}`,[n,{answers:o},{rows:s,gaps:r}]=await Promise.all([w(t),Ee(`${t}/throttling`),mn(e)]),i=[...o].flatMap(([a,c])=>c.throttles.map(d=>({...d,node:a})));return{record:n,throttles:i,gaps:r,row:s.at(0)}}function jr(e){return Array.isArray(e)?e.join(", ")||"none":typeof e=="object"&&e?Object.entries(e).map(
t=>t.join(" ")).join(", "):String(e)}function ns({caller:e,query:t}){let n=t.get("name")??"",o=x(()=>Ur(n),[n],te),{record:s,throttles:r,row:i}=o.data??{};return l`
    <${W} title=${n} about=${i&&fn(i)}>
      <a class="button" href=${C("topics",{search:`${n}/`})}>Its topics</a>
      <${wt} caller=${e} scope=${n} />
    <//>
    <${N} of=${o} />
    ${i&&l`
      <div class="tiles">
        <${U} label="In" value="${L(i.total.rateIn)}/s" about="${O(i.total.throughputIn)}/s" />
        <${U} label="Out" value="${L(i.total.rateOut)}/s" about="${O(i.total.throughputOut)}/s" />
        <${U} label="Topics" value=${y(i.topicCount)} about="${y(i.total.loaded)} loaded" />
        <${U} label="Producers" value=${y(i.total.producers)} />
        <${U} label="Consumers" value=${y(i.total.consumers)} about="backlog ${y(i.total.backlog)}" />
        <${U} label="Stored" value=${O(i.total.stored)} about="in loaded topics" />
      </div>
      <${J} title="Who bites"><${I} columns=${Lr} rows=${r} empty="No limit has made anybody wait in the last five minutes." /><//>
      <${Dr} name=${n} />
      <div class="columns">
        <${J} title="Quotas"><${I} columns=${Rr} rows=${i.quotas} empty="None is set." /><//>
        <${J} title="Record"><dl>${Object.entries(s).map(([a,c])=>l`<dt>${a}</dt><dd>${jr(c)}</dd>`)}</dl><//>
      </div>`}`}var Vr=100,Fr=1e5,Hr=new Set(["null","boolean","int","long","float","double","bytes","string"]),Wr=new TextDecoder("utf-8",{fatal:!0,ignoreBOM:!0}),Ye=e=>Array.from(e,t=>t.toString(16).padStart(2,"0")).join(""),zr=e=>Number.isSafeInteger(Number(e))?Number(e):String(e),$n=e=>[6,7,8,9].map(t=>Number(e.toPrecision(t))).find(t=>Math.fround(t)===e)??e;function Gr(e,t){let n=BigInt.asIntN(e.length*8,BigInt(`0x0${Ye(e)}`)),o=String(n<0?-n:n).padStart(t+1,"0");return`${n<0?"-":""}${t?`${o.slice(0,-t)}.${o.
slice(-t)}`:o}`}function qr({logicalType:e,scale:t=0},n){return n instanceof Uint8Array?e==="decimal"&&n.length<=64&&t<=200?Gr(n,t):`0x${Ye(n)}`:typeof n!="number"?n:e==="date"?Q(n*864e5).split("T")[0]:e==="timestamp-millis"?Q(n):e==="timestamp-micros"&&n>=0?Q(Math.floor(n/1e3)).replace("Z",`${String(n%1e3).padStart(3,"0")}Z`):Number.isFinite(n)?n:String(n)}function Qe(e,t,n){if(Array.isArray(e))return e.forEach(s=>Qe(s,t,n));if(typeof e!="object"||!e)return;if(e.name){let s=e.namespace??t,r=e.name.
includes(".")||!s?e.name:`${s}.${e.name}`;t=r.slice(0,Math.max(0,r.lastIndexOf("."))),n.set(r,{type:e,space:t})}let o=(e.fields??[]).map(s=>s.type);Qe([e.type,e.items,e.values,...o],t,n)}var hn=class{at=0;values=0;constructor(t,n){this.bytes=t,this.named=n,this.spaces=new Map([...n.values()].map(({type:o,space:s})=>[o,s]))}take(t){if(!(t>=0&&this.at+t<=this.bytes.length))throw new Error("it ends too early");return this.bytes.slice(this.at,this.at+=t)}long(){for(let[t,n]=[0n,0n];n<70n;n+=7n){let[
o]=this.take(1);if(t|=BigInt(o&127)<<n,o<128)return t>>1n^-(t&1n)}throw new Error("a number has no end")}choose(t){let n=Number(this.long());if(!(n in t))throw new Error(`there is no choice ${n}`);return t[n]}blocks(t){let n=[];for(let o=this.long();o!==0n;o=this.long()){o<0&&this.long();for(let s=Math.abs(Number(o));s>0;s--)n.push(t())}return n}read(t,n,o){if(o>Vr||++this.values>Fr)throw new Error("it has more values than are shown");if(Array.isArray(t))return this.read(this.choose(t),n,o+1);if(typeof t!=
"string")return qr(t,this.plain(t,this.spaces.get(t)??n,o+1));if(Hr.has(t))return this.read({type:t},n,o);let s=this.named.get(`${n}.${t}`)??this.named.get(t);if(!s)throw new Error(`the schema has no type ${t}`);return this.read(s.type,n,o)}plain(t,n,o){let s=r=>this.read(r,n,o);switch(t.type){case"null":return null;case"boolean":return this.take(1)[0]!==0;case"int":case"long":return zr(this.long());case"float":return $n(new DataView(this.take(4).buffer).getFloat32(0,!0));case"double":return new DataView(
this.take(8).buffer).getFloat64(0,!0);case"bytes":return this.take(Number(this.long()));case"string":return Wr.decode(this.take(Number(this.long())));case"fixed":return this.take(t.size);case"enum":return this.choose(t.symbols);case"array":return this.blocks(()=>s(t.items));case"map":return Object.fromEntries(this.blocks(()=>[s("string"),s(t.values)]));case"record":case"error":return Object.fromEntries(t.fields.map(r=>[r.name,s(r.type)]));default:return s(t.type)}}},Ke=e=>JSON.parse(e.replace(/("(?:[^"\\]|\\[^])*"?)|\/\/[^\n\r]*|\/\*[^]*?(?:\*\/|$)|^\ufeff|\0/g,
(t,n)=>n??" "));function os(e,t){let n=new Map;Qe(e,"",n);let o=new hn(t,n),s=o.read(e,"",0);if(o.at<t.length)throw new Error("bytes are left over");return s}var ss=864e5,Jr=new TextDecoder("utf-8",{fatal:!0}),Le=(e,t=0)=>Number(e.getBigInt64(t)),gn=e=>Q(Le(e)),_n={BOOLEAN:[1,e=>e.getInt8(0)!==0],INT8:[1,e=>e.getInt8(0)],INT16:[2,e=>e.getInt16(0)],INT32:[4,e=>e.getInt32(0)],INT64:[8,e=>e.getBigInt64(0)],FLOAT:[4,e=>$n(e.getFloat32(0))],DOUBLE:[8,e=>e.getFloat64(0)],DATE:[8,gn],TIME:[8,gn],TIMESTAMP:[8,gn],INSTANT:[12,e=>Q(Le(e)*1e3+e.getInt32(8)/1e6)],LOCAL_DATE:[8,e=>Q(Le(e)*ss).split("T")[0]],LOCAL_TIME:[8,e=>Q(Le(e)/1e6).slice(11,-1)],LOCAL_DATE_TIME:[
16,e=>Q(Le(e)*ss+Le(e,8)/1e6).slice(0,-1)]},rs=Object.keys(_n),bn=e=>Uint8Array.from(atob(e),t=>t.charCodeAt(0));function Mt(e,t){try{let n=new TextDecoder("utf-8",{fatal:!0}).decode(e,{stream:t});if(!/[^\P{Cc}\t\r\n]/u.test(n))return n}catch{}return`0x${Ye(e)}`}function Qr({data:e,properties:t={}},n){let o=(r,i)=>{let a=JSON.parse(e)[r],c=typeof a=="string"?a:JSON.stringify(a);return is({type:t[`${r}.schema.type`]??"NONE",data:c},i)};if(t["kv.encoding.type"]==="SEPARATED")return o("value",n);let s=4+
Math.max(0,new DataView(n.buffer).getInt32(0));return`${o("key",n.slice(4,s))} \u2192 ${o("value",n.slice(s+4))}`}function is(e,t){if(e.type==="NONE"||e.type==="BYTES")return Mt(t);if(e.type==="JSON")return Jr.decode(t);if(e.type==="STRING")return new TextDecoder(e.properties?.__charset,{fatal:!0}).decode(t);if(e.type==="AVRO")return JSON.stringify(os(Ke(e.data),t));if(e.type==="KEY_VALUE")return Qr(e,t);if(!Object.hasOwn(_n,e.type))throw new Error("the console does not support this type");let[n,
o]=_n[e.type];if(t.length!==n)throw new Error(`it has ${t.length} bytes instead of ${n}`);return String(o(new DataView(t.buffer)))}function Xe(e,t){if(e.payload===null)return{text:"",note:"The value is null."};let n=bn(e.payload);if(n.length<e.size)return{text:Mt(n,!0),note:`Showing the first ${O(n.length)} of ${O(e.size)}, undecoded.`};try{return{text:t?is(t,n):Mt(n)}}catch(o){return{text:Mt(n),note:`Cannot decode as ${t?.type}: ${o.message}.`}}}function Be(e){try{return/^\s*[[{]/.test(e)&&!/[\d.]{16}/.
test(e)?JSON.stringify(JSON.parse(e),null,2):e}catch{return e}}var as=e=>new TextDecoder({fffe:"utf-16le",feff:"utf-16be"}[Ye(e.slice(0,2))]).decode(e);var Yr=50,Kr=2e3,Xr=2e4,[Zr,ei]=[50,2e3],[ti,ni]=[10,200],oi=6,Nt=e=>`admin/v2/schemas/${R(e).replace(/^[^/]*\//,"")}`,le=async e=>(await w(`${Nt(e)}/schemas`)).getSchemaResponses,Ze=(e,t,n)=>w(`${ee}/messages/${R(e)}${t?`/${Qt(t)}`:""}?${n}`);function si({key:e,property:t,text:n,from:o=-1/0,until:s=1/0},{publishTime:r,message:i,text:a}){let[c,...d]=t.split("="),u=new Map(Object.entries(i?.properties??{}));return r>=o&&r<=s&&(!e||i?.key===e)&&(!t||(d.length?u.get(c.trim())===d.join("=").trim():u.
has(c)))&&(!n||a.toLowerCase().includes(n.toLowerCase()))}function ri({id:e,publishTime:t,producer:n,schemaVersion:o,sealed:s,messages:r},i,a){let c={id:e,partition:a,publishTime:t,producer:n};if(s)return[{...c,text:"",note:`The value cannot be shown: ${s}.`}];let d=o===null?i.at(-1):i.find(u=>u.version===o);return r.map(u=>({...c,id:u.index===null?e:`${e}:${u.index}`,message:u,schema:d,...Xe(u,d)}))}function cs(e,t){let[[n,o],[s,r]]=[e,t].map(i=>i.split(":").map(Number));return n<s||n===s&&o<r}
var wn=class{buffer=[];hasMore=!0;fetched=0;#e="";#n;constructor(t,n){this.topic=t,this.filter=n}#t(){let t=async(s,r)=>{if(s===void 0)return"";let{ledgerId:i,entryId:a}=await w(`admin/v2/${R(this.topic)}/messageid/${Math.max(0,s)}`);return`${Math.max(0,i)}:${a+r}`},{from:n,until:o}=this.filter;return Promise.all([t(n,-1),t(o&&o+1,0)])}async fetch(t){let[n,o]=this.#n??=await this.#t(),[s,r,{source:i}]=[n||"0:-1",this.#e||o,this.filter],a={newest:r&&`before=${r}`,oldest:`after=${this.#e||s}`}[i],
c=a===void 0?i.slice(3):null,{entries:d,hasMore:u}=await Ze(this.topic,c,`limit=${t}&${a??`skip=${this.fetched}`}`);this.buffer=d,this.fetched+=d.length,this.#e=d.at(-1)?.id??this.#e;let m=i==="newest"?!cs(s,this.#e):o&&!cs(this.#e,o);this.hasMore=u&&d.length>0&&!m}},Ct=class{rows=[];scanned=0;isCancelled=!1;#e;#n;constructor(t,n){this.filter=n,this.#n=t.map(o=>new wn(o,n))}get hasMore(){return this.#n.some(t=>t.hasMore||t.buffer.length>0)}async#t(){let{length:t}=this.#n,n=this.#n.filter(r=>r.hasMore&&
!r.buffer.length),o=async()=>{for(let r;!this.isCancelled&&(r=n.pop());){let i=Math.ceil((r.fetched?ei:Zr)/t);try{await r.fetch(Math.min(ni,Math.max(ti,i)))}catch(a){if(t===1||!(a instanceof Y&&a.status===404))throw a;r.hasMore=!1}}},s=await Promise.allSettled(Array.from({length:Math.min(oi,n.length)},o));for(let r of s)if(r.status==="rejected")throw r.reason}async more(){let t=this.#n,n=this.#e??=await le(t[0].topic),o=this.filter.source==="newest",s=this.rows.length+Yr,r=this.scanned+Math.min(
Xr,Kr*t.length),i=({buffer:[a]})=>a?o?-a.publishTime:a.publishTime:1/0;for(;this.hasMore&&!this.isCancelled&&this.rows.length<s&&this.scanned<r;){await this.#t();let a=t.reduce((m,f)=>i(f)<i(m)?f:m),c=a.buffer.shift();if(!c)break;let d=t.length>1?t.indexOf(a):void 0,u=ri(c,n,d).filter(m=>si(this.filter,m));this.rows.push(...o?u.reverse():u),this.scanned++}}};var ii=["REAL_TOPIC","REAL_SUBSCRIPTION","ORIGIN_MESSAGE_ID","ORIGIN_MESSAGE_IDY_TIME","RECONSUMETIMES","DELAY_TIME"],ai=500,ci=524288;function et(e){let t=e?.properties.REAL_TOPIC;return t===void 0?void 0:B(t.includes("/")?t:`public/default/${t}`)?.full??t}function li(e,t){if(e.sealed)return"encrypted, chunked or damaged";if(e.messages.some(n=>H(et(n)??t)!==H(t)))return"from another topic";if(e.messages.some(n=>n.hasBinaryKey||n.payload===null))return"with an ordering key, a binary key or a nul\
l value"}var ui=({payload:e,key:t,properties:n,eventTime:o})=>({payloadBase64:e,key:t,properties:Object.fromEntries(Object.entries(n).filter(([s])=>!ii.includes(s))),eventTime:o&&Q(o)});async function pi(e,t,n){for(let o=0;o<n.length;){let s=[];for(let a=0;o<n.length&&s.length<ai&&(a+=JSON.stringify(n[o]).length,!(a>ci&&s.length));o++)s.push(ui(n[o]));let i=(await w(`topics/${R(e)}`,{method:"POST",body:{schemaVersion:t,messages:s}})).messagePublishResults.find(a=>a.errorCode);if(i)throw new Error(
`${e} did not take a message: ${i.errorMsg}`)}}function di(e,t,n){let o=t.find(s=>s.version===e.schemaVersion);if(!(!o||o.type==="NONE"))return n.findLast(s=>s.type===o.type&&s.data===o.data)?.version??null}async function ls({topic:e,subscription:t,backlog:n,target:o},s,r){if(/^\.\.?$/.test(t))throw new Error("A browser cannot acknowledge on this subscription: use another.");let[i,a]=await Promise.all([le(e),le(o)]),c=`topics/${R(e)}/subscription/${encodeURIComponent(t)}/ack`;for(let[d,u]=[0,0];d<
n&&r();){let{entries:m}=await Ze(e,t,`whole&skip=${u}&limit=${Math.min(100,n-d)}`);if(!m.length)break;d+=m.length;let f=[];for(let p of m){let h=di(p,i,a),$=li(p,o)??(h===null?"with a schema that the topic does not have":"");$||h===null?(s.left.set($,(s.left.get($)??0)+Math.max(1,p.messages.length)),u++):f.length&&f[f.length-1].version===h?f[f.length-1].entries.push(p):f.push({version:h,entries:[p]})}for(let p of f){let h=p.entries.flatMap($=>$.messages);await pi(o,p.version,h),await w(c,{method:"\
POST",body:{messageIds:p.entries.map($=>$.id)}}),s.moved+=h.length}}}var mi=100,fi=500,ds=new TextEncoder,hi=new Map([["date",86400000000000n],["timestamp-millis",1000000n],["timestamp-micros",1000n]]);function ms(e){let t=new Map;Qe(e,"",t);let n=new Map([...t.values()].map(({type:o,space:s})=>[o,s]));return function o(s,r){return typeof s=="string"?t.get(`${r}.${s}`)??t.get(s)??{type:{type:s},space:r}:typeof s.type=="object"?o(s.type,r):{type:s,space:n.get(s)??r}}}function tt(e){let t=[],n=BigInt(e)<<1n^BigInt(e)>>63n;for(;n>0x7fn;n>>=7n)t.push(Number(n&0x7fn)|
128);return[...t,Number(n)]}var yn=e=>[tt(e.length),e],us=e=>e.length?[tt(e.length),e,0]:0,ps=e=>typeof e=="object"&&e!==null&&!Array.isArray(e);function $i({logicalType:e},t){if(Number.isSafeInteger(t)||typeof t=="string"&&/^-?\d+$/.test(t))return BigInt(t);let n=hi.get(e),o=typeof t=="string"&&/^\d{4}-\d\d-\d\d/.test(t)?Date.parse(t):NaN;if(!n||Number.isNaN(o))return;let s=/\.\d{3}(\d{1,3})/.exec(t)?.[1].padEnd(3,"0")??0;return(BigInt(o)*1000000n+BigInt(s)*1000n)/n}function gi({logicalType:e,scale:t=0,
size:n},o){let s=/^0x((?:[\da-f]{2})*)$/i.exec(o)?.[1]??(o===""?"":void 0),[,r,i=""]=/^(-?\d+)(?:\.(\d+))?$/.exec(o)??[];if(e==="decimal"&&r&&i.length<=t){let a=BigInt(r+i.padEnd(t,"0")),c=n??1;for(;BigInt.asIntN(c*8,a)!==a;)c++;s=BigInt.asUintN(c*8,a).toString(16).padStart(c*2,"0")}return s===void 0?void 0:Uint8Array.from(s.match(/../g)??[],a=>parseInt(a,16))}function fs(e,t){switch(e.type){case"null":return t===null?[]:void 0;case"boolean":return typeof t=="boolean"?Number(t):void 0;case"int":case"\
long":{let n=$i(e,t);return n!==void 0&&BigInt.asIntN(e.type==="int"?32:64,n)===n?tt(n):void 0}case"float":case"double":return typeof t=="number"?new Uint8Array((e.type==="float"?Float32Array:Float64Array).of(t).buffer):void 0;case"string":return typeof t=="string"?yn(ds.encode(t)):void 0;case"enum":return e.symbols.includes(t)?tt(e.symbols.indexOf(t)):void 0;case"bytes":case"fixed":{let n=gi(e,t);return e.type==="bytes"?n&&yn(n):n?.length===e.size?n:void 0}}}function _i(e,t){return e.logicalType||
e.type==="bytes"||e.type==="fixed"?t!==null:e.type==="long"?Number.isInteger(t):!(e.type==="int"&&typeof t=="string")&&fs(e,t)!==void 0}function bi(e,t){return e.type==="enum"?`one of ${e.symbols.join(", ")}`:e.type==="long"&&Number.isInteger(t)?"a long, in quotes if it has more than 15 digits":!e.logicalType&&(e.type==="bytes"||e.type==="fixed")?`${e.size??"any"} bytes in hexadecimal, such as "0x01ff"`:e.logicalType??e.type}function hs(e,t,{checkOnly:n}={}){let o=ms(e);function s(i,a,c,d){let{type:u,
space:m}=o(i,a),f=$=>new Error(d.length?`${d.join(".")}: ${$}`:$);if(d.length>mi)throw new Error("it is nested too deeply");let p=($,g,b)=>s($,m,g,[...d,String(b)]);if(Array.isArray(u)){let $,g=typeof c=="string"&&!/^0x/.test(c)?u.indexOf("string"):-1;for(let b of g<0||u.some(_=>o(_,m).type.symbols)?u.keys():[g])try{return[tt(b),s(u[b],m,c,d)]}catch(_){(u[b]!=="null"||!$)&&($=_)}throw $}if(u.type==="array"&&Array.isArray(c))return us(c.map(($,g)=>p(u.items,$,g)));if(u.type==="map"&&ps(c))return us(
Object.keys(c).map($=>[yn(ds.encode($)),p(u.values,c[$],$)]));if(u.fields&&ps(c)){let $=u.fields,g=Object.keys(c).find(b=>!$.some(_=>_.name===b));if(g!==void 0)throw f(`unknown field \u201C${g}\u201D`);return $.map(b=>{if(Object.hasOwn(c,b.name))return p(b.type,c[b.name],b.name);if(!("default"in b)&&![b.type].flat().includes("null"))throw f(`missing field \u201C${b.name}\u201D`);return p(b.type,b.default??null,b.name)})}let h=n?_i(u,c)?[]:void 0:fs(u,c);if(h===void 0)throw f(c===void 0?"missing \
value":`expected ${bi(u,c)}`);return h}let r=i=>typeof i=="number"?[i]:Array.isArray(i)?i.flatMap(r):[...i];return Uint8Array.from(r(s(e,"",t,[])))}function $s(e){let t=ms(e),n=fi;function o(s,r,i){let{type:a,space:c}=t(s,r);if(--n<0||i.includes(a))return null;if(Array.isArray(a))return o(a.find(u=>u!=="null")??"null",c,i);if(a.type==="array")return[o(a.items,c,i)].filter(u=>u!==null);if(a.fields){let u=m=>[m.name,m.default??o(m.type,c,[...i,a])];return Object.fromEntries(a.fields.map(u))}if(a.type===
"fixed")return`0x${"00".repeat(Math.min(a.size,64))}`;let d={null:null,boolean:!1,string:"",bytes:"0x00",map:{},enum:a.symbols?.[0]};return Object.hasOwn(d,a.type)?d[a.type]:0}return o(e,"",[])}var vn=e=>btoa(Array.from(e,t=>String.fromCharCode(t)).join("")),Pt=e=>t=>{let n=e*8;if(!/^-?\d+$/.test(t)||BigInt.asIntN(n,BigInt(t))!==BigInt(t))throw new Error(`expected a ${n}-bit integer`);return new Uint8Array(BigInt64Array.of(BigInt(t)).buffer,0,e).reverse()},gs=e=>t=>{if(!t||Number.isNaN(Number(t)))throw new Error("expected a number");return new Uint8Array(e.of(Number(t)).buffer).reverse()},_s={BOOLEAN:e=>{if(e!=="true"&&e!=="false")throw new Error("expected true or false");return Uint8Array.
of(+(e==="true"))},INT8:Pt(1),INT16:Pt(2),INT32:Pt(4),INT64:Pt(8),FLOAT:gs(Float32Array),DOUBLE:gs(Float64Array)},kn=({type:e,properties:t})=>e==="STRING"?/^utf-?8$/i.test(t?.__charset??"utf-8"):["JSON","AVRO",...Object.keys(_s)].includes(e);function bs({type:e,data:t}){try{return e==="AVRO"||e==="JSON"?JSON.stringify($s(Ke(t)),null,2):""}catch{return""}}function wi(e){try{return JSON.parse(e)}catch(t){throw new Error(`The value is not valid JSON: ${t.message}`,{cause:t})}}function ws(e,t,n){if(t===
"base64")return{payloadBase64:e.replace(/\s/g,"")};let o=t==="schema"?n?.type:void 0,s=t==="json"||o==="JSON"||o==="AVRO"?wi(e):void 0;if(!n||!o||o==="STRING"||o==="JSON"&&!n.data)return{payload:e};try{let r=_s[o]?.(e.trim())??hs(Ke(n.data),s,{checkOnly:o==="JSON"});return o==="JSON"?{payload:e}:{payloadBase64:vn(r)}}catch(r){throw new Error(`The value does not match the schema: ${r.message}.`,{cause:r})}}var It=new EventTarget,yi=["STRING","JSON"];function vi(e){if(!e)return[["text","Text"],["json","JSON"],["base64","Binary (Base64)"]];let t=`${e.type} schema, version ${e.version}`,n=["base64",`Already encoded (Base64) for the ${t}`];return kn(e)?[["schema",t],n]:[n]}function ki(e){let n=e.split(/\r?\n/).filter(o=>o.trim()).map(o=>{let[s,...r]=o.split("=");if(!s.trim()||!r.length)throw new Error(`The property \u201C${o}\u201D is not written as name=value.`);return[s.trim(),r.join("=").trim()]});
return Object.fromEntries(n)}async function Ti(e,t,n){let o=t&&yi.includes(t.type),s=vn(new TextEncoder().encode(t?.data)),i={valueSchema:o?{type:t.type,schema:s,properties:t.properties}:void 0,schemaVersion:t?.version,messages:[n]},a=await w(`topics/${R(e)}`,{method:"POST",body:i}).catch(m=>{throw m instanceof Y&&t&&!o&&/SchemaValidationEnforced/.test(m.message)?new Error(`This topic enforces its schema, and the HTTP API cannot declare one of type ${t.type}. Use a Pulsar client. The server said\
: ${m.message}`):m}),[{errorCode:c,errorMsg:d,messageId:u}]=a.messagePublishResults;if(c)throw new Error(d);return u}function Si({topic:e,onClose:t}){let n=x(()=>le(e),[e]),o=n.data?.at(-1),s=o&&!["NONE","BYTES"].includes(o.type)?o:void 0,r=vi(s),[i,a]=v(""),[c]=r.find(([h])=>h===i)??r[0],[d,u]=v(void 0),m=d??(s&&c==="schema"?bs(s):""),f=e.startsWith("persistent:"),p=async h=>{let[$,g,b]=["key","properties","delay"].map(S=>String(h.get(S)??"")),_=await Ti(e,s,{...ws(m,c,s),key:$||void 0,properties:ki(
g),deliverAfterMs:b.trim()&&vt(b,fe)||void 0});if(It.dispatchEvent(new Event("published")),!f)return"Published. A non-persistent topic assigns no message ID.";let k=Number(_.split(":")[2]);return l`Published as <code>${_}</code>${k>=0&&` to partition ${k}`}.`};return l`
    <${ne} title="Publish to ${B(e)?.local}" verb="Publish" repeats isReady=${!!n.data} run=${p} onClose=${t}>
      ${n.error&&l`<${N} of=${n} />`}
      <${V} label="Format">
        <select value=${c} onChange=${P(a)}>${r.map(([h,$])=>l`<option value=${h}>${$}</option>`)}</select>
      <//>
      ${s&&!kn(s)&&l`<${T} tone="idle">The console cannot encode values of this ${s.type} schema. Paste an encoded value, or use a Pulsar client.<//>`}
      <${V} label="Value" hint=${c==="schema"&&s?.type==="AVRO"&&"Enter JSON. It is checked against the schema and encoded as Avro."}>
        <textarea rows="6" autofocus ...${z} value=${m} onInput=${P(u)} />
      <//>
      <div class="pair">
        <${V} label="Key" hint="Optional. It selects the partition."><input name="key" ...${z} /><//>
        ${f&&l`<${V} label="Delay" hint="Optional. Only shared subscriptions wait."><input name="delay" placeholder="30 s" ...${z} /><//>`}
      </div>
      <${V} label="Properties"><textarea name="properties" rows="2" placeholder="name=value, one per line" ...${z} /><//>
    <//>`}function ys({topic:e,reload:t}){let{dialog:n,open:o}=ie(t);return l`<button class="primary" onClick=${()=>o(Si,{topic:e})}>Publish…</button>${n}`}var At="redrive";async function xi(e){for(let t of e){let n=et((await Ze(t,null,"limit=1")).entries[0]?.messages[0]);if(n)return H(n)}return""}function Ei({topic:e,parts:t,stats:n,onClose:o}){let s=Object.keys(n.subscriptions).filter(g=>n.subscriptions[g].isDurable),[r,i]=v(s.includes(At)?At:s[0]??At),a=x(()=>xi(t),[e]),[c,d]=v(void 0),[u,m]=v(0),f=j(!0);G(()=>()=>{f.current=!1},[]);let p=B((c??a.data??"").trim()),h=async()=>{if(!p||H(p.full)===H(e))throw new Error("The target must be a differen\
t topic.");if(!p.full.startsWith("persistent://"))throw new Error("The target must be a persistent topic.");let g={moved:0,left:new Map},b=()=>(m(g.moved),f.current);try{let{partitions:k}=await w(`admin/v2/${R(p.full)}/partitions`);k||await w(`admin/v2/${R(p.full)}/stats`),await w(He(e,r),{method:"PUT",body:"earliest"}).catch(S=>{if(!(S instanceof Y&&S.status===409))throw S});for(let S of t){let{msgBacklog:he,consumers:D}=(await w(`admin/v2/${R(S)}/stats`)).subscriptions[r];if(D.length)throw new Error(
`Subscription ${r} has consumers: stop them, or choose another.`);await ls({topic:S,subscription:r,backlog:he,target:p.full},g,b)}}catch(k){throw new Error(`${K(k)} (${y(g.moved)} redriven; the rest remain in the backlog.)`,{cause:k})}let _=[...g.left].map(([k,S])=>` Skipped: ${y(S)} ${k}.`);return`Redrove ${E(g.moved,"message")} to ${p.full}.${_.join("")}`},$=g=>l`<option value=${g}>
    ${g} (${s.includes(g)?`${y(n.subscriptions[g].msgBacklog)} in backlog`:"new, starts at the oldest message"})</option>`;return l`
    <${re} title="Redrive dead letters" verb="Redrive" name=${p?.full.replace(/^persistent:\/\//,"")??"\u2026"}
      isReady=${!!p} run=${h} onClose=${o}>
      <p>Each message is published again and then acknowledged here. <strong>Every subscription</strong> of the target receives it again.
        Messages from another topic are skipped. Closing this dialog stops the redrive.</p>
      <label>Subscription
        <select value=${r} onChange=${P(i)}>${[...new Set([...s,At])].map($)}</select>
      </label>
      <label>Target topic<input value=${c??a.data??""} placeholder="tenant/namespace/topic" onInput=${P(d)} /></label>
      ${a.error&&l`<${T} tone="bad">${a.error}<//>`}
      ${u>0&&l`<p role="status">${y(u)} redriven so far.</p>`}
    <//>`}function Rt(e){let[t,n]=v(!1);return l`<button onClick=${()=>n(!0)}>Redrive…</button>${t&&l`<${Ei} ...${e} onClose=${()=>{n(!1),e.reload()}} />`}`}var Tn=(e,t,n,o)=>w(`${He(e,t)}/${n}`,{method:"POST",body:o});function Oi({topic:e,isWhole:t,name:n,onClose:o}){let[s,r]=v(t?"some":"all");return l`
    <${re} title="Skip messages" verb="Skip" name=${n} run=${async a=>{let c=Number(a.get("entries"));return await Tn(e,n,s==="all"?"skip_all":`skip/${c}`),s==="all"?"The backlog was skipped.":`Skipped up to ${E(c,"entry","entries")}.`}} onClose=${o}>
      <p>They count as acknowledged, and consumers of this subscription never get them. An entry is one message, or one batch.</p>
      <label>What
        <select value=${s} onChange=${P(r)}>
          <option value="some" disabled=${!t}>The oldest entries${!t&&" (choose a partition first)"}</option>
          <option value="all">The whole backlog</option>
        </select>
      </label>
      ${s==="some"&&l`<label>Entries<input name="entries" type="number" min="1" max="1000000000" defaultValue="1" required /></label>`}
    <//>`}function Sn({topic:e,isWhole:t,name:n,id:o,onClose:s}){let[r,i]=v(o?"id":"time");return l`
    <${re} title="Seek" verb="Seek" name=${n} run=${async c=>{if(r==="id"){let[d,u,m]=String(c.get("id")).split(":");await Tn(e,n,"resetcursor",{ledgerId:d,entryId:u,batchIndex:m})}else await Tn(e,n,`resetcursor/${r==="time"?Date.parse(String(c.get("time"))):0}`);return"The subscription was moved. Its consumers connect again and go on from there."}} onClose=${s}>
      <p>What lies before the new place is skipped. What lies behind it is delivered, also if it was acknowledged.</p>
      <label>To
        <select value=${r} onChange=${P(i)}>
          <option value="time">A time</option>
          <option value="earliest">The oldest stored message</option>
          <option value="id" disabled=${!t}>A message${!t&&" (choose a partition first)"}</option>
        </select>
      </label>
      ${r==="time"&&l`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
      ${r==="id"&&l`<label>Ledger:entry, or ledger:entry:index in a batch
        <input name="id" pattern="[0-9]+:[0-9]+(:[0-9]+)?" defaultValue=${o} required /></label>`}
    <//>`}function Mi({topic:e,name:t,onClose:n}){return l`
    <${re} title="Delete the subscription" verb="Delete" name=${t} run=${()=>w(He(e,t),{method:"DELETE"}).then(()=>"The subscription was deleted.")} onClose=${n}>
      <p>Its place and its backlog are lost. This is refused while consumers are connected.</p>
    <//>`}function Ci(e){return e.blockedSubscriptionOnUnackedMsgs?M("warn","too many unacked"):e.consumers.length?M("good",E(e.consumers.length,"consumer")):M(e.msgBacklog?"warn":"idle","no consumer")}function vs({topic:e,parts:t,stats:n,reload:o}){let[s,r]=v(null),i=()=>{r(null),o()},c=[{title:"Subscription",kind:"wide",cell:u=>l`<bdi>${u.name}</bdi> ${u.isReplicated&&l`<span class="tag">replicated</span>`}`},{title:"Type",kind:"extra",cell:u=>u.type==="None"?"":u.type},{title:"State",kind:"ex\
tra",cell:Ci},{title:"Backlog",kind:"number strong",cell:u=>y(u.msgBacklog)},{title:"Unacked",kind:"number extra",cell:u=>y(u.unackedMessages)},{title:"Delayed",kind:"number extra",cell:u=>y(u.msgDelayed)},{title:"Out/s",kind:"number extra",cell:u=>L(u.msgRateOut)},{title:"Last ack",kind:"extra",cell:u=>ce(u.lastAckedTimestamp)},{title:"Actions",kind:"actions",cell:({name:u,isDurable:m})=>m&&e.startsWith("persistent:")&&l`
      <a class="button" aria-label="Peek ${u}" href=${C("topic",{name:e,tab:"messages",source:`of:${u}`})}>Peek</a>
      ${Object.entries({Skip:Oi,Seek:Sn,Delete:Mi}).map(([f,p])=>l`
        <button aria-label="${f} ${u}" onClick=${()=>r({Action:p,name:u})}>${f}</button>`)}`}],d=Object.entries(n.subscriptions).map(([u,m])=>({...m,name:u}));return l`
    <${I} columns=${c} rows=${d} id=${u=>u.name} empty="Nobody has subscribed." />
    ${s&&l`<${s.Action} topic=${e} isWhole=${t[0]===e} name=${s.name} onClose=${i} />`}`}var ks=["source","key","property","text","from","until"],Ni=300;function Pi(e,t){let[n,o,s,r,i,a]=ks.map(h=>t.get(h)??""),[c,d]=v({}),[u,m]=v(0),f=async h=>{d({scan:h,isBusy:!0});let $=await h.more().then(()=>{},K);d(g=>g.scan===h?{scan:h,error:$}:g)};G(()=>{let h={from:Date.parse(i)||void 0,until:Date.parse(a)+999||void 0},$=new Ct(e,{source:/^(oldest$|of:.)/.test(n)?n:"newest",key:o,property:s,text:r,...h});return f($),()=>{$.isCancelled=!0}},[e[0],e.length,n,o,s,r,i,a,u]);let p=()=>m(h=>h+1);
return G(()=>(It.addEventListener("published",p),()=>It.removeEventListener("published",p)),[]),{...c,more:f,restart:p}}function Ii({query:e,subscriptions:t,restart:n}){let o=de(i=>{let a=ks.map(c=>[c,String(i.get(c)).trim()]);a.every(([c,d])=>d===(e.get(c)??""))?n():_e(Object.fromEntries(a))}),s=(i,a,c)=>l`<label>${a}<input name=${i} defaultValue=${e.get(i)??""} ...${c} /></label>`,r=[["","Newest first"],["oldest","Oldest first"],...t.map(i=>[`of:${i}`,`Backlog of ${i}`])];return l`
    <form class="filters" onSubmit=${o}>
      <label>Source
        <select name="source">
          ${r.map(([i,a])=>l`<option value=${i} defaultSelected=${i===e.get("source")}>${a}</option>`)}
        </select>
      </label>
      ${s("key","Key")}${s("property","Property",{placeholder:"name=value"})}${s("text","Value contains")}
      ${s("from","From",{type:"datetime-local",step:1})}${s("until","Until",{type:"datetime-local",step:1})}
      <button class="primary">Search</button>
    </form>`}function Ai({row:{id:e,partition:t,publishTime:n,producer:o,message:s,schema:r,text:i,note:a},subscriptions:c,onSeek:d,onClose:u}){let m=[["Partition",t?.toString()],["Published",Pe(n)],["Producer",o],["Event time",s?.eventTime&&Pe(s.eventTime)],["Key",s?.key],["Size",s&&O(s.size)],["Schema",r&&`${r.type}, version ${r.version}`]].filter(([,h])=>h),f=h=>l`<dl>${h.map(([$,g])=>l`<dt>${$}</dt><dd>${g}</dd>`)}</dl>`,p=Object.entries(s?.properties??{});return l`
    <${Xt} title="Message ${e}" onClose=${u}>
      ${f(m)}
      ${p.length>0&&l`<h3>Properties</h3>${f(p)}`}
      ${a&&l`<${T} tone="idle">${a}<//>`}
      ${i&&l`<pre tabindex="0" aria-label="Value">${Be(i)}</pre>`}
      <footer>
        ${c.length>0&&l`
          <form class="tools" onSubmit=${de(h=>d(String(h.get("name"))))}>
            <select name="name" aria-label="Subscription">${c.map(h=>l`<option value=${h}>${h}</option>`)}</select>
            <button>Seek to here…</button>
          </form>`}
        <button onClick=${Zt}>Close</button>
      </footer>
    <//>`}function xn({rows:e}){let t=({id:o,partition:s,publishTime:r,producer:i,message:a,text:c})=>[o,Q(r),i,a?.key,JSON.stringify(a?.properties),c,s],n=["id","published","producer","key","properties","value","partition"];return l`<${Ie} name="messages" rows=${()=>[n,...e.map(t)]} />`}function En({rows:e,parts:t,subscriptions:n,empty:o}){let{dialog:s,open:r}=ie(),i=c=>{r(Ai,{row:c,subscriptions:n,onSeek:u=>r(Sn,{topic:t[c.partition??0],isWhole:!0,name:u,id:c.id})})},a=[{title:"Message ID",cell:c=>l`<button class="link" aria-label="Message ${c.
id}" onClick=${()=>i(c)}>${c.id}</button>`},...t.length>1?[{title:"Partition",kind:"number extra",cell:c=>c.partition}]:[],{title:"Published",kind:"extra",cell:c=>Pe(c.publishTime)},{title:"Key",kind:"name extra",cell:c=>c.message?.key},{title:"Value",kind:"value",cell:c=>c.text.slice(0,Ni)||l`<span class="dim">${c.note}</span>`},{title:"Size",kind:"number extra",cell:c=>c.message&&O(c.message.size)}];return l`<${I} columns=${a} rows=${e} empty=${o} />${s}`}function Ts(e){let{parts:t,stats:n,query:o}=e,
{scan:s,isBusy:r,error:i,more:a,restart:c}=Pi(t,o),d=Object.keys(n.subscriptions).filter(h=>n.subscriptions[h].isDurable),u=s?.rows??[],m=E(s?.scanned??0,"entry","entries"),f=`${E(u.length,"message")} in ${m}${t.length>1?` of ${y(t.length)} partitions`:""}`,p=s?.hasMore?`No match in the first ${m}. Load more to continue the search.`:"No messages found.";return l`
    <${Ii} key=${String(o)} query=${o} subscriptions=${d} restart=${c} />
    ${i&&l`<${T} tone="bad">${i}<//>`}
    <${En} key="table ${o}" rows=${u} parts=${t} subscriptions=${d}
      empty=${r||!s?"Loading\u2026":i?"":p} />
    <footer>
      <span class="dim" role="status">${r?"Loading\u2026":`${f}${s?.hasMore?"; there are more":""}.`}</span>
      ${u.some(h=>et(h.message))&&l`<${Rt} ...${e} />`}
      <${xn} rows=${u} />
      <button disabled=${r||!s?.hasMore} onClick=${()=>s&&a(s)}>Load more</button>
    </footer>`}var On=["AVRO","JSON","PROTOBUF","PROTOBUF_NATIVE","KEY_VALUE"],Ri='{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}';function Li({topic:e,versions:t,onClose:n}){let o=t.at(-1),[s,r]=v(o?.type??"AVRO"),[i,a]=v(Be(o?.data??"")),c=On.includes(s),d=async f=>{let p=f.currentTarget.files?.[0];p&&a(as(new Uint8Array(await p.arrayBuffer())))},u=async()=>{let f=o&&i===Be(o.data)?o.data:i,p={type:s,schema:c?f:s===o?.type?o.data:"",properties:s===o?.type?o.properties:{}},{version:h}=(await w(
`${Nt(e)}/schema`,{method:"POST",body:p})).version;return t.some($=>$.version===h)?`This schema is already registered as version ${h}.`:`Registered version ${h}.`},m=new Set([...On,"STRING",...rs,s]);return l`
    <${ne} title="Upload schema" verb="Upload" run=${u} onClose=${n}>
      <${V} label="Type">
        <select value=${s} onChange=${P(r)}>${[...m].map(f=>l`<option value=${f}>${f}</option>`)}</select>
      <//>
      ${c&&l`
        <${V} label="Definition" hint="AVRO and JSON both take an Avro definition. It must pass the topic's compatibility check.">
          <textarea rows="14" required placeholder=${Ri} ...${z} value=${i} onInput=${P(a)} />
        <//>
        <${V} label="Load from a file"><input type="file" accept=".avsc,.json" onChange=${d} /><//>`}
    <//>`}function Bi({topic:e,versions:t,onClose:n}){let o=async()=>{await w(`${Nt(e)}/schema`,{method:"DELETE"})};return l`
    <${re} title="Delete schema" verb="Delete" name=${B(H(e))?.local} run=${o} onClose=${n}>
      <p>This deletes ${E(t.length,"version")}. The topic then accepts any schema, including one that its consumers cannot read.</p>
    <//>`}function Ss({topic:e}){let t=x(()=>le(e),[e],te),[n,o]=v(""),{dialog:s,open:r}=ie(()=>(o(""),t.reload())),i=t.data??[],a=i.find(u=>String(u.version)===n)??i.at(-1),c=a&&[["Type",a.type],["Registered",Pe(a.timestamp??0)],...Object.entries(a.properties??{})],d=u=>l`<option value=${u.version}>Version ${u.version}${u===i.at(-1)?" (latest)":""}</option>`;return l`
    <${N} of=${t} />
    ${t.data&&l`
      <header>
        <div>${a&&l`<select aria-label="Version" value=${a.version} onChange=${P(o)}>${i.toReversed().map(d)}</select>`}</div>
        <div class="tools">
          ${a&&l`<button onClick=${()=>r(Bi,{topic:e,versions:i})}>Delete schema…</button>`}
          <button onClick=${()=>r(Li,{topic:e,versions:i})}>Upload schema…</button>
        </div>
      </header>
      ${c?l`<dl>${c.map(([u,m])=>l`<dt>${u}</dt><dd>${m}</dd>`)}</dl>`:l`<p class="empty">This topic has no schema.</p>`}
      ${a&&On.includes(a.type)&&l`<pre tabindex="0" aria-label="Schema definition">${Be(a.data)}</pre>`}`}
    ${s}`}var Mn=500,Di=2e3,Ui=16<<20,xs=1e3,ji=5e3,Es=87380;function Vi(e){let t=[0n],n=0n;for(let s of bn(e))t[t.length-1]|=BigInt(s&127)<<n,n=s<128?0n:n+7n,s<128&&t.push(0n);let o=s=>{let r=t.findIndex((i,a)=>a%2===0&&i===BigInt(s<<3));return r<0?-1:Number(BigInt.asIntN(64,t[r+1]))};return{position:`${o(1)}:${o(2)}`,partition:o(3),index:o(4)}}function Fi(e,t){let{position:n,partition:o,index:s}=Vi(e.messageId),i={id:s<0?n:`${n}:${s}`,partition:o<0?void 0:o,publishTime:Date.parse(e.publishTime)},a=e.error??
(e.encryptionContext?"it is encrypted":e.chunk&&"it is a chunk of a large message");if(a)return{...i,text:"",note:`The value cannot be shown: ${a}.`};let c=e.payload??"",d=c.length/4*3-c.slice(-2).replace(/[^=]/g,"").length,u={key:e.key??null,properties:e.properties,eventTime:Date.parse(e.eventTime)||null,size:d},m={size:d,payload:c.slice(0,Es)};for(let f of c.length>Es?[]:t.toReversed()){let p=Xe(m,f);if(!p.note)return{...i,message:u,schema:f,...p}}return{...i,message:u,...Xe(m,t.at(-1))}}var Lt=class{rows=[];received=0;isConnected=!1;warning="";error="";filter=()=>!0;#e=[];#n=0;#t;#i=0;#s=!1;#o={
start:0,messages:0,bytes:0};constructor(t){this.topic=t}async connect(){try{await this.#a()}catch(o){return this.error=K(o),this.#r()}if(this.#s)return;let t=new URL(`../ws/v2/reader/${R(this.topic)}?messageId=latest&receiverQueueSize=100`,location.href);t.protocol=t.protocol.replace("http","ws"),q.get("token")&&t.searchParams.set("token",q.get("token"));let n=this.#t=new WebSocket(t);n.onopen=()=>[this.isConnected,this.error]=[!0,""],n.onmessage=({data:o})=>this.#l(o),n.onclose=({reason:o})=>this.#u(
o)}stop(){this.#s=!0,clearTimeout(this.#i),this.#c()}async#a(){this.#n=performance.now(),this.#e=await le(this.topic)}#c(){this.#t&&(this.#t.onopen=this.#t.onmessage=this.#t.onclose=null),this.#t?.close()}#r(){this.#s||(this.#i=setTimeout(()=>this.connect(),this.error?3*xs:xs))}#l(t){let[n,o]=[JSON.parse(t),performance.now()],s=Fi(n,this.#e);if(this.received++,this.filter(s)&&this.rows.push(s)>Mn&&this.rows.shift(),o-this.#n>ji&&this.#a().catch(()=>{}),o-this.#o.start>1e3&&(this.#o={start:o,messages:0,
bytes:0}),this.#o.bytes+=t.length,++this.#o.messages<Di&&this.#o.bytes<Ui)return this.#t?.send(JSON.stringify({messageId:n.messageId}));this.warning="Messages arrived faster than the console can show them, so some were skipped.",this.#c(),this.#r()}async#u(t){let n=this.isConnected;if(this.isConnected=!1,n)this.warning=`The connection was interrupted${t&&` (${t})`}, so messages may be missing.`;else{let o=()=>"The WebSocket connection failed. If there is a proxy, it must forward WebSocket reques\
ts for /ws/.";this.error=await w(`topics/${R(this.topic)}?from=latest&max=1&wait=1`).then(o,K)}this.#r()}};var Hi=250,Wi=e=>t=>!e||[t.text,t.message?.key].some(n=>n?.toLowerCase().includes(e.toLowerCase()));function Os({topic:e,parts:t}){let n=qt(()=>new Lt(e),[e]),[,o]=v(""),[s,r]=v(""),[i,a]=v(null);G(()=>{n.connect();let f=setInterval(()=>o(String([n.received,n.isConnected,n.warning,n.error])),Hi);return()=>(clearInterval(f),n.stop())},[n]),n.filter=Wi(s);let c=(i??n).rows.filter(n.filter).reverse(),d=()=>a(i?null:{rows:[...n.rows],received:n.received}),u=()=>{Object.assign(n,{rows:[],received:0,warning:""}),
a(i&&{rows:[],received:0}),o("")},m=i?M("idle",`Paused, ${y(n.received-i.received)} new`):n.isConnected?M("good","Live"):M("warn","Connecting\u2026");return l`
    <header>
      <span role="status">${m}</span>
      <div class="tools">
        <input class="filter" aria-label="Filter" placeholder="Key or value contains" ...${z} value=${s} onInput=${P(r)} />
        <button onClick=${d}>${i?"Resume":"Pause"}</button>
        <button onClick=${u}>Clear</button>
      </div>
    </header>
    ${n.error&&l`<${T} tone="bad">${n.error}<//>`}
    ${n.warning&&l`<${T} tone="warn">${n.warning}<//>`}
    <${En} rows=${c} parts=${t} subscriptions=${[]} empty=${n.error?"":"Waiting for new messages\u2026"} />
    <footer>
      <span class="dim">${E(n.received,"message")} received. The newest ${Mn} are kept.</span>
      <${xn} rows=${c} />
    </footer>`}var zi=20,Ms=[{title:"Address",kind:"extra",cell:e=>e.address.replace(/^\//,"")},{title:"Client",kind:"extra name",cell:e=>e.clientVersion},{title:"Connected",kind:"extra",cell:e=>ce(Date.parse(e.connectedSince))}],Gi=[{title:"Producer",kind:"wide",cell:e=>e.producerName},{title:"In/s",kind:"number",cell:e=>L(e.msgRateIn)},{title:"Bytes/s",kind:"number",cell:e=>O(e.msgThroughputIn)},{title:"Access",kind:"extra",cell:e=>e.accessMode},...Ms],qi=[{title:"Consumer",kind:"wide",cell:e=>l`${e.consumerName} ${e.
blockedConsumerOnUnackedMsgs&&M("warn","too many unacked")}`},{title:"Subscription",kind:"name",cell:e=>e.subscription},{title:"Out/s",kind:"number",cell:e=>L(e.msgRateOut)},{title:"Unacked",kind:"number",cell:e=>y(e.unackedMessages)},{title:"Permits",kind:"number extra",cell:e=>y(e.availablePermits)},{title:"Last ack",kind:"extra",cell:e=>ce(e.lastAckedTimestamp)},...Ms],Cn=(e,t)=>t.exec(e.metadata??"")?.[1]??"",Ji=[{title:"Ledger",cell:e=>e.ledgerId},{title:"State",cell:e=>Cn(e,/state=(\w+)/).
toLowerCase()},{title:"Copies",kind:"wide",cell:e=>e.underReplicated?M("warn","a node with a copy is down"):Cn(e,/writeQuorumSize=(\d+)/)},{title:"Nodes",cell:e=>[...new Set(e.metadata?.match(/\[.*?\]/g)?.join().match(/\d+/g))].join(", ")},{title:"Begun",kind:"extra",cell:e=>e.metadata&&ce(Number(Cn(e,/ctime=(\d+)/)))},{title:"Entries",kind:"number",cell:e=>y(e.entries)},{title:"Size",kind:"number",cell:e=>O(e.size)}],Cs=e=>Object.entries(e.subscriptions).flatMap(([t,n])=>n.consumers.map(o=>({...o,
subscription:t}))),Qi=({stats:e})=>l`<${I} columns=${Gi} rows=${e.publishers} empty="No producer is connected." />`,Yi=({stats:e})=>l`<${I} columns=${qi} rows=${Cs(e)} empty="No consumer is connected." />`;function Ns({parts:[e]}){let t=x(()=>w(`admin/v2/${R(e)}/internalStats?metadata=true`),[e]),n=(o,s)=>s||o.entries>0?o:{...o,entries:t.data.currentLedgerEntries,size:t.data.currentLedgerSize};return l`<${N} of=${t} />
    ${t.data&&l`<${I} columns=${Ji} rows=${t.data.ledgers.toReversed().map(n)} empty="Nothing was stored yet." />`}`}var Ki=[{tab:"",title:"Subscriptions",Tab:vs,count:e=>Object.keys(e.subscriptions).length},{tab:"producers",title:"Producers",Tab:Qi,count:e=>e.publishers.length},{tab:"consumers",title:"Consumers",Tab:Yi,count:e=>Cs(e).length},{tab:"messages",title:"Messages",Tab:Ts,persistentOnly:!0},{tab:"tail",title:"Live tail",Tab:Os},{tab:"schema",title:"Schema",Tab:Ss},{tab:"policies",title:"\
Policies",Tab:Uo,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:Eo,adminOnly:!0},{tab:"ledgers",title:"Ledgers",Tab:Ns,persistentOnly:!0}];async function Xi(e){let t=H(e),n=w(`admin/v2/${R(t)}/partitions`),{partitions:o}=await(t===e?n:n.catch(()=>({partitions:0}))),s=Array.from({length:o},(a,c)=>`${t}-partition-${c}`),r=o>0&&t===e;return{stats:await w(`admin/v2/${R(e)}/${r?"partitioned-stats?perPartition=false":"stats"}`),all:s,parts:r?s:[e]}}function Zi({stats:e}){let t=Object.values(
e.subscriptions).reduce((o,s)=>o+s.msgBacklog,0),n=e.oldestBacklogMessageAgeSeconds;return l`
    <div class="tiles">
      <${U} label="In" value="${L(e.msgRateIn)}/s" about="${O(e.msgThroughputIn)}/s" />
      <${U} label="Out" value="${L(e.msgRateOut)}/s" about="${O(e.msgThroughputOut)}/s" />
      <${U} label="Backlog" value=${y(t)} about=${n>0&&`the oldest for ${oe(n*1e3)}`} />
      <${U} label="Stored" value=${O(e.storageSize??0)} />
      ${Object.entries(e.replication).map(([o,s])=>l`
        <${U} label="Waits for ${o}" value=${y(s.replicationBacklog??0)} about=${s.connected?"connected":M("bad","not connected")} />`)}
    </div>`}function Ps({caller:e,query:t}){let n=B(t.get("name")??""),o=n?.full??t.get("name")??"",{star:s}=an(e),[r,i]=v(ae),a=x(()=>Xi(o),[o],r),c=a.data?.parts.length??0;G(()=>i(Math.max(ae,c*zi)),[c]);let d=e.isOperator||e.tenants.includes(n?.tenant??""),u=Ki.filter(_=>(d||!_.adminOnly)&&(n?.domain==="persistent"||!_.persistentOnly)),m=u.find(_=>_.tab===t.get("tab"))??u[0],{stats:f,all:p=[],parts:h=[]}=a.data??{},$={topic:o,parts:h,stats:f,query:t,reload:a.reload},g=P(_=>location.hash=C("to\
pic",{name:_,tab:m.tab})),b=n&&`${n.tenant}/${n.namespace}`;return l`
    <${W} title=${l`<bdi>${n?.local??o}</bdi>`}
      about=${b&&l`${n?.domain} topic in <a href=${C("namespace",{name:b})}>${b}</a>`}>
      ${n&&s(p.length?H(o):o)}
      ${p.length>0&&l`
        <select aria-label="Partition" value=${o} onChange=${g}>
          <option value=${H(o)}>All ${E(p.length,"partition")}</option>
          ${p.map((_,k)=>l`<option value=${_}>Partition ${k}</option>`)}
        </select>`}
      ${f&&/-DLQ$|dead/i.test(H(n?.local??""))&&l`<${Rt} ...${$} />`}
      ${f&&l`<${ys} ...${$} />`}
    <//>
    <${N} of=${a} />
    ${f&&l`
      ${f.publishingHeld&&l`<${T} tone="warn">${f.publishingHeld}<//>`}
      <${Zi} stats=${f} />
      <section class="panel">
        <${gt} label="Topic sections" view="topic" name=${o} shown=${m.tab}
          tabs=${u.map(_=>({..._,badge:_.count&&y(_.count(f))}))} />
        ${m.Tab===Ns&&h.length>1&&l`<${T} tone="idle">This is partition 0; choose another above.<//>`}
        <${m.Tab} ...${$} />
      </section>`}`}var ea=3e4,Nn=["auto","light","dark"],ta=[{view:"overview",title:"Overview",depth:2,Page:Qo},{view:"topics",title:"Topics",depth:2,Page:Ho},{view:"topic",under:"topics",title:"Topic",depth:2,Page:Ps},{view:"namespace",under:"topics",title:"Namespace",depth:2,Page:Wo},{view:"regions",title:"Regions",depth:1,Page:Xo},{view:"tenants",title:"Tenants",depth:1,Page:ts},{view:"tenant",under:"tenants",title:"Tenant",depth:1,Page:ns},{view:"nodes",title:"Nodes",depth:0,Page:zo}];function Bt(e,t,n=Fe){pe(
()=>(n.addEventListener(e,t),()=>n.removeEventListener(e,t)),[])}function na(){let[e,t]=v(!1);Bt("silent",()=>t(!0)),Bt("answers",()=>t(!1));let n=x(()=>w("ui/api/build"),[e],e?1e3:ea).data,o=j(n);return o.current??=n,e?l`<${T} tone="bad">
      The server does not answer. This page goes on by itself when it is back; if it stays away, open the console of another node.
    <//>`:n&&n!==o.current&&l`<${T} tone="warn">
    The server has another version now. <button onClick=${()=>location.reload()}>Reload the page</button>
  <//>`}function oa(){let[e,t]=v(document.documentElement.dataset.theme||"auto");return l`<button class="quiet" onClick=${()=>{let o=Nn[(Nn.indexOf(e)+1)%Nn.length];xe.set("theme",document.documentElement.dataset.theme=o),t(o)}}>Theme: ${e}</button>`}function sa(e){let t=e.target.closest("input, select, textarea, dialog");if(e.key!=="/"||t||e.ctrlKey||e.metaKey)return;e.preventDefault();let n=document.querySelector("input[type=search]");n?n.focus():location.hash=C("topics")}function Is(e,t){let n=e.
isOperator?[""]:[...e.tenants,...e.namespaces];return{scopes:n,scope:n.includes(t)?t:n.at(0)}}function ra({caller:e,logOut:t}){let{view:n,query:o}=ho(),[s,r]=v(q.get("scope")),{scopes:i,scope:a}=Is(e,s),c=a===""?0:a?.split("/").length??2,d=ta.filter($=>$.depth>=c&&(a!==void 0||$.view.startsWith("topic"))),u=d.find($=>$.view===n)??d[0],m=j(null),f=o.get("name");Bt("keydown",sa,document),G(()=>{document.title=`${f??u.title} \xB7 ${e.region} \xB7 Meridian`,m.current?.focus({preventScroll:!0}),scrollTo(
0,0)},[u,f]);let p=P($=>{q.set("scope",$),r($)}),h=$=>l`<a href=${C($.view)} aria-current=${$.view===(u.under??u.view)?"page":void 0}>${$.title}</a>`;return l`
    <header class="top">
      <a class="brand" href=${C("overview")}><img src="icon.svg" alt="" />Meridian <span class="tag">${e.region}</span></a>
      <nav aria-label="Views">${d.filter($=>!$.under).map(h)}</nav>
      <div class="tools">
        ${i.length>1&&l`
          <select aria-label="Tenant or namespace" value=${a} onChange=${p}>
            ${i.map($=>l`<option value=${$}>${$}</option>`)}
          </select>`}
        <${oa} />
        ${e.role!==null&&l`<button class="quiet" onClick=${t}>Log out <bdi class="extra">${e.role}</bdi></button>`}
      </div>
    </header>
    <main ref=${m} tabindex="-1"><${u.Page} key="${a} ${f}" caller=${e} scope=${a} query=${o} /></main>`}async function ia(){let[e]=await Promise.all([w(`${ee}/caller`),mt()]),{scope:t}=Is(e,q.get("scope"));return t!==void 0&&me(t,"").catch(()=>{}),e}function aa({logOut:e}){let t=x(ia,[]);return t.data?l`<${ra} caller=${t.data} logOut=${e} />`:l`<main><${N} of=${t} /></main>`}function ca(){let[e,t]=v(null);return Bt("expired",({detail:o})=>{let s=q.get("token")&&`Your login has ended: ${o}. Ente\
r a new token to go on where you were.`;t(r=>r??s)}),l`
    <div class="banner"><${na} /></div>
    ${e===null?l`<${aa} logOut=${()=>{q.set("token",""),t("")}} />`:l`<${$o} why=${e} onDone=${()=>t(null)} />`}`}document.documentElement.dataset.theme=xe.get("theme");Gn(l`<${ca} />`,document.body);
