import { expect, it } from 'vitest';
import type { CqlSession } from './cql-session.js';
import { readRemovalsKeptMs } from './prepare-keyspace.js';

it('removals are kept as long as in the table that forgets them first', async () => {
  const session: Pick<CqlSession, 'execute'> = {
    execute: async ({ parameters }) => {
      expect(parameters).toEqual(['films']);
      return {
        rows: [{ gc_grace_seconds: 864_000 }, { gc_grace_seconds: 3_600 }],
        hasMore: false,
        coordinator: null,
        isHedged: false,
      };
    },
  };
  expect(await readRemovalsKeptMs(session, 'films')).toBe(3_600_000);
});
