/**
 * Parses paths and backup locations from user input. `path.resolve` alone would turn `gs://films`, `nas:/films` or an unexpanded
 * `~` into a folder in the working directory. A relative path that resembles one of these must start with `./`.
 */
import { homedir } from 'node:os';
import path from 'node:path';
import { z } from 'zod';
import { ConfigurationError } from './read-environment.js';

type Reading = { readonly location: string } | { readonly expected: string };

/** Matches a timestamp, so that the colons in `backup-2026-12-24T18:00` are not mistaken for HOST:PATH. */
const DATE_AND_TIME = /\d{4}-?\d\d-?\d\d[T_ -]\d\d(:\d\d){1,2}([+-]\d\d:\d\d)?/g;

/** Prefixes that are rejected, each with a description for the error message. The first match applies. */
const NOT_LOCAL: readonly (readonly [start: RegExp, kind: string])[] = [
  [/^[a-z][a-z0-9+.-]*:\/\/|^(s3|gs|https?)\/\//i, 'a URL'],
  [/^[^/]*:/, 'a URL or HOST:PATH'],
  [/^\\\\/, 'a network share'],
  [/^~[^/]/, '~USER'],
  [/^\$[\w{(]|^%\w+%/, 'a variable that was not expanded'],
  [/^["'\s]/, 'text that begins with a quote or a space'],
  [/^-$/, 'standard input or output'],
];

/** @param expected what is accepted, for example "a local path" */
function readPath(text: string, expected: string): Reading {
  if (text === '') return { expected };
  if (/\p{Cc}/u.test(text)) return { expected: `${expected}, without line breaks or other control characters` };
  const kind = NOT_LOCAL.find(([start]) => start.test(text.replace(DATE_AND_TIME, '0')))?.[1];
  if (kind !== undefined) return { expected: `${expected}, not ${kind} (put ./ in front of a local name like this)` };
  if (!text.startsWith('~')) return { location: path.resolve(text) };
  const home = homeDirectory();
  return home === null
    ? { expected: `${expected} without ~, because HOME is not set` }
    : { location: path.resolve(home, `.${text.slice(1)}`) };
}

function homeDirectory(): string | null {
  try {
    return homedir() || null;
  } catch {
    // The user has no entry in /etc/passwd.
    return null;
  }
}

const readLocalPath = (text: string): Reading => readPath(text, 'a local path');

/** Valid names that would put a backup in an unintended location. They are allowed in other paths, so that existing nodes still start. */
const NOT_A_BACKUP: readonly (readonly [pattern: RegExp, kind: string])[] = [
  [/^\/\/[^/]/, 'not a network share (mount it first)'],
  [/^(?!\.\/).*(?:\/\$[A-Za-z_]|\$[{(])/, 'without an unexpanded variable'],
  [/^s3:.*\?/, 'without a query string'],
  [/ $/, 'without a trailing space'],
];

function readBackupLocation(text: string): Reading {
  const expected = 'a local path or s3://BUCKET/PREFIX';
  const reading = /^s3:\/\/\P{Cc}*$/u.test(text) ? { location: text } : readPath(text, expected);
  const mistake = 'location' in reading ? NOT_A_BACKUP.find(([pattern]) => pattern.test(text))?.[1] : undefined;
  return mistake === undefined ? reading : { expected: `${expected}, ${mistake}` };
}

function locationOf(reading: Reading, text: string, name: string): string {
  if ('location' in reading) return reading.location;
  throw new ConfigurationError(`${name} is ${JSON.stringify(text)}: expected ${reading.expected}`);
}

/**
 * Returns the absolute path of a local file or directory. A leading `~` is the home directory.
 * @param name the flag or variable, for the error message
 * @throws ConfigurationError if the text is empty, or is a URL, HOST:PATH, ~USER or an unexpanded variable
 */
export const localPath = (text: string, name: string): string => locationOf(readLocalPath(text), text, name);

/**
 * Returns s3://BUCKET/PREFIX unchanged, and anything else as an absolute path.
 * @throws ConfigurationError in the same cases as `localPath`
 */
export const backupLocation = (text: string, name: string = 'the location of the backup'): string =>
  locationOf(readBackupLocation(text), text, name);

const settingOf = (read: (text: string) => Reading) =>
  z.string({ error: 'a path' }).transform((text, context) => {
    const reading = read(text);
    if ('location' in reading) return reading.location;
    context.addIssue({ code: 'custom', message: reading.expected });
    return z.NEVER;
  });

/** The schema equivalents of `localPath` and `backupLocation`. */
export const localPathSetting = settingOf(readLocalPath);
export const backupLocationSetting = settingOf(readBackupLocation);
