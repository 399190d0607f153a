/** A generated project under Yarn, whose default, Plug'n'Play, creates no node_modules folder. */
import { once } from 'node:events';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { installPackage } from '../../support/installed-package.js';

it("runs with Yarn, and names Plug'n'Play as the reason why a local cluster cannot start", async () => {
  const installed = await installPackage();
  onTestFinished(() => installed.remove());
  await installed.run('npm', 'install', '--no-audit', '--no-fund', '@yarnpkg/cli-dist@4');
  await installed.run('node_modules/.bin/triptych', 'new', 'app', 'shop');
  const shop = installed.inside('shop');
  // This file separates the project from the one around it.
  shop.write('yarn.lock', '');
  const yarn = [
    `YARN_NPM_REGISTRY_SERVER=${(await shop.run('npm', 'config', 'get', 'registry')).trim()}`,
    `YARN_GLOBAL_FOLDER=${path.join(installed.project, 'yarn')}`,
    'YARN_ENABLE_IMMUTABLE_INSTALLS=false',
    'YARN_ENABLE_TELEMETRY=0',
    path.join(installed.project, 'node_modules/.bin/yarn'),
  ];

  await shop.run('env', ...yarn, 'install');
  const dev = shop.start({ TRIPTYCH_WARM_UP: 'off' }, 'env', ...yarn, 'dev', '--port', '0');
  const closed = once(dev, 'close');
  let output = '';
  dev.stdout!.on('data', (chunk) => (output += String(chunk)));
  try {
    await expect.poll(() => dev.exitCode ?? output, { timeout: 180_000 }).toMatch(/^ready$/m);
  } finally {
    if (dev.exitCode === null) process.kill(-dev.pid!, 'SIGTERM');
    await closed;
  }

  await shop.run('env', 'YARN_NODE_LINKER=pnp', ...yarn, 'install');
  await shop.run('rm', '-r', '.triptych');
  for (const command of ['dev', 'start'])
    await expect(shop.run('env', 'YARN_NODE_LINKER=pnp', ...yarn, 'triptych', command, '--port', '0')).rejects.toThrow(
      'nodeLinker node-modules',
    );
});
