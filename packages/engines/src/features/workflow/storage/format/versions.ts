/**
 * The storage formats of runs, and how the earlier ones differ. Every format stays readable. Other code asks these
 * functions, and never compares a format's number itself. `testdata` has a sample of each format.
 *
 * The entries that only format 1 has, such as its cancellation, are declared and replayed by the kernel.
 */

/** The storage format of new runs. */
export const FORMAT = 3;

/** Whether a newer release has written the run. This one must neither execute nor replay it. */
export const isNewerFormat = (format: number): boolean => format > FORMAT;

/** Whether the run may have been stored before the index of runs existed. */
export const predatesIndex = (format: number): boolean => format === 1;

/**
 * Whether the run began in format 1, which had no token. A restart raises its format, but adds no token. Such a run has
 * readable step keys and gives its children random tokens, and its journal may lack the notes that announce them.
 */
export const lacksToken = (run: { readonly token?: string | undefined }): boolean => run.token === undefined;

/** Whether the run's release gave a signal to the earliest open `receive` of its name. Now the latest gets it. */
export const servedEarliestReceive = (format: number): boolean => format < 3;

/** Whether the run's release delayed some `await`s, and so may have numbered concurrent calls in another order. */
export const delayedAwaits = (format: number): boolean => format === 2;

/**
 * Whether a `waitFor` skips the events that calls with other names have received. Runs that were started before this
 * rule skip only those of their own name. The format's number does not tell, so the payload does.
 */
export const takesEventsOnce = (run: { readonly eventsOnce?: true | undefined }): boolean => run.eventsOnce === true;
