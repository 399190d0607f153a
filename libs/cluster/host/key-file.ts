import { existsSync, readFileSync } from 'node:fs';
import type { Environment } from '@app/environment';
import { replaceFile } from '@app/files';

/** If the cluster's variables contain the identity provider's keys themselves, writes these keys to `file`. */
export function withKeyFile(variables: Environment, file: string): Environment {
  const keys = variables.TRIPTYCH_AUTH_KEYS;
  if (!keys?.startsWith('{')) return variables;
  if (!existsSync(file) || readFileSync(file, 'utf8') !== keys) replaceFile(file, keys);
  return { ...variables, TRIPTYCH_AUTH_KEYS: file };
}
