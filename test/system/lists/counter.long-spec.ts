/** Twenty clients add 1 to the same quantity by read and conditional write, through three real hosts. */
import { setTimeout as delay } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { LOOPBACK } from '../../support/hosts/launcher.js';
import { LoopbackHosts, POLL } from '../../support/hosts/loopback-hosts.js';

const CLIENT_COUNT = 20;
const WRITES_PER_PHASE = 60;
const TIMEOUT_MS = 3_000;
/** The pause of a client whose host does not respond. */
const PAUSE_MS = 50;

it('a counter loses no increment, while one zone is killed and another is later frozen', { timeout: 600_000 }, async () => {
  const hosts = new LoopbackHosts();
  onTestFinished(() => hosts.remove());
  const [, killed, frozen] = await hosts.create();
  const counts = { acknowledged: 0, unknown: 0, false: 0 };
  /** Two writes with the same condition write the same quantity, so no unknown outcome can hide a lost increment. */
  const written = new Set<number>();
  const send = (host: number, init: RequestInit = {}): Promise<Response> =>
    fetch(`http://${LOOPBACK}:${hosts.portOf(host)}/v1/users/ann/bookmarks/heat-1995`, {
      ...init,
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
  const read = async (host: number): Promise<{ quantity: number; tag: string | null }> => {
    const response = await send(host, { headers: { consistency: 'quorum' } });
    const { secondsWatched: quantity = 0 } = (await response.json()) as { secondsWatched?: number };
    if (!response.ok && response.status !== 404) throw new Error(`the read has status ${response.status}`);
    return { quantity, tag: response.ok ? response.headers.get('etag') : null };
  };
  const increment = async (host: number): Promise<void> => {
    const before = await read(host).catch(() => delay(PAUSE_MS));
    if (!before) return;
    const headers = {
      'content-type': 'application/json',
      ...(before.tag ? { 'if-match': before.tag } : { 'if-none-match': '*' }),
    };
    const body = JSON.stringify({ secondsWatched: before.quantity + 1 });
    const status = await send(host, { method: 'PUT', headers, body }).then(
      async (response) => (await response.text(), response.status),
      () => null,
    );
    counts[status === 200 ? 'acknowledged' : status === 412 ? 'false' : 'unknown']++;
    if (status === 200) written.add(before.quantity + 1);
  };
  /** Runs the clients until enough further writes are acknowledged. The fault begins while they run. */
  const phase = async (fault: () => unknown = () => {}): Promise<void> => {
    const start = counts.acknowledged;
    const clients = Array.from({ length: CLIENT_COUNT }, async (_, client) => {
      while (counts.acknowledged < start + WRITES_PER_PHASE) await increment(client % 3);
    });
    await expect.poll(() => counts.acknowledged, { ...POLL, interval: 1 }).toBeGreaterThan(start + 5);
    fault();
    await Promise.all(clients);
  };

  await phase();
  expect(counts.false).toBeGreaterThan(0);

  await phase(() => killed!.child.kill('SIGKILL'));
  await killed!.ended;
  hosts.serve('b');
  await hosts.operate('status --wait 3m');
  await phase(() => frozen!.child.kill('SIGSTOP'));
  frozen!.child.kill('SIGCONT');
  await phase();

  expect(await hosts.operate('status --wait 3m')).not.toContain('upgrade --finish');
  expect(written.size).toBe(counts.acknowledged);
  const { quantity } = await vi.waitFor(() => read(2), POLL);
  expect(quantity).toBeGreaterThanOrEqual(Math.max(...written));
  expect(quantity).toBeLessThanOrEqual(counts.acknowledged + counts.unknown);
});
