/**
 * `nest start` runs this script in place of `node` (see `exec` in nest-cli.json). The script runs the application on the pinned
 * Node. Unset variables get defaults that make the two applications form a cluster of one store node and one gateway.
 */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { builtGroups } from './build-stamp.mjs';
import { ensureBuilt } from './build.mjs';
import { reportSetupErrors } from './setup-error.mjs';
import { environment, pinnedNode, root } from './setup.mjs';

const DIRECTORY = path.join(root, '.triptych-nest');
const HOST = '127.0.0.1';
const ENV_FILE = '--env-file=';

/** Returns the path of a file with a random secret. Creates the file unless it exists. */
function secretFile(name) {
  const file = path.join(DIRECTORY, name);
  mkdirSync(DIRECTORY, { recursive: true });
  try {
    writeFileSync(file, `${randomBytes(32).toString('hex')}\n`, { flag: 'wx', mode: 0o600 });
  } catch (error) {
    if (error.code !== 'EEXIST') throw error;
  }
  return file;
}

function defaultsOf(isStore) {
  const port = process.env.TRIPTYCH_PORT_WIRE ?? '3502';
  const member = { node: 'a1', zone: 'zone-a', region: 'local', host: HOST, port: Number(port), weight: 1 };
  return {
    TRIPTYCH_CLUSTER_ID: 'nest',
    TRIPTYCH_REGION: member.region,
    TRIPTYCH_ZONE: member.zone,
    TRIPTYCH_MEMBERS: JSON.stringify([member]),
    TRIPTYCH_SEEDS: `${HOST}:${port}`,
    TRIPTYCH_REPLICATION_FACTOR: '1',
    TRIPTYCH_SECRET_FILE: secretFile('secret'),
    TRIPTYCH_ADMIN_TOKEN_FILE: secretFile('admin.token'),
    TRIPTYCH_WARM_UP: 'off',
    ...(isStore
      ? {
          TRIPTYCH_NODE_ID: member.node,
          TRIPTYCH_PORT_WIRE: port,
          TRIPTYCH_PORT_ADMIN: '3503',
          TRIPTYCH_DATA_DIR: path.join(DIRECTORY, 'data'),
        }
      : { TRIPTYCH_NODE_ID: 'gateway-a', TRIPTYCH_PORT_HTTP: '3500', TRIPTYCH_PORT_ADMIN: '3501' }),
  };
}

await reportSetupErrors(async () => {
  // Nest has built only the application. The files that it loads, such as the pages of /docs, come from a full build.
  if (!builtGroups().includes('cluster')) await ensureBuilt(['cluster']);
  const args = process.argv.slice(2);
  // Load these files now, because Node would not let their variables override the defaults in the child's environment.
  for (const arg of args.toReversed()) if (arg.startsWith(ENV_FILE)) process.loadEnvFile(arg.slice(ENV_FILE.length));
  const isStore = args.some((arg) => arg.endsWith('favorites-service/main'));
  const env = { ...defaultsOf(isStore), ...process.env, ...environment };
  const child = spawn(pinnedNode, args, { env, stdio: ['inherit', 'inherit', 'inherit', 'ipc'] });
  // Disconnecting stops the application. The signal is not forwarded, because the application often receives it too, and a second
  // signal would kill it.
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => child.connected && child.disconnect());
  child.on('exit', (code) => process.exit(code ?? 1));
});
