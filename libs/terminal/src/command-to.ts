/** How messages name a command: `npm start` in a checkout, and `npx triptych start` in an installed package, whose command sets TRIPTYCH_COMMAND. */

export type Program = 'start' | 'cluster' | 'drill' | 'certificates' | 'token' | 'backup' | 'restore' | 'migrate';

/** @param words the arguments, as typed */
export function commandTo(program: Program, ...words: readonly string[]): string {
  const installed = process.env['TRIPTYCH_COMMAND'];
  if (installed) return [installed, program, ...words].join(' ');
  const script = program === 'start' ? 'npm start' : `npm run ${program}`;
  return words.length === 0 ? script : [script, '--', ...words].join(' ');
}
