/** `triptych invite --application`, which creates and revokes the credentials of an application. */
import { type ClusterConnection, rightsText, secretsWarning } from '@app/cluster-admin';
import type { CreatedCredential } from '@app/cluster-agent';
import { commandTo, type Output, UsageError } from '@app/terminal';

export interface ApplicationFlags {
  readonly read?: readonly string[] | undefined;
  readonly write?: readonly string[] | undefined;
  readonly privacy?: true | undefined;
  readonly keepSessions?: true | undefined;
  readonly revoke?: string | undefined;
}

const timeoutMs = 15_000;

/** Parses a flag that can be repeated. */
export const listNames = (text: string, before: readonly string[] = []): string[] => [
  ...before,
  ...text.split(/[\s,]+/).filter(Boolean),
];

export async function inviteApplication(
  cluster: ClusterConnection,
  name: string,
  { revoke, ...body }: ApplicationFlags,
  output: Output,
): Promise<void> {
  if (name === '' || revoke === '') throw new UsageError(`--${name === '' ? 'application' : 'revoke'} is "": expected a value`);
  if (cluster.origin.kind === 'local')
    throw new UsageError(`a local cluster has no credentials for applications: run yours with ${commandTo('dev')}`);
  const path = `applications/${encodeURIComponent(name)}/credentials`;
  if (revoke !== undefined) {
    const call = { method: 'DELETE', path: `${path}/${encodeURIComponent(revoke)}`, timeoutMs } as const;
    const { revoked } = await cluster.call<{ readonly revoked: readonly string[] }>(call);
    return revoked.forEach((id) => output.print(`The credential ${id} of ${name} is revoked.`));
  }
  const created = await cluster.call<CreatedCredential>({ method: 'POST', path, body, timeoutMs });
  output.warn(`With the credential ${created.id}, ${name} ${rightsText(created)}. It is valid until you revoke it.`);
  output.warn('Give it to each replica in TRIPTYCH_CREDENTIAL, or in a file that TRIPTYCH_CREDENTIAL_FILE names.');
  if (created.holdsSecrets) output.warn(secretsWarning(name));
  for (const id of created.earlier)
    output.warn(`Once no replica uses the earlier credential, run: triptych invite --application ${name} --revoke ${id}`);
  output.print(created.credential);
}
