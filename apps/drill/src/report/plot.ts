/** Draws plots as HTML with inline SVG, coloured by CSS classes. No plotting library: the report is a single file that works offline. */

/** A value that holds for a period. It is drawn as a step, because a slope would suggest values that were never measured. */
export interface Step {
  readonly from: number;
  readonly to: number;
  /** Null leaves a gap. */
  readonly value: number | null;
  /** What the reader sees when pointing at the step. */
  readonly text: string;
}

export interface Line {
  readonly name: string;
  readonly steps: readonly Step[];
}

export interface Band {
  readonly kind: 'warm-up' | 'fault' | 'recovery' | 'stall';
  readonly name: string;
  readonly from: number;
  readonly to: number;
}

/** Time runs from 0 to `to`, in seconds. */
export interface Plot {
  readonly title: string;
  readonly unit: string;
  readonly to: number;
  readonly lines: readonly Line[];
  readonly bands: readonly Band[];
  readonly isLogarithmic?: boolean;
}

/** The SVG stretches to the page width. Line widths do not scale and labels are HTML, so the plot stays legible on a phone. */
const WIDTH = 1000;
const HEIGHT = 200;
const COLOURS = 6;
const FAULTS_NAMED = 3;

export function plotOf({ title, unit, to, lines, bands, isLogarithmic = false }: Plot): string {
  const values = lines.flatMap(({ steps }) => steps.flatMap(({ value }) => value ?? []));
  const scale = scaleOf(values, isLogarithmic);
  const share = (time: number): number => Math.min(1, time / to);
  const y = (value: number): number => HEIGHT * (1 - scale.share(value));
  const periods = bands.map(
    ({ kind, from, to: end }) =>
      `<div class="band ${kind}" style="left:${percent(share(from))};width:${percent(share(end) - share(from))}"></div>`,
  );
  const drawing = [
    ...scale.ticks.map((tick) => `<path class="grid" d="M0 ${px(y(tick))}H${WIDTH}"/>`),
    // The first line is drawn last, so that no other line hides it.
    ...lines
      .map(({ steps }, index) => `<path class="line ${cssOf(index)}" d="${pathOf(steps, (time) => WIDTH * share(time), y)}"/>`)
      .reverse(),
  ];
  const labels = [
    ...scale.ticks.map((tick) => `<span class="value" style="top:${percent(1 - scale.share(tick))}">${short(tick)}</span>`),
    ...ticksOfTime(to).map(
      (tick, index) => `<span class="time${index % 2 === 0 ? '' : ' odd'}" style="left:${percent(share(tick))}">${tick} s</span>`,
    ),
  ];
  const forScript = {
    to,
    lines: lines.map(({ name, steps }, index) => ({
      name,
      css: cssOf(index),
      steps: steps.map((step) => [step.from, Number(step.to.toFixed(2)), step.text]),
    })),
    bands: bands.map((band) => [band.from, band.to, band.name]),
  };
  const data = JSON.stringify(forScript).replace(/[&<>']/g, escaped);
  return [
    `<figure class="plot"><figcaption><b>${escaped(title)}</b>, ${escaped(unit)}</figcaption>`,
    `<div class="area" tabindex="0" role="group" aria-label="${escaped(title)}; press the arrow keys for values" data-plot='${data}'>`,
    `${periods.join('')}<div class="cursor"></div>`,
    `<svg viewBox="0 0 ${WIDTH} ${HEIGHT}" preserveAspectRatio="none" aria-hidden="true">${drawing.join('')}</svg>`,
    `${labels.join('')}<div class="tip" role="status"></div></div></figure>`,
  ].join('');
}

/** Names each line, and each kind of band once. */
export function legendOf(lines: readonly Line[], bands: readonly Band[]): string {
  const ofLines = lines.map(({ name }, index) => `<li><i class="${cssOf(index)}">${escaped(name)}</i></li>`);
  const ofBands = [...Map.groupBy(bands, ({ kind }) => kind)].map(([kind, ofKind]) => {
    const names = [...new Set(ofKind.map(({ name }) => name))];
    return `<li><span class="swatch ${kind}"></span>${escaped(names.length > FAULTS_NAMED ? 'faults' : names.join('; '))}</li>`;
  });
  return `<div class="key"><ul>${ofLines.join('')}</ul><ul>${ofBands.join('')}</ul></div>`;
}

/** Lines are dashed once the colours repeat. */
const cssOf = (index: number): string => `c${index % COLOURS}${index < COLOURS ? '' : ' dashed'}`;
const percent = (share: number): string => `${Number((100 * share).toFixed(2))}%`;

interface Scale {
  readonly ticks: readonly number[];
  /** Returns the position of a value as a fraction of the axis. */
  share(value: number): number;
}

function scaleOf(values: readonly number[], isLogarithmic: boolean): Scale {
  const most = values.reduce((a, b) => Math.max(a, b), 1);
  if (!isLogarithmic) {
    const step = niceStep(most / 5);
    const top = Math.ceil(most / step) * step;
    return {
      ticks: Array.from({ length: Math.round(top / step) + 1 }, (_, index) => index * step),
      share: (value) => value / top,
    };
  }
  const low = Math.floor(
    Math.log10(
      Math.max(
        0.1,
        values.reduce((a, b) => Math.min(a, b), most),
      ),
    ),
  );
  const high = Math.max(low + 1, Math.ceil(Math.log10(most)));
  return {
    ticks: Array.from({ length: high - low + 1 }, (_, index) => 10 ** (low + index)).flatMap((power, index) =>
      high - low > 2 || low + index === high ? [power] : [power, 2 * power, 5 * power],
    ),
    share: (value) => Math.max(0, (Math.log10(Math.max(value, 10 ** low)) - low) / (high - low)),
  };
}

/** Rounds up to 1, 2 or 5 times a power of ten. */
function niceStep(least: number): number {
  const power = 10 ** Math.floor(Math.log10(least));
  return [1, 2, 5, 10].map((factor) => factor * power).find((step) => step >= least)!;
}

function ticksOfTime(to: number): number[] {
  const step = niceStep(to / 12);
  return Array.from({ length: Math.floor(to / step) + 1 }, (_, index) => Math.round(index * step * 100) / 100);
}

function pathOf(steps: readonly Step[], x: (time: number) => number, y: (value: number) => number): string {
  let path = '';
  let drawnUntil = -Infinity;
  for (const { from, to, value } of steps) {
    if (value === null) continue;
    path += `${from - drawnUntil < 1e-6 ? 'V' : `M${px(x(from))} `}${px(y(value))}H${px(x(to))}`;
    drawnUntil = to;
  }
  return path;
}

const px = (value: number): string => String(Math.round(value * 10) / 10);
const short = (value: number): string => (value >= 10_000 ? `${value / 1_000}k` : String(Math.round(value * 100) / 100));

export const escaped = (text: string): string => text.replace(/[&<>"']/g, (letter) => `&#${letter.charCodeAt(0)};`);
