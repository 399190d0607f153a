/** The responsive style sheet of the report pages, with light and dark themes. */
export const PAGE_STYLE = `
:root{color-scheme:light dark;--ink:#1b1f24;--paper:#fff;--faint:#68707b;--grid:#e4e7eb;--band:#d64545;--good:#1a7f4b;--bad:#c23030;--open:#8a5a00;--c0:#2563eb;--c1:#b45309;--c2:#047857;--c3:#9333ea;--c4:#0e7490;--c5:#be185d}
@media (prefers-color-scheme:dark){:root{--ink:#e6e8eb;--paper:#14171b;--faint:#9aa4b0;--grid:#2a3038;--band:#b33a3a;--good:#3fc380;--bad:#ff6b6b;--open:#e0b050;--c0:#6ea0ff;--c1:#f5a742;--c2:#34d399;--c3:#c084fc;--c4:#22d3ee;--c5:#f472b6}}
*{box-sizing:border-box}
body{font:15px/1.45 system-ui,sans-serif;color:var(--ink);background:var(--paper);max-width:1000px;margin:2rem auto;padding:0 1rem;overflow-wrap:break-word}
h1,h2,h3{line-height:1.2}
table{border-collapse:collapse;margin:.6rem 0 1.4rem}
td,th{text-align:left;padding:.22rem 1.4rem .22rem 0;border-bottom:1px solid var(--grid);vertical-align:top}
td.n{text-align:right;font-variant-numeric:tabular-nums}
.good{color:var(--good)}.bad{color:var(--bad)}.open{color:var(--open)}
.answers{font-size:1.15rem;margin:.6rem 0}.answers b{font-weight:600}
code,pre{font-family:ui-monospace,monospace;font-size:.9em}
pre{white-space:pre-wrap;background:color-mix(in srgb,var(--ink) 6%,transparent);padding:.6rem;border-radius:4px}
.scroll{overflow-x:auto}
.plot{margin:1.4rem 0 2rem}
.key{display:flex;flex-wrap:wrap;gap:0 1rem;list-style:none;margin:0 0 .4rem;padding:0;font-size:13px}
.key li::before{content:"■ "}
.area{position:relative;margin:0 .6rem 1.4rem 2.6rem;font-size:12px;color:var(--faint)}
.area svg{display:block;width:100%;height:200px;overflow:visible}
.area span{position:absolute;white-space:nowrap}
.value{right:100%;padding-right:.4rem;transform:translateY(-50%)}
.time{top:100%;padding-top:.2rem;transform:translateX(-50%)}
.what{top:0;padding:0 .3rem;color:var(--bad)}
.band{fill:var(--band);opacity:.16}
.grid,.line{fill:none;vector-effect:non-scaling-stroke}
.grid{stroke:var(--grid)}.line{stroke:currentColor;stroke-width:1.4}
.c0{color:var(--c0)}.c1{color:var(--c1)}.c2{color:var(--c2)}.c3{color:var(--c3)}.c4{color:var(--c4)}.c5{color:var(--c5)}
.beside{display:grid;grid-template-columns:1fr 1fr;gap:0 2rem}
@media (max-width:600px){.time:nth-of-type(even){display:none}.beside{grid-template-columns:1fr}body{margin-top:1rem}td,th{padding-right:.6rem;font-size:13px}}
`;
