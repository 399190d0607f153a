import { userInfo } from 'node:os';

/** Returns the name of the current user, for display. Falls back to the uid if it has no passwd entry, as in some containers. */
export function userName(read: () => { readonly username: string } = userInfo): string {
  try {
    return read().username;
  } catch {
    return `uid ${process.getuid?.()}`;
  }
}
