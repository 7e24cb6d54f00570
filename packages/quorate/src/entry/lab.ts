/** The target of `#lab` in the package's manifest. The command uses it to find the lab's pages. */
export * from '@quorate/lab';
