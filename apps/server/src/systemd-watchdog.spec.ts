import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { feedWatchdog } from './systemd-watchdog.js';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setInterval'] }));
afterEach(() => void vi.useRealTimers());

it('turns the watchdog on, and feeds it four times per timeout, also after SIGHUP', async () => {
  const PATH = mkdtempSync(path.join(tmpdir(), 'triptych-watchdog-'));
  onTestFinished(() => rmSync(PATH, { recursive: true }));
  const NOTIFY_SOCKET = path.join(PATH, 'messages');
  writeFileSync(path.join(PATH, 'systemd-notify'), '#!/bin/sh\nkill -s HUP $PPID\necho "$1" >> "$NOTIFY_SOCKET"\n', {
    mode: 0o755,
  });
  feedWatchdog({ PATH, NOTIFY_SOCKET, SYSTEMD_EXEC_PID: String(process.ppid) });
  vi.advanceTimersByTime(60_000);
  vi.useRealTimers();
  await expect
    .poll(() => readFileSync(NOTIFY_SOCKET, 'utf8'), { timeout: 20_000 })
    .toBe(`WATCHDOG_USEC=60000000\n${'WATCHDOG=1\n'.repeat(4)}`);
});

it.each([
  { SYSTEMD_EXEC_PID: String(process.pid) },
  { NOTIFY_SOCKET: '/run/notify' },
  { NOTIFY_SOCKET: '/run/notify', SYSTEMD_EXEC_PID: '-1' },
])('does nothing outside its own service', (environment) => {
  feedWatchdog(environment);
  expect(vi.getTimerCount()).toBe(0);
});
