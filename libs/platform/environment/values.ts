/** The value types of environment variables. */
import { ID_PATTERN, nodeId, zoneId, type RingMember } from '@app/contracts';
import { z } from 'zod';
import { localPathSetting } from './locations.js';
import { variable } from './variable.js';
import { readTime, TIME_EXPECTED } from './read-time.js';

export const wholeNumber = (least: number, most: number) =>
  variable(`a whole number from ${least} to ${most}`, (text) => {
    const value = Number(text);
    return /^\d{1,9}$/.test(text) && value >= least && value <= most ? value : undefined;
  });

export const oneOf = <const T extends string>(...choices: T[]) =>
  variable(`one of ${choices.join(', ')}`, (text) => choices.find((choice) => choice === text));

export const name = variable('1 to 128 characters of A-Z a-z 0-9 . _ ~ -', (text) => (ID_PATTERN.test(text) ? text : undefined));
export const host = variable('a host name or address without a port', (text) => (/^[^\s/,]+$/.test(text) ? text : undefined));
export const someText = variable('text without surrounding whitespace', (text) => (text.trim() === text ? text : undefined));
export const file = localPathSetting;
export const port = wholeNumber(1, 65_535);

export { readTime, TIME_EXPECTED };
export const time = variable(TIME_EXPECTED, readTime);

export interface Address {
  readonly host: string;
  readonly port: number;
}

/** Formats addresses as `host:port,host:port`. */
export const textOfAddresses = (addresses: readonly Address[]): string =>
  addresses.map(({ host: name, port: at }) => (name.includes(':') ? `[${name}]:${at}` : `${name}:${at}`)).join(',');

export const readAddresses = (text: string): Address[] | undefined => {
  const parts = text.split(',').map((part) => /^([^\s/,]+):(\d{1,5})$/.exec(part.trim()));
  const read = parts.map((part) => ({ host: (part?.[1] ?? '').replace(/^\[(.*)\]$/, '$1'), port: Number(part?.[2]) }));
  return read.every((address) => address.port >= 1 && address.port <= 65_535) ? read : undefined;
};
export const addresses = variable('a comma-separated list of host:port', readAddresses);

const ringMember = z.strictObject({
  node: z.string().regex(ID_PATTERN).transform(nodeId),
  zone: z.string().regex(ID_PATTERN).transform(zoneId),
  region: z.string().regex(ID_PATTERN),
  host: z.string().min(1),
  port: z.int().min(1).max(65_535),
  weight: z.number().positive(),
});

export const members = variable('a non-empty JSON array of members', (text): RingMember[] | undefined => {
  try {
    return z.array(ringMember).min(1).safeParse(JSON.parse(text)).data;
  } catch {
    return undefined;
  }
});

const LOG_LEVELS = ['fatal', 'error', 'warn', 'info', 'debug', 'trace', 'silent'] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];
export const logLevel = oneOf(...LOG_LEVELS).default('info');
