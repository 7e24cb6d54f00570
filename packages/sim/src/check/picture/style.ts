/** The CSS for history pictures, for a page or a shadow root. To change colours, override the variables on the host. */
export const HISTORY_STYLE: string = `
:root, :host { color-scheme: light dark; --ink: #1c2330; --paper: #fff; --faint: #d6dae2; --placed: #d5e5fb; --placed-line: #3b74c4;
  --left: #eceef2; --left-line: #8a93a3; --refused: #ffd9d6; --refused-line: #c21807; --note: #f4c05a; }
@media (prefers-color-scheme: dark) { :root, :host { --ink: #e4e8f0; --paper: #14181f; --faint: #323a47; --placed: #1d3a63;
  --placed-line: #7fb0f5; --left: #262c36; --left-line: #7d8797; --refused: #5c1a14; --refused-line: #ff8a7d; --note: #8a6a1f; } }
* { box-sizing: border-box; }
body { margin: 0 0 9rem; }
body, :host { font: 15px/1.5 system-ui, sans-serif; color: var(--ink); background: var(--paper); }
header, section > h2, section > p, section > ol, section > ul, footer { margin: 1rem 1.5rem; }
h1 { font-size: 1.3rem; } h2 { font-size: 1.1rem; }
.illegal { color: var(--refused-line); }
.scroll { display: flex; overflow-x: auto; border-block: 1px solid var(--faint); }
.names { position: sticky; left: 0; z-index: 1; background: var(--paper); border-right: 1px solid var(--faint); }
svg { display: block; flex: none; font: 12px ui-monospace, monospace; }
svg text { fill: var(--ink); pointer-events: none; }
.name { text-anchor: end; }
.row { stroke: var(--faint); }
.box rect { fill: var(--left); stroke: var(--left-line); }
.box.placed rect { fill: var(--placed); stroke: var(--placed-line); }
.box.refused rect { fill: var(--refused); stroke: var(--refused-line); stroke-width: 3; }
.box.open rect { stroke-dasharray: 5 4; }
.box:hover rect, .box:focus rect, .box.pinned rect { stroke-width: 3; }
.box:focus { outline: none; }
.order { pointer-events: none; }
.order polyline { fill: none; stroke: var(--placed-line); stroke-width: 2; opacity: .7; }
.order circle { fill: var(--placed-line); }
.order .broken { stroke: var(--refused-line); stroke-width: 2; stroke-dasharray: 4 3; }
.band { fill: var(--note); opacity: .18; } .tag { fill: var(--note); }
#details { position: fixed; z-index: 2; inset: auto 0 0 0; min-height: 5rem; max-height: 9rem; overflow: auto; padding: .7rem 1.5rem; white-space: pre-wrap;
  font: 13px/1.45 ui-monospace, monospace; border-top: 2px solid var(--faint); background: var(--paper); }
code { font: 13px ui-monospace, monospace; }
`;
