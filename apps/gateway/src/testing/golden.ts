/** Data that earlier releases wrote to disk or sent to clients. Changing it requires a new format version. */
import { readFileSync } from 'node:fs';

const FOLDER = new URL('../../../../test/compatibility/golden/gateway/', import.meta.url);

export const golden = (name: string): string => readFileSync(new URL(name, FOLDER), 'utf8').trim();
