/** Setup file for runs with a planted bug. Any counterexample finds the bug, and shrinking one can take longer than all other tests. */
import * as fc from 'fast-check';

fc.configureGlobal({ endOnFailure: true });
