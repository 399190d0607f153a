/**
 * TLS options for connections to Cassandra nodes. The driver connects to each node by address, so by default it sends no server
 * name and accepts only certificates that list that address.
 */
import { isIP } from 'node:net';
import { checkServerIdentity, type ConnectionOptions, createSecureContext, type PeerCertificate } from 'node:tls';
import type { CqlSessionOptions } from '@app/cassandra-store';

/**
 * Returns options that require every certificate to be issued for `serverName`. If `serverName` is not set, a certificate must be
 * issued for the node's address or for the name of a contact point.
 * @throws Error if the client certificate or its key cannot be used
 */
export function tlsOptionsOf(
  { ca, serverName, client }: NonNullable<CqlSessionOptions['tls']>,
  hosts: readonly string[],
): ConnectionOptions {
  try {
    if (client !== undefined) createSecureContext(client);
  } catch (error) {
    throw new Error(`the client certificate or its key cannot be used: ${(error as Error).message}`, { cause: error });
  }
  const common: ConnectionOptions = { rejectUnauthorized: true, ...(ca !== undefined && { ca: [ca] }), ...client };
  if (serverName !== undefined) return { ...common, servername: serverName };
  const names = [...new Set(hosts.filter((host) => isIP(host) === 0))];
  return {
    ...common,
    ...(names.length === 1 && { servername: names[0]! }),
    // If a server name was sent, Node.js passes that name instead of the address. The address is therefore read from `this`,
    // which holds the connection options.
    checkServerIdentity(this: ConnectionOptions | undefined, sent: string, certificate: PeerCertificate): Error | undefined {
      const expected = [this?.host ?? sent, ...names];
      if (expected.some((name) => checkServerIdentity(name, certificate) === undefined)) return undefined;
      const actual = certificate.subjectaltname ?? String(certificate.subject.CN);
      return new Error(
        `the certificate is for ${actual}, not for ${expected.join(' or ')}: ` +
          'set the expected name with TRIPTYCH_CASSANDRA_SERVER_NAME, or with servername in the URL of a table',
      );
    },
  };
}
