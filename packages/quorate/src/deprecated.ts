/** Former names of the root exports. They are kept so that existing programs continue to work. */
import * as requests from '@quorate/cluster/client/requests';

/** @deprecated Use `txn.get`. */
export const get: typeof requests.get = requests.get;

/** @deprecated Use `txn.put`. */
export const put: typeof requests.put = requests.put;

/** @deprecated Use `txn.remove`. */
export const remove: typeof requests.remove = requests.remove;

/** @deprecated Use `txn.value`. */
export const value: typeof requests.value = requests.value;

/** @deprecated Use `txn.version`. */
export const version: typeof requests.version = requests.version;

/** @deprecated Use `txn.present`. */
export const present: typeof requests.present = requests.present;

/** @deprecated Use `txn.absent`. */
export const absent: typeof requests.absent = requests.absent;
