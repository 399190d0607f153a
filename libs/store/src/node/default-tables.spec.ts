import { readFileSync } from 'node:fs';
import { STORED_TABLES } from '@app/contracts';
import { schemaHash, TABLES } from '@app/store';
import { expect, it } from 'vitest';

const golden = JSON.parse(
  readFileSync(new URL('../../../../test/compatibility/golden/store/rows.json', import.meta.url), 'utf8'),
) as Record<string, string>;

it('without arguments, TABLES and schemaHash() still mean the films product, with the hash that its processes have always sent', () => {
  expect(TABLES).toEqual(STORED_TABLES);
  expect(schemaHash()).toBe(golden['hash of the schemas']);
  expect(schemaHash(STORED_TABLES.toReversed())).toBe(schemaHash());
  expect(schemaHash([{ name: 'notes', siblings: 'latest', maxItemsPerRow: 100 }])).not.toBe(schemaHash());
});
