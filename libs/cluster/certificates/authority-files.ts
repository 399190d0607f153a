/**
 * The authorities in a certificate directory. ca.crt lists their certificates, and the first authority signs. ca.key holds their
 * keys. There are several authorities only during a rotation.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { replaceFile } from '@app/files';
import { CommandError } from '@app/terminal';
import type { CertifiedKey } from './authority.js';

const PEM_BLOCK = /-----BEGIN [^-]+-----[^-]+-----END [^-]+-----\r?\n?/g;

const blocksIn = (file: string): string[] => (existsSync(file) && readFileSync(file, 'utf8').match(PEM_BLOCK)) || [];

/**
 * Returns the authorities in order. The key of an authority is empty if ca.key does not contain it.
 * @throws CommandError if the key of the signing authority is missing
 */
export function readAuthorities(directory: string): CertifiedKey[] {
  const keyFile = path.join(directory, 'ca.key');
  const keys = blocksIn(keyFile).filter((block) => block.includes('PRIVATE KEY'));
  const authorities = blocksIn(path.join(directory, 'ca.crt')).map((certificate) => ({
    certificate,
    key: keys.find((key) => new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key))) ?? '',
  }));
  if (authorities[0]?.key) return authorities;
  const cause = keys.length === 0 ? 'is missing' : 'does not match ca.crt';
  throw new CommandError(`${keyFile} ${cause}: issue certificates on the host that has the authority's key`);
}

/**
 * Writes ca.key before ca.crt. An interruption between the two writes is harmless, because every change keeps the key of the
 * authority that was signing until then.
 */
export function writeAuthorities(directory: string, authorities: readonly CertifiedKey[]): void {
  replaceFile(path.join(directory, 'ca.key'), authorities.map(({ key }) => key).join(''));
  replaceFile(path.join(directory, 'ca.crt'), authorities.map(({ certificate }) => certificate).join(''));
}
