import { pack } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import { HANDSHAKE_MAX_FRAME_BYTES, FRAME_HEADER_BYTES, OLDEST_WIRE_VERSION } from './frame.js';
import { commonVersion, decodeGreeting, encodeGreeting, greetingOf, refusalOf, type Greeting } from './handshake.js';

const ours: Greeting = {
  ...greetingOf({ clusterId: 'c', name: 'n', role: 'store', schemaHash: 's' }, 1000),
  minVersion: 2,
  maxVersion: 4,
};

describe('the handshake', () => {
  it('carries versions, cluster, name, role, schemas and frame size, and the release and tables if they are given', () => {
    expect(decodeGreeting(encodeGreeting(ours))).toEqual(ours);
    const more = { ...ours, release: '1.4.0', tables: { favorites: 'f1', ratings: 'r1' } };
    expect(decodeGreeting(encodeGreeting(more))).toEqual(more);
  });

  it('rejects a peer with another restore point, but not one without any', () => {
    const [early, late] = ['10:00', '11:00'].map((restorePoint) => decodeGreeting(encodeGreeting({ ...ours, restorePoint })));
    expect(refusalOf(early!, late!)?.details).toEqual({ reason: 'restore-point', ours: '10:00', theirs: '11:00' });
    expect([refusalOf(early!, early!), refusalOf(early!, ours), refusalOf(ours, late!)]).toEqual([
      undefined,
      undefined,
      undefined,
    ]);
  });

  it('always fits into the frame that a stranger may send: a long release is cut, and too many tables are left out', () => {
    const name = 'n'.repeat(128);
    const identity = {
      clusterId: name,
      name,
      role: 'gateway',
      restorePoint: `cluster ${name} at 2026-01-01T00:00:00.000Z`,
      schemaHash: 's'.repeat(32),
      release: '\u20ac'.repeat(5_000),
    };
    const tablesOf = (count: number) => Object.fromEntries(Array.from({ length: count }, (_, i) => [`table-${i}`, '0f1e2d3c']));
    const sizes = [10, 100, 130, 1_000].map((count) => {
      const greeting = greetingOf({ ...identity, tables: tablesOf(count) }, 4 * 1024 * 1024);
      expect(decodeGreeting(encodeGreeting(greeting))).toEqual(greeting);
      expect(encodeGreeting(greeting).length + FRAME_HEADER_BYTES).toBeLessThanOrEqual(HANDSHAKE_MAX_FRAME_BYTES);
      return Object.keys(greeting.tables ?? {}).length;
    });
    expect(sizes).toEqual([10, 100, 130, 0]);
  });

  it.each([
    [3, 4, 3],
    [4, 4, 4],
    [4, 9, 4],
    [3, 3, 3],
  ])('with up to version %i at one end and %i at the other, speaks %i', (one, other, spoken) => {
    const [a, b] = [
      { ...ours, maxVersion: one },
      { ...ours, maxVersion: other },
    ];
    expect([commonVersion(a, b), commonVersion(b, a)]).toEqual([spoken, spoken]);
  });

  it.each([
    [1, 1, false],
    [1, 2, true],
    [3, 3, true],
    [4, 9, true],
    [5, 9, false],
    [1, 9, true],
  ])('of versions %i to %i against ours, 2 to 4: %s', (minVersion, maxVersion, accepted) => {
    const theirs = { ...ours, minVersion, maxVersion };
    expect(refusalOf(ours, theirs) === undefined).toBe(accepted);
    expect(refusalOf(theirs, ours) === undefined).toBe(accepted);
    if (!accepted)
      expect(refusalOf(ours, theirs)).toMatchObject({
        code: 'WIRE_HANDSHAKE_REFUSED',
        details: { reason: 'version', ours: '2-4', theirs: `${minVersion}-${maxVersion}` },
      });
  });

  it.each([
    ['store', '0.1.0-8aafa1c', false],
    ['store', '0.3.0-dev-5f1c09a', false],
    ['store', '0.4.0-pre-797764c', false],
    ['region', '0.3.0-89ff074', false],
    ['store', '0.4.0-cde5210', true],
    ['store', '0.4.0-dev-5f1c09a', true],
    ['store', '0.5.0-pre-5bb93e4', true],
    ['store', '0.10.0-5f1c09a', true],
    ['store', '1.0.0-5f1c09a', true],
    // A program that calls `startNode` may report its own version, or none.
    ['store', '0.1.0', true],
    ['store', undefined, true],
    ['gateway', '0.3.0-89ff074', true],
  ])('with a %s of release %s: %s', (role, release, isAccepted) => {
    const current = { ...ours, minVersion: OLDEST_WIRE_VERSION, role, ...(release && { release }) };
    expect(refusalOf(current, current)).toBeUndefined();
    const refused = refusalOf(ours, decodeGreeting(encodeGreeting({ ...current, minVersion: ours.minVersion })));
    if (isAccepted) return expect(refused).toBeUndefined();
    expect(refused).toMatchObject({ code: 'WIRE_HANDSHAKE_REFUSED', details: { reason: 'version', theirs: release } });
    expect(refused!.message).toContain(`${release}. Upgrade every process to 0.4.0 first`);
  });

  it('compares the cluster first: versions and schemas of another cluster mean nothing', () => {
    expect(refusalOf(ours, { ...ours, clusterId: 'd', schemaHash: 't', maxVersion: 1 })).toMatchObject({
      details: { reason: 'cluster', ours: 'c', theirs: 'd' },
    });
    expect(refusalOf(ours, { ...ours, schemaHash: 't' })).toMatchObject({
      details: { reason: 'schema', ours: 's', theirs: 't' },
    });
    expect(refusalOf(ours, { ...ours, name: 'other', role: 'gateway' })).toBeUndefined();
  });

  it('compares tables one by one if both ends send them: each may have more, but a table that both have must be the same', () => {
    const old = { ...ours, tables: { lists: 'l1', ratings: 'r1' } };
    const more = { ...ours, schemaHash: 't', release: 'new', tables: { ratings: 'r1', notes: 'n1', lists: 'l1' } };
    expect([refusalOf(old, more), refusalOf(more, old)]).toEqual([undefined, undefined]);
    const changed = { ...more, tables: { ...more.tables, ratings: 'r2' } };
    expect(refusalOf(old, changed)).toMatchObject({
      code: 'WIRE_HANDSHAKE_REFUSED',
      message: expect.stringContaining('table ratings') as string,
      details: { reason: 'schema', table: 'ratings', ours: 'r1', theirs: 'r2' },
    });
    const oddlyNamed = { ...ours, tables: { constructor: 'c1', toString: 's1' } };
    expect([refusalOf(old, oddlyNamed), refusalOf(oddlyNamed, old)]).toEqual([undefined, undefined]);
  });

  it('compares the hash over all tables if either end sends no tables', () => {
    const withTables = { ...ours, tables: { lists: 'l1' } };
    expect([refusalOf(ours, withTables), refusalOf(withTables, ours)]).toEqual([undefined, undefined]);
    const other = { ...withTables, schemaHash: 't' };
    for (const refused of [refusalOf(ours, other), refusalOf(other, ours)])
      expect(refused).toMatchObject({ details: { reason: 'schema' } });
  });

  it('ignores unknown keys of a newer peer, and rejects anybody who does not speak the protocol', () => {
    const bytes = encodeGreeting(ours);
    for (const body of [
      '',
      'GET / HTTP/1.1\r\n',
      'TRIP',
      'TRIP\0\x01\0\x01',
      'TRIP\0\x01\0\x01\x93\x01\x02\x03',
      'TRIP\0\x01\0\x01\xc0',
    ]) {
      expect(() => decodeGreeting(Buffer.from(body, 'latin1')), body).toThrow(
        expect.objectContaining({ code: 'WIRE_PROTOCOL' }) as Error,
      );
    }
    expect(() => decodeGreeting(bytes.subarray(0, bytes.length - 1))).toThrow(
      expect.objectContaining({ code: 'WIRE_PROTOCOL' }) as Error,
    );
    const { minVersion: _min, maxVersion: _max, ...known } = ours;
    for (const malformed of [{ release: 7 }, { tables: 'all' }, { tables: ['lists'] }, { tables: { lists: 7 } }]) {
      const body = Buffer.concat([bytes.subarray(0, 8), pack({ ...known, ...malformed })]);
      expect(() => decodeGreeting(body), JSON.stringify(malformed)).toThrow(
        expect.objectContaining({ code: 'WIRE_PROTOCOL' }) as Error,
      );
    }
    const withMore = Buffer.concat([bytes.subarray(0, 8), pack({ region: 'eu', ...known, compression: ['none'] })]);
    expect(decodeGreeting(withMore)).toEqual(ours);
  });
});
