/** Draws plots as HTML with inline SVG, coloured by CSS classes. No plotting library: the report is a single file that works offline. */

export interface Line {
  readonly name: string;
  /** Index of the colour, 0 to 5. */
  readonly colour: number;
  readonly points: readonly (readonly [x: number, y: number | null])[];
}

export interface Band {
  readonly name: string;
  readonly from: number;
  readonly to: number;
}

export interface Plot {
  readonly title: string;
  readonly unit: string;
  readonly from: number;
  readonly to: number;
  readonly lines: readonly Line[];
  readonly bands: readonly Band[];
  readonly isLogarithmic?: boolean;
}

/** The SVG stretches to the page width. Line widths do not scale and labels are HTML, so the plot stays legible on a phone. */
const WIDTH = 1000;
const HEIGHT = 200;

export function plotOf({ title, unit, from, to, lines, bands, isLogarithmic = false }: Plot): string {
  const values = lines.flatMap(({ points }) => points.flatMap(([, y]) => (y === null ? [] : [y])));
  const scale = scaleOf(values, isLogarithmic);
  const share = (time: number): number => (time - from) / (to - from || 1);
  const x = (time: number): number => share(time) * WIDTH;
  const y = (value: number): number => HEIGHT * (1 - scale.share(value));
  const drawing = [
    ...bands.map(
      ({ from: start, to: end }) =>
        `<rect class="band" x="${px(x(start))}" y="0" width="${px(Math.max(1, x(end) - x(start)))}" height="${HEIGHT}"/>`,
    ),
    ...scale.ticks.map((tick) => `<path class="grid" d="M0 ${px(y(tick))}H${WIDTH}"/>`),
    ...lines.map(
      ({ name, colour, points }) =>
        `<path class="line c${colour}" d="${pathOf(points, x, y)}"><title>${escaped(name)}</title></path>`,
    ),
  ];
  const labels = [
    ...scale.ticks.map((tick) => `<span class="value" style="top:${percent(1 - scale.share(tick))}">${short(tick)}</span>`),
    ...ticksOfTime(from, to).map((tick) => `<span class="time" style="left:${percent(share(tick))}">${tick} s</span>`),
    ...labelledBands(bands).map(
      ({ name, from: start }) => `<span class="what" style="left:${percent(share(start))}">${escaped(name)}</span>`,
    ),
  ];
  const key = lines.map(({ name, colour }) => `<li class="c${colour}">${escaped(name)}</li>`);
  return [
    `<figure class="plot"><figcaption><b>${escaped(title)}</b>, ${escaped(unit)}</figcaption><ul class="key">${key.join('')}</ul><div class="area">`,
    `<svg viewBox="0 0 ${WIDTH} ${HEIGHT}" preserveAspectRatio="none" role="img" aria-label="${escaped(title)}">${drawing.join('')}</svg>${labels.join('')}</div></figure>`,
  ].join('');
}

const percent = (share: number): string => `${px(100 * share)}%`;

/** A recurring fault is labelled only once. */
const labelledBands = (bands: readonly Band[]): readonly Band[] =>
  bands.filter(({ name }, index) => bands.findIndex((band) => band.name === name) === index);

interface Scale {
  readonly ticks: readonly number[];
  /** Returns the position of a value as a fraction of the axis. */
  share(value: number): number;
}

function scaleOf(values: readonly number[], isLogarithmic: boolean): Scale {
  const most = values.reduce((a, b) => Math.max(a, b), 1);
  if (!isLogarithmic) {
    const step = niceStep(most / 4);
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
    ticks: Array.from({ length: high - low + 1 }, (_, index) => 10 ** (low + index)),
    share: (value) => Math.max(0, (Math.log10(Math.max(value, 10 ** low)) - low) / (high - low)),
  };
}

/** Rounds up to 1, 2 or 5 times a power of ten. */
function niceStep(least: number): number {
  const power = 10 ** Math.floor(Math.log10(least));
  return [1, 2, 5, 10].map((factor) => factor * power).find((step) => step >= least)!;
}

function ticksOfTime(from: number, to: number): number[] {
  const step = niceStep((to - from) / 12);
  const first = Math.ceil(from / step) * step;
  return Array.from(
    { length: Math.floor((to - first) / step) + 1 },
    (_, index) => Math.round((first + index * step) * 100) / 100,
  );
}

function pathOf(points: Line['points'], x: (time: number) => number, y: (value: number) => number): string {
  let isPenDown = false;
  let path = '';
  for (const [time, value] of points) {
    if (value === null) isPenDown = false;
    else {
      path += `${isPenDown ? 'L' : 'M'}${px(x(time))} ${px(y(value))}`;
      isPenDown = true;
    }
  }
  return path;
}

const px = (value: number): string => String(Math.round(value * 10) / 10);
const short = (value: number): string => (value >= 10_000 ? `${value / 1_000}k` : String(Math.round(value * 100) / 100));

export const escaped = (text: string): string => text.replace(/[&<>"']/g, (letter) => `&#${letter.charCodeAt(0)};`);
