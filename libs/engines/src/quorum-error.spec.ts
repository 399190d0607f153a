import { nodeId, zoneId } from '@app/contracts';
import { describe, expect, it } from 'vitest';
import { quorumError, type ReachedNode } from './quorum-error.js';

/** Nodes by name (`a1` is the first in zone a), all up except for the connections given. */
const nodes = (names: string, connections: Readonly<Record<string, string>> = {}): ReachedNode[] =>
  names.split(' ').map((name) => ({ node: nodeId(name), zone: zoneId(name[0]!), connection: connections[name] ?? 'up' }));
const SIX = 'a1 a2 b1 b2 c1 c2';

describe('quorumError for three copies', () => {
  it('is null after losing a zone, or a node in each zone', () => {
    expect(quorumError(nodes(SIX), 3)).toBeNull();
    expect(quorumError(nodes(SIX, { b1: 'down', b2: 'connecting' }), 3)).toBeNull();
    expect(quorumError(nodes(SIX, { a1: 'down', b1: 'down', c1: 'down' }), 3)).toBeNull();
  });

  it('is null if nodes were not used yet', () => {
    expect(quorumError(nodes('a1 b1 c1', { a1: 'idle', b1: 'idle', c1: 'idle' }), 3)).toBeNull();
  });

  it('reports the loss of a second zone, also while its nodes reconnect', () => {
    const lost = { a1: 'down', a2: 'connecting', b1: 'down', b2: 'down' };
    expect(quorumError(nodes(SIX, lost), 3)).toMatchObject({
      code: 'STORE_QUORUM_UNAVAILABLE',
      details: { needed: 2, alive: 1 },
    });
  });

  it('counts nodes if there are fewer zones than copies', () => {
    expect(quorumError(nodes('a1 a2 a3', { a1: 'down' }), 3)).toBeNull();
    expect(quorumError(nodes('a1 a2 a3', { a1: 'down', a2: 'down' }), 3)).toMatchObject({ details: { needed: 2, alive: 1 } });
  });
});
