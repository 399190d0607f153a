import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { LOCK_FILE } from './directory-lock.js';
import { cacheOf } from './page-cache.js';

/** Returns a table on ext4, in a system whose /proc and /sys have only these files. `$DEVICE` stands for the table's device. */
function tableWith(systemFiles: Readonly<Record<string, string>>): string {
  const root = fs.mkdtempSync(path.join(tmpdir(), 'triptych-page-cache-'));
  onTestFinished(() => {
    vi.restoreAllMocks();
    fs.rmSync(root, { recursive: true });
  });
  const { dev } = fs.statSync(root);
  const device = `${(dev >> 8) & 0xfff}:${(dev & 0xff) | ((dev >>> 12) & 0xfff00)}`;
  for (const [name, text] of Object.entries({ ...systemFiles, table: '', [LOCK_FILE]: '' })) {
    fs.mkdirSync(path.dirname(path.join(root, name)), { recursive: true });
    fs.writeFileSync(path.join(root, name), text.replace('$DEVICE', device));
  }
  vi.spyOn(fs, 'statfsSync').mockReturnValue({ type: 0xef53 } as never);
  for (const method of ['readFileSync', 'readlinkSync', 'readdirSync', 'statSync', 'existsSync'] as const) {
    const real = fs[method] as (...args: unknown[]) => never;
    vi.spyOn(fs, method).mockImplementation((name: unknown, ...rest: unknown[]) =>
      real(/^\/(?:proc|sys)\//.test(String(name)) ? root + String(name) : name, ...rest),
    );
  }
  return path.join(root, 'table');
}

const SYSTEM = {
  '/proc/thread-self/io': 'read_bytes: 0\n',
  '/proc/sys/kernel/random/boot_id': 'boot\n',
  '/sys/fs/ext4/features/fast_commit': '',
  '/sys/fs/ext4/dm-0/errors_count': '',
  '/sys/fs/ext4/sdb1/errors_count': '',
  '/sys/class/block/dm-0/dev': '4095:77\n',
};

it('identifies the mount without /sys/dev/block, which Podman hides', () => {
  const table = tableWith({ ...SYSTEM, '/sys/class/block/sdb1/dev': '$DEVICE\n' });
  expect(cacheOf(table)).toMatchObject({ boot: 'boot', mount: `sdb1-${fs.statSync('/sys/fs/ext4/sdb1').ino}` });
});

it("never takes another device's mount for the table's", () => {
  expect(cacheOf(tableWith(SYSTEM))).toBeNull();
});
