/** Returns a command line for a message. It works both in a clone and in a project that installed the package. */
export const commandTo = (...words: readonly string[]): string => ['npx triptych', ...words].join(' ');
