import { expect, it } from 'vitest';
import { type Announced, announcementOf } from './announcement.js';

const gateway = { name: 'gateway-a', role: 'gateway', zone: 'zone-a', host: '127.0.0.1', port: 3001, adminPort: 3016, pid: 7 };
const linesOf = (access: Pick<Announced, 'hasAuth' | 'hasIdentityProvider'>): string[] =>
  announcementOf({
    processes: [gateway] as unknown as Announced['processes'],
    dataDirectory: '/data',
    tvUrl: null,
    consoleUrl: null,
    ...access,
  }).filter((line) => /TOKEN/.test(line));

it('the commands to try use a token exactly if the gateways want one, and say where it comes from', () => {
  expect(linesOf({ hasAuth: false, hasIdentityProvider: false })).toEqual([]);
  const [own, ...commands] = linesOf({ hasAuth: true, hasIdentityProvider: false });
  expect(own).toBe('  TOKEN=$(npx triptych token ann --data /data)');
  expect(commands).toHaveLength(3);
  expect(linesOf({ hasAuth: false, hasIdentityProvider: true })).toEqual([
    '  TOKEN=...   a token from your identity provider for the user ann',
    ...commands,
  ]);
});

it("suggests no built-in route for a team's gateway", () => {
  const cluster = { processes: [gateway], dataDirectory: '/data', tvUrl: null, consoleUrl: null } as unknown as Announced;
  expect(announcementOf(cluster).join()).toContain('/favorites');
  expect(announcementOf(cluster, true).join()).not.toContain('/favorites');
});
