import dns from 'node:dns';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { tcpNetwork } from './tcp-channel.js';

it('a process reconnects to the last address of a name while DNS fails or hangs, but not once the name is deleted', async () => {
  const server = createServer((socket) => socket.end());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const lookup = vi.spyOn(dns, 'lookup');
  for (const method of ['resolve4', 'resolve6'] as const)
    vi.spyOn(dns.promises.Resolver.prototype, method).mockRejectedValue({ code: 'ENOTFOUND' });
  onTestFinished(() => (vi.restoreAllMocks(), void server.close()));
  const connects = (code: string): Promise<boolean> => {
    lookup.mockImplementation(((_: string, __: unknown, done: (...result: unknown[]) => void) => {
      if (code === 'found') setImmediate(done, null, [{ address: '127.0.0.1', family: 4 }]);
      else if (code !== 'silent') setImmediate(done, Object.assign(new Error(code), { code }));
    }) as never);
    const address = { host: 'b.test', port: (server.address() as AddressInfo).port };
    return new Promise((resolve) =>
      tcpNetwork().connect(address, { opened: () => resolve(true), closed: () => resolve(false), received() {} }),
    );
  };
  const steps = [
    ['EAI_AGAIN', false],
    ['found', true],
    ['EAI_AGAIN', true],
    ['ENOTFOUND', false],
    ['EAI_AGAIN', false],
    ['found', true],
    ['silent', true],
  ] as const;
  for (const [code, expected] of steps) expect(await connects(code), code).toBe(expected);
  // Lookups that hang must not pile up in the thread pool.
  expect(await connects('silent')).toBe(true);
  expect(lookup).toHaveBeenCalledTimes(steps.length);
});
