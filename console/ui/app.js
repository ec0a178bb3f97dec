// Generated from console/src by `npm run bundle`. Holds preact 11.3.0 (MIT) and htm 3.1.1 (Apache-2.0): see LICENSES.txt.
var V,Qo,ta,Ce,Bn,Ft,Ko,Dt,Xo,Fn,Un,na,at=Symbol.for("pv"),qt={},jt=[],oa=/^m(i|n|o|s|text|space)$/,Jo=Array.isArray,qn=jt.slice,De=Object.assign;function Re(e){e&&e.parentNode&&e.remove()}function Yo(e,t,n){var o,s,r,i={},c=arguments.length;for(r in t)r=="key"?o=t[r]:r=="ref"&&typeof e!="function"?s=t[r]:i[r]=t[r];return c>2&&(i.children=c>3?qn.call(arguments,2):n),it(e,i,o,s,null)}function it(e,t,n,o,s){var r={type:e,props:t,key:n,ref:o,__k:null,__:null,__b:0,__e:null,__c:null,constructor:at,__v:s||++Qo,__i:-1,__u:0};return!s&&V.vnode&&V.vnode(r),r}function Vt(e){return e.children}function Bt(e,t){this.props=e,this.context=t,this.__g=0}function Be(e,t){if(t!=null){for(var n;t<e.__k.length;t++)if((n=e.__k[t])&&n.__e)return n.__e;if(typeof e.type!="function"||e.props.__P)return null}return e.__&&Be(e.__,e.__i+1)}function zo(e){(8&e.__g||(e.__g|=8,Ce.push(e),Ft++))&&Bn==V.debounceRendering||((Bn=V.debounceRendering)||queueMicrotask)(Zo)}function Zo(){try{for(var e,t,n,o,s,r,i,c=1;Ce.length;)if(V.__k&&V.__k(),Ce.length>c&&Ce.sort(Ko),e=Ce.shift(),
c=Ce.length,e&&8&e.__g&&(s=e.__P)&&(o=(t=e.__v).__e,r=[],i=[],(n=De({constructor:at},t)).__v=t.__v+1,V.vnode&&V.vnode(n),jn(s,n,t,e.__n,s.namespaceURI,32&t.__u?[o]:null,r,o||Be(t),32&t.__u,i),n.__v=t.__v,n.__.__k[n.__i]=n,os(r,n,i),t.__=t.__e=null,n.__e!=o))for(;(n=n.__)&&n.__c&&!n.props.__P;)n.__e=null,n.__k.some(function(l){return l&&(n.__e=l.__e)})}finally{(Ft=Ce.length)&&(Bn||queueMicrotask)(Zo)}}function es(e,t,n,o,s,r,i,c,l,p,u){var m,f,d,$,_,g,k,v=o.__k||jt;for(Jo(t)||(t=[t]),l=sa(n,t,v,l,
g=t.length),m=0;m<g;m++)(d=n.__k[m])!=null&&(f=~d.__i&&v[d.__i]||qt,d.__i=m,k=jn(e,d,f,s,r,i,c,l,p,u),$=d.__e,(f.ref!=d.ref||8&f.__u)&&(f.ref&&Vn(f.ref,null,d,f),d.ref&&u.push(d.ref,d.__c||$,d)),_=_||$,!(4&d.__u)||d.__v&&l&&l==f.__e&&typeof d.type=="function"?typeof d.type=="function"&&k!==void 0?l=k:$&&(l=$.nextSibling):l=ts(d,l,e,!f.__v),f.__&&(f.__=f.__e=null),d.__u&=-21);return n.__e=_,l}function sa(e,t,n,o,s){var r,i,c,l,p,u,m,f,d,$=n.length,_=$,g=0,k=0,v=e.__k=Array(s);for(r=0;r<s;r++)(i=t[r])!=
null&&typeof i!="boolean"&&typeof i!="function"?(typeof i!="object"||i.constructor===String?i=v[r]=it(null,i):Jo(i)?i=v[r]=it(Vt,{children:i}):i.constructor===at&&i.__b?i=v[r]=it(i.type,i.props,i.key,i.ref,i.__v):v[r]=i,l=r+g,i.__=e,i.__b=e.__b+1,c=null,~(p=i.__i=ra(i,n,l,_))&&(_--,(c=n[p])&&(c.__u|=2)),c&&c.__v?(i.__u|=16,p==l-1?g--:p==l+1?g++:p!=l&&(p>l?g--:g++,k=1)):(~p||(s>$?g--:s<$&&g++),typeof i.type!="function"&&(i.__u|=4))):v[r]=null;if(k){for(u=[],m=[],r=0;r<s;r++)if((i=v[r])&&16&i.__u){
for(g=0,f=u.length;g<f;)u[d=g+f>>1]<i.__i?g=d+1:f=d;u[g]=i.__i,m[r]=g+1}for(g=u.length;r--;)m[r]&&(m[r]==g?g--:v[r].__u|=4)}if(_)for(r=0;r<$;r++)!(c=n[r])||2&c.__u||(c.__e==o&&(o=Be(c)),Wn(c,c));return o}function ts(e,t,n,o){var s,r,i,c,l;if(typeof e.type=="function"){if(e.props.__P)return t;if(s=e.__k)for(r=0;r<s.length;r++)(i=s[r])&&(i.__=e,t=ts(i,t,n,!1));return t}for(t&&!t.parentNode&&(t=Be(e))&&!t.parentNode&&(t=null),c=e.__e,l=t;l&&l.nodeType==8;)l=l.nextSibling;for(c!=l&&(!o&&n.moveBefore&&
c.parentNode?n.moveBefore(c,t):n.insertBefore(c,t||null)),t=c;(t=t&&t.nextSibling)&&t.nodeType==8&&!t.data.startsWith("$s"););return t}function ra(e,t,n,o){var s,r=e.key,i=e.type,c=t[n],l=c&&!(2&c.__u);if(c===null&&r==null||l&&r==c.key&&i==c.type)return n;if(o>(l?1:0)){for(s=n-1;s>=0;s--)if((c=t[s])&&!(2&c.__u)&&r==c.key&&i==c.type)return s;for(s=n+1;s<t.length;s++)if((c=t[s])&&!(2&c.__u)&&r==c.key&&i==c.type)return s}return-1}function Go(e,t,n){n==null&&(n=""),t[0]=="-"?e.setProperty(t,n):e[t]=n}function Rt(e,t,n,o,s){var r,i;if(t=="style")if(typeof n=="string")e.style.cssText=n;else{if(typeof o=="string"&&(e.style.cssText=o=""),
o)for(t in o)n&&t in n||Go(e.style,t);if(n)for(t in n)o&&n[t]===o[t]||Go(e.style,t,n[t])}else if(t[0]=="o"&&t[1]=="n")typeof n!="function"&&(n=null),(e.__e||(e.__e={}))[t]=n,n&&typeof o=="function"||(i=Un[t]||(Un[t]=ia(t)),(e.__a||(e.__a={}))[t]=Fn,r=t!=(t=t.replace(Xo,"$1")),(t=t.slice(2))[0]<"a"&&(t=t.toLowerCase()),n?e.addEventListener(t,i,r):e.removeEventListener(t,i,r));else{if(s=="http://www.w3.org/2000/svg")t=t.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(t!="width"&&t!="heigh\
t"&&t!="href"&&t!="list"&&t!="form"&&t!="tabIndex"&&t!="download"&&t!="rowSpan"&&t!="colSpan"&&t!="role"&&t!="popover"&&t in e)try{return void(e[t]=n??"")}catch{}if(typeof n=="function")return;n==null||n===!1&&t[4]!="-"?e.removeAttribute(t):e.setAttribute(t,t=="popover"&&n==1?"":n)}}function ia(e){return function(t){var n=this.__e;if(n){if(n=n[e],t[Dt]==null)t[Dt]=Fn++;else if(t[Dt]<this.__a[e])return;return n(V.event?V.event(t):t)}}}function jn(e,t,n,o,s,r,i,c,l,p){var u,m,f,d,$,_,g,k,v,y,M,Se,
xe,te,_e,Wo,Oe,Ie,Ee=t.type;if(t.constructor!==at)return null;128&n.__u&&(l=32&n.__u,u=n.__c.__z)&&(t.__u|=l,m=r=[],u.nodeType==8?c=Ut(u,r):r.push(u),c=r[0]||c),(u=V.__b)&&u(t);e:if(typeof Ee=="function"){f=i.length;try{if(k=t.props,v=(u=Ee.prototype)&&u.render,y=(u=Ee.contextType)&&o[u.__c],M=u?y?y.props.value:u.__:o,(d=n.__c)?(t.__c=d,2&d.__g&&(d.__g|=1)):(v?t.__c=d=new Ee(k,M):(t.__c=d=new Bt(k,M),d.constructor=Ee,d.render=ca),y&&y.sub(d),d.state||(d.state={}),d.__n=o,d.__g|=8,d.__h=[],d.__k=
[]),v&&(d.__s||(d.__s=d.state),Ee.getDerivedStateFromProps&&(d.__s==d.state&&(d.__s=De({},d.__s)),De(d.__s,Ee.getDerivedStateFromProps(k,d.__s)))),$=d.props,_=d.state,d.__v=t,n.__c){if(k!==$&&v&&!Ee.getDerivedStateFromProps&&d.componentWillReceiveProps&&d.componentWillReceiveProps(k,M),t.__v==n.__v&&!(8&d.__g)||!(4&d.__g)&&d.shouldComponentUpdate&&d.shouldComponentUpdate(k,d.__s,M)===!1){t.__v!=n.__v&&(d.props=k,d.state=d.__s,d.__g&=-9),t.__e=n.__e,t.__k=n.__k,t.__k.some(function($e){$e&&($e.__=
t)}),jt.push.apply(d.__h,d.__k),d.__k=[],d.__h.length&&i.push(d),c=Be(n);break e}d.componentWillUpdate&&d.componentWillUpdate(k,d.__s,M),v&&d.componentDidUpdate&&d.__h.push(function(){d.componentDidUpdate($,_,g)})}else v&&!Ee.getDerivedStateFromProps&&d.componentWillMount&&d.componentWillMount(),v&&d.componentDidMount&&d.__h.push(d.componentDidMount);d.context=M,d.props=k,d.__P=e,d.__g&=-5,Se=V.__r,xe=v?1:25;do d.__g&=-9,Se&&Se(t),u=d.render(d.props,d.state=d.__s,d.context);while(8&d.__g&&--xe);
v&&(jt.push.apply(d.__h,d.__k),d.__k=[]),d.state=d.__s,d.getChildContext&&(o=De({},o,d.getChildContext())),v&&n.__c&&d.getSnapshotBeforeUpdate&&(g=d.getSnapshotBeforeUpdate($,_)),te=u&&u.type===Vt&&u.key==null?u.props.children:u,k.__P&&(u=c,s=(e=k.__P).namespaceURI,l=r=null,n.props&&n.props.__P!=e&&(n.__k.some(function($e){$e&&Wn($e,$e)}),n.__k=null),c=n.__k&&Be(n,0)),c=es(e,te,t,n,o,s,r,i,c,l,p),k.__P&&(t.__e=null,c=u),t.__u&=-161,m&&m.some(Re),d.__h.length&&i.push(d),1&d.__g&&(d.__g&=-4)}catch($e){
if(i.length=f,t.__v=null,l||r)if($e&&$e.then){if(t.__u|=128|l,r){for(~(Oe=r.indexOf(c||void 0))||(Oe=r.length);(Ie=r[Oe-1])&&Ie.nodeType==8;)Oe--;for(;Oe<r.length;Oe++)if(Ie=r[Oe])if(r[Oe]=null,_e){if(Ie==Wo)break}else{if(Ie.nodeType!=8)break;Ie.data.startsWith("$s")&&(Wo=Ut(_e=Ie))}}if(!_e){for(;c&&c.nodeType==8&&c.nextSibling;)c=c.nextSibling;_e=c}(u=Ut(_e=t.__c.__z||(t.__c.__z=_e)))?(t.__e=_e,c=u):t.__e=c,c=c&&c.nextSibling}else r&&r.some(Re);else t.__e=n.__e;t.__k||(t.__k=n.__k||[]),t.__k.some(
function(Ho){Ho&&(Ho.__=t)}),$e&&$e.then||ns(t),(u=n.__c)&&u.__v!=t&&((t.__c=u).__v=t),V.__e($e,t,n)}}else c=t.__e=aa(n.__e,t,n,o,s,r,i,l,p,e);return(u=V.diffed)&&u(t),c}function Ut(e,t){if(e&&e.nodeType==8&&e.data.startsWith("$s"))for(var n=1;e=e.nextSibling;){if(e.nodeType==8){if(e.data.startsWith("$s"))n++;else if(e.data.startsWith("/$s")&&!--n)return e}t&&t.push(e)}}function ns(e){e&&(e.__c&&(e.__c.__g|=4),e.__k&&e.__k.some(ns))}function os(e,t,n){for(var o=0;o<n.length;)Vn(n[o++],n[o++],n[o++]);
V.__c&&V.__c(t,e),e.some(function(s){try{e=s.__h,s.__h=[],e.some(function(r){r.call(s)})}catch(r){V.__e(r,s.__v)}})}function aa(e,t,n,o,s,r,i,c,l,p){var u,m,f,d,$,_,g,k,v=n.props||qt,y=t.props,M=t.type;if(M=="svg"?s="http://www.w3.org/2000/svg":M=="math"?s="http://www.w3.org/1998/Math/MathML":s||(s="http://www.w3.org/1999/xhtml"),r){for(u=0;u<r.length;u++)if(($=r[u])&&(M?$.localName==M:$.nodeType==3)){e=$,r[u]=null;break}}if(!e){if(k=p.ownerDocument||document,!M)return k.createTextNode(y);e=k.createElementNS(
s,M,y.is?y:p),c&&(V.__m&&V.__m(t,r),c=!1),r=null}if(M){if(p=M=="template"&&e.content||e,r=M=="textarea"&&y.defaultValue!=null?null:r&&qn.call(p.childNodes),!c&&r)for(v={},u=0;u<e.attributes.length;u++)v[($=e.attributes[u]).name]=$.value;for(u in v)$=v[u],u=="dangerouslySetInnerHTML"?f=$:u=="children"||u in y||u=="value"&&"defaultValue"in y||u=="checked"&&"defaultChecked"in y||Rt(e,u,null,$,s);for(u in y)$=y[u],u=="children"?d=$:u=="dangerouslySetInnerHTML"?m=$:u=="value"?_=$:u=="checked"?g=$:c&&
typeof $!="function"||v[u]===$||Rt(e,u,$,v[u],s);m?(c||f&&(m.__html==f.__html||m.__html==e.innerHTML)||(e.innerHTML=m.__html),t.__k=[]):(f&&(e.textContent=""),(M=="foreignObject"||s=="http://www.w3.org/1998/Math/MathML"&&oa.test(M))&&(s="http://www.w3.org/1999/xhtml"),es(p,d,t,n,o,s,r,i,r?r[0]:n.__k&&Be(n,0),c,l),r&&r.some(Re)),c&&M!="textarea"||(u="value",M=="progress"&&_==null?e.removeAttribute(u):_==null||_===e[u]&&(M!="progress"||_)||Rt(e,u,_,v[u],s),u="checked",g!=null&&g!=e[u]&&Rt(e,u,g,v[u],
s))}else v===y||c&&e.data==y||(e.data=y);return e}function Vn(e,t,n,o){try{typeof e=="function"?t?t.__x=e(t)||1:o&&(o=o.__c||o.__e)&&(t=o.__x)&&(o.__x=null,typeof t=="function"?t():e(null)):e.current=t}catch(s){V.__e(s,n)}}function Wn(e,t,n){var o,s,r,i;if(V.unmount&&V.unmount(e),!(o=e.ref)||o.current&&o.current!=e.__e||Vn(o,null,t,e),o=e.__c){if(o.componentWillUnmount)try{o.componentWillUnmount()}catch(c){V.__e(c,t)}o.__P=o.__n=null}if(o=e.__k)for(i=0;i<o.length;i++)o[i]&&Wn(o[i],t,typeof e.type!=
"function"||n&&!e.props.__P);n||((o=e.__c)&&(o=o.__z)&&(s=Ut(o,r=[]))&&(o==e.__e&&r.some(Re),Re(s),Re(o)),Re(e.__e)),e.__e=e.__c=e.__=null}function ca(e,t,n){return this.constructor(e,n)}function ss(e,t){var n,o,s,r;V.__&&V.__(e,t),t.nodeType==9&&(t=t.documentElement),o=(n=e&&32&e.__u)?null:t.__k,t.__k=it(Vt,{children:[e]}),s=[],r=[],jn(t,t.__k,o||qt,qt,t.namespaceURI,o?null:t.firstChild?qn.call(t.childNodes):null,s,o?o.__e:t.firstChild,n,r),os(s,t.__k,r),t.__k.props.children=null}V={__e:function(e,t,n,o){for(var s,r,i;t=t.__;)if((s=t.__c)&&(t=s.__v)&&!(1&s.__g)){s.__g|=4;try{if((i=(r=s.constructor)&&r.getDerivedStateFromError)&&s.setState(r.getDerivedStateFromError(e)),s.componentDidCatch&&(s.componentDidCatch(e,o||{}),i=1),i&&8&s.__g)return void(s.__g|=2)}catch(c){e=c}}throw Ft=0,e}},Qo=0,ta=function(e){return e!=null&&e.constructor===at},Bt.prototype.setState=function(e,t){var n=this.__s;n&&n!=this.state||(n=this.__s=De({},this.state)),typeof e=="function"&&(e=e(De({},
n),this.props)),e&&(De(n,e),this.__v&&(t&&this.__k.push(t),zo(this)))},Bt.prototype.forceUpdate=function(e){this.__v&&(this.__g|=4,e&&this.__h.push(e),zo(this))},Bt.prototype.render=Vt,Ce=[],Ft=0,Ko=function(e,t){return e.__v.__b-t.__v.__b},Dt=Symbol(),Xo=/(PointerCapture)$|Capture$/i,Fn=0,Un={},na=0;var ds,me,rs,Hn=Object.is,Wt=0,ms=[],Ht=[],oe=V,is=oe.__r,as=oe.diffed,cs=oe.__c,ls=oe.unmount;function zt(e){var t=ds++;oe.__h&&oe.__h(me,t,Wt||e),Wt=0;var n=me.__H||(me.__H={__:[],__h:[]});return n.__[t]||(n.__[t]={})}function T(e){return Wt=1,la($s,e)}function la(e,t,n){var o,s=zt(2);return s.t=e,s.__c||(s.__=[n?n(t):$s(void 0,t),function(r){var i=(s.__N||s.__)[0],c=s.t(i,r);Hn(i,c)||(s.__N=[c,s.__[1]],s.__c.setState({}))}],s.__c=me,me.__f||(me.__f=!0,me.shouldComponentUpdate=(o=me.shouldComponentUpdate,
function(r,i,c){var l=this.__H;if(!l)return!0;var p=!1,u=this.props!=r;if(l.__.some(function(f){f.__N&&(p=!0,Hn(f.__[0],f.__N[0])||(u=!0))}),o){var m=o.call(this,r,i,c);return p?m||u:m}return!p||u}))),s.__}function se(e,t){var n=zt(3);!oe.__s&&Qn(n.__H,t)&&(n.__P=!0,n.__=e,n.u=t,me.__H.__h.push(n))}function ye(e,t){var n=zt(4);!oe.__s&&Qn(n.__H,t)&&(n.__P=!1,n.__=e,n.u=t,me.__h.push(n))}function Q(e){return Wt=5,Gn(function(){return{current:e}},[])}function Gn(e,t){var n=zt(7);return Qn(n.__H,t)&&(n.__=e(),n.__H=t),n.__}function fs(e){for(var t,n=[],o=function(){try{ct(t)}catch(s){e?oe.__e(s,{__:(t=t.__P)&&t.__v}):(t.__c=function(){throw s},n.push(t))}};t=Ht.shift();)o();Ht=n}function ua(){var e;do for(fs(1);e=ms.shift();){var t=e.__H;if(e.__P&&t)try{t.__h.some(ct),t.__h.some(zn),t.__h=[]}catch(n){t.__h=[],oe.__e(n,e.__v)}}while(Ht.length)}oe.__k=fs,oe.__r=function(e){is&&is(e);var t=e.__c,n=t.__H;n&&(me==t?t.__h=[]:(n.__h.some(ct),n.__h.some(zn)),n.__h=[],n.__.some(function(o){o.__N&&(o.__=o.__N),o.u=o.__N=void 0})),
me=t,ds=0},oe.diffed=function(e){as&&as(e);var t=e.__c;t&&t.__H&&(t.__H.__h.length&&ps(ms.push(t)),t.__H.__.some(function(n){n.u&&(n.__H=n.u)})),me=null},oe.__c=function(e,t){t.some(function(n){try{n.__h.some(ct),n.__h=n.__h.filter(function(o){return!o.__||zn(o)})}catch(o){n.__h=[function(){throw o}]}}),cs&&cs(e,t)},oe.unmount=function(e){ls&&ls(e);var t,n,o=e.__c;o&&o.__H&&(o.__H.__.some(function(s){try{if(s.__P&&s.__c){if(n===void 0){for(n=e.__;n&&(!n.__c||!n.__c.__P);)n=n.__;n=n&&n.__c}s.__P=
n,ps(Ht.push(s))}else ct(s)}catch(r){t=r}}),o.__H=void 0,t&&oe.__e(t,o.__v))};var us=typeof requestAnimationFrame=="function";function pa(e){var t=function(){clearTimeout(n),us&&cancelAnimationFrame(o),setTimeout(e)},n=setTimeout(t,35),o=us&&requestAnimationFrame(t)}function ps(e){e!=1&&rs==oe.requestAnimationFrame||((rs=oe.requestAnimationFrame)||pa)(ua)}function ct(e){var t=e.__c;typeof t=="function"&&(e.__c=void 0,t())}function zn(e){e.__c=e.__()}function Qn(e,t){return!e||e.length!=t.length||
t.some(function(n,o){return!Hn(n,e[o])})}function $s(e,t){return typeof t=="function"?t(e):t}function hs(e){let t=new Map;return{get(n){try{return t.get(n)??window[e].getItem(`meridian.${n}`)??""}catch{return""}},set(n,o){try{window[e].setItem(`meridian.${n}`,o)}catch{t.set(n,o)}}}}var pe=hs("sessionStorage"),Ve=hs("localStorage");function Gt({token:e="",user:t="",password:n=""}){let o=Array.from(new TextEncoder().encode(`${t}:${n}`),s=>String.fromCharCode(s));pe.set("basic",t&&btoa(o.join(""))),pe.set("token",/^mrdn_.+_\w{48}$/.test(n)?n:e)}var Qt=()=>Gt({});function lt(){let[e,t]=[pe.get("basic"),pe.get("token")];return e?`Basic ${e}`:t&&`Bearer ${t}`}var ut=()=>!!pe.get("basic"),gs=()=>!ut()||!!pe.get("token");var pt=`bigint${crypto.getRandomValues(new BigUint64Array(1))[0]}:`;function Kt(e){let t=JSON.parse(e),n=e.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[-\d][\d.eE+-]*/g,o=>/^-?\d+$/.test(o)&&!Number.isSafeInteger(Number(o))?`"${pt}${o}"`:o);return n===e?t:JSON.parse(n,(o,s)=>typeof s=="string"&&s.startsWith(pt)?BigInt(s.slice(pt.length)):s)}var Xt=e=>JSON.stringify(e,(t,n)=>typeof n=="bigint"?`${pt}${n}`:n).replace(new RegExp(`"${pt}(-?\\d+)"`,"g"),"$1");var re="admin/v2/meridian/console",da=2e4,ma=6e4,fa=5e3,$a=1500,mt=new EventTarget,z=class extends Error{constructor(t,n){super(n),this.status=t}},le=e=>e instanceof Error?e.message:String(e);async function bs(e,{method:t="GET",body:n,timeMs:o,signal:s}){let r=AbortSignal.timeout(o??(t==="GET"?da:ma)),i=lt();try{let c=await fetch(`../${e}`,{method:t,headers:{"Content-Type":"application/json",...i&&{Authorization:i}},body:n===void 0?void 0:Xt(n),redirect:"manual",cache:"no-store",signal:s?AbortSignal.
any([s,r]):r});return{status:c.status,isRedirect:c.type==="opaqueredirect",text:await c.text()}}catch{s?.throwIfAborted();let c=t==="GET"?"":" The outcome is unknown: check before you retry.";throw e.startsWith("ui/api/nodes/")||mt.dispatchEvent(new Event("offline")),new z(0,`No response from the server.${c}`)}}function _s(e,t){try{return t?Kt(e):JSON.parse(e)}catch{return null}}async function h(e,t={}){let{status:n,isRedirect:o,text:s}=await bs(e,t);if(o){let{here:c,nodes:l}=await Jt(),p=l.find(
u=>u.isUp&&u.id!==c);if(p&&!e.startsWith("ui/"))return h(`ui/api/nodes/${p.id}/${e}`,t);throw new z(503,"The request was redirected: try again, or reload the page.")}let r=_s(s,t.isExact),i=n>=502&&!r?.reason;if(mt.dispatchEvent(new Event(i?"offline":"online")),n<300)return r;throw n===401&&await ha(),e.startsWith("ui/api/nodes/")&&r?.reason?.startsWith("no such path")?new z(n,"The node runs an older version: upgrade it."):new z(i?0:n,r?.reason??`The server responded with HTTP ${n}.`)}async function ha(){
let{status:e,text:t}=await bs(`${re}/nodes`,{});e===401&&mt.dispatchEvent(new CustomEvent("expired",{detail:_s(t)?.reason??""}))}var dt;function Jt(){let[e,t]=[performance.now(),lt()];return(!dt||e-dt.at>$a||dt.login!==t)&&(dt={at:e,login:t,nodes:h(`${re}/nodes`)}),dt.nodes}async function Me(e){let{here:t,nodes:n}=await Jt(),o=[],s=l=>h(`ui/api/nodes/${l}/${e}`,{timeMs:fa}).catch(p=>{o.push({node:l,reason:le(p)})}),r=n.filter(l=>l.isUp&&l.id!==t).map(l=>l.id),i=await Promise.all([h(e),...r.map(s)]),
c=new Map([t,...r].map((l,p)=>[l,i[p]]));return o.forEach(l=>c.delete(l.node)),{byNode:c,gaps:o}}var ws=function(e,t,n,o){var s;t[0]=0;for(var r=1;r<t.length;r++){var i=t[r++],c=t[r]?(t[0]|=i?1:2,n[t[r++]]):t[++r];i===3?o[0]=c:i===4?o[1]=Object.assign(o[1]||{},c):i===5?(o[1]=o[1]||{})[t[++r]]=c:i===6?o[1][t[++r]]+=c+"":i?(s=e.apply(c,ws(e,c,n,["",null])),o.push(s),c[0]?t[0]|=2:(t[r-2]=0,t[r]=s)):o.push(c)}return o},ys=new Map;function Ss(e){var t=ys.get(this);return t||(t=new Map,ys.set(this,t)),(t=ws(this,t.get(e)||(t.set(e,t=(function(n){for(var o,s,r=1,i="",c="",l=[0],p=function(f){r===1&&
(f||(i=i.replace(/^\s*\n\s*|\s*\n\s*$/g,"")))?l.push(0,f,i):r===3&&(f||i)?(l.push(3,f,i),r=2):r===2&&i==="..."&&f?l.push(4,f,0):r===2&&i&&!f?l.push(5,0,!0,i):r>=5&&((i||!f&&r===5)&&(l.push(r,0,i,s),r=6),f&&(l.push(r,f,0,s),r=6)),i=""},u=0;u<n.length;u++){u&&(r===1&&p(),p(u));for(var m=0;m<n[u].length;m++)o=n[u][m],r===1?o==="<"?(p(),l=[l],r=3):i+=o:r===4?i==="--"&&o===">"?(r=1,i=""):i=o+i[0]:c?o===c?c="":i+=o:o==='"'||o==="'"?c=o:o===">"?(p(),r=1):r&&(o==="="?(r=5,s=i,i=""):o==="/"&&(r<5||n[u][m+
1]===">")?(p(),r===3&&(l=l[0]),r=l,(l=l[0]).push(2,0,r),r=0):o===" "||o==="	"||o===`
`||o==="\r"?(p(),r=2):i+=o),r===3&&i==="!--"&&(r=4,l=l[0])}return p(),l})(e)),t),arguments,[])).length>1?t:t[0]}var a=Ss.bind(Yo),U=e=>t=>e(t.currentTarget.value),ie=e=>t=>{t.preventDefault(),e(new FormData(t.currentTarget))};var ee=2e3,L=5e3;function w(e,t,n){let o=JSON.stringify(t),[s,r]=T({key:o}),[i,c]=T(0),l=Q(e);return l.current=e,ye(()=>{let[p,u]=[!1,0],m=()=>{document.hidden?document.addEventListener("visibilitychange",m,{once:!0}):p||f()},f=async()=>{let d=n;try{let $=await l.current();p||r({key:o,data:$})}catch($){p||r(_=>({key:o,data:_.key===o?_.data:void 0,error:le($)})),d??=L}d&&!p&&(u=setTimeout(m,d))};return f(),()=>{p=!0,clearTimeout(u)}},[o,i,n]),{...s.key===o&&s,reload:()=>c(p=>p+1)}}function q(e){let[,t="persistent",n,o,s]=/^(?:(persistent|non-persistent):\/\/)?([^/]+)\/([^/]+)\/([^/]+)$/.exec(e)??[];return s?{domain:t,tenant:n,namespace:o,local:s,full:`${t}://${n}/${o}/${s}`}:null}function A(e){let t=q(e);if(!t)throw new Error(`\u201C${e}\u201D is not a topic name: use tenant/namespace/topic.`);let n=[t.domain,t.tenant,t.namespace,t.local];if(n.some(o=>o==="."||o===".."))throw new Error(`A browser cannot address \u201C${e}\u201D: use meridian admin topics.`);return n.map(encodeURIComponent).
join("/")}var ks=e=>e.replace("persistent://","").split("/").map(t=>`"${t.replaceAll('"','""')}"`).join("."),Kn=e=>encodeURIComponent(encodeURIComponent(e).replaceAll(".","%2E")),ft=(e,t)=>`admin/v2/${A(e)}/subscription/${Kn(t)}`,Z=e=>e.replace(/(?<=[^/])-partition-(0|[1-9]\d*)$/,""),G=e=>e&&`/${e.split("/").map(encodeURIComponent).join("/")}`;function Yt(e){let t=[""];for(let n of e)t[0].length>6e3&&t.unshift(""),t[0]+=`${new URLSearchParams(n)}&`;return t}var Ne=(e,t)=>+(e.name>t.name)-+(e.name<
t.name);var Ts=["producers","consumers","subscriptions"];function xs({distinct:e,...t}){if(!e)return t;let{topics:n,...o}=e;return{...t,...o,loaded:n}}function Es(e,t){let n={...e,slowest:(t.slowest?.[0]??0)>(e.slowest?.[0]??0)?t.slowest:e.slowest};for(let o of Object.keys(e).filter(s=>s!=="slowest"))n[o]+=t[o];return n}function Os(e){let t=e.map(xs),n=t.reduce(Es);for(let o of Ts)n[o]=Math.max(...t.map(s=>s[o]));return n}function He(e){let t=e.map(xs).reduce(Es);for(let n of[...Ts,"loaded"])t[n]=Math.max(0,Math.ceil(t[n]-1e-6));return t}function We(e){
let t=new Map;for(let[n,o]of e.flatMap(Object.entries))t.set(n,[...t.get(n)??[],o]);return t}function Cs(e){let t=new Map;for(let n of e.flatMap(o=>o.quotas)){let o=`${n.limit} ${n.unit}`;n.used>=(t.get(o)?.used??0)&&t.set(o,n)}return[...t.values()]}var vs=(e,t)=>({messages:e.messages+t.messages,bytes:e.bytes+t.bytes,ageMs:Math.max(e.ageMs,t.ageMs)});function Ms(e){let t=We(e.map(o=>o.flows));return{links:[...We(e.map(o=>o.survey.regions))].map(([o,s])=>({...s.toSorted((r,i)=>Number(r.isWell)-Number(
i.isWell)||i.lag.messages-r.lag.messages)[0],name:o,lag:s.map(r=>r.lag).reduce(vs),laggingTopics:s.flatMap(r=>r.laggingTopics),rateFrom:(t.get(o)??[]).reduce((r,i)=>r+i[0],0),rateTo:(t.get(o)??[]).reduce((r,i)=>r+i[1],0)})),unreplicated:e.map(o=>o.survey.onlyHere.lag).reduce(vs)}}var ga=3,we=(e,t)=>Me(`${re}/figures${G(e)}?${t}`),Ps=e=>new Map([...We([...e].map(t=>t.topics))].map(([t,n])=>[t,Os(n)]));async function $t(e,t){let n=Yt(t.map(s=>({topic:s}))),o=await Promise.all(n.map(s=>we(e,s)));return{sums:Ps(o.flatMap(s=>[...s.byNode.values()])),gaps:o[0].gaps}}var Ns=new Map;async function Pe(e){let t=Ns.get(e);if(t&&performance.now()<t.until)return t;let n=(await h(`${re}/topics${G(e)}?count`)).counts??{},o=Object.values(n).reduce((r,i)=>r+i,0),s={until:performance.now()+
o*ga,total:o,byNamespace:n};return Ns.set(e,s),s}async function Ls(e,t,n,o){let s=Ps(t.values());return[...t.size>1&&s.size?(await $t(e,[...s.keys()])).sums:s].map(([c,l])=>({name:c,sum:l})).sort((c,l)=>l.sum[n]-c.sum[n]||Ne(c,l)).slice(0,o)}async function ht(e,t=""){let n=await Me(`${re}/lags${G(e)}?${new URLSearchParams({search:t})}`),o=[...n.byNode.values()],{namespaces:s,hasMore:r,survey:i}=o[0];return{...Ms(o),namespaces:s,hasMore:r,localNamespaces:i.onlyHere.unreplicatedNamespaces,gaps:n.gaps}}
async function Zt(){let[e,{byNode:t,gaps:n}]=await Promise.all([h("admin/v2/cluster/status"),Me("ui/api/health")]),o=e.nodes.map(r=>({...r,health:t.get(r.id)}));return{rows:o,ledgers:r=>o.reduce((i,c)=>i+(c.health?.ledgers[r]??0),0),gaps:n}}function N(e,t={}){let n=String(new URLSearchParams(Object.entries(t).flatMap(([o,s])=>s?[[o,s]]:[])));return`#/${e}${n&&`?${n}`}`}function Xn(){let[e,...t]=location.hash.replace(/^#\/?/,"").split("?");return{view:e||"overview",query:new URLSearchParams(t.join("?"))}}function I(e){let{view:t,query:n}=Xn();location.replace(N(t,{...Object.fromEntries(n),...e}))}function As(){let[e,t]=T(Xn);return se(()=>{let n=()=>t(Xn());return addEventListener("hashchange",n),n(),()=>removeEventListener("hashcha\
nge",n)},[]),e}function en(e,t){let[n,o]=String(Number(Number(e).toFixed(t))).split(".");return n.replace(/\B(?=(\d{3})+$)/g,",")+(o?`.${o}`:"")}var b=e=>en(e,0),C=(e,t,n=`${t}s`)=>`${b(e)} ${e===1?t:n}`;function F(e){if(!(e>=1e5))return en(e,e<100?1:0);let t=Number(e.toPrecision(3)),n=Math.min(4,Math.floor(Math.log10(t)/3));return en(t/1e3**n,2)+" KMBT"[n]}function P(e){let t=Math.min(5,Math.floor(Math.log2(Math.max(1,e))/10));return`${en(e/1024**t,t?1:0)} ${["B","KiB","MiB","GiB","TiB","PiB"][t]}`}function W(e){
return e<1e3?`${Math.max(0,Math.round(e))} ms`:e<12e4?`${Math.floor(e/1e3)} s`:e<72e5?`${Math.floor(e/6e4)} min`:e<1728e5?`${Math.floor(e/36e5)} h`:`${Math.floor(e/864e5)} days`}var J=e=>e?Date.now()-e<1e3?"now":`${W(Date.now()-e)} ago`:"never",ue=e=>Math.abs(e)<=864e13?new Date(e).toISOString():String(e),ce=e=>ue(e-(new Date(e).getTimezoneOffset()||0)*6e4).replace("T"," ").replace("Z","");var ba=250,H=({title:e,about:t,children:n})=>a`
  <div class="heading">
    <div><h1>${e}</h1>${t&&a`<p class="dim">${t}</p>`}</div>
    <div class="tools">${n}</div>
  </div>`,K=({title:e,tools:t,children:n})=>a`
  <section class="panel" aria-label=${e}>
    <header><h2>${e}</h2><div class="tools">${t}</div></header>
    ${n}
  </section>`,Le=({label:e,view:t,name:n,tabs:o,shown:s})=>a`
  <nav class="tabs" aria-label=${e}>
    ${o.map(({tab:r,title:i,badge:c})=>a`
      <a href=${N(t,{name:n,tab:r})} aria-current=${r===s?"page":void 0}>
        ${i} ${c&&a`<span class="tag">${c}</span>`}</a>`)}
  </nav>`,j=({label:e,value:t,about:n})=>a`
  <div class="tile"><span class="dim">${e}</span><strong>${t}</strong><span class="dim">${n}</span></div>`,x=(e,t)=>a`<span class="state ${e}">${t}</span>`,E=({tone:e,children:t})=>a`<div class="notice ${e}" role=${e==="bad"?"alert":"status"}>${t}</div>`,S=({of:{data:e,error:t}})=>a`
  ${t&&a`<${E} tone="bad">${t}${e&&" The data shown may be out of date."}<//>`}
  ${!e&&!t&&a`<p class="empty" role="status">Loading…</p>`}
  ${e?.gaps?.map(n=>a`<${E} tone="warn">Node ${n.node} is missing from these numbers. ${n.reason}<//>`)}`;function tn(e,t,n){let o=t>0?Math.min(1,e/t):0,s=o>=.95?"bad":o>=.8?"warn":"";return a`<span class="gauge ${s}"><span class="bar"><i style=${{width:`${o*100}%`}}></i></span>${n}</span>`}function ae(e,t=!1){let{domain:n,tenant:o,namespace:s,local:r}=q(e)??{local:e},i=`${o}/${s}`;return a`
    ${n==="non-persistent"&&a`<span class="dim">non-persistent://</span>`}
    ${!t&&a`<a class="dim" href=${N("namespace",{name:i})}>${i}/</a>`}
    <a class="name" href=${N("topic",{name:e})}><bdi>${r}</bdi></a>`}var gt=e=>a`<a class="name" href=${N("namespace",{name:e})}>${e}</a>`;function Ge(e,t,n){return n?x("warn","Blocked: too many unacked"):e?x("good",C(e,"consumer")):x(t?"warn":"idle","No consumers")}function nn(e){return e?.phase==="leaving"?x("warn",`Switching from ${e.home} to ${e.to}`):e?.home??a`<span class="dim">None (active-active)</span>`}var on=({total:e,topicCount:t})=>a`
  <div class="tiles">
    <${j} label="Rate in" value="${F(e.rateIn)}/s" about="${P(e.throughputIn)}/s" />
    <${j} label="Rate out" value="${F(e.rateOut)}/s" about="${P(e.throughputOut)}/s" />
    <${j} label="Backlog" value=${b(e.backlog)} about=${C(e.subscriptions,"subscription")} />
    <${j} label="Topics" value=${b(t)} about="${b(e.loaded)} loaded" />
    <${j} label="Producers" value=${b(e.producers)} />
    <${j} label="Consumers" value=${b(e.consumers)} />
    <${j} label="Storage" value=${P(e.stored)} about="in loaded topics" />
  </div>`;function he({label:e,value:t}){let[n,o]=T(t),[s,r]=[Q(0),Q(t)];se(()=>{t!==r.current&&o(r.current=t)},[t]),se(()=>()=>clearTimeout(s.current),[]);let i=U(c=>{o(c),clearTimeout(s.current),s.current=setTimeout(()=>I({search:r.current=c,after:"",page:""}),ba)});return a`<input type="search" aria-label=${e} aria-keyshortcuts="/" placeholder="${e}  ( / )"
    spellcheck=${!1} maxlength="1000" value=${n} onInput=${i} />`}var bt=1e3,_a=15e3,ya=5,Qe=({topic:e,name:t})=>`${e}\0${t}`;function wa({topic:e,name:t}){let{tenant:n,namespace:o,local:s,domain:r}=q(e)??{};return[n,o,s,t,r].join("\0")}function Is(e){let t=new Map;for(let n of e){let o=wa(n),s=t.get(o);t.set(o,{...n,...s&&{loaded:n.loaded+s.loaded,backlog:n.backlog+s.backlog,unacked:n.unacked+s.unacked,rateOut:n.rateOut+s.rateOut,consumers:Math.max(n.consumers,s.consumers),isBlocked:n.isBlocked||s.isBlocked}})}return[...t].sort(([n,o],[s,r])=>r.backlog-o.backlog||
(n<s?-1:1)).map(([,n])=>n)}var Rs=(e,t)=>Me(`${re}/subscriptions${G(e)}?${t}`);async function Ke(e,t,n=""){let{byNode:o,gaps:s}=await Rs(e,String(new URLSearchParams({search:n,limit:`${t}`}))),r=[...o.values()],i=r.some(u=>u.hasMore),c=Is(r.flatMap(u=>u.subscriptions)),l=i&&r.length>1?c.filter(u=>u.loaded<u.partitions):[];if(l.length){let u=Yt(l.map(({topic:$,name:_})=>({topic:$,subscription:_}))),m=await Promise.all(u.map($=>Rs(e,`${$}limit=${bt}`))),f=m.flatMap($=>[...$.byNode.values()].flatMap(
_=>_.subscriptions)),d=new Set(f.map(Qe));c=Is([...c.filter($=>!d.has(Qe($))),...f]),s.push(...m.flatMap($=>$.gaps))}return{gaps:[...new Map(s.map(u=>[u.node,u])).values()],rows:c.slice(0,t),hasMore:i||c.length>t}}var sn=class{#e=new Map;async refresh(t){let n=new Map(t.filter(r=>r.backlog).map(r=>[r.topic,r.partitions])),o=r=>this.#e.get(r)?.at??0,s=[...n.keys()].filter(r=>Date.now()-o(r)>_a);for(let r of s.sort((i,c)=>o(i)-o(c)).slice(0,ya)){let i="getEarliestTimeInBacklog=true&perPartition=fa\
lse&excludePublishers=true&excludeConsumers=true",c=async()=>h(`admin/v2/${A(r)}/${n.get(r)?"partitioned-":""}stats?${i}`),{subscriptions:l}=await c().catch(()=>({subscriptions:{}}));this.#e.set(r,{at:Date.now(),subscriptions:l})}}ageMs({topic:t,name:n,backlog:o}){let s=this.#e.get(t),r=s?.subscriptions[n]?.earliestMsgPublishTimeInBacklog??0;return s&&o&&r>0?Math.max(0,s.at-r):null}};function Sa(e){if(typeof e=="number"||typeof e=="bigint")return String(e);let t=String(e??"");return`"${(/^(\s*[=+\-@＝＋－＠]|[\t\r\n])/.test(t)?`'${t}`:t).replaceAll('"','""')}"`}var ka=e=>`\uFEFF${e.map(t=>`${t.map(Sa).join(",")}\r
`).join("")}`;function Ds(e,t){let n=URL.createObjectURL(new Blob([ka(t)],{type:"text/csv"}));Object.assign(document.createElement("a"),{href:n,download:`${e}.csv`}).click(),setTimeout(()=>URL.revokeObjectURL(n),6e4)}var _t=50;function O({columns:e,rows:t,id:n,empty:o}){let[s,r]=T(0);if(!t.length)return a`<p class="empty">${o}</p>`;let i=Math.ceil(t.length/_t)-1,c=Math.min(s,i),l=t.slice(c*_t,(c+1)*_t);return a`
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
        <span class="dim">${b(c*_t+1)}–${b(c*_t+l.length)} of ${b(t.length)}</span>
        <button disabled=${c===0} onClick=${()=>r(c-1)}>Previous</button>
        <button disabled=${c===i} onClick=${()=>r(c+1)}>Next</button>
      </footer>`}`}var ke=({name:e,rows:t})=>a`<button type="button" onClick=${()=>Ds(e,t())}>Export CSV</button>`;var Yn=50,Jn=bt/Yn,va=1e3,Bs=["backlog","consumers","unacked","rateOut"],Us=e=>Ge(e.consumers,e.backlog,e.isBlocked),Ta=(e,t)=>[{title:"Subscription",kind:"half",cell:n=>a`<bdi class="strong">${n.name}</bdi>
      <div class="phone"><p>${ae(n.topic,t)}</p>${Us(n)}</div>`},{title:"Topic",kind:"half extra",cell:n=>ae(n.topic,t)},{title:"State",kind:"extra",cell:Us},{title:"Backlog",kind:"number",cell:n=>a`<span class=${n.backlog?"strong":"dim"}>${b(n.backlog)}</span>`},{title:"Backlog age",kind:"number",cell:n=>{let o=e.ageMs(n);return o===null?a`<span class="dim">–</span>`:W(o)}},{title:"Unacked",kind:"number extra",cell:n=>b(n.unacked)},{title:"Out/s",kind:"number extra",cell:n=>F(n.rateOut)}];function rn({
scope:e,query:t,isTab:n=!1}){let o=t.get("search")??"",s=Math.min(Jn,Math.max(1,Math.trunc(Number(t.get("page")))||1)),r=w(()=>Ke(e,s*Yn,o),[e,o,s],L),i=(s-1)*Yn,c=r.data?.rows.slice(i),[l]=T(()=>new sn);w(()=>l.refresh(c??[]),[!!c],va);let u=a`<${he} label="Search subscriptions" value=${o} /><${ke} name="subscriptions" rows=${()=>[["topic","subscription",...Bs,"backlogAgeMs"],...(c??[]).map(_=>[_.topic,_.name,...Bs.map(g=>_[g]),l.ageMs(_)])]} />`,m=o?a`No subscription or topic matches “<bdi>${o}</bdi>”.`:
"No loaded topic has a subscription.",f=r.data?.hasMore,d=c?.length?`Rows ${b(i+1)}\u2013${b(i+c.length)}. `:"",$=a`
    ${c&&a`<${O} columns=${Ta(l,n)} rows=${c} id=${Qe} empty=${s>1?"No more subscriptions.":m} />`}
    <footer>
      <span class="dim">${d}${f&&s===Jn?"Search to see the others.":"Backlogs count entries, summed over partitions."}</span>
      <button disabled=${s===1} onClick=${()=>I({page:s>2?`${s-1}`:""})}>Previous</button>
      <button disabled=${!f||s===Jn} onClick=${()=>I({page:`${s+1}`})}>Next</button>
    </footer>`;return n?a`<header><div class="tools">${u}</div></header><${S} of=${r} />${$}`:a`
    <${H} title="Subscriptions" about="All subscriptions of loaded topics, largest backlog first">${u}<//>
    <${S} of=${r} />
    <section class="panel" hidden=${!c&&s===1}>${$}</section>`}var xa=8,Ea=500,Xe=({runtime:e})=>e==="SOURCE"?"source":e==="SINK"?"sink":"function";function an(e,t,...n){let o=n.find(s=>s==="."||s==="..");if(o)throw new Error(`A browser cannot address \u201C${o}\u201D: use meridian admin ${e}s.`);return[`admin/v3/${e}s${G(t)}`,...n.map(encodeURIComponent)].join("/")}var Fe=(e,...t)=>an("function",e,...t);async function cn(e){let t=r=>h(`${an(r,e)}?details=true`),n=await Promise.allSettled([t("source"),t("sink")]),o=n.flatMap(r=>r.status==="rejected"?[r.reason]:
[]),s=o.find(r=>o.length>1||!(r instanceof z&&r.status===403));if(s)throw s;return n.flatMap(r=>r.status==="fulfilled"?r.value:[])}var Fs=e=>h(`${Fe(e)}?details=true`);function Ue(e){let t=q(e);return t?`${t.tenant}/${t.namespace}`:""}function qs({inputs:e,patterns:t,subscription:n},o){let s=new Set([...e.map(Z),...t.map(Ue)]),r=o.filter(({name:i,topic:c})=>i===n&&(s.has(c)||s.has(Ue(c))));return r.length?r.reduce((i,c)=>i+c.backlog,0):null}async function js(e){let t=new Set(e.flatMap(r=>[...r.inputs,
r.output??"",r.deadLetterTopic??""])),o=[...new Set([...t,...e.flatMap(r=>r.patterns)].map(Ue).filter(Boolean))].slice(0,xa).map(r=>{let i=[...t].filter(c=>Ue(c)===r).slice(0,Ea);return Promise.all([Ke(r,bt),$t(r,i)])}),s=(await Promise.allSettled(o)).flatMap(r=>r.status==="fulfilled"?[r.value]:[]);return{subscriptions:s.flatMap(([{rows:r}])=>r),topics:new Map(s.flatMap(([,{sums:r}])=>[...r])),gaps:s.at(0)?.[0].gaps}}var D={autocomplete:"off",autocapitalize:"off",spellcheck:!1};function yt({title:e,onClose:t,children:n}){let o=Q(null);return ye(()=>o.current?.showModal(),[]),a`<dialog ref=${o} aria-label=${e} onClose=${t}><h2>${e}</h2>${n}</dialog>`}var wt=e=>e.currentTarget.closest("dialog")?.close();function Y({title:e,verb:t,isReady:n=!0,isDangerous:o,repeats:s,run:r,onClose:i,children:c}){let[{isBusy:l,result:p,error:u},m]=T({}),f=Q(null),d=!!p&&!s;ye(()=>{d&&f.current?.focus()},[d]);let $=n&&!l&&!d,_=ie(
async g=>{if($){m({isBusy:!0});try{let k=await r(g);k?m({result:k}):f.current?.click()}catch(k){m({error:le(k)})}}});return a`
    <${yt} title=${e} onClose=${i}>
      <form onSubmit=${_}>
        <fieldset disabled=${l} hidden=${d}>${c}</fieldset>
        ${u&&a`<${E} tone="bad">${u}<//>`}
        ${p&&a`<${E} tone="good">${p}<//>`}
        <footer>
          <button type="button" ref=${f} onClick=${wt}>${p||l?"Close":"Cancel"}</button>
          ${!d&&a`<button class=${o?"danger":"primary"} disabled=${!$}>${l?"Working\u2026":t}</button>`}
        </footer>
      </form>
    <//>`}function R({name:e,isReady:t=!0,children:n,...o}){let[s,r]=T("");return a`
    <${Y} ...${o} isDangerous isReady=${t&&s!==""&&s.trim()===e.trim()}>
      ${n}
      <label><span>Type <code>${e}</code> to confirm</span>
        <input ...${D} value=${s} onInput=${U(r)} />
      </label>
    <//>`}function B(e){let[t,n]=T(null),o=()=>{n(null),e?.()};return{dialog:t&&a`<${t.Component} ...${t.props} onClose=${o} />`,open:(s,r)=>n({Component:s,props:r})}}var X=({label:e,hint:t,children:n})=>a`<div class="field"><label>${e}${n}</label>${t&&a`<small class="dim">${t}</small>`}</div>`;var Zn=50,Vs=8,[Oa,Ca,Ws,eo]=[124,176,28,96];function St(e,t){let n=new Map;for(let o of e){let s=t(o);n.has(s)||n.set(s,[]),n.get(s).push(o)}return n}function Hs(e){let t=i=>[...i.inputs,i.output,i.deadLetterTopic].filter(Boolean),n=e.flatMap(i=>t(i).map(c=>({topic:c,one:i}))),o=St(n,i=>i.topic),s=new Set(e),r=[];for(let i of s){let c=new Set([i]);for(let l of c){s.delete(l);for(let p of t(l))o.get(p)?.forEach(u=>c.add(u.one)),o.delete(p)}r.push([...c])}return r}function zs(e){let t=St(e.toSorted(
Ne),i=>i.pipeline??""),o=[...[...t.keys()].filter(Boolean).sort().map(i=>Hs(t.get(i)??[]).flat()),...Hs(t.get("")??[])],s=[],r=0;for(let i of o)for(let c=0;c<i.length;c+=Zn){let l=i.slice(c,c+Zn);l.length>r&&(s.push([]),r=Zn),s.at(-1)?.push({pipeline:i[0].pipeline??"",functions:l,total:i.length}),r-=l.length}return s}var ln=(e,t,n=+(e==="function"))=>({kind:e,name:t,column:n,x:0,y:0,width:0});function Ma(e){let t=new Map,n=(o,s)=>t.get(o+s)??t.set(o+s,ln(o,s)).get(o+s);return e.flatMap(({name:o,
inputs:s,patterns:r,output:i,deadLetterTopic:c})=>{let l=ln("function",o),p=[...s.map(u=>n("topic",u)),...r.map(u=>n("pattern",u))];if(p.length>Vs){let u=p.splice(Vs-1);p.push(ln("more",`${u.length} more inputs`))}return[...p.map(u=>({from:u,to:l})),...i?[{from:l,to:n("topic",i)}]:[],...c?[{from:l,to:n("topic",c),isDeadLetter:!0}]:[]]})}function Na(e,t){let n=St(t,l=>l.from),o=l=>(n.get(l)??[]).map(p=>p.to),s=e.filter(l=>!t.some(p=>p.to===l)),[r,i]=[new Set,[]],c=l=>{r.has(l)||(r.add(l),o(l).forEach(
c),i.unshift(l))};[...s,...e].forEach(c),i.forEach((l,p)=>{for(let u of o(l))i.includes(u,p)&&(u.column=Math.max(u.column,l.column+1))});for(let l of s)l.column=Math.min(...o(l).map(p=>p.column))-1}function Pa({from:e,to:t,isDeadLetter:n}){let o=t.column<e.column,[s,r]=o?[t,e]:[e,t],i=Array.from({length:r.column-s.column-1},(c,l)=>ln("bend","",s.column+1+l));return{points:[s,...i,r],isBackward:o,isDeadLetter:n}}function Gs(e){let t=Ma(e),n=[...new Set(t.flatMap(u=>[u.from,u.to]))];Na(n,t);let o=t.
map(Pa),s=o.flatMap(({points:u})=>u.slice(1).map((m,f)=>({from:u[f],to:m}))),r=St(s,u=>u.to),i=u=>r.get(u)?.reduce((m,f)=>Math.min(m,f.from.y),1/0),c=St(new Set([...n,...s.map(u=>u.to)]),u=>u.column),[l,p]=[0,0];for(let[u,m]of[...c].sort(([f],[d])=>f-d)){let f=u%2?Ca:Oa,d=-eo/2;for(let $ of m.sort((_,g)=>(i(_)??p)-(i(g)??p)))d=Math.max(d+eo,i($)??0),Object.assign($,{x:l,y:d,width:f});p=Math.max(p,d+eo/2),l+=f+Ws}return{boxes:n,routes:o,width:l-Ws,height:p}}var kt=(e,t)=>a`<a class="name" href=${N(Xe(t),{name:`${e}/${t.name}`})}><bdi>${t.name}</bdi></a>`,un={function:"Function",source:"Source",sink:"Sink"},pn=({lagMessages:e=null,lagBytes:t=null})=>e!==null?b(e):t!==null?P(t):"\u2013";function to({running:e,stopped:t,parallelism:n,error:o}){return t>=n?["idle","Stopped"]:[e+t>=n?"good":o?"bad":"warn",`${e}/${n} running`]}var Qs=({x:e,y:t,width:n})=>({left:`${e}px`,top:`${t}px`,width:`${n}px`});function La({box:e,namespace:t,traffic:n,row:o}){let[s,
r]=to(o),i=pn(o.type?o:{lagMessages:qs(o,n?.subscriptions??[])});return a`
    <div class="box function ${s}" style=${Qs(e)} role="group" aria-label="${un[Xe(o)]} ${o.name}" title="${o.name} (${o.type??o.runtime})">
      ${kt(t,o)}
      ${x(s,r)}
      <span class="dim">${F(o.rate)}/s · lag ${i}</span>
      ${o.failed>0&&x("warn",C(o.failed,"error"))}
      ${o.type&&!o.failed&&a`<span class="dim">${o.type} ${Xe(o)}</span>`}
    </div>`}function Aa({box:e,namespace:t,traffic:n}){let{kind:o,name:s}=e,r=a`<bdi>${q(s)?.local??s}</bdi>`,i=n?.topics.get(s);return a`
    <div class="box" style=${Qs(e)} title=${s}>
      ${Ue(s)!==t&&a`<span class="dim">${Ue(s)}</span>`}
      ${o==="topic"?a`<a href=${N("topic",{name:s})}>${r}</a>`:r}
      <span class="dim">${o==="pattern"?"pattern":i&&`${F(i.rateIn)}/s`}</span>
    </div>`}function Ia({points:e,isBackward:t,isDeadLetter:n}){let o=e.map(l=>({...l,y:l.y+(t?10:0)})),s=o.slice(1).map((l,p)=>{let u=o[p],m=u.x+u.width;return`H${m} C${l.x-8},${u.y} ${m},${l.y} ${l.x-6},${l.y} H${l.x}`}),[r,i]=[o[0],o[o.length-1]],c=`M${r.x+r.width},${r.y}`;return a`
    <path class=${n?"dashed":void 0} d="${c} ${s.join(" ")}" />
    <path class="head" d=${t?`${c} l6,-3 v6 z`:`M${i.x},${i.y} l-6,-3 v6 z`} />`}function Ks({functions:e,...t}){let{boxes:n,routes:o,width:s,height:r}=Gs(e),i=c=>c.kind==="function"?a`<${La} ...${t} box=${c} row=${e.find(l=>l.name===c.name)} />`:a`<${Aa} ...${t} box=${c} />`;return a`
    <div class="graph">
      <div style=${{width:`${s}px`,height:`${r}px`}}>
        <svg width=${s} height=${r} aria-hidden="true">${o.map(Ia)}</svg>
        ${n.sort((c,l)=>c.x-l.x||c.y-l.y).map(i)}
      </div>
    </div>`}var Xs=e=>N("namespace",{name:e,tab:"functions"}),Js=e=>e.numUserExceptions+e.numSystemExceptions,oo=[{title:"Instance",cell:e=>e.instanceId},{title:"State",kind:"wide",cell:({status:{running:e,error:t}})=>e?x("good","Running"):a`${x(t?"warn":"idle","Not running")}<p class="output">${t}</p>`},{title:"Worker",kind:"name extra",cell:e=>e.status.workerId}],Ra=[...oo,{title:"Processed",kind:"number",cell:e=>b(e.status.numSuccessfullyProcessed)},{title:"Errors",kind:"number",cell:e=>b(Js(e.status))},
{title:"Restarts",kind:"number extra",cell:e=>b(e.status.numRestarts)},{title:"Mean latency",kind:"number extra",cell:e=>`${Number(e.status.averageLatency).toFixed(2)} ms`},{title:"Last message",kind:"number extra",cell:e=>J(e.status.lastInvocationTime)}],Da=({instances:e})=>a`<${O} columns=${Ra} rows=${e} empty="No instances." />`;function dn({lines:e,levelTitle:t,empty:n}){return a`<${O} columns=${[{title:"Time",kind:"extra",cell:s=>ce(s.time)},{title:"Instance",kind:"extra",cell:s=>s.instanceId},
{title:t,cell:s=>s.level},{title:"Message",kind:"wide",cell:s=>a`<p class="output">${s.text}</p>`}]} rows=${e.toSorted((s,r)=>s.time-r.time).reverse()} empty=${n} />`}function Ba({instances:e}){let t=e.flatMap(({instanceId:n,status:o})=>{let s=(r,i)=>(i??[]).map(c=>({instanceId:n,level:r,time:c.timestampMs,text:c.exceptionString}));return[...s("function",o.latestUserExceptions),...s("system",o.latestSystemExceptions)]});return a`<${dn} lines=${t} levelTitle="Source" empty="No recent errors." />`}
function Ua({namespace:e,name:t}){let n=w(()=>h(Fe(e,t,"logs")),[],L);return a`<${S} of=${n} />${n.data&&a`<${dn} lines=${n.data} levelTitle="Level" empty="Nothing is logged yet." />`}`}async function Fa(e,t,n){if(!n)return{};let o=Fe(e,t,"state",n);try{let{numberValue:s=null,stringValue:r=null,byteValue:i}=await h(o,{isExact:!0});return s!==null?{type:"Counter",value:String(s)}:r===null?{type:"Bytes, in Base64",value:i}:{type:"Text",value:r}}catch(s){if(s instanceof z&&s.status===404)return{};throw s}}
function qa({namespace:e,name:t,query:n}){let o=n.get("key")??"",s=w(()=>Fa(e,t,o),[o]),r=ie(l=>l.get("key")===o?s.reload():I({key:String(l.get("key"))})),{type:i,value:c}=s.data??{};return a`
    <form key=${o} class="filters" onSubmit=${r}>
      <label>Key<input name="key" ...${D} defaultValue=${o} required /></label>
      <button class="primary">Look up</button>
    </form>
    <${S} of=${s} />
    ${i&&a`<div class="details"><h3>${i}</h3><pre>${c}</pre></div>`}
    ${s.data&&!i&&a`<p class="empty" role="status">${o?"The state has no such key.":"Enter a key to see its value."}</p>`}`}function mn({path:e}){let t=w(()=>h(e),[e],L),n=Object.entries(t.data??{}).filter(([,o])=>o!==null);return a`
    <${S} of=${t} />
    <dl>${n.map(([o,s])=>a`<dt>${o}</dt><dd>${typeof s=="string"?s:JSON.stringify(s)}</dd>`)}</dl>`}var no=[{tab:"",title:"Instances",Tab:Da},{tab:"errors",title:"Errors",Tab:Ba},{tab:"logs",title:"Logs",Tab:Ua},{tab:"state",title:"State",Tab:qa},{tab:"settings",title:"Settings",Tab:mn}],ja=[{verb:"Start",effect:"Stopped instances continue with their backlog."},{verb:"Stop",effect:"All instances stop. New messages wait in the function's subscription."},{verb:"Restart",effect:"All instances resta\
rt, and keep their stored state."}];function so({path:e,name:t,verb:n,effect:o,onClose:s}){return a`<${Y} title="${n} ${t}" verb=${n} run=${async()=>{await h(`${e}/${n.toLowerCase()}`,{method:"POST"})}} onClose=${s}><p>${o}</p><//>`}function Va({namespace:e,name:t,onClose:n}){return a`
    <${R} title="Delete the function" verb="Delete" name=${t} run=${()=>h(Fe(e,t),{method:"DELETE"}).then(()=>location.replace(Xs(e)))} onClose=${n}>
      <p>Its code and state are deleted in every region. Its input and output topics stay.</p>
    <//>`}function Wa({instances:e}){let t=n=>b(e.reduce((o,s)=>o+n(s.status),0));return a`
    <div class="tiles">
      <${j} label="Running" value="${t(n=>Number(n.running))} of ${e.length}" />
      <${j} label="Received" value=${t(n=>n.numReceived)} />
      <${j} label="Processed" value=${t(n=>n.numSuccessfullyProcessed)} />
      <${j} label="Errors" value=${t(Js)} />
    </div>`}function Ha({namespace:e,name:t,query:n}){let o=w(()=>h(Fe(e,t,"status")),[],ee),{dialog:s,open:r}=B(o.reload),i=Fe(e,t),c=o.data?.instances,l=no.find(p=>p.tab===n.get("tab"))??no[0];return a`
    <${H} title=${t} about=${a`Function in <a href=${Xs(e)}>${e}</a>`}>
      ${ja.map(p=>a`<button disabled=${!c} onClick=${()=>r(so,{path:i,name:t,...p})}>${p.verb}…</button>`)}
      <button disabled=${!c} onClick=${()=>r(Va,{namespace:e,name:t})}>Delete…</button>
    <//>
    <${S} of=${o} />
    ${c&&a`
      <${Wa} instances=${c} />
      <section class="panel">
        <${Le} label="Function sections" view="function" name="${e}/${t}" tabs=${no} shown=${l.tab} />
        <${l.Tab} path=${i} namespace=${e} name=${t} instances=${c} query=${n} />
      </section>`}
    ${s}`}function fn({kind:e,Page:t,query:n}){let o=(n.get("name")??"").split("/");return o.length!==3||o.some(s=>/^\.{0,2}$/.test(s))?a`<${E} tone="bad">“${o.join("/")}” is not a ${e} name: use tenant/namespace/${e}.<//>`:a`<${t} kind=${e} namespace="${o[0]}/${o[1]}" name=${o[2]} query=${n} />`}var Ys=({query:e})=>a`<${fn} kind="function" Page=${Ha} query=${e} />`;async function za(e){try{let[t,n]=await Promise.all([Fs(e),cn(e).catch(()=>[])]);return{rows:[...t,...n.filter(o=>o.pipeline)]}}catch(t){if(t instanceof z&&t.status===501)return{};throw t}}function Ga({name:e,pipeline:t,inputs:n,patterns:o,output:s},r){let i=[...n,...o,s].map(c=>c?.split("/").at(-1));return[e,t,...i].some(c=>c?.toLowerCase().includes(r.trim().toLowerCase()))}function ro(e,t){let{error:n,lastError:o,running:s,stopped:r,parallelism:i}=t,c=n&&s+r<i;return!c&&!o?null:a`
    <${E} tone=${c?"bad":"warn"}>
      <p class="clamped">${kt(e,t)}${c?` is not running: ${n}`:`, latest error: ${o}`}</p>
    <//>`}function Qa({namespace:e,graphs:t}){let n=t.flatMap(r=>r.functions),o=w(()=>js(n),n.map(r=>r.name),ee).data,s=t.map(({pipeline:r,functions:i,total:c},l)=>a`
    ${r!==t[l-1]?.pipeline&&a`<h2 class="pipeline">${r?a`Pipeline <bdi>${r}</bdi>`:"Without a pipeline"}</h2>`}
    ${i.length<c&&a`<${E} tone="idle">This page shows ${i.length} of the graph's ${C(c,"function")}.<//>`}
    <${Ks} namespace=${e} functions=${i} traffic=${o} />
    ${i.map(p=>ro(e,p))}`);return a`<${S} of=${{data:o??{}}} />${s}`}function Zs({namespace:e,query:t}){let n=w(()=>za(e),[e],L),o=t.get("search")??"";if(!n.data)return a`<${S} of=${n} />`;if(!n.data.rows)return a`<p class="empty">Functions need a worker, and none is connected.
      ${" "}Install <code>meridian-worker</code> beside <code>meridian</code>, and start the server with <code>--worker</code>.</p>`;let s=n.data.rows.filter(l=>Ga(l,o)),r=zs(s),i=Math.max(1,Math.min(parseInt(t.get("page")??"")||1,r.length)),c=o?"No function matches.":a`No functions yet. Deploy one with <code>meridian admin functions create</code>.`;return a`
    <header>
      <div class="tools"><${he} label="Search functions" value=${o} /></div>
      <span class="dim">${C(s.length,s.some(l=>l.type)?"step":"function")}. Dashed arrows lead to dead-letter topics.</span>
    </header>
    <${S} of=${n} />
    ${s.length?a`<${Qa} namespace=${e} graphs=${r[i-1]} />`:a`<p class="empty">${c}</p>`}
    ${r.length>1&&a`
      <footer>
        <span class="dim">Page ${i} of ${r.length}</span>
        <button disabled=${i===1} onClick=${()=>I({page:`${i-1}`})}>Previous</button>
        <button disabled=${i===r.length} onClick=${()=>I({page:`${i+1}`})}>Next</button>
      </footer>`}`}function Ka({output:e,inputs:t,patterns:n}){let o=[...(e?[e]:t).map(s=>ae(s,!0)),...n];return a`${o[0]}${o.length>1&&` and ${b(o.length-1)} more`}`}function er({namespace:e}){let t=w(()=>cn(e),[e],ee),n=t.data?.toSorted(Ne),o=[{title:"Connector",kind:"wide",cell:r=>kt(e,r)},{title:"Type",kind:"extra",cell:r=>`${r.type} ${Xe(r)}`},{title:"Topic",kind:"name extra",cell:Ka},{title:"State",cell:r=>x(...to(r))},{title:"Messages/s",kind:"number extra",cell:r=>F(r.rate)},{title:"Lag",kind:"number",cell:pn},
{title:"Errors",kind:"number",cell:r=>b(r.failed)}],s=a`No connectors yet. Deploy one with <code>meridian admin sources create</code> or <code>sinks create</code>.`;return a`
    <${S} of=${t} />
    ${n&&a`<${O} columns=${o} rows=${n} empty=${s} />`}
    ${n?.map(r=>ro(e,r))}`}var tr=({status:e})=>e.numWritten??e.numWrittenToSink,Xa=[...oo,{title:"Activity",kind:"name extra",cell:e=>e.status.activity},{title:"Written",kind:"number",cell:e=>b(tr(e))},{title:"Lag",kind:"number",cell:e=>pn(e.status)},{title:"Restarts",kind:"number extra",cell:e=>b(e.status.numRestarts)},{title:"Last message",kind:"number extra",cell:e=>J(e.status.lastReceivedTime)}],Ja=({instances:e})=>a`<${O} columns=${Xa} rows=${e} empty="No instances." />`;function Ya({kind:e,
instances:t}){let n=t.flatMap(({instanceId:o,status:s})=>[un[e],"System"].flatMap(r=>(s[`latest${r}Exceptions`]??[]).map(c=>({instanceId:o,level:r,time:c.timestampMs,text:c.exceptionString}))));return a`<${dn} lines=${n} levelTitle="Origin" empty="No recent errors." />`}var nr=({path:e})=>a`<${mn} path="${e}/positions" />`,Za=[{tab:"",title:"Instances",Tab:Ja},{tab:"errors",title:"Errors",Tab:Ya},{tab:"positions",title:"Positions",Tab:nr},{tab:"settings",title:"Settings",Tab:mn}],ec=[{verb:"Star\
t",effect:"Stopped instances continue from their positions."},{verb:"Stop",effect:"All instances stop. Unread data accumulates, and a webhook refuses requests."},{verb:"Restart",effect:"All instances reconnect, and continue from their positions."}];function tc({kind:e,path:t,name:n,list:o,onClose:s}){return a`
    <${R} title="Delete the ${e}" verb="Delete" name=${n} run=${()=>h(t,{method:"DELETE"}).then(()=>location.replace(o))} onClose=${s}>
      <p>Its settings and positions are deleted in every region. Its topics stay.</p>
    <//>`}function nc({instances:e,guarantee:t}){let n=o=>b(e.reduce((s,r)=>s+o(r),0));return a`
    <div class="tiles">
      <${j} label="Running" value="${n(o=>Number(o.status.running))} of ${e.length}" />
      <${j} label="Written" value=${n(tr)} />
      <${j} label="Dead letters" value=${n(o=>o.status.numDeadLetters)} />
      <${j} label="Guarantee" value=${t==="EFFECTIVELY_ONCE"?"Exactly once":"At least once"} />
    </div>`}function or({kind:e,namespace:t,name:n,query:o}){let[s,r]=[an(e,t,n),N("namespace",{name:t,tab:"connectors"})],i=w(()=>h(`${s}/status`),[s],ee),{dialog:c,open:l}=B(i.reload),p=Za.filter(m=>e==="source"||m.Tab!==nr),u=p.find(m=>m.tab===o.get("tab"))??p[0];return a`
    <${H} title=${n} about=${a`${un[e]} in <a href=${r}>${t}</a>`}>
      ${ec.map(m=>a`<button disabled=${!i.data} onClick=${()=>l(so,{path:s,name:n,...m})}>${m.verb}…</button>`)}
      <button disabled=${!i.data} onClick=${()=>l(tc,{kind:e,path:s,name:n,list:r})}>Delete…</button>
    <//>
    <${S} of=${i} />
    ${i.data&&a`
      <${nc} ...${i.data} />
      <section class="panel">
        <${Le} label="Connector sections" view=${e} name="${t}/${n}" tabs=${p} shown=${u.tab} />
        <${u.Tab} kind=${e} path=${s} instances=${i.data.instances} />
      </section>`}
    ${c}`}var sr=({query:e})=>a`<${fn} kind="source" Page=${or} query=${e} />`,rr=({query:e})=>a`<${fn} kind="sink" Page=${or} query=${e} />`;var oc=e=>e.replace(/[\s"']/g,"").replace(/^(authorization:)?(bearer|token:)/i,"");function ir({prompt:e,onDone:t}){let[n,o]=T(""),[s,r]=T(ut),i=Q(null);ye(()=>i.current?.querySelector("input")?.focus(),[s]);let c=ie(async m=>{if(s){let f=String(m.get("user")).trim();if(!f)return o("Enter a user name.");Gt({user:f,password:String(m.get("password"))})}else{let f=oc(String(m.get("token")));if(!/^[!-~]{1,32768}$/.test(f))return o("This is not a token: paste the whole token and nothing else.");Gt({token:f})}
await h(`${re}/nodes`).then(t,f=>{Qt(),o(`The ${s?"login":"token"} was not accepted: ${le(f)}`)})}),l=()=>{r(!s),o("")},p=s?a`
      <label key="user">User name<input name="user" ...${D} autocomplete="username" required /></label>
      <label key="password">Password<input name="password" type="password" autocomplete="current-password" required /></label>`:a`<label key="token">Token<input name="token" type="password" autocomplete="off" required /></label>`,u=s?"Enter a user of the server's password file, or the role and secret of a tenant's user.":a`Enter the secret of a tenant's user, or a token from <code>meridian token create</code>. You get the permissions of its role.`;return a`
    <main class="login">
      <form ref=${i} class="panel" onSubmit=${c}>
        <h1 class="brand"><img src="icon.svg" alt="" />Meridian</h1>
        ${(n||e)&&a`<${E} tone=${n?"bad":"warn"}>${n||e}<//>`}
        ${p}
        <button class="primary">Log in</button>
        <button type="button" class="link" onClick=${l}>${s?"Use a token":"Use a user name and password"}</button>
        <p class="dim">${u}</p>
        ${!isSecureContext&&a`<${E} tone="warn">This connection is not encrypted: the ${s?"password":"token"} is sent in plaintext.<//>`}
      </form>
    </main>`}async function ge({protocol:e,namespace:t},n,o={},s="GET"){let r=n.find(c=>c==="."||c==="..");if(r)throw new Error(`A browser cannot address \u201C${r}\u201D: use meridian admin ${e}.`);let i=n.map(c=>`/${encodeURIComponent(c)}`).join("");return h(`admin/v2/meridian/${e}${G(t)}${i}?${new URLSearchParams(o)}`,{method:s})}var sc="50",ar=(e,t)=>N("namespace",{name:e.namespace,tab:e.protocol,...t}),Je=(e,t)=>a`<a class="name" href=${ar(e,{item:t})}><bdi>${t}</bdi></a>`,ne=(e,t,n="third name")=>({title:e,kind:n,cell:o=>a`<bdi>${o[t]}</bdi>`}),de=(e,t,n="")=>({title:e,kind:`number ${n}`,cell:o=>o[t]===null?"\u2013":b(o[t])}),vt=(e,t)=>Object.keys(t).filter(n=>e[n]).map(n=>t[n]).join(", ");function $n({service:e,query:t,sections:n,Item:o}){let s=w(()=>ge(e,[]),[e],L).data,r=n.find(c=>c.section===t.get("section"))??n[0],
i=t.get("item");return a`
    <nav class="tabs" aria-label="${e.protocol.toUpperCase()} sections">
      ${n.map(({section:c,title:l,total:p})=>a`
        <a href=${ar(e,{section:c})} aria-current=${c===r.section?"page":void 0}>
          ${l} ${p&&s&&a`<span class="tag">${b(s[p]??0)}</span>`}</a>`)}
    </nav>
    ${i?a`<${o} service=${e} name=${i} />`:a`<${r.View} service=${e} query=${t} />`}`}var Ye=({label:e,name:t,value:n="",children:o})=>a`
  <header>
    <form key=${n} class="tools" onSubmit=${ie(s=>I({[t]:String(s.get("text")),after:""}))}>
      <input name="text" aria-label=${e} placeholder=${e} ...${D} defaultValue=${n} />
      <button>Show</button>
    </form>
    <div class="tools">${o}</div>
  </header>`;function ve({service:e,query:t},n,o={}){let s=t.get("after")??"";return{...w(async()=>{let i={items:[],next:s,truncated:!1};for(;!i.items.length&&i.next!==null;)i=await ge(e,[n],{...o,after:i.next,limit:sc});return i},[e,n,o,s],L),after:s}}function Te({page:e,columns:t,empty:n}){let o=e.data?.next??"",s=a`
    <footer>
      <button disabled=${!e.after} onClick=${()=>I({after:""})}>First</button>
      <button disabled=${!o} onClick=${()=>I({after:o})}>Next</button>
    </footer>`;return a`
    <${S} of=${e} />
    ${e.data?.truncated&&a`<${E} tone="warn">There are more than these.<//>`}
    ${e.data&&a`<${O} columns=${t} rows=${e.data.items} empty=${n} />`}
    ${(e.after||o)&&s}`}var hn=({name:e,facts:t,explanation:n,children:o})=>a`
  <header><h2><bdi>${e}</bdi></h2><div class="tools">${o}</div></header>
  <div class="facts">
    ${Object.entries(t).map(([s,r])=>r&&a`<p><span class="dim">${s}</span> <bdi>${r}</bdi></p>`)}
  </div>
  ${n.length>0&&a`<${E} tone="idle">${n.map(s=>a`<p>${s}</p>`)}<//>`}`;var cr={durable:"durable",exclusive:"exclusive",autoDelete:"auto-delete",internal:"internal",delayed:"delayed"},lr={title:"Features",kind:"extra",cell:e=>vt(e,cr)},ur=e=>Object.entries(e).map(([t,n])=>`${t}=${JSON.stringify(n)}`).join(", "),pr=e=>[ne("Exchange","source"),{title:"Routing key",kind:"third name",cell:t=>a`<bdi>${t.routingKey}</bdi> <bdi class="dim">${ur(t.arguments)}</bdi>`},{title:"Destination",kind:"third name",cell:({destination:t,destinationType:n})=>n==="queue"?Je(e,t):a`<span class="dim">exchange</span> <bdi>${t}</bdi>`}];
function rc(e){let t=[{title:"Queue",kind:"wide",cell:n=>Je(e.service,n.name)},lr,{title:"State",cell:n=>Ge(n.consumers,n.messagesReady,!1)},de("Ready","messagesReady"),de("Unacked","messagesUnacknowledged","extra")];return a`
    <${Ye} label="Queue name" name="item" />
    <${Te} page=${ve(e,"queues")} columns=${t} empty="No AMQP client has declared a queue." />`}var ic=[ne("Consumer","name"),ne("Selector","selector","third name extra"),ne("Connection","connection","extra"),de("Prefetch","prefetch"),de("Unacked","unacknowledged")];function ac({service:e,name:t}){let n=["queues",t],o=w(()=>ge(e,n),[e,t],L),{dialog:s,open:r}=B(o.reload),i=o.data;if(!i)return a`<${S} of=${o} />`;let c={title:"Purge the queue",verb:"Purge",name:t,run:async()=>`Purged ${C((await ge(
e,[...n,"messages"],{},"DELETE")).messages,"message")}.`,children:a`<p>Its ready messages are lost. Consumers keep their unacknowledged ones.</p>`},l={title:"Delete the queue",verb:"Delete",name:t,run:()=>ge(e,n,{},"DELETE").then(()=>I({item:""})),children:a`<p>Its messages and bindings are lost, and its consumers are cancelled.</p>`},p={Ready:b(i.messagesReady),Unacked:b(i.messagesUnacknowledged),Topic:ae(`persistent://${e.namespace}/${i.topic}`,!0),Features:vt(i,cr),Arguments:ur(i.arguments),Selector:i.
selector};return a`
    <${hn} name=${t} facts=${p} explanation=${i.explanation}>
      <button onClick=${()=>r(R,c)}>Purge queue</button>
      <button onClick=${()=>r(R,l)}>Delete queue</button>
    <//>
    <${S} of=${o} />
    ${i.consumers>0&&a`<${O} columns=${ic} rows=${i.consumerDetails} />`}
    <header><h2>Bindings</h2></header>
    <${O} columns=${pr(e).slice(0,2)} rows=${i.bindings} empty="No named exchange routes to it." />
    ${s}`}var cc=[ne("Exchange","name"),ne("Alternate exchange","alternateExchange","third name extra"),ne("Type","type",""),lr,de("Bindings","bindings")],lc=e=>a`<${Te} page=${ve(e,"exchanges")} columns=${cc} empty="No exchanges." />`,uc=e=>a`<${Te} page=${ve(e,"bindings")} columns=${pr(e.service)} empty="No bindings." />`;function pc(e){let t=ve(e,"connections"),{dialog:n,open:o}=B(t.reload),s=({id:i,peer:c})=>({title:"Close the connection",verb:"Disconnect",isDangerous:!0,run:async()=>{await ge(
e.service,["connections",i],{},"DELETE")},children:a`<p>The unacknowledged messages of ${c} are requeued, and its exclusive queues are deleted.</p>`}),r=[ne("Id","id","extra"),ne("Address","peer",""),ne("Name","name"),ne("Role","role","third name extra"),{title:"Protocol",kind:"extra",cell:i=>`${i.protocol}${i.tls?", TLS":""}`},{title:"Action",cell:i=>a`<button onClick=${()=>o(Y,s(i))}>Disconnect</button>`}];return a`<${Te} page=${t} columns=${r} empty="No AMQP client is connected." />${n}`}var dc=[
{section:"",title:"Queues",total:"queues",View:rc},{section:"exchanges",title:"Exchanges",total:"exchanges",View:lc},{section:"bindings",title:"Bindings",total:"bindings",View:uc},{section:"connections",title:"Connections",total:"connections",View:pc}],dr=({namespace:e,query:t})=>a`<${$n} service=${{protocol:"amqp",namespace:e}} query=${t} sections=${dc} Item=${ac} />`;function mr(e,t,n,o,s){let{data:r,error:i}=w(t,n),[c,l]=T(o),p=s&&c===o&&r?.includes(c)===!1,u=p?void 0:r?.includes(c)?c:r?.at(0),m=a`
    <${X} label=${e}>
      <select value=${u??""} onChange=${U(l)}>
        ${p&&a`<option value="" disabled>Select…</option>`}
        ${r?.map(d=>a`<option value=${d}>${d}</option>`)}
      </select>
    <//>`,f=p?`${e} \u201C${o}\u201D does not exist. Create it first, or select another.`:void 0;return{value:u,field:m,error:i??f,isEmpty:!p&&r?.length===0}}var fr=({caller:e,scope:t})=>mr("Tenant",async()=>e.isOperator?h("admin/v2/tenants"):e.tenants,[],t?.split("/")[0]||"public",!!t);function $r(e){let t=String(e.get("name")).trim();if(/^\.{0,2}$|\//.test(t))throw new Error("A name cannot be empty, \u201C.\u201D or \u201C..\u201D, or contain a slash.");return t}var hr=e=>e&&a`<${E} tone="bad">${e}<//>`;
function mc(e){let t=fr(e),n=async()=>(t.value?await h(`admin/v2/namespaces${G(t.value)}`):[]).map(p=>p.split("/")[1]),[o,s]=e.scope?.split("/")??[],r=!!s&&t.value===o,i=mr("Namespace",n,[t.value],s??"default",r),c=async l=>{let p=`${l.has("persistent")?"":"non-"}persistent://${t.value}/${i.value}/${$r(l)}`,u=Number(l.get("partitions"));await h(`admin/v2/${A(p)}${u?"/partitions":""}`,{method:"PUT",body:u||void 0}),location.hash=N("topic",{name:p})};return a`
    <${Y} title="Create topic" verb="Create" isReady=${!!i.value} run=${c} onClose=${e.onClose}>
      <div class="pair">${t.field}${i.field}</div>
      ${hr(t.error??i.error)}
      ${t.value&&i.isEmpty&&a`<${E} tone="warn">This tenant has no namespace. Create one first.<//>`}
      <${X} label="Topic name"><input name="name" required autofocus ...${D} /><//>
      <${X} label="Partitions" hint="0 creates a non-partitioned topic. A partitioned topic can grow later, but not shrink.">
        <input name="partitions" type="number" min="0" max="1000000" defaultValue="0" required />
      <//>
      <div>
        <label class="check"><input type="checkbox" name="persistent" defaultChecked />Persistent</label>
        <small class="dim">A non-persistent topic stores no messages, and is deleted after a minute without clients.</small>
      </div>
    <//>`}function fc(e){let t=fr(e),o=w(async()=>t.value?(await h(`admin/v2/tenants${G(t.value)}`)).allowedClusters:[],[t.value]),s=async i=>{let[c,l]=[`${t.value}/${$r(i)}`,i.getAll("region")];if(o.data?.length&&!l.length)throw new Error("Select at least one region.");await h(`admin/v2/namespaces${G(c)}`,{method:"PUT",body:{replication_clusters:l}}),location.hash=N("namespace",{name:c})},r=i=>a`
    <label class="check" key=${i}><input type="checkbox" name="region" value=${i} defaultChecked=${i===e.caller.region} />${i}</label>`;return a`
    <${Y} title="Create namespace" verb="Create" isReady=${!!(t.value&&o.data)} run=${s} onClose=${e.onClose}>
      ${t.field}
      ${hr(t.error??o.error)}
      <${X} label="Namespace name" hint="Letters, digits and - = : . _"><input name="name" required autofocus ...${D} /><//>
      <div role="group" aria-label="Regions">
        Regions
        <div class="checks">${o.data?.map(r)}</div>
        <small class="dim">Messages are replicated between the selected regions.</small>
      </div>
    <//>`}var gr=(e,t,n)=>function({caller:s,scope:r}){let{dialog:i,open:c}=B();return(s.isOperator||s.tenants.includes(r?.split("/")[0]??""))&&a`<button class=${n} onClick=${()=>c(t,{caller:s,scope:r})}>${e}</button>${i}`},gn=gr("Create topic\u2026",mc,"primary"),bn=gr("Create namespace\u2026",fc);var br=e=>`admin/v2/kafka${G(e)}/groups`,Ze=e=>e===null?a`<span class="dim">–</span>`:b(e),_r=e=>[...new Set(e.partitions.map(t=>t.topic))];function yr(e){return e.state==="Empty"?x(e.lag?"warn":"idle","No members"):e.state==="Stable"?x("good","Stable"):x("warn","Rebalancing")}async function $c(e){let t=[];for(let n="";n!==null;){let o=await h(`${br(e)}?after=${encodeURIComponent(n)}`);t.push(...o.groups),n=o.next}return t.sort((n,o)=>(o.lag??0)-(n.lag??0))}function hc({namespace:e,search:t}){
let n=w(()=>$c(e),[e],L),o=n.data?.filter(i=>i.name.toLowerCase().includes(t.toLowerCase()));return a`
    <header><div class="tools"><${he} label="Search groups" value=${t} /></div></header>
    <${S} of=${n} />
    ${o&&a`<${O} columns=${[{title:"Group",kind:"half",cell:({name:i})=>a`<a class="name" href=${N("namespace",{name:e,tab:"groups",group:i})}><bdi>${i}</bdi></a>`},{title:"Topics",kind:"half name extra",cell:i=>_r(i).join(", ")},{title:"Type",kind:"extra",cell:i=>i.type},{title:"State",cell:yr},{title:"Members",kind:"number extra",cell:i=>b(i.memberCount)},{title:"Lag",kind:"number",cell:i=>Ze(i.lag)}]} rows=${o} id=${i=>i.name} empty=${t?"No group matches.":"No Kafka consumer has used a group \
in this namespace."} />`}`}function gc({path:e,group:t,onClose:n}){let[o,s]=T("toTime"),r=async i=>{let c=o==="toTime"?Date.parse(String(i.get("time"))):!0,l={topic:i.get("topic")||null,[o]:c};return`Reset ${C((await h(`${e}/offsets`,{method:"POST",body:l})).length,"partition")}.`};return a`
    <${R} title="Reset offsets" verb="Reset" name=${t.name} run=${r} onClose=${n}>
      <p>The group skips the records before the new offsets, and reads those after them again.</p>
      <label>Topic
        <select name="topic"><option value="">All topics</option>${_r(t).map(i=>a`<option>${i}</option>`)}</select>
      </label>
      <label>New position
        <select value=${o} onChange=${U(s)}>
          <option value="toTime">A time</option>
          <option value="toEarliest">The oldest stored record</option>
          <option value="toLatest">The end</option>
        </select>
      </label>
      ${o==="toTime"&&a`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
    <//>`}function bc({path:e,group:t,onClose:n}){let o=()=>h(e,{method:"DELETE"}).then(()=>I({group:""}));return a`
    <${R} title="Delete the group" verb="Delete" name=${t.name} run=${o} onClose=${n}>
      <p>Its offsets are lost. A consumer that uses the name again starts as a new group.</p>
    <//>`}var _c=[{title:"Member",kind:"half name",cell:e=>a`<bdi>${e.memberId}</bdi>`},{title:"Assignment",kind:"half name",cell:e=>Object.entries(e.assignment).map(([t,n])=>a`<div>${t}: ${n.join(", ")}</div>`)},{title:"Client",kind:"extra",cell:e=>a`<bdi>${e.clientId}</bdi>`},{title:"Host",kind:"extra",cell:e=>e.clientHost}],yc=e=>[{title:"Topic",kind:"half",cell:t=>ae(`persistent://${e}/${t.topic}`,!0)},{title:"Member",kind:"half name extra",cell:t=>a`<bdi>${t.memberId}</bdi>`},{title:"Partit\
ion",kind:"number",cell:t=>t.partition},{title:"Last commit",kind:"number extra",cell:t=>t.committedAt?J(t.committedAt):Ze(null)},{title:"Offset",kind:"number extra",cell:t=>Ze(t.offset)},{title:"End",kind:"number extra",cell:t=>Ze(t.endOffset)},{title:"Lag",kind:"number",cell:t=>t.error?x("bad","Unavailable"):Ze(t.lag)}];function wc({namespace:e,name:t}){let n=`${br(e)}/${encodeURIComponent(t)}`,o=w(()=>h(n),[n],L),{dialog:s,open:r}=B(o.reload),i=o.data;if(!i)return a`<${S} of=${o} />`;let c=i.
partitions.find(p=>p.error)?.error,l=i.memberCount?{disabled:!0,title:"Stop the group's consumers first"}:{};return a`
    <header>
      <h2><bdi>${t}</bdi></h2>
      <span>${yr(i)} <span class="dim">· ${i.type} group · lag</span> ${Ze(i.lag)}</span>
      <div class="tools">
        ${i.type!=="share"&&a`<button ...${l} onClick=${()=>r(gc,{path:n,group:i})}>Reset offsets</button>`}
        <button ...${l} onClick=${()=>r(bc,{path:n,group:i})}>Delete group</button>
      </div>
    </header>
    <${S} of=${o} />
    ${c&&a`<${E} tone="warn">A partition is unavailable: ${c}<//>`}
    <${O} columns=${yc(e)} rows=${i.partitions} empty="The group has no offsets." />
    <header><h2>${C(i.memberCount,"member")}</h2></header>
    <${O} columns=${_c} rows=${i.members} empty="No consumer is in the group." />
    ${s}`}function wr({namespace:e,query:t}){let n=t.get("group");return n?a`<${wc} namespace=${e} name=${n} />`:a`<${hc} namespace=${e} search=${t.get("search")??""} />`}var Sr=e=>e.connected?x("good","Connected"):x("idle","Offline"),kr=e=>e&&`Shared: ${b(e.connected)} of ${C(e.members,"member")} connected`;function Sc(e){let t=[{title:"Client id",kind:"third",cell:n=>Je(e.service,n.clientId)},ne("Role","role","third name extra"),{title:"State",cell:Sr},de("Subscriptions","subscriptionCount","extra"),de("Queued","queuedMessages"),de("In flight","inFlight","extra"),de("Dropped","dropped","extra")];return a`
    <${Ye} label="Client id" name="item" />
    <${Te} page=${ve(e,"sessions")} columns=${t} empty="No MQTT client has a session." />`}var kc=[ne("Subscription","filter"),{title:"Options",kind:"third extra",cell:e=>kr(e.group)??vt(e,{noLocal:"no local",retainAsPublished:"retain as published"})},de("QoS","qos")];function vc({service:e,name:t}){let n=w(()=>ge(e,["sessions",t]),[e,t],L),{dialog:o,open:s}=B(n.reload),r=n.data;if(!r)return a`<${S} of=${n} />`;let i={title:"Delete the session",verb:"Delete",name:t,run:()=>ge(e,["sessions",t],{},
"DELETE").then(()=>I({item:""})),children:a`<p>The client is disconnected. Its subscriptions and queued messages are lost.</p>`},c=r.expirySeconds===null?"never":`after ${W(r.expirySeconds*1e3)} offline`,l={State:Sr(r),Role:r.role,Address:r.peer,Version:r.version,Expires:r.persistent?c:"with its connection",Queued:b(r.queuedMessages),"In flight":b(r.inFlight),Will:r.will?.topic};return a`
    <${hn} name=${t} facts=${l} explanation=${r.explanation}>
      <button onClick=${()=>s(R,i)}>Delete session</button>
    <//>
    <${S} of=${n} />
    <${O} columns=${kc} rows=${r.subscriptions} empty="No subscriptions." />
    ${o}`}function Tc({topic:e,...t}){let n=[{title:"Client id",kind:"third",cell:o=>o.clientId?Je(t.service,o.clientId):kr(o.group)},ne("Filter","filter"),de("QoS","qos")];return a`<${Te} page=${ve(t,"match",{topic:e})} columns=${n} empty="No subscription matches." />`}function xc(e){let t=e.query.get("topic")??"";return a`
    <${Ye} label="Topic name" name="topic" value=${t} />
    ${t?a`<${Tc} ...${e} topic=${t} />`:a`<p class="empty">Enter a topic name to see its subscribers.</p>`}`}async function Ec(e,t){let n=0;for(let o="";o!==null;){let s=await ge(e,["retained"],{filter:t,after:o},"DELETE");n+=s.deleted,o=s.next}return`Deleted ${C(n,"retained message")}.`}var Oc=[ne("Topic","topic"),{title:"Payload",kind:"third name",cell:e=>a`<bdi>${e.payload??`Base64: ${e.payloadBase64}`}</bdi>`},de("QoS","qos","extra"),{title:"Size",kind:"number extra",cell:e=>P(e.bytes)}];function Cc(e){
let t=e.query.get("filter")||"#",n=ve(e,"retained",{filter:t}),{dialog:o,open:s}=B(n.reload),r={title:"Delete retained messages",verb:"Delete",name:t,run:()=>Ec(e.service,t),children:a`<p>Every retained message that matches the filter is deleted, also on other pages.</p>`};return a`
    <${Ye} label="Topic filter" name="filter" value=${t}>
      <button disabled=${!n.data?.items.length} onClick=${()=>s(R,r)}>Delete matching</button>
    <//>
    <${Te} page=${n} columns=${Oc} empty="No retained message matches." />
    ${o}`}function Mc(e){let t=[ne("Role","role"),ne("Filter","filter"),{title:"Actions",cell:o=>o.actions.join(", ")}];return a`<${Te} page=${ve(e,"permissions")} columns=${t} empty=${"No role has a permission by topic filter. Grant one with meridian admin mqtt grant-permission."} />`}var Nc=[{section:"",title:"Sessions",total:"sessions",View:Sc},{section:"subscriptions",title:"Subscribers",View:xc},{section:"retained",title:"Retained",total:"retainedMessages",View:Cc},{section:"permissions",title:"\
Filter permissions",View:Mc}],vr=({namespace:e,query:t})=>a`<${$n} service=${{protocol:"mqtt",namespace:e}} query=${t} sections=${Nc} Item=${vc} />`;function xr(e,t){if(/^\.{0,2}$/.test(t))throw new Error(`The console cannot address the role \u201C${t}\u201D.`);return`${e}/permissions/${encodeURIComponent(t)}`}async function Pc(e){let{namespace_auth:t,destination_auth:n}=(await h(e)).auth_policies,o=(s,r)=>Object.entries(s).map(([i,c])=>({role:i,actions:c,topic:r}));return[...o(t),...Object.keys(n).flatMap(s=>o(n[s],s))]}function Tr({base:e,name:t,grant:n,existing:o,isTopic:s,onClose:r}){let i=async l=>{let p=n?.role??String(l.get("role")).trim(),
u=l.getAll("action");if(!u.length)throw new Error("Select at least one permission.");let m=n?[]:o.find(f=>f.role===p)?.actions??[];await h(xr(e,p),{method:"POST",body:[...new Set([...m,...u])]})},c=l=>a`
    <label class="check"><input type="checkbox" name="action" value=${l} defaultChecked=${n?.actions.includes(l)} />${l}</label>`;return a`
    <${Y} title="Permissions on ${t}" verb=${n?"Save":"Grant"} run=${i} onClose=${r}>
      <${X} label="Role" hint="The subject of the client's token, or the common name of its certificate.">
        <input name="role" defaultValue=${n?.role} readonly=${!!n} required ...${D} />
      <//>
      <div class="checks">${[...new Set(["produce","consume",...s?[]:["functions","sources","sinks","packages"],...n?.actions??[]])].map(c)}</div>
    <//>`}function Lc({base:e,name:t,grant:{role:n,actions:o},onClose:s}){return a`
    <${R} title="Revoke permissions" verb="Revoke" name=${n} run=${async()=>{await h(xr(e,n),{method:"DELETE"})}} onClose=${s}>
      <p>The role loses ${o.join(", ")} on <bdi>${t}</bdi>. Its producers and consumers are disconnected unless another grant covers them.</p>
    <//>`}function Er({namespace:e,topic:t}){let n=`admin/v2/namespaces${G(e)}`,o=w(()=>Pc(n),[e]),{dialog:s,open:r}=B(o.reload),i=o.data?.filter(m=>!t||[void 0,t,Z(t)].includes(m.topic)),c={base:t?`admin/v2/${A(t)}`:n,name:t?q(t)?.local:e,isTopic:!!t,existing:i?.filter(m=>m.topic===t)},l=m=>{if(m.topic===t)return a`<span class="tag own">this ${t?"topic":"namespace"}</span>`;let f=N(m.topic?"topic":"namespace",{name:m.topic??e,tab:"permissions"});return a`<a href=${f}>${m.topic?a`topic <bdi>${q(
m.topic)?.local}</bdi>`:"namespace"}</a>`},p=(m,f,d)=>a`<button aria-label="${f} ${m.role}" onClick=${()=>r(d,{...c,grant:m})}>${f}</button>`;return a`
    <${S} of=${o} />
    ${i&&a`
      <div class="grants"><${O} columns=${[{title:"Role",cell:m=>a`<bdi>${m.role}</bdi>`},{title:"Permissions",cell:m=>m.actions.join(", ")},{title:"Granted on",cell:l},{title:"Actions",kind:"actions",cell:m=>m.topic===t&&a`${p(m,"Revoke",Lc)}${p(m,"Edit",Tr)}`}]} rows=${i} empty="No permissions are granted." /></div>
      <footer>
        <span class="dim">Super users and the tenant's admins need no grant. Grants apply only if authorization is enabled.</span>
        <button class="primary" onClick=${()=>r(Tr,c)}>Grant…</button>
      </footer>`}
    ${s}`}var Or=({namespace:e})=>a`<${Er} namespace=${e} />`;function Cr({topic:e}){let t=q(e);return a`<${Er} namespace="${t?.tenant}/${t?.namespace}" topic=${e} />`}var fe={example:"a duration such as 15 min, 12 h or 7 d",units:[["d",864e5,/^d(ays?)?$/],["h",36e5,/^h(ours?)?$/],["min",6e4,/^m(in(ute)?s?)?$/],["s",1e3,/^s(ec(ond)?s?)?$/],["ms",1,/^ms$/]]},et={example:"a size such as 512 KiB, 100 MiB or 10 GiB",units:[["TiB",2**40,/^t(i?b)?$/],["GiB",2**30,/^g(i?b)?$/],["MiB",2**20,/^m(i?b)?$/],["KiB",2**10,/^k(i?b)?$/],["B",1,/^(b|bytes?)$/]]},qe={example:"a whole number",units:[["",1,/^$/]]};function Tt(e,{units:t}){if(typeof e=="bigint")return`${e.toLocaleString(
"en-US")} ${t.at(-1)?.[0]}`.trim();let[n,o]=e&&t.find(([,s])=>e>=s&&e*2%s===0)||["",1];return`${String(e/o).replace(/\B(?=(\d{3})+$)/g,",")} ${n}`.trim()}function tt(e,t,n=1){let o=e.trim().toLowerCase();if(o==="0")return 0;if(t===fe&&/\d\s*M(?![a-zA-Z])/.test(e))throw new Error(`\u201C${e}\u201D is ambiguous: write min for minutes, or months as days, such as 30 d.`);let s=0,r=o.replace(/((?:[1-9]\d{0,2}(?:,\d{3})+|\d+)(?:\.\d+)?)\s*([a-z]*)\s*/gy,(i,c,l)=>{let p=t.units.find(([,,u])=>u.test(l))?.[1]??
NaN;return s+=s&&t!==fe?NaN:Number(c.replaceAll(",",""))*p,""});if(!o||r||Number.isNaN(s)||t===qe&&s%1)throw new Error(`\u201C${e}\u201D is not ${t.example}.`);if(s=Math.round(s),!Number.isSafeInteger(s))throw new Error(`\u201C${e}\u201D is too large.`);if(s%n)throw new Error(`\u201C${e}\u201D is not a multiple of ${Tt(n,t)}.`);return s/n}var[co,Mr,Ac]=[1e3,6e4,2**20],[_n,Lr,Nr,io]=[["unlimited",-1],["unlimited",0],["unlimited",-1,0],["never",0]],yn=(e,t)=>({label:e,key:t,choices:[[!0,"enabled"],[!1,"disabled"]]}),Ar=(e,t)=>[{label:"Messages",key:e,scale:qe,off:Nr},{label:"Bytes",key:t,scale:et,off:Nr}],ao=(e,t,n,o=n)=>({title:e,about:t,namespace:[n,o],topic:[n,n],isPerRegion:!0,fields:[...Ar("dispatchThrottlingRateInMsg","dispatchThrottlingRateInByte"),{label:"Period",key:"ratePeriodInSecond",scale:fe,step:co}]}),Pr=(e,t,n)=>({title:e,
about:"Applies to the slowest subscription. It must be below the retention limit.",namespace:["backlogQuota","backlog_quota_map"],topic:["backlogQuota","backLogQuotaMap"],quota:t,deletesData:!0,fields:[n,{label:"When exceeded",key:"policy",choices:[["producer_request_hold","block producers"],["producer_exception","reject producers"],["consumer_backlog_eviction","drop the oldest messages"]]}],toBody:o=>({policy:o.policy,[String(n.key)]:o[String(n.key)]})}),xt=(e,t,n,o)=>({title:e,about:t,namespace:n,
topic:o,fields:[{label:"Maximum",scale:qe,off:Lr}]}),Ic=["BACKWARD","FORWARD","FULL"].flatMap(e=>[e,`${e}_TRANSITIVE`]),lo={Storage:[{title:"Retention",about:"Keeps acknowledged messages up to both limits. Set both to 0 to keep none.",namespace:["retention","retention_policies"],topic:["retention","retentionPolicies"],deletesData:!0,fields:[{label:"Time",key:"retentionTimeInMinutes",scale:fe,step:Mr,off:_n},{label:"Size",key:"retentionSizeInMB",scale:et,step:Ac,off:_n}]},{title:"Message TTL",about:"\
Unacknowledged messages expire after this time.",namespace:["messageTTL","message_ttl_in_seconds"],topic:["messageTTL","messageTTLInSeconds"],deletesData:!0,fields:[{label:"Expire after",scale:fe,step:co,off:io}]},Pr("Backlog size quota","destination_storage",{label:"Size",key:"limitSize",scale:et,off:_n}),Pr("Backlog age quota","message_age",{label:"Age",key:"limitTime",scale:fe,step:co,off:_n}),{title:"Deduplication",about:"A message that its producer resends is stored once.",namespace:["dedup\
lication","deduplicationEnabled"],topic:["deduplicationEnabled","deduplicationEnabled"],fields:[yn("State")]},{title:"Compaction threshold",about:"A topic is compacted when it has grown by this size.",namespace:["compactionThreshold","compaction_threshold"],topic:["compactionThreshold","compactionThreshold"],fields:[{label:"Size",scale:et,off:io}]},{title:"Subscription expiry",about:"A subscription without consumers is deleted, with its backlog, after this time.",namespace:["subscriptionExpirati\
onTime","subscription_expiration_time_minutes"],topic:["subscriptionExpirationTime","subscriptionExpirationTimeInMinutes"],deletesData:!0,fields:[{label:"Expire after",scale:fe,step:Mr,off:io}]}],Rates:[{title:"Publish rate",about:"Per second, for each topic or partition.",namespace:["publishRate","publishMaxMessageRate"],topic:["publishRate","publishRate"],isPerRegion:!0,fields:Ar("publishThrottlingRateInMsg","publishThrottlingRateInByte")},ao("Dispatch rate","Delivery from each topic or partit\
ion to all consumers.","dispatchRate","topicDispatchRate"),ao("Subscription dispatch rate","Delivery to each subscription.","subscriptionDispatchRate"),ao("Replication rate","Replication to each other region.","replicatorDispatchRate")],Limits:[xt("Topics","Per namespace.",["maxTopicsPerNamespace","max_topics_per_namespace"]),xt("Producers","Per topic or partition.",["maxProducersPerTopic","max_producers_per_topic"],["maxProducers","maxProducerPerTopic"]),xt("Consumers","Per topic or partition.",
["maxConsumersPerTopic","max_consumers_per_topic"],["maxConsumers","maxConsumerPerTopic"]),xt("Subscriptions","Per topic.",["maxSubscriptionsPerTopic","max_subscriptions_per_topic"],["maxSubscriptionsPerTopic","maxSubscriptionsPerTopic"]),xt("Unacknowledged messages","Per consumer of a shared subscription. Delivery pauses at this limit.",["maxUnackedMessagesPerConsumer","max_unacked_messages_per_consumer"],["maxUnackedMessagesOnConsumer","maxUnackedMessagesOnConsumer"]),{title:"Message size",about:"\
Larger messages are rejected. The region's limit always applies.",topic:["maxMessageSize","maxMessageSize"],fields:[{label:"Maximum",scale:et,off:Lr}]}],"Schemas and automatic creation":[{title:"Schema compatibility",about:"The check that a new schema version must pass.",namespace:["schemaCompatibilityStrategy","schema_compatibility_strategy"],topic:["schemaCompatibilityStrategy","schemaCompatibilityStrategy"],method:"PUT",unset:"UNDEFINED",fields:[{label:"Strategy",choices:[...Ic,"ALWAYS_COMPAT\
IBLE","ALWAYS_INCOMPATIBLE"].map(e=>[e,e])}]},{title:"Schema enforcement",about:"A topic that has a schema rejects producers without one.",namespace:["schemaValidationEnforced","schema_validation_enforced"],topic:["schemaValidationEnforced","schemaValidationEnforced"],unset:!1,fields:[yn("State")]},{title:"Automatic topic creation",about:"The first producer or consumer creates its topic.",namespace:["autoTopicCreation","autoTopicCreationOverride"],fields:[yn("State","allowAutoTopicCreation"),{label:"\
Partitions",key:"defaultNumPartitions",scale:qe,off:["none",0]}],toBody:({allowAutoTopicCreation:e,defaultNumPartitions:t})=>({allowAutoTopicCreation:e,...t?{topicType:"partitioned",defaultNumPartitions:t}:{topicType:"non-partitioned"}})},{title:"Automatic subscription creation",about:"The first consumer creates its subscription.",namespace:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],topic:["autoSubscriptionCreation","autoSubscriptionCreationOverride"],fields:[yn("State","all\
owAutoSubscriptionCreation")]}]};function wn({key:e,choices:t,scale:n=qe,step:o=1,off:s},r){let i=e?r?.[e]:r;return t?t.find(([c])=>c===i)?.[1]??String(i):s&&(!(i>=0)||s.includes(i))?s[0]:Tt(typeof i=="bigint"?i*BigInt(o):i*o,n)}function Rc({label:e,choices:t,scale:n=qe,step:o,off:s},r){if(t)return t.find(([,i])=>i===r)?.[0];if(s&&[s[0],"-1"].includes(r.trim().toLowerCase()))return s[1];try{return tt(r,n,o)}catch(i){throw new Error(`${e}: ${i.message}`,{cause:i})}}function Ir({fields:e,toBody:t=r=>r},n,o,s){
let r=e.map((i,c)=>{let p=n[c].trim()!==wn(i,o)?void 0:i.key?s?.[i.key]:s;return[i.key,p??Rc(i,n[c])]});return t(e[0].key?{...s,...Object.fromEntries(r)}:r[0][1])}var Rr=Object.values(lo).flat(),Dc={TOPIC:"topic",NAMESPACE:"namespace",BROKER:"region"},Et=e=>h(e,{isExact:!0}),Dr=(e,t,{quota:n})=>`${e}/${t}${n?`?backlogQuotaType=${n}`:""}`;async function Bc(e,t,n){let o=`admin/v2/namespaces${G(e)}`,s=await Et(o),r=Rr.map(async i=>{if(!i.namespace)return[];let{quota:c,isPerRegion:l,unset:p,namespace:[u,m]}=i,f=c||l?s[m]?.[c??t]:s[m],d=f!=null&&f!==p;if(!d&&!n.has(i)){let g=await Et(`${o}/${c?"backlogQuotaMap":u}?applied=true`);n.set(i,c?g[c]:g)}let $=i.method??
(u==="compactionThreshold"?"PUT":"POST"),_=d?f:n.get(i);return[{policy:i,path:Dr(o,u,i),method:$,value:_,source:d?"namespace":"region"}]});return(await Promise.all(r)).flat()}async function Uc(e){let[t,n]=[`admin/v2/${A(e)}`,q(e)],[o,s,r]=await Promise.all([Et(`${t}/policies?applied=true`),Et(`${t}/backlogQuotaMap`),Et(`admin/v2/namespaces${G(`${n?.tenant}/${n?.namespace}`)}/backlogQuotaMap`)]);return Rr.flatMap(i=>{if(!i.topic)return[];let{quota:c,method:l="POST",topic:[p,u]}=i,{value:m,source:f}=o[u],
d={policy:i,path:Dr(t,p,i),method:l,value:m,source:Dc[f]};return c?[{...d,value:m[c],source:s[c]?"topic":r[c]?"namespace":"region"}]:[d]})}function Fc(e,t){let{label:n,choices:o,scale:s,off:r}=e,i=wn(e,t);return a`
    <${X} label=${n} hint=${s&&`Enter ${s.example}${r?`, or \u201C${r[0]}\u201D`:""}.`}>
      ${o?a`<select name="field">${o.map(([,c])=>a`<option defaultSelected=${c===i}>${c}</option>`)}</select>`:a`<input name="field" defaultValue=${i} required ...${D} />`}
    <//>`}var Br=({deletesData:e})=>e&&a`<${E} tone="warn">The change applies immediately. A lower limit can delete stored messages.<//>`;function qc({row:{policy:e,path:t,method:n,value:o},name:s,load:r,onClose:i}){let c=async l=>{let p=(await r()).find(u=>u.policy===e)?.value;await h(t,{method:n,body:Ir(e,l.getAll("field").map(String),o,p)})};return a`
    <${Y} title="${e.title} of ${s}" verb="Save" run=${c} onClose=${i}>
      <p>${e.about}</p>
      ${e.fields.map(l=>Fc(l,o))}
      ${Br(e)}
    <//>`}function jc({row:{policy:e,path:t,source:n},name:o,onClose:s}){return a`
    <${Y} title="Reset policy" verb="Reset" isDangerous run=${async()=>{await h(t,{method:"DELETE"})}} onClose=${s}>
      <p>This removes <strong>${e.title}</strong> from <bdi>${o}</bdi>, which then inherits the value of
        ${n==="topic"?" its namespace or region":" the region"}.</p>
      ${Br(e)}
    <//>`}var Vc=({policy:{fields:e},value:t})=>e.map(n=>a`<div>${e.length>1&&a`<span class="dim">${n.label}: </span>`}${wn(n,t)}</div>`);function Ur({level:e,name:t,load:n}){let o=w(n,[t]),{dialog:s,open:r}=B(o.reload),i=(p,u,m)=>a`<button aria-label="${u} ${p.policy.title}" onClick=${()=>r(m,{row:p,name:t,load:n})}>${u}</button>`,c=p=>[{title:p,cell:({policy:u})=>a`<strong>${u.title}</strong><p class="dim extra">${u.about}</p>`},{title:"Value",cell:Vc},{title:"Source",cell:({source:u})=>u===e?
a`<span class="tag own">this ${e}</span>`:a`<span class="dim">${u==="region"?"region default":u}</span>`},{title:"Actions",kind:"actions",cell:u=>a`${u.source===e&&i(u,"Reset",jc)}${i(u,"Edit",qc)}`}],l=([p,u])=>a`<${O} columns=${c(p)} rows=${o.data?.filter(m=>u.includes(m.policy))} />`;return a`
    <${S} of=${o} />
    ${o.data&&a`<div class="policies">${Object.entries(lo).map(l)}</div>`}
    ${s}`}function Fr({caller:e,namespace:t}){let n=Q(new Map).current;return a`<${Ur} level="namespace" name=${t} load=${()=>Bc(t,e.region,n)} />`}var qr=({topic:e})=>a`<${Ur} level="topic" name=${q(Z(e))?.local} load=${()=>Uc(e)} />`;var jr=50,Vr=new Map([["","All, by name"],["favourites","Favourites"],["backlog","Largest backlog"],["rateIn","Highest rate in"],["rateOut","Highest rate out"],["stored","Largest storage"]]),Wr=["backlog","rateIn","rateOut","producers","consumers","subscriptions","stored"];function uo(e){let t=`favourites.${e.role??""}`,n=()=>Ve.get(t).split(`
`).filter(q),[o,s]=T(n),r=c=>{let l=n().filter(p=>p!==c);Ve.set(t,(o.includes(c)?l:[...l,c].sort()).join(`
`)),s(n())};return{names:o,star:c=>a`<button class="star" aria-label="Favourite ${c}" aria-pressed=${o.includes(c)}
    onClick=${()=>r(c)}>${o.includes(c)?"\u2605":"\u2606"}</button>`}}var nt=e=>t=>t.sum?e(t.sum):a`<span class="dim" title="Not loaded">–</span>`,Wc=(e,t)=>[{title:"Topic",kind:"wide",cell:n=>a`${e(n.name)}${ae(n.name,t)}
      ${n.partitions?a` <span class="tag">${C(n.partitions,"partition")}</span>`:null}
      ${n.sum?.held?a` ${x("warn","Publishing blocked")}`:null}`},{title:"Backlog",kind:"number",cell:nt(n=>a`<span class=${n.backlog?"strong":"dim"}>${b(n.backlog)}</span>`)},{title:"Slowest subscription",kind:"extra name",cell:n=>n.sum?.slowest?.[1]},{title:"In/s",kind:"number",cell:nt(n=>F(n.rateIn))},{title:"Out/s",kind:"number extra",cell:nt(n=>F(n.rateOut))},{title:"Producers",kind:"number extra",cell:nt(n=>b(n.producers))},{title:"Consumers",kind:"number extra",cell:nt(n=>b(n.consumers))},
{title:"Storage",kind:"number extra",cell:nt(n=>P(n.stored))}];async function Hc(e,t){let{sums:n,...o}=await $t(e,t.map(s=>s.name));return{...o,rows:t.map(s=>({...s,sum:n.get(s.name)}))}}async function zc(e,t,n){let{byNode:o,gaps:s}=await we(e,String(new URLSearchParams({rank:t,search:n,limit:`${jr}`})));return{gaps:s,rows:await Ls(e,o,t,jr)}}function Gc(){let e=ie(t=>location.hash=N("topic",{name:String(t.get("name")).trim()}));return a`
    <${H} title="Topics" />
    <${E} tone="idle">Your role has no permissions on a tenant or namespace. Enter the name of a topic that it may access.<//>
    <form class="tools" onSubmit=${e}>
      <input name="name" aria-label="Topic" placeholder="tenant/namespace/topic" required /><button class="primary">Open</button>
    </form>`}function po({caller:e,scope:t,query:n,isTab:o}){let[s,r]=[n.get("search")??"",n.get("after")??""],i=Vr.has(n.get("order")??"")?n.get("order")??"":"",c=uo(e),l=Q(new Map).current,p=`${re}/topics${G(t)}?${new URLSearchParams({search:s,after:r})}`,u=w(async()=>i?null:h(p),[p,i]),m=c.names.filter(te=>te.includes(t&&`//${t}/`)&&te.toLowerCase().includes(s.trim().toLowerCase())),f=i==="favourites"?m.map(te=>({name:te})):u.data?.topics,$=w(async()=>f?Hc(t,f):i?zc(t,i,s):void 0,[t,i,s,f],ee),
_=$.data?.rows,g=w(async()=>o?null:Pe(t),[t,u.data?.topics.length],L),k=()=>{let te=u.data.topics.at(-1).name;l.set(te,r),I({after:te})},v=()=>[["topic",...Wr],...(_??[]).map(te=>[te.name,...Wr.map(_e=>te.sum?.[_e])])],y=i==="favourites"?"No favourites: click the star beside a topic.":i?"This value is zero for all loaded topics.":"No topics yet.",M=a`
    <${he} label="Search topics" value=${s} />
    <select aria-label="Show" value=${i} onChange=${U(te=>I({order:te,after:""}))}>
      ${[...Vr].map(([te,_e])=>a`<option value=${te}>${_e}</option>`)}
    </select>
    <${ke} name="topics" rows=${v} />`,Se=a`<${S} of=${{...$,error:u.error??$.error}} />`,xe=a`
    ${_&&a`<${O} columns=${Wc(c.star,o)} rows=${_} id=${te=>te.name}
      empty=${s?a`No topic matches “<bdi>${s}</bdi>”.`:y} />`}
    <footer>
      <span class="dim">Backlogs count entries. Rates are one-minute averages. A dash means that the topic is not loaded.</span>
      ${!i&&a`
        <button disabled=${!r} onClick=${()=>I({after:l.get(r)??""})}>${!r||l.has(r)?"Previous":"First"}</button>
        <button disabled=${!u.data?.hasMore} onClick=${k}>Next</button>`}
    </footer>`;return o?a`<header><div class="tools">${M}</div></header>${Se}${xe}`:a`
    <${H} title="Topics" about=${g.data?C(g.data.total,"topic"):"\xA0"}>
      ${M}
      <${bn} caller=${e} scope=${t} />
      <${gn} caller=${e} scope=${t} />
    <//>
    ${Se}
    <section class="panel" hidden=${!_&&!r}>${xe}</section>`}var Hr=e=>e.scope===void 0?a`<${Gc} />`:a`<${po} ...${e} />`;var Qc=({caller:e,namespace:t,query:n})=>a`<${po} caller=${e} scope=${t} query=${n} isTab />`,Kc=({namespace:e,query:t})=>a`<${rn} scope=${e} query=${t} isTab />`;async function Xc(e){let[{byNode:t,gaps:n},o]=await Promise.all([we(e,""),Pe(e)]);return{gaps:n,topicCount:o.total,total:He([...t.values()].map(s=>s.total))}}var Jc=e=>Promise.all([h(`admin/v2/namespaces${G(e)}/replication`),h(`admin/v2/meridian/geo/homes${G(e)}`)]),Yc=({regions:e,primary:t})=>a`
  <section class="panel facts" aria-label="Replication">
    <p><span class="dim">Regions</span> ${e.join(", ")}${e.length<2&&" (not replicated)"}</p>
    ${(e.length>1||t.home)&&a`<p><span class="dim">Primary region</span> ${nn(t)}</p>`}
    ${t.changed_ms&&a`<p><span class="dim">Last changed</span> ${J(t.changed_ms)}${t.by&&` by ${t.by}`}</p>`}
    ${e.length>1&&a`<a href=${N("regions")}>Replication status</a>`}
  </section>`;function Zc({namespace:e,isAdmin:t}){let n=w(()=>Xc(e),[e],ee),o=w(async()=>t?Jc(e):null,[e],L),[s,r]=o.data??[];return n.data?a`
    <${S} of=${{data:{},error:n.error??o.error}} />
    <${on} ...${n.data} />
    ${s&&a`<${Yc} regions=${s} primary=${r} />`}`:null}var el=[{tab:"",title:"Topics",Tab:Qc},{tab:"subscriptions",title:"Subscriptions",Tab:Kc},{tab:"groups",title:"Kafka groups",Tab:wr},{tab:"mqtt",title:"MQTT",Tab:vr,adminOnly:!0},{tab:"amqp",title:"AMQP",Tab:dr,adminOnly:!0},{tab:"functions",title:"Functions",Tab:Zs},{tab:"connectors",title:"Connectors",Tab:er},{tab:"policies",title:"Policies",Tab:Fr,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:Or,adminOnly:!0}];function zr({caller:e,
query:t}){let n=t.get("name")??"";if(!/^[^/]*[^/.][^/]*\/[^/]*[^/.][^/]*$/.test(n))return a`<${E} tone="bad">“${n}” is not a namespace name: use tenant/namespace.<//>`;let[o]=n.split("/"),s=e.isOperator||e.tenants.includes(o),r=el.filter(l=>s||!l.adminOnly),i=r.find(l=>l.tab===t.get("tab"))??r[0],c=s?a`<a href=${N("tenant",{name:o})}>${o}</a>`:o;return a`
    <${H} title=${n} about=${a`Namespace of tenant ${c}`}>
      <${gn} caller=${e} scope=${n} />
    <//>
    <${Zc} namespace=${n} isAdmin=${s} />
    <section class="panel">
      <${Le} label="Namespace sections" view="namespace" name=${n} tabs=${r} shown=${i.tab} />
      <${i.Tab} caller=${e} namespace=${n} query=${t} />
    </section>`}var Sn=(e,t)=>e?.limit?tn(e.usage,e.limit,`${t(e.usage)} of ${t(e.limit)}`):"",tl=({shards:e})=>e?.length?` on ${e.filter(t=>t.bundles).length} of ${e.length} shards`:"",nl=[{title:"Node",cell:e=>a`<strong>${e.id}</strong> <span class="dim extra">${e.httpUrl.replace(/^\w+:\/\//,"")}</span> ${e.zone&&a`<span class="tag">${e.zone}</span>`}`},{title:"State",cell:e=>e.up?e.draining?x("warn","Draining"):x("good","Up"):x("bad","Down")},{title:"Raft role",kind:"extra",cell:e=>e.metadata==="none"?"":e.metadata},
{title:"Disk",cell:e=>Sn(e.health?.disk,P)},{title:"Memory",kind:"extra",cell:e=>Sn(e.health?.memory,P)},{title:"CPU cores",kind:"extra",cell:e=>Sn(e.health?.cpu,F)},{title:"Bundles",kind:"number extra",cell:e=>b(e.bundles)+tl(e)},{title:"Topics",kind:"number extra",cell:e=>e.health&&b(e.health.topics)},{title:"Connections",kind:"number extra",cell:e=>e.health&&b(e.health.connections)},{title:"Version",kind:"extra",cell:e=>e.health?.version}],ol=[{title:"Node",cell:e=>a`<strong>${e.node}</strong>`},
{title:"Directory",kind:"wide",cell:e=>e.path},{title:"ID",kind:"extra",cell:e=>e.id},{title:"State",cell:e=>({online:x("good","Online"),full:x("warn","Full"),failed:x("bad","Failed")})[e.state]},{title:"Space",cell:e=>Sn({usage:e.sizeBytes-e.freeBytes,limit:e.sizeBytes},P)},{title:"Ledgers",kind:"number extra",cell:e=>b(e.ledgers)}],sl=[["underReplicated","warn","Under-replicated ledgers"],["entriesBelowAckQuorum","bad","Entries with fewer replicas than the ack quorum"],["withoutCopies","bad","\
Ledgers with entries that have no replica"],["inLimbo","warn","Ledgers in limbo (a node may be missing entries)"],["failedRepairs","warn","Failed repairs since the nodes started"],["repaired","good","Ledgers repaired since the nodes started"]];function Gr(){let e=w(Zt,[],L),{rows:t,ledgers:n}=e.data??{},o=(t??[]).flatMap(r=>(r.health?.disks??[]).map(i=>({...i,node:r.id}))),s=[{title:"Metric",kind:"wide",cell:([,,r])=>r},{title:"Count",kind:"number",cell:([r,i])=>n?.(r)?x(i,b(n(r))):"0"}];return a`
    <${H} title="Nodes" about=${t&&`${t.filter(r=>r.up).length} of ${C(t.length,"node")} up`} />
    <${S} of=${e} />
    ${t&&a`
      <${K} title="Nodes and disks"><${O} columns=${nl} rows=${t} /><//>
      ${o.some(r=>r.id)&&a`<${K} title="Log directories"><${O} columns=${ol} rows=${o} /><//>`}
      <${K} title="Ledgers">
        <${O} columns=${s} rows=${sl} />
        <footer><span class="dim">A topic's Ledgers tab lists its ledgers and the nodes that store them.</span></footer>
      <//>`}`}var mo={rateIn:"messagesIn",rateOut:"messagesOut",throughputIn:"bytesIn",throughputOut:"bytesOut"},Qr=Object.keys(mo);function rl(e,t){let n=Qr.map(o=>{let s=t?e.total[mo[o]]-t.total[mo[o]]:-1,r=t?(e.takenAt-t.takenAt)/1e3:0;return[o,s>=0&&r>0?s/r:e.total[o]]});return Object.fromEntries(n)}var fo=class{samples=[];#e=new Map;add(t,n){let o={at:t,backlog:0,rateIn:0,rateOut:0,throughputIn:0,throughputOut:0};for(let[s,r]of n){let i=this.#e.get(s),c=i?.reading.takenAt===r.takenAt?i.rates:rl(r,i?.reading);
this.#e.set(s,{reading:r,rates:c}),Qr.forEach(l=>o[l]+=c[l]),o.backlog+=r.total.backlog}return this.samples=[...this.samples.filter(s=>t-s.at<=3e5),o],o}},Ot=new Map;function kn(e){let t=Ot.get(e)??new fo;Ot.delete(e),Ot.set(e,t);for(let n of[...Ot.keys()].slice(0,-20))Ot.delete(n);return t}var il=3e4,Kr=(e,t)=>[[e,"in"],[t,"out"]];function al(e,t){let n=t**Math.floor(Math.log(Math.max(1,e))/Math.log(t)),o=n*10**Math.floor(Math.log10(Math.max(1,e/n)));return([1,2,5].find(s=>s*o>=e)??10)*o}function $o({title:e,samples:t,lines:n,format:o}){let[s,r]=[t[0],t[t.length-1]],i=Math.max(il,r.at-s.at),c=al(1.05*Math.max(...t.flatMap(u=>n.map(([m])=>u[m]))),o===P?1024:1e3),l=u=>100-100*(r.at-u.at)/i,p=n.map(([u],m)=>{let f=$=>100-100*$[u]/c,d=t.map($=>`${l($)},${f($)}`).join(" ");return a`<g class="line-${m}">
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
      <div class="axis dim"><span>${W(i)} ago</span>${l(s)>50&&a`<span>collecting samples…</span>`}<span>now</span></div>
    </section>`}var vn=({samples:e})=>a`
  <div class="columns three">
    <${$o} title="Messages per second" samples=${e} format=${F} lines=${Kr("rateIn","rateOut")} />
    <${$o} title="Bytes per second" samples=${e} format=${P} lines=${Kr("throughputIn","throughputOut")} />
    <${$o} title="Backlog" samples=${e} format=${F} lines=${[["backlog","entries"]]} />
  </div>`;var cl=92,Ct=e=>e.isWell?e.connection.isUp?"good":"idle":"bad",ho=({lag:e})=>e.messages?`${C(e.messages,"message")}, ${W(e.ageMs)}`:"None";function ll({connection:e,isWell:t}){return e.isUp?t?"Connected":"Stalled":t?"Idle":"Disconnected"}var ul=({connection:e,rateTo:t,rateFrom:n})=>e.isUp?`\u2192 ${F(t)}/s  \u2190 ${F(n)}/s`:"No connection";function Tn({own:e,links:t}){let n=r=>100*(r+.5)/t.length,o=(r,i)=>({left:`${r}%`,top:`${i}%`}),s=t.map((r,i)=>a`
      <div class="label" style=${o(t.length>1?56:50,n(i))}>
        <strong>${r.lag.messages?ho(r):"No backlog"}</strong>
        <span class="dim">${ul(r)}</span>
      </div>
      <div class="place ${Ct(r)}" style=${o(86,n(i))}>
        <strong>${r.name}</strong><span class="state ${Ct(r)}">${ll(r)}</span>
      </div>`);return a`
    <div class="map" role="group" aria-label="Map of regions">
      <div style=${{height:`${Math.max(1,t.length)*cl}px`}}>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          ${t.map((r,i)=>a`<path class=${Ct(r)} d="M14,50 H20 C32,50 28,${n(i)} 42,${n(i)} H86" />`)}
        </svg>
        <div class="place own" style=${o(t.length?14:50,50)}><strong>${e}</strong><span class="dim">This region</span></div>
        ${s}
      </div>
    </div>`}var pl=8,dl=.9,ml=[{title:"Topic",kind:"wide",cell:e=>ae(e.topic)},{title:"Subscription",kind:"name",cell:e=>e.name},{title:"Consumers",kind:"number extra",cell:e=>b(e.consumers)},{title:"Backlog",kind:"number",cell:e=>b(e.backlog)}];async function fl(e){let[{byNode:t,gaps:n},o,s]=await Promise.all([we(e,""),Ke(e,pl),Pe(e)]),[r,i]=[[...t.values()],kn(e)];return i.add(Date.now(),t),{gaps:n.length?n:o.gaps,samples:i.samples,topicCount:s.total,total:He(r.map(c=>c.total)),throttled:[...new Set(r.flatMap(
c=>c.throttled))],slowest:o.rows.filter(c=>c.backlog)}}function $l({total:e,throttled:t},n,o){let s=[];for(let{id:l,up:p,health:u}of o?.rows??[]){let m=u?.disk?u.disk.usage/u.disk.limit:0;p||s.push(["bad",`Node ${l} is down.`,"nodes"]),m>=dl&&s.push(["warn",`The disk of node ${l} is ${b(m*100)} % full.`,"nodes"]);for(let f of u?.disks??[])f.state==="failed"&&s.push(["bad",`The disk at ${f.path} of node ${l} has failed.`,"nodes"]),f.state==="full"&&f.id&&s.push(["warn",`The disk at ${f.path} of n\
ode ${l} is full.`,"nodes"])}let[r,i]=[o?.ledgers("withoutCopies"),o?.ledgers("underReplicated")];r&&s.push(["bad",`${C(r,"ledger")} with entries that have no replica.`,"nodes"]),i&&s.push(["warn",`${C(i,"under-replicated ledger")}.`,"nodes"]);for(let l of n?.links??[])l.isWell||s.push(["bad",`Region ${l.name}: ${l.state}.`,"regions"]);e.held&&s.push(["warn",`Publishing is blocked on ${C(e.held,"topic or partition","topics or partitions")}.`,"topics"]);let c=`${t.slice(0,5).join(", ")}${t.length>
5?", \u2026":""}`;return c&&s.push(["warn",`${C(t.length,"tenant is","tenants are")} throttled: ${c}.`,"tenants"]),s}function Xr({caller:e,scope:t}){let n=w(()=>fl(t),[t],ee),o=w(async()=>t.includes("/")?null:ht(t),[t],L),s=w(async()=>t?null:Zt(),[t],L);if(!n.data)return a`<${H} title="Overview" /><${S} of=${n} />`;let{samples:r,total:i,topicCount:c,slowest:l,gaps:p}=n.data,u=$l(n.data,o.data,s.data),m=[n,o,s].every(d=>d.data!==void 0&&!d.error)&&!p.length,f=s.data?.rows.filter(d=>d.up).length;return a`
    <${H} title="Overview" about="${t&&`${t} in `}${t?"region":"Region"} ${e.region}, Meridian ${e.version}">
      ${m&&!u.length&&x("good","Healthy")}
    <//>
    <${S} of=${{...n,error:n.error??o.error??s.error}} />
    ${u.map(([d,$,_])=>a`<${E} tone=${d}>${$} <a href=${N(_)}>See ${_}</a><//>`)}
    <div class="tiles">
      <${j} label="Topics" value=${b(c)} about="${b(i.loaded)} loaded" />
      <${j} label="Producers" value=${b(i.producers)} />
      <${j} label="Consumers" value=${b(i.consumers)} about=${C(i.subscriptions,"subscription")} />
      <${j} label="Storage" value=${P(i.stored)} about="in loaded topics" />
      ${s.data&&a`<${j} label="Nodes up" value="${f} of ${s.data.rows.length}" />`}
      ${o.data?.links.length?a`<${j} label="Replication backlog" value=${b(o.data.unreplicated.messages)} about="RPO ${W(o.data.unreplicated.ageMs)}" />`:null}
    </div>
    <${vn} samples=${r} />
    <div class="columns">
      <${K} title="Largest backlogs" tools=${a`<a href=${N("subscriptions")}>All subscriptions</a>`}>
        <${O} columns=${ml} rows=${l} id=${Qe} empty="No subscription has a backlog." />
      <//>
      ${o.data?.links.length?a`
        <${K} title="Regions" tools=${a`<a href=${N("regions")}>Details</a>`}>
          <${Tn} own=${e.region} links=${o.data.links} />
        <//>`:null}
    </div>`}var go={starting:{tone:"warn",label:"Starts when a majority confirms it"},on:{tone:"good",label:"On"},pausing:{tone:"warn",label:"Pauses when a majority confirms it"},paused:{tone:"idle",label:"Paused"}};function Jr({timeout_ms:e,max_loss_s:t,voters:n}){let o=t?`largest loss ${t} s`:"no loss limit";return`Time-out ${e/1e3} s, ${o}, voters ${n.join(", ")}`}function hl({state:e,voters:t,standbys:n},o){let s=`${o} may not be elected`,r=n[o];return e==="paused"||e==="pausing"?{tone:"idle",label:s,reason:"\
the automatic failover is paused"}:r?.state==="barred"?{tone:"bad",label:`${s}, and receipts do not wait for it`,reason:r.reason}:e==="starting"?{tone:"warn",label:s,reason:"no majority of the voters has confirmed the primary region yet"}:t.includes(o)?r?.state==="eligible"?{tone:"good",label:`${o} may be elected`}:{tone:"warn",label:s,reason:r?.reason??"it has not caught up with this primary region yet"}:{tone:"warn",label:s,reason:"it is not a voter: run `meridian geo protect --auto-failover` \
again"}}var Yr=({regions:e,home:t},n)=>e.filter(o=>o!==t?.home).map(o=>hl(n,o)),Zr=({from:e,to:t,at_ms:n,silent_ms:o,votes:s})=>`${t} was elected ${J(n)} by ${s.join(", ")}, after ${e} was silent for ${W(o)}`;var ei=({what:e,advice:t})=>`Blocked: ${e}. Remedy: ${t}.`;function ti({namespace:{name:e,regions:t,home:n},own:o,onClose:s}){let[r,i]=T(t.find(g=>g!==(n?.home??o))??o),[c,l]=T(!1),p=g=>h("ui/api/switchover",{method:"POST",body:{namespace:e,to:r,redeliver:c,...g}}),u=w(()=>p({dryRun:!0}),[r,c]),m=async()=>{let{outcome:g,obstacle:k,pauseMs:v=0,redelivered:y=0}=await p({dryRun:!1});if(k)throw new Error(`${e} was not switched over. ${ei(k)}`);if(g==="there")return`${r} was already the primary regio\
n of ${e}.`;let M=y?` ${C(y,"message")} will be redelivered.`:"";return`${r} is now the primary region of ${e}. It was unavailable for ${W(v)}.${M}`},{outcome:f,steps:d=[],obstacle:$,obstacles:_=$?[$]:[]}=u.data??{};return a`
    <${R} title="Switch over ${e}" verb="Switch over" name=${e} isReady=${f==="would"} run=${m} onClose=${s}>
      <label>New primary region
        <select value=${r} onChange=${U(i)}>${t.map(g=>a`<option value=${g}>${g}</option>`)}</select>
      </label>
      <label class="check"><input type="checkbox" checked=${c} onChange=${()=>l(!c)} />
        Do not wait for unacknowledged messages; they are redelivered (--redeliver)</label>
      <section class="plan" aria-label="Dry run">
        <header><h3>Dry run: nothing is changed yet</h3><button type="button" onClick=${u.reload}>Refresh</button></header>
        <${S} of=${u} />
        ${f==="there"&&a`<p>${r} is already the primary region.</p>`}
        <ol>${d.map(g=>a`<li>${g}</li>`)}</ol>
        ${_.map(g=>a`<${E} tone="warn">${ei(g)}<//>`)}
      </section>
    <//>`}function gl({connection:e}){let t=e.gateways?.map(({node:n,isUp:o})=>`node ${n}${o?"":" (not connected)"}`);return t&&a`<p class="dim">Gateways: ${t.join(", ")}</p>`}var bl=[{title:"To region",kind:"strong",cell:e=>e.name},{title:"State",kind:"wide",cell:e=>a`${x(Ct(e),e.state)}${e.advice&&a`<p class="dim">${e.advice}</p>`}${gl(e)}`},{title:"Replication backlog",kind:"number extra",cell:ho},{title:"Bytes",kind:"number extra",cell:e=>P(e.lag.bytes)}],_l=[{title:"Topic",kind:"wide",cell:e=>a`${ae(
e.name)}${e.trouble&&a`<p class="dim">${e.trouble}</p>`}`},{title:"To region",cell:e=>e.region},{title:"Messages",kind:"number",cell:e=>b(e.messages)},{title:"Age",kind:"number extra",cell:e=>W(e.ageMs)}];function yl({home:e,obstacles:t={}}){let n=Object.entries(t).map(([o,s])=>{let r=s.every(({severity:c})=>c==="notice"),i=s.map(({what:c,remedy:l})=>a`<p class="dim">${c}: ${l}</p>`);return a`<div>${r?x("good",`${o}: no known obstacle`):x("warn",`${o}: not ready`)}${i}</div>`});return a`${n}<p class="dim">${e?.
protected?"Protected":"Not protected"}</p>`}var wl=[{title:"Namespace",cell:e=>gt(e.name)},{title:"State",kind:"third",cell:({auto:e,isFenced:t})=>a`
      ${x(go[e.state].tone,go[e.state].label)}<p class="dim">${Jr(e)}</p>
      ${t&&a`${x("bad","This node is fenced")}<p class="dim">It has no lease from a majority of the voters, so it does not serve this namespace.</p>`}`},{title:"Standby regions",kind:"third",cell:e=>Yr(e,e.auto).map(({tone:t,label:n,reason:o})=>a`<div>${x(t,n)}${o&&a`<p class="dim">${o}</p>`}</div>`)},{title:"Last election",kind:"third",cell:({auto:{last_election:e}})=>e?a`${Zr(e)}<p class="dim">${ce(e.at_ms)}</p>`:a`<span class="dim">None</span>`}];function ni({caller:e,scope:t,query:n}){let o=n.
get("search")??"",s=w(()=>ht(t),[t],ee),r=w(async()=>o?ht(t,o):null,[t,o],ee),[i,c]=T(null),l=a`<${H} title="Regions" about="Replication from ${e.region} to other regions. For the opposite direction, open that region's console." />`;if(!s.data)return a`${l}<${S} of=${s} />`;let{links:p,unreplicated:u,localNamespaces:m}=s.data,{namespaces:f,hasMore:d}=r.data??s.data,$=p.flatMap(y=>y.laggingTopics.map(M=>({...M,region:y.name}))),_=f.flatMap(y=>y.home?.auto_failover?{...y,auto:y.home.auto_failover}:
[]),g=[{title:"Namespace",kind:"wide",cell:y=>gt(y.name)},{title:"Regions",kind:"extra",cell:y=>y.regions.join(", ")},{title:"Primary region",cell:y=>nn(y.home)},{title:"Standby regions",kind:"wide",cell:yl},{title:"Last changed",kind:"extra",cell:({home:y})=>y?.changed_ms&&`${J(y.changed_ms)}${y.by?` by ${y.by}`:""}`}],k=y=>a`<button aria-label="Switch over ${y.name}" onClick=${()=>c(y)}>Switch over…</button>`;e.isOperator&&g.push({title:"Actions",kind:"actions",cell:k});let v=u.messages?`${C(
u.messages,"message")} would be lost`:"no messages would be lost";return a`
    ${l}<${S} of=${s} />
    ${p.length>0&&a`<${E} tone=${u.messages&&p.some(y=>!y.isWell)?"warn":"idle"}>
      <strong>RPO ${W(u.ageMs)}.</strong> If ${e.region} failed now, ${v}.${m>0&&` This excludes ${C(m,"namespace")} without replication.`}<//>`}
    <${K} title="Links">
      <${Tn} own=${e.region} links=${p} />
      <${O} columns=${bl} rows=${p} empty=${a`No other region is registered: see <code>meridian admin clusters create</code>.`} />
    <//>
    <${K} title="Replicated namespaces" tools=${a`<${he} label="Search namespaces" value=${o} />`}>
      <${O} columns=${g} rows=${f} id=${y=>y.name} empty=${o?"No namespace matches.":"No namespace is replicated."} />
      ${d&&a`<footer><span class="dim">Showing the first ${f.length}. Search to see the others.</span></footer>`}
    <//>
    ${_.length>0&&a`<${K} title="Automatic failover">
      <${O} columns=${wl} rows=${_} id=${y=>y.name} />
    <//>`}
    ${$.length>0&&a`<${K} title="Largest replication backlogs">
      <${O} columns=${_l} rows=${$.sort((y,M)=>M.messages-y.messages)} />
    <//>`}
    ${i&&a`<${ti} namespace=${i} own=${e.region} onClose=${()=>c(null)} />`}`}var Sl=1e3,oi=500,kl=31e4,si=e=>e&&typeof e=="object"?Xt(e):e;function vl(e){if(e===null)return a`<span class="dim">NULL</span>`;let t=String(si(e));return t.length>oi?`${t.slice(0,oi)}\u2026`:t}function Tl({columns:e,rows:t,truncated:n,elapsedMs:o}){let s=e.map(({name:c,type:l},p)=>({title:c,kind:/^(smallint|integer|bigint|real|double|numeric)/.test(l)?"number":void 0,cell:u=>vl(u[p])})),r=()=>[e.map(c=>c.name),...t.map(c=>c.map(si))],i=a`<span class="dim">${C(t.length,"row")} in ${b(o)} ms</span><${ke} name="query" rows=${r} />`;
return a`
    <${K} title="Result" tools=${i}>
      ${n&&a`<${E} tone="warn">These are the first ${b(t.length)} rows. Use <code>meridian sql</code> for more.<//>`}
      <${O} columns=${s} rows=${t} empty="No rows." />
    <//>`}function xl(e){e.key==="Enter"&&(e.ctrlKey||e.metaKey)&&e.currentTarget.requestSubmit()}function ri({scope:e,query:t}){let[{isBusy:n,result:o,error:s},r]=T({}),i=Q(new AbortController),c=()=>i.current.abort();se(()=>c,[]);let l=ie(async u=>{if(n)return;let[m,f]=[String(u.get("statement")),String(u.get("namespace")).trim()];I({statement:m,namespace:f}),r({isBusy:!0});let{signal:d}=i.current=new AbortController,$={query:m,namespace:f,maxRows:Sl};try{r({result:await h("admin/v2/sql",{method:"\
POST",body:$,timeMs:kl,isExact:!0,signal:d})})}catch(_){r(d.aborted?{}:{error:le(_)})}}),p=t.get("namespace")??(e?.includes("/")?e:`${e||"public"}/default`);return a`
    <${H} title="SQL" about="Read-only queries over the topics that you may consume. Ctrl+Enter runs the statement." />
    <section class="panel">
      <form class="filters" onSubmit=${l} onKeyDown=${xl}>
        <textarea name="statement" aria-label="Statement" rows="6" required ...${D} defaultValue=${t.get("statement")??"show tables"}></textarea>
        <label>Default namespace<input name="namespace" required ...${D} defaultValue=${p} /></label>
        <button class="primary" disabled=${n}>${n?"Running\u2026":"Run"}</button>
        ${n&&a`<button type="button" onClick=${c}>Cancel</button>`}
      </form>
    </section>
    ${s&&a`<${E} tone="bad"><p class="output">${s}</p><//>`}
    ${o&&a`<${Tl} ...${o} />`}`}var ii=["rateIn","rateOut","backlog","stored","producers","consumers"],ai=e=>e.value?e.used/e.value:1,bo=({used:e,value:t,unit:n})=>tn(e,t,n.startsWith("bytes")?`${P(e)} of ${P(t)}${n.slice(5)}`:`${b(e)} of ${b(t)} ${n}`);async function _o(e){let[{byNode:t,gaps:n},{byNamespace:o}]=await Promise.all([we(e,"tenants"),Pe(e)]),s=new Map;for(let[i,c]of Object.entries(o)){let[l]=i.split("/");s.set(l,(s.get(l)??0)+c)}let r=[...We([...t.values()].map(i=>i.tenants))].map(([i,c])=>{let l=c.map(u=>u.throttling),
p=l.flatMap(u=>u.throttles).filter(u=>u.active);return{name:i,topicCount:s.get(i)??0,total:He(c.map(u=>u.total)),isSuspended:l[0].suspended,quotas:Cs(l).sort((u,m)=>ai(m)-ai(u)),throttles:p,throttledBy:[...new Set(p.map(u=>u.limit))]}});return{gaps:n,byNamespace:o,rows:r.sort((i,c)=>c.throttledBy.length-i.throttledBy.length||Ne(i,c))}}function yo({isSuspended:e,throttledBy:t,quotas:n}){return e?x("bad","Suspended"):t.length?x("warn",`Throttled: ${t.join(", ")}`):n.some(o=>o.near)?x("warn","Near \
quota"):x("good","OK")}function El({quotas:e,throttles:t}){let n=e.find(o=>!t.length||t.some(({limit:s})=>s===o.limit&&o.near));return n?bo(n):t.length?`${t[0].value} (${t[0].owner})`:a`<span class="dim">No quota</span>`}var Ol=[{title:"Tenant",kind:"wide",cell:e=>a`<a class="name" href=${N("tenant",{name:e.name})}>${e.name}</a>`},{title:"State",cell:yo},{title:"Closest limit",kind:"extra",cell:El},{title:"Topics",kind:"number extra",cell:e=>b(e.topicCount)},{title:"In/s",kind:"number",cell:e=>F(
e.total.rateIn)},{title:"Out/s",kind:"number extra",cell:e=>F(e.total.rateOut)},{title:"Backlog",kind:"number extra",cell:e=>b(e.total.backlog)},{title:"Storage",kind:"number extra",cell:e=>P(e.total.stored)}];function ci({scope:e,query:t}){let n=t.get("search")??"",o=w(()=>_o(e),[e],L),s=o.data?.rows.filter(i=>i.name.toLowerCase().includes(n.trim().toLowerCase())),r=()=>[["tenant","topics","bites",...ii],...(s??[]).map(i=>[i.name,i.topicCount,i.throttledBy.join(" "),...ii.map(c=>i.total[c])])];
return a`
    <${H} title="Tenants" about=${o.data&&`${C(o.data.rows.length,"tenant")}. Rates, backlogs and storage cover loaded topics.`}>
      <${he} label="Search tenants" value=${n} /><${ke} name="tenants" rows=${r} />
    <//>
    <${S} of=${o} />
    ${s&&a`<section class="panel">
      <${O} columns=${Ol} rows=${s} id=${i=>i.name} empty="No tenant matches." />
    </section>`}`}var li=20,Cl=2**32-1,So;function di(){let[[e,...t],n]=T([]);return ye(()=>{So=o=>setTimeout(()=>n(s=>[...s,o]))},[]),e&&a`<${Ml} key=${e.secret} ...${e} onClose=${()=>n(t)} />`}function Ml({role:e,secret:t,onClose:n}){let[o,s]=T(""),r=Q(null);return a`
    <${yt} title="New secret" onClose=${n}>
      <${E} tone="warn">Copy the secret now: it is shown only once.<//>
      <dl>
        <dt>Role</dt><dd><code>${e}</code></dd>
        <dt>Secret</dt><dd><code ref=${r}>${t}</code></dd>
      </dl>
      <p class="dim">Clients use it as a token or a password. Grant the role access in the Permissions tab of a namespace or topic.</p>
      <footer>
        <p class="dim" role="status">${o}</p>
        <button class="primary" onClick=${async()=>{try{await navigator.clipboard.writeText(t),s("Copied.")}catch{r.current&&getSelection()?.selectAllChildren(r.current),s(document.execCommand("copy")?"Copied.":"The browser refused. Copy the selected text yourself.")}}}>Copy secret</button>
        <button onClick=${wt}>Close</button>
      </footer>
    <//>`}function wo(e,t){let n=String(e.get(t)).trim();if(!n)return;let o=tt(n,fe,1e3);if(o>Cl)throw new Error(`\u201C${n}\u201D is too large.`);return o}var mi=e=>a`
  <${X} label="Expires in" hint="A duration such as 12 h or 90 d. If empty, the new secret never expires.">
    <input name="expiry" ...${D} defaultValue=${e} />
  <//>`;function Nl({path:e,tenant:t,onClose:n}){return a`
    <${Y} title="Create a user" verb="Create" run=${async s=>{let r=String(s.get("name")).trim();if(!/^[\w-]{1,64}$/.test(r))throw new Error("A name has 1 to 64 ASCII letters, digits, \u201C-\u201D and \u201C_\u201D.");let i={expiresInSeconds:wo(s,"expiry")};So(await h(`${e}/${r}`,{method:"PUT",body:i}))}} onClose=${n}>
      <${X} label="Name" hint="The user's role is ${t}.NAME."><input name="name" ...${D} required /><//>
      ${mi("")}
    <//>`}function Pl({path:e,user:t,isCaller:n,onClose:o}){let s=async l=>{let p={overlapSeconds:wo(l,"overlap"),expiresInSeconds:wo(l,"expiry")};So(await h(`${e}/rotate`,{method:"POST",body:p}))},[{createdAt:r,expiresAt:i}]=t.secrets,c=Math.round(((i??0)-r)/1e3)*1e3;return a`
    <${Y} title="Rotate the secret of ${t.role}" verb="Rotate" run=${s} onClose=${o}>
      ${n&&a`<${E} tone="warn">You are logged in as this user. After the overlap, log in with the new secret.<//>`}
      <${X} label="Overlap" hint="How long the earlier secrets stay valid. For a leaked secret, enter 0: their clients are disconnected.">
        <input name="overlap" ...${D} defaultValue="1 d" required />
      <//>
      ${mi(c>0?Tt(c,fe):"")}
    <//>`}function Ll({path:e,user:t,isCaller:n,onClose:o}){let s=()=>h(e,{method:"DELETE"}).then(()=>`The user ${t.role} was deleted.`);return a`
    <${R} title="Delete the user ${t.role}" verb="Delete" name=${t.name} run=${s} onClose=${o}>
      ${n&&a`<${E} tone="warn">You are logged in as this user, so your session ends.<//>`}
      <p>Its secrets stop working and its clients are disconnected. The grants of its role remain, and apply to a later user of this name.</p>
    <//>`}function ui({expiresAt:e,isValid:t}){let n=e?ce(e).slice(0,16):"";return t?x("good",n?`Expires ${n}`:"Never expires"):x("bad",`Expired ${n}`)}var pi=({lastUsedAt:e})=>J(e??0),Al=[{title:"Role",kind:"half",cell:({role:e,secrets:t})=>a`
      <bdi class="strong">${e}</bdi>
      ${t.map(n=>a`<p class="phone dim">${ui(n)}<br />Last used: ${pi(n)}</p>`)}`},{title:"Created by",kind:"half extra",cell:e=>a`<bdi>${e.createdBy||"\u2013"}</bdi>`},{title:"Secrets, newest first",kind:"extra",cell:e=>e.secrets.map(t=>a`<p>${ui(t)}</p>`)},{title:"Last used",kind:"extra",cell:e=>e.secrets.map(t=>a`<p>${pi(t)}</p>`)}];function fi({tenant:e,callerRole:t,after:n}){let o=`admin/v2/meridian/users/${encodeURIComponent(e)}`,r=w(()=>h(`${o}?limit=${li}&after=${encodeURIComponent(n)}`).
catch(k=>{if(k instanceof z&&k.status===404&&k.message.startsWith("no such path"))return null;throw k}),[o,n],L),{dialog:i,open:c}=B(r.reload),l=Q(new Map).current,p=Q(r.data);if((r.data!==void 0||r.error)&&(p.current=r.data),!p.current&&!r.error&&!i)return null;let{users:u,hasMore:m,total:f}=p.current??{},d=()=>{r.data&&(l.set(u.at(-1).name,n),I({after:u.at(-1).name}))},$=k=>{let v={path:`${o}/${encodeURIComponent(k.name)}`,user:k,isCaller:k.role===t};return Object.entries({Rotate:Pl,Delete:Ll}).
map(([y,M])=>a`<button aria-label="${y} ${k.role}" onClick=${()=>c(M,v)}>${y}</button>`)},_=[...Al,{title:"Actions",kind:"actions",cell:$}],g=n?"No more users.":"No users yet. Create one to give an application its own credentials.";return a`
    <${K} title="Users" tools=${a`<button onClick=${()=>c(Nl,{path:o,tenant:e})}>Create user…</button>`}>
      ${r.error&&a`<${S} of=${r} />`}
      ${u&&a`<${O} columns=${_} rows=${u} id=${k=>k.name} empty=${g} />`}
      ${(n||m||f>li)&&a`
        <footer>
          <span class="dim">${u&&C(f,"user")}</span>
          <button disabled=${!n} onClick=${()=>I({after:l.get(n)??""})}>${!n||l.has(n)?"Previous":"First"}</button>
          <button disabled=${!m} onClick=${d}>Next</button>
        </footer>`}
      ${i}
    <//>`}var Il=[{title:"Namespace",kind:"wide",cell:e=>gt(e.name)},{title:"Topics",kind:"number",cell:e=>b(e.topics)}],Rl=[{title:"Quota",cell:e=>e.limit},{title:"Usage",kind:"wide",cell:bo}],Dl=[{title:"Limit",kind:"wide",cell:e=>a`<strong>${e.limit}</strong> of ${e.owner}: ${e.value}<p class="dim">${e.remedy}</p>`},{title:"State",cell:e=>e.active?x("warn","Throttled"):x("idle","Ended")},{title:"Node",kind:"number extra",cell:e=>e.node},{title:"Since",kind:"extra",cell:e=>J(e.since)},{title:"Events",kind:"\
number extra",cell:e=>b(e.times)},{title:"Longest wait",kind:"number extra",cell:e=>W(e.longestWaitMs)}],xn=(e,t,n="")=>({title:e,kind:`number ${n}`,cell:o=>a`<span class="dim extra">${b(o[`msg${t}`])} · </span>${P(o[`bytes${t}`])}`}),$i=[{title:"Namespace",kind:"wide",cell:e=>a`${e.namespace} ${e.deleted&&a`<span class="tag">deleted</span>`}`},xn("Published","In"),xn("Delivered","Out","extra"),xn("From other regions","ReplicatedIn","extra"),xn("To other regions","ReplicatedOut","extra"),{title:"\
Storage",kind:"number",cell:e=>P(e.storedBytes)},{title:"Offloaded",kind:"number extra",cell:e=>P(e.offloadedBytes??0)}],Bl=[{title:"Namespace",kind:"wide",cell:e=>e.deleted?$i[0].cell(e):a`<a href=${N("namespace",{name:e.namespace,tab:"functions"})}>${e.namespace}</a>`},{title:"Invocations",kind:"number",cell:e=>b(e.functionInvocations??0)},{title:"CPU time",kind:"number",cell:e=>W(e.functionCpuMs??0)},{title:"Memory, MiB-seconds",kind:"number extra",cell:e=>b(e.functionMemoryMibSeconds??0)}];function Ul({
record:e,usage:t}){let[n,o]=[e.maxFunctionCpuMillis??-1,e.maxFunctionMemoryBytes??-1],s=t.filter(i=>i.functionInvocations||i.functionMemoryMibSeconds);if(!s.length&&n<0&&o<0)return null;let r=`CPU quota: ${n<0?"none":C(n,"millicore")} \xB7 Memory quota: ${o<0?"none":P(o)}`;return a`<${K} title="Functions" tools=${a`<span class="dim">${r}</span>`}>
    <${O} columns=${Bl} rows=${s} empty="No usage recorded yet." />
  <//>`}function Fl({name:e,record:t}){let o=w(()=>h(`admin/v2/tenants/${encodeURIComponent(e)}/usage`).catch(s=>{if(s instanceof z&&s.status===404)return null;throw s}),[e],L);return o.data?a`<${K} title="Total usage">
    <${O} columns=${$i} rows=${o.data.namespaces} empty="No usage recorded yet." />
  <//>
  <${Ul} record=${t} usage=${o.data.namespaces} />`:o.error&&a`<${S} of=${o} />`}async function ql(e){if(!/^[^/]*[^/.][^/]*$/.test(e))throw new Error(`\u201C${e}\u201D is not a tenant name.`);let t=`admin/v2/tenants/${encodeURIComponent(e)}`,[n,o,{byNode:s},{rows:r,gaps:i,byNamespace:c}]=await Promise.all([h(t),h(`admin/v2/namespaces/${encodeURIComponent(e)}`),Me(`${t}/throttling`),_o(e)]),l=[...s].flatMap(([u,m])=>m.throttles.map(f=>({...f,node:u}))),p=o.map(u=>({name:u,topics:c[u]??0}));return{
record:n,namespaces:p,throttles:l,gaps:i,row:r.at(0)}}function jl(e){return Array.isArray(e)?e.join(", ")||"none":typeof e=="object"&&e?Object.entries(e).map(t=>t.join(" ")).join(", "):String(e)}function hi({caller:e,query:t}){let n=t.get("name")??"",o=w(()=>ql(n),[n],L),{record:s,namespaces:r,throttles:i,row:c}=o.data??{};return a`
    <${H} title=${n} about=${c&&yo(c)}>
      <a class="button" href=${N("topics",{search:`${n}/`})}>View topics</a>
      <${bn} caller=${e} scope=${n} />
    <//>
    <${S} of=${o} />
    ${c&&a`
      <${on} total=${c.total} topicCount=${c.topicCount} />
      <${K} title="Namespaces"><${O} columns=${Il} rows=${r} empty="No namespaces yet." /><//>
      <${K} title="Throttling"><${O} columns=${Dl} rows=${i} empty="Not throttled in the last five minutes." /><//>
      <${Fl} name=${n} record=${s} />
      <${fi} tenant=${n} callerRole=${e.role} after=${t.get("after")??""} />
      <div class="columns">
        <${K} title="Quotas"><${O} columns=${Rl} rows=${c.quotas} empty="No messaging quotas are set." /><//>
        <${K} title="Configuration"><dl>${Object.entries(s).map(([l,p])=>a`<dt>${l}</dt><dd>${jl(p)}</dd>`)}</dl><//>
      </div>`}`}var Vl=50;function Wl({path:e,row:t,onClose:n}){let o=()=>h(`${e}/${t.messageId}`,{method:"DELETE"}).then(()=>"The message was cancelled.");return a`
    <${R} title="Cancel the delayed message" verb="Cancel delivery" name=${t.messageId} run=${o} onClose=${n}>
      <p>Shared and Key_Shared subscriptions never receive it. This cannot be undone.</p>
    <//>`}function Hl({path:e,row:t,onClose:n}){let o=async r=>{let i=Date.parse(String(r.get("time")));return await h(`${e}/${t.messageId}`,{method:"PUT",body:{deliverAt:i}}),`The message is due at ${ce(i)}.`},s=ce(t.deliverAt).replace(" ","T").replace(/\.\d+$/,"");return a`
    <${Y} title="Reschedule message ${t.messageId}" verb="Reschedule" run=${o} onClose=${n}>
      <p>With a time in the past, the message is delivered now.</p>
      <label>Due time, in this browser's zone<input name="time" type="datetime-local" step="1" defaultValue=${s} required /></label>
    <//>`}function gi({topic:e,query:t,isAdmin:n}){let[o,s]=[`admin/v2/${A(e)}/delayedMessages`,t.get("after")??""],r=w(()=>h(`${o}?limit=${Vl}&after=${encodeURIComponent(s)}`),[o,s],L),{dialog:i,open:c}=B(r.reload),p=[{title:"Message ID",kind:"wide",cell:f=>f.messageId},{title:"Due at",kind:"extra",cell:f=>ce(f.deliverAt)},{title:"Due in",kind:"number",cell:f=>W(f.deliverAt-Date.now())},...n?[{title:"Actions",kind:"actions",cell:f=>Object.entries({Reschedule:Hl,Cancel:Wl}).map(([d,$])=>a`
      <button aria-label="${d} ${f.messageId}" onClick=${()=>c($,{path:o,row:f})}>${d}</button>`)}]:[]],{messages:u,next:m}=r.data??{};return a`
    <${S} of=${r} />
    ${u&&a`<${O} columns=${p} rows=${u} id=${f=>f.messageId} empty="No delayed messages." />`}
    ${(s||m)&&a`
      <footer>
        <button disabled=${!s} onClick=${()=>I({after:""})}>First page</button>
        <button disabled=${!m} onClick=${()=>I({after:m})}>Next page</button>
      </footer>`}
    ${i}`}var zl={running:"good",starting:"warn",standby:"idle"};async function Gl(e){try{return{table:await h(e)}}catch(t){if(t instanceof z&&t.status===404)return{};throw t}}var bi=e=>N("sql",{statement:`select * from ${ks(e)} limit 100`});function Ql({path:e,onClose:t}){return a`
    <${Y} title="Enable the table" verb="Enable" run=${async o=>{await h(e,{method:"PUT",body:{mode:o.get("mode")}})}} onClose=${t}>
      <${X} label="Rows" hint="The table starts with the oldest message that the topic retains.">
        <select name="mode">
          <option value="append">One for each message</option>
          <option value="latest">The latest value of each key</option>
        </select>
      <//>
    <//>`}function Kl({path:e,name:t,onClose:n}){return a`
    <${R} title="Disable the table" verb="Disable" name=${t} run=${async s=>{await h(`${e}?purge=${s.has("purge")}`,{method:"DELETE"})}} onClose=${n}>
      <p>The table leaves the catalog, and SQL sees only the messages that the topic retains.</p>
      <div class="checks"><label><input type="checkbox" name="purge" /> Also delete its files</label></div>
    <//>`}function Xl({topic:e,table:t}){let n={State:x(zl[t.state]??"bad",t.state),Table:t.table,Location:t.location,Mode:t.settings.mode,Rows:b(t.rows??0),"Undecodable messages":t.errorRows?a`<a href=${bi(`${e}__errors`)}>${b(t.errorRows)}</a>`:"0",Size:`${P(t.bytes??0)} in ${C(t.files??0,"file")}`,Backlog:typeof t.backlog=="number"?b(t.backlog):"\u2013","Last commit":J(t.lastCommitMs)};return a`
    ${t.error&&a`<${E} tone=${t.state==="standby"?"idle":"bad"}>${t.error}<//>`}
    <dl>${Object.entries(n).map(([o,s])=>a`<dt>${o}</dt><dd>${s}</dd>`)}</dl>`}function _i({topic:e,isAdmin:t}){let n=Z(e),[o,s]=[`admin/v2/${A(n)}/table`,q(n)?.local],r=w(()=>Gl(o),[o],ee),{dialog:i,open:c}=B(r.reload);if(!r.data)return a`<${S} of=${r} />`;let{table:l}=r.data;return a`
    <header>
      <a href=${bi(n)}>Query with SQL</a>
      ${t&&a`<button onClick=${()=>c(l?Kl:Ql,{path:o,name:s})}>${l?"Disable":"Enable"}…</button>`}
    </header>
    <${S} of=${r} />
    ${l?a`<${Xl} topic=${n} table=${l} />`:a`<p class="empty">This topic has no Iceberg table. SQL reads the messages that it retains.</p>`}
    ${i}`}var Jl=100,Yl=1e5,Zl=new Set(["null","boolean","int","long","float","double","bytes","string"]),eu=new TextDecoder("utf-8",{fatal:!0,ignoreBOM:!0}),Nt=e=>Array.from(e,t=>t.toString(16).padStart(2,"0")).join(""),tu=e=>Number.isSafeInteger(Number(e))?Number(e):String(e),vo=e=>[6,7,8,9].map(t=>Number(e.toPrecision(t))).find(t=>Math.fround(t)===e)??e;function nu(e,t){let n=BigInt.asIntN(e.length*8,BigInt(`0x0${Nt(e)}`)),o=String(n<0?-n:n).padStart(t+1,"0");return`${n<0?"-":""}${t?`${o.slice(0,-t)}.${o.
slice(-t)}`:o}`}function ou({logicalType:e,scale:t=0},n){return n instanceof Uint8Array?e==="decimal"&&n.length<=64&&t<=200?nu(n,t):`0x${Nt(n)}`:typeof n!="number"?n:e==="date"?ue(n*864e5).split("T")[0]:e==="timestamp-millis"?ue(n):e==="timestamp-micros"&&n>=0?ue(Math.floor(n/1e3)).replace("Z",`${String(n%1e3).padStart(3,"0")}Z`):Number.isFinite(n)?n:String(n)}function Mt(e,t,n){if(Array.isArray(e))return e.forEach(s=>Mt(s,t,n));if(typeof e!="object"||!e)return;if(e.name){let s=e.namespace??t,r=e.
name.includes(".")||!s?e.name:`${s}.${e.name}`;t=r.slice(0,Math.max(0,r.lastIndexOf("."))),n.set(r,{type:e,space:t})}let o=(e.fields??[]).map(s=>s.type);Mt([e.type,e.items,e.values,...o],t,n)}var ko=class{at=0;values=0;constructor(t,n){this.bytes=t,this.named=n,this.spaces=new Map([...n.values()].map(({type:o,space:s})=>[o,s]))}take(t){if(!(t>=0&&this.at+t<=this.bytes.length))throw new Error("it ends too early");return this.bytes.slice(this.at,this.at+=t)}long(){for(let[t,n]=[0n,0n];n<70n;n+=7n){
let[o]=this.take(1);if(t|=BigInt(o&127)<<n,o<128)return t>>1n^-(t&1n)}throw new Error("a number has no end")}choose(t){let n=Number(this.long());if(!(n in t))throw new Error(`there is no choice ${n}`);return t[n]}blocks(t){let n=[];for(let o=this.long();o!==0n;o=this.long()){o<0&&this.long();for(let s=Math.abs(Number(o));s>0;s--)n.push(t())}return n}read(t,n,o){if(o>Jl||++this.values>Yl)throw new Error("it has more values than are shown");if(Array.isArray(t))return this.read(this.choose(t),n,o+1);
if(typeof t!="string")return ou(t,this.plain(t,this.spaces.get(t)??n,o+1));if(Zl.has(t))return this.read({type:t},n,o);let s=this.named.get(`${n}.${t}`)??this.named.get(t);if(!s)throw new Error(`the schema has no type ${t}`);return this.read(s.type,n,o)}plain(t,n,o){let s=r=>this.read(r,n,o);switch(t.type){case"null":return null;case"boolean":return this.take(1)[0]!==0;case"int":case"long":return tu(this.long());case"float":return vo(new DataView(this.take(4).buffer).getFloat32(0,!0));case"doubl\
e":return new DataView(this.take(8).buffer).getFloat64(0,!0);case"bytes":return this.take(Number(this.long()));case"string":return eu.decode(this.take(Number(this.long())));case"fixed":return this.take(t.size);case"enum":return this.choose(t.symbols);case"array":return this.blocks(()=>s(t.items));case"map":return Object.fromEntries(this.blocks(()=>[s("string"),s(t.values)]));case"record":case"error":return Object.fromEntries(t.fields.map(r=>[r.name,s(r.type)]));default:return s(t.type)}}},Pt=e=>JSON.
parse(e.replace(/("(?:[^"\\]|\\[^])*"?)|\/\/[^\n\r]*|\/\*[^]*?(?:\*\/|$)|^\ufeff|\0/g,(t,n)=>n??" "));function yi(e,t){let n=new Map;Mt(e,"",n);let o=new ko(t,n),s=o.read(e,"",0);if(o.at<t.length)throw new Error("bytes are left over");return s}var wi=864e5,su=new TextDecoder("utf-8",{fatal:!0}),ot=(e,t=0)=>Number(e.getBigInt64(t)),To=e=>ue(ot(e)),xo={BOOLEAN:[1,e=>e.getInt8(0)!==0],INT8:[1,e=>e.getInt8(0)],INT16:[2,e=>e.getInt16(0)],INT32:[4,e=>e.getInt32(0)],INT64:[8,e=>e.getBigInt64(0)],FLOAT:[4,e=>vo(e.getFloat32(0))],DOUBLE:[8,e=>e.getFloat64(0)],DATE:[8,To],TIME:[8,To],TIMESTAMP:[8,To],INSTANT:[12,e=>ue(ot(e)*1e3+e.getInt32(8)/1e6)],LOCAL_DATE:[8,e=>ue(ot(e)*wi).split("T")[0]],LOCAL_TIME:[8,e=>ue(ot(e)/1e6).slice(11,-1)],LOCAL_DATE_TIME:[
16,e=>ue(ot(e)*wi+ot(e,8)/1e6).slice(0,-1)]},Si=Object.keys(xo),Eo=e=>Uint8Array.from(atob(e),t=>t.charCodeAt(0));function En(e,t){try{let n=new TextDecoder("utf-8",{fatal:!0}).decode(e,{stream:t});if(!/[^\P{Cc}\t\r\n]/u.test(n))return n}catch{}return`0x${Nt(e)}`}function ru({data:e,properties:t={}},n){let o=(r,i)=>{let c=JSON.parse(e)[r],l=typeof c=="string"?c:JSON.stringify(c);return ki({type:t[`${r}.schema.type`]??"NONE",data:l},i)};if(t["kv.encoding.type"]==="SEPARATED")return o("value",n);let s=4+
Math.max(0,new DataView(n.buffer).getInt32(0));return`${o("key",n.slice(4,s))} \u2192 ${o("value",n.slice(s+4))}`}function ki(e,t){if(e.type==="NONE"||e.type==="BYTES")return En(t);if(e.type==="JSON")return su.decode(t);if(e.type==="STRING")return new TextDecoder(e.properties?.__charset,{fatal:!0}).decode(t);if(e.type==="AVRO")return JSON.stringify(yi(Pt(e.data),t));if(e.type==="KEY_VALUE")return ru(e,t);if(!Object.hasOwn(xo,e.type))throw new Error("the console does not support this type");let[n,
o]=xo[e.type];if(t.length!==n)throw new Error(`it has ${t.length} bytes instead of ${n}`);return String(o(new DataView(t.buffer)))}function Ae(e,t){if(e.payload===null)return{text:"",note:"The value is null."};let n=Eo(e.payload);if(n.length<e.size)return{text:En(n,!0),note:`Showing the first ${P(n.length)} of ${P(e.size)}, undecoded.`};try{return{text:t?ki(t,n):En(n)}}catch(o){return{text:En(n),note:`Cannot decode as ${t?.type}: ${o.message}.`}}}function st(e){try{return/^\s*[[{]/.test(e)&&!/[\d.]{16}/.
test(e)?JSON.stringify(JSON.parse(e),null,2):e}catch{return e}}var vi=e=>new TextDecoder({fffe:"utf-16le",feff:"utf-16be"}[Nt(e.slice(0,2))]).decode(e);var iu=50,au=2e3,cu=2e4,[lu,uu]=[50,2e3],[pu,Ti]=[10,200],du=6,Mn=e=>`admin/v2/schemas/${A(e).replace(/^[^/]*\//,"")}`,be=async e=>(await h(`${Mn(e)}/schemas`)).getSchemaResponses,je=(e,t,n)=>h(`${re}/messages/${A(e)}${t?`/${Kn(t)}`:""}?${n}`);function mu({key:e,property:t,text:n,from:o=-1/0,until:s=1/0},{publishTime:r,message:i,text:c}){let[l,...p]=t.split("="),u=new Map(Object.entries(i?.properties??{}));return r>=o&&r<=s&&(!e||i?.key===e)&&(!t||(p.length?u.get(l.trim())===p.join("=").trim():u.
has(l)))&&(!n||c.toLowerCase().includes(n.toLowerCase()))}function fu({id:e,publishTime:t,producer:n,schemaVersion:o,sealed:s,messages:r},i,c){let l={id:e,partition:c,publishTime:t,producer:n};if(s)return[{...l,text:"",note:`The value cannot be shown: ${s}.`}];let p=o===null?i.at(-1):i.find(u=>u.version===o);return r.map(u=>({...l,id:u.index===null?e:`${e}:${u.index}`,message:u,schema:p,...Ae(u,p)}))}function On(e,t){let[[n,o],[s,r]]=[e,t].map(i=>i.split(":").map(Number));return n<s||n===s&&o<r}
var Oo=class{buffer=[];hasMore=!0;fetched=0;#e="";#t;constructor(t,n){this.topic=t,this.filter=n}#n(){let t=async(s,r)=>{if(s===void 0)return"";let{ledgerId:i,entryId:c}=await h(`admin/v2/${A(this.topic)}/messageid/${Math.max(0,s)}`);return`${Math.max(0,i)}:${c+r}`},{from:n,until:o}=this.filter;return Promise.all([t(n,-1),t(o&&o+1,0)])}async fetch(t){let[n,o]=this.#t??=await this.#n(),[s,r,{source:i}]=[n||"0:-1",this.#e||o,this.filter],c={newest:r&&`before=${r}`,oldest:`after=${this.#e||s}`}[i],
l=c===void 0?i.slice(3):null,{entries:p,covered:u=p.length,lastId:m,hasMore:f}=await je(this.topic,l,`limit=${t}&${c??`skip=${this.fetched}`}`);this.buffer=p,this.fetched+=u,this.#e=m??p.at(-1)?.id??this.#e;let d=i==="newest"?!On(s,this.#e):o&&!On(this.#e,o);this.hasMore=f&&u>0&&!d}},Cn=class{rows=[];scanned=0;isCancelled=!1;#e;#t;constructor(t,n){this.filter=n,this.#t=t.map(o=>new Oo(o,n))}get hasMore(){return this.#t.some(t=>t.hasMore||t.buffer.length>0)}async#n(){let{length:t}=this.#t,n=this.#t.
filter(r=>r.hasMore&&!r.buffer.length),o=async()=>{for(let r;!this.isCancelled&&(r=n.pop());){let i=Math.ceil((r.fetched?uu:lu)/t);try{await r.fetch(Math.min(Ti,Math.max(pu,i)))}catch(c){if(t===1||!(c instanceof z&&c.status===404))throw c;r.hasMore=!1}}},s=await Promise.allSettled(Array.from({length:Math.min(du,n.length)},o));for(let r of s)if(r.status==="rejected")throw r.reason}async more(){let t=this.#t,n=this.#e??=await be(t[0].topic),o=this.filter.source==="newest",s=this.rows.length+iu,r=this.
scanned+Math.min(cu,au*t.length),i=({buffer:[p]})=>p?o?-p.publishTime:p.publishTime:1/0,c=0,l=()=>this.rows.length<s&&this.scanned+c*Ti<r;for(;this.hasMore&&!this.isCancelled&&l();){await this.#n();let p=t.reduce((d,$)=>i($)<i(d)?$:d),u=p.buffer.shift();if(!u){c++;continue}let m=t.length>1?t.indexOf(p):void 0,f=fu(u,n,m).filter(d=>mu(this.filter,d));this.rows.push(...o?f.reverse():f),this.scanned++}}};var $u=["REAL_TOPIC","REAL_SUBSCRIPTION","ORIGIN_MESSAGE_ID","ORIGIN_MESSAGE_IDY_TIME","RECONSUMETIMES","DELAY_TIME"],hu=500,gu=524288;function Lt(e){let t=e?.properties.REAL_TOPIC;return t===void 0?void 0:q(t.includes("/")?t:`public/default/${t}`)?.full??t}function bu(e,t){if(e.sealed)return"encrypted, chunked or damaged";if(e.messages.some(n=>Z(Lt(n)??t)!==Z(t)))return"from another topic";if(e.messages.some(n=>n.hasBinaryKey||n.payload===null))return"with an ordering key, a binary key or a nul\
l value"}var _u=({payload:e,key:t,properties:n,eventTime:o})=>({payloadBase64:e,key:t,properties:Object.fromEntries(Object.entries(n).filter(([s])=>!$u.includes(s))),eventTime:o&&ue(o)});async function yu(e,t,n){for(let o=0;o<n.length;){let s=[];for(let c=0;o<n.length&&s.length<hu&&(c+=JSON.stringify(n[o]).length,!(c>gu&&s.length));o++)s.push(_u(n[o]));let i=(await h(`topics/${A(e)}`,{method:"POST",body:{schemaVersion:t,messages:s}})).messagePublishResults.find(c=>c.errorCode);if(i)throw new Error(
`${e} did not take a message: ${i.errorMsg}`)}}function wu(e,t,n){let o=t.find(s=>s.version===e.schemaVersion);if(!(!o||o.type==="NONE"))return n.findLast(s=>s.type===o.type&&s.data===o.data)?.version??null}async function xi({topic:e,subscription:t,backlog:n,target:o},s,r){if(/^\.\.?$/.test(t))throw new Error("A browser cannot acknowledge on this subscription: use another.");let[i,c]=await Promise.all([be(e),be(o)]),l=`topics/${A(e)}/subscription/${encodeURIComponent(t)}/ack`;for(let[p,u]=[0,0];p<
n&&r();){let{entries:m,covered:f=m.length}=await je(e,t,`whole&skip=${u}&limit=${Math.min(100,n-p)}`);if(!f)break;p+=f,u+=f-m.length;let d=[];for(let $ of m){let _=wu($,i,c),g=bu($,o)??(_===null?"with a schema that the topic does not have":"");g||_===null?(s.left.set(g,(s.left.get(g)??0)+Math.max(1,$.messages.length)),u++):d.length&&d[d.length-1].version===_?d[d.length-1].entries.push($):d.push({version:_,entries:[$]})}for(let $ of d){let _=$.entries.flatMap(g=>g.messages);await yu(o,$.version,_),
await h(l,{method:"POST",body:{messageIds:$.entries.map(g=>g.id)}}),s.moved+=_.length}}}var Su=100,ku=500,Oi=new TextEncoder,vu=new Map([["date",86400000000000n],["timestamp-millis",1000000n],["timestamp-micros",1000n]]);function Ci(e){let t=new Map;Mt(e,"",t);let n=new Map([...t.values()].map(({type:o,space:s})=>[o,s]));return function o(s,r){return typeof s=="string"?t.get(`${r}.${s}`)??t.get(s)??{type:{type:s},space:r}:typeof s.type=="object"?o(s.type,r):{type:s,space:n.get(s)??r}}}function At(e){let t=[],n=BigInt(e)<<1n^BigInt(e)>>63n;for(;n>0x7fn;n>>=7n)t.push(Number(n&0x7fn)|
128);return[...t,Number(n)]}var Co=e=>[At(e.length),e],Ei=e=>e.length?[At(e.length),e,0]:0,Mo=e=>typeof e=="object"&&e!==null&&!Array.isArray(e),No=e=>typeof e=="bigint"||Number.isSafeInteger(e);function Tu({logicalType:e},t){if(No(t)||typeof t=="string"&&/^-?\d+$/.test(t))return BigInt(t);let n=vu.get(e),o=typeof t=="string"&&/^\d{4}-\d\d-\d\d/.test(t)?Date.parse(t):NaN;if(!n||Number.isNaN(o))return;let s=/\.\d{3}(\d{1,3})/.exec(t)?.[1].padEnd(3,"0")??0;return(BigInt(o)*1000000n+BigInt(s)*1000n)/
n}function xu({logicalType:e,scale:t=0,size:n},o){let s=/^0x((?:[\da-f]{2})*)$/i.exec(o)?.[1]??(o===""?"":void 0),[,r,i=""]=/^(-?\d+)(?:\.(\d+))?$/.exec(o)??[];if(e==="decimal"&&r&&i.length<=t){let c=BigInt(r+i.padEnd(t,"0")),l=n??1;for(;BigInt.asIntN(l*8,c)!==c;)l++;s=BigInt.asUintN(l*8,c).toString(16).padStart(l*2,"0")}return s===void 0?void 0:Uint8Array.from(s.match(/../g)??[],c=>parseInt(c,16))}function Mi(e,t){switch(e.type){case"null":return t===null?[]:void 0;case"boolean":return typeof t==
"boolean"?Number(t):void 0;case"int":case"long":{let n=Tu(e,t);return n!==void 0&&BigInt.asIntN(e.type==="int"?32:64,n)===n?At(n):void 0}case"float":case"double":return typeof t=="number"||typeof t=="bigint"?new Uint8Array((e.type==="float"?Float32Array:Float64Array).of(Number(t)).buffer):void 0;case"string":return typeof t=="string"?Co(Oi.encode(t)):void 0;case"enum":return e.symbols.includes(t)?At(e.symbols.indexOf(t)):void 0;case"bytes":case"fixed":{let n=xu(e,t);return e.type==="bytes"?n&&Co(
n):n?.length===e.size?n:void 0}}}function Eu(e,t){return e.logicalType||e.type==="bytes"||e.type==="fixed"?t!==null:e.type==="long"?No(t)||Number.isInteger(t):!(e.type==="int"&&typeof t=="string")&&Mi(e,t)!==void 0}function Ou(e,t){return e.type==="enum"?`one of ${e.symbols.join(", ")}`:e.type==="long"&&Number.isInteger(t)?"a long, without a decimal point or an exponent":!e.logicalType&&(e.type==="bytes"||e.type==="fixed")?`${e.size??"any"} bytes in hexadecimal, such as "0x01ff"`:e.logicalType??
e.type}function Cu(e,t){let n=typeof t=="string"&&!/^0x/.test(t)&&!e.some(s=>s.symbols),o=({type:s,logicalType:r})=>No(t)?s==="int"||s==="long":n&&s==="string"&&!r;return[...e.keys()].sort((s,r)=>Number(o(e[r]))-Number(o(e[s])))}function Mu(e,t){let[n,...o]=Mo(t)?Object.keys(t):[],s=e.findIndex(({type:r,space:i})=>r.name?[r.name,`${i}.${r.name}`].includes(n):r.type===n);return s<0||o.length?[]:[[s,t[n]]]}function Ni(e,t,{checkOnly:n}={}){let o=Ci(e);function s(i,c,l,p,u){let{type:m,space:f}=o(i,
c),d=g=>new Error(p.length?`${p.join(".")}: ${g}`:g);if(p.length>Su)throw new Error("it is nested too deeply");let $=(g,k,v)=>s(g,f,k,[...p,String(v)]);if(Array.isArray(m)){let g,k=m.map(M=>o(M,f)),y=(u?[...m.keys()]:Cu(k.map(M=>M.type),l)).map(M=>[M,l]);for(let[M,Se]of n?y:[...y,...Mu(k,l)])try{return[At(M),s(m[M],f,Se,p,u)]}catch(xe){(m[M]!=="null"||!g)&&(g=xe)}throw g}if(m.type==="array"&&Array.isArray(l))return Ei(l.map((g,k)=>$(m.items,g,k)));if(m.type==="map"&&Mo(l))return Ei(Object.keys(l).
map(g=>[Co(Oi.encode(g)),$(m.values,l[g],g)]));if(m.fields&&Mo(l)){let g=m.fields,k=Object.keys(l).find(v=>!g.some(y=>y.name===v));if(k!==void 0)throw d(`unknown field \u201C${k}\u201D`);return g.map(v=>{if(Object.hasOwn(l,v.name))return $(v.type,l[v.name],v.name);if(!("default"in v)&&![v.type].flat().includes("null"))throw d(`missing field \u201C${v.name}\u201D`);return s(v.type,f,v.default??null,[...p,v.name],!0)})}let _=n?Eu(m,l)?[]:void 0:Mi(m,l);if(_===void 0)throw d(l===void 0?"missing val\
ue":`expected ${Ou(m,l)}`);return _}let r=i=>typeof i=="number"?[i]:Array.isArray(i)?i.flatMap(r):[...i];return Uint8Array.from(r(s(e,"",t,[])))}function Pi(e){let t=Ci(e),n=ku;function o(s,r,i){let{type:c,space:l}=t(s,r);if(--n<0||i.includes(c))return null;if(Array.isArray(c))return o(c.find(u=>u!=="null")??"null",l,i);if(c.type==="array")return[o(c.items,l,i)].filter(u=>u!==null);if(c.fields){let u=m=>[m.name,m.default??o(m.type,l,[...i,c])];return Object.fromEntries(c.fields.map(u))}if(c.type===
"fixed")return`0x${"00".repeat(Math.min(c.size,64))}`;let p={null:null,boolean:!1,string:"",bytes:"0x00",map:{},enum:c.symbols?.[0]};return Object.hasOwn(p,c.type)?p[c.type]:0}return o(e,"",[])}var Po=e=>btoa(Array.from(e,t=>String.fromCharCode(t)).join("")),Nn=e=>t=>{let n=e*8;if(!/^-?\d+$/.test(t)||BigInt.asIntN(n,BigInt(t))!==BigInt(t))throw new Error(`expected a ${n}-bit integer`);return new Uint8Array(BigInt64Array.of(BigInt(t)).buffer,0,e).reverse()},Li=e=>t=>{if(!t||Number.isNaN(Number(t)))throw new Error("expected a number");return new Uint8Array(e.of(Number(t)).buffer).reverse()},Ai={BOOLEAN:e=>{if(e!=="true"&&e!=="false")throw new Error("expected true or false");return Uint8Array.
of(+(e==="true"))},INT8:Nn(1),INT16:Nn(2),INT32:Nn(4),INT64:Nn(8),FLOAT:Li(Float32Array),DOUBLE:Li(Float64Array)},Lo=({type:e,properties:t})=>e==="STRING"?/^utf-?8$/i.test(t?.__charset??"utf-8"):["JSON","AVRO",...Object.keys(Ai)].includes(e);function Ii({type:e,data:t}){try{return e==="AVRO"||e==="JSON"?JSON.stringify(Pi(Pt(t)),null,2):""}catch{return""}}function Nu(e){try{return Kt(e)}catch(t){throw new Error(`The value is not valid JSON: ${t.message}`,{cause:t})}}function Ri(e,t,n){if(t==="bas\
e64")return{payloadBase64:e.replace(/\s/g,"")};let o=t==="schema"?n?.type:void 0,s=t==="json"||o==="JSON"||o==="AVRO"?Nu(e):void 0;if(!n||!o||o==="STRING"||o==="JSON"&&!n.data)return{payload:e};try{let r=Ai[o]?.(e.trim())??Ni(Pt(n.data),s,{checkOnly:o==="JSON"});return o==="JSON"?{payload:e}:{payloadBase64:Po(r)}}catch(r){throw new Error(`The value does not match the schema: ${r.message}.`,{cause:r})}}var Pn=new EventTarget,Pu=["STRING","JSON"];function Lu(e){if(!e)return[["text","Text"],["json","JSON"],["base64","Binary (Base64)"]];let t=`${e.type} schema, version ${e.version}`,n=["base64",`Already encoded (Base64) for the ${t}`];return Lo(e)?[["schema",t],n]:[n]}function Au(e){let n=e.split(/\r?\n/).filter(o=>o.trim()).map(o=>{let[s,...r]=o.split("=");if(!s.trim()||!r.length)throw new Error(`The property \u201C${o}\u201D is not written as name=value.`);return[s.trim(),r.join("=").trim()]});
return Object.fromEntries(n)}async function Iu(e,t,n){let o=t&&Pu.includes(t.type),s=Po(new TextEncoder().encode(t?.data)),i={valueSchema:o?{type:t.type,schema:s,properties:t.properties}:void 0,schemaVersion:t?.version,messages:[n]},c=await h(`topics/${A(e)}`,{method:"POST",body:i}).catch(m=>{throw m instanceof z&&t&&!o&&/SchemaValidationEnforced/.test(m.message)?new Error(`This topic enforces its schema, and the HTTP API cannot declare one of type ${t.type}. Use a Pulsar client. The server said\
: ${m.message}`):m}),[{errorCode:l,errorMsg:p,messageId:u}]=c.messagePublishResults;if(l)throw new Error(p);return u}function Ru({topic:e,onClose:t}){let n=w(()=>be(e),[e]),o=n.data?.at(-1),s=o&&!["NONE","BYTES"].includes(o.type)?o:void 0,r=Lu(s),[i,c]=T(""),[l]=r.find(([$])=>$===i)??r[0],[p,u]=T(void 0),m=p??(s&&l==="schema"?Ii(s):""),f=e.startsWith("persistent:"),d=async $=>{let[_,g,k]=["key","properties","delay"].map(M=>String($.get(M)??"")),v=await Iu(e,s,{...Ri(m,l,s),key:_||void 0,properties:Au(
g),deliverAfterMs:k.trim()&&tt(k,fe)||void 0});if(Pn.dispatchEvent(new Event("published")),!f)return"Published. A non-persistent topic assigns no message ID.";let y=Number(v.split(":")[2]);return a`Published as <code>${v}</code>${y>=0&&` to partition ${y}`}.`};return a`
    <${Y} title="Publish to ${q(e)?.local}" verb="Publish" repeats isReady=${!!n.data} run=${d} onClose=${t}>
      ${n.error&&a`<${S} of=${n} />`}
      <${X} label="Format">
        <select value=${l} onChange=${U(c)}>${r.map(([$,_])=>a`<option value=${$}>${_}</option>`)}</select>
      <//>
      ${s&&!Lo(s)&&a`<${E} tone="idle">The console cannot encode values of this ${s.type} schema. Paste an encoded value, or use a Pulsar client.<//>`}
      <${X} label="Value" hint=${l==="schema"&&s?.type==="AVRO"&&"Enter JSON. It is checked against the schema and encoded as Avro."}>
        <textarea rows="6" autofocus ...${D} value=${m} onInput=${U(u)} />
      <//>
      <div class="pair">
        <${X} label="Key" hint="Optional. It selects the partition."><input name="key" ...${D} /><//>
        ${f&&a`<${X} label="Delay" hint="Optional. Only shared subscriptions wait."><input name="delay" placeholder="30 s" ...${D} /><//>`}
      </div>
      <${X} label="Properties"><textarea name="properties" rows="2" placeholder="name=value, one per line" ...${D} /><//>
    <//>`}function Di({topic:e,reload:t}){let{dialog:n,open:o}=B(t);return a`<button class="primary" onClick=${()=>o(Ru,{topic:e})}>Publish…</button>${n}`}var Ln="redrive";async function Du(e){for(let t of e){let n=Lt((await je(t,null,"limit=1")).entries[0]?.messages[0]);if(n)return Z(n)}return""}function Bu({topic:e,parts:t,stats:n,onClose:o}){let s=Object.keys(n.subscriptions).filter(g=>n.subscriptions[g].isDurable),[r,i]=T(s.includes(Ln)?Ln:s[0]??Ln),c=w(()=>Du(t),[e]),[l,p]=T(void 0),[u,m]=T(0),f=Q(!0);se(()=>()=>{f.current=!1},[]);let d=q((l??c.data??"").trim()),$=async()=>{if(!d||Z(d.full)===Z(e))throw new Error("The target must be a differe\
nt topic.");if(!d.full.startsWith("persistent://"))throw new Error("The target must be a persistent topic.");let g={moved:0,left:new Map},k=()=>(m(g.moved),f.current);try{let{partitions:y}=await h(`admin/v2/${A(d.full)}/partitions`);y||await h(`admin/v2/${A(d.full)}/stats`),await h(ft(e,r),{method:"PUT",body:"earliest"}).catch(M=>{if(!(M instanceof z&&M.status===409))throw M});for(let M of t){let{msgBacklog:Se,consumers:xe}=(await h(`admin/v2/${A(M)}/stats`)).subscriptions[r];if(xe.length)throw new Error(
`Subscription ${r} has consumers: stop them, or choose another.`);await xi({topic:M,subscription:r,backlog:Se,target:d.full},g,k)}}catch(y){throw new Error(`${le(y)} (${b(g.moved)} redriven; the rest remain in the backlog.)`,{cause:y})}let v=[...g.left].map(([y,M])=>` Skipped: ${b(M)} ${y}.`);return`Redrove ${C(g.moved,"message")} to ${d.full}.${v.join("")}`},_=g=>a`<option value=${g}>
    ${g} (${s.includes(g)?`${b(n.subscriptions[g].msgBacklog)} in backlog`:"new, starts at the oldest message"})</option>`;return a`
    <${R} title="Redrive dead letters" verb="Redrive" name=${d?.full.replace(/^persistent:\/\//,"")??"\u2026"}
      isReady=${!!d} run=${$} onClose=${o}>
      <p>Each message is published again and then acknowledged here. <strong>Every subscription</strong> of the target receives it again.
        Messages from another topic are skipped. Closing this dialog stops the redrive.</p>
      <label>Subscription
        <select value=${r} onChange=${U(i)}>${[...new Set([...s,Ln])].map(_)}</select>
      </label>
      <label>Target topic<input value=${l??c.data??""} placeholder="tenant/namespace/topic" onInput=${U(p)} /></label>
      ${c.error&&a`<${E} tone="bad">${c.error}<//>`}
      ${u>0&&a`<p role="status">${b(u)} redriven so far.</p>`}
    <//>`}function An(e){let[t,n]=T(!1);return a`<button onClick=${()=>n(!0)}>Redrive…</button>${t&&a`<${Bu} ...${e} onClose=${()=>{n(!1),e.reload()}} />`}`}var Ao=(e,t,n,o)=>h(`${ft(e,t)}/${n}`,{method:"POST",body:o});function Uu({topic:e,isWhole:t,name:n,onClose:o}){let[s,r]=T(t?"some":"all");return a`
    <${R} title="Skip messages" verb="Skip" name=${n} run=${async c=>{let l=Number(c.get("entries"));return await Ao(e,n,s==="all"?"skip_all":`skip/${l}`),s==="all"?"The backlog was skipped.":`Skipped up to ${C(l,"entry","entries")}.`}} onClose=${o}>
      <p>Skipped messages count as acknowledged and are never delivered to this subscription. An entry is one message, or one batch.</p>
      <label>Messages to skip
        <select value=${s} onChange=${U(r)}>
          <option value="some" disabled=${!t}>The oldest entries${!t&&" (choose a partition first)"}</option>
          <option value="all">The whole backlog</option>
        </select>
      </label>
      ${s==="some"&&a`<label>Entries<input name="entries" type="number" min="1" max="1000000000" defaultValue="1" required /></label>`}
    <//>`}function Io({topic:e,isWhole:t,name:n,id:o,onClose:s}){let[r,i]=T(o?"id":"time");return a`
    <${R} title="Seek" verb="Seek" name=${n} run=${async l=>{if(r==="id"){let[p,u,m]=String(l.get("id")).split(":");await Ao(e,n,"resetcursor",{ledgerId:p,entryId:u,batchIndex:m})}else await Ao(e,n,`resetcursor/${r==="time"?Date.parse(String(l.get("time"))):0}`);return"The subscription was moved. Its consumers reconnect and continue from the new position."}} onClose=${s}>
      <p>Messages before the new position are skipped. Messages after it are delivered, even if they were acknowledged.</p>
      <label>To
        <select value=${r} onChange=${U(i)}>
          <option value="time">A time</option>
          <option value="earliest">The oldest stored message</option>
          <option value="id" disabled=${!t}>A message${!t&&" (choose a partition first)"}</option>
        </select>
      </label>
      ${r==="time"&&a`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
      ${r==="id"&&a`<label>Ledger:entry, or ledger:entry:index in a batch
        <input name="id" pattern="[0-9]+:[0-9]+(:[0-9]+)?" defaultValue=${o} required /></label>`}
    <//>`}function Fu({topic:e,name:t,onClose:n}){return a`
    <${R} title="Delete the subscription" verb="Delete" name=${t} run=${()=>h(ft(e,t),{method:"DELETE"}).then(()=>"The subscription was deleted.")} onClose=${n}>
      <p>Its cursor and backlog are lost. Deletion fails while consumers are connected.</p>
    <//>`}var Bi=e=>Ge(e.consumers.length,e.msgBacklog,e.blockedSubscriptionOnUnackedMsgs);function qu(e){let{"jms.selector":t,"jms.filtering":n}=e.subscriptionProperties??{};return a`<bdi>${e.name}</bdi> ${e.isReplicated&&a`<span class="tag">replicated</span>`}
    ${t&&n!=="false"&&a`<p class="dim">Filter: <code>${t}</code></p>`}
    <div class="phone">${Bi(e)}</div>`}function Ui({topic:e,parts:t,stats:n,reload:o}){let[s,r]=T(null),i=()=>{r(null),o()},l=[{title:"Subscription",kind:"wide",cell:qu},{title:"Type",kind:"extra",cell:u=>u.type==="None"?"":u.type},{title:"State",kind:"extra",cell:Bi},{title:"Backlog",kind:"number strong",cell:u=>b(u.msgBacklog)},{title:"Unacked",kind:"number extra",cell:u=>b(u.unackedMessages)},{title:"Delayed",kind:"number extra",cell:u=>b(u.msgDelayed)},{title:"Out/s",kind:"number extra",cell:u=>F(
u.msgRateOut)},{title:"Last ack",kind:"extra",cell:u=>J(u.lastAckedTimestamp)},{title:"Actions",kind:"actions",cell:({name:u,isDurable:m})=>m&&e.startsWith("persistent:")&&a`
      <a class="button" aria-label="Peek ${u}" href=${N("topic",{name:e,tab:"messages",source:`of:${u}`})}>Peek</a>
      ${Object.entries({Skip:Uu,Seek:Io,Delete:Fu}).map(([f,d])=>a`
        <button aria-label="${f} ${u}" onClick=${()=>r({Action:d,name:u})}>${f}</button>`)}`}],p=Object.entries(n.subscriptions).map(([u,m])=>({...m,name:u}));return a`
    <${O} columns=${l} rows=${p} id=${u=>u.name} empty="No subscriptions." />
    ${s&&a`<${s.Action} topic=${e} isWhole=${t[0]===e} name=${s.name} onClose=${i} />`}`}var Fi=["source","key","property","text","from","until"],ju=300;function Vu(e,t){let[n,o,s,r,i,c]=Fi.map($=>t.get($)??""),[l,p]=T({}),[u,m]=T(0),f=async $=>{p({scan:$,isBusy:!0});let _=await $.more().then(()=>{},le);p(g=>g.scan===$?{scan:$,error:_}:g)};se(()=>{let $={from:Date.parse(i)||void 0,until:Date.parse(c)+999||void 0},_=new Cn(e,{source:/^(oldest$|of:.)/.test(n)?n:"newest",key:o,property:s,text:r,...$});return f(_),()=>{_.isCancelled=!0}},[e[0],e.length,n,o,s,r,i,c,u]);let d=()=>m($=>$+1);
return se(()=>(Pn.addEventListener("published",d),()=>Pn.removeEventListener("published",d)),[]),{...l,more:f,restart:d}}function Wu({query:e,subscriptions:t,restart:n}){let o=ie(i=>{let c=Fi.map(l=>{let p=String(i.get(l));return[l,l==="property"?p.trim():p]});c.every(([l,p])=>p===(e.get(l)??""))?n():I(Object.fromEntries(c))}),s=(i,c,l)=>a`<label>${c}<input name=${i} defaultValue=${e.get(i)??""} ...${l} /></label>`,r=[["","Newest first"],["oldest","Oldest first"],...t.map(i=>[`of:${i}`,`Backlog \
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
    </form>`}function Ro({row:{partition:e,publishTime:t,producer:n,message:o,schema:s,text:r,note:i}}){let c=[["Partition",e?.toString()],["Published",ce(t)],["Producer",n],["Event time",o?.eventTime&&ce(o.eventTime)],["Key",o?.key],["Size",o&&P(o.size)],["Schema",s&&`${s.type}, version ${s.version}`]].filter(([,u])=>u),l=u=>a`<dl>${u.map(([m,f])=>a`<dt>${m}</dt><dd>${f}</dd>`)}</dl>`,p=Object.entries(o?.properties??{});return a`
    ${l(c)}
    ${p.length>0&&a`<h3>Properties</h3>${l(p)}`}
    ${i&&a`<${E} tone="idle">${i}<//>`}
    ${r&&a`<pre tabindex="0" aria-label="Value">${st(r)}</pre>`}`}function Hu({row:e,subscriptions:t,onSeek:n,onClose:o}){return a`
    <${yt} title="Message ${e.id}" onClose=${o}>
      <${Ro} row=${e} />
      <footer>
        ${t.length>0&&a`
          <form class="tools" onSubmit=${ie(s=>n(String(s.get("name"))))}>
            <select name="name" aria-label="Subscription">${t.map(s=>a`<option value=${s}>${s}</option>`)}</select>
            <button>Seek to here…</button>
          </form>`}
        <button onClick=${wt}>Close</button>
      </footer>
    <//>`}function Do({rows:e}){let t=({id:o,partition:s,publishTime:r,producer:i,message:c,text:l})=>[o,ue(r),i,c?.key,JSON.stringify(c?.properties),l,s],n=["id","published","producer","key","properties","value","partition"];return a`<${ke} name="messages" rows=${()=>[n,...e.map(t)]} />`}function Bo({rows:e,parts:t,subscriptions:n,empty:o}){let{dialog:s,open:r}=B(),i=l=>{r(Hu,{row:l,subscriptions:n,onSeek:u=>r(Io,{topic:t[l.partition??0],isWhole:!0,name:u,id:l.id})})},c=[{title:"Message ID",cell:l=>a`<button class="link" aria-label="Message ${l.
id}" onClick=${()=>i(l)}>${l.id}</button>`},...t.length>1?[{title:"Partition",kind:"number extra",cell:l=>l.partition}]:[],{title:"Published",kind:"extra",cell:l=>ce(l.publishTime)},{title:"Key",kind:"name extra",cell:l=>l.message?.key},{title:"Value",kind:"value",cell:l=>l.text.slice(0,ju)||a`<span class="dim">${l.note}</span>`},{title:"Size",kind:"number extra",cell:l=>l.message&&P(l.message.size)}];return a`<${O} columns=${c} rows=${e} empty=${o} />${s}`}function qi(e){let{parts:t,stats:n,query:o}=e,
{scan:s,isBusy:r,error:i,more:c,restart:l}=Vu(t,o),p=Object.keys(n.subscriptions).filter($=>n.subscriptions[$].isDurable),u=s?.rows??[],m=C(s?.scanned??0,"entry","entries"),f=`${C(u.length,"message")} in ${m}${t.length>1?` of ${b(t.length)} partitions`:""}`,d=s?.hasMore?`No match in the first ${m}. Load more to continue the search.`:"No messages found.";return a`
    <${Wu} key=${String(o)} query=${o} subscriptions=${p} restart=${l} />
    ${i&&a`<${E} tone="bad">${i}<//>`}
    <${Bo} key="table ${o}" rows=${u} parts=${t} subscriptions=${p}
      empty=${r||!s?"Loading\u2026":i?"":d} />
    <footer>
      <span class="dim" role="status">${r?"Loading\u2026":`${f}${s?.hasMore?"; there are more":""}.`}</span>
      ${u.some($=>Lt($.message))&&a`<${An} ...${e} />`}
      <${Do} rows=${u} />
      <button disabled=${r||!s?.hasMore} onClick=${()=>s&&c(s)}>Load more</button>
    </footer>`}async function zu(e,t){if(!t)return{};let[n,o]=await Promise.all([h(`${re}/key/${A(e)}?key=${encodeURIComponent(t)}`),be(e)]);if(!n.message)return{isDeleted:n.isDeleted};let{schemaVersion:s,sealed:r,message:i}=n,c=s===null?o.at(-1):o.find(p=>p.version===s),l=r?{text:"",note:`The value cannot be shown: ${r}.`}:Ae(i,c);return{row:{...n,schema:c,...l}}}function ji({topic:e,query:t}){let n=t.get("key")??"",o=w(()=>zu(e,n),[e,n]),s=ie(l=>{let p=String(l.get("key"));p===n?o.reload():I({key:p})}),{row:r,
isDeleted:i}=o.data??{},c=i?"This key was deleted.":"The topic has no value for this key.";return a`
    <form key=${n} class="filters" onSubmit=${s}>
      <label>Key<input name="key" ...${D} defaultValue=${n} required /></label>
      <button class="primary">Look up</button>
    </form>
    <${S} of=${o} />
    ${r&&a`<div class="details"><h3>Message ${r.id}</h3><${Ro} row=${r} /></div>`}
    ${o.data&&!r&&a`<p class="empty" role="status">${n?c:"Enter a key to see its latest value."}</p>`}`}var Uo=["AVRO","JSON","PROTOBUF","PROTOBUF_NATIVE","KEY_VALUE"],Gu='{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}';function Qu({topic:e,versions:t,onClose:n}){let o=t.at(-1),[s,r]=T(o?.type??"AVRO"),[i,c]=T(st(o?.data??"")),l=Uo.includes(s),p=async f=>{let d=f.currentTarget.files?.[0];d&&c(vi(new Uint8Array(await d.arrayBuffer())))},u=async()=>{let f=o&&i===st(o.data)?o.data:i,d={type:s,schema:l?f:s===o?.type?o.data:"",properties:s===o?.type?o.properties:{}},{version:$}=(await h(
`${Mn(e)}/schema`,{method:"POST",body:d})).version;return t.some(_=>_.version===$)?`This schema is already registered as version ${$}.`:`Registered version ${$}.`},m=new Set([...Uo,"STRING",...Si,s]);return a`
    <${Y} title="Upload schema" verb="Upload" run=${u} onClose=${n}>
      <${X} label="Type">
        <select value=${s} onChange=${U(r)}>${[...m].map(f=>a`<option value=${f}>${f}</option>`)}</select>
      <//>
      ${l&&a`
        <${X} label="Definition" hint="AVRO and JSON both take an Avro definition. It must pass the topic's compatibility check.">
          <textarea rows="14" required placeholder=${Gu} ...${D} value=${i} onInput=${U(c)} />
        <//>
        <${X} label="Load from a file"><input type="file" accept=".avsc,.json" onChange=${p} /><//>`}
    <//>`}function Ku({topic:e,versions:t,onClose:n}){let o=async()=>{await h(`${Mn(e)}/schema`,{method:"DELETE"})};return a`
    <${R} title="Delete schema" verb="Delete" name=${q(Z(e))?.local} run=${o} onClose=${n}>
      <p>This deletes ${C(t.length,"version")}. The topic then accepts any schema, including one that its consumers cannot read.</p>
    <//>`}function Vi({topic:e}){let t=w(()=>be(e),[e],L),[n,o]=T(""),{dialog:s,open:r}=B(()=>(o(""),t.reload())),i=t.data??[],c=i.find(u=>String(u.version)===n)??i.at(-1),l=c&&[["Type",c.type],["Registered",ce(c.timestamp??0)],...Object.entries(c.properties??{})],p=u=>a`<option value=${u.version}>Version ${u.version}${u===i.at(-1)?" (latest)":""}</option>`;return a`
    <${S} of=${t} />
    ${t.data&&a`
      <header>
        <div>${c&&a`<select aria-label="Version" value=${c.version} onChange=${U(o)}>${i.toReversed().map(p)}</select>`}</div>
        <div class="tools">
          ${c&&a`<button onClick=${()=>r(Ku,{topic:e,versions:i})}>Delete schema…</button>`}
          <button onClick=${()=>r(Qu,{topic:e,versions:i})}>Upload schema…</button>
        </div>
      </header>
      ${l?a`<dl>${l.map(([u,m])=>a`<dt>${u}</dt><dd>${m}</dd>`)}</dl>`:a`<p class="empty">This topic has no schema.</p>`}
      ${c&&Uo.includes(c.type)&&a`<pre tabindex="0" aria-label="Schema definition">${st(c.data)}</pre>`}`}
    ${s}`}var rt="Values whose schema version could not be determined are shown undecoded. The Messages tab decodes stored messages.",Xu=87380;function Ju(e){let t=[0n],n=0n;for(let s of Eo(e))t[t.length-1]|=BigInt(s&127)<<n,n=s<128?0n:n+7n,s<128&&t.push(0n);let o=s=>{let r=t.findIndex((i,c)=>c%2===0&&i===BigInt(s<<3));return r<0?-1:Number(BigInt.asIntN(64,t[r+1]))};return{position:`${o(1)}:${o(2)}`,partition:o(3),index:o(4)}}function Wi(e){let{position:t,partition:n,index:o}=Ju(e.messageId),r={id:o<0?t:`${t}\
:${o}`,partition:n<0?void 0:n,publishTime:Date.parse(e.publishTime),text:""},i=e.error??(e.encryptionContext?"it is encrypted":e.chunk&&"it is a chunk of a large message");if(i)return{position:t,row:{...r,note:`The value cannot be shown: ${i}.`}};let c=e.payload??"",l=c.length/4*3-c.slice(-2).replace(/[^=]/g,"").length,p={key:e.key??null,properties:e.properties,eventTime:Date.parse(e.eventTime)||null,size:l};return{position:t,row:{...r,message:p},value:{size:l,payload:c.slice(0,Xu)}}}function In({
row:e,value:t},n){if(!t)return e;let s=(n??[]).map(r=>({schema:r,...Ae(t,r)})).filter(r=>!r.note);return!n||s.some(({text:r})=>r!==s[0].text)?{...e,...Ae(t),note:rt}:s.length>1?{...e,text:s[0].text}:{...e,...s[0]??Ae(t,n.at(-1))}}var Yu=1e3,Zu=3e3,It=class{#e=new Map;#t=0;#n=0;#o=0;get ms(){return performance.now()-this.#n<Zu?this.#o:0}record(t,n){let[o,s]=[this.#e.get(t),performance.now()];if(this.#o=this.ms,this.#n=s,o&&On(n,o.position)){this.#o=Math.max(this.#o,s-o.at);return}o&&(this.#o=n===o.position?s-o.at:0),this.#e.delete(t),s>=this.#t&&!t.startsWith("non-persistent:")&&this.#r(t)}async#r(t){this.#t=1/0;let n=await h(`admin/v2/${A(t)}/lastMessageId`).catch(()=>null);n&&this.#e.set(t,{position:`${n.ledgerId}:${n.entryId}`,
at:performance.now()}),this.#t=performance.now()+Yu}};var Fo=500,ep=1e4,tp=2e3,np=16<<20,Hi=1e3,op=5e3,sp=500,[rp,ip]=[6,200],ap=({type:e})=>e==="AVRO"||e==="KEY_VALUE",Rn=class{rows=[];received=0;isConnected=!1;isDeleted=!1;lag=new It;warning="";error="";filter=()=>!0;#e=[];#t=0;#n;#o=[];#r=!1;#s;#d=0;#a=!1;#i={start:0,messages:0,bytes:0};constructor(t){this.topic=t}async connect(){try{await this.#l(),await this.#m()}catch(o){return this.#f(o),this.#p()}if(this.#a)return;let t=new URL(`../ws/v2/reader/${A(this.topic)}?messageId=latest&receiverQueu\
eSize=100`,location.href);t.protocol=t.protocol.replace("http","ws"),pe.get("token")&&t.searchParams.set("token",pe.get("token"));let n=this.#s=new WebSocket(t);n.onopen=()=>[this.isConnected,this.error]=[!0,""],n.onmessage=({data:o})=>this.#b(o),n.onclose=({reason:o})=>this.#_(o)}stop(){this.#a=!0,clearTimeout(this.#d),this.#u()}async#m(){let{partitions:t}=await h(`admin/v2/${A(this.topic)}/partitions`);(this.isDeleted||t!==(this.#n??t))&&(this.warning="The topic was recreated or repartitioned,\
 so the tail has restarted. Messages may be missing."),[this.#n,this.isDeleted]=[t,!1]}#f(t){let n=t instanceof z&&t.status===404;this.error=n?"The topic no longer exists. The tail restarts if it is created again.":le(t),n&&([this.isDeleted,this.warning]=[!0,""])}#c({partition:t}){return this.#n?`${this.topic}-partition-${t}`:this.topic}async#l(){this.#t=performance.now(),this.#e=await be(this.topic)}#u(){this.#s&&(this.#s.onopen=this.#s.onmessage=this.#s.onclose=null),this.#s?.close(),[this.isConnected,
this.lag]=[!1,new It]}#p(){this.#a||(this.#d=setTimeout(()=>this.connect(),this.error?3*Hi:Hi))}#$(t){this.received++,this.filter(t)&&this.rows.push(t)>Fo&&this.rows.shift()}async#h(){for(this.#r=!0;this.#o.length&&!this.#a;){let t=this.#o.splice(0),n=await this.#l().then(()=>this.#e,()=>{}),o=t.map(i=>In(i,n)),s=n?t.filter((i,c)=>o[c].note===rt):[],r=await this.#g(s);t.forEach((i,c)=>{let l=n?.find(({version:p})=>p===r.get(i));this.#$(l?In(i,[l]):o[c])}),await new Promise(i=>setTimeout(i,sp))}this.#r=
!1}async#g(t){let n=new Map,o=async r=>{let i=t.filter(({row:d})=>this.#c(d)===r),[c,l]=i[i.length-1].position.split(":").map(Number),[p,u]=i[0].position.split(":").map(Number),m=Math.min(ip,c===p?l+1-u:1/0),{entries:f}=await je(r,null,`limit=${m}&before=${c}:${l+1}`);for(let d of i)n.set(d,f.find(({id:$})=>$===d.position)?.schemaVersion)},s=[...new Set(t.map(({row:r})=>this.#c(r)))];return await Promise.allSettled(s.slice(0,rp).map(o)),n}#b(t){let[n,o]=[JSON.parse(t),performance.now()],s=Wi(n);
if(this.#r||this.#e.some(ap)?(this.#o.push(s),this.#r||this.#h()):(this.#$(In(s,this.#e)),o-this.#t>op&&this.#l().catch(()=>{})),this.lag.record(this.#c(s.row),s.position),o-this.#i.start>1e3&&(this.#i={start:o,messages:0,bytes:0}),this.#i.bytes+=t.length,++this.#i.messages<tp&&this.#i.bytes<np&&this.lag.ms<ep)return this.#s?.send(JSON.stringify({messageId:n.messageId}));this.warning="Messages arrived faster than the console can show them, so some were skipped.",this.#u(),this.#p()}async#_(t){let n=this.
isConnected;if(this.#u(),n)this.warning=`The connection was interrupted${t&&` (${t})`}, so messages may be missing.`;else try{await this.#m(),await h(`topics/${A(this.topic)}?from=latest&max=1&wait=1`),this.error="The WebSocket connection failed. If there is a proxy, it must forward WebSocket requests for /ws/."}catch(o){this.#f(o)}this.#p()}};var cp=250,lp=2e3;function zi({isDeleted:e,isConnected:t,lag:n}){return e?["bad","Stopped"]:t?n.ms<lp?["good","Live"]:["warn",`At least ${Math.floor(n.ms/1e3)} s behind`]:["warn","Connecting\u2026"]}var up=e=>t=>!e||[t.text,t.message?.key].some(n=>n?.toLowerCase().includes(e.toLowerCase()));function Gi(e){return gs()?a`<${pp} ...${e} />`:a`<${E} tone="warn">
    The live tail does not work with a password login, because its WebSocket needs a token. Log out and log in with a token or the secret of a tenant's user, or read the newest messages in the Messages tab.
  <//>`}function pp({topic:e,parts:t}){let n=Gn(()=>new Rn(e),[e]),[,o]=T(""),[s,r]=T(""),[i,c]=T(null);se(()=>{n.connect();let f=setInterval(()=>o(String([n.received,zi(n),n.warning,n.error])),cp);return()=>(clearInterval(f),n.stop())},[n]),n.filter=up(s);let l=(i??n).rows.filter(n.filter).reverse(),p=()=>c(i?null:{rows:[...n.rows],received:n.received}),u=()=>{Object.assign(n,{rows:[],received:0,warning:""}),c(i&&{rows:[],received:0}),o("")},m=i?x("idle",`Paused, ${b(n.received-i.received)} new`):
x(...zi(n));return a`
    <header>
      <span role="status">${m}</span>
      <div class="tools">
        <input class="filter" aria-label="Filter" placeholder="Key or value contains" ...${D} value=${s} onInput=${U(r)} />
        <button onClick=${p}>${i?"Resume":"Pause"}</button>
        <button onClick=${u}>Clear</button>
      </div>
    </header>
    ${n.error&&a`<${E} tone="bad">${n.error}<//>`}
    ${n.warning&&a`<${E} tone="warn">${n.warning}<//>`}
    ${l.some(f=>f.note===rt)&&a`<${E} tone="warn">${rt}<//>`}
    <${Bo} rows=${l} parts=${t} subscriptions=${[]} empty=${n.error?"":"Waiting for new messages\u2026"} />
    <footer>
      <span class="dim">${C(n.received,"message")} received. The newest ${Fo} are kept.</span>
      <${Do} rows=${l} />
    </footer>`}var dp=20,Qi=[{title:"Address",kind:"extra",cell:e=>e.address.replace(/^\//,"")},{title:"Client",kind:"extra name",cell:e=>e.clientVersion},{title:"Connected",kind:"extra",cell:e=>J(Date.parse(e.connectedSince))}],mp=[{title:"Producer",kind:"wide",cell:e=>e.producerName},{title:"In/s",kind:"number",cell:e=>F(e.msgRateIn)},{title:"Bytes/s",kind:"number",cell:e=>P(e.msgThroughputIn)},{title:"Access",kind:"extra",cell:e=>e.accessMode},...Qi],fp=[{title:"Consumer",kind:"wide",cell:e=>a`${e.consumerName} ${e.
blockedConsumerOnUnackedMsgs&&x("warn","Blocked: too many unacked")}`},{title:"Subscription",kind:"name",cell:e=>e.subscription},{title:"Out/s",kind:"number",cell:e=>F(e.msgRateOut)},{title:"Unacked",kind:"number",cell:e=>b(e.unackedMessages)},{title:"Permits",kind:"number extra",cell:e=>b(e.availablePermits)},{title:"Last ack",kind:"extra",cell:e=>J(e.lastAckedTimestamp)},...Qi],qo=(e,t)=>t.exec(e.metadata??"")?.[1]??"";function $p(e){return e.bookkeeperDeleted?"Object store":e.offloaded?"Disks\
 and object store":"Disks"}var hp=[{title:"Ledger",cell:e=>e.ledgerId},{title:"State",cell:e=>qo(e,/state=(\w+)/).toLowerCase()},{title:"Replicas",kind:"wide",cell:e=>e.underReplicated?x("warn","Under-replicated"):qo(e,/writeQuorumSize=(\d+)/)},{title:"Nodes",cell:e=>[...new Set(e.metadata?.match(/\[.*?\]/g)?.join().match(/\d+/g))].join(", ")},{title:"Created",kind:"extra",cell:e=>e.metadata&&J(Number(qo(e,/ctime=(\d+)/)))},{title:"Stored in",cell:$p},{title:"Entries",kind:"number",cell:e=>b(e.entries)},
{title:"Size",kind:"number",cell:e=>P(e.size)}],Ki=e=>Object.entries(e.subscriptions).flatMap(([t,n])=>n.consumers.map(o=>({...o,subscription:t}))),gp=({stats:e})=>a`<${O} columns=${mp} rows=${e.publishers} empty="No producers are connected." />`,bp=({stats:e})=>a`<${O} columns=${fp} rows=${Ki(e)} empty="No consumers are connected." />`;function Xi({parts:[e]}){let t=w(()=>h(`admin/v2/${A(e)}/internalStats?metadata=true`),[e]),n=(o,s)=>s||o.entries>0?o:{...o,entries:t.data.currentLedgerEntries,size:t.
data.currentLedgerSize};return a`<${S} of=${t} />
    ${t.data&&a`<${O} columns=${hp} rows=${t.data.ledgers.toReversed().map(n)} empty="No ledgers yet." />`}`}var _p=[{tab:"",title:"Subscriptions",Tab:Ui,count:e=>Object.keys(e.subscriptions).length},{tab:"producers",title:"Producers",Tab:gp,count:e=>e.publishers.length},{tab:"consumers",title:"Consumers",Tab:bp,count:e=>Ki(e).length},{tab:"messages",title:"Messages",Tab:qi,persistentOnly:!0},{tab:"key",title:"Key lookup",Tab:ji,persistentOnly:!0},{tab:"delayed",title:"Delayed",Tab:gi,persistentOnly:!0},
{tab:"tail",title:"Live tail",Tab:Gi},{tab:"schema",title:"Schema",Tab:Vi},{tab:"table",title:"Table",Tab:_i,persistentOnly:!0},{tab:"policies",title:"Policies",Tab:qr,adminOnly:!0},{tab:"permissions",title:"Permissions",Tab:Cr,adminOnly:!0},{tab:"ledgers",title:"Ledgers",Tab:Xi,persistentOnly:!0}],yp=e=>({takenAt:performance.now(),total:{rateIn:e.msgRateIn,rateOut:e.msgRateOut,throughputIn:e.msgThroughputIn,throughputOut:e.msgThroughputOut,messagesIn:e.msgInCounter,messagesOut:e.msgOutCounter,bytesIn:e.
bytesInCounter,bytesOut:e.bytesOutCounter,backlog:Object.values(e.subscriptions).reduce((t,n)=>t+n.msgBacklog,0)}});async function wp(e){let t=Z(e),n=h(`admin/v2/${A(t)}/partitions`),{partitions:o}=await(t===e?n:n.catch(()=>({partitions:0}))),s=Array.from({length:o},(l,p)=>`${t}-partition-${p}`),r=o>0&&t===e,i=await h(`admin/v2/${A(e)}/${r?"partitioned-stats?perPartition=false":"stats"}`),c=kn(e);return c.add(Date.now(),new Map([[0,yp(i)]])),{stats:i,samples:c.samples,all:s,parts:r?s:[e]}}function Sp(e){
return e.lastOffloadFailureTimeStamp>e.lastOffloadSuccessTimeStamp?x("warn","Offloading fails"):e.offloadedStorageSize>0&&`${P(e.offloadedStorageSize)} offloaded`}function kp({stats:e,sample:t}){let n=e.oldestBacklogMessageAgeSeconds;return a`
    <div class="tiles">
      <${j} label="Rate in" value="${F(t.rateIn)}/s" about="${P(t.throughputIn)}/s" />
      <${j} label="Rate out" value="${F(t.rateOut)}/s" about="${P(t.throughputOut)}/s" />
      <${j} label="Backlog" value=${b(t.backlog)} about=${n>0&&`oldest ${W(n*1e3)} ago`} />
      <${j} label="Storage" value=${P(e.storageSize??0)} about=${Sp(e)} />
      ${Object.entries(e.replication).map(([o,s])=>a`
        <${j} label="Replication backlog to ${o}" value=${b(s.replicationBacklog??0)} about=${s.connected?"Connected":x("bad","Disconnected")} />`)}
    </div>`}function Ji({caller:e,query:t}){let n=q(t.get("name")??""),o=n?.full??t.get("name")??"",{star:s}=uo(e),[r,i]=T(ee),c=w(()=>wp(o),[o],r),l=c.data?.parts.length??0;se(()=>i(Math.max(ee,l*dp)),[l]);let p=e.isOperator||e.tenants.includes(n?.tenant??""),u=_p.filter(y=>(p||!y.adminOnly)&&(n?.domain==="persistent"||!y.persistentOnly)),m=u.find(y=>y.tab===t.get("tab"))??u[0],{stats:f,samples:d=[],all:$=[],parts:_=[]}=c.data??{},g={topic:o,parts:_,stats:f,query:t,isAdmin:p,reload:c.reload},k=U(
y=>location.hash=N("topic",{name:y,tab:m.tab})),v=n&&`${n.tenant}/${n.namespace}`;return a`
    <${H} title=${a`<bdi>${n?.local??o}</bdi>`}
      about=${v&&a`${n?.domain} topic in <a href=${N("namespace",{name:v})}>${v}</a>`}>
      ${n&&s($.length?Z(o):o)}
      ${$.length>0&&a`
        <select aria-label="Partition" value=${o} onChange=${k}>
          <option value=${Z(o)}>All ${C($.length,"partition")}</option>
          ${$.map((y,M)=>a`<option value=${y}>Partition ${M}</option>`)}
        </select>`}
      ${f&&/-DLQ$|dead/i.test(Z(n?.local??""))&&a`<${An} ...${g} />`}
      ${f&&a`<${Di} ...${g} />`}
    <//>
    <${S} of=${c} />
    ${f&&a`
      ${f.publishingHeld&&a`<${E} tone="warn">${f.publishingHeld}<//>`}
      <${kp} stats=${f} sample=${d.at(-1)} />
      <section class="panel">
        <${Le} label="Topic sections" view="topic" name=${o} shown=${m.tab}
          tabs=${u.map(y=>({...y,badge:y.count&&b(y.count(f))}))} />
        ${m.Tab===Xi&&_.length>1&&a`<${E} tone="idle">This is partition 0; choose another above.<//>`}
        <${m.Tab} ...${g} />
      </section>
      ${m.count&&a`<${vn} samples=${d} />`}`}`}var Yi="admin/v3/transactions",jo=3;async function vp(){return Object.values(await h(`${Yi}/slowTransactions/0?positions=false`)).sort((t,n)=>t.openTimestamp-n.openTimestamp)}function Tp({row:e,onClose:t}){let n=`${Yi}/abortTransaction/${e.txnId.slice(1,-1).replace(",","/")}`,o=()=>h(n,{method:"POST"}).then(()=>"The transaction was aborted.");return a`
    <${R} title="Abort the transaction" verb="Abort" name=${e.txnId} run=${o} onClose=${t}>
      <p>Its messages are never delivered, the messages that it acknowledged are redelivered, and its client's commit fails.</p>
    <//>`}function xp(e){let t=Object.keys({...e.producedPartitions,...e.ackedPartitions});return a`${t.slice(0,jo).map(n=>a`<div>${ae(n)}</div>`)}
    ${t.length>jo&&a`<span class="dim">and ${b(t.length-jo)} more</span>`}`}function Zi(){let e=w(vp,[],L),{dialog:t,open:n}=B(e.reload),o=e.data,s=[{title:"Transaction",cell:r=>r.txnId},{title:"State",kind:"extra",cell:r=>x(r.status==="OPEN"?"good":"warn",r.status)},{title:"Role",kind:"name extra",cell:r=>a`<bdi>${r.owner}</bdi>`},{title:"Topics",kind:"wide extra",cell:xp},{title:"Open for",kind:"number",cell:r=>W(Date.now()-r.openTimestamp)},{title:"Times out in",kind:"number extra",cell:r=>r.
status==="OPEN"&&W(r.openTimestamp+r.timeoutAt-Date.now())},{title:"Actions",kind:"actions",cell:r=>r.status==="OPEN"&&a`<button aria-label="Abort ${r.txnId}" onClick=${()=>n(Tp,{row:r})}>Abort</button>`}];return a`
    <${H} title="Transactions" about="Consumers of a topic wait at the first message of its oldest open transaction." />
    <${S} of=${e} />
    ${o&&a`
      <${K} title=${C(o.length,"open transaction")}>
        <${O} columns=${s} rows=${o} id=${r=>r.txnId} empty="No transactions are open." />
      <//>`}
    ${t}`}var Ep=3e4,Vo=["auto","light","dark"],Op=[{view:"overview",title:"Overview",depth:2,Page:Xr},{view:"topics",title:"Topics",depth:2,Page:Hr},{view:"topic",under:"topics",title:"Topic",depth:2,Page:Ji},{view:"namespace",under:"topics",title:"Namespace",depth:2,Page:zr},{view:"function",under:"topics",title:"Function",depth:2,Page:Ys},{view:"source",under:"topics",title:"Source",depth:2,Page:sr},{view:"sink",under:"topics",title:"Sink",depth:2,Page:rr},{view:"subscriptions",title:"Subscriptions",depth:2,
Page:rn},{view:"sql",title:"SQL",depth:2,Page:ri},{view:"transactions",title:"Transactions",depth:0,Page:Zi},{view:"regions",title:"Regions",depth:1,Page:ni},{view:"tenants",title:"Tenants",depth:1,Page:ci},{view:"tenant",under:"tenants",title:"Tenant",depth:1,Page:hi},{view:"nodes",title:"Nodes",depth:0,Page:Gr}];function Dn(e,t,n=mt){ye(()=>(n.addEventListener(e,t),()=>n.removeEventListener(e,t)),[])}function Cp(){let[e,t]=T(!1);Dn("offline",()=>t(!0)),Dn("online",()=>t(!1));let n=w(()=>h("ui/\
api/build"),[e],e?1e3:Ep).data,o=Q(n);return o.current??=n,e?a`<${E} tone="bad">
      The server is not responding. This page reconnects automatically; if the node stays down, open another node's console.
    <//>`:n&&n!==o.current&&a`<${E} tone="warn">
    The server version has changed. <button onClick=${()=>location.reload()}>Reload the page</button>
  <//>`}function Mp(){let[e,t]=T(document.documentElement.dataset.theme||"auto");return a`<button class="quiet" onClick=${()=>{let o=Vo[(Vo.indexOf(e)+1)%Vo.length];Ve.set("theme",document.documentElement.dataset.theme=o),t(o)}}>Theme: ${e}</button>`}function Np(e){let t=e.target.closest("input, select, textarea, dialog");if(e.key!=="/"||t||e.ctrlKey||e.metaKey)return;e.preventDefault();let n=document.querySelector("input[type=search]");n?n.focus():location.hash=N("topics")}function ea(e,t){let n=e.
isOperator?[""]:[...e.tenants,...e.namespaces];return{scopes:n,scope:n.includes(t)?t:n.at(0)}}function Pp({caller:e,logOut:t}){let{view:n,query:o}=As(),[s,r]=T(pe.get("scope")),{scopes:i,scope:c}=ea(e,s),l=c===""?0:c?.split("/").length??2,p=Op.filter(_=>_.depth>=l&&(c!==void 0||/^(topic|sql)/.test(_.view))),u=p.find(_=>_.view===n)??p[0],m=Q(null),f=o.get("name");Dn("keydown",Np,document),se(()=>{document.title=`${f??u.title} \xB7 ${e.region} \xB7 Meridian`,m.current?.focus({preventScroll:!0}),scrollTo(
0,0)},[u,f]);let d=U(_=>{pe.set("scope",_),r(_)}),$=_=>a`<a href=${N(_.view)} aria-current=${_.view===(u.under??u.view)?"page":void 0}>${_.title}</a>`;return a`
    <header class="top">
      <a class="brand" href=${N("overview")}><img src="icon.svg" alt="" />Meridian <span class="tag">${e.region}</span></a>
      <nav aria-label="Views">${p.filter(_=>!_.under).map($)}</nav>
      <div class="tools">
        ${i.length>1&&a`
          <select aria-label="Tenant or namespace" value=${c} onChange=${d}>
            ${i.map(_=>a`<option value=${_}>${_}</option>`)}
          </select>`}
        <${Mp} />
        ${e.role!==null&&a`<button class="quiet" onClick=${t}>Log out <bdi class="extra">${e.role}</bdi></button>`}
      </div>
    </header>
    <main ref=${m} tabindex="-1"><${u.Page} key="${c} ${f}" caller=${e} scope=${c} query=${o} /></main>`}async function Lp(){let[e]=await Promise.all([h(`${re}/caller`),Jt()]),{scope:t}=ea(e,pe.get("scope"));return t!==void 0&&we(t,"").catch(()=>{}),e}function Ap({logOut:e}){let t=w(Lp,[]);return t.data?a`<${Pp} caller=${t.data} logOut=${e} />`:a`<main><${S} of=${t} /></main>`}function Ip(){let[e,t]=T(null);return Dn("expired",({detail:o})=>{let s=ut()?"Log in again":"Enter a new token",r=lt()&&
`Your session has ended: ${o}. ${s} to continue.`;t(i=>i??r)}),a`
    <div class="banner"><${Cp} /></div>
    ${e===null?a`<${Ap} logOut=${()=>{Qt(),t("")}} />`:a`<${ir} prompt=${e} onDone=${()=>t(null)} />`}
    <${di} />`}document.documentElement.dataset.theme=Ve.get("theme");ss(a`<${Ip} />`,document.body);
