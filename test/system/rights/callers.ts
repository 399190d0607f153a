/** Obtains the keys of each kind of caller in the way that the product provides, and makes calls with them that change nothing. */
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { firstValueFrom } from 'rxjs';
import type { CommandCertificate, CreatedInvitation } from '@app/admin-api';
import { type CertifiedKey, fingerprintOf, newCredential } from '@app/certificates';
import {
  AdminClient,
  enrollReplica,
  readCredential,
  readIdentity,
  readJoinToken,
  redeem,
  writeTlsDirectory,
} from '@app/cluster-agent';
import { serviceContext, type TriptychError } from '@app/contracts';
import { retried } from '@app/runtime';
import { encodeClientRequest, processIdentity } from '@app/store';
import { systemClock, systemRandom } from '@app/time';
import { tlsNetwork, WireClient } from '@app/wire';
import { type LoopbackHosts, POLL } from '../../support/hosts/loopback-hosts.js';

export interface TestCaller {
  readonly key: CertifiedKey;
  /** A connection for each role that the caller can claim. */
  readonly wires: readonly WireClient[];
}

const host = '127.0.0.1';

/** Returns the callers by the columns of the threat model's tables. */
export async function callersOf(hosts: LoopbackHosts, applicationCredential: string): Promise<Record<string, TestCaller>> {
  const at = (...names: string[]): string => path.join(hosts.directory, ...names);
  const post = <T>(key: CertifiedKey, route: string, body?: object): Promise<T> => {
    const client = new AdminClient(key);
    const target = { host, port: hosts.portOf(0) + 2, isTrusted: () => true };
    return client
      .call<T>(target, { method: 'POST', path: route, timeoutMs: 30_000, ...(body && { body }) })
      .finally(() => client.close());
  };
  const wiresOf = (directory: string, name: string, roles: readonly string[]): WireClient[] =>
    roles.map(
      (role) =>
        new WireClient({
          identity: processIdentity({ clusterId: 'films', name, role }),
          network: tlsNetwork({ mode: 'required', directory, clock: systemClock }),
          ...{ address: { host, port: hosts.portOf(0) + 1 }, clock: systemClock, random: systemRandom },
        }),
    );
  const processIn = (directory: string, ...roles: string[]): TestCaller => {
    const { name, credential } = readIdentity(at(directory))!;
    return { key: credential, wires: wiresOf(at(directory, 'tls'), name, roles) };
  };
  const store = processIn('b/cluster/store', 'store');
  const operator = async (role: string): Promise<CertifiedKey> => {
    const token = readJoinToken(
      (await post<CreatedInvitation>(store.key, 'invitations', { for: 'operator', name: role, role })).token,
    );
    const key = newCredential(Date.now());
    await redeem(token, key, { for: 'operator', invitation: token.id });
    return key;
  };
  const [admin, readOnly, region] = [await operator('admin'), await operator('read-only'), newCredential(Date.now())];
  const command = await post<CommandCertificate>(admin, 'certificates');
  const wiresWith = (key: CertifiedKey, name: string, ...roles: string[]): WireClient[] => {
    writeTlsDirectory(at(name), { ...key, trusted: command.trusted });
    return wiresOf(at(name), name, roles);
  };
  // The other region's address is a port of this test on which nothing listens.
  const stores = [{ name: 'a1', key: fingerprintOf(region.certificate), host, adminPort: hosts.portOf(7) }];
  await post(admin, 'regions/trust', { name: 'other', clusterId: 'other', stores });
  const { issued } = await post<{ issued: CertifiedKey }>(region, 'regions/keys', { digest: null, needsCertificate: true });
  await enrollReplica(readCredential(applicationCredential, 'the test'), at('replica'));
  return {
    Application: processIn('replica', 'gateway', 'store', 'backup', 'region'),
    Gateway: processIn('b/cluster/gateway', 'gateway'),
    'Store node': store,
    Admin: { key: admin, wires: wiresWith(command, command.name, 'gateway', 'backup') },
    'Read-only': { key: readOnly, wires: wiresWith(readOnly, 'read-only', 'gateway') },
    Backup: { key: command, wires: wiresWith(command, command.name, 'backup') },
    Region: { key: region, wires: wiresWith(issued, 'other', 'region') },
  };
}

/** Sends a call such as `POST members`. Its body is malformed, so a call that is allowed fails with 400 before it has an effect. */
export async function adminResponse(
  { key }: TestCaller,
  port: number,
  call: string,
  hasBody: boolean = !/^(GET|CONNECT)/.test(call),
): Promise<{ status: number; body: string }> {
  const [method, route = ''] = call.split(' ');
  const sent = request({
    ...{ host, port, method, cert: key.certificate, key: key.key, rejectUnauthorized: false, agent: false },
    path: method === 'CONNECT' ? `${host}:${port - 1}` : `/admin/${route.replaceAll(/\{\w+\}/g, 'x')}`,
    headers: hasBody ? { 'content-type': 'application/json', 'content-length': 1 } : {},
  }).end(hasBody ? '{' : undefined);
  const [response] = (await once(sent, method === 'CONNECT' ? 'connect' : 'response')) as [IncomingMessage];
  if (method === 'CONNECT') response.socket.destroy();
  return { status: response.statusCode!, body: method === 'CONNECT' ? '' : await text(response) };
}

const DENIALS = ['ACCESS_DENIED', 'WIRE_HANDSHAKE_REFUSED', 'ROUTE_UNKNOWN'];
/** These say nothing about rights. On a busy machine, for example, the store node drops a handshake that takes over a second. */
const isUndecided = (error: Error): boolean =>
  ['WIRE_UNREACHABLE', 'WIRE_CONNECTION_LOST', 'WIRE_DEADLINE'].includes((error as TriptychError).code);

/**
 * Returns whether the store node lets the message through to its handler, in any of the caller's roles. Rejects if the node
 * does not respond.
 */
export async function maySend({ wires }: TestCaller, pattern: string, message: object): Promise<boolean> {
  const send = (wire: WireClient): Promise<boolean> => {
    const context = serviceContext('test', systemClock.monotonicMs() + 30_000);
    return firstValueFrom(wire.call(pattern, encodeClientRequest(pattern, message), context)).then(
      () => true,
      (error: TriptychError) => (isUndecided(error) ? Promise.reject(error) : !DENIALS.includes(error.code)),
    );
  };
  const retrying = { timeoutMs: POLL.timeout, intervalMs: POLL.interval, isTemporary: isUndecided };
  return (await Promise.all(wires.map((wire) => retried(() => send(wire), retrying)))).includes(true);
}
