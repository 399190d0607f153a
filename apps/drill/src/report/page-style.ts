/** The responsive style sheet of the report pages, with light and dark themes. */
export const PAGE_STYLE = `
:root{color-scheme:light dark;--ink:#1b1f24;--paper:#fff;--faint:#68707b;--grid:#e4e7eb;--band:#d64545;--good:#1a7f4b;--bad:#c23030;--open:#8a5a00;--c0:#1b1f24;--c1:#0b72c4;--c2:#cf5200;--c3:#00875f;--c4:#9333ea;--c5:#be185d}
@media (prefers-color-scheme:dark){:root{--ink:#e6e8eb;--paper:#14171b;--faint:#9aa4b0;--grid:#2a3038;--band:#b33a3a;--good:#3fc380;--bad:#ff6b6b;--open:#e0b050;--c0:#e6e8eb;--c1:#6ea0ff;--c2:#f5a742;--c3:#34d399;--c4:#c084fc;--c5:#f472b6}}
*{box-sizing:border-box}
body{font:15px/1.45 system-ui,sans-serif;color:var(--ink);background:var(--paper);max-width:1000px;margin:2rem auto;padding:0 1rem;overflow-wrap:break-word}
h1,h2,h3{line-height:1.2}
table{border-collapse:collapse;margin:.6rem 0 1.4rem}
td,th{text-align:left;padding:.22rem 1.4rem .22rem 0;border-bottom:1px solid var(--grid);vertical-align:top}
td.n{white-space:nowrap;text-align:right;font-variant-numeric:tabular-nums}
.good{color:var(--good)}.bad{color:var(--bad)}.open{color:var(--open)}
.answers{font-size:1.15rem;margin:.6rem 0}.answers b{font-weight:600}
code,pre{font-family:ui-monospace,monospace;font-size:.9em}
pre{white-space:pre-wrap;background:color-mix(in srgb,var(--ink) 6%,transparent);padding:.6rem;border-radius:4px}
.scroll{overflow-x:auto}
.plot{margin:.9rem 0 2rem}
.note{font-size:13px;color:var(--faint)}
.key{position:sticky;top:0;z-index:2;padding:.4rem 0;background:var(--paper);border-bottom:1px solid var(--grid);font-size:13px}
.key ul{display:flex;flex-wrap:wrap;gap:0 1rem;list-style:none;margin:0;padding:0}
.plots i{font-style:normal}
.plots i::before{content:"";display:inline-block;width:14px;margin-right:.35rem;border-top:3px solid;vertical-align:middle}
.plots i.dashed::before{border-top-style:dotted}
.swatch{display:inline-block;width:14px;height:12px;margin-right:.35rem;vertical-align:-1px}
.area{position:relative;margin:.8rem .9rem 1.4rem 2.4rem;font-size:12px;color:var(--faint);touch-action:pan-y pinch-zoom;cursor:crosshair;outline-offset:4px;-webkit-tap-highlight-color:transparent}
.area svg{position:relative;display:block;width:100%;height:160px;overflow:visible}
.area span{position:absolute;white-space:nowrap}
.value{right:100%;padding-right:.4rem;transform:translateY(-50%)}
.time{top:100%;padding-top:.3rem;transform:translateX(-50%)}
.band,.cursor{position:absolute;top:0;bottom:0;min-width:1px}
.warm-up{background:color-mix(in srgb,var(--faint) 12%,transparent)}
.fault{background:color-mix(in srgb,var(--band) 17%,transparent)}
.recovery{background:repeating-linear-gradient(135deg,#e0a03066 0 2px,#e0a0301f 2px 6px)}
.band.recovery{min-width:4px}
.stall{background:var(--faint)}.band.stall{top:-6px;height:4px}.swatch.stall{height:4px;vertical-align:middle}
.cursor{display:none;background:color-mix(in srgb,var(--ink) 14%,transparent)}
.tip{position:absolute;z-index:1;top:0;left:var(--left,auto);right:var(--right,auto);display:grid;grid-template-columns:auto auto;gap:0 .8rem;margin:0 .5rem;padding:.4rem .6rem;border:1px solid var(--grid);border-radius:4px;background:var(--paper);color:var(--ink);box-shadow:0 2px 8px #0003;pointer-events:none}
.tip:empty{opacity:0}.tip b{grid-column:span 2}.tip div{text-align:right;font-variant-numeric:tabular-nums}
.grid,.line{fill:none;vector-effect:non-scaling-stroke}
.grid{stroke:var(--faint);opacity:.2}.line{stroke:currentColor;stroke-width:1.5;stroke-linejoin:round}.line.dashed{stroke-dasharray:3 3}
.c0{color:var(--c0)}.c1{color:var(--c1)}.c2{color:var(--c2)}.c3{color:var(--c3)}.c4{color:var(--c4)}.c5{color:var(--c5)}
.beside .odd{display:none}
.beside{display:grid;grid-template-columns:1fr 1fr;gap:0 2rem}
@media (max-width:600px){.odd{display:none}.key{font-size:12px}.area svg{height:130px}.tip{top:calc(100% + 1.5rem);left:-2.4rem;right:-.9rem;margin:0}.beside{grid-template-columns:1fr}body{margin-top:1rem}td,th{padding-right:.5rem;font-size:12px}.answers{font-size:1rem}}
`;
