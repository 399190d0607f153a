import { readFileSync } from 'node:fs';
import { Ketama, pointOf } from './ketama.js';

/** The output of `KetamaNodeLocator` in spymemcached 2.12.3: for each key, the index of its node, as a base-36 digit. */
const RECORDED = JSON.parse(readFileSync(new URL('testing/spymemcached-owners.json', import.meta.url), 'utf8')) as {
  labels: string[];
  owners: string;
}[];
const KEYS = Array.from({ length: 2_000 }, (_, at) => `${at % 2 === 0 ? 'film' : 'fïlm-映画'}:${at}`);
const ringOf = (labels: readonly string[]) => new Ketama(new Map(labels.map((label, at) => [label, at])));

it.each(RECORDED)('places keys like spymemcached on $labels.length nodes', ({ labels, owners }) => {
  const ring = ringOf(labels);
  // The last keys fall exactly on a point of a node.
  const keys = [...KEYS, ...labels.map((label) => `${label}-0`)];
  expect(keys.map((key) => ring.ownerOf(pointOf(key)).toString(36)).join('')).toBe(owners);
});

it.each([1, 3, 9])('adding a node to %i others moves about its share of the keys, all to that node', (count) => {
  const labels = Array.from({ length: count + 1 }, (_, at) => `192.0.2.${at}:11211`);
  const [before, after] = [ringOf(labels.slice(0, -1)), ringOf(labels)];
  const moved = KEYS.map(pointOf).filter((point) => before.ownerOf(point) !== after.ownerOf(point));
  expect(new Set(moved.map((point) => after.ownerOf(point)))).toEqual(new Set([count]));
  expect(Math.abs((moved.length / KEYS.length) * (count + 1) - 1)).toBeLessThan(0.2);
});
