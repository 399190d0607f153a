/** The shell commands that repeat a run: they write its script and goals to files, and start the drill with the same options. */
import path from 'node:path';
import { decodeText } from '@app/files';
import { commandTo, shellQuoted } from '@app/terminal';
import { DEFAULT_OPTIONS, type DrillOptions, textOfMix } from '../drill-options.js';
import { readUserFile } from '../json-file.js';
import { commandsOf, readScript } from '../script/drill-script.js';

export interface Repeat {
  readonly command: string;
  /** The contents of the files that `command` reads, by name. */
  readonly files?: Readonly<Record<string, string>> | undefined;
}

const OUTPUTS = new Set(['report', 'junit', 'summary']);

/**
 * Omits defaults other than the seed, credentials, and output files outside the working directory. A script with commands and a
 * routes file are referenced instead of copied, because arguments and request bodies may contain secrets.
 * @param words the arguments before the flags; default: the names of the drills
 */
export function repeatOf({ drills, ...options }: DrillOptions, words: readonly string[] = drills): Repeat {
  const files: Record<string, string> = {};
  // The copies have their own names, so that pasting the commands cannot overwrite the originals.
  const copy = (file: string, name: string): string => {
    files[name] = decodeText(readUserFile(file), file).replace(/\r\n?/g, '\n').trim();
    return name;
  };
  const { script: scripts = [], alarm: alarms = [], slo, push, mix } = options;
  const values: Record<string, string | number | boolean | readonly string[] | undefined> = {
    ...options,
    target: options.target?.join(','),
    mix: textOfMix(mix),
    script: scripts.map((file, index) =>
      hasCommands(file) ? file : copy(file, `repeat-script${index > 0 ? `-${index + 1}` : ''}.json`),
    ),
    alarm: undefined,
    slo: slo && copy(slo, 'repeat-goals.json'),
    push: push && `${new URL(push).origin}${new URL(push).pathname}`,
  };
  const defaults: Record<string, unknown> = { ...DEFAULT_OPTIONS, mix: textOfMix(DEFAULT_OPTIONS.mix), seed: undefined };
  const flags = Object.entries(values).flatMap(([name, value]) => {
    if (value === undefined || value === false || value === defaults[name]) return [];
    const flag = `--${name.replace(/[A-Z]/g, '-$&').toLowerCase()}`;
    if (value === true) return [flag];
    const texts = [value].flat().map((one) => relative(String(one)));
    return texts.flatMap((text) => (OUTPUTS.has(name) && path.isAbsolute(text) ? [] : `${flag} ${shellQuoted(text)}`));
  });
  // An alarm may contain secrets too, but the command must not run without it.
  flags.push(...alarms.map((_, index) => `--alarm "\${ALARM_${index + 1}:?}"`));
  return { command: commandTo('drill', ...words, ...flags), ...(Object.keys(files).length > 0 && { files }) };
}

const hasCommands = (file: string): boolean =>
  readScript(readUserFile(file), file).steps.some(({ fault }) => commandsOf(fault).length > 0);

function relative(text: string): string {
  const directory = `${process.cwd()}${path.sep}`;
  return text.startsWith(directory) ? text.slice(directory.length) : text;
}

/** Returns text for a POSIX shell. No line of a JSON file can be the bare word that ends a here-document. */
export const repeatText = ({ command, files = {} }: Repeat): string =>
  [...Object.entries(files).map(([name, json]) => `cat > ${shellQuoted(name)} <<'END'\n${json.trim()}\nEND`), command].join('\n');
