import { lastValueFrom, of } from 'rxjs';
import { expect, it } from 'vitest';
import { serviceContext } from '@app/contracts';
import { SimClock } from '@app/time';
import { cassandraOwnerIndex } from './owner-index.js';
import type { Holder } from './partitions.js';

const EMMA = { table: 'user-sets', list: 'wishes', item: 'emma' };
const CONTEXT = serviceContext('test', 1_000);

function indexOver(all: readonly Holder[], levels = new Set<string>()) {
  return cassandraOwnerIndex(
    {
      readHolders({ from, limit }, { consistency }) {
        levels.add(consistency);
        const left = all.filter(({ token }) => token >= from);
        return of({ holders: left.slice(0, limit), hasMore: left.length > limit });
      },
    },
    new SimClock(),
  );
}

it.each([1n, 7n, 1_000n])('pages at a quorum past other lists, when %i rows share each token', async (sharing) => {
  const all = Array.from({ length: 600 }, (_, at) => ({
    token: BigInt(at) / sharing,
    row: `user-${1_000 + at}:${at < 250 || at % 3 === 0 ? 'read' : 'wishes'}`,
  }));
  const levels = new Set<string>();
  const index = indexOver(all, levels);
  const found: string[] = [];
  let after: string | undefined;
  do {
    const page = await lastValueFrom(index.candidates({ ...EMMA, limit: 30, after }, CONTEXT));
    found.push(...page.rows);
    after = page.next;
  } while (after !== undefined);
  expect(found).toEqual(all.map(({ row }) => row).filter((row) => row.endsWith('wishes')));
  expect([...levels]).toEqual(['LOCAL_QUORUM']);
});

it('estimates a popular item from a sample of the tokens', async () => {
  const all = Array.from({ length: 8_000 }, (_, at) => ({
    token: (2n ** 64n * BigInt(at)) / 8_000n - 2n ** 63n,
    row: `user-${at}:${at % 2 === 0 ? 'read' : 'wishes'}`,
  }));
  const estimate = await lastValueFrom(indexOver(all).estimate(EMMA, CONTEXT));
  expect(estimate).toEqual({ count: 1_000, coverage: expect.closeTo(0.25) });
});
