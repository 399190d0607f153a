import { describe, expect, it } from 'vitest';
import { javaArguments, type LocalNode, nodeYaml } from './node-settings.js';

const nodeOf = (index: number, more: Partial<LocalNode> = {}): LocalNode => ({
  index,
  nodeCount: 3,
  rack: 'zone-a',
  directory: '/data',
  cqlPort: 9042,
  storagePort: 7000,
  heapMb: 256,
  isLean: true,
  ...more,
});

describe('a local node of Cassandra', () => {
  it('has tokens of its own, and together they divide the ring evenly', () => {
    const tokens = [0, 1, 2].flatMap((index) =>
      (JSON.parse(nodeYaml(nodeOf(index))) as { initial_token: string }).initial_token.split(',').map(BigInt),
    );
    const sorted = tokens.toSorted((a, b) => (a < b ? -1 : 1));
    expect(new Set(sorted.slice(1).map((token, at) => token - sorted[at]!))).toEqual(new Set([2n ** 64n / 48n]));
    expect(sorted[0]).toBe(-(2n ** 63n));
  });

  it('listens on its own loopback address, knows all others, and takes further settings', () => {
    const settings = JSON.parse(nodeYaml(nodeOf(1, { settings: { commitlog_sync: 'batch' } }))) as Record<string, unknown>;
    expect(settings).toMatchObject({ listen_address: '127.0.0.2', rpc_address: '127.0.0.2', commitlog_sync: 'batch' });
    expect(JSON.stringify(settings['seed_provider'])).toContain('127.0.0.1:7000,127.0.0.2:7000,127.0.0.3:7000');
  });

  it('reports its use to nobody', () => {
    expect(javaArguments(nodeOf(0), '/jars')).toEqual(
      expect.arrayContaining(['-Dchronicle.announcer.disable=true', '-Dchronicle.analytics.disable=true']),
    );
  });
});
