# Monitoring for the command line, the status port and the gateway: begin with health/health.h. Each folder has one
# public header of its own name (counters/: descriptions.h). Only http/ needs the server's libraries.
inc_monitor = include_directories('counters', 'health', 'http', 'view')
health_lib = static_library('conclave_health', 'health/gateways.c', 'health/group.c', 'health/health.c',
  'health/faulty.c', 'health/nodes.c', 'health/releases.c', 'health/resources.c', 'health/settings.c', 'health/trust.c',
  'health/risks.c', 'health/stopping.c',
  dependencies: [operations_dep, registry_format_dep])
health_dep = declare_dependency(link_with: health_lib, include_directories: [inc_wire, inc_monitor],
  dependencies: registry_format_dep)

descriptions_dep = declare_dependency(include_directories: inc_monitor,
  link_with: static_library('conclave_descriptions', 'counters/descriptions.c', include_directories: inc_wire))

jansson = dependency('jansson', required: server)
if jansson.found()
  view_dep = declare_dependency(dependencies: [health_dep, jansson],
    link_with: static_library('conclave_view', 'view/view.c', dependencies: [health_dep, jansson]))
endif

if server
  prometheus_dep = declare_dependency(include_directories: [inc_wire, include_directories('prometheus')],
    link_with: static_library('conclave_prometheus', 'prometheus/prometheus.c', include_directories: inc_wire))
  http_uses = [names_dep, dependency('libmicrohttpd')]
  http_dep = declare_dependency(include_directories: inc_monitor, dependencies: http_uses,
    link_with: static_library('conclave_http', 'http/http.c', dependencies: http_uses))
endif
