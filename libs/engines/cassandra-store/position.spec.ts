import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { SeededRandom } from '@app/time';
import type { Place } from './partitions.js';
import { comparePlaces, firstPosition, lastPosition, positionFor, writerMark } from './position.js';

const NOW = 1_700_000_000_000_000;
const mark = writerMark(new SeededRandom(3));

describe('positions', () => {
  it('at the ends follow the stamps', () => {
    const positions = [
      firstPosition(NOW + 1, mark),
      firstPosition(NOW, mark),
      lastPosition(NOW, mark),
      lastPosition(NOW + 1, mark),
    ];
    expect(positions.toSorted()).toEqual(positions);
    expect(new Set(positions).size).toBe(4);
  });

  it('keep any series of placements in order', async () => {
    await fc.assert(
      fc.property(fc.array(fc.tuple(fc.nat(), fc.constantFrom('before', 'after'))), (steps) => {
        const list: Place[] = [{ item: '0', position: lastPosition(NOW, mark) }];
        steps.forEach(([near, side], step) => {
          const at = near % list.length;
          const neighbour = list[at]!.item;
          const placement = side === 'before' ? { before: neighbour } : { after: neighbour };
          const item = String(step + 1);
          const position = positionFor(item, placement, list, NOW + step + 1, mark);
          list.splice(side === 'before' ? at : at + 1, 0, { item, position });
          expect(list.toSorted(comparePlaces)).toEqual(list);
        });
      }),
    );
  });

  it('fail with an error that names the neighbour if there is no room', () => {
    const list: Place[] = ['a', 'b'].map((item) => ({ item, position: lastPosition(NOW, mark) }));
    expect(() => positionFor('c', { before: 'b' }, list, NOW + 1, mark)).toThrow(
      expect.objectContaining({ code: 'POSITION_EXHAUSTED', details: { neighbour: 'b' } }),
    );
  });
});
