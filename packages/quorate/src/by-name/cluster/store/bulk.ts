export * from '@quorate/cluster/store/bulk';
