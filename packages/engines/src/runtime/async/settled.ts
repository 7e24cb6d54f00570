/** `Promise.allSettled`, also where Bluebird stands in the place of `Promise`: its results have another shape. */
export function settled<T>(promises: readonly Promise<T>[]): Promise<PromiseSettledResult<T>[]> {
  return Promise.all(promises.map(endOf));
}

export async function endOf<T>(promise: Promise<T>): Promise<PromiseSettledResult<T>> {
  try {
    return { status: 'fulfilled', value: await promise };
  } catch (reason) {
    return { status: 'rejected', reason };
  }
}
