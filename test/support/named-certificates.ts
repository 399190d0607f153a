/** Creates certificates like those of third-party servers, with a DNS name but no IP address. Needs openssl. */
import { execFileSync, spawnSync } from 'node:child_process';
import path from 'node:path';

export const HAS_OPENSSL: boolean = spawnSync('openssl', ['version']).status === 0;

/** Paths of PEM files. The certificate is self-signed, so it also serves as the CA certificate. */
export interface NamedCertificate {
  readonly cert: string;
  readonly key: string;
}

/** @param names the subject's alternative names, such as `DNS:db.test` */
export function namedCertificate(directory: string, names: string): NamedCertificate {
  const name = names.replaceAll(/\W/g, '-');
  const [cert, key] = [path.join(directory, `${name}.crt`), path.join(directory, `${name}.key`)];
  const newKey = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-keyout', key];
  const subject = ['-subj', `/CN=${name}`, '-addext', `subjectAltName=${names}`];
  execFileSync('openssl', ['req', '-x509', ...newKey, ...subject, '-out', cert], { stdio: 'pipe' });
  return { cert, key };
}
