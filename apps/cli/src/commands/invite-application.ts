/** `triptych invite --application`, which creates and revokes the credentials of an application. */
import { ADMIN_API, callTo, type CredentialRequest } from '@app/admin-api';
import { type ClusterConnection, rightsText, secretsWarning } from '@app/cluster-admin';
import { commandTo, type Output, UsageError } from '@app/terminal';

export interface ApplicationFlags extends CredentialRequest {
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
  if (revoke !== undefined) {
    const call = callTo(ADMIN_API.revokeCredential, { parameters: { name, id: revoke }, timeoutMs });
    const { revoked } = await cluster.call(call);
    return revoked.forEach((id) => output.print(`The credential ${id} of ${name} is revoked.`));
  }
  const created = await cluster.call(callTo(ADMIN_API.createCredential, { parameters: { name }, body, timeoutMs }));
  output.warn(`With the credential ${created.id}, ${name} ${rightsText(created)}. It is valid until you revoke it.`);
  output.warn('Give it to each replica in TRIPTYCH_CREDENTIAL, or in a file that TRIPTYCH_CREDENTIAL_FILE names.');
  if (created.holdsSecrets) output.warn(secretsWarning(name));
  for (const id of created.earlier)
    output.warn(`Once no replica uses the earlier credential, run: triptych invite --application ${name} --revoke ${id}`);
  output.print(created.credential);
}
