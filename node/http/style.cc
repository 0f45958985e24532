// SPDX-License-Identifier: Apache-2.0
// The style sheet of the pages.
#include "node/http/html.h"

namespace kembar {
namespace {

// Each state sets the colour --c for everything inside it. Worse states stand out more: pale green,
// pale amber, solid red. After five minutes the page turns grey and says that it is old.
// Evidence does so after one minute, because it is fresh for little longer.
constexpr std::string_view kStyle = R"(
:root{color-scheme:light dark;--bg:#fff;--ink:#17202a;--dim:#545f6b;--rule:#d5dbe1;--link:#174f8c;
--ok:#1b6a41;--warn:#875000;--bad:#ae1f1a;--pale-ok:#eef6f1;--pale-warn:#fdf4e3;--full:#a51d18}
@media(prefers-color-scheme:dark){:root{--bg:#11161b;--ink:#e4e9ed;--dim:#9daab5;--rule:#2f3942;
--link:#8fbcf2;--ok:#72c596;--warn:#e8b25e;--bad:#ff938a;--pale-ok:#14251c;--pale-warn:#2b2212;
--full:#8c1a16}}
.ok{--c:var(--ok)}.warn{--c:var(--warn)}.bad{--c:var(--bad)}.arriving{--c:var(--link)}
.neutral{--c:var(--dim)}
*{box-sizing:border-box}
body{margin:auto;max-width:72rem;padding:1rem;background:var(--bg);color:var(--ink);
font:1rem/1.5 system-ui,sans-serif;font-variant-numeric:tabular-nums;overflow-wrap:anywhere}
h1{font-size:1.25rem;line-height:1.3;margin:0}h2{font-size:1.125rem;margin:0 0 .25rem}
p{margin:.4rem 0}a,summary{color:var(--link)}
:focus-visible{outline:3px solid var(--link);outline-offset:2px}
small,th,dt,label,footer,.dim{color:var(--dim);font-size:.875rem;font-weight:400}
small{display:block}
header{display:flex;flex-wrap:wrap;gap:0 2rem;justify-content:space-between;align-items:end}
header>div{flex:1 1 24rem}header p{margin:.15rem 0 0}
header form{flex:0 1 24rem;flex-wrap:nowrap;margin:.5rem 0 0}
.part,details{border-top:1px solid var(--rule);margin-top:1.5rem;padding-top:1.25rem;min-width:0}
summary{cursor:pointer}
.part details,details>.part:first-of-type{border:0;margin:0;padding-top:.5rem}
details+details{margin-top:1rem;padding-top:1rem}
.two{display:grid;grid-template-columns:repeat(auto-fit,minmax(min(100%,26rem),1fr));gap:0 3rem}
@media(min-width:60rem){.two{grid-template-columns:3fr 2fr}}
.two>.part{margin-top:.5rem}.two{margin-bottom:1.25rem}

.verdict{margin:1rem 0;padding:1rem 1.5rem;border-left:.5rem solid var(--c);
background:var(--pale-ok)}
.verdict.warn{background:var(--pale-warn)}.verdict.arriving,.verdict.neutral{background:none}
.verdict.bad{background:var(--full);border-color:var(--full);color:#fff;--c:#fff;--link:#fff}
.verdict h2{font-size:clamp(1.375rem,1.1rem + 1.2vw,1.875rem);line-height:1.25;
margin:.2rem 0 .5rem}
.verdict ul,.verdict ol{margin:.4rem 0;padding-left:1.25rem}li{margin:.3rem 0}
.verdict nav{margin:.4rem 0}nav:empty{display:none}
.verdict>*{max-width:56rem}.verdict>.state{font-weight:600}
.next h3{font-size:1rem;margin:1rem 0 0}.next .alarms{margin:.25rem 0}
.next{margin-bottom:1rem}.next .alarms li{display:flex;flex-wrap:wrap;gap:0 1rem;
align-items:center}
.next .alarms p{flex:0 0 100%;margin:0}
.steps{margin:.25rem 0;padding-left:1.5rem}
.steps pre{margin:.2rem 0;padding:.25rem .75rem;border-left:3px solid var(--link);font-weight:600}
.alarms{list-style:none;padding:0}
.state{color:var(--c);font-weight:600}.state.ok,.state.neutral{font-weight:400}
svg{width:1em;height:1em;margin-right:.4em;vertical-align:-.1em;fill:var(--c)}
td .state,li .state{display:flex}td svg,li svg{flex:none;margin-top:.25em}

.sites{display:flex;flex-wrap:wrap;gap:1rem;padding-top:.5rem}
.sites>.between{flex:1;margin-top:.9rem;border-top:2px solid var(--c)}
.sites>.between.bad{border-top-style:dashed}
.sites div>svg{display:block;width:1.75rem;height:1.9rem;margin:0 0 .25rem;fill:none;
stroke:var(--c);stroke-width:3}
.sites>.far{text-align:right}.sites>.far>*{margin-left:auto}
.bar{display:block;width:9rem;height:.5rem;margin:.4rem 0 .2rem;background:var(--rule)}
.bar>i{display:block;height:100%;min-width:2px;background:var(--dim)}

figure{margin:0}
.plot{display:block;width:100%;height:9rem;margin:1rem 0 0;padding:.5rem 0 0 4.5rem;
fill:var(--link);overflow:visible}
.plot svg{width:100%;height:100%}.plot line{stroke:var(--rule)}
.plot text{font-size:.8125rem;fill:var(--dim);transform:translate(-4.5rem,.3em)}
.ends{display:flex;justify-content:space-between;padding-left:4.5rem}
.strip{display:flex;align-items:center;justify-content:space-between;gap:1rem;padding:.5rem 0;
border-bottom:1px solid var(--rule)}
.strip:last-child{border:0}
.strip svg{flex:none;width:50%;height:1.5rem;margin:0;fill:var(--rule);overflow:visible}
.strip path[class]{fill:var(--c)}.strip small.warn{color:var(--c);font-weight:600}
.plot .gap{fill:var(--warn);opacity:.2}

table{width:100%;border-collapse:collapse;margin:.5rem 0}
th,td{text-align:left;vertical-align:top;padding:.5rem 1rem .5rem 0;
border-bottom:1px solid var(--rule)}th:last-child,td:last-child{padding-right:0}
td:not(:first-child),th{overflow-wrap:normal}tr td.paths{overflow-wrap:anywhere}
.n{text-align:right;white-space:nowrap}.w{white-space:nowrap}
code,pre{font-size:.85em}pre{white-space:pre-wrap}pre code{font-size:1em}
small code{user-select:all}
dl{display:flex;flex-wrap:wrap;gap:.5rem 2.5rem;margin:0}dd{margin:0;font-weight:600}
.facts{display:flex;flex-wrap:wrap;gap:1rem 2rem;justify-content:space-between;align-items:center}
.grid{display:grid;grid-template-columns:repeat(auto-fill,minmax(10.5rem,1fr));gap:0 .75rem;
font-size:.875rem}
.grid a{display:flex;gap:.25rem;padding:.35rem .4rem;color:var(--ink);text-decoration:none;
border-bottom:1px solid var(--rule);white-space:nowrap}
.grid a>:first-child{flex:1;overflow:hidden;text-overflow:ellipsis}
.grid a.warn{background:var(--pale-warn)}
.grid a.bad{background:var(--full);color:#fff}.grid a.bad .state{--c:#fff}

form,nav{display:flex;flex-wrap:wrap;gap:.5rem .75rem;align-items:end;margin:.75rem 0}
nav{gap:.25rem 1.25rem}label{flex:1 1 9rem;min-width:0}.part label{flex-basis:12.5rem;
max-width:20rem}
input,select,button,.button{font:1rem/1.5 system-ui,sans-serif;padding:.5rem .75rem;
min-height:2.75rem;color:var(--ink);background:var(--bg);border:1px solid var(--dim);
border-radius:.25rem}label>*{display:block;width:100%}
button,.button{color:var(--bg);background:var(--link);border-color:var(--link);cursor:pointer;
text-decoration:none;text-align:center;white-space:nowrap}
[aria-current]{color:var(--ink);font-weight:600}
.login{max-width:22rem;margin:8vh auto}.login h1{font-size:1.5rem}
.login form{display:grid;margin:1.25rem 0}
footer{display:flex;flex-wrap:wrap;gap:.5rem 1.25rem;align-items:center;
border-top:1px solid var(--rule);margin-top:2rem;padding:1rem 0}
footer form{margin:0 0 0 auto}footer button{background:var(--bg);color:var(--link)}
.runbook{max-width:50rem}.runbook h2{margin-top:2rem}
.runbook pre,.runbook blockquote{margin:.75rem 0;padding:.25rem 0 .25rem 1rem;
border-left:3px solid var(--rule)}
.runbook h1{font-size:1.5rem}.runbook td{overflow-wrap:break-word}
.runbook pre:has(.language-sh){border-color:var(--link);font-weight:600}
.runbook pre:has(.language-diagram){border:0;padding-left:0;break-inside:avoid}
.language-diagram{display:block;white-space:pre;overflow:auto hidden;line-height:1.2}
@media screen{.columns{display:block;white-space:pre;overflow-x:auto}}
.file{color:inherit;text-decoration-style:dotted}sup{color:var(--link);line-height:0}
li:target{background:var(--pale-warn)}
.example{padding:.5rem 1rem;margin:1rem 0;background:var(--pale-warn)}

.old+main{animation:old 0s 300s forwards}@keyframes old{to{filter:grayscale(1)}}
.old{visibility:hidden;height:0;margin:0;font-weight:600;animation:seen 0s 300s forwards}
details:has(.evidence){animation:stale 0s 60s forwards}@keyframes stale{to{--ok:var(--dim)}}
@keyframes seen{to{visibility:visible;height:auto}}
@media(max-width:40rem){header form,.button{flex:1 1 100%}
.verdict{margin:1rem -1rem;padding:1rem 1rem 1rem .75rem;border-left-width:.3rem}
.strip{display:block}.strip svg{display:block;width:100%;margin-top:.25rem}
.sites{gap:.5rem}.sites div>svg{display:none}.sites>.between{min-width:1rem}
.sites>:not(.between){flex:99 1 7rem;max-width:max-content}
table,tbody{display:block}tr{display:flex;flex-wrap:wrap;justify-content:space-between;gap:0 1rem;
border-bottom:1px solid var(--rule);padding:.5rem 0}td,th{border:0;padding:0}
td:first-child,.stage{flex:1 0 100%}
thead,.wide,td:empty{display:none}
td:not(:first-child){overflow-wrap:anywhere}td[data-name]::before{content:attr(data-name) " "}
.runbook thead{display:block}.runbook tr>:first-child{font-weight:600}
.runbook tr>*{flex:1 0 100%;min-width:0}
.runbook tr>:nth-child(3){margin-top:.25rem;padding-left:.75rem;border-left:2px solid var(--rule)}
.pairs tr,.evidence tr{flex-wrap:nowrap}.pairs td:first-child,.evidence td:first-child{flex:1}
.pairs td{overflow-wrap:normal}}
@media print{form,nav,.old,.button{display:none}
.verdict,.verdict.bad{background:none;color:#000;--c:#000;--link:#000;border:2pt solid}}
)";

}  // namespace

std::string_view PageStyle() { return kStyle; }

}  // namespace kembar
