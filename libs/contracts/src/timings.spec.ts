import { readFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { assert } from './errors.js';

const SCRIPT = stripTypeScriptTypes(readFileSync(new URL('timings.ts', import.meta.url), 'utf8')).replaceAll(
  /^import .*|^export /gm,
  '',
);

it.each([
  ['commitMs', 1_300, 'reach a quorum in time'],
  ['SILENT_MIN_MS', 240, 'give up in time'],
  ['LONGEST_WRITE_MS', 5_000, 'a report must expire'],
  ['LONGEST_WRITE_MS', 20_000, 'a sweep must follow'],
  ['CLOCK_SKEW_MAX_MS', 180_000, 'every tolerated date'],
  ['CASSANDRA_RETRY_SHARE', 1, 'outlive the tombstone'],
  ['ERASURE_RECORDS_SHARED_FOR_MS', 14_500, 'must still be open'],
  ['LIMITS_VALID_MS', 30_000, 'able to evict'],
  ['MIGRATION_SILENT_MS', 9_000, 'stopped writing'],
  ['LEASE_VALID_MS', 15_000, 'a holder must stop'],
  ['LEASE_EXPIRY_MS', 18_000, 'a dead process must be taken in time'],
])('no process starts with %s at %d', (name, value, relation) => {
  const changed = SCRIPT.replace(new RegExp(`\\b(${name}(?: =|:)) [^;,]+`), `$1 ${value}`);
  expect(() => runInNewContext(changed, { assert })).toThrow(relation);
});
