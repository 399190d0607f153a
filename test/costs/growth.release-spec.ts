/**
 * Background traffic per node and second as a cluster grows from 6 to 288 nodes, with one add per second and node. To print a
 * table: `TRIPTYCH_PRINT=1 npx vitest run --mode long test/costs/growth`.
 */
import { beforeAll, describe, expect, it } from 'vitest';
import { BACKGROUND, GrowingCluster, MOST_MESSAGES, type Mechanism } from './growing-cluster.js';
import type { Passed } from './traffic.js';

const NODES = [6, 12, 24, 48, 72, 288] as const;
const SECONDS = 30;
const MECHANISMS = Object.keys(BACKGROUND) as Mechanism[];

const found = new Map<number, Readonly<Record<Mechanism | 'add', Passed>>>();
const bytesOf = (of: Mechanism | 'add', nodes: number): number => found.get(nodes)![of].bytes;
const messagesOf = (of: Mechanism | 'add', nodes: number): number => found.get(nodes)![of].messages;

beforeAll(() => {
  for (const nodes of NODES) {
    const cluster = new GrowingCluster(nodes);
    found.set(nodes, { ...cluster.background(SECONDS), add: cluster.perOperation('add', 100) });
  }
  if (process.env['TRIPTYCH_PRINT']) console.log(tableText());
});

describe('from 6 nodes to 288', () => {
  it('gossip and anti-entropy per node stay constant, except for one bit per member in a digest', () => {
    for (const nodes of NODES) {
      expect(messagesOf('gossip', nodes)).toBeLessThanOrEqual(1.1 * messagesOf('gossip', 6));
      expect(bytesOf('gossip', nodes)).toBeLessThanOrEqual(
        1.1 * bytesOf('gossip', 6) + messagesOf('gossip', nodes) * (nodes / 8),
      );
      expect(messagesOf('anti-entropy', nodes)).toBeLessThanOrEqual(1.25 * messagesOf('anti-entropy', 6));
      expect(bytesOf('anti-entropy', nodes)).toBeLessThanOrEqual(1.25 * bytesOf('anti-entropy', 6));
    }
  });

  it('an add costs the same as with 6', () => {
    for (const nodes of NODES) {
      expect(messagesOf('add', nodes)).toBeLessThanOrEqual(1.1 * messagesOf('add', 6));
      expect(bytesOf('add', nodes)).toBeLessThanOrEqual(1.1 * bytesOf('add', 6));
    }
  });

  it('heartbeats and witnesses are at most six requests per second each, of under 70 and 90 bytes per message', () => {
    for (const nodes of NODES) {
      for (const [mechanism, mostBytes] of [
        ['heartbeats', 70],
        ['witnesses', 90],
      ] as const) {
        expect(messagesOf(mechanism, nodes)).toBeLessThanOrEqual(1.1 * MOST_MESSAGES[mechanism]);
        expect(bytesOf(mechanism, nodes) / messagesOf(mechanism, nodes)).toBeLessThan(mostBytes);
      }
    }
  });
});

function tableText(): string {
  const columns = ['add', ...MECHANISMS] as const;
  const line = (cells: readonly (string | number)[]): string => `| ${cells.join(' | ')} |`;
  const cell = (messages: number, bytes: number): string => `${messages.toFixed(1)} / ${bytes.toFixed(0)}`;
  const rows = NODES.map((nodes) =>
    line([nodes, ...columns.map((column) => cell(messagesOf(column, nodes), bytesOf(column, nodes)))]),
  );
  return ['messages / bytes', line(['nodes', ...columns]), `|${'---|'.repeat(columns.length + 1)}`, ...rows].join('\n');
}
