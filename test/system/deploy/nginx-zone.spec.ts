import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

it("nginx's shared zone has the eight pages that nginx requires, even if a page has 64 kB", () => {
  const [, count, unit] = /^\s*zone triptych (\d+)([km]);/m.exec(readFileSync('deploy/nginx.conf', 'utf8'))!;
  expect(Number(count) * (unit === 'm' ? 1_024 : 1)).toBeGreaterThanOrEqual(8 * 64);
});
