<script lang="ts" module>
  const PATHS = {
    home: 'M4 11l8-7 8 7v9h-5v-6H9v6H4z',
    card: 'M3 7a2 2 0 0 1 2-2h14a2 2 0 0 1 2 2v10a2 2 0 0 1-2 2H5a2 2 0 0 1-2-2zM3 10h18M7 15h3',
    credit: 'M12 3a9 9 0 1 0 9 9h-9zM15.5 3.5a7 7 0 0 1 5 5h-5z',
    bill: 'M6 3h12v18l-3-2-3 2-3-2-3 2zM9.5 8h5M9.5 12h5',
    person: 'M12 4a4 4 0 1 0 0 8 4 4 0 0 0 0-8zM4.5 20a8 7 0 0 1 15 0',
    scan: 'M4 8V4h4M16 4h4v4M20 16v4h-4M8 20H4v-4M3 12h18',
    barcode: 'M4 5v14M8 5v14M11 5v14M16 5v14M20 5v14',
    qr: 'M4 4h6v6H4zM14 4h6v6h-6zM4 14h6v6H4zM14 14h2v2M20 14v2M14 20h2M20 20h0',
    transfer: 'M4 9h16l-4-4M20 15H4l4 4',
    in: 'M12 4v11M7 10l5 5 5-5M5 20h14',
    out: 'M12 15V4M7 9l5-5 5 5M5 20h14',
    envelope: 'M6 3h12v18H6zM6 8l4 2M18 8l-4 2M12 9a2 2 0 1 0 0 4 2 2 0 0 0 0-4z',
    score: 'M5 18a9 9 0 1 1 14 0M12 13l4-4',
    shield: 'M12 3l8 3v6c0 4-3 7.5-8 9-5-1.5-8-5-8-9V6zM9 12l2 2 4-4',
    bell: 'M6 17V10a6 6 0 0 1 12 0v7M4 17h16M10 21h4',
    shop: 'M4 10l1.5-6h13L20 10zM5.5 10v10h13V10M10 20v-5h4v5',
    lock: 'M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3',
    passkey: 'M5 6.5a9.5 9.5 0 0 1 14 0M4.5 16c.7-1.3 1-2.6 1-4a6.5 6.5 0 0 1 13 0c0 1.7.2 3.2.8 4.5M7 19.5c1.2-2.2 1.8-4.7 1.8-7.5a3.2 3.2 0 0 1 6.4 0c0 3.2.5 5.7 1.5 7.8M12 12c0 3.4-.3 6.4-1 9',
    back: 'M15 5l-7 7 7 7',
    next: 'M9 5l7 7-7 7',
    close: 'M6 6l12 12M18 6L6 18',
    check: 'M5 12.5l4.5 4.5L19 7.5',
    alert: 'M12 6v8M12 18v0',
    clock: 'M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18zM12 7v5l3 2',
    erase: 'M9 5h12v14H9l-6-7zM12 9.5l5 5M17 9.5l-5 5',
  };
  export type IconName = keyof typeof PATHS;
</script>

<script lang="ts">
  let { name }: { name: IconName } = $props();
</script>

<svg viewBox="0 0 24 24" aria-hidden="true"><path d={PATHS[name]} /></svg>

<style>
  svg { flex: none; width: var(--icon, 1.4rem); fill: none; stroke: currentColor; stroke-width: 1.8; stroke-linecap: round; stroke-linejoin: round; }
</style>
