/** Flat geometric drawings in the style of 1960s film posters. Each fills a 200 x 190 box. */
import type { Palette } from './palettes.js';

/** An SVG element. */
export type Shape = readonly [name: 'circle' | 'rect' | 'path', attributes: Readonly<Record<string, string | number>>];
export type Motif =
  | 'sun'
  | 'moon'
  | 'rings'
  | 'rays'
  | 'peaks'
  | 'lovers'
  | 'bars'
  | 'teeth'
  | 'tiles'
  | 'dots'
  | 'halves'
  | 'steps'
  | 'waves'
  | 'doorway'
  | 'chevrons';
type Draw = () => number;

const WIDTH = 200;
const HEIGHT = 190;

const circle = (cx: number, cy: number, r: number, fill: string): Shape => [
  'circle',
  { cx: round(cx), cy: round(cy), r: round(r), fill },
];
const rect = (x: number, y: number, width: number, height: number, fill: string): Shape => [
  'rect',
  { x: round(x), y: round(y), width: round(width), height: round(height), fill },
];
const path = (d: string, fill: string): Shape => ['path', { d, fill }];
const polygon = (fill: string, ...points: readonly (readonly [number, number])[]): Shape =>
  path(`M${points.map(([x, y]) => `${round(x)} ${round(y)}`).join('L')}Z`, fill);
const round = (value: number): number => Math.round(value * 10) / 10;
const times = <T>(count: number, make: (index: number) => T): T[] => Array.from({ length: count }, (_, index) => make(index));
const between = (draw: Draw, low: number, high: number): number => low + draw() * (high - low);
const oneOf = <T>(draw: Draw, items: readonly T[]): T => items[Math.floor(draw() * items.length)]!;

export const MOTIFS: Readonly<Record<Motif, (draw: Draw, palette: Palette) => Shape[]>> = {
  /** A low sun over bands of land. */
  sun(draw, { shapes: [a, b, c] }) {
    const horizon = between(draw, 105, 140);
    const bands = 3 + Math.floor(draw() * 3);
    return [
      circle(between(draw, 60, 140), horizon - between(draw, 0, 30), between(draw, 42, 66), a),
      rect(0, horizon, WIDTH, HEIGHT, b),
      ...times(bands, (index) => rect(0, horizon + 10 + index * 15, WIDTH, 3 + index * 1.8, c)),
    ];
  },
  moon(draw, { ground, shapes: [a, b] }) {
    const [x, y, r] = [between(draw, 80, 130), between(draw, 70, 95), between(draw, 44, 60)];
    const side = oneOf(draw, [-1, 1]);
    return [
      circle(x, y, r, a),
      circle(x + side * r * 0.42, y - r * 0.2, r * 0.86, ground),
      rect(0, 158, WIDTH, 5, b),
      rect(0, 170, WIDTH, 2, b),
    ];
  },
  rings(draw, { ground, shapes: [a, b] }) {
    const [x, y] = [between(draw, 40, 160), between(draw, 70, 130)];
    const step = between(draw, 13, 19);
    const count = 7;
    return times(count, (index) => {
      const r = (count - index) * step;
      return circle(x + index * 1.5, y, r, index === count - 1 ? b : index % 2 === 0 ? a : ground);
    });
  },
  rays(draw, { shapes: [a, b, c] }) {
    const [x, y] = [between(draw, 20, 180), oneOf(draw, [190, 150])];
    const count = 9 + Math.floor(draw() * 4);
    const at = (angle: number): readonly [number, number] => [x + 320 * Math.cos(angle), y - 320 * Math.sin(angle)];
    const width = Math.PI / count;
    return [
      ...times(count, (index) => polygon(index % 3 === 1 ? b : a, [x, y], at(index * width), at((index + 0.5) * width))),
      circle(x, y, between(draw, 22, 36), c),
    ];
  },
  peaks(draw, { shapes: [a, b, c] }) {
    const top = between(draw, 30, 60);
    const x = between(draw, 60, 140);
    return [
      circle(x > 100 ? 45 : 155, between(draw, 35, 60), between(draw, 16, 26), c),
      polygon(a, [x - 130, HEIGHT], [x, top], [x + 130, HEIGHT]),
      polygon(b, [x, top], [x + 130, HEIGHT], [x + 12, HEIGHT]),
      polygon(c, [x - 160, HEIGHT], [x - 78, top + 70], [x - 4, HEIGHT]),
    ];
  },
  /** Two overlapping circles. */
  lovers(draw, { shapes: [a, b, c] }) {
    const r = between(draw, 46, 58);
    const apart = r * between(draw, 0.5, 0.68);
    const [x, y] = [100, between(draw, 85, 105)];
    const half = Math.sqrt(r * r - apart * apart);
    const [top, bottom] = [`${x} ${round(y - half)}`, `${x} ${round(y + half)}`];
    const arc = `A${round(r)} ${round(r)} 0 0 1`;
    return [circle(x - apart, y, r, a), circle(x + apart, y, r, b), path(`M${top}${arc} ${bottom}${arc} ${top}Z`, c)];
  },
  bars(draw, { shapes }) {
    const count = 7 + Math.floor(draw() * 4);
    const width = WIDTH / count;
    const phase = draw() * 6;
    return times(count, (index) => {
      const height = 45 + 55 * (1 + Math.sin(phase + index * 1.1)) + draw() * 25;
      return rect(index * width + width * 0.14, HEIGHT - height, width * 0.72, height, shapes[index % 3]!);
    });
  },
  teeth(draw, { shapes: [a, b, c] }) {
    const count = 5 + Math.floor(draw() * 3);
    const width = WIDTH / count;
    const [upper, lower] = [between(draw, 50, 70), between(draw, 45, 65)];
    return [
      ...times(count, (index) =>
        polygon(a, [index * width, 0], [(index + 1) * width, 0], [(index + 0.5) * width, upper + (index % 2) * 14]),
      ),
      ...times(count + 1, (index) =>
        polygon(
          b,
          [(index - 0.5) * width, HEIGHT],
          [(index + 0.5) * width, HEIGHT],
          [index * width, HEIGHT - lower - (index % 2) * 12],
        ),
      ),
      circle(between(draw, 70, 130), 100, 9, c),
    ];
  },
  /** A grid of randomly rotated quarter circles. */
  tiles(draw, { shapes }) {
    const size = 50;
    return times(16, (index) => {
      const [x, y] = [(index % 4) * size, Math.floor(index / 4) * size - 10];
      const fill = shapes[Math.floor(draw() * 3)]!;
      const corner = Math.floor(draw() * 5);
      if (corner === 4) return circle(x + size / 2, y + size / 2, size / 2 - 6, fill);
      const [right, low] = [corner % 2, corner > 1 ? 1 : 0];
      const [cx, cy] = [x + right * size, y + low * size];
      const sweep = right === low ? 1 : 0;
      return path(
        `M${cx} ${cy}L${x + (1 - right) * size} ${cy}A${size} ${size} 0 0 ${sweep} ${cx} ${y + (1 - low) * size}Z`,
        fill,
      );
    });
  },
  dots(draw, { shapes: [a, b, c] }) {
    const [columns, rows] = [5, 5];
    const chosen = Math.floor(draw() * columns * rows);
    const small = between(draw, 9, 14);
    return times(columns * rows, (index) => {
      const [x, y] = [20 + (index % columns) * 40, 18 + Math.floor(index / columns) * 39];
      return index === chosen
        ? circle(x, y, 32, b)
        : circle(x, y, small, (index % columns) + Math.floor(index / columns) === 4 ? c : a);
    }).sort((one, other) => Number(one[1]['r']) - Number(other[1]['r']));
  },
  /** Two offset half circles. */
  halves(draw, { shapes: [a, b, c] }) {
    const r = between(draw, 52, 68);
    const slip = oneOf(draw, [-1, 1]) * between(draw, 18, 34);
    const y = between(draw, 88, 102);
    const half = (x: number, sweep: number): string =>
      `M${round(x - r)} ${round(y)}A${round(r)} ${round(r)} 0 0 ${sweep} ${round(x + r)} ${round(y)}Z`;
    return [path(half(100 + slip, 1), a), path(half(100 - slip, 0), b), circle(100 - slip, y + r * 0.45, r * 0.2, c)];
  },
  steps(draw, { shapes: [a, b, c] }) {
    const count = 5 + Math.floor(draw() * 3);
    const [width, height] = [WIDTH / count, 150 / count];
    const rises = draw() < 0.5;
    const at = (index: number): number => (rises ? index : count - 1 - index) * width;
    return [
      ...times(count, (index) => rect(at(index), HEIGHT - (index + 1) * height, width + 0.5, HEIGHT, index % 2 === 0 ? a : b)),
      circle(at(count - 2) + width / 2, 190 - (count - 1) * height - 12, 12, c),
    ];
  },
  waves(draw, { shapes }) {
    const [length, height] = [oneOf(draw, [50, 100]), between(draw, 10, 22)];
    const top = between(draw, 40, 60);
    return times(5, (index) => {
      const [x, y] = [-(index % 2) * (length / 2) - length, round(top + index * 32)];
      const swings = times(
        Math.ceil((WIDTH + 3 * length) / length),
        () => `q${length / 4} ${round(-height)} ${length / 2} 0t${length / 2} 0`,
      ).join('');
      return path(`M${x} ${y}${swings}V${HEIGHT + 40}H${x}Z`, shapes[index % 3]!);
    });
  },
  /** Light falling through an open door. */
  doorway(draw, { shapes: [a, b, c] }) {
    const x = between(draw, 70, 110);
    const width = between(draw, 26, 40);
    const lean = oneOf(draw, [-1, 1]) * between(draw, 30, 70);
    return [
      polygon(b, [x, 112], [x + width, 112], [x + width + lean + 50, HEIGHT], [x + lean - 40, HEIGHT]),
      rect(x, 14, width, 98, a),
      circle(x + width / 2, 62, 6.5, c),
      polygon(c, [x + width / 2 - 5, 112], [x + width / 2 + 5, 112], [x + width / 2 + 7, 74], [x + width / 2 - 7, 74]),
    ];
  },
  chevrons(draw, { shapes }) {
    const [x, rise] = [between(draw, 70, 130), between(draw, 40, 80)];
    const thick = between(draw, 16, 24);
    return times(5, (index) => {
      const y = index * thick * 1.7 - 10;
      return polygon(
        shapes[index % 3]!,
        [0, y + rise],
        [x, y],
        [WIDTH, y + rise],
        [WIDTH, y + rise + thick],
        [x, y + thick],
        [0, y + rise + thick],
      );
    });
  },
};
