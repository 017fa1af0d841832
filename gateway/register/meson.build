gateway_register_dep = declare_dependency(dependencies: [gateway_core_dep, register_format_dep],
  link_with: static_library('gateway_register', 'clock.c', 'day.c', 'listing.c', 'marker.c', 'offer.c', 'register.c',
    'roster.c', dependencies: [gateway_core_dep, register_format_dep]))
