// Generated from console/src by `npm run bundle`. Holds preact 11.3.0 (MIT) and htm 3.1.1 (Apache-2.0): see LICENSES.txt.
var I,Yn,rr,ye,Jt,lt,Kn,it,Zn,Xt,Qt,ir,Ve=Symbol.for("pv"),ut={},pt=[],ar=/^m(i|n|o|s|text|space)$/,eo=Array.isArray,Yt=pt.slice,Ee=Object.assign;function Oe(e){e&&e.parentNode&&e.remove()}function to(e,t,n){var o,s,r,i={},a=arguments.length;for(r in t)r=="key"?o=t[r]:r=="ref"&&typeof e!="function"?s=t[r]:i[r]=t[r];return a>2&&(i.children=a>3?Yt.call(arguments,2):n),Fe(e,i,o,s,null)}function Fe(e,t,n,o,s){var r={type:e,props:t,key:n,ref:o,__k:null,__:null,__b:0,__e:null,__c:null,constructor:Ve,__v:s||++Yn,__i:-1,__u:0};return!s&&I.vnode&&I.vnode(r),r}function dt(e){return e.children}function at(e,t){this.props=e,this.context=t,this.__g=0}function Me(e,t){if(t!=null){for(var n;t<e.__k.length;t++)if((n=e.__k[t])&&n.__e)return n.__e;if(typeof e.type!="function"||e.props.__P)return null}return e.__&&Me(e.__,e.__i+1)}function Qn(e){(8&e.__g||(e.__g|=8,ye.push(e),lt++))&&Jt==I.debounceRendering||((Jt=I.debounceRendering)||queueMicrotask)(no)}function no(){try{for(var e,t,n,o,s,r,i,a=1;ye.length;)if(I.__k&&I.__k(),ye.length>a&&ye.sort(Kn),e=ye.shift(),
a=ye.length,e&&8&e.__g&&(s=e.__P)&&(o=(t=e.__v).__e,r=[],i=[],(n=Ee({constructor:Ve},t)).__v=t.__v+1,I.vnode&&I.vnode(n),Kt(s,n,t,e.__n,s.namespaceURI,32&t.__u?[o]:null,r,o||Me(t),32&t.__u,i),n.__v=t.__v,n.__.__k[n.__i]=n,io(r,n,i),t.__=t.__e=null,n.__e!=o))for(;(n=n.__)&&n.__c&&!n.props.__P;)n.__e=null,n.__k.some(function(u){return u&&(n.__e=u.__e)})}finally{(lt=ye.length)&&(Jt||queueMicrotask)(no)}}function oo(e,t,n,o,s,r,i,a,u,d,c){var m,f,p,h,$,g,w,_=o.__k||pt;for(eo(t)||(t=[t]),u=cr(n,t,_,u,
g=t.length),m=0;m<g;m++)(p=n.__k[m])!=null&&(f=~p.__i&&_[p.__i]||ut,p.__i=m,w=Kt(e,p,f,s,r,i,a,u,d,c),h=p.__e,(f.ref!=p.ref||8&f.__u)&&(f.ref&&Zt(f.ref,null,p,f),p.ref&&c.push(p.ref,p.__c||h,p)),$=$||h,!(4&p.__u)||p.__v&&u&&u==f.__e&&typeof p.type=="function"?typeof p.type=="function"&&w!==void 0?u=w:h&&(u=h.nextSibling):u=so(p,u,e,!f.__v),f.__&&(f.__=f.__e=null),p.__u&=-21);return n.__e=$,u}function cr(e,t,n,o,s){var r,i,a,u,d,c,m,f,p,h=n.length,$=h,g=0,w=0,_=e.__k=Array(s);for(r=0;r<s;r++)(i=t[r])!=
null&&typeof i!="boolean"&&typeof i!="function"?(typeof i!="object"||i.constructor===String?i=_[r]=Fe(null,i):eo(i)?i=_[r]=Fe(dt,{children:i}):i.constructor===Ve&&i.__b?i=_[r]=Fe(i.type,i.props,i.key,i.ref,i.__v):_[r]=i,u=r+g,i.__=e,i.__b=e.__b+1,a=null,~(d=i.__i=lr(i,n,u,$))&&($--,(a=n[d])&&(a.__u|=2)),a&&a.__v?(i.__u|=16,d==u-1?g--:d==u+1?g++:d!=u&&(d>u?g--:g++,w=1)):(~d||(s>h?g--:s<h&&g++),typeof i.type!="function"&&(i.__u|=4))):_[r]=null;if(w){for(c=[],m=[],r=0;r<s;r++)if((i=_[r])&&16&i.__u){
for(g=0,f=c.length;g<f;)c[p=g+f>>1]<i.__i?g=p+1:f=p;c[g]=i.__i,m[r]=g+1}for(g=c.length;r--;)m[r]&&(m[r]==g?g--:_[r].__u|=4)}if($)for(r=0;r<h;r++)!(a=n[r])||2&a.__u||(a.__e==o&&(o=Me(a)),en(a,a));return o}function so(e,t,n,o){var s,r,i,a,u;if(typeof e.type=="function"){if(e.props.__P)return t;if(s=e.__k)for(r=0;r<s.length;r++)(i=s[r])&&(i.__=e,t=so(i,t,n,!1));return t}for(t&&!t.parentNode&&(t=Me(e))&&!t.parentNode&&(t=null),a=e.__e,u=t;u&&u.nodeType==8;)u=u.nextSibling;for(a!=u&&(!o&&n.moveBefore&&
a.parentNode?n.moveBefore(a,t):n.insertBefore(a,t||null)),t=a;(t=t&&t.nextSibling)&&t.nodeType==8&&!t.data.startsWith("$s"););return t}function lr(e,t,n,o){var s,r=e.key,i=e.type,a=t[n],u=a&&!(2&a.__u);if(a===null&&r==null||u&&r==a.key&&i==a.type)return n;if(o>(u?1:0)){for(s=n-1;s>=0;s--)if((a=t[s])&&!(2&a.__u)&&r==a.key&&i==a.type)return s;for(s=n+1;s<t.length;s++)if((a=t[s])&&!(2&a.__u)&&r==a.key&&i==a.type)return s}return-1}function Xn(e,t,n){n==null&&(n=""),t[0]=="-"?e.setProperty(t,n):e[t]=n}function rt(e,t,n,o,s){var r,i;if(t=="style")if(typeof n=="string")e.style.cssText=n;else{if(typeof o=="string"&&(e.style.cssText=o=""),
o)for(t in o)n&&t in n||Xn(e.style,t);if(n)for(t in n)o&&n[t]===o[t]||Xn(e.style,t,n[t])}else if(t[0]=="o"&&t[1]=="n")typeof n!="function"&&(n=null),(e.__e||(e.__e={}))[t]=n,n&&typeof o=="function"||(i=Qt[t]||(Qt[t]=ur(t)),(e.__a||(e.__a={}))[t]=Xt,r=t!=(t=t.replace(Zn,"$1")),(t=t.slice(2))[0]<"a"&&(t=t.toLowerCase()),n?e.addEventListener(t,i,r):e.removeEventListener(t,i,r));else{if(s=="http://www.w3.org/2000/svg")t=t.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(t!="width"&&t!="heigh\
t"&&t!="href"&&t!="list"&&t!="form"&&t!="tabIndex"&&t!="download"&&t!="rowSpan"&&t!="colSpan"&&t!="role"&&t!="popover"&&t in e)try{return void(e[t]=n??"")}catch{}if(typeof n=="function")return;n==null||n===!1&&t[4]!="-"?e.removeAttribute(t):e.setAttribute(t,t=="popover"&&n==1?"":n)}}function ur(e){return function(t){var n=this.__e;if(n){if(n=n[e],t[it]==null)t[it]=Xt++;else if(t[it]<this.__a[e])return;return n(I.event?I.event(t):t)}}}function Kt(e,t,n,o,s,r,i,a,u,d){var c,m,f,p,h,$,g,w,_,k,T,_e,
Te,F,le,Gn,be,xe,me=t.type;if(t.constructor!==Ve)return null;128&n.__u&&(u=32&n.__u,c=n.__c.__z)&&(t.__u|=u,m=r=[],c.nodeType==8?a=ct(c,r):r.push(c),a=r[0]||a),(c=I.__b)&&c(t);e:if(typeof me=="function"){f=i.length;try{if(w=t.props,_=(c=me.prototype)&&c.render,k=(c=me.contextType)&&o[c.__c],T=c?k?k.props.value:c.__:o,(p=n.__c)?(t.__c=p,2&p.__g&&(p.__g|=1)):(_?t.__c=p=new me(w,T):(t.__c=p=new at(w,T),p.constructor=me,p.render=dr),k&&k.sub(p),p.state||(p.state={}),p.__n=o,p.__g|=8,p.__h=[],p.__k=[]),
_&&(p.__s||(p.__s=p.state),me.getDerivedStateFromProps&&(p.__s==p.state&&(p.__s=Ee({},p.__s)),Ee(p.__s,me.getDerivedStateFromProps(w,p.__s)))),h=p.props,$=p.state,p.__v=t,n.__c){if(w!==h&&_&&!me.getDerivedStateFromProps&&p.componentWillReceiveProps&&p.componentWillReceiveProps(w,T),t.__v==n.__v&&!(8&p.__g)||!(4&p.__g)&&p.shouldComponentUpdate&&p.shouldComponentUpdate(w,p.__s,T)===!1){t.__v!=n.__v&&(p.props=w,p.state=p.__s,p.__g&=-9),t.__e=n.__e,t.__k=n.__k,t.__k.some(function(se){se&&(se.__=t)}),
pt.push.apply(p.__h,p.__k),p.__k=[],p.__h.length&&i.push(p),a=Me(n);break e}p.componentWillUpdate&&p.componentWillUpdate(w,p.__s,T),_&&p.componentDidUpdate&&p.__h.push(function(){p.componentDidUpdate(h,$,g)})}else _&&!me.getDerivedStateFromProps&&p.componentWillMount&&p.componentWillMount(),_&&p.componentDidMount&&p.__h.push(p.componentDidMount);p.context=T,p.props=w,p.__P=e,p.__g&=-5,_e=I.__r,Te=_?1:25;do p.__g&=-9,_e&&_e(t),c=p.render(p.props,p.state=p.__s,p.context);while(8&p.__g&&--Te);_&&(pt.
push.apply(p.__h,p.__k),p.__k=[]),p.state=p.__s,p.getChildContext&&(o=Ee({},o,p.getChildContext())),_&&n.__c&&p.getSnapshotBeforeUpdate&&(g=p.getSnapshotBeforeUpdate(h,$)),F=c&&c.type===dt&&c.key==null?c.props.children:c,w.__P&&(c=a,s=(e=w.__P).namespaceURI,u=r=null,n.props&&n.props.__P!=e&&(n.__k.some(function(se){se&&en(se,se)}),n.__k=null),a=n.__k&&Me(n,0)),a=oo(e,F,t,n,o,s,r,i,a,u,d),w.__P&&(t.__e=null,a=c),t.__u&=-161,m&&m.some(Oe),p.__h.length&&i.push(p),1&p.__g&&(p.__g&=-4)}catch(se){if(i.
length=f,t.__v=null,u||r)if(se&&se.then){if(t.__u|=128|u,r){for(~(be=r.indexOf(a||void 0))||(be=r.length);(xe=r[be-1])&&xe.nodeType==8;)be--;for(;be<r.length;be++)if(xe=r[be])if(r[be]=null,le){if(xe==Gn)break}else{if(xe.nodeType!=8)break;xe.data.startsWith("$s")&&(Gn=ct(le=xe))}}if(!le){for(;a&&a.nodeType==8&&a.nextSibling;)a=a.nextSibling;le=a}(c=ct(le=t.__c.__z||(t.__c.__z=le)))?(t.__e=le,a=c):t.__e=a,a=a&&a.nextSibling}else r&&r.some(Oe);else t.__e=n.__e;t.__k||(t.__k=n.__k||[]),t.__k.some(function(Jn){
Jn&&(Jn.__=t)}),se&&se.then||ro(t),(c=n.__c)&&c.__v!=t&&((t.__c=c).__v=t),I.__e(se,t,n)}}else a=t.__e=pr(n.__e,t,n,o,s,r,i,u,d,e);return(c=I.diffed)&&c(t),a}function ct(e,t){if(e&&e.nodeType==8&&e.data.startsWith("$s"))for(var n=1;e=e.nextSibling;){if(e.nodeType==8){if(e.data.startsWith("$s"))n++;else if(e.data.startsWith("/$s")&&!--n)return e}t&&t.push(e)}}function ro(e){e&&(e.__c&&(e.__c.__g|=4),e.__k&&e.__k.some(ro))}function io(e,t,n){for(var o=0;o<n.length;)Zt(n[o++],n[o++],n[o++]);I.__c&&I.
__c(t,e),e.some(function(s){try{e=s.__h,s.__h=[],e.some(function(r){r.call(s)})}catch(r){I.__e(r,s.__v)}})}function pr(e,t,n,o,s,r,i,a,u,d){var c,m,f,p,h,$,g,w,_=n.props||ut,k=t.props,T=t.type;if(T=="svg"?s="http://www.w3.org/2000/svg":T=="math"?s="http://www.w3.org/1998/Math/MathML":s||(s="http://www.w3.org/1999/xhtml"),r){for(c=0;c<r.length;c++)if((h=r[c])&&(T?h.localName==T:h.nodeType==3)){e=h,r[c]=null;break}}if(!e){if(w=d.ownerDocument||document,!T)return w.createTextNode(k);e=w.createElementNS(
s,T,k.is?k:d),a&&(I.__m&&I.__m(t,r),a=!1),r=null}if(T){if(d=T=="template"&&e.content||e,r=T=="textarea"&&k.defaultValue!=null?null:r&&Yt.call(d.childNodes),!a&&r)for(_={},c=0;c<e.attributes.length;c++)_[(h=e.attributes[c]).name]=h.value;for(c in _)h=_[c],c=="dangerouslySetInnerHTML"?f=h:c=="children"||c in k||c=="value"&&"defaultValue"in k||c=="checked"&&"defaultChecked"in k||rt(e,c,null,h,s);for(c in k)h=k[c],c=="children"?p=h:c=="dangerouslySetInnerHTML"?m=h:c=="value"?$=h:c=="checked"?g=h:a&&
typeof h!="function"||_[c]===h||rt(e,c,h,_[c],s);m?(a||f&&(m.__html==f.__html||m.__html==e.innerHTML)||(e.innerHTML=m.__html),t.__k=[]):(f&&(e.textContent=""),(T=="foreignObject"||s=="http://www.w3.org/1998/Math/MathML"&&ar.test(T))&&(s="http://www.w3.org/1999/xhtml"),oo(d,p,t,n,o,s,r,i,r?r[0]:n.__k&&Me(n,0),a,u),r&&r.some(Oe)),a&&T!="textarea"||(c="value",T=="progress"&&$==null?e.removeAttribute(c):$==null||$===e[c]&&(T!="progress"||$)||rt(e,c,$,_[c],s),c="checked",g!=null&&g!=e[c]&&rt(e,c,g,_[c],
s))}else _===k||a&&e.data==k||(e.data=k);return e}function Zt(e,t,n,o){try{typeof e=="function"?t?t.__x=e(t)||1:o&&(o=o.__c||o.__e)&&(t=o.__x)&&(o.__x=null,typeof t=="function"?t():e(null)):e.current=t}catch(s){I.__e(s,n)}}function en(e,t,n){var o,s,r,i;if(I.unmount&&I.unmount(e),!(o=e.ref)||o.current&&o.current!=e.__e||Zt(o,null,t,e),o=e.__c){if(o.componentWillUnmount)try{o.componentWillUnmount()}catch(a){I.__e(a,t)}o.__P=o.__n=null}if(o=e.__k)for(i=0;i<o.length;i++)o[i]&&en(o[i],t,typeof e.type!=
"function"||n&&!e.props.__P);n||((o=e.__c)&&(o=o.__z)&&(s=ct(o,r=[]))&&(o==e.__e&&r.some(Oe),Oe(s),Oe(o)),Oe(e.__e)),e.__e=e.__c=e.__=null}function dr(e,t,n){return this.constructor(e,n)}function ao(e,t){var n,o,s,r;I.__&&I.__(e,t),t.nodeType==9&&(t=t.documentElement),o=(n=e&&32&e.__u)?null:t.__k,t.__k=Fe(dt,{children:[e]}),s=[],r=[],Kt(t,t.__k,o||ut,ut,t.namespaceURI,o?null:t.firstChild?Yt.call(t.childNodes):null,s,o?o.__e:t.firstChild,n,r),io(s,t.__k,r),t.__k.props.children=null}I={__e:function(e,t,n,o){for(var s,r,i;t=t.__;)if((s=t.__c)&&(t=s.__v)&&!(1&s.__g)){s.__g|=4;try{if((i=(r=s.constructor)&&r.getDerivedStateFromError)&&s.setState(r.getDerivedStateFromError(e)),s.componentDidCatch&&(s.componentDidCatch(e,o||{}),i=1),i&&8&s.__g)return void(s.__g|=2)}catch(a){e=a}}throw lt=0,e}},Yn=0,rr=function(e){return e!=null&&e.constructor===Ve},at.prototype.setState=function(e,t){var n=this.__s;n&&n!=this.state||(n=this.__s=Ee({},this.state)),typeof e=="function"&&(e=e(Ee({},
n),this.props)),e&&(Ee(n,e),this.__v&&(t&&this.__k.push(t),Qn(this)))},at.prototype.forceUpdate=function(e){this.__v&&(this.__g|=4,e&&this.__h.push(e),Qn(this))},at.prototype.render=dt,ye=[],lt=0,Kn=function(e,t){return e.__v.__b-t.__v.__b},it=Symbol(),Zn=/(PointerCapture)$|Capture$/i,Xt=0,Qt={},ir=0;var $o,ne,co,tn=Object.is,mt=0,go=[],ft=[],z=I,lo=z.__r,uo=z.diffed,po=z.__c,mo=z.unmount;function ht(e){var t=$o++;z.__h&&z.__h(ne,t,mt||e),mt=0;var n=ne.__H||(ne.__H={__:[],__h:[]});return n.__[t]||(n.__[t]={})}function v(e){return mt=1,mr(bo,e)}function mr(e,t,n){var o,s=ht(2);return s.t=e,s.__c||(s.__=[n?n(t):bo(void 0,t),function(r){var i=(s.__N||s.__)[0],a=s.t(i,r);tn(i,a)||(s.__N=[a,s.__[1]],s.__c.setState({}))}],s.__c=ne,ne.__f||(ne.__f=!0,ne.shouldComponentUpdate=(o=ne.shouldComponentUpdate,
function(r,i,a){var u=this.__H;if(!u)return!0;var d=!1,c=this.props!=r;if(u.__.some(function(f){f.__N&&(d=!0,tn(f.__[0],f.__N[0])||(c=!0))}),o){var m=o.call(this,r,i,a);return d?m||c:m}return!d||c}))),s.__}function Q(e,t){var n=ht(3);!z.__s&&sn(n.__H,t)&&(n.__P=!0,n.__=e,n.u=t,ne.__H.__h.push(n))}function fe(e,t){var n=ht(4);!z.__s&&sn(n.__H,t)&&(n.__P=!1,n.__=e,n.u=t,ne.__h.push(n))}function V(e){return mt=5,on(function(){return{current:e}},[])}function on(e,t){var n=ht(7);return sn(n.__H,t)&&(n.__=e(),n.__H=t),n.__}function _o(e){for(var t,n=[],o=function(){try{qe(t)}catch(s){e?z.__e(s,{__:(t=t.__P)&&t.__v}):(t.__c=function(){throw s},n.push(t))}};t=ft.shift();)o();ft=n}function fr(){var e;do for(_o(1);e=go.shift();){var t=e.__H;if(e.__P&&t)try{t.__h.some(qe),t.__h.some(nn),t.__h=[]}catch(n){t.__h=[],z.__e(n,e.__v)}}while(ft.length)}z.__k=_o,z.__r=function(e){lo&&lo(e);var t=e.__c,n=t.__H;n&&(ne==t?t.__h=[]:(n.__h.some(qe),n.__h.some(nn)),n.__h=[],n.__.some(function(o){o.__N&&(o.__=o.__N),o.u=o.__N=void 0})),
ne=t,$o=0},z.diffed=function(e){uo&&uo(e);var t=e.__c;t&&t.__H&&(t.__H.__h.length&&ho(go.push(t)),t.__H.__.some(function(n){n.u&&(n.__H=n.u)})),ne=null},z.__c=function(e,t){t.some(function(n){try{n.__h.some(qe),n.__h=n.__h.filter(function(o){return!o.__||nn(o)})}catch(o){n.__h=[function(){throw o}]}}),po&&po(e,t)},z.unmount=function(e){mo&&mo(e);var t,n,o=e.__c;o&&o.__H&&(o.__H.__.some(function(s){try{if(s.__P&&s.__c){if(n===void 0){for(n=e.__;n&&(!n.__c||!n.__c.__P);)n=n.__;n=n&&n.__c}s.__P=n,ho(
ft.push(s))}else qe(s)}catch(r){t=r}}),o.__H=void 0,t&&z.__e(t,o.__v))};var fo=typeof requestAnimationFrame=="function";function hr(e){var t=function(){clearTimeout(n),fo&&cancelAnimationFrame(o),setTimeout(e)},n=setTimeout(t,35),o=fo&&requestAnimationFrame(t)}function ho(e){e!=1&&co==z.requestAnimationFrame||((co=z.requestAnimationFrame)||hr)(fr)}function qe(e){var t=e.__c;typeof t=="function"&&(e.__c=void 0,t())}function nn(e){e.__c=e.__()}function sn(e,t){return!e||e.length!=t.length||t.some(
function(n,o){return!tn(n,e[o])})}function bo(e,t){return typeof t=="function"?t(e):t}function yo(e){let t=new Map;return{get(n){try{return t.get(n)??window[e].getItem(`meridian.${n}`)??""}catch{return""}},set(n,o){try{window[e].setItem(`meridian.${n}`,o)}catch{t.set(n,o)}}}}var K=yo("sessionStorage"),Ce=yo("localStorage");var X="admin/v2/meridian/console",$r=2e4,gr=6e4,_r=5e3,br=1500,ze=new EventTarget,ee=class extends Error{constructor(t,n){super(n),this.status=t}},te=e=>e instanceof Error?e.message:String(e);async function wo(e,{method:t="GET",body:n,timeMs:o}){let s=K.get("token");try{let r=await fetch(`../${e}`,{method:t,headers:{"Content-Type":"application/json",...s&&{Authorization:`Bearer ${s}`}},body:n===void 0?void 0:JSON.stringify(n),redirect:"manual",cache:"no-store",signal:AbortSignal.timeout(o??(t===
"GET"?$r:gr))});return{status:r.status,isRedirect:r.type==="opaqueredirect",text:await r.text()}}catch{let r=t==="GET"?"":" The outcome is unknown: check before you retry.";throw e.startsWith("ui/api/nodes/")||ze.dispatchEvent(new Event("offline")),new ee(0,`No response from the server.${r}`)}}function vo(e){try{return JSON.parse(e)}catch{return null}}async function b(e,t={}){let{status:n,isRedirect:o,text:s}=await wo(e,t);if(o){let{here:a,nodes:u}=await $t(),d=u.find(c=>c.isUp&&c.id!==a);if(d&&
!e.startsWith("ui/"))return b(`ui/api/nodes/${d.id}/${e}`,t);throw new ee(503,"The request was redirected: try again, or reload the page.")}let r=vo(s),i=n>=502&&!r?.reason;if(ze.dispatchEvent(new Event(i?"offline":"online")),n<300)return r;throw n===401&&await yr(),e.startsWith("ui/api/nodes/")&&r?.reason?.startsWith("no such path")?new ee(n,"The node runs an older version: upgrade it."):new ee(i?0:n,r?.reason??`The server responded with HTTP ${n}.`)}async function yr(){let{status:e,text:t}=await wo(
`${X}/nodes`,{});e===401&&ze.dispatchEvent(new CustomEvent("expired",{detail:vo(t)?.reason??""}))}var He;function $t(){let[e,t]=[performance.now(),K.get("token")];return(!He||e-He.at>br||He.token!==t)&&(He={at:e,token:t,nodes:b(`${X}/nodes`)}),He.nodes}async function we(e){let{here:t,nodes:n}=await $t(),o=[],s=u=>b(`ui/api/nodes/${u}/${e}`,{timeMs:_r}).catch(d=>{o.push({node:u,reason:te(d)})}),r=n.filter(u=>u.isUp&&u.id!==t).map(u=>u.id),i=await Promise.all([b(e),...r.map(s)]),a=new Map([t,...r].
map((u,d)=>[u,i[d]]));return o.forEach(u=>a.delete(u.node)),{byNode:a,gaps:o}}var So=function(e,t,n,o){var s;t[0]=0;for(var r=1;r<t.length;r++){var i=t[r++],a=t[r]?(t[0]|=i?1:2,n[t[r++]]):t[++r];i===3?o[0]=a:i===4?o[1]=Object.assign(o[1]||{},a):i===5?(o[1]=o[1]||{})[t[++r]]=a:i===6?o[1][t[++r]]+=a+"":i?(s=e.apply(a,So(e,a,n,["",null])),o.push(s),a[0]?t[0]|=2:(t[r-2]=0,t[r]=s)):o.push(a)}return o},ko=new Map;function To(e){var t=ko.get(this);return t||(t=new Map,ko.set(this,t)),(t=So(this,t.get(e)||(t.set(e,t=(function(n){for(var o,s,r=1,i="",a="",u=[0],d=function(f){r===1&&
(f||(i=i.replace(/^\s*\n\s*|\s*\n\s*$/g,"")))?u.push(0,f,i):r===3&&(f||i)?(u.push(3,f,i),r=2):r===2&&i==="..."&&f?u.push(4,f,0):r===2&&i&&!f?u.push(5,0,!0,i):r>=5&&((i||!f&&r===5)&&(u.push(r,0,i,s),r=6),f&&(u.push(r,f,0,s),r=6)),i=""},c=0;c<n.length;c++){c&&(r===1&&d(),d(c));for(var m=0;m<n[c].length;m++)o=n[c][m],r===1?o==="<"?(d(),u=[u],r=3):i+=o:r===4?i==="--"&&o===">"?(r=1,i=""):i=o+i[0]:a?o===a?a="":i+=o:o==='"'||o==="'"?a=o:o===">"?(d(),r=1):r&&(o==="="?(r=5,s=i,i=""):o==="/"&&(r<5||n[c][m+
1]===">")?(d(),r===3&&(u=u[0]),r=u,(u=u[0]).push(2,0,r),r=0):o===" "||o==="	"||o===`
`||o==="\r"?(d(),r=2):i+=o),r===3&&i==="!--"&&(r=4,u=u[0])}return d(),u})(e)),t),arguments,[])).length>1?t:t[0]}var l=To.bind(to),A=e=>t=>e(t.currentTarget.value),he=e=>t=>{t.preventDefault(),e(new FormData(t.currentTarget))};var re=2e3,q=5e3;function S(e,t,n){let o=JSON.stringify(t),[s,r]=v({key:o}),[i,a]=v(0),u=V(e);return u.current=e,fe(()=>{let[d,c]=[!1,0],m=()=>{document.hidden?document.addEventListener("visibilitychange",m,{once:!0}):d||f()},f=async()=>{let p=n;try{let h=await u.current();d||r({key:o,data:h})}catch(h){d||r($=>({key:o,data:$.key===o?$.data:void 0,error:te(h)})),p??=q}p&&!d&&(c=setTimeout(m,p))};return f(),()=>{d=!0,clearTimeout(c)}},[o,i,n]),{...s.key===o&&s,reload:()=>a(d=>d+1)}}function B(e){let[,t="persistent",n,o,s]=/^(?:(persistent|non-persistent):\/\/)?([^/]+)\/([^/]+)\/([^/]+)$/.exec(e)??[];return s?{domain:t,tenant:n,namespace:o,local:s,full:`${t}://${n}/${o}/${s}`}:null}function R(e){let t=B(e);if(!t)throw new Error(`\u201C${e}\u201D is not a topic name: use tenant/namespace/topic.`);let n=[t.domain,t.tenant,t.namespace,t.local];if(n.some(o=>o==="."||o===".."))throw new Error(`A browser cannot address \u201C${e}\u201D: use meridian admin topics.`);return n.map(encodeURIComponent).
join("/")}var rn=e=>encodeURIComponent(encodeURIComponent(e).replaceAll(".","%2E")),We=(e,t)=>`admin/v2/${R(e)}/subscription/${rn(t)}`,W=e=>e.replace(/(?<=[^/])-partition-(0|[1-9]\d*)$/,""),D=e=>e&&`/${e.split("/").map(encodeURIComponent).join("/")}`;function gt(e){let t=[""];for(let n of e)t[0].length>6e3&&t.unshift(""),t[0]+=`${new URLSearchParams(n)}&`;return t}var _t=(e,t)=>+(e.name>t.name)-+(e.name<t.name);var Oo=["producers","consumers","subscriptions"];function Eo({distinct:e,...t}){if(!e)return t;let{topics:n,...o}=e;return{...t,...o,loaded:n}}function Mo(e,t){let n={...e,slowest:(t.slowest?.[0]??0)>(e.slowest?.[0]??0)?t.slowest:e.slowest};for(let o of Object.keys(e).filter(s=>s!=="slowest"))n[o]+=t[o];return n}function No(e){let t=e.map(Eo),n=t.reduce(Mo);for(let o of Oo)n[o]=Math.max(...t.map(s=>s[o]));return n}function Ae(e){let t=e.map(Eo).reduce(Mo);for(let n of[...Oo,"loaded"])t[n]=Math.max(0,Math.ceil(t[n]-1e-6));return t}function Pe(e){
let t=new Map;for(let[n,o]of e.flatMap(Object.entries))t.set(n,[...t.get(n)??[],o]);return t}function Co(e){let t=new Map;for(let n of e.flatMap(o=>o.quotas)){let o=`${n.limit} ${n.unit}`;n.used>=(t.get(o)?.used??0)&&t.set(o,n)}return[...t.values()]}var xo=(e,t)=>({messages:e.messages+t.messages,bytes:e.bytes+t.bytes,ageMs:Math.max(e.ageMs,t.ageMs)});function Po(e){let t=Pe(e.map(o=>o.flows));return{links:[...Pe(e.map(o=>o.survey.regions))].map(([o,s])=>({...s.toSorted((r,i)=>Number(r.isWell)-Number(
i.isWell)||i.lag.messages-r.lag.messages)[0],name:o,lag:s.map(r=>r.lag).reduce(xo),laggingTopics:s.flatMap(r=>r.laggingTopics),rateFrom:(t.get(o)??[]).reduce((r,i)=>r+i[0],0),rateTo:(t.get(o)??[]).reduce((r,i)=>r+i[1],0)})),unreplicated:e.map(o=>o.survey.onlyHere.lag).reduce(xo)}}var wr=3,ue=(e,t)=>we(`${X}/figures${D(e)}?${t}`),Ro=e=>new Map([...Pe([...e].map(t=>t.topics))].map(([t,n])=>[t,No(n)]));async function an(e,t){let n=gt(t.map(s=>({topic:s}))),o=await Promise.all(n.map(s=>ue(e,s)));return{sums:Ro(o.flatMap(s=>[...s.byNode.values()])),gaps:o[0].gaps}}var Ao=new Map;async function ve(e){let t=Ao.get(e);if(t&&performance.now()<t.until)return t;let n=(await b(`${X}/topics${D(e)}?count`)).counts??{},o=Object.values(n).reduce((r,i)=>r+i,0),s={until:performance.now()+
o*wr,total:o,byNamespace:n};return Ao.set(e,s),s}async function Io(e,t,n,o){let s=Ro(t.values());return[...t.size>1&&s.size?(await an(e,[...s.keys()])).sums:s].map(([a,u])=>({name:a,sum:u})).sort((a,u)=>u.sum[n]-a.sum[n]||_t(a,u)).slice(0,o)}async function Ge(e,t=""){let n=await we(`${X}/lags${D(e)}?${new URLSearchParams({search:t})}`),o=[...n.byNode.values()],{namespaces:s,hasMore:r,survey:i}=o[0];return{...Po(o),namespaces:s,hasMore:r,localNamespaces:i.onlyHere.unreplicatedNamespaces,gaps:n.gaps}}
async function bt(){let[e,{byNode:t,gaps:n}]=await Promise.all([b("admin/v2/cluster/status"),we("ui/api/health")]),o=e.nodes.map(r=>({...r,health:t.get(r.id)}));return{rows:o,ledgers:r=>o.reduce((i,a)=>i+(a.health?.ledgers[r]??0),0),gaps:n}}function N(e,t={}){let n=String(new URLSearchParams(Object.entries(t).flatMap(([o,s])=>s?[[o,s]]:[])));return`#/${e}${n&&`?${n}`}`}function cn(){let[e,...t]=location.hash.replace(/^#\/?/,"").split("?");return{view:e||"overview",query:new URLSearchParams(t.join("?"))}}function pe(e){let{view:t,query:n}=cn();location.replace(N(t,{...Object.fromEntries(n),...e}))}function Lo(){let[e,t]=v(cn);return Q(()=>{let n=()=>t(cn());return addEventListener("hashchange",n),n(),()=>removeEventListener("hashcha\
nge",n)},[]),e}function yt(e,t){let[n,o]=String(Number(Number(e).toFixed(t))).split(".");return n.replace(/\B(?=(\d{3})+$)/g,",")+(o?`.${o}`:"")}var y=e=>yt(e,0),O=(e,t,n=`${t}s`)=>`${y(e)} ${e===1?t:n}`;function L(e){if(!(e>=1e5))return yt(e,e<100?1:0);let t=Number(e.toPrecision(3)),n=Math.min(4,Math.floor(Math.log10(t)/3));return yt(t/1e3**n,2)+" KMBT"[n]}function E(e){let t=Math.min(5,Math.floor(Math.log2(Math.max(1,e))/10));return`${yt(e/1024**t,t?1:0)} ${["B","KiB","MiB","GiB","TiB","PiB"][t]}`}function G(e){
return e<1e3?`${Math.max(0,Math.round(e))} ms`:e<12e4?`${Math.floor(e/1e3)} s`:e<72e5?`${Math.floor(e/6e4)} min`:e<1728e5?`${Math.floor(e/36e5)} h`:`${Math.floor(e/864e5)} days`}var ie=e=>e?Date.now()-e<1e3?"now":`${G(Date.now()-e)} ago`:"never",Z=e=>Math.abs(e)<=864e13?new Date(e).toISOString():String(e),Ie=e=>Z(e-(new Date(e).getTimezoneOffset()||0)*6e4).replace("T"," ").replace("Z","");var vr=250,j=({title:e,about:t,children:n})=>l`
  <div class="heading">
    <div><h1>${e}</h1>${t&&l`<p class="dim">${t}</p>`}</div>
    <div class="tools">${n}</div>
  </div>`,Y=({title:e,tools:t,children:n})=>l`
  <section class="panel" aria-label=${e}>
    <header><h2>${e}</h2><div class="tools">${t}</div></header>
    ${n}
  </section>`,wt=({label:e,view:t,name:n,tabs:o,shown:s})=>l`
  <nav class="tabs" aria-label=${e}>
    ${o.map(({tab:r,title:i,badge:a})=>l`
      <a href=${N(t,{name:n,tab:r})} aria-current=${r===s?"page":void 0}>
        ${i} ${a&&l`<span class="tag">${a}</span>`}</a>`)}
  </nav>`,U=({label:e,value:t,about:n})=>l`
  <div class="tile"><span class="dim">${e}</span><strong>${t}</strong><span class="dim">${n}</span></div>`,P=(e,t)=>l`<span class="state ${e}">${t}</span>`,x=({tone:e,children:t})=>l`<div class="notice ${e}" role=${e==="bad"?"alert":"status"}>${t}</div>`,M=({of:{data:e,error:t}})=>l`
  ${t&&l`<${x} tone="bad">${t}${e&&" The data shown may be out of date."}<//>`}
  ${!e&&!t&&l`<p class="empty" role="status">Loading…</p>`}
  ${e?.gaps?.map(n=>l`<${x} tone="warn">Node ${n.node} is missing from these numbers. ${n.reason}<//>`)}`;function vt(e,t,n){let o=t>0?Math.min(1,e/t):0,s=o>=.95?"bad":o>=.8?"warn":"";return l`<span class="gauge ${s}"><span class="bar"><i style=${{width:`${o*100}%`}}></i></span>${n}</span>`}function $e(e,t=!1){let{domain:n,tenant:o,namespace:s,local:r}=B(e)??{local:e},i=`${o}/${s}`;return l`
    ${n==="non-persistent"&&l`<span class="dim">non-persistent://</span>`}
    ${!t&&l`<a class="dim" href=${N("namespace",{name:i})}>${i}/</a>`}
    <a class="name" href=${N("topic",{name:e})}><bdi>${r}</bdi></a>`}var kt=e=>l`<a class="name" href=${N("namespace",{name:e})}>${e}</a>`;function St(e,t,n){return n?P("warn","Blocked: too many unacked"):e?P("good",O(e,"consumer")):P(t?"warn":"idle","No consumers")}function Tt(e){return e?.phase==="leaving"?P("warn",`Switching from ${e.home} to ${e.to}`):e?.home??l`<span class="dim">None (active-active)</span>`}var xt=({total:e,topicCount:t})=>l`
  <div class="tiles">
    <${U} label="Rate in" value="${L(e.rateIn)}/s" about="${E(e.throughputIn)}/s" />
    <${U} label="Rate out" value="${L(e.rateOut)}/s" about="${E(e.throughputOut)}/s" />
    <${U} label="Backlog" value=${y(e.backlog)} about=${O(e.subscriptions,"subscription")} />
    <${U} label="Topics" value=${y(t)} about="${y(e.loaded)} loaded" />
    <${U} label="Producers" value=${y(e.producers)} />
    <${U} label="Consumers" value=${y(e.consumers)} />
    <${U} label="Storage" value=${E(e.stored)} about="in loaded topics" />
  </div>`;function ke({label:e,value:t}){let[n,o]=v(t),[s,r]=[V(0),V(t)];Q(()=>{t!==r.current&&o(r.current=t)},[t]),Q(()=>()=>clearTimeout(s.current),[]);let i=A(a=>{o(a),clearTimeout(s.current),s.current=setTimeout(()=>pe({search:r.current=a,after:"",page:""}),vr)});return l`<input type="search" aria-label=${e} aria-keyshortcuts="/" placeholder="${e}  ( / )"
    spellcheck=${!1} maxlength="1000" value=${n} onInput=${i} />`}var ln=1e3,kr=15e3,Sr=5,Le=({topic:e,name:t})=>`${e}\0${t}`;function Tr({topic:e,name:t}){let{tenant:n,namespace:o,local:s,domain:r}=B(e)??{};return[n,o,s,t,r].join("\0")}function Bo(e){let t=new Map;for(let n of e){let o=Tr(n),s=t.get(o);t.set(o,{...n,...s&&{loaded:n.loaded+s.loaded,backlog:n.backlog+s.backlog,unacked:n.unacked+s.unacked,rateOut:n.rateOut+s.rateOut,consumers:Math.max(n.consumers,s.consumers),isBlocked:n.isBlocked||s.isBlocked}})}return[...t].sort(([n,o],[s,r])=>r.backlog-o.backlog||
(n<s?-1:1)).map(([,n])=>n)}var Do=(e,t)=>we(`${X}/subscriptions${D(e)}?${t}`);async function Et(e,t,n=""){let{byNode:o,gaps:s}=await Do(e,String(new URLSearchParams({search:n,limit:`${t}`}))),r=[...o.values()],i=r.some(c=>c.hasMore),a=Bo(r.flatMap(c=>c.subscriptions)),u=i&&r.length>1?a.filter(c=>c.loaded<c.partitions):[];if(u.length){let c=gt(u.map(({topic:h,name:$})=>({topic:h,subscription:$}))),m=await Promise.all(c.map(h=>Do(e,`${h}limit=${ln}`))),f=m.flatMap(h=>[...h.byNode.values()].flatMap(
$=>$.subscriptions)),p=new Set(f.map(Le));a=Bo([...a.filter(h=>!p.has(Le(h))),...f]),s.push(...m.flatMap(h=>h.gaps))}return{gaps:[...new Map(s.map(c=>[c.node,c])).values()],rows:a.slice(0,t),hasMore:i||a.length>t}}var Ot=class{#e=new Map;async refresh(t){let n=new Map(t.filter(r=>r.backlog).map(r=>[r.topic,r.partitions])),o=r=>this.#e.get(r)?.at??0,s=[...n.keys()].filter(r=>Date.now()-o(r)>kr);for(let r of s.sort((i,a)=>o(i)-o(a)).slice(0,Sr)){let i="getEarliestTimeInBacklog=true&perPartition=fa\
lse&excludePublishers=true&excludeConsumers=true",a=async()=>b(`admin/v2/${R(r)}/${n.get(r)?"partitioned-":""}stats?${i}`),{subscriptions:u}=await a().catch(()=>({subscriptions:{}}));this.#e.set(r,{at:Date.now(),subscriptions:u})}}ageMs({topic:t,name:n,backlog:o}){let s=this.#e.get(t),r=s?.subscriptions[n]?.earliestMsgPublishTimeInBacklog??0;return s&&o&&r>0?Math.max(0,s.at-r):null}};function xr(e){if(typeof e=="number")return String(e);let t=String(e??"");return`"${(/^(\s*[=+\-@＝＋－＠]|[\t\r\n])/.test(t)?`'${t}`:t).replaceAll('"','""')}"`}var Or=e=>`\uFEFF${e.map(t=>`${t.map(xr).join(",")}\r
`).join("")}`;function Uo(e,t){let n=URL.createObjectURL(new Blob([Or(t)],{type:"text/csv"}));Object.assign(document.createElement("a"),{href:n,download:`${e}.csv`}).click(),setTimeout(()=>URL.revokeObjectURL(n),6e4)}var Je=50;function C({columns:e,rows:t,id:n,empty:o}){let[s,r]=v(0);if(!t.length)return l`<p class="empty">${o}</p>`;let i=Math.ceil(t.length/Je)-1,a=Math.min(s,i),u=t.slice(a*Je,(a+1)*Je);return l`
    <div class="scroll">
      <table>
        <thead><tr>${e.map(({title:d,kind:c})=>l`<th scope="col" class=${c}>${d}</th>`)}</tr></thead>
        <tbody>
          ${u.map(d=>l`<tr key=${n?.(d)}>${e.map(({cell:c,kind:m})=>l`<td class=${m}>${c(d)}</td>`)}</tr>`)}
        </tbody>
      </table>
    </div>
    ${i>0&&l`
      <footer>
        <span class="dim">${y(a*Je+1)}–${y(a*Je+u.length)} of ${y(t.length)}</span>
        <button disabled=${a===0} onClick=${()=>r(a-1)}>Previous</button>
        <button disabled=${a===i} onClick=${()=>r(a+1)}>Next</button>
      </footer>`}`}var Se=({name:e,rows:t})=>l`<button type="button" onClick=${()=>Uo(e,t())}>Export CSV</button>`;var pn=50,un=ln/pn,Er=1e3,jo=["backlog","consumers","unacked","rateOut"],Fo=e=>St(e.consumers,e.backlog,e.isBlocked),Mr=(e,t)=>[{title:"Subscription",kind:"half",cell:n=>l`<bdi class="strong">${n.name}</bdi>
      <div class="phone"><p>${$e(n.topic,t)}</p>${Fo(n)}</div>`},{title:"Topic",kind:"half extra",cell:n=>$e(n.topic,t)},{title:"State",kind:"extra",cell:Fo},{title:"Backlog",kind:"number",cell:n=>l`<span class=${n.backlog?"strong":"dim"}>${y(n.backlog)}</span>`},{title:"Backlog age",kind:"number",cell:n=>{let o=e.ageMs(n);return o===null?l`<span class="dim">–</span>`:G(o)}},{title:"Unacked",kind:"number extra",cell:n=>y(n.unacked)},{title:"Out/s",kind:"number extra",cell:n=>L(n.rateOut)}];function Mt({
scope:e,query:t,isTab:n=!1}){let o=t.get("search")??"",s=Math.min(un,Math.max(1,Math.trunc(Number(t.get("page")))||1)),r=S(()=>Et(e,s*pn,o),[e,o,s],q),i=(s-1)*pn,a=r.data?.rows.slice(i),[u]=v(()=>new Ot);S(()=>u.refresh(a??[]),[!!a],Er);let c=l`<${ke} label="Search subscriptions" value=${o} /><${Se} name="subscriptions" rows=${()=>[["topic","subscription",...jo,"backlogAgeMs"],...(a??[]).map($=>[$.topic,$.name,...jo.map(g=>$[g]),u.ageMs($)])]} />`,m=o?l`No subscription or topic matches “<bdi>${o}</bdi>”.`:
"No loaded topic has a subscription.",f=r.data?.hasMore,p=a?.length?`Rows ${y(i+1)}\u2013${y(i+a.length)}. `:"",h=l`
    ${a&&l`<${C} columns=${Mr(u,n)} rows=${a} id=${Le} empty=${s>1?"No more subscriptions.":m} />`}
    <footer>
      <span class="dim">${p}${f&&s===un?"Search to see the others.":"Backlogs count entries, summed over partitions."}</span>
      <button disabled=${s===1} onClick=${()=>pe({page:s>2?`${s-1}`:""})}>Previous</button>
      <button disabled=${!f||s===un} onClick=${()=>pe({page:`${s+1}`})}>Next</button>
    </footer>`;return n?l`<header><div class="tools">${c}</div></header><${M} of=${r} />${h}`:l`
    <${j} title="Subscriptions" about="All subscriptions of loaded topics, largest backlog first">${c}<//>
    <${M} of=${r} />
    <section class="panel" hidden=${!a&&s===1}>${h}</section>`}var Nr=e=>e.replace(/[\s"']/g,"").replace(/^(authorization:)?(bearer|token:)/i,"");function Vo({prompt:e,onDone:t}){let[n,o]=v(""),s=V(null);fe(()=>s.current?.focus(),[]);let r=he(async i=>{let a=Nr(String(i.get("token")));if(!/^[!-~]{1,32768}$/.test(a))return o("This is not a token: paste the whole token and nothing else.");K.set("token",a),await b(`${X}/nodes`).then(t,u=>{K.set("token",""),o(`The token was not accepted: ${te(u)}`)})});return l`
    <main class="login">
      <form class="panel" onSubmit=${r}>
        <h1 class="brand"><img src="icon.svg" alt="" />Meridian</h1>
        ${(n||e)&&l`<${x} tone=${n?"bad":"warn"}>${n||e}<//>`}
        <label>Token<input ref=${s} name="token" type="password" autocomplete="off" required /></label>
        <button class="primary">Log in</button>
        <p class="dim">You get the permissions of the token's role. An administrator creates tokens with <code>meridian token create</code>.</p>
        ${!isSecureContext&&l`<${x} tone="warn">This connection is not encrypted: the token is sent in plaintext.<//>`}
      </form>
    </main>`}var J={autocomplete:"off",autocapitalize:"off",spellcheck:!1};function dn({title:e,onClose:t,children:n}){let o=V(null);return fe(()=>o.current?.showModal(),[]),l`<dialog ref=${o} aria-label=${e} onClose=${t}><h2>${e}</h2>${n}</dialog>`}var mn=e=>e.currentTarget.closest("dialog")?.close();function oe({title:e,verb:t,isReady:n=!0,isDangerous:o,repeats:s,run:r,onClose:i,children:a}){let[{isBusy:u,result:d,error:c},m]=v({}),f=V(null),p=!!d&&!s;fe(()=>{p&&f.current?.focus()},[p]);let h=n&&!u&&!p,$=he(
async g=>{if(h){m({isBusy:!0});try{let w=await r(g);w?m({result:w}):f.current?.click()}catch(w){m({error:te(w)})}}});return l`
    <${dn} title=${e} onClose=${i}>
      <form onSubmit=${$}>
        <fieldset disabled=${u} hidden=${p}>${a}</fieldset>
        ${c&&l`<${x} tone="bad">${c}<//>`}
        ${d&&l`<${x} tone="good">${d}<//>`}
        <footer>
          <button type="button" ref=${f} onClick=${mn}>${d||u?"Close":"Cancel"}</button>
          ${!p&&l`<button class=${o?"danger":"primary"} disabled=${!h}>${u?"Working\u2026":t}</button>`}
        </footer>
      </form>
    <//>`}function ae({name:e,isReady:t=!0,children:n,...o}){let[s,r]=v("");return l`
    <${oe} ...${o} isDangerous isReady=${t&&s!==""&&s.trim()===e.trim()}>
      ${n}
      <label><span>Type <code>${e}</code> to confirm</span>
        <input ...${J} value=${s} onInput=${A(r)} />
      </label>
    <//>`}function ce(e){let[t,n]=v(null),o=()=>{n(null),e?.()};return{dialog:t&&l`<${t.Component} ...${t.props} onClose=${o} />`,open:(s,r)=>n({Component:s,props:r})}}var H=({label:e,hint:t,children:n})=>l`<div class="field"><label>${e}${n}</label>${t&&l`<small class="dim">${t}</small>`}</div>`;function qo(e,t,n,o){let{data:s,error:r}=S(t,n),[i,a]=v(o),u=s?.includes(i)?i:s?.at(0),d=l`
    <${H} label=${e}>
      <select value=${u} onChange=${A(a)}>${s?.map(c=>l`<option value=${c}>${c}</option>`)}</select>
    <//>`;return{value:u,field:d,error:r,isEmpty:s?.length===0}}var Ho=({caller:e,scope:t})=>qo("Tenant",async()=>e.isOperator?b("admin/v2/tenants"):e.tenants,[],t?.split("/")[0]||"public");function zo(e){let t=String(e.get("name")).trim();if(/^\.{0,2}$|\//.test(t))throw new Error("A name cannot be empty, \u201C.\u201D or \u201C..\u201D, or contain a slash.");return t}var Wo=e=>e&&l`<${x} tone="bad">${e}<//>`;function Cr(e){let t=Ho(e),o=qo("Namespace",async()=>(t.value?await b(`admin/v2/namespa\
ces${D(t.value)}`):[]).map(i=>i.split("/")[1]),[t.value],e.scope?.split("/")[1]??"default"),s=async r=>{let i=`${r.has("persistent")?"":"non-"}persistent://${t.value}/${o.value}/${zo(r)}`,a=Number(r.get("partitions"));await b(`admin/v2/${R(i)}${a?"/partitions":""}`,{method:"PUT",body:a||void 0}),location.hash=N("topic",{name:i})};return l`
    <${oe} title="Create topic" verb="Create" isReady=${!!o.value} run=${s} onClose=${e.onClose}>
      <div class="pair">${t.field}${o.field}</div>
      ${Wo(t.error??o.error)}
      ${t.value&&o.isEmpty&&l`<${x} tone="warn">This tenant has no namespace. Create one first.<//>`}
      <${H} label="Topic name"><input name="name" required autofocus ...${J} /><//>
      <${H} label="Partitions" hint="0 creates a non-partitioned topic. A partitioned topic can grow later, but not shrink.">
        <input name="partitions" type="number" min="0" max="1000000" defaultValue="0" required />
      <//>
      <div>
        <label class="check"><input type="checkbox" name="persistent" defaultChecked />Persistent</label>
        <small class="dim">A non-persistent topic stores no messages, and is deleted after a minute without clients.</small>
      </div>
    <//>`}function Pr(e){let t=Ho(e),o=S(async()=>t.value?(await b(`admin/v2/tenants${D(t.value)}`)).allowedClusters:[],[t.value]),s=async i=>{let[a,u]=[`${t.value}/${zo(i)}`,i.getAll("region")];if(o.data?.length&&!u.length)throw new Error("Select at least one region.");await b(`admin/v2/namespaces${D(a)}`,{method:"PUT",body:{replication_clusters:u}}),location.hash=N("namespace",{name:a})},r=i=>l`
    <label class="check" key=${i}><input type="checkbox" name="region" value=${i} defaultChecked=${i===e.caller.region} />${i}</label>`;return l`
    <${oe} title="Create namespace" verb="Create" isReady=${!!(t.value&&o.data)} run=${s} onClose=${e.onClose}>
      ${t.field}
      ${Wo(t.error??o.error)}
      <${H} label="Namespace name" hint="Letters, digits and - = : . _"><input name="name" required autofocus ...${J} /><//>
      <div role="group" aria-label="Regions">
        Regions
        <div class="checks">${o.data?.map(r)}</div>
        <small class="dim">Messages are replicated between the selected regions.</small>
      </div>
    <//>`}var Go=(e,t,n)=>function({caller:s,scope:r}){let{dialog:i,open:a}=ce();return(s.isOperator||s.tenants.includes(r?.split("/")[0]??""))&&l`<button class=${n} onClick=${()=>a(t,{caller:s,scope:r})}>${e}</button>${i}`},Nt=Go("Create topic\u2026",Cr,"primary"),Ct=Go("Create namespace\u2026",Pr);function Qo(e,t){if(/^\.{0,2}$/.test(t))throw new Error(`The console cannot address the role \u201C${t}\u201D.`);return`${e}/permissions/${encodeURIComponent(t)}`}async function Ar(e){let{namespace_auth:t,destination_auth:n}=(await b(e)).auth_policies,o=(s,r)=>Object.entries(s).map(([i,a])=>({role:i,actions:a,topic:r}));return[...o(t),...Object.keys(n).flatMap(s=>o(n[s],s))]}function Jo({base:e,name:t,grant:n,existing:o,onClose:s}){let r=async a=>{let u=n?.role??String(a.get("role")).trim(),d=a.
getAll("action");if(!d.length)throw new Error("Select at least one permission.");let c=n?[]:o.find(m=>m.role===u)?.actions??[];await b(Qo(e,u),{method:"POST",body:[...new Set([...c,...d])]})},i=a=>l`
    <label class="check"><input type="checkbox" name="action" value=${a} defaultChecked=${n?.actions.includes(a)} />${a}</label>`;return l`
    <${oe} title="Permissions on ${t}" verb=${n?"Save":"Grant"} run=${r} onClose=${s}>
      <${H} label="Role" hint="The subject of the client's token, or the common name of its certificate.">
        <input name="role" defaultValue=${n?.role} readonly=${!!n} required ...${J} />
      <//>
      <div class="checks">${[...new Set(["produce","consume",...n?.actions??[]])].map(i)}</div>
    <//>`}function Rr({base:e,name:t,grant:{role:n,actions:o},onClose:s}){return l`
    <${ae} title="Revoke permissions" verb="Revoke" name=${n} run=${async()=>{await b(Qo(e,n),{method:"DELETE"})}} onClose=${s}>
      <p>The role loses ${o.join(", ")} on <bdi>${t}</bdi>. Its producers and consumers are disconnected unless another grant covers them.</p>
    <//>`}function Xo({namespace:e,topic:t}){let n=`admin/v2/namespaces${D(e)}`,o=S(()=>Ar(n),[e]),{dialog:s,open:r}=ce(o.reload),i=o.data?.filter(m=>!t||[void 0,t,W(t)].includes(m.topic)),a={base:t?`admin/v2/${R(t)}`:n,name:t?B(t)?.local:e,existing:i?.filter(m=>m.topic===t)},u=m=>{if(m.topic===t)return l`<span class="tag own">this ${t?"topic":"namespace"}</span>`;let f=N(m.topic?"topic":"namespace",{name:m.topic??e,tab:"permissions"});return l`<a href=${f}>${m.topic?l`topic <bdi>${B(m.topic)?.local}</bdi>`:
"namespace"}</a>`},d=(m,f,p)=>l`<button aria-label="${f} ${m.role}" onClick=${()=>r(p,{...a,grant:m})}>${f}</button>`;return l`
    <${M} of=${o} />
    ${i&&l`
      <div class="grants"><${C} columns=${[{title:"Role",cell:m=>l`<bdi>${m.role}</bdi>`},{title:"Permissions",cell:m=>m.actions.join(", ")},{title:"Granted on",cell:u},{title:"Actions",kind:"actions",cell:m=>m.topic===t&&l`${d(m,"Revoke",Rr)}${d(m,"Edit",Jo)}`}]} rows=${i} empty="No permissions are granted." /></div>
      <footer>
        <span class="dim">Super users and the tenant's admins need no grant. Grants apply only if authorization is enabled.</span>
        <button class="primary" onClick=${()=>r(Jo,a)}>Grant…</button>
      </footer>`}
    ${s}`}var Yo=({namespace:e})=>l`<${Xo} namespace=${e} />`;function Ko({topic:e}){let t=B(e);return l`<${Xo} namespace="${t?.tenant}/${t?.namespace}" topic=${e} />`}var ge={example:"a duration such as 15 min, 12 h or 7 d",units:[["d",864e5,/^d(ays?)?$/],["h",36e5,/^h(ours?)?$/],["min",6e4,/^m(in(ute)?s?)?$/],["s",1e3,/^s(ec(ond)?s?)?$/],["ms",1,/^ms$/]]},Be={example:"a size such as 512 KiB, 100 MiB or 10 GiB",units:[["TiB",2**40,/^t(i?b)?$/],["GiB",2**30,/^g(i?b)?$/],["MiB",2**20,/^m(i?b)?$/],["KiB",2**10,/^k(i?b)?$/],["B",1,/^(b|bytes?)$/]]},Ne={example:"a whole number",units:[["",1,/^$/]]};function fn(e,{units:t}){let[n,o]=e&&t.find(([,s])=>e>=s&&e*2%s===
0)||["",1];return`${String(e/o).replace(/\B(?=(\d{3})+$)/g,",")} ${n}`.trim()}function Pt(e,t,n=1){let o=e.trim().toLowerCase();if(o==="0")return 0;let s=0,r=o.replace(/((?:[1-9]\d{0,2}(?:,\d{3})+|\d+)(?:\.\d+)?)\s*([a-z]*)\s*/gy,(i,a,u)=>{let d=t.units.find(([,,c])=>c.test(u))?.[1]??NaN;return s+=s&&t!==ge?NaN:Number(a.replaceAll(",",""))*d,""});if(!o||r||Number.isNaN(s)||t===Ne&&s%1)throw new Error(`\u201C${e}\u201D is not ${t.example}.`);if(s=Math.round(s),!Number.isSafeInteger(s))throw new Error(
`\u201C${e}\u201D is too large.`);if(s%n)throw new Error(`\u201C${e}\u201D is not a multiple of ${fn(n,t)}.`);return s/n}var[gn,Zo,Ir]=[1e3,6e4,2**20],[At,ns,es,hn]=[["unlimited",-1],["unlimited",0],["unlimited",-1,0],["never",0]],Rt=(e,t)=>({label:e,key:t,choices:[[!0,"enabled"],[!1,"disabled"]]}),os=(e,t)=>[{label:"Messages",key:e,scale:Ne,off:es},{label:"Bytes",key:t,scale:Be,off:es}],$n=(e,t,n,o=n)=>({title:e,about:t,namespace:[n,o],topic:[n,n],isPerRegion:!0,fields:[...os("dispatchThrottlingRateInMsg","dispatchThrottlingRateInByte"),{label:"Period",key:"ratePeriodInSecond",scale:ge,step:gn}]}),ts=(e,t,n)=>({title:e,
about:"Applies to the slowest subscription. It must be below the retention limit.",namespace:["backlogQuota","backlog_quota_map"],topic:["backlogQuota","backLogQuotaMap"],quota:t,deletesData:!0,fields:[n,{label:"When exceeded",key:"policy",choices:[["producer_request_hold","block producers"],["producer_exception","reject producers"],["consumer_backlog_eviction","drop the oldest messages"]]}],toBody:o=>({policy:o.policy,[String(n.key)]:o[String(n.key)]})}),Qe=(e,t,n,o)=>({title:e,about:t,namespace:n,
topic:o,fields:[{label:"Maximum",scale:Ne,off:ns}]}),Lr=["BACKWARD","FORWARD","FULL"].flatMap(e=>[e,`${e}_TRANSITIVE`]),_n={Storage:[{title:"Retention",about:"Keeps acknowledged messages up to both limits. Set both to 0 to keep none.",namespace:["retention","retention_policies"],topic:["retention","retentionPolicies"],deletesData:!0,fields:[{label:"Time",key:"retentionTimeInMinutes",scale:ge,step:Zo,off:At},{label:"Size",key:"retentionSizeInMB",scale:Be,step:Ir,off:At}]},{title:"Message TTL",about:"\
Unacknowledged messages expire after this time.",namespace:["messageTTL","message_ttl_in_seconds"],topic:["messageTTL","messageTTLInSeconds"],deletesData:!0,fields:[{label:"Expire after",scale:ge,step:gn,off:hn}]},ts("Backlog size quota","destination_storage",{label:"Size",key:"limitSize",scale:Be,off:At}),ts("Backlog age quota","message_age",{label:"Age",key:"limitTime",scale:ge,step:gn,off:At}),{title:"Deduplication",about:"A message that its producer resends is stored once.",namespace:["dedup\
lication","deduplicationEnabled"],topic:["deduplicationEnabled","deduplicationEnabled"],fields:[Rt("State")]},{title:"Compaction threshold",about:"A topic is compacted when it has grown by this size.",namespace:["compactionThreshold","compaction_threshold"],topic:["compactionThreshold","compactionThreshold"],fields:[{label:"Size",scale:Be,off:hn}]},{title:"Subscription expiry",about:"A subscription without consumers is deleted, with its backlog, after this time.",namespace:["subscriptionExpirati\
onTime","subscription_expiration_time_minutes"],topic:["subscriptionExpirationTime","subscriptionExpirationTimeInMinutes"],deletesData:!0,fields:[{label:"Expire after",scale:ge,step:Zo,off:hn}]}],Rates:[{title:"Publish rate",about:"Per second, for each topic or partition.",namespace:["publishRate","publishMaxMessageRate"],topic:["publishRate","publishRate"],isPerRegion:!0,fields:os("publishThrottlingRateInMsg","publishThrottlingRateInByte")},$n("Dispatch rate","Delivery from each topic or partit\
ion to all consumers.","dispatchRate","topicDispatchRate"),$n("Subscription dispatch rate","Delivery to each subscription.","subscriptionDispatchRate"),$n("Replication rate","Replication to each other region.","replicatorDispatchRate")],Limits:[Qe("Topics","Per namespace.",["maxTopicsPerNamespace","max_topics_per_namespace"]),Qe("Producers","Per topic or partition.",["maxProducersPerTopic","max_producers_per_topic"],["maxProducers","maxProducerPerTopic"]),Qe("Consumers","Per topic or partition.",
["maxConsumersPerTopic","max_consumers_per_topic"],["maxConsumers","maxConsumerPerTopic"]),Qe("Subscriptions","Per topic.",["maxSubscriptionsPerTopic","max_subscriptions_per_topic"],["maxSubscriptionsPerTopic","maxSubscriptionsPerTopic"]),Qe("Unacknowledged messages","Per consumer of a shared subscription. Delivery pauses at this limit.",["maxUnackedMessagesPerConsumer","max_unacked_messages_per_consumer"],["maxUnackedMessagesOnConsumer","maxUnackedMessagesOnConsumer"]),{title:"Message size",about:"\
Larger messages are rejected. The region's limit always applies.",topic:["maxMessageSize","maxMessageSize"],fields:[{label:"Maximum",scale:Be,off:ns}]}],"Schemas and automatic creation":[{title:"Schema compatibility",about:"The check that a new schema version must pass.",namespace:["schemaCompatibilityStrategy","schema_compatibility_strategy"],topic:["schemaCompatibilityStrategy","schemaCompatibilityStrategy"],method:"PUT",unset:"UNDEFINED",fields:[{label:"Strategy",choices:[...Lr,"ALWAYS_COMPAT\
IBLE","ALWAYS_INCOMPATIBLE"].map(e=>[e,e])}]},{title:"Schema enforcement",about:"A topic that has a schema rejects producers without one.",namespace:["schemaValidationEnforced","schema_validation_enforced"],topic:["schemaValidationEnforced","schemaValidationEnforced"],unset:!1,fields:[Rt("State")]},{title:"Automatic topic creation",about:"The first producer or consumer creates its topic.",namespace:["autoTopicCreation","autoTopicCreationOverride"],fields:[Rt("State","allowAutoTopicCreation"),{label:"\
Partitions",key:"defaultNumPartitions",scale:Ne,off:["none",0]}],toBody:({allowAutoTopicCreation:e,defaultNumPartitions:t})=>({allowAutoTopicCreation:e,...t?{topicType:"partitioned",defaultNumPartitions:t}:{topicType:"non-partitioned"}})},{title:"Automatic subscription creation",about:"The first consumer creates its subscription.",namespace:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],topic:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],fields:[Rt("State","all\
owAutoSubscriptionCreation")]}]};function bn({key:e,choices:t,scale:n=Ne,step:o=1,off:s},r){let i=e?r?.[e]:r;return t?t.find(([a])=>a===i)?.[1]??String(i):s&&(!(i>=0)||s.includes(i))?s[0]:fn(i*o,n)}function Br({label:e,choices:t,scale:n=Ne,step:o,off:s},r){if(t)return t.find(([,i])=>i===r)?.[0];if(s&&[s[0],"-1"].includes(r.trim().toLowerCase()))return s[1];try{return Pt(r,n,o)}catch(i){throw new Error(`${e}: ${i.message}`,{cause:i})}}function ss({fields:e,toBody:t=s=>s},n,o){let s=e.map((r,i)=>[
r.key,Br(r,n[i])]);return t(e[0].key?{...o,...Object.fromEntries(s)}:s[0][1])}var rs=Object.values(_n).flat(),Dr={TOPIC:"topic",NAMESPACE:"namespace",BROKER:"region"},is=(e,t,{quota:n})=>`${e}/${t}${n?`?backlogQuotaType=${n}`:""}`;async function Ur(e,t,n){let o=`admin/v2/namespaces${D(e)}`,s=await b(o),r=rs.map(async i=>{if(!i.namespace)return[];let{quota:a,isPerRegion:u,unset:d,namespace:[c,m]}=i,f=a||u?s[m]?.[a??t]:s[m],p=f!=null&&f!==d;if(!p&&!n.has(i)){let g=await b(`${o}/${a?"backlogQuotaMap":c}?applied=true`);n.set(i,a?g[a]:g)}let h=i.method??(c==="compactionThresho\
ld"?"PUT":"POST"),$=p?f:n.get(i);return[{policy:i,path:is(o,c,i),method:h,value:$,source:p?"namespace":"region"}]});return(await Promise.all(r)).flat()}async function jr(e){let[t,n]=[`admin/v2/${R(e)}`,B(e)],[o,s,r]=await Promise.all([b(`${t}/policies?applied=true`),b(`${t}/backlogQuotaMap`),b(`admin/v2/namespaces${D(`${n?.tenant}/${n?.namespace}`)}/backlogQuotaMap`)]);return rs.flatMap(i=>{if(!i.topic)return[];let{quota:a,method:u="POST",topic:[d,c]}=i,{value:m,source:f}=o[c],p={policy:i,path:is(
t,d,i),method:u,value:m,source:Dr[f]};return a?[{...p,value:m[a],source:s[a]?"topic":r[a]?"namespace":"region"}]:[p]})}function Fr(e,t){let{label:n,choices:o,scale:s,off:r}=e,i=bn(e,t);return l`
    <${H} label=${n} hint=${s&&`Enter ${s.example}${r?`, or \u201C${r[0]}\u201D`:""}.`}>
      ${o?l`<select name="field">${o.map(([,a])=>l`<option defaultSelected=${a===i}>${a}</option>`)}</select>`:l`<input name="field" defaultValue=${i} required ...${J} />`}
    <//>`}var as=({deletesData:e})=>e&&l`<${x} tone="warn">The change applies immediately. A lower limit can delete stored messages.<//>`;function Vr({row:{policy:e,path:t,method:n,value:o},name:s,onClose:r}){let i=async a=>{await b(t,{method:n,body:ss(e,a.getAll("field").map(String),o)})};return l`
    <${oe} title="${e.title} of ${s}" verb="Save" run=${i} onClose=${r}>
      <p>${e.about}</p>
      ${e.fields.map(a=>Fr(a,o))}
      ${as(e)}
    <//>`}function qr({row:{policy:e,path:t,source:n},name:o,onClose:s}){return l`
    <${oe} title="Reset policy" verb="Reset" isDangerous run=${async()=>{await b(t,{method:"DELETE"})}} onClose=${s}>
      <p>This removes <strong>${e.title}</strong> from <bdi>${o}</bdi>, which then inherits the value of
        ${n==="topic"?" its namespace or region":" the region"}.</p>
      ${as(e)}
    <//>`}var Hr=({policy:{fields:e},value:t})=>e.map(n=>l`<div>${e.length>1&&l`<span class="dim">${n.label}: </span>`}${bn(n,t)}</div>`);function cs({level:e,name:t,load:n}){let o=S(n,[t]),{dialog:s,open:r}=ce(o.reload),i=(d,c,m)=>l`<button aria-label="${c} ${d.policy.title}" onClick=${()=>r(m,{row:d,name:t})}>${c}</button>`,a=d=>[{title:d,cell:({policy:c})=>l`<strong>${c.title}</strong><p class="dim extra">${c.about}</p>`},{title:"Value",cell:Hr},{title:"Source",cell:({source:c})=>c===e?l`<span class="tag own">this ${e}</span>`:
l`<span class="dim">${c==="region"?"region default":c}</span>`},{title:"Actions",kind:"actions",cell:c=>l`${c.source===e&&i(c,"Reset",qr)}${i(c,"Edit",Vr)}`}],u=([d,c])=>l`<${C} columns=${a(d)} rows=${o.data?.filter(m=>c.includes(m.policy))} />`;return l`
    <${M} of=${o} />
    ${o.data&&l`<div class="policies">${Object.entries(_n).map(u)}</div>`}
    ${s}`}function ls({caller:e,namespace:t}){let n=V(new Map).current;return l`<${cs} level="namespace" name=${t} load=${()=>Ur(t,e.region,n)} />`}var us=({topic:e})=>l`<${cs} level="topic" name=${B(W(e))?.local} load=${()=>jr(e)} />`;var ps=50,ds=new Map([["","All, by name"],["favourites","Favourites"],["backlog","Largest backlog"],["rateIn","Highest rate in"],["rateOut","Highest rate out"],["stored","Largest storage"]]),ms=["backlog","rateIn","rateOut","producers","consumers","subscriptions","stored"];function yn(e){let t=`favourites.${e.role??""}`,n=()=>Ce.get(t).split(`
`).filter(B),[o,s]=v(n),r=a=>{let u=n().filter(d=>d!==a);Ce.set(t,(o.includes(a)?u:[...u,a].sort()).join(`
`)),s(n())};return{names:o,star:a=>l`<button class="star" aria-label="Favourite ${a}" aria-pressed=${o.includes(a)}
    onClick=${()=>r(a)}>${o.includes(a)?"\u2605":"\u2606"}</button>`}}var De=e=>t=>t.sum?e(t.sum):l`<span class="dim" title="Not loaded">–</span>`,zr=(e,t)=>[{title:"Topic",kind:"wide",cell:n=>l`${e(n.name)}${$e(n.name,t)}
      ${n.partitions?l` <span class="tag">${O(n.partitions,"partition")}</span>`:null}
      ${n.sum?.held?l` ${P("warn","Publishing blocked")}`:null}`},{title:"Backlog",kind:"number",cell:De(n=>l`<span class=${n.backlog?"strong":"dim"}>${y(n.backlog)}</span>`)},{title:"Slowest subscription",kind:"extra name",cell:n=>n.sum?.slowest?.[1]},{title:"In/s",kind:"number",cell:De(n=>L(n.rateIn))},{title:"Out/s",kind:"number extra",cell:De(n=>L(n.rateOut))},{title:"Producers",kind:"number extra",cell:De(n=>y(n.producers))},{title:"Consumers",kind:"number extra",cell:De(n=>y(n.consumers))},
{title:"Storage",kind:"number extra",cell:De(n=>E(n.stored))}];async function Wr(e,t){let{sums:n,...o}=await an(e,t.map(s=>s.name));return{...o,rows:t.map(s=>({...s,sum:n.get(s.name)}))}}async function Gr(e,t,n){let{byNode:o,gaps:s}=await ue(e,String(new URLSearchParams({rank:t,search:n,limit:`${ps}`})));return{gaps:s,rows:await Io(e,o,t,ps)}}function Jr(){let e=he(t=>location.hash=N("topic",{name:String(t.get("name")).trim()}));return l`
    <${j} title="Topics" />
    <${x} tone="idle">Your role has no permissions on a tenant or namespace. Enter the name of a topic that it may access.<//>
    <form class="tools" onSubmit=${e}>
      <input name="name" aria-label="Topic" placeholder="tenant/namespace/topic" required /><button class="primary">Open</button>
    </form>`}function wn({caller:e,scope:t,query:n,isTab:o}){let[s,r]=[n.get("search")??"",n.get("after")??""],i=ds.has(n.get("order")??"")?n.get("order")??"":"",a=yn(e),u=V(new Map).current,d=`${X}/topics${D(t)}?${new URLSearchParams({search:s,after:r})}`,c=S(async()=>i?null:b(d),[d,i]),m=a.names.filter(F=>F.includes(t&&`//${t}/`)&&F.toLowerCase().includes(s.trim().toLowerCase())),f=i==="favourites"?m.map(F=>({name:F})):c.data?.topics,h=S(async()=>f?Wr(t,f):i?Gr(t,i,s):void 0,[t,i,s,f],re),$=h.
data?.rows,g=S(async()=>o?null:ve(t),[t,c.data?.topics.length],q),w=()=>{let F=c.data.topics.at(-1).name;u.set(F,r),pe({after:F})},_=()=>[["topic",...ms],...($??[]).map(F=>[F.name,...ms.map(le=>F.sum?.[le])])],k=i==="favourites"?"No favourites: click the star beside a topic.":i?"This value is zero for all loaded topics.":"No topics yet.",T=l`
    <${ke} label="Search topics" value=${s} />
    <select aria-label="Show" value=${i} onChange=${A(F=>pe({order:F,after:""}))}>
      ${[...ds].map(([F,le])=>l`<option value=${F}>${le}</option>`)}
    </select>
    <${Se} name="topics" rows=${_} />`,_e=l`<${M} of=${{...h,error:c.error??h.error}} />`,Te=l`
    ${$&&l`<${C} columns=${zr(a.star,o)} rows=${$} id=${F=>F.name}
      empty=${s?l`No topic matches “<bdi>${s}</bdi>”.`:k} />`}
    <footer>
      <span class="dim">Backlogs count entries. Rates are one-minute averages. A dash means that the topic is not loaded.</span>
      ${!i&&l`
        <button disabled=${!r} onClick=${()=>pe({after:u.get(r)??""})}>${!r||u.has(r)?"Previous":"First"}</button>
        <button disabled=${!c.data?.hasMore} onClick=${w}>Next</button>`}
    </footer>`;return o?l`<header><div class="tools">${T}</div></header>${_e}${Te}`:l`
    <${j} title="Topics" about=${g.data?O(g.data.total,"topic"):"\xA0"}>
      ${T}
      <${Ct} caller=${e} scope=${t} />
      <${Nt} caller=${e} scope=${t} />
    <//>
    ${_e}
    <section class="panel" hidden=${!$&&!r}>${Te}</section>`}var fs=e=>e.scope===void 0?l`<${Jr} />`:l`<${wn} ...${e} />`;var Qr=({caller:e,namespace:t,query:n})=>l`<${wn} caller=${e} scope=${t} query=${n} isTab />`,Xr=({namespace:e,query:t})=>l`<${Mt} scope=${e} query=${t} isTab />`;async function Yr(e){let[{byNode:t,gaps:n},o]=await Promise.all([ue(e,""),ve(e)]);return{gaps:n,topicCount:o.total,total:Ae([...t.values()].map(s=>s.total))}}var Kr=e=>Promise.all([b(`admin/v2/namespaces${D(e)}/replication`),b(`admin/v2/meridian/geo/homes${D(e)}`)]),Zr=({regions:e,primary:t})=>l`
  <section class="panel facts" aria-label="Replication">
    <p><span class="dim">Regions</span> ${e.join(", ")}${e.length<2&&" (not replicated)"}</p>
    ${(e.length>1||t.home)&&l`<p><span class="dim">Primary region</span> ${Tt(t)}</p>`}
    ${t.changed_ms&&l`<p><span class="dim">Last changed</span> ${ie(t.changed_ms)}${t.by&&` by ${t.by}`}</p>`}
    ${e.length>1&&l`<a href=${N("regions")}>Replication status</a>`}
  </section>`;function ei({namespace:e,isAdmin:t}){let n=S(()=>Yr(e),[e],re),o=S(async()=>t?Kr(e):null,[e],q),[s,r]=o.data??[];return n.data?l`
    <${M} of=${{data:{},error:n.error??o.error}} />
    <${xt} ...${n.data} />
    ${s&&l`<${Zr} regions=${s} primary=${r} />`}`:null}var ti=[{tab:"",title:"Topics",Tab:Qr},{tab:"subscriptions",title:"Subscriptions",Tab:Xr},{tab:"policies",title:"Policies",Tab:ls,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:Yo,adminOnly:!0}];function hs({caller:e,query:t}){let n=t.get("name")??"";if(!/^[^/]*[^/.][^/]*\/[^/]*[^/.][^/]*$/.test(n))return l`<${x} tone="bad">“${n}” is not a namespace name: use tenant/namespace.<//>`;let[o]=n.split("/"),s=e.isOperator||e.tenants.
includes(o),r=ti.filter(u=>s||!u.adminOnly),i=r.find(u=>u.tab===t.get("tab"))??r[0],a=s?l`<a href=${N("tenant",{name:o})}>${o}</a>`:o;return l`
    <${j} title=${n} about=${l`Namespace of tenant ${a}`}>
      <${Nt} caller=${e} scope=${n} />
    <//>
    <${ei} namespace=${n} isAdmin=${s} />
    <section class="panel">
      <${wt} label="Namespace sections" view="namespace" name=${n} tabs=${r} shown=${i.tab} />
      <${i.Tab} caller=${e} namespace=${n} query=${t} />
    </section>`}var vn=(e,t)=>e?.limit?vt(e.usage,e.limit,`${t(e.usage)} of ${t(e.limit)}`):"",ni=[{title:"Node",cell:e=>l`<strong>${e.id}</strong> <span class="dim extra">${e.httpUrl.replace(/^\w+:\/\//,"")}</span> ${e.zone&&l`<span class="tag">${e.zone}</span>`}`},{title:"State",cell:e=>e.up?e.draining?P("warn","Draining"):P("good","Up"):P("bad","Down")},{title:"Raft role",kind:"extra",cell:e=>e.metadata==="none"?"":e.metadata},{title:"Disk",cell:e=>vn(e.health?.disk,E)},{title:"Memory",kind:"extra",cell:e=>vn(
e.health?.memory,E)},{title:"CPU cores",kind:"extra",cell:e=>vn(e.health?.cpu,L)},{title:"Bundles",kind:"number extra",cell:e=>y(e.bundles)},{title:"Topics",kind:"number extra",cell:e=>e.health&&y(e.health.topics)},{title:"Connections",kind:"number extra",cell:e=>e.health&&y(e.health.connections)},{title:"Version",kind:"extra",cell:e=>e.health?.version}],oi=[["underReplicated","warn","Under-replicated ledgers"],["entriesBelowAckQuorum","bad","Entries with fewer replicas than the ack quorum"],["w\
ithoutCopies","bad","Ledgers with entries that have no replica"],["inLimbo","warn","Ledgers in limbo (a node may be missing entries)"],["failedRepairs","warn","Failed repairs since the nodes started"],["repaired","good","Ledgers repaired since the nodes started"]];function $s(){let e=S(bt,[],q),{rows:t,ledgers:n}=e.data??{},o=[{title:"Metric",kind:"wide",cell:([,,s])=>s},{title:"Count",kind:"number",cell:([s,r])=>n?.(s)?P(r,y(n(s))):"0"}];return l`
    <${j} title="Nodes" about=${t&&`${t.filter(s=>s.up).length} of ${O(t.length,"node")} up`} />
    <${M} of=${e} />
    ${t&&l`
      <${Y} title="Nodes and disks"><${C} columns=${ni} rows=${t} /><//>
      <${Y} title="Ledgers">
        <${C} columns=${o} rows=${oi} />
        <footer><span class="dim">A topic's Ledgers tab lists its ledgers and the nodes that store them.</span></footer>
      <//>`}`}var kn={rateIn:"messagesIn",rateOut:"messagesOut",throughputIn:"bytesIn",throughputOut:"bytesOut"},gs=Object.keys(kn);function si(e,t){let n=gs.map(o=>{let s=t?e.total[kn[o]]-t.total[kn[o]]:-1,r=t?(e.takenAt-t.takenAt)/1e3:0;return[o,s>=0&&r>0?s/r:e.total[o]]});return Object.fromEntries(n)}var Sn=class{samples=[];#e=new Map;add(t,n){let o={at:t,backlog:0,rateIn:0,rateOut:0,throughputIn:0,throughputOut:0};for(let[s,r]of n){let i=this.#e.get(s),a=i?.reading.takenAt===r.takenAt?i.rates:si(r,i?.reading);
this.#e.set(s,{reading:r,rates:a}),gs.forEach(u=>o[u]+=a[u]),o.backlog+=r.total.backlog}return this.samples=[...this.samples.filter(s=>t-s.at<=3e5),o],o}},Xe=new Map;function It(e){let t=Xe.get(e)??new Sn;Xe.delete(e),Xe.set(e,t);for(let n of[...Xe.keys()].slice(0,-20))Xe.delete(n);return t}var ri=3e4,_s=(e,t)=>[[e,"in"],[t,"out"]];function ii(e,t){let n=t**Math.floor(Math.log(Math.max(1,e))/Math.log(t)),o=n*10**Math.floor(Math.log10(Math.max(1,e/n)));return([1,2,5].find(s=>s*o>=e)??10)*o}function Tn({title:e,samples:t,lines:n,format:o}){let[s,r]=[t[0],t[t.length-1]],i=Math.max(ri,r.at-s.at),a=ii(1.05*Math.max(...t.flatMap(c=>n.map(([m])=>c[m]))),o===E?1024:1e3),u=c=>100-100*(r.at-c.at)/i,d=n.map(([c],m)=>{let f=h=>100-100*h[c]/a,p=t.map(h=>`${u(h)},${f(h)}`).join(" ");return l`<g class="line-${m}">
      <polyline class="before" points="0,${f(s)} ${u(s)},${f(s)}" />
      <polygon points="${u(s)},100 ${p} 100,100" /><polyline points=${p} />
      <polyline class="now" points="100,${f(r)} 100,${f(r)}" />
    </g>`});return l`
    <section class="panel chart" aria-label=${e}>
      <h2>${e}</h2>
      <div class="legend">
        ${n.map(([c,m],f)=>l`<span class="line-${f}"><strong>${o(r[c])}</strong> ${m}</span>`)}
      </div>
      <div class="plot">
        <span class="dim">${o(a)}</span>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true"><path d="M0,0H100M0,50H100M0,100H100" />${d}</svg>
      </div>
      <div class="axis dim"><span>${G(i)} ago</span>${u(s)>50&&l`<span>collecting samples…</span>`}<span>now</span></div>
    </section>`}var Lt=({samples:e})=>l`
  <div class="columns three">
    <${Tn} title="Messages per second" samples=${e} format=${L} lines=${_s("rateIn","rateOut")} />
    <${Tn} title="Bytes per second" samples=${e} format=${E} lines=${_s("throughputIn","throughputOut")} />
    <${Tn} title="Backlog" samples=${e} format=${L} lines=${[["backlog","entries"]]} />
  </div>`;var ai=92,Ye=e=>e.isWell?e.connection.isUp?"good":"idle":"bad",xn=({lag:e})=>e.messages?`${O(e.messages,"message")}, ${G(e.ageMs)}`:"None";function ci({connection:e,isWell:t}){return e.isUp?t?"Connected":"Stalled":t?"Idle":"Disconnected"}var li=({connection:e,rateTo:t,rateFrom:n})=>e.isUp?`\u2192 ${L(t)}/s  \u2190 ${L(n)}/s`:"No connection";function Bt({own:e,links:t}){let n=r=>100*(r+.5)/t.length,o=(r,i)=>({left:`${r}%`,top:`${i}%`}),s=t.map((r,i)=>l`
      <div class="label" style=${o(t.length>1?56:50,n(i))}>
        <strong>${r.lag.messages?xn(r):"No backlog"}</strong>
        <span class="dim">${li(r)}</span>
      </div>
      <div class="place ${Ye(r)}" style=${o(86,n(i))}>
        <strong>${r.name}</strong><span class="state ${Ye(r)}">${ci(r)}</span>
      </div>`);return l`
    <div class="map" role="group" aria-label="Map of regions">
      <div style=${{height:`${Math.max(1,t.length)*ai}px`}}>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          ${t.map((r,i)=>l`<path class=${Ye(r)} d="M14,50 H20 C32,50 28,${n(i)} 42,${n(i)} H86" />`)}
        </svg>
        <div class="place own" style=${o(t.length?14:50,50)}><strong>${e}</strong><span class="dim">This region</span></div>
        ${s}
      </div>
    </div>`}var ui=8,pi=.9,di=[{title:"Topic",kind:"wide",cell:e=>$e(e.topic)},{title:"Subscription",kind:"name",cell:e=>e.name},{title:"Consumers",kind:"number extra",cell:e=>y(e.consumers)},{title:"Backlog",kind:"number",cell:e=>y(e.backlog)}];async function mi(e){let[{byNode:t,gaps:n},o,s]=await Promise.all([ue(e,""),Et(e,ui),ve(e)]),[r,i]=[[...t.values()],It(e)];return i.add(Date.now(),t),{gaps:n.length?n:o.gaps,samples:i.samples,topicCount:s.total,total:Ae(r.map(a=>a.total)),throttled:[...new Set(r.flatMap(
a=>a.throttled))],slowest:o.rows.filter(a=>a.backlog)}}function fi({total:e,throttled:t},n,o){let s=[];for(let{id:u,up:d,health:c}of o?.rows??[]){let m=c?.disk?c.disk.usage/c.disk.limit:0;d||s.push(["bad",`Node ${u} is down.`,"nodes"]),m>=pi&&s.push(["warn",`The disk of node ${u} is ${y(m*100)} % full.`,"nodes"])}let[r,i]=[o?.ledgers("withoutCopies"),o?.ledgers("underReplicated")];r&&s.push(["bad",`${O(r,"ledger")} with entries that have no replica.`,"nodes"]),i&&s.push(["warn",`${O(i,"under-rep\
licated ledger")}.`,"nodes"]);for(let u of n?.links??[])u.isWell||s.push(["bad",`Region ${u.name}: ${u.state}.`,"regions"]);e.held&&s.push(["warn",`Publishing is blocked on ${O(e.held,"topic or partition","topics or partitions")}.`,"topics"]);let a=`${t.slice(0,5).join(", ")}${t.length>5?", \u2026":""}`;return a&&s.push(["warn",`${O(t.length,"tenant is","tenants are")} throttled: ${a}.`,"tenants"]),s}function bs({caller:e,scope:t}){let n=S(()=>mi(t),[t],re),o=S(async()=>t.includes("/")?null:Ge(t),
[t],q),s=S(async()=>t?null:bt(),[t],q);if(!n.data)return l`<${j} title="Overview" /><${M} of=${n} />`;let{samples:r,total:i,topicCount:a,slowest:u,gaps:d}=n.data,c=fi(n.data,o.data,s.data),m=[n,o,s].every(p=>p.data!==void 0&&!p.error)&&!d.length,f=s.data?.rows.filter(p=>p.up).length;return l`
    <${j} title="Overview" about="${t&&`${t} in `}${t?"region":"Region"} ${e.region}, Meridian ${e.version}">
      ${m&&!c.length&&P("good","Healthy")}
    <//>
    <${M} of=${{...n,error:n.error??o.error??s.error}} />
    ${c.map(([p,h,$])=>l`<${x} tone=${p}>${h} <a href=${N($)}>See ${$}</a><//>`)}
    <div class="tiles">
      <${U} label="Topics" value=${y(a)} about="${y(i.loaded)} loaded" />
      <${U} label="Producers" value=${y(i.producers)} />
      <${U} label="Consumers" value=${y(i.consumers)} about=${O(i.subscriptions,"subscription")} />
      <${U} label="Storage" value=${E(i.stored)} about="in loaded topics" />
      ${s.data&&l`<${U} label="Nodes up" value="${f} of ${s.data.rows.length}" />`}
      ${o.data?.links.length?l`<${U} label="Replication backlog" value=${y(o.data.unreplicated.messages)} about="RPO ${G(o.data.unreplicated.ageMs)}" />`:null}
    </div>
    <${Lt} samples=${r} />
    <div class="columns">
      <${Y} title="Largest backlogs" tools=${l`<a href=${N("subscriptions")}>All subscriptions</a>`}>
        <${C} columns=${di} rows=${u} id=${Le} empty="No subscription has a backlog." />
      <//>
      ${o.data?.links.length?l`
        <${Y} title="Regions" tools=${l`<a href=${N("regions")}>Details</a>`}>
          <${Bt} own=${e.region} links=${o.data.links} />
        <//>`:null}
    </div>`}var ys=({what:e,advice:t})=>`Blocked: ${e}. Remedy: ${t}.`;function ws({namespace:{name:e,regions:t,home:n},own:o,onClose:s}){let[r,i]=v(t.find(g=>g!==(n?.home??o))??o),[a,u]=v(!1),d=g=>b("ui/api/switchover",{method:"POST",body:{namespace:e,to:r,redeliver:a,...g}}),c=S(()=>d({dryRun:!0}),[r,a]),m=async()=>{let{outcome:g,obstacle:w,pauseMs:_=0,redelivered:k=0}=await d({dryRun:!1});if(w)throw new Error(`${e} was not switched over. ${ys(w)}`);if(g==="there")return`${r} was already the primary regio\
n of ${e}.`;let T=k?` ${O(k,"message")} will be redelivered.`:"";return`${r} is now the primary region of ${e}. It was unavailable for ${G(_)}.${T}`},{outcome:f,steps:p=[],obstacle:h,obstacles:$=h?[h]:[]}=c.data??{};return l`
    <${ae} title="Switch over ${e}" verb="Switch over" name=${e} isReady=${f==="would"} run=${m} onClose=${s}>
      <label>New primary region
        <select value=${r} onChange=${A(i)}>${t.map(g=>l`<option value=${g}>${g}</option>`)}</select>
      </label>
      <label class="check"><input type="checkbox" checked=${a} onChange=${()=>u(!a)} />
        Do not wait for unacknowledged messages; they are redelivered (--redeliver)</label>
      <section class="plan" aria-label="Dry run">
        <header><h3>Dry run: nothing is changed yet</h3><button type="button" onClick=${c.reload}>Refresh</button></header>
        <${M} of=${c} />
        ${f==="there"&&l`<p>${r} is already the primary region.</p>`}
        <ol>${p.map(g=>l`<li>${g}</li>`)}</ol>
        ${$.map(g=>l`<${x} tone="warn">${ys(g)}<//>`)}
      </section>
    <//>`}var hi=[{title:"To region",kind:"strong",cell:e=>e.name},{title:"State",kind:"wide",cell:e=>l`${P(Ye(e),e.state)}${e.advice&&l`<p class="dim">${e.advice}</p>`}`},{title:"Replication backlog",kind:"number extra",cell:xn},{title:"Bytes",kind:"number extra",cell:e=>E(e.lag.bytes)}],$i=[{title:"Topic",kind:"wide",cell:e=>l`${$e(e.name)}${e.trouble&&l`<p class="dim">${e.trouble}</p>`}`},{title:"To region",cell:e=>e.region},{title:"Messages",kind:"number",cell:e=>y(e.messages)},{title:"Age",kind:"numb\
er extra",cell:e=>G(e.ageMs)}];function vs({caller:e,scope:t,query:n}){let o=n.get("search")??"",s=S(()=>Ge(t),[t],re),r=S(async()=>o?Ge(t,o):null,[t,o],re),[i,a]=v(null),u=l`<${j} title="Regions" about="Replication from ${e.region} to other regions. For the opposite direction, open that region's console." />`;if(!s.data)return l`${u}<${M} of=${s} />`;let{links:d,unreplicated:c,localNamespaces:m}=s.data,{namespaces:f,hasMore:p}=r.data??s.data,h=d.flatMap(_=>_.laggingTopics.map(k=>({...k,region:_.
name}))),$=[{title:"Namespace",kind:"wide",cell:_=>kt(_.name)},{title:"Regions",kind:"extra",cell:_=>_.regions.join(", ")},{title:"Primary region",cell:_=>Tt(_.home)},{title:"Last changed",kind:"extra",cell:({home:_})=>_?.changed_ms&&`${ie(_.changed_ms)}${_.by?` by ${_.by}`:""}`}],g=_=>l`<button aria-label="Switch over ${_.name}" onClick=${()=>a(_)}>Switch over…</button>`;e.isOperator&&$.push({title:"Actions",kind:"actions",cell:g});let w=c.messages?`${O(c.messages,"message")} would be lost`:"\
no messages would be lost";return l`
    ${u}<${M} of=${s} />
    ${d.length>0&&l`<${x} tone=${c.messages&&d.some(_=>!_.isWell)?"warn":"idle"}>
      <strong>RPO ${G(c.ageMs)}.</strong> If ${e.region} failed now, ${w}.${m>0&&` This excludes ${O(m,"namespace")} without replication.`}<//>`}
    <${Y} title="Links">
      <${Bt} own=${e.region} links=${d} />
      <${C} columns=${hi} rows=${d} empty=${l`No other region is registered: see <code>meridian admin clusters create</code>.`} />
    <//>
    <${Y} title="Replicated namespaces" tools=${l`<${ke} label="Search namespaces" value=${o} />`}>
      <${C} columns=${$} rows=${f} id=${_=>_.name} empty=${o?"No namespace matches.":"No namespace is replicated."} />
      ${p&&l`<footer><span class="dim">Showing the first ${f.length}. Search to see the others.</span></footer>`}
    <//>
    ${h.length>0&&l`<${Y} title="Largest replication backlogs">
      <${C} columns=${$i} rows=${h.sort((_,k)=>k.messages-_.messages)} />
    <//>`}
    ${i&&l`<${ws} namespace=${i} own=${e.region} onClose=${()=>a(null)} />`}`}var ks=["rateIn","rateOut","backlog","stored","producers","consumers"],Ss=e=>e.value?e.used/e.value:1,On=({used:e,value:t,unit:n})=>vt(e,t,n.startsWith("bytes")?`${E(e)} of ${E(t)}${n.slice(5)}`:`${y(e)} of ${y(t)} ${n}`);async function En(e){let[{byNode:t,gaps:n},{byNamespace:o}]=await Promise.all([ue(e,"tenants"),ve(e)]),s=new Map;for(let[i,a]of Object.entries(o)){let[u]=i.split("/");s.set(u,(s.get(u)??0)+a)}let r=[...Pe([...t.values()].map(i=>i.tenants))].map(([i,a])=>{let u=a.map(c=>c.throttling),
d=u.flatMap(c=>c.throttles).filter(c=>c.active);return{name:i,topicCount:s.get(i)??0,total:Ae(a.map(c=>c.total)),isSuspended:u[0].suspended,quotas:Co(u).sort((c,m)=>Ss(m)-Ss(c)),throttles:d,throttledBy:[...new Set(d.map(c=>c.limit))]}});return{gaps:n,byNamespace:o,rows:r.sort((i,a)=>a.throttledBy.length-i.throttledBy.length||_t(i,a))}}function Mn({isSuspended:e,throttledBy:t,quotas:n}){return e?P("bad","Suspended"):t.length?P("warn",`Throttled: ${t.join(", ")}`):n.some(o=>o.near)?P("warn","Near \
quota"):P("good","OK")}function gi({quotas:e,throttles:t}){let n=e.find(o=>!t.length||t.some(({limit:s})=>s===o.limit&&o.near));return n?On(n):t.length?`${t[0].value} (${t[0].owner})`:l`<span class="dim">No quota</span>`}var _i=[{title:"Tenant",kind:"wide",cell:e=>l`<a class="name" href=${N("tenant",{name:e.name})}>${e.name}</a>`},{title:"State",cell:Mn},{title:"Closest limit",kind:"extra",cell:gi},{title:"Topics",kind:"number extra",cell:e=>y(e.topicCount)},{title:"In/s",kind:"number",cell:e=>L(
e.total.rateIn)},{title:"Out/s",kind:"number extra",cell:e=>L(e.total.rateOut)},{title:"Backlog",kind:"number extra",cell:e=>y(e.total.backlog)},{title:"Storage",kind:"number extra",cell:e=>E(e.total.stored)}];function Ts({scope:e,query:t}){let n=t.get("search")??"",o=S(()=>En(e),[e],q),s=o.data?.rows.filter(i=>i.name.toLowerCase().includes(n.trim().toLowerCase())),r=()=>[["tenant","topics","bites",...ks],...(s??[]).map(i=>[i.name,i.topicCount,i.throttledBy.join(" "),...ks.map(a=>i.total[a])])];
return l`
    <${j} title="Tenants" about=${o.data&&`${O(o.data.rows.length,"tenant")}. Rates, backlogs and storage cover loaded topics.`}>
      <${ke} label="Search tenants" value=${n} /><${Se} name="tenants" rows=${r} />
    <//>
    <${M} of=${o} />
    ${s&&l`<section class="panel">
      <${C} columns=${_i} rows=${s} id=${i=>i.name} empty="No tenant matches." />
    </section>`}`}var bi=[{title:"Namespace",kind:"wide",cell:e=>kt(e.name)},{title:"Topics",kind:"number",cell:e=>y(e.topics)}],yi=[{title:"Quota",cell:e=>e.limit},{title:"Usage",kind:"wide",cell:On}],wi=[{title:"Limit",kind:"wide",cell:e=>l`<strong>${e.limit}</strong> of ${e.owner}: ${e.value}<p class="dim">${e.remedy}</p>`},{title:"State",cell:e=>e.active?P("warn","Throttled"):P("idle","Ended")},{title:"Node",kind:"number extra",cell:e=>e.node},{title:"Since",kind:"extra",cell:e=>ie(e.since)},{title:"Events",kind:"\
number extra",cell:e=>y(e.times)},{title:"Longest wait",kind:"number extra",cell:e=>G(e.longestWaitMs)}],Dt=(e,t,n="")=>({title:e,kind:`number ${n}`,cell:o=>l`<span class="dim extra">${y(o[`msg${t}`])} · </span>${E(o[`bytes${t}`])}`}),vi=[{title:"Namespace",kind:"wide",cell:e=>l`${e.namespace} ${e.deleted&&l`<span class="tag">deleted</span>`}`},Dt("Published","In"),Dt("Delivered","Out","extra"),Dt("From other regions","ReplicatedIn","extra"),Dt("To other regions","ReplicatedOut","extra"),{title:"\
Storage",kind:"number",cell:e=>E(e.storedBytes)}];function ki({name:e}){let n=S(()=>b(`admin/v2/tenants/${encodeURIComponent(e)}/usage`).catch(o=>{if(o instanceof ee&&o.status===404)return null;throw o}),[e],q);return n.data?l`<${Y} title="Total usage">
    <${C} columns=${vi} rows=${n.data.namespaces} empty="No usage recorded yet." />
  <//>`:n.error&&l`<${M} of=${n} />`}async function Si(e){if(!/^[^/]*[^/.][^/]*$/.test(e))throw new Error(`\u201C${e}\u201D is not a tenant name.`);let t=`admin/v2/tenants/${encodeURIComponent(e)}`,[n,o,{byNode:s},{rows:r,gaps:i,byNamespace:a}]=await Promise.all([b(t),b(`admin/v2/namespaces/${encodeURIComponent(e)}`),we(`${t}/throttling`),En(e)]),u=[...s].flatMap(([c,m])=>m.throttles.map(f=>({...f,node:c}))),d=o.map(c=>({name:c,topics:a[c]??0}));return{record:n,namespaces:d,throttles:u,gaps:i,row:r.
at(0)}}function Ti(e){return Array.isArray(e)?e.join(", ")||"none":typeof e=="object"&&e?Object.entries(e).map(t=>t.join(" ")).join(", "):String(e)}function xs({caller:e,query:t}){let n=t.get("name")??"",o=S(()=>Si(n),[n],q),{record:s,namespaces:r,throttles:i,row:a}=o.data??{};return l`
    <${j} title=${n} about=${a&&Mn(a)}>
      <a class="button" href=${N("topics",{search:`${n}/`})}>View topics</a>
      <${Ct} caller=${e} scope=${n} />
    <//>
    <${M} of=${o} />
    ${a&&l`
      <${xt} total=${a.total} topicCount=${a.topicCount} />
      <${Y} title="Namespaces"><${C} columns=${bi} rows=${r} empty="No namespaces yet." /><//>
      <${Y} title="Throttling"><${C} columns=${wi} rows=${i} empty="Not throttled in the last five minutes." /><//>
      <${ki} name=${n} />
      <div class="columns">
        <${Y} title="Quotas"><${C} columns=${yi} rows=${a.quotas} empty="No tenant quotas are set." /><//>
        <${Y} title="Configuration"><dl>${Object.entries(s).map(([u,d])=>l`<dt>${u}</dt><dd>${Ti(d)}</dd>`)}</dl><//>
      </div>`}`}var xi=100,Oi=1e5,Ei=new Set(["null","boolean","int","long","float","double","bytes","string"]),Mi=new TextDecoder("utf-8",{fatal:!0,ignoreBOM:!0}),Ze=e=>Array.from(e,t=>t.toString(16).padStart(2,"0")).join(""),Ni=e=>Number.isSafeInteger(Number(e))?Number(e):String(e),Cn=e=>[6,7,8,9].map(t=>Number(e.toPrecision(t))).find(t=>Math.fround(t)===e)??e;function Ci(e,t){let n=BigInt.asIntN(e.length*8,BigInt(`0x0${Ze(e)}`)),o=String(n<0?-n:n).padStart(t+1,"0");return`${n<0?"-":""}${t?`${o.slice(0,-t)}.${o.
slice(-t)}`:o}`}function Pi({logicalType:e,scale:t=0},n){return n instanceof Uint8Array?e==="decimal"&&n.length<=64&&t<=200?Ci(n,t):`0x${Ze(n)}`:typeof n!="number"?n:e==="date"?Z(n*864e5).split("T")[0]:e==="timestamp-millis"?Z(n):e==="timestamp-micros"&&n>=0?Z(Math.floor(n/1e3)).replace("Z",`${String(n%1e3).padStart(3,"0")}Z`):Number.isFinite(n)?n:String(n)}function Ke(e,t,n){if(Array.isArray(e))return e.forEach(s=>Ke(s,t,n));if(typeof e!="object"||!e)return;if(e.name){let s=e.namespace??t,r=e.name.
includes(".")||!s?e.name:`${s}.${e.name}`;t=r.slice(0,Math.max(0,r.lastIndexOf("."))),n.set(r,{type:e,space:t})}let o=(e.fields??[]).map(s=>s.type);Ke([e.type,e.items,e.values,...o],t,n)}var Nn=class{at=0;values=0;constructor(t,n){this.bytes=t,this.named=n,this.spaces=new Map([...n.values()].map(({type:o,space:s})=>[o,s]))}take(t){if(!(t>=0&&this.at+t<=this.bytes.length))throw new Error("it ends too early");return this.bytes.slice(this.at,this.at+=t)}long(){for(let[t,n]=[0n,0n];n<70n;n+=7n){let[
o]=this.take(1);if(t|=BigInt(o&127)<<n,o<128)return t>>1n^-(t&1n)}throw new Error("a number has no end")}choose(t){let n=Number(this.long());if(!(n in t))throw new Error(`there is no choice ${n}`);return t[n]}blocks(t){let n=[];for(let o=this.long();o!==0n;o=this.long()){o<0&&this.long();for(let s=Math.abs(Number(o));s>0;s--)n.push(t())}return n}read(t,n,o){if(o>xi||++this.values>Oi)throw new Error("it has more values than are shown");if(Array.isArray(t))return this.read(this.choose(t),n,o+1);if(typeof t!=
"string")return Pi(t,this.plain(t,this.spaces.get(t)??n,o+1));if(Ei.has(t))return this.read({type:t},n,o);let s=this.named.get(`${n}.${t}`)??this.named.get(t);if(!s)throw new Error(`the schema has no type ${t}`);return this.read(s.type,n,o)}plain(t,n,o){let s=r=>this.read(r,n,o);switch(t.type){case"null":return null;case"boolean":return this.take(1)[0]!==0;case"int":case"long":return Ni(this.long());case"float":return Cn(new DataView(this.take(4).buffer).getFloat32(0,!0));case"double":return new DataView(
this.take(8).buffer).getFloat64(0,!0);case"bytes":return this.take(Number(this.long()));case"string":return Mi.decode(this.take(Number(this.long())));case"fixed":return this.take(t.size);case"enum":return this.choose(t.symbols);case"array":return this.blocks(()=>s(t.items));case"map":return Object.fromEntries(this.blocks(()=>[s("string"),s(t.values)]));case"record":case"error":return Object.fromEntries(t.fields.map(r=>[r.name,s(r.type)]));default:return s(t.type)}}},et=e=>JSON.parse(e.replace(/("(?:[^"\\]|\\[^])*"?)|\/\/[^\n\r]*|\/\*[^]*?(?:\*\/|$)|^\ufeff|\0/g,
(t,n)=>n??" "));function Os(e,t){let n=new Map;Ke(e,"",n);let o=new Nn(t,n),s=o.read(e,"",0);if(o.at<t.length)throw new Error("bytes are left over");return s}var Es=864e5,Ai=new TextDecoder("utf-8",{fatal:!0}),Ue=(e,t=0)=>Number(e.getBigInt64(t)),Pn=e=>Z(Ue(e)),An={BOOLEAN:[1,e=>e.getInt8(0)!==0],INT8:[1,e=>e.getInt8(0)],INT16:[2,e=>e.getInt16(0)],INT32:[4,e=>e.getInt32(0)],INT64:[8,e=>e.getBigInt64(0)],FLOAT:[4,e=>Cn(e.getFloat32(0))],DOUBLE:[8,e=>e.getFloat64(0)],DATE:[8,Pn],TIME:[8,Pn],TIMESTAMP:[8,Pn],INSTANT:[12,e=>Z(Ue(e)*1e3+e.getInt32(8)/1e6)],LOCAL_DATE:[8,e=>Z(Ue(e)*Es).split("T")[0]],LOCAL_TIME:[8,e=>Z(Ue(e)/1e6).slice(11,-1)],LOCAL_DATE_TIME:[
16,e=>Z(Ue(e)*Es+Ue(e,8)/1e6).slice(0,-1)]},Ms=Object.keys(An),Rn=e=>Uint8Array.from(atob(e),t=>t.charCodeAt(0));function Ut(e,t){try{let n=new TextDecoder("utf-8",{fatal:!0}).decode(e,{stream:t});if(!/[^\P{Cc}\t\r\n]/u.test(n))return n}catch{}return`0x${Ze(e)}`}function Ri({data:e,properties:t={}},n){let o=(r,i)=>{let a=JSON.parse(e)[r],u=typeof a=="string"?a:JSON.stringify(a);return Ns({type:t[`${r}.schema.type`]??"NONE",data:u},i)};if(t["kv.encoding.type"]==="SEPARATED")return o("value",n);let s=4+
Math.max(0,new DataView(n.buffer).getInt32(0));return`${o("key",n.slice(4,s))} \u2192 ${o("value",n.slice(s+4))}`}function Ns(e,t){if(e.type==="NONE"||e.type==="BYTES")return Ut(t);if(e.type==="JSON")return Ai.decode(t);if(e.type==="STRING")return new TextDecoder(e.properties?.__charset,{fatal:!0}).decode(t);if(e.type==="AVRO")return JSON.stringify(Os(et(e.data),t));if(e.type==="KEY_VALUE")return Ri(e,t);if(!Object.hasOwn(An,e.type))throw new Error("the console does not support this type");let[n,
o]=An[e.type];if(t.length!==n)throw new Error(`it has ${t.length} bytes instead of ${n}`);return String(o(new DataView(t.buffer)))}function tt(e,t){if(e.payload===null)return{text:"",note:"The value is null."};let n=Rn(e.payload);if(n.length<e.size)return{text:Ut(n,!0),note:`Showing the first ${E(n.length)} of ${E(e.size)}, undecoded.`};try{return{text:t?Ns(t,n):Ut(n)}}catch(o){return{text:Ut(n),note:`Cannot decode as ${t?.type}: ${o.message}.`}}}function je(e){try{return/^\s*[[{]/.test(e)&&!/[\d.]{16}/.
test(e)?JSON.stringify(JSON.parse(e),null,2):e}catch{return e}}var Cs=e=>new TextDecoder({fffe:"utf-16le",feff:"utf-16be"}[Ze(e.slice(0,2))]).decode(e);var Ii=50,Li=2e3,Bi=2e4,[Di,Ui]=[50,2e3],[ji,Fi]=[10,200],Vi=6,Ft=e=>`admin/v2/schemas/${R(e).replace(/^[^/]*\//,"")}`,de=async e=>(await b(`${Ft(e)}/schemas`)).getSchemaResponses,nt=(e,t,n)=>b(`${X}/messages/${R(e)}${t?`/${rn(t)}`:""}?${n}`);function qi({key:e,property:t,text:n,from:o=-1/0,until:s=1/0},{publishTime:r,message:i,text:a}){let[u,...d]=t.split("="),c=new Map(Object.entries(i?.properties??{}));return r>=o&&r<=s&&(!e||i?.key===e)&&(!t||(d.length?c.get(u.trim())===d.join("=").trim():c.
has(u)))&&(!n||a.toLowerCase().includes(n.toLowerCase()))}function Hi({id:e,publishTime:t,producer:n,schemaVersion:o,sealed:s,messages:r},i,a){let u={id:e,partition:a,publishTime:t,producer:n};if(s)return[{...u,text:"",note:`The value cannot be shown: ${s}.`}];let d=o===null?i.at(-1):i.find(c=>c.version===o);return r.map(c=>({...u,id:c.index===null?e:`${e}:${c.index}`,message:c,schema:d,...tt(c,d)}))}function Ps(e,t){let[[n,o],[s,r]]=[e,t].map(i=>i.split(":").map(Number));return n<s||n===s&&o<r}
var In=class{buffer=[];hasMore=!0;fetched=0;#e="";#n;constructor(t,n){this.topic=t,this.filter=n}#t(){let t=async(s,r)=>{if(s===void 0)return"";let{ledgerId:i,entryId:a}=await b(`admin/v2/${R(this.topic)}/messageid/${Math.max(0,s)}`);return`${Math.max(0,i)}:${a+r}`},{from:n,until:o}=this.filter;return Promise.all([t(n,-1),t(o&&o+1,0)])}async fetch(t){let[n,o]=this.#n??=await this.#t(),[s,r,{source:i}]=[n||"0:-1",this.#e||o,this.filter],a={newest:r&&`before=${r}`,oldest:`after=${this.#e||s}`}[i],
u=a===void 0?i.slice(3):null,{entries:d,hasMore:c}=await nt(this.topic,u,`limit=${t}&${a??`skip=${this.fetched}`}`);this.buffer=d,this.fetched+=d.length,this.#e=d.at(-1)?.id??this.#e;let m=i==="newest"?!Ps(s,this.#e):o&&!Ps(this.#e,o);this.hasMore=c&&d.length>0&&!m}},jt=class{rows=[];scanned=0;isCancelled=!1;#e;#n;constructor(t,n){this.filter=n,this.#n=t.map(o=>new In(o,n))}get hasMore(){return this.#n.some(t=>t.hasMore||t.buffer.length>0)}async#t(){let{length:t}=this.#n,n=this.#n.filter(r=>r.hasMore&&
!r.buffer.length),o=async()=>{for(let r;!this.isCancelled&&(r=n.pop());){let i=Math.ceil((r.fetched?Ui:Di)/t);try{await r.fetch(Math.min(Fi,Math.max(ji,i)))}catch(a){if(t===1||!(a instanceof ee&&a.status===404))throw a;r.hasMore=!1}}},s=await Promise.allSettled(Array.from({length:Math.min(Vi,n.length)},o));for(let r of s)if(r.status==="rejected")throw r.reason}async more(){let t=this.#n,n=this.#e??=await de(t[0].topic),o=this.filter.source==="newest",s=this.rows.length+Ii,r=this.scanned+Math.min(
Bi,Li*t.length),i=({buffer:[a]})=>a?o?-a.publishTime:a.publishTime:1/0;for(;this.hasMore&&!this.isCancelled&&this.rows.length<s&&this.scanned<r;){await this.#t();let a=t.reduce((m,f)=>i(f)<i(m)?f:m),u=a.buffer.shift();if(!u)break;let d=t.length>1?t.indexOf(a):void 0,c=Hi(u,n,d).filter(m=>qi(this.filter,m));this.rows.push(...o?c.reverse():c),this.scanned++}}};var zi=["REAL_TOPIC","REAL_SUBSCRIPTION","ORIGIN_MESSAGE_ID","ORIGIN_MESSAGE_IDY_TIME","RECONSUMETIMES","DELAY_TIME"],Wi=500,Gi=524288;function ot(e){let t=e?.properties.REAL_TOPIC;return t===void 0?void 0:B(t.includes("/")?t:`public/default/${t}`)?.full??t}function Ji(e,t){if(e.sealed)return"encrypted, chunked or damaged";if(e.messages.some(n=>W(ot(n)??t)!==W(t)))return"from another topic";if(e.messages.some(n=>n.hasBinaryKey||n.payload===null))return"with an ordering key, a binary key or a nul\
l value"}var Qi=({payload:e,key:t,properties:n,eventTime:o})=>({payloadBase64:e,key:t,properties:Object.fromEntries(Object.entries(n).filter(([s])=>!zi.includes(s))),eventTime:o&&Z(o)});async function Xi(e,t,n){for(let o=0;o<n.length;){let s=[];for(let a=0;o<n.length&&s.length<Wi&&(a+=JSON.stringify(n[o]).length,!(a>Gi&&s.length));o++)s.push(Qi(n[o]));let i=(await b(`topics/${R(e)}`,{method:"POST",body:{schemaVersion:t,messages:s}})).messagePublishResults.find(a=>a.errorCode);if(i)throw new Error(
`${e} did not take a message: ${i.errorMsg}`)}}function Yi(e,t,n){let o=t.find(s=>s.version===e.schemaVersion);if(!(!o||o.type==="NONE"))return n.findLast(s=>s.type===o.type&&s.data===o.data)?.version??null}async function As({topic:e,subscription:t,backlog:n,target:o},s,r){if(/^\.\.?$/.test(t))throw new Error("A browser cannot acknowledge on this subscription: use another.");let[i,a]=await Promise.all([de(e),de(o)]),u=`topics/${R(e)}/subscription/${encodeURIComponent(t)}/ack`;for(let[d,c]=[0,0];d<
n&&r();){let{entries:m}=await nt(e,t,`whole&skip=${c}&limit=${Math.min(100,n-d)}`);if(!m.length)break;d+=m.length;let f=[];for(let p of m){let h=Yi(p,i,a),$=Ji(p,o)??(h===null?"with a schema that the topic does not have":"");$||h===null?(s.left.set($,(s.left.get($)??0)+Math.max(1,p.messages.length)),c++):f.length&&f[f.length-1].version===h?f[f.length-1].entries.push(p):f.push({version:h,entries:[p]})}for(let p of f){let h=p.entries.flatMap($=>$.messages);await Xi(o,p.version,h),await b(u,{method:"\
POST",body:{messageIds:p.entries.map($=>$.id)}}),s.moved+=h.length}}}var Ki=100,Zi=500,Ls=new TextEncoder,ea=new Map([["date",86400000000000n],["timestamp-millis",1000000n],["timestamp-micros",1000n]]);function Bs(e){let t=new Map;Ke(e,"",t);let n=new Map([...t.values()].map(({type:o,space:s})=>[o,s]));return function o(s,r){return typeof s=="string"?t.get(`${r}.${s}`)??t.get(s)??{type:{type:s},space:r}:typeof s.type=="object"?o(s.type,r):{type:s,space:n.get(s)??r}}}function st(e){let t=[],n=BigInt(e)<<1n^BigInt(e)>>63n;for(;n>0x7fn;n>>=7n)t.push(Number(n&0x7fn)|
128);return[...t,Number(n)]}var Ln=e=>[st(e.length),e],Rs=e=>e.length?[st(e.length),e,0]:0,Is=e=>typeof e=="object"&&e!==null&&!Array.isArray(e);function ta({logicalType:e},t){if(Number.isSafeInteger(t)||typeof t=="string"&&/^-?\d+$/.test(t))return BigInt(t);let n=ea.get(e),o=typeof t=="string"&&/^\d{4}-\d\d-\d\d/.test(t)?Date.parse(t):NaN;if(!n||Number.isNaN(o))return;let s=/\.\d{3}(\d{1,3})/.exec(t)?.[1].padEnd(3,"0")??0;return(BigInt(o)*1000000n+BigInt(s)*1000n)/n}function na({logicalType:e,scale:t=0,
size:n},o){let s=/^0x((?:[\da-f]{2})*)$/i.exec(o)?.[1]??(o===""?"":void 0),[,r,i=""]=/^(-?\d+)(?:\.(\d+))?$/.exec(o)??[];if(e==="decimal"&&r&&i.length<=t){let a=BigInt(r+i.padEnd(t,"0")),u=n??1;for(;BigInt.asIntN(u*8,a)!==a;)u++;s=BigInt.asUintN(u*8,a).toString(16).padStart(u*2,"0")}return s===void 0?void 0:Uint8Array.from(s.match(/../g)??[],a=>parseInt(a,16))}function Ds(e,t){switch(e.type){case"null":return t===null?[]:void 0;case"boolean":return typeof t=="boolean"?Number(t):void 0;case"int":case"\
long":{let n=ta(e,t);return n!==void 0&&BigInt.asIntN(e.type==="int"?32:64,n)===n?st(n):void 0}case"float":case"double":return typeof t=="number"?new Uint8Array((e.type==="float"?Float32Array:Float64Array).of(t).buffer):void 0;case"string":return typeof t=="string"?Ln(Ls.encode(t)):void 0;case"enum":return e.symbols.includes(t)?st(e.symbols.indexOf(t)):void 0;case"bytes":case"fixed":{let n=na(e,t);return e.type==="bytes"?n&&Ln(n):n?.length===e.size?n:void 0}}}function oa(e,t){return e.logicalType||
e.type==="bytes"||e.type==="fixed"?t!==null:e.type==="long"?Number.isInteger(t):!(e.type==="int"&&typeof t=="string")&&Ds(e,t)!==void 0}function sa(e,t){return e.type==="enum"?`one of ${e.symbols.join(", ")}`:e.type==="long"&&Number.isInteger(t)?"a long, in quotes if it has more than 15 digits":!e.logicalType&&(e.type==="bytes"||e.type==="fixed")?`${e.size??"any"} bytes in hexadecimal, such as "0x01ff"`:e.logicalType??e.type}function Us(e,t,{checkOnly:n}={}){let o=Bs(e);function s(i,a,u,d){let{type:c,
space:m}=o(i,a),f=$=>new Error(d.length?`${d.join(".")}: ${$}`:$);if(d.length>Ki)throw new Error("it is nested too deeply");let p=($,g,w)=>s($,m,g,[...d,String(w)]);if(Array.isArray(c)){let $,g=typeof u=="string"&&!/^0x/.test(u)?c.indexOf("string"):-1;for(let w of g<0||c.some(_=>o(_,m).type.symbols)?c.keys():[g])try{return[st(w),s(c[w],m,u,d)]}catch(_){(c[w]!=="null"||!$)&&($=_)}throw $}if(c.type==="array"&&Array.isArray(u))return Rs(u.map(($,g)=>p(c.items,$,g)));if(c.type==="map"&&Is(u))return Rs(
Object.keys(u).map($=>[Ln(Ls.encode($)),p(c.values,u[$],$)]));if(c.fields&&Is(u)){let $=c.fields,g=Object.keys(u).find(w=>!$.some(_=>_.name===w));if(g!==void 0)throw f(`unknown field \u201C${g}\u201D`);return $.map(w=>{if(Object.hasOwn(u,w.name))return p(w.type,u[w.name],w.name);if(!("default"in w)&&![w.type].flat().includes("null"))throw f(`missing field \u201C${w.name}\u201D`);return p(w.type,w.default??null,w.name)})}let h=n?oa(c,u)?[]:void 0:Ds(c,u);if(h===void 0)throw f(u===void 0?"missing \
value":`expected ${sa(c,u)}`);return h}let r=i=>typeof i=="number"?[i]:Array.isArray(i)?i.flatMap(r):[...i];return Uint8Array.from(r(s(e,"",t,[])))}function js(e){let t=Bs(e),n=Zi;function o(s,r,i){let{type:a,space:u}=t(s,r);if(--n<0||i.includes(a))return null;if(Array.isArray(a))return o(a.find(c=>c!=="null")??"null",u,i);if(a.type==="array")return[o(a.items,u,i)].filter(c=>c!==null);if(a.fields){let c=m=>[m.name,m.default??o(m.type,u,[...i,a])];return Object.fromEntries(a.fields.map(c))}if(a.type===
"fixed")return`0x${"00".repeat(Math.min(a.size,64))}`;let d={null:null,boolean:!1,string:"",bytes:"0x00",map:{},enum:a.symbols?.[0]};return Object.hasOwn(d,a.type)?d[a.type]:0}return o(e,"",[])}var Bn=e=>btoa(Array.from(e,t=>String.fromCharCode(t)).join("")),Vt=e=>t=>{let n=e*8;if(!/^-?\d+$/.test(t)||BigInt.asIntN(n,BigInt(t))!==BigInt(t))throw new Error(`expected a ${n}-bit integer`);return new Uint8Array(BigInt64Array.of(BigInt(t)).buffer,0,e).reverse()},Fs=e=>t=>{if(!t||Number.isNaN(Number(t)))throw new Error("expected a number");return new Uint8Array(e.of(Number(t)).buffer).reverse()},Vs={BOOLEAN:e=>{if(e!=="true"&&e!=="false")throw new Error("expected true or false");return Uint8Array.
of(+(e==="true"))},INT8:Vt(1),INT16:Vt(2),INT32:Vt(4),INT64:Vt(8),FLOAT:Fs(Float32Array),DOUBLE:Fs(Float64Array)},Dn=({type:e,properties:t})=>e==="STRING"?/^utf-?8$/i.test(t?.__charset??"utf-8"):["JSON","AVRO",...Object.keys(Vs)].includes(e);function qs({type:e,data:t}){try{return e==="AVRO"||e==="JSON"?JSON.stringify(js(et(t)),null,2):""}catch{return""}}function ra(e){try{return JSON.parse(e)}catch(t){throw new Error(`The value is not valid JSON: ${t.message}`,{cause:t})}}function Hs(e,t,n){if(t===
"base64")return{payloadBase64:e.replace(/\s/g,"")};let o=t==="schema"?n?.type:void 0,s=t==="json"||o==="JSON"||o==="AVRO"?ra(e):void 0;if(!n||!o||o==="STRING"||o==="JSON"&&!n.data)return{payload:e};try{let r=Vs[o]?.(e.trim())??Us(et(n.data),s,{checkOnly:o==="JSON"});return o==="JSON"?{payload:e}:{payloadBase64:Bn(r)}}catch(r){throw new Error(`The value does not match the schema: ${r.message}.`,{cause:r})}}var qt=new EventTarget,ia=["STRING","JSON"];function aa(e){if(!e)return[["text","Text"],["json","JSON"],["base64","Binary (Base64)"]];let t=`${e.type} schema, version ${e.version}`,n=["base64",`Already encoded (Base64) for the ${t}`];return Dn(e)?[["schema",t],n]:[n]}function ca(e){let n=e.split(/\r?\n/).filter(o=>o.trim()).map(o=>{let[s,...r]=o.split("=");if(!s.trim()||!r.length)throw new Error(`The property \u201C${o}\u201D is not written as name=value.`);return[s.trim(),r.join("=").trim()]});
return Object.fromEntries(n)}async function la(e,t,n){let o=t&&ia.includes(t.type),s=Bn(new TextEncoder().encode(t?.data)),i={valueSchema:o?{type:t.type,schema:s,properties:t.properties}:void 0,schemaVersion:t?.version,messages:[n]},a=await b(`topics/${R(e)}`,{method:"POST",body:i}).catch(m=>{throw m instanceof ee&&t&&!o&&/SchemaValidationEnforced/.test(m.message)?new Error(`This topic enforces its schema, and the HTTP API cannot declare one of type ${t.type}. Use a Pulsar client. The server sai\
d: ${m.message}`):m}),[{errorCode:u,errorMsg:d,messageId:c}]=a.messagePublishResults;if(u)throw new Error(d);return c}function ua({topic:e,onClose:t}){let n=S(()=>de(e),[e]),o=n.data?.at(-1),s=o&&!["NONE","BYTES"].includes(o.type)?o:void 0,r=aa(s),[i,a]=v(""),[u]=r.find(([h])=>h===i)??r[0],[d,c]=v(void 0),m=d??(s&&u==="schema"?qs(s):""),f=e.startsWith("persistent:"),p=async h=>{let[$,g,w]=["key","properties","delay"].map(T=>String(h.get(T)??"")),_=await la(e,s,{...Hs(m,u,s),key:$||void 0,properties:ca(
g),deliverAfterMs:w.trim()&&Pt(w,ge)||void 0});if(qt.dispatchEvent(new Event("published")),!f)return"Published. A non-persistent topic assigns no message ID.";let k=Number(_.split(":")[2]);return l`Published as <code>${_}</code>${k>=0&&` to partition ${k}`}.`};return l`
    <${oe} title="Publish to ${B(e)?.local}" verb="Publish" repeats isReady=${!!n.data} run=${p} onClose=${t}>
      ${n.error&&l`<${M} of=${n} />`}
      <${H} label="Format">
        <select value=${u} onChange=${A(a)}>${r.map(([h,$])=>l`<option value=${h}>${$}</option>`)}</select>
      <//>
      ${s&&!Dn(s)&&l`<${x} tone="idle">The console cannot encode values of this ${s.type} schema. Paste an encoded value, or use a Pulsar client.<//>`}
      <${H} label="Value" hint=${u==="schema"&&s?.type==="AVRO"&&"Enter JSON. It is checked against the schema and encoded as Avro."}>
        <textarea rows="6" autofocus ...${J} value=${m} onInput=${A(c)} />
      <//>
      <div class="pair">
        <${H} label="Key" hint="Optional. It selects the partition."><input name="key" ...${J} /><//>
        ${f&&l`<${H} label="Delay" hint="Optional. Only shared subscriptions wait."><input name="delay" placeholder="30 s" ...${J} /><//>`}
      </div>
      <${H} label="Properties"><textarea name="properties" rows="2" placeholder="name=value, one per line" ...${J} /><//>
    <//>`}function zs({topic:e,reload:t}){let{dialog:n,open:o}=ce(t);return l`<button class="primary" onClick=${()=>o(ua,{topic:e})}>Publish…</button>${n}`}var Ht="redrive";async function pa(e){for(let t of e){let n=ot((await nt(t,null,"limit=1")).entries[0]?.messages[0]);if(n)return W(n)}return""}function da({topic:e,parts:t,stats:n,onClose:o}){let s=Object.keys(n.subscriptions).filter(g=>n.subscriptions[g].isDurable),[r,i]=v(s.includes(Ht)?Ht:s[0]??Ht),a=S(()=>pa(t),[e]),[u,d]=v(void 0),[c,m]=v(0),f=V(!0);Q(()=>()=>{f.current=!1},[]);let p=B((u??a.data??"").trim()),h=async()=>{if(!p||W(p.full)===W(e))throw new Error("The target must be a differen\
t topic.");if(!p.full.startsWith("persistent://"))throw new Error("The target must be a persistent topic.");let g={moved:0,left:new Map},w=()=>(m(g.moved),f.current);try{let{partitions:k}=await b(`admin/v2/${R(p.full)}/partitions`);k||await b(`admin/v2/${R(p.full)}/stats`),await b(We(e,r),{method:"PUT",body:"earliest"}).catch(T=>{if(!(T instanceof ee&&T.status===409))throw T});for(let T of t){let{msgBacklog:_e,consumers:Te}=(await b(`admin/v2/${R(T)}/stats`)).subscriptions[r];if(Te.length)throw new Error(
`Subscription ${r} has consumers: stop them, or choose another.`);await As({topic:T,subscription:r,backlog:_e,target:p.full},g,w)}}catch(k){throw new Error(`${te(k)} (${y(g.moved)} redriven; the rest remain in the backlog.)`,{cause:k})}let _=[...g.left].map(([k,T])=>` Skipped: ${y(T)} ${k}.`);return`Redrove ${O(g.moved,"message")} to ${p.full}.${_.join("")}`},$=g=>l`<option value=${g}>
    ${g} (${s.includes(g)?`${y(n.subscriptions[g].msgBacklog)} in backlog`:"new, starts at the oldest message"})</option>`;return l`
    <${ae} title="Redrive dead letters" verb="Redrive" name=${p?.full.replace(/^persistent:\/\//,"")??"\u2026"}
      isReady=${!!p} run=${h} onClose=${o}>
      <p>Each message is published again and then acknowledged here. <strong>Every subscription</strong> of the target receives it again.
        Messages from another topic are skipped. Closing this dialog stops the redrive.</p>
      <label>Subscription
        <select value=${r} onChange=${A(i)}>${[...new Set([...s,Ht])].map($)}</select>
      </label>
      <label>Target topic<input value=${u??a.data??""} placeholder="tenant/namespace/topic" onInput=${A(d)} /></label>
      ${a.error&&l`<${x} tone="bad">${a.error}<//>`}
      ${c>0&&l`<p role="status">${y(c)} redriven so far.</p>`}
    <//>`}function zt(e){let[t,n]=v(!1);return l`<button onClick=${()=>n(!0)}>Redrive…</button>${t&&l`<${da} ...${e} onClose=${()=>{n(!1),e.reload()}} />`}`}var Un=(e,t,n,o)=>b(`${We(e,t)}/${n}`,{method:"POST",body:o});function ma({topic:e,isWhole:t,name:n,onClose:o}){let[s,r]=v(t?"some":"all");return l`
    <${ae} title="Skip messages" verb="Skip" name=${n} run=${async a=>{let u=Number(a.get("entries"));return await Un(e,n,s==="all"?"skip_all":`skip/${u}`),s==="all"?"The backlog was skipped.":`Skipped up to ${O(u,"entry","entries")}.`}} onClose=${o}>
      <p>Skipped messages count as acknowledged and are never delivered to this subscription. An entry is one message, or one batch.</p>
      <label>Messages to skip
        <select value=${s} onChange=${A(r)}>
          <option value="some" disabled=${!t}>The oldest entries${!t&&" (choose a partition first)"}</option>
          <option value="all">The whole backlog</option>
        </select>
      </label>
      ${s==="some"&&l`<label>Entries<input name="entries" type="number" min="1" max="1000000000" defaultValue="1" required /></label>`}
    <//>`}function jn({topic:e,isWhole:t,name:n,id:o,onClose:s}){let[r,i]=v(o?"id":"time");return l`
    <${ae} title="Seek" verb="Seek" name=${n} run=${async u=>{if(r==="id"){let[d,c,m]=String(u.get("id")).split(":");await Un(e,n,"resetcursor",{ledgerId:d,entryId:c,batchIndex:m})}else await Un(e,n,`resetcursor/${r==="time"?Date.parse(String(u.get("time"))):0}`);return"The subscription was moved. Its consumers reconnect and continue from the new position."}} onClose=${s}>
      <p>Messages before the new position are skipped. Messages after it are delivered, even if they were acknowledged.</p>
      <label>To
        <select value=${r} onChange=${A(i)}>
          <option value="time">A time</option>
          <option value="earliest">The oldest stored message</option>
          <option value="id" disabled=${!t}>A message${!t&&" (choose a partition first)"}</option>
        </select>
      </label>
      ${r==="time"&&l`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
      ${r==="id"&&l`<label>Ledger:entry, or ledger:entry:index in a batch
        <input name="id" pattern="[0-9]+:[0-9]+(:[0-9]+)?" defaultValue=${o} required /></label>`}
    <//>`}function fa({topic:e,name:t,onClose:n}){return l`
    <${ae} title="Delete the subscription" verb="Delete" name=${t} run=${()=>b(We(e,t),{method:"DELETE"}).then(()=>"The subscription was deleted.")} onClose=${n}>
      <p>Its cursor and backlog are lost. Deletion fails while consumers are connected.</p>
    <//>`}var Ws=e=>St(e.consumers.length,e.msgBacklog,e.blockedSubscriptionOnUnackedMsgs);function ha(e){let{"jms.selector":t,"jms.filtering":n}=e.subscriptionProperties??{};return l`<bdi>${e.name}</bdi> ${e.isReplicated&&l`<span class="tag">replicated</span>`}
    ${t&&n!=="false"&&l`<p class="dim">Filter: <code>${t}</code></p>`}
    <div class="phone">${Ws(e)}</div>`}function Gs({topic:e,parts:t,stats:n,reload:o}){let[s,r]=v(null),i=()=>{r(null),o()},u=[{title:"Subscription",kind:"wide",cell:ha},{title:"Type",kind:"extra",cell:c=>c.type==="None"?"":c.type},{title:"State",kind:"extra",cell:Ws},{title:"Backlog",kind:"number strong",cell:c=>y(c.msgBacklog)},{title:"Unacked",kind:"number extra",cell:c=>y(c.unackedMessages)},{title:"Delayed",kind:"number extra",cell:c=>y(c.msgDelayed)},{title:"Out/s",kind:"number extra",cell:c=>L(
c.msgRateOut)},{title:"Last ack",kind:"extra",cell:c=>ie(c.lastAckedTimestamp)},{title:"Actions",kind:"actions",cell:({name:c,isDurable:m})=>m&&e.startsWith("persistent:")&&l`
      <a class="button" aria-label="Peek ${c}" href=${N("topic",{name:e,tab:"messages",source:`of:${c}`})}>Peek</a>
      ${Object.entries({Skip:ma,Seek:jn,Delete:fa}).map(([f,p])=>l`
        <button aria-label="${f} ${c}" onClick=${()=>r({Action:p,name:c})}>${f}</button>`)}`}],d=Object.entries(n.subscriptions).map(([c,m])=>({...m,name:c}));return l`
    <${C} columns=${u} rows=${d} id=${c=>c.name} empty="No subscriptions." />
    ${s&&l`<${s.Action} topic=${e} isWhole=${t[0]===e} name=${s.name} onClose=${i} />`}`}var Js=["source","key","property","text","from","until"],$a=300;function ga(e,t){let[n,o,s,r,i,a]=Js.map(h=>t.get(h)??""),[u,d]=v({}),[c,m]=v(0),f=async h=>{d({scan:h,isBusy:!0});let $=await h.more().then(()=>{},te);d(g=>g.scan===h?{scan:h,error:$}:g)};Q(()=>{let h={from:Date.parse(i)||void 0,until:Date.parse(a)+999||void 0},$=new jt(e,{source:/^(oldest$|of:.)/.test(n)?n:"newest",key:o,property:s,text:r,...h});return f($),()=>{$.isCancelled=!0}},[e[0],e.length,n,o,s,r,i,a,c]);let p=()=>m(h=>h+1);
return Q(()=>(qt.addEventListener("published",p),()=>qt.removeEventListener("published",p)),[]),{...u,more:f,restart:p}}function _a({query:e,subscriptions:t,restart:n}){let o=he(i=>{let a=Js.map(u=>[u,String(i.get(u)).trim()]);a.every(([u,d])=>d===(e.get(u)??""))?n():pe(Object.fromEntries(a))}),s=(i,a,u)=>l`<label>${a}<input name=${i} defaultValue=${e.get(i)??""} ...${u} /></label>`,r=[["","Newest first"],["oldest","Oldest first"],...t.map(i=>[`of:${i}`,`Backlog of ${i}`])];return l`
    <form class="filters" onSubmit=${o}>
      <label>Source
        <select name="source">
          ${r.map(([i,a])=>l`<option value=${i} defaultSelected=${i===e.get("source")}>${a}</option>`)}
        </select>
      </label>
      ${s("key","Key")}${s("property","Property",{placeholder:"name=value"})}${s("text","Value contains")}
      ${s("from","From",{type:"datetime-local",step:1})}${s("until","Until",{type:"datetime-local",step:1})}
      <button class="primary">Search</button>
    </form>`}function ba({row:{id:e,partition:t,publishTime:n,producer:o,message:s,schema:r,text:i,note:a},subscriptions:u,onSeek:d,onClose:c}){let m=[["Partition",t?.toString()],["Published",Ie(n)],["Producer",o],["Event time",s?.eventTime&&Ie(s.eventTime)],["Key",s?.key],["Size",s&&E(s.size)],["Schema",r&&`${r.type}, version ${r.version}`]].filter(([,h])=>h),f=h=>l`<dl>${h.map(([$,g])=>l`<dt>${$}</dt><dd>${g}</dd>`)}</dl>`,p=Object.entries(s?.properties??{});return l`
    <${dn} title="Message ${e}" onClose=${c}>
      ${f(m)}
      ${p.length>0&&l`<h3>Properties</h3>${f(p)}`}
      ${a&&l`<${x} tone="idle">${a}<//>`}
      ${i&&l`<pre tabindex="0" aria-label="Value">${je(i)}</pre>`}
      <footer>
        ${u.length>0&&l`
          <form class="tools" onSubmit=${he(h=>d(String(h.get("name"))))}>
            <select name="name" aria-label="Subscription">${u.map(h=>l`<option value=${h}>${h}</option>`)}</select>
            <button>Seek to here…</button>
          </form>`}
        <button onClick=${mn}>Close</button>
      </footer>
    <//>`}function Fn({rows:e}){let t=({id:o,partition:s,publishTime:r,producer:i,message:a,text:u})=>[o,Z(r),i,a?.key,JSON.stringify(a?.properties),u,s],n=["id","published","producer","key","properties","value","partition"];return l`<${Se} name="messages" rows=${()=>[n,...e.map(t)]} />`}function Vn({rows:e,parts:t,subscriptions:n,empty:o}){let{dialog:s,open:r}=ce(),i=u=>{r(ba,{row:u,subscriptions:n,onSeek:c=>r(jn,{topic:t[u.partition??0],isWhole:!0,name:c,id:u.id})})},a=[{title:"Message ID",cell:u=>l`<button class="link" aria-label="Message ${u.
id}" onClick=${()=>i(u)}>${u.id}</button>`},...t.length>1?[{title:"Partition",kind:"number extra",cell:u=>u.partition}]:[],{title:"Published",kind:"extra",cell:u=>Ie(u.publishTime)},{title:"Key",kind:"name extra",cell:u=>u.message?.key},{title:"Value",kind:"value",cell:u=>u.text.slice(0,$a)||l`<span class="dim">${u.note}</span>`},{title:"Size",kind:"number extra",cell:u=>u.message&&E(u.message.size)}];return l`<${C} columns=${a} rows=${e} empty=${o} />${s}`}function Qs(e){let{parts:t,stats:n,query:o}=e,
{scan:s,isBusy:r,error:i,more:a,restart:u}=ga(t,o),d=Object.keys(n.subscriptions).filter(h=>n.subscriptions[h].isDurable),c=s?.rows??[],m=O(s?.scanned??0,"entry","entries"),f=`${O(c.length,"message")} in ${m}${t.length>1?` of ${y(t.length)} partitions`:""}`,p=s?.hasMore?`No match in the first ${m}. Load more to continue the search.`:"No messages found.";return l`
    <${_a} key=${String(o)} query=${o} subscriptions=${d} restart=${u} />
    ${i&&l`<${x} tone="bad">${i}<//>`}
    <${Vn} key="table ${o}" rows=${c} parts=${t} subscriptions=${d}
      empty=${r||!s?"Loading\u2026":i?"":p} />
    <footer>
      <span class="dim" role="status">${r?"Loading\u2026":`${f}${s?.hasMore?"; there are more":""}.`}</span>
      ${c.some(h=>ot(h.message))&&l`<${zt} ...${e} />`}
      <${Fn} rows=${c} />
      <button disabled=${r||!s?.hasMore} onClick=${()=>s&&a(s)}>Load more</button>
    </footer>`}var qn=["AVRO","JSON","PROTOBUF","PROTOBUF_NATIVE","KEY_VALUE"],ya='{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}';function wa({topic:e,versions:t,onClose:n}){let o=t.at(-1),[s,r]=v(o?.type??"AVRO"),[i,a]=v(je(o?.data??"")),u=qn.includes(s),d=async f=>{let p=f.currentTarget.files?.[0];p&&a(Cs(new Uint8Array(await p.arrayBuffer())))},c=async()=>{let f=o&&i===je(o.data)?o.data:i,p={type:s,schema:u?f:s===o?.type?o.data:"",properties:s===o?.type?o.properties:{}},{version:h}=(await b(
`${Ft(e)}/schema`,{method:"POST",body:p})).version;return t.some($=>$.version===h)?`This schema is already registered as version ${h}.`:`Registered version ${h}.`},m=new Set([...qn,"STRING",...Ms,s]);return l`
    <${oe} title="Upload schema" verb="Upload" run=${c} onClose=${n}>
      <${H} label="Type">
        <select value=${s} onChange=${A(r)}>${[...m].map(f=>l`<option value=${f}>${f}</option>`)}</select>
      <//>
      ${u&&l`
        <${H} label="Definition" hint="AVRO and JSON both take an Avro definition. It must pass the topic's compatibility check.">
          <textarea rows="14" required placeholder=${ya} ...${J} value=${i} onInput=${A(a)} />
        <//>
        <${H} label="Load from a file"><input type="file" accept=".avsc,.json" onChange=${d} /><//>`}
    <//>`}function va({topic:e,versions:t,onClose:n}){let o=async()=>{await b(`${Ft(e)}/schema`,{method:"DELETE"})};return l`
    <${ae} title="Delete schema" verb="Delete" name=${B(W(e))?.local} run=${o} onClose=${n}>
      <p>This deletes ${O(t.length,"version")}. The topic then accepts any schema, including one that its consumers cannot read.</p>
    <//>`}function Xs({topic:e}){let t=S(()=>de(e),[e],q),[n,o]=v(""),{dialog:s,open:r}=ce(()=>(o(""),t.reload())),i=t.data??[],a=i.find(c=>String(c.version)===n)??i.at(-1),u=a&&[["Type",a.type],["Registered",Ie(a.timestamp??0)],...Object.entries(a.properties??{})],d=c=>l`<option value=${c.version}>Version ${c.version}${c===i.at(-1)?" (latest)":""}</option>`;return l`
    <${M} of=${t} />
    ${t.data&&l`
      <header>
        <div>${a&&l`<select aria-label="Version" value=${a.version} onChange=${A(o)}>${i.toReversed().map(d)}</select>`}</div>
        <div class="tools">
          ${a&&l`<button onClick=${()=>r(va,{topic:e,versions:i})}>Delete schema…</button>`}
          <button onClick=${()=>r(wa,{topic:e,versions:i})}>Upload schema…</button>
        </div>
      </header>
      ${u?l`<dl>${u.map(([c,m])=>l`<dt>${c}</dt><dd>${m}</dd>`)}</dl>`:l`<p class="empty">This topic has no schema.</p>`}
      ${a&&qn.includes(a.type)&&l`<pre tabindex="0" aria-label="Schema definition">${je(a.data)}</pre>`}`}
    ${s}`}var Hn=500,ka=2e3,Sa=16<<20,Ys=1e3,Ta=5e3,Ks=87380;function xa(e){let t=[0n],n=0n;for(let s of Rn(e))t[t.length-1]|=BigInt(s&127)<<n,n=s<128?0n:n+7n,s<128&&t.push(0n);let o=s=>{let r=t.findIndex((i,a)=>a%2===0&&i===BigInt(s<<3));return r<0?-1:Number(BigInt.asIntN(64,t[r+1]))};return{position:`${o(1)}:${o(2)}`,partition:o(3),index:o(4)}}function Oa(e,t){let{position:n,partition:o,index:s}=xa(e.messageId),i={id:s<0?n:`${n}:${s}`,partition:o<0?void 0:o,publishTime:Date.parse(e.publishTime)},a=e.error??
(e.encryptionContext?"it is encrypted":e.chunk&&"it is a chunk of a large message");if(a)return{...i,text:"",note:`The value cannot be shown: ${a}.`};let u=e.payload??"",d=u.length/4*3-u.slice(-2).replace(/[^=]/g,"").length,c={key:e.key??null,properties:e.properties,eventTime:Date.parse(e.eventTime)||null,size:d},m={size:d,payload:u.slice(0,Ks)};for(let f of u.length>Ks?[]:t.toReversed()){let p=tt(m,f);if(!p.note)return{...i,message:c,schema:f,...p}}return{...i,message:c,...tt(m,t.at(-1))}}var Wt=class{rows=[];received=0;isConnected=!1;warning="";error="";filter=()=>!0;#e=[];#n=0;#t;#i=0;#s=!1;#o={
start:0,messages:0,bytes:0};constructor(t){this.topic=t}async connect(){try{await this.#a()}catch(o){return this.error=te(o),this.#r()}if(this.#s)return;let t=new URL(`../ws/v2/reader/${R(this.topic)}?messageId=latest&receiverQueueSize=100`,location.href);t.protocol=t.protocol.replace("http","ws"),K.get("token")&&t.searchParams.set("token",K.get("token"));let n=this.#t=new WebSocket(t);n.onopen=()=>[this.isConnected,this.error]=[!0,""],n.onmessage=({data:o})=>this.#l(o),n.onclose=({reason:o})=>this.#u(
o)}stop(){this.#s=!0,clearTimeout(this.#i),this.#c()}async#a(){this.#n=performance.now(),this.#e=await de(this.topic)}#c(){this.#t&&(this.#t.onopen=this.#t.onmessage=this.#t.onclose=null),this.#t?.close()}#r(){this.#s||(this.#i=setTimeout(()=>this.connect(),this.error?3*Ys:Ys))}#l(t){let[n,o]=[JSON.parse(t),performance.now()],s=Oa(n,this.#e);if(this.received++,this.filter(s)&&this.rows.push(s)>Hn&&this.rows.shift(),o-this.#n>Ta&&this.#a().catch(()=>{}),o-this.#o.start>1e3&&(this.#o={start:o,messages:0,
bytes:0}),this.#o.bytes+=t.length,++this.#o.messages<ka&&this.#o.bytes<Sa)return this.#t?.send(JSON.stringify({messageId:n.messageId}));this.warning="Messages arrived faster than the console can show them, so some were skipped.",this.#c(),this.#r()}async#u(t){let n=this.isConnected;if(this.isConnected=!1,n)this.warning=`The connection was interrupted${t&&` (${t})`}, so messages may be missing.`;else{let o=()=>"The WebSocket connection failed. If there is a proxy, it must forward WebSocket reques\
ts for /ws/.";this.error=await b(`topics/${R(this.topic)}?from=latest&max=1&wait=1`).then(o,te)}this.#r()}};var Ea=250,Ma=e=>t=>!e||[t.text,t.message?.key].some(n=>n?.toLowerCase().includes(e.toLowerCase()));function Zs({topic:e,parts:t}){let n=on(()=>new Wt(e),[e]),[,o]=v(""),[s,r]=v(""),[i,a]=v(null);Q(()=>{n.connect();let f=setInterval(()=>o(String([n.received,n.isConnected,n.warning,n.error])),Ea);return()=>(clearInterval(f),n.stop())},[n]),n.filter=Ma(s);let u=(i??n).rows.filter(n.filter).reverse(),d=()=>a(i?null:{rows:[...n.rows],received:n.received}),c=()=>{Object.assign(n,{rows:[],received:0,warning:""}),
a(i&&{rows:[],received:0}),o("")},m=i?P("idle",`Paused, ${y(n.received-i.received)} new`):n.isConnected?P("good","Live"):P("warn","Connecting\u2026");return l`
    <header>
      <span role="status">${m}</span>
      <div class="tools">
        <input class="filter" aria-label="Filter" placeholder="Key or value contains" ...${J} value=${s} onInput=${A(r)} />
        <button onClick=${d}>${i?"Resume":"Pause"}</button>
        <button onClick=${c}>Clear</button>
      </div>
    </header>
    ${n.error&&l`<${x} tone="bad">${n.error}<//>`}
    ${n.warning&&l`<${x} tone="warn">${n.warning}<//>`}
    <${Vn} rows=${u} parts=${t} subscriptions=${[]} empty=${n.error?"":"Waiting for new messages\u2026"} />
    <footer>
      <span class="dim">${O(n.received,"message")} received. The newest ${Hn} are kept.</span>
      <${Fn} rows=${u} />
    </footer>`}var Na=20,er=[{title:"Address",kind:"extra",cell:e=>e.address.replace(/^\//,"")},{title:"Client",kind:"extra name",cell:e=>e.clientVersion},{title:"Connected",kind:"extra",cell:e=>ie(Date.parse(e.connectedSince))}],Ca=[{title:"Producer",kind:"wide",cell:e=>e.producerName},{title:"In/s",kind:"number",cell:e=>L(e.msgRateIn)},{title:"Bytes/s",kind:"number",cell:e=>E(e.msgThroughputIn)},{title:"Access",kind:"extra",cell:e=>e.accessMode},...er],Pa=[{title:"Consumer",kind:"wide",cell:e=>l`${e.consumerName} ${e.
blockedConsumerOnUnackedMsgs&&P("warn","Blocked: too many unacked")}`},{title:"Subscription",kind:"name",cell:e=>e.subscription},{title:"Out/s",kind:"number",cell:e=>L(e.msgRateOut)},{title:"Unacked",kind:"number",cell:e=>y(e.unackedMessages)},{title:"Permits",kind:"number extra",cell:e=>y(e.availablePermits)},{title:"Last ack",kind:"extra",cell:e=>ie(e.lastAckedTimestamp)},...er],zn=(e,t)=>t.exec(e.metadata??"")?.[1]??"",Aa=[{title:"Ledger",cell:e=>e.ledgerId},{title:"State",cell:e=>zn(e,/state=(\w+)/).
toLowerCase()},{title:"Replicas",kind:"wide",cell:e=>e.underReplicated?P("warn","Under-replicated"):zn(e,/writeQuorumSize=(\d+)/)},{title:"Nodes",cell:e=>[...new Set(e.metadata?.match(/\[.*?\]/g)?.join().match(/\d+/g))].join(", ")},{title:"Created",kind:"extra",cell:e=>e.metadata&&ie(Number(zn(e,/ctime=(\d+)/)))},{title:"Entries",kind:"number",cell:e=>y(e.entries)},{title:"Size",kind:"number",cell:e=>E(e.size)}],tr=e=>Object.entries(e.subscriptions).flatMap(([t,n])=>n.consumers.map(o=>({...o,subscription:t}))),
Ra=({stats:e})=>l`<${C} columns=${Ca} rows=${e.publishers} empty="No producers are connected." />`,Ia=({stats:e})=>l`<${C} columns=${Pa} rows=${tr(e)} empty="No consumers are connected." />`;function nr({parts:[e]}){let t=S(()=>b(`admin/v2/${R(e)}/internalStats?metadata=true`),[e]),n=(o,s)=>s||o.entries>0?o:{...o,entries:t.data.currentLedgerEntries,size:t.data.currentLedgerSize};return l`<${M} of=${t} />
    ${t.data&&l`<${C} columns=${Aa} rows=${t.data.ledgers.toReversed().map(n)} empty="No ledgers yet." />`}`}var La=[{tab:"",title:"Subscriptions",Tab:Gs,count:e=>Object.keys(e.subscriptions).length},{tab:"producers",title:"Producers",Tab:Ra,count:e=>e.publishers.length},{tab:"consumers",title:"Consumers",Tab:Ia,count:e=>tr(e).length},{tab:"messages",title:"Messages",Tab:Qs,persistentOnly:!0},{tab:"tail",title:"Live tail",Tab:Zs},{tab:"schema",title:"Schema",Tab:Xs},{tab:"policies",title:"Polici\
es",Tab:us,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:Ko,adminOnly:!0},{tab:"ledgers",title:"Ledgers",Tab:nr,persistentOnly:!0}],Ba=e=>({takenAt:performance.now(),total:{rateIn:e.msgRateIn,rateOut:e.msgRateOut,throughputIn:e.msgThroughputIn,throughputOut:e.msgThroughputOut,messagesIn:e.msgInCounter,messagesOut:e.msgOutCounter,bytesIn:e.bytesInCounter,bytesOut:e.bytesOutCounter,backlog:Object.values(e.subscriptions).reduce((t,n)=>t+n.msgBacklog,0)}});async function Da(e){let t=W(e),
n=b(`admin/v2/${R(t)}/partitions`),{partitions:o}=await(t===e?n:n.catch(()=>({partitions:0}))),s=Array.from({length:o},(u,d)=>`${t}-partition-${d}`),r=o>0&&t===e,i=await b(`admin/v2/${R(e)}/${r?"partitioned-stats?perPartition=false":"stats"}`),a=It(e);return a.add(Date.now(),new Map([[0,Ba(i)]])),{stats:i,samples:a.samples,all:s,parts:r?s:[e]}}function Ua({stats:e,sample:t}){let n=e.oldestBacklogMessageAgeSeconds;return l`
    <div class="tiles">
      <${U} label="Rate in" value="${L(t.rateIn)}/s" about="${E(t.throughputIn)}/s" />
      <${U} label="Rate out" value="${L(t.rateOut)}/s" about="${E(t.throughputOut)}/s" />
      <${U} label="Backlog" value=${y(t.backlog)} about=${n>0&&`oldest ${G(n*1e3)} ago`} />
      <${U} label="Storage" value=${E(e.storageSize??0)} />
      ${Object.entries(e.replication).map(([o,s])=>l`
        <${U} label="Replication backlog to ${o}" value=${y(s.replicationBacklog??0)} about=${s.connected?"Connected":P("bad","Disconnected")} />`)}
    </div>`}function or({caller:e,query:t}){let n=B(t.get("name")??""),o=n?.full??t.get("name")??"",{star:s}=yn(e),[r,i]=v(re),a=S(()=>Da(o),[o],r),u=a.data?.parts.length??0;Q(()=>i(Math.max(re,u*Na)),[u]);let d=e.isOperator||e.tenants.includes(n?.tenant??""),c=La.filter(k=>(d||!k.adminOnly)&&(n?.domain==="persistent"||!k.persistentOnly)),m=c.find(k=>k.tab===t.get("tab"))??c[0],{stats:f,samples:p=[],all:h=[],parts:$=[]}=a.data??{},g={topic:o,parts:$,stats:f,query:t,reload:a.reload},w=A(k=>location.
hash=N("topic",{name:k,tab:m.tab})),_=n&&`${n.tenant}/${n.namespace}`;return l`
    <${j} title=${l`<bdi>${n?.local??o}</bdi>`}
      about=${_&&l`${n?.domain} topic in <a href=${N("namespace",{name:_})}>${_}</a>`}>
      ${n&&s(h.length?W(o):o)}
      ${h.length>0&&l`
        <select aria-label="Partition" value=${o} onChange=${w}>
          <option value=${W(o)}>All ${O(h.length,"partition")}</option>
          ${h.map((k,T)=>l`<option value=${k}>Partition ${T}</option>`)}
        </select>`}
      ${f&&/-DLQ$|dead/i.test(W(n?.local??""))&&l`<${zt} ...${g} />`}
      ${f&&l`<${zs} ...${g} />`}
    <//>
    <${M} of=${a} />
    ${f&&l`
      ${f.publishingHeld&&l`<${x} tone="warn">${f.publishingHeld}<//>`}
      <${Ua} stats=${f} sample=${p.at(-1)} />
      <section class="panel">
        <${wt} label="Topic sections" view="topic" name=${o} shown=${m.tab}
          tabs=${c.map(k=>({...k,badge:k.count&&y(k.count(f))}))} />
        ${m.Tab===nr&&$.length>1&&l`<${x} tone="idle">This is partition 0; choose another above.<//>`}
        <${m.Tab} ...${g} />
      </section>
      ${m.count&&l`<${Lt} samples=${p} />`}`}`}var ja=3e4,Wn=["auto","light","dark"],Fa=[{view:"overview",title:"Overview",depth:2,Page:bs},{view:"topics",title:"Topics",depth:2,Page:fs},{view:"topic",under:"topics",title:"Topic",depth:2,Page:or},{view:"namespace",under:"topics",title:"Namespace",depth:2,Page:hs},{view:"subscriptions",title:"Subscriptions",depth:2,Page:Mt},{view:"regions",title:"Regions",depth:1,Page:vs},{view:"tenants",title:"Tenants",depth:1,Page:Ts},{view:"tenant",under:"tenants",title:"Tenant",depth:1,Page:xs},{view:"nod\
es",title:"Nodes",depth:0,Page:$s}];function Gt(e,t,n=ze){fe(()=>(n.addEventListener(e,t),()=>n.removeEventListener(e,t)),[])}function Va(){let[e,t]=v(!1);Gt("offline",()=>t(!0)),Gt("online",()=>t(!1));let n=S(()=>b("ui/api/build"),[e],e?1e3:ja).data,o=V(n);return o.current??=n,e?l`<${x} tone="bad">
      The server is not responding. This page reconnects automatically; if the node stays down, open another node's console.
    <//>`:n&&n!==o.current&&l`<${x} tone="warn">
    The server version has changed. <button onClick=${()=>location.reload()}>Reload the page</button>
  <//>`}function qa(){let[e,t]=v(document.documentElement.dataset.theme||"auto");return l`<button class="quiet" onClick=${()=>{let o=Wn[(Wn.indexOf(e)+1)%Wn.length];Ce.set("theme",document.documentElement.dataset.theme=o),t(o)}}>Theme: ${e}</button>`}function Ha(e){let t=e.target.closest("input, select, textarea, dialog");if(e.key!=="/"||t||e.ctrlKey||e.metaKey)return;e.preventDefault();let n=document.querySelector("input[type=search]");n?n.focus():location.hash=N("topics")}function sr(e,t){let n=e.
isOperator?[""]:[...e.tenants,...e.namespaces];return{scopes:n,scope:n.includes(t)?t:n.at(0)}}function za({caller:e,logOut:t}){let{view:n,query:o}=Lo(),[s,r]=v(K.get("scope")),{scopes:i,scope:a}=sr(e,s),u=a===""?0:a?.split("/").length??2,d=Fa.filter($=>$.depth>=u&&(a!==void 0||$.view.startsWith("topic"))),c=d.find($=>$.view===n)??d[0],m=V(null),f=o.get("name");Gt("keydown",Ha,document),Q(()=>{document.title=`${f??c.title} \xB7 ${e.region} \xB7 Meridian`,m.current?.focus({preventScroll:!0}),scrollTo(
0,0)},[c,f]);let p=A($=>{K.set("scope",$),r($)}),h=$=>l`<a href=${N($.view)} aria-current=${$.view===(c.under??c.view)?"page":void 0}>${$.title}</a>`;return l`
    <header class="top">
      <a class="brand" href=${N("overview")}><img src="icon.svg" alt="" />Meridian <span class="tag">${e.region}</span></a>
      <nav aria-label="Views">${d.filter($=>!$.under).map(h)}</nav>
      <div class="tools">
        ${i.length>1&&l`
          <select aria-label="Tenant or namespace" value=${a} onChange=${p}>
            ${i.map($=>l`<option value=${$}>${$}</option>`)}
          </select>`}
        <${qa} />
        ${e.role!==null&&l`<button class="quiet" onClick=${t}>Log out <bdi class="extra">${e.role}</bdi></button>`}
      </div>
    </header>
    <main ref=${m} tabindex="-1"><${c.Page} key="${a} ${f}" caller=${e} scope=${a} query=${o} /></main>`}async function Wa(){let[e]=await Promise.all([b(`${X}/caller`),$t()]),{scope:t}=sr(e,K.get("scope"));return t!==void 0&&ue(t,"").catch(()=>{}),e}function Ga({logOut:e}){let t=S(Wa,[]);return t.data?l`<${za} caller=${t.data} logOut=${e} />`:l`<main><${M} of=${t} /></main>`}function Ja(){let[e,t]=v(null);return Gt("expired",({detail:o})=>{let s=K.get("token")&&`Your session has ended: ${o}. Ent\
er a new token to continue.`;t(r=>r??s)}),l`
    <div class="banner"><${Va} /></div>
    ${e===null?l`<${Ga} logOut=${()=>{K.set("token",""),t("")}} />`:l`<${Vo} prompt=${e} onDone=${()=>t(null)} />`}`}document.documentElement.dataset.theme=Ce.get("theme");ao(l`<${Ja} />`,document.body);
