import { Argument, Command } from '@commander-js/extra-typings';
import {
  backupKeyProblem,
  certificateIssuer,
  type ClusterConnection,
  linesAfterRotation,
  openDeparture,
  replaceAuthority,
  retireTokenSecrets,
  rotateTokenSecret,
} from '@app/cluster-admin';
import { CommandError, UsageError } from '@app/terminal';
import { confirm, yesOption } from '../confirm.js';
import type { Context } from '../context.js';
import { connect, withClusterOptions } from '../options.js';

/** Resolves to null, or to the reason why the rotation does not apply to this cluster. */
type Rotation = (cluster: ClusterConnection, context: Context) => Promise<string | null>;

const NO_CA = 'the cluster has no CA, because TLS between processes is off';

const ROTATIONS = {
  'token-secret': (cluster, { output }) => rotateTokenSecret(cluster, output).then(() => null),
  ca: rotateCa,
  credential: (cluster, { output }) => cluster.rotateCredential(output),
} satisfies Record<string, Rotation>;
type Key = keyof typeof ROTATIONS;

export const rotate = (context: Context) =>
  withClusterOptions(new Command('rotate'))
    .summary('replace the token secret, your credential or the CA')
    .description(
      'Replaces keys in a running cluster, without restarts or failed requests. `token-secret` signs session tokens and cursors, `credential` is your access to the admin API, and `ca` signs the certificates for TLS between processes. An interrupted rotation is harmless and can be repeated. After `operators revoke`, the command names the secrets that it cannot replace.',
    )
    .addArgument(new Argument('<key>', 'the key to replace').choices(['token-secret', 'credential', 'ca', 'all'] as const))
    .option('--retire', 'with token-secret: stop accepting the old secrets, instead of creating a new secret')
    .option('--keep-backup-key', 'replace the token secret although the backup key dates from before the revocation of an admin')
    .addOption(yesOption())
    .action(async (key, options) => {
      if (options.retire && key !== 'token-secret') throw new UsageError('--retire applies only to token-secret');
      if (options.retire)
        await confirm(context, options, 'invalidates all tokens and cursors that the old secrets signed', 'always');
      const cluster = await connect(options, context);
      const departure = key === 'all' || key === 'token-secret' ? await openDeparture(cluster) : undefined;
      if (options.retire) await retireTokenSecrets(cluster, context.output);
      else {
        const problem = departure && !options.keepBackupKey ? backupKeyProblem(cluster, departure) : null;
        await rotateKeys(
          key,
          { ...ROTATIONS, ...(problem !== null && { 'token-secret': async () => problem }) },
          cluster,
          context,
        );
      }
      for (const line of departure ? linesAfterRotation(cluster, departure) : []) context.output.print(line);
    });

async function rotateKeys(
  key: Key | 'all',
  rotations: Record<Key, Rotation>,
  cluster: ClusterConnection,
  context: Context,
): Promise<void> {
  for (const rotation of key === 'all' ? Object.values(rotations) : [rotations[key]]) {
    const reason = await rotation(cluster, context);
    if (reason === null) continue;
    if (key !== 'all') throw new CommandError(reason);
    context.output.print(`Skipped: ${reason}.`);
    // Every other reason leaves an old key in use.
    if (reason !== NO_CA) context.exitCode = 1;
  }
}

async function rotateCa(cluster: ClusterConnection, { output }: Context): Promise<string | null> {
  const issuer = await certificateIssuer(cluster);
  if (issuer === 'none') return NO_CA;
  if (issuer === 'user')
    return (
      'the certificates in TRIPTYCH_TLS_DIR come from your own CA. To replace it without restarts, add the new CA to ca.crt ' +
      'everywhere, then replace tls.crt and tls.key, and then remove the old CA (docs/operate/tls.md)'
    );
  await replaceAuthority(cluster, output);
  return null;
}
