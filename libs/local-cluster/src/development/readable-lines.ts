/** Turns a line of a gateway's log into text for a developer's terminal. */

interface Entry {
  readonly level: string;
  readonly msg?: string;
  /** The stack trace that was passed to Nest's `Logger`. */
  readonly stack?: string;
  readonly err?: { readonly stack?: string };
}

/** The fields that every entry has, or that are printed separately. */
const PRINTED = new Set(['level', 'time', 'role', 'node', 'zone', 'msg', 'stack']);
/** Every restart logs these messages. */
const ROUTINE = new Set(['listening', 'not ready', 'membership changed', 'settings applied', 'ready', 'draining', 'stopped']);
const FOREIGN_FRAME = /^\s+at .*(?:node_modules|[ (]node:|\((?:<anonymous>|index \d+)\)$)/;

/** Returns a JSON entry as its level, message and fields, followed by its stack trace. Frames outside the project are omitted. */
export function readableLines(line: string): string[] {
  const entry = entryIn(line);
  if (entry !== null && ROUTINE.has(entry.msg ?? '')) return [];
  return (entry === null ? line : textOf(entry)).split('\n').filter((text) => text !== '' && !FOREIGN_FRAME.test(text));
}

function textOf(entry: Entry): string {
  const stack = entry.err?.stack ?? entry.stack;
  const fields = Object.entries(entry)
    .filter(([name]) => !PRINTED.has(name) && (name !== 'err' || stack === undefined))
    .map(([name, value]) => `${name}=${JSON.stringify(value)}`);
  return `${[entry.level.toUpperCase(), entry.msg ?? [], fields].flat().join(' ')}\n${stack ?? ''}`;
}

function entryIn(line: string): Entry | null {
  try {
    const entry = JSON.parse(line) as Partial<Entry> | null;
    return typeof entry?.level === 'string' ? (entry as Entry) : null;
  } catch {
    return null;
  }
}
