loan_uses = [gateway_cluster_dep, gateway_register_dep, gateway_serve_dep]
gateway_loan_dep = declare_dependency(dependencies: loan_uses,
  link_with: static_library('gateway_loan', 'borrower.c', 'dial.c', 'lender.c', 'terms.c', dependencies: loan_uses))
