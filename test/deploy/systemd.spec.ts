/** The units and settings in deploy/systemd. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseEnv } from 'node:util';
import { backupConfiguration, gatewayConfiguration, storeConfiguration } from '@app/environment';
import { checkLayout } from '@app/store';
import { describe, expect, it } from 'vitest';
import { lacks } from '../support/capability.js';

const FOLDER = 'deploy/systemd';
const settingsIn = (file: string) => parseEnv(readFileSync(path.join(FOLDER, file), 'utf8')) as Record<string, string>;
const analyze = (...files: string[]) => spawnSync('systemd-analyze', ['verify', '--man=no', ...files], { encoding: 'utf8' });

describe('deploy/systemd', () => {
  it('has settings with which a store node and a gateway start, in a cluster that survives the loss of a zone', () => {
    const { members, replicationFactor, survive } = storeConfiguration(settingsIn('store.env'));
    expect(checkLayout(members, replicationFactor, survive)).toEqual({ ok: true });
    expect(survive).toBe('zone');
    expect(gatewayConfiguration(settingsIn('gateway.env')).members).toEqual(members);
  });

  it('has settings for backups of that cluster', () => {
    const { clusterId, seeds } = storeConfiguration(settingsIn('store.env'));
    expect(backupConfiguration(settingsIn('backup.env'))).toMatchObject({
      clusterId,
      seeds,
      keyFile: expect.any(String) as unknown,
      secretFile: expect.any(String) as unknown,
    });
    const [, variable] = /--to \$\{(\w+)\}/.exec(readFileSync(path.join(FOLDER, 'triptych-backup.service'), 'utf8')) ?? [];
    expect(settingsIn('backup.env')).toHaveProperty(variable!);
  });

  it('has units that keep what they fetch at their first start in the directory that systemd makes for them', () => {
    const services = readdirSync(FOLDER).filter((name) => name.endsWith('.service'));
    expect(services).toHaveLength(3);
    for (const name of services) {
      const lines = readFileSync(path.join(FOLDER, name), 'utf8').split('\n');
      const wanted = [
        'CacheDirectory=triptych',
        'Environment=TRIPTYCH_CACHE=/var/cache/triptych',
        'Environment=npm_config_cache=/var/cache/triptych/npm',
      ];
      expect(lines, name).toEqual(expect.arrayContaining(wanted));
    }
  });

  it.skipIf(lacks('systemd', analyze('--version').error === undefined ? null : 'there is no systemd-analyze'))(
    'has units that systemd accepts',
    () => {
      const scratch = mkdtempSync(path.join(tmpdir(), 'triptych-units-'));
      try {
        const units = readdirSync(FOLDER).filter((name) => /\.(service|timer)$/.test(name));
        const files = units.map((name) => {
          const file = path.join(scratch, name);
          // Triptych and its user are not installed here.
          writeFileSync(
            file,
            readFileSync(path.join(FOLDER, name), 'utf8')
              .replace(/^ExecStart=\S+/m, 'ExecStart=/bin/true')
              .replace(/^User=.*/m, 'User=root'),
          );
          return file;
        });
        expect(files).toHaveLength(4);
        const { status, stderr } = analyze(...files);
        expect({ status, said: stderr.split('\n').filter((line) => line.includes('triptych-')) }).toEqual({
          status: 0,
          said: [],
        });
      } finally {
        rmSync(scratch, { recursive: true });
      }
    },
  );
});
