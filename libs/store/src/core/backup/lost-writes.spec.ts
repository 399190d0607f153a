import { expect, it } from 'vitest';
import { CausalContext } from '../causality/causal-context.js';
import type { ActorId, Dot } from '../causality/dot.js';
import { encodeSeen, NOTHING_SEEN } from '../causality/seen-row.js';
import { knowledgeOfIntact } from '../row/causal-map.js';
import { encodeDelta, type LiveDelta } from '../row/delta.js';
import { LostWrites } from './lost-writes.js';

const dot = (counter: number): Dot => ({ actor: 'a'.repeat(16) as ActorId, counter });
const base = { item: 'rice', hlc: 1, supersedes: [] };
const creation = (counter: number): LiveDelta => ({
  ...base,
  dot: dot(counter),
  version: {
    facet: 'cell',
    position: 'T',
    value: new Uint8Array(0),
    creation: { fields: [{ name: 'a', json: '1' }], follows: [] },
  },
});
const removalOf = (...counters: number[]): Uint8Array =>
  encodeDelta({ ...base, dot: dot(9), supersedes: counters.map(dot), version: null });

it('[F32] restores a lost creation only while the cell that it was merged with is live', () => {
  const backup = [creation(1), creation(2)];
  // The cluster has lost write 2. Write 3 is an update, a set or a removal.
  const seen = encodeSeen({ ...NOTHING_SEEN, context: CausalContext.of([dot(1), dot(3)]) });
  const lost = new LostWrites(knowledgeOfIntact(backup), () => backup, seen);
  expect(lost.ofPresent('rice', removalOf(1, 3)).writes).toEqual([encodeDelta(creation(2))]);
  expect(lost.ofPresent('rice', removalOf(3)).writes).toEqual([]);
  expect(lost.ofAbsent('rice')).toMatchObject({ writes: [], isDoubtful: true });
});
